package push

import (
	"context"
	"slices"
	"time"

	"github.com/hawserio/hawser/event"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/pushing/carry"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/meta"
)

// rejoinTime is how long a consumer that still runs needs to join its group again: two heartbeats.
const rejoinTime = 10 * time.Second

// awaitMembers returns the jobs that may lock their topic. A failback of a whole link is accepted although groups that have gone on here still have
// members on the source. It removes those once, and waits if they come back: they would process the pushed records a second time.
func (r *locker) awaitMembers(ctx context.Context, target source.Target, jobs []*job) ([]*job, error) {
	waiting := where(jobs, (*job).awaitsMembers)
	if len(waiting) == 0 {
		return jobs, nil
	}
	found, err := r.groups.Preview(ctx, r.broker.Metadata.Image(), target, r.carried(waiting))
	if err != nil {
		return nil, err
	}
	var expired []string
	for i, j := range waiting {
		switch why := found[i].Problem(j.Target.Name); {
		case why == "":
			j.live.unread = true
		case found[i].Waits() && !j.live.evicted:
			expired = withNew(expired, found[i].Expired)
			j.live.evicted = true
			j.live.notBefore = r.broker.Now().Add(rejoinTime)
		default:
			r.failed(ctx, j, errcode.New(mirror.ConsumerGroupInUse, why))
		}
	}
	r.removeMembers(ctx, target, expired)
	return slices.DeleteFunc(slices.Clone(jobs), (*job).awaitsMembers), nil
}

// removeOldMembers returns the jobs whose hand-over need not be repeated. Static members and Kafka Streams stay in their group for up to half an hour
// after they have stopped, and Kafka refuses hawser's commits meanwhile. So the switch of a pair removes the members on the standby once, and commits
// again. As for all groups on a standby, the live Kafka's offsets win, also if a member was still running.
func (r *finisher) removeOldMembers(ctx context.Context, target source.Target, jobs []*job, plans map[kafka.TopicID]*carry.GroupPlan) []*job {
	repeating, others := split(jobs, func(j *job) bool { return j.policy().Final && !j.live.evicted && len(plans[j.Topic].InUse()) > 0 })
	var groups []string
	for _, j := range repeating {
		groups = withNew(groups, plans[j.Topic].InUse())
		j.live.evicted, r.busy = true, true
	}
	r.removeMembers(ctx, target, groups)
	return others
}

func (r *tracker) removeMembers(ctx context.Context, target source.Target, groups []string) {
	if len(groups) == 0 {
		return
	}
	if err := leaders.Change(ctx, r.broker, func() error { return target.RemoveMembers(ctx, groups) }); err != nil {
		r.broker.Logger.Warn("cannot remove old members of groups on the other cluster", "link", r.name, "error", err)
	}
	if r.broker.Audit != nil {
		r.broker.Audit(event.AuditEntry{Verb: "failback-remove-members", Link: r.name, Groups: groups})
	}
}

// Waits implements fence.Pushes.
func (r *tracker) Waits(rec *meta.Push) bool {
	return r.jobOf(r.broker.Metadata.Image(), rec).awaitsMembers()
}

// awaitsMembers reports whether applications may still run on the source. No lock stops them meanwhile.
func (j *job) awaitsMembers() bool {
	return j.stage() == pushplan.Locking && j.policy().Leads && !j.live.unread
}
