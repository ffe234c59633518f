package push

import (
	"cmp"
	"context"
	"slices"

	"github.com/hawserio/hawser/internal/shellword"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/logins"
	"github.com/hawserio/hawser/link/state/plan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// What the link of a target tells the migration that names it.

// TargetState describes the topics of a move. Only the broker that coordinates the link knows it.
func (r *Runner) TargetState(img *meta.Image) plan.TargetState {
	s := plan.TargetState{Topics: map[string]plan.TargetCopy{}}
	link := img.Links[r.id]
	if link == nil {
		return s
	}
	for _, info := range r.Infos(img, link) {
		c := plan.TargetCopy{KeepsUp: info.KeepsUp, Complete: info.Stage == plan.Complete, Problem: cmp.Or(info.Error, info.Problem), Warnings: info.Warnings}
		if lag := info.Lag(); lag != LagUnknown {
			c.Lag, c.Behind = &lag, info.Behind
		}
		if info.TimeLeft != plan.TimeUnknown {
			c.Left = &info.TimeLeft
		}
		s.Topics[info.Topic] = c
	}
	s.Problem, _ = r.link.Blocked()
	if link.PausedMs != 0 {
		s.Problem.Text = "its link is paused. Run '" + shellword.Command("hawser link resume", link.Name) + "'"
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	s.Problem, s.QuotaProblem = cmp.Or(s.Problem, r.aclsError), r.quotasError
	for id, why := range r.refusals {
		if topic := img.Topics[id]; topic != nil && !stored.Running(img.Pushes[meta.PushID(r.id, id)]) {
			s.Topics[topic.Name] = plan.TargetCopy{Problem: why.Problem, Complete: s.Topics[topic.Name].Complete}
		}
	}
	return s
}

// SyncProblems says why the last sync of ACLs or of quotas has failed.
func (r *Runner) SyncProblems() (acls, quotas plan.Problem) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.aclsError, r.quotasError
}

// AwaitOffsets corrects which groups of a move can start on the target: only those whose offsets have got there, on topics that they can read. After an
// error, none can. Any broker can ask.
func (r *Runner) AwaitOffsets(ctx context.Context, mirrors []stored.Mirror, readers map[string]plan.Readers) error {
	img := r.broker.Metadata.Image()
	lacking := map[string][]string{}
	var jobs []*job
	for _, m := range mirrors {
		rec, found := img.Pushes[meta.PushID(r.id, m.Topic.ID)], readers[m.Topic.Name]
		switch {
		case stored.Pushed(rec), !stored.Moves(img, m.Rec, r.id):
		case m.Rec.Move != nil:
			lacking[m.Topic.Name] = found.Idle
		case stored.StageOf(rec) != plan.Copying || rec.Error != "" || stored.LockedOf(rec).Unread:
			lacking[m.Topic.Name] = found.Arrived
		case len(found.Arrived) > 0:
			jobs = append(jobs, &job{Push: rec, topic: m.Topic, live: &live{}})
		}
	}
	behind, err := r.groupsBehind(ctx, jobs)
	for _, j := range jobs {
		lacking[j.topic.Name] = slices.DeleteFunc(slices.Clone(readers[j.topic.Name].Arrived), func(group string) bool {
			return err == nil && !slices.Contains(behind[j.Topic], group)
		})
	}
	for topic, groups := range lacking {
		if found, known := readers[topic]; known {
			found.Arriving = withNew(found.Arriving, groups)
			found.Arrived = slices.DeleteFunc(slices.Clone(found.Arrived), func(group string) bool { return slices.Contains(groups, group) })
			readers[topic] = found
		}
	}
	if err != nil {
		return err
	}
	return r.leaveOutMoved(ctx, mirrors, readers)
}

// leaveOutMoved removes the stopped groups that run on the target now. Nobody has to start them. One whose offsets are still due stays in Arriving.
func (r *Runner) leaveOutMoved(ctx context.Context, mirrors []stored.Mirror, readers map[string]plan.Readers) error {
	var idle []string
	for _, found := range readers {
		idle = append(idle, found.Idle...)
	}
	if _, blocked := r.link.Blocked(); blocked || len(idle) == 0 {
		return nil
	}
	target, err := r.leader.Connect(logins.Login{})
	if err != nil {
		return err
	}
	there, err := target.DescribeGroups(ctx, slices.Compact(slices.Sorted(slices.Values(idle))))
	if err != nil {
		return err
	}
	for _, m := range mirrors {
		found, known := readers[m.Topic.Name]
		if !known {
			continue
		}
		runs := func(group string) bool {
			g := there[group]
			return g.Active && (len(g.Topics) == 0 || slices.Contains(g.Topics, m.Topic.Name)) // it has none during a rebalance
		}
		found.Idle, found.Arrived = slices.DeleteFunc(slices.Clone(found.Idle), runs), slices.DeleteFunc(slices.Clone(found.Arrived), runs)
		if m.Rec.Move != nil {
			found.Arriving = slices.DeleteFunc(slices.Clone(found.Arriving), runs)
		}
		readers[m.Topic.Name] = found
	}
	return nil
}

func (r *Runner) groupsBehind(ctx context.Context, jobs []*job) (map[kafka.TopicID][]string, error) {
	if len(jobs) == 0 {
		return nil, nil
	}
	target, err := r.leader.Connect(logins.Login{})
	if err != nil {
		return nil, err
	}
	return r.groups.Behind(ctx, target, r.carried(jobs))
}
