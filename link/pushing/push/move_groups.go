package push

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/hawserio/hawser/link/local/logins"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/offsetplan"
	"github.com/hawserio/hawser/link/state/promoteplan"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// What a move knows of the groups on its target.

// unwatchedAfter is how late a look at the groups must be, until the order of commits on both clusters counts as unknown.
const unwatchedAfter = time.Minute

func (r *tracker) isUnwatched(j *job) bool {
	return stored.OfMove(j.Push) && j.live != nil && r.broker.Now().Sub(j.live.groupsSeenAt) > r.link.Settings().Push.Offsets.Period+unwatchedAfter
}

// watchGroups follows the groups on copies that have stopped, up to their deletion, so that a new copy gets their positions (rule G9).
func (r *tracker) watchGroups(ctx context.Context, target source.Target, jobs []*job) error {
	now, set := r.broker.Now(), r.link.Settings().Push.Offsets
	discards := func(j *job) bool { return j.stage() == pushplan.Canceling && j.Merged().Discards && j.topic != nil }
	jobs = where(jobs, func(j *job) bool { return discards(j) || j.isHalted() && now.Sub(j.live.committedAt) >= set.Period })
	if len(jobs) == 0 || !set.Wanted() {
		return nil
	}
	topics := r.carried(jobs)
	plans, err := r.groups.Watch(ctx, target, topics)
	for i, j := range jobs {
		j.live.committedAt = now
		if err == nil && plans[topics[i]].SawAll() {
			j.live.rememberedAt = now
		}
	}
	if slices.ContainsFunc(jobs, discards) {
		return err
	}
	return nil // the others show why they have stopped, and look again
}

// datePositions stores that the moved groups of a lost topic may have read further, unless they were watched until its end.
func (r *tracker) datePositions(ctx context.Context, j *job) error {
	unseen := cmp.Or(j.live.missingSince, r.broker.Now()).Sub(j.live.rememberedAt)
	if !j.live.topicLost || !stored.OfMove(j.Push) || unseen <= r.link.Settings().Push.Offsets.Period+unwatchedAfter {
		return nil
	}
	return r.amend(ctx, []*job{j}, func(_ *job, rec *meta.Push) {
		copied := maps.Clone(rec.Merged().Copied)
		for group, list := range copied {
			copied[group] = slices.Clone(list)
			for i, c := range list {
				copied[group][i].Dated = c.Dated || c.Own != nil && !c.Owed
			}
		}
		rec.ChangeMerge(func(m *meta.PushDetails) { m.Copied = copied })
	})
}

// CompareGroups adds to the readers of a move's topics what the target has of them. A group can start there only if its offsets have arrived, on
// topics that it can read. After an error, none can. Any broker can ask.
func (r *Runner) CompareGroups(ctx context.Context, mirrors []stored.Mirror, readers map[string]promoteplan.Readers) error {
	img := r.broker.Metadata.Image()
	mirrors = slices.DeleteFunc(slices.Clone(mirrors), func(m stored.Mirror) bool {
		_, known := readers[m.Topic.Name]
		return !known || !stored.Moves(img, m.Rec, r.id)
	})
	var copying, moved []*job
	for _, m := range mirrors {
		j := &job{Push: img.Pushes[meta.PushID(r.id, m.Topic.ID)], topic: m.Topic, live: &live{groupsSeenAt: r.broker.Now()}}
		if stored.Pushed(j.Push) {
			moved = append(moved, j)
		} else if m.Rec.Move == nil && takesReaders(j.Push) {
			copying = append(copying, j)
		}
	}
	compared, members, err := r.compareGroups(ctx, copying, moved, readers)
	for _, m := range mirrors {
		found := readers[m.Topic.Name]
		found.Target = compared[m.Topic.Name]
		if m.State == mirror.Failed { // the source may have deleted the topic, and its offsets with it
			found.Target.Stale, found.Target.Outlived = nil, nil
		}
		found = found.OnTarget(members, m.Rec.Move != nil, stored.Pushed(img.Pushes[meta.PushID(r.id, m.Topic.ID)]))
		if slices.ContainsFunc(found.Idle, func(group string) bool { return members[group].Hidden }) {
			found.Target.KnowsMembers = false
		}
		readers[m.Topic.Name] = found
	}
	return err
}

func takesReaders(rec *meta.Push) bool {
	isCopying := stored.StageOf(rec) == pushplan.Copying && rec.Error == ""
	return isCopying && !stored.InFirstCopy(rec) && !stored.StillDeniesRead(rec)
}

func (r *Runner) compareGroups(ctx context.Context, copying, moved []*job, readers map[string]promoteplan.Readers) (compared map[string]offsetplan.TargetGroups,
	members map[string]offsetplan.TargetGroup, err error) {
	target, err := r.leader.Connect(logins.Login{})
	if err != nil {
		return nil, nil, err
	}
	compared = map[string]offsetplan.TargetGroups{}
	late, lateErr := r.groups.Late(ctx, target, r.carried(moved), readers)
	maps.Copy(compared, late)
	if _, blocked := r.link.Blocked(); blocked {
		return compared, nil, lateErr
	}
	var groups []string
	for _, found := range readers {
		for _, p := range found.Positions {
			groups = append(groups, p.Group)
		}
	}
	if members, err = MembersOf(ctx, target, groups); err != nil || len(copying) == 0 {
		return compared, members, cmp.Or(err, lateErr)
	}
	others, err := r.groups.Compare(ctx, target, r.carried(copying), readers, members)
	maps.Copy(compared, others)
	return compared, members, cmp.Or(err, lateErr)
}

// Members describes groups on the target of a move, without asking the source. Any broker can ask.
func (r *Runner) Members(ctx context.Context, groups []string) (map[string]offsetplan.TargetGroup, error) {
	if problem, blocked := r.link.Blocked(); blocked {
		return nil, errors.New(problem.Text)
	}
	target, err := r.leader.Connect(logins.Login{})
	if err != nil {
		return nil, err
	}
	return MembersOf(ctx, target, groups)
}

// MembersOf describes groups of all kinds.
func MembersOf(ctx context.Context, target source.Target, groups []string) (map[string]offsetplan.TargetGroup, error) {
	if len(groups) == 0 {
		return nil, nil
	}
	members, err := target.DescribeGroups(ctx, slices.Compact(slices.Sorted(slices.Values(groups))))
	if err != nil {
		return nil, err
	}
	others, err := target.OtherGroups(ctx)
	maps.Copy(members, others)
	return members, err
}
