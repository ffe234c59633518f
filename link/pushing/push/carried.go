package push

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/hawserio/hawser/group"
	"github.com/hawserio/hawser/internal/brief"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/local/logins"
	"github.com/hawserio/hawser/link/pushing/carry"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// When the stages call package carry.

// carried returns pushes as package carry sees them.
func (r *tracker) carried(jobs []*job) []*carry.Topic {
	list := make([]*carry.Topic, len(jobs))
	for i, j := range jobs {
		t := &carry.Topic{Push: j.Push, Local: j.topic, Compared: j.Parts, Unwatched: r.isUnwatched(j)}
		if j.stage() == pushplan.Copying && j.live != nil {
			t.Compared = progressOf(j)
		}
		t.Translate = func(ctx context.Context, offsets []meta.PushCommit) error {
			return r.leader.Translate(ctx, j.topic, t.Compared, offsets, &j.live.translated)
		}
		list[i] = t
	}
	return list
}

// sharedOffsets returns the offsets on the source's topic. Those in its own records go back to the stop point.
func (a *assessment) sharedOffsets(byTopic map[string][]meta.PushCommit) []meta.PushCommit {
	if !a.facts.Known {
		return nil // they belong to another topic
	}
	list := slices.Clone(byTopic[a.rec.Target.Name])
	for i, c := range list {
		list[i].Offset = 0 // only the source has the partition
		if int(c.Partition) < len(a.facts.Parts) {
			s := a.facts.Parts[c.Partition]
			if s.Diverged != "" {
				s.Stop = min(s.Stop, s.Same)
			}
			// Below the log start, auto.offset.reset would decide, and its default skips everything.
			list[i].Offset = max(min(c.Offset, s.Stop), s.Start)
		}
	}
	return list
}

// syncGroupsInTime commits the group offsets of pushes on the target, once in each consumer.offset.sync.ms.
func (r *copier) syncGroupsInTime(ctx context.Context, target source.Target, jobs []*job) {
	now, set := r.broker.Now(), r.link.Settings().Push.Offsets
	jobs = slices.DeleteFunc(slices.Clone(jobs), func(j *job) bool {
		return !set.Wanted() || j.policy().Standby || now.Sub(j.live.committedAt) < set.Period || j.stage() != pushplan.Copying
	})
	if len(jobs) == 0 {
		return
	}
	plans, failed := r.groups.Sync(ctx, target, r.carried(jobs))
	for _, j := range jobs {
		j.live.committedAt = now
		p := plans[j.Topic]
		j.noteRefusedGroups(p)
		if failed == nil && p.SawAll() {
			j.live.groupsSeenAt, j.live.rememberedAt = now, now
		}
		if err := cmp.Or(failed, p.Err()); err != nil {
			j.live.syncProblem = groupsProblem(err)
		}
	}
}

func groupsProblem(err error) mirror.Problem {
	return errcode.Problem(fmt.Errorf("sync group offsets: %w", err))
}

// noteRefusedGroups keeps a refusal of offsets in the status until the target has taken them. p is nil after a sync that has not asked the target.
func (j *job) noteRefusedGroups(p *carry.GroupPlan) {
	switch {
	case p == nil:
	case p.Refusal != nil:
		j.live.groupsRefusal = groupsProblem(p.Refusal)
		if !j.live.groupsRefusal.IsRefusal() { // Kafka has answered with a general error
			j.live.groupsRefusal.Code = string(mirror.InvalidRequest)
		}
	case p.Failure == nil:
		j.live.groupsRefusal = mirror.Problem{}
	}
}

// forgetUnsyncedGroups ends those refusals if the user has turned off the sync of offsets.
func (r *copier) forgetUnsyncedGroups(jobs []*job) {
	ofPushes, ofPoints := r.link.Settings().Push.Offsets.Wanted(), r.standby.pointedGroups().Wanted()
	for _, j := range jobs {
		if isStandby := j.policy().Standby; isStandby && !ofPoints || !isStandby && !ofPushes {
			j.live.groupsRefusal = mirror.Problem{}
		}
	}
}

// translateHere gives the groups of this cluster the offsets that their records have now. Offset sync may be off or late, and another failover
// would then repeat the whole outage.
func (r *stager) translateHere(ctx context.Context, j *job) error {
	var positions []group.Position
	for _, c := range j.Merged().Translated {
		positions = append(positions, group.Position{Group: c.Group, Synced: group.Synced{
			TopicPartition: kafka.TopicPartition{Topic: j.topic.Name, Partition: c.Partition}, Offset: c.Offset, Metadata: c.Metadata}})
	}
	if len(positions) == 0 {
		return nil
	}
	return leaders.TranslatePositions(ctx, r.broker, stored.NewMirror(r.broker.Metadata.Image().Mirrors[j.Topic], j.topic), positions)
}

// withoutReaders returns the jobs that no group on the other cluster keeps from finishing.
func (r *assessor) withoutReaders(ctx context.Context, target source.Target, jobs []*job) ([]*job, error) {
	guarded := slices.DeleteFunc(slices.Clone(jobs), func(j *job) bool { return !j.Failback || !j.method().Writes() })
	if len(guarded) == 0 {
		return jobs, nil
	}
	found, err := r.groups.Preview(ctx, r.broker.Metadata.Image(), target, r.carried(guarded))
	if err != nil {
		return nil, err
	}
	return r.filter(ctx, jobs, func(j *job) (bool, error) {
		if i := slices.Index(guarded, j); i >= 0 && found[i].Problem(j.Target.Name) != "" {
			return false, errcode.New(mirror.ConsumerGroupInUse, found[i].Problem(j.Target.Name))
		}
		return true, nil
	}), nil
}

// offsetsAreFinal reports whether no open transaction has offsets on the topic of a failback. If it committed after the hand-over, its records
// would reach the source without them (rule F5).
func (r *finisher) offsetsAreFinal(ctx context.Context, j *job) (bool, error) {
	if !j.Failback || j.method() == pushplan.DiscardWrites {
		return true, nil
	}
	groups, err := leaders.Undecided(ctx, r.broker, j.topic.Name)
	if err != nil || len(groups) == 0 || r.broker.Now().Sub(time.UnixMilli(j.StageMs)) < transactionGrace {
		return len(groups) == 0, err
	}
	return false, errcode.New(mirror.ConsumerGroupInUse, fmt.Sprintf("Open transactions have offsets of the groups %s for topic '%s'. The failback continues when they "+
		"end or time out.", brief.Quoted(groups), j.topic.Name))
}

// Readers says which groups on the source would keep failbacks of the whole link from finishing, by topic.
func (r *Runner) Readers(ctx context.Context) (map[string]string, error) {
	img := r.broker.Metadata.Image()
	var jobs []*job
	for _, rec := range stored.PushesOver(img, r.id) {
		if stored.PolicyOf(rec).Together && stored.StageOf(rec) == pushplan.Copying && img.Topics[rec.Topic] != nil {
			jobs = append(jobs, &job{Push: rec, topic: img.Topics[rec.Topic]})
		}
	}
	if len(jobs) == 0 {
		return nil, nil
	}
	target, err := r.leader.Connect(logins.Login{Name: jobs[0].Login})
	if err != nil {
		return nil, err
	}
	found, err := r.groups.Preview(ctx, img, target, r.carried(jobs))
	blind, unasked := r.blindReaders(ctx, jobs)
	readers := map[string]string{}
	for i, b := range found {
		if why := cmp.Or(b.Problem(jobs[i].Target.Name), blind[jobs[i].Topic]); why != "" {
			readers[jobs[i].topic.Name] = why
		}
	}
	return readers, cmp.Or(err, unasked, ctx.Err())
}
