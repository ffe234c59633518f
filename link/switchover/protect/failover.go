package protect

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/recovery/rewind"
	"github.com/hawserio/hawser/link/state/promoteplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/state/switching"
	"github.com/hawserio/hawser/link/state/topicplan"
)

// roomMin is the free space below which a disk counts as full.
const roomMin = 1 << 20

func (r *Runner) askHere(ctx context.Context, job Job) error {
	ctx, cancel := context.WithTimeout(ctx, askMax)
	defer cancel()
	mirrors := stored.Mirrors(job.State.Image, r.ID)
	states, err := leaders.StatesWithTransactions(ctx, r.Broker, leaders.Of(mirrors...))
	full := r.Broker.Partitions.Room(roomMin)
	job.Facts.Here = map[string]switching.Local{}
	for _, m := range mirrors {
		here := switching.Local{Known: states.Complete(m.Topic)}
		if s := m.Rec.Spared; s != nil && stored.HasFreed(job.State.Image, m.Topic.ID) {
			here.PurgeTooLarge = !r.Broker.Partitions.FitsBesideBuffers(s.Bytes)
		}
		if full != nil {
			here.Unwritable = "Its disk is full."
		}
		for p := range m.Topic.Partitions {
			s := states[m.Topic.ID][p]
			here.Unwritable = cmp.Or(here.Unwritable, s.Offline)
			here.Transactional = here.Transactional || s.Transactional
			here.OpenTransaction = here.OpenTransaction || len(s.Transactions) > 0
		}
		job.Facts.Here[m.Topic.Name] = here
	}
	return err
}

func (r *Runner) askGroups(ctx context.Context, job Job, a admin) error {
	ctx, cancel := context.WithTimeout(ctx, endsMax) // without the names, the plan still says what to do
	defer cancel()
	groups, _ := a.Groups(ctx)
	described, err := a.DescribeGroups(ctx, groups)
	slices.Sort(groups)
	job.Facts.ActiveGroups = slices.DeleteFunc(groups, func(name string) bool { return !described[name].Active || topicplan.ServiceGroup(name) })
	return err
}

func (r *Runner) mirrorTopics(ctx context.Context, job Job) error {
	for _, name := range job.Topics {
		if err := r.Mirrors.CreateMirror(ctx, name); err != nil {
			job.Refuse(name, err.Error())
		}
	}
	return nil
}

func (r *Runner) syncBefore(ctx context.Context, job Job) error {
	mirrors := job.mirrors()
	problems := r.Tasks.LastSync(ctx, mirrors)
	for _, m := range mirrors {
		if list := problems[m.Topic.ID]; len(list) > 0 {
			job.Refuse(m.Topic.Name, list[0].Text)
		}
	}
	return ctx.Err()
}

// syncLast makes the checks of a promotion, whose first comparison AskEnds has made. Topics that cannot catch up get only their configs and
// groups.
func (r *Runner) syncLast(ctx context.Context, job Job) error {
	usersErr := r.Guard.FollowUsersLast(ctx)
	for _, p := range r.Promotions.Confirm(ctx, job.mirrors(), r.Mirrors.CheckLast) {
		if list := promoteplan.PromoteObstacles(p.Facts); len(list) > 0 {
			job.Refuse(p.Mirror.Topic.Name, list[0].Text)
		}
	}
	job.Topics = job.Incomplete
	r.Tasks.LastSync(ctx, job.mirrors()) // its problems would not keep those topics closed
	return cmp.Or(ctx.Err(), usersErr)
}

// Recovery returns the state that the action chooses. The plan has said if it is unproven.
func (j Job) Recovery() rewind.Request {
	if stored.TargetName(j.State.Link) != "" {
		standby := &rewind.Standby{Pushed: j.Facts.Pushed, Preview: j.Verb == switching.PlanCut, Unread: j.Facts.Results[switching.AskStandby].Text != ""}
		return rewind.Request{Consistent: true, Standby: standby}
	}
	return rewind.Request{AsOfMs: j.AsOfMs, Consistent: j.Consistent, SpareHealthy: j.Consistent}
}

func (r *Runner) planCut(ctx context.Context, job Job) error {
	ctx, cancel := context.WithTimeout(ctx, rewind.PlanMax)
	defer cancel()
	p, err := r.Rewinder.Plan(ctx, job.mirrors(), job.Recovery())
	if err == nil {
		err = r.Rewinder.Check(ctx, p)
	}
	if err != nil {
		return errors.New(rewind.Reason(err))
	}
	job.Facts.Cut = switching.Cut{AsOfMs: p.AsOfMs, Unproven: p.Unproven, Torn: len(p.Torn) > 0, NoLog: job.Consistent && !p.Consistent}
	cut := &job.Facts.Cut
	cut.Removed, cut.GroupsInDoubt, cut.SetsBack = p.Removed(job.mirrors()), p.GroupsInDoubt, p.SetsBack()
	for _, parts := range cut.Removed {
		for _, offsets := range parts {
			cut.Offsets += offsets
		}
	}
	return nil
}

func (r *Runner) askStandby(ctx context.Context, job Job) error {
	ctx, cancel := context.WithTimeout(ctx, askMax)
	defer cancel()
	return r.Mirrors.AskStandby(ctx, job)
}

func (r *Runner) listStandby(ctx context.Context, job Job) error {
	ctx, cancel := context.WithTimeout(ctx, askMax)
	defer cancel()
	return r.Mirrors.ListStandby(ctx, job)
}

func (r *Runner) askRivals(ctx context.Context, job Job) error {
	ctx, cancel := context.WithTimeout(ctx, askMax)
	defer cancel()
	return r.Mirrors.AskRivals(ctx, job)
}

func (r *Runner) mirrorStandby(ctx context.Context, job Job) (err error) {
	if err := r.Mirrors.MirrorStandby(ctx, job); err != nil {
		return err
	}
	if job.State, err = r.loop.read(nil); err != nil {
		return err
	}
	return r.observe(ctx, job)
}

func (r *Runner) changeStates(ctx context.Context, job Job) error {
	return r.Mirrors.ChangeStates(ctx, job)
}

func (r *Runner) askReturning(ctx context.Context, job Job) (err error) {
	job.Facts.Returning, err = r.Guard.Returning(ctx, job.AsOfMs)
	return err
}

// followSource lets the link catch up with the newest deletions, which a planned failover must not undo.
func (r *Runner) followSource(ctx context.Context, job Job) error {
	err := r.Guard.Look(ctx)
	job.Facts.Damage = r.Guard.Findings()
	if err != nil {
		return err
	}
	img := r.image()
	deleted, err := r.Guard.Lacking(ctx, slices.DeleteFunc(job.mirrors(), func(m stored.Mirror) bool { return img.Mirrors[m.Topic.ID] == nil }))
	for _, m := range deleted {
		job.Facts.Deleted = append(job.Facts.Deleted, m.Topic.Name)
	}
	return err
}
