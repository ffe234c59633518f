package protect

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/quarantine"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/plan"
	"github.com/hawserio/hawser/link/state/standing"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/switchover/fence"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/rest/api"
)

// Between two hawser clusters, each command runs on the cluster that is to become live. So the old source fails back: it restores its topics from
// the other cluster, mirrors the new ones, and reverses all of them.

// otherEvery is how long the answer of the other cluster about its mirror topics is used.
const otherEvery = 2 * time.Second

// otherCluster is what the other cluster has last said.
type otherCluster struct {
	at       time.Time
	mirrored map[string]bool // topics of this cluster; nil if it has not answered
}

// mirroredThere returns the topics of this cluster that the other one mirrors, or nil if that is unknown.
func (r *Runner) mirroredThere(ctx context.Context, fresh bool) map[string]bool {
	r.mu.Lock()
	other := r.other
	r.mu.Unlock()
	if !fresh && r.Broker.Now().Sub(other.at) < otherEvery {
		return other.mirrored
	}
	other = otherCluster{at: r.Broker.Now()}
	if r.Remote.Health().Problem.Code == "" {
		ctx, cancel := context.WithTimeout(ctx, otherEvery)
		defer cancel()
		other.mirrored, _ = r.Tasks.MirroredThere(ctx) // nil stands for the error
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.other = other
	return other.mirrored
}

// writable lists the topics of users that accept writes here.
func (r *Runner) writable(img *meta.Image) (list []string) {
	moved := r.moved()
	for id, t := range img.Topics {
		if m := img.Mirrors[id]; (m == nil || !stored.NewMirror(m, t).State.Live()) && !kafka.IsInternal(t.Name) && !quarantine.Is(t.Name) && !moved(t.Name) {
			list = append(list, t.Name)
		}
	}
	slices.Sort(list)
	return list
}

// unfenceFollowers lifts the fences of topics that have become mirror topics there. They would deny the producers after the reversal.
func (r *Runner) unfenceFollowers(ctx context.Context) error {
	var topics []string
	for _, f := range r.Pushes.Fences() {
		if f.State != plan.FenceLifting && r.mirroredThere(ctx, false)[f.Topic] {
			topics = append(topics, f.Topic)
		}
	}
	if len(topics) == 0 {
		return nil
	}
	_, err := r.Pushes.Fence(ctx, fence.Command{Lift: true, Topics: topics})
	return err
}

// takeBack plans the failback on the old source.
func (r *Runner) takeBack(ctx context.Context, cmd Command, p *planning) error {
	rq, img := cmd.Failback, r.image()
	if len(rq.Recreate)+len(rq.TranslateOffsets)+len(rq.Delete) > 0 || rq.NewClusterID != "" {
		return refuse("A bidirectional link restores and reverses its topics, so it takes only --prepare and --leave.")
	}
	s, step := r.record()
	mirrors := r.mirrors(img)
	following := names(mirrors, func(m stored.Mirror) bool { return m.State.Live() })
	switch o := img.Outages[r.ID]; {
	case step == plan.StepReversing:
		p.Summary = "The topics are being reversed."
		return nil
	case step.Open() && step != plan.StepRestoring, o != nil && o.DownMs != 0:
		p.block("WRONG_CLUSTER", nil, "This cluster has taken over. Between two hawser clusters, run 'hawser link failback' on the old source.")
		return nil
	case s.FailoverMs != 0 && len(following) > 0,
		len(following) > 0 && !slices.ContainsFunc(mirrors, func(m stored.Mirror) bool { return m.Rec.RoleChange != nil }):
		p.finished("This cluster is the standby, and the source is live. To swap them, run 'hawser link failover'.")
		return nil
	}
	if err := r.probe(ctx); err != nil {
		p.block("SOURCE_DOWN", nil, "The other cluster does not answer: %s", sentence(err.Error()))
		return nil
	}
	restored, removed, err := r.planRestore(ctx, rq.Leave, p)
	if err != nil {
		return err
	}
	missing, _, err := r.sourceOnly(ctx)
	if err != nil {
		return err
	}
	missing = without(r.usersTopics(missing), rq.Leave)
	if len(restored)+len(following) == 0 && len(p.Obstacles) == 0 {
		p.finished("This cluster is live already.")
		return nil
	}
	all := len(restored) + len(following) + len(missing)
	p.Summary = fmt.Sprintf("The failback returns %s to this cluster. Stop the applications that still use it.", standing.Count(all, "topic"))
	p.about("Restore", "%s from the other cluster: %s", restored)
	if removed > 0 {
		p.line("Save", "%s that only this cluster has, in quarantine topics", standing.Count(int(removed), "record"))
	}
	p.about("Mirror", "%s that only the other cluster has: %s", missing)
	if !rq.Prepare {
		p.line("Reverse", "%s when they have caught up. The other cluster then mirrors them", standing.Count(all, "topic"))
	}
	p.warn("Passwords do not return. ACLs, quotas and group offsets return only as far as the link of this cluster syncs them.")
	if p.stops(cmd) {
		return nil
	}
	s = successor(s)
	s.Return = &meta.Return{AtMs: r.nowMs(), Finish: !rq.Prepare, Leave: rq.Leave}
	amend(&s, func(report *api.OutageReport) {
		report.Failback = &api.ReportedFailback{At: timeText(s.Return.AtMs), Principal: cmd.Principal, Topics: all, Lines: p.Lines, Warnings: p.Warnings,
			Unmirrored: &removed}
	})
	r.issuedMs = 0
	return r.store(ctx, s, plan.StepRestoring, nil)
}

func (r *Runner) usersTopics(names []string) []string { return slices.DeleteFunc(names, quarantine.Is) }

// planRestore finds the topics that the other cluster has failed over, and how many records only this one has.
func (r *Runner) planRestore(ctx context.Context, leave []string, p *planning) (topics []string, removed int64, _ error) {
	outcomes, err := r.Mirrors.Command(ctx, TopicCommand{Event: mirror.RestoreAsked, Pattern: ".*", ValidateOnly: true})
	mirrored := r.mirroredThere(ctx, true)
	var refused standing.Same
	for _, out := range outcomes {
		switch {
		case mirrored[out.Topic] || slices.Contains(leave, out.Topic):
		case out.Refusal != "":
			refused.Add(out.Topic, out.Refusal+" To keep it as it is, name it in --leave.")
		default:
			topics, removed = append(topics, out.Topic), removed+out.Truncated
		}
	}
	p.refused(&refused, false)
	return topics, removed, err
}

// restore makes all topics follow the other cluster, and waits until they have caught up.
func (r *Runner) restore(ctx context.Context, s meta.Switchover) (wait, error) {
	if r.issuedMs != s.Return.AtMs {
		p := &planning{}
		topics, _, err := r.planRestore(ctx, s.Return.Leave, p)
		if err != nil {
			return wait{}, err
		}
		if len(p.Obstacles) > 0 {
			return wait{text: p.Obstacles[0].Message, stuck: r.Remote.Health().Problem.Code == ""}, nil
		}
		if w, err := r.command(ctx, mirror.RestoreAsked, topics); w.text != "" || err != nil {
			return w, err
		}
		r.issuedMs = s.Return.AtMs
	}
	missing, _, err := r.sourceOnly(ctx)
	if err != nil {
		return wait{}, err
	}
	for _, name := range without(r.usersTopics(missing), s.Return.Leave) {
		if err := r.Mirrors.CreateMirror(ctx, name[len(r.Remote.Settings().Prefix):]); err != nil {
			return wait{}, fmt.Errorf("mirror topic '%s': %w", name, err)
		}
	}
	if slices.ContainsFunc(r.topics(r.image()), func(t standing.Topic) bool {
		return t.State.Live() && (t.State != mirror.Active || t.RPO == nil || *t.RPO > nearRPO)
	}) {
		return wait{}, nil
	}
	if !s.Return.Finish {
		return wait{}, r.end(ctx, s)
	}
	options := *s.Return
	options.SwitchMs, s.Return = r.nowMs(), &options
	return wait{}, r.store(ctx, s, plan.StepReversing, nil)
}

// reverse takes all topics back in one command, so that exactly-once applications move with all of theirs.
func (r *Runner) reverse(ctx context.Context, s meta.Switchover) (wait, error) {
	mirrors := r.mirrors(r.image())
	if w, err := r.command(ctx, mirror.ReverseAsked, names(mirrors, func(m stored.Mirror) bool { return m.State == mirror.Active })); w.text != "" || err != nil {
		return w, err
	}
	if slices.ContainsFunc(mirrors, func(m stored.Mirror) bool { return m.State.Live() }) {
		return wait{}, nil
	}
	r.reportReturn(&s, nil)
	return wait{}, r.end(ctx, s)
}
