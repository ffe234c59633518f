package protect

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"reflect"
	"sync"
	"time"

	"github.com/hawserio/hawser/event"
	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/explain"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/obstacle"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/state/switching"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/rest/api"
)

const (
	// restBusy is the time between two looks while a step waits, and restIdle while none does.
	restBusy = 200 * time.Millisecond
	restIdle = time.Second
	// actionMax limits an action that has no limit of its own.
	actionMax = 10 * time.Minute
)

// Job is an action, with the state that it was decided in.
type Job struct {
	switching.Action
	State switching.State
	Admin map[string]string // the credentials of a command that is not stored yet
	Facts *switching.Facts  // gets what it finds
}

// Loop runs package switching for one link: it collects the facts that a decision asks for, stores the decision, and acts. Only one Look or one
// Command that changes something may run at a time. It starts no goroutine.
type Loop struct {
	Broker *local.Broker
	ID     kafka.TopicID // the link's
	runner *Runner

	mu     sync.Mutex // guards memory
	memory switching.Memory
}

func refuse(format string, args ...any) error {
	return obstacle.New(obstacle.TopicRefused, format, args...).Err()
}

var (
	errDeleted = refuse("The link was deleted.")
	// ErrReplaced says that a reversal has given the name of the link to a new one, which must get the request.
	ErrReplaced = refuse("The link has just been reversed. Repeat the command.")
	// errOvertaken keeps a broker that has lost the link without noticing from storing an old decision.
	errOvertaken = refuse("Another broker has changed the link meanwhile. Repeat the command.")
)

func (l *Loop) do(ctx context.Context, job Job) error {
	bounded, cancel := context.WithTimeout(ctx, cmp.Or(job.Within, actionMax))
	defer cancel()
	begun := l.Broker.Now()
	err := actions[job.Verb](l.runner, bounded, job)
	result := switching.Result{Took: l.Broker.Now().Sub(begun)}
	if err != nil {
		result.Problem = mirror.Problem{Code: errcode.Of(err), Text: err.Error()}
	}
	job.Facts.Results[job.Verb] = result
	return err
}

// settle calls decide until that needs no more action, and returns the state of its last call. Facts belong to the record that they were
// collected for, so it fails if that changes. unstored stands in for the stored record, unless it is nil.
func (l *Loop) settle(ctx context.Context, job Job, unstored *meta.Switchover, decide func(switching.State) *switching.Action) (switching.State, error) {
	s, err := l.read(unstored)
	for first := s.Record; err == nil; {
		action := decide(s)
		if action == nil {
			break
		}
		job.Action = *action
		job.State = s
		_ = l.do(ctx, job) // the facts have the error
		s, err = l.read(unstored)
		if err == nil && !sameDecision(first, s.Record) {
			err = errOvertaken
		}
		err = cmp.Or(ctx.Err(), err)
	}
	return s, err
}

// sameDecision ignores the fields that commands change without taking the turn.
func sameDecision(a, b meta.Switchover) bool {
	a.ForgetAdmin = b.ForgetAdmin
	a.SyncResumed = b.SyncResumed
	return reflect.DeepEqual(a, b) || plant.On("link-decided-twice")
}

// Look takes the link one step further if it can, and returns how long to rest.
func (l *Loop) Look(ctx context.Context) (rest time.Duration) {
	s, move, err := l.step(ctx, nil)
	if err == nil && move.Change != nil {
		err = l.store(ctx, s, *move.Change, switching.Plan{}, Command{})
	} else if err == nil && move.Replacement != nil {
		err = l.replace(ctx, s, *move.Replacement, switching.Plan{}, Command{})
	}
	switch {
	case ctx.Err() != nil || errors.Is(err, errOvertaken) || errors.Is(err, errDeleted) || errors.Is(err, ErrReplaced):
		return restBusy
	case err != nil:
		move.Memory.Wait = switching.Wait{Step: s.Step, Note: switching.Note{Kind: switching.Quoted, Text: err.Error()}}
		rest = restIdle
	case move.Change != nil:
		move.Memory.Wait = switching.Wait{}
	case move.Idle:
		rest = restIdle
	default:
		rest = restBusy
	}
	if w := move.Memory.Wait; w.Stuck && !l.remembered().Wait.Stuck {
		l.Broker.Logger.Warn("the switchover of a link needs a command", "link", s.Link.Name, "step", string(w.Step), "text", explain.Note(s.Link.Name, w.Note))
	}
	l.remember(move.Memory)
	return rest
}

func (l *Loop) step(ctx context.Context, unstored *meta.Switchover) (s switching.State, move switching.Move, err error) {
	memory := l.remembered()
	memory.SinceMs = cmp.Or(memory.SinceMs, l.Broker.Now().UnixMilli())
	facts := switching.NewFacts()
	s, err = l.settle(ctx, Job{Facts: facts}, unstored, func(s switching.State) *switching.Action {
		move = switching.Step(s, memory, facts)
		return move.Action
	})
	return s, move, err
}

func (l *Loop) remembered() switching.Memory {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.memory
}

func (l *Loop) remember(m switching.Memory) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.memory = m
}

// Command carries out a command. It returns once that is stored: Look does the work.
func (l *Loop) Command(ctx context.Context, cmd Command) (api.SwitchPlan, error) {
	s, p, err := l.command(ctx, cmd)
	// A dry run does not take the turn, so steps can pass while it plans. Other commands interrupt a look, whose change can still be stored
	// afterwards. An overtaken command has stored nothing, so it decides again.
	for tries := len(switching.Table()); errors.Is(err, errOvertaken) && tries > 0; tries-- {
		s, p, err = l.command(ctx, cmd)
	}
	if err == nil && p.Change != nil && p.Change.Event == switching.SourceReplaced { // only now can the link compare its topics with that cluster
		s, p, err = l.command(ctx, cmd)
		p.Warnings = append(p.Warnings, switching.Note{Kind: switching.Accepted, Names: []string{cmd.Failback.NewClusterID}})
	}
	if err != nil {
		return api.SwitchPlan{}, err
	}
	return explain.Plan(s.Link.Name, cmd, p), nil
}

func (l *Loop) command(ctx context.Context, cmd Command) (s switching.State, p switching.Plan, err error) {
	job := Job{Admin: cmd.Admin, Facts: switching.NewFacts()}
	s, err = l.settle(ctx, job, nil, func(s switching.State) *switching.Action {
		p = switching.Decide(s, cmd, job.Facts)
		return p.Action
	})
	switch {
	case err == nil && p.Mistake.Kind != switching.None:
		return s, p, refuse("%s Nothing was changed.", explain.Note(s.Link.Name, p.Mistake))
	case err == nil && p.Replacement != nil:
		return s, p, l.replace(ctx, s, *p.Replacement, p, cmd)
	case err != nil || p.Change == nil:
		return s, p, err
	}
	l.remember(switching.Memory{SinceMs: l.remembered().SinceMs})
	err = l.store(ctx, s, *p.Change, p, cmd)
	switch emergency := p.Change.Event == switching.EmergencyAsked; {
	case err != nil && emergency && !obstacle.Of(err).Blocks() && ctx.Err() == nil:
		p.Warnings = append(p.Warnings, switching.Note{Kind: switching.NotStored, Text: err.Error()})
		err = l.stopUnstored(ctx, *p.Change)
	case err != nil:
	case emergency:
		l.Look(ctx) // when the command returns, the topics no longer follow the source
	case p.Then != nil:
		job.Action = *p.Then
		job.State = s
		err = l.do(ctx, job)
	}
	return s, p, err
}

// stopUnstored carries out an emergency failover on a cluster that cannot store its record, as when its metadata store is full.
func (l *Loop) stopUnstored(ctx context.Context, c switching.Change) error {
	rec, err := c.Apply(l.Broker.Now().UnixMilli())
	if err != nil {
		return err
	}
	rec.Fence = false
	s, move, err := l.step(ctx, &rec)
	if err == nil && move.Change != nil && move.Change.Event == switching.Amended { // transactions cannot stay whole
		s, move, err = l.step(ctx, &move.Change.Record)
	}
	if err == nil && move.Memory.Wait.Kind != switching.None {
		return refuse("%s", explain.Note(s.Link.Name, move.Memory.Wait.Note))
	}
	return err
}

// store stores a change, if the record is still the one that it was decided for. The credentials of the command are stored with it.
func (l *Loop) store(ctx context.Context, s switching.State, c switching.Change, p switching.Plan, cmd Command) error {
	c.Record = explain.Record(s, c, p, cmd.Principal)
	rec, err := c.Apply(l.Broker.Now().UnixMilli())
	if err != nil {
		return err
	}
	step := pushplan.Step(rec.Step)
	err = l.Broker.Metadata.Update(ctx, func(img *meta.Image) ([]meta.Change, error) {
		link := img.Links[l.ID]
		old := cmp.Or(img.Switchovers[l.ID], &meta.Switchover{Link: l.ID})
		switch {
		case link == nil:
			return nil, errDeleted
		case stored.IsReplaced(link):
			return nil, ErrReplaced
		case !sameDecision(*old, s.Record):
			return nil, errOvertaken
		}
		rec.ForgetAdmin = old.ForgetAdmin
		rec.SyncResumed = old.SyncResumed && s.Step.LeftSource() && step != pushplan.StepStopping
		if len(cmd.Admin) == 0 {
			return []meta.Change{meta.PutSwitchover(rec), meta.KeepLink(l.ID)}, nil
		}
		rec.ForgetAdmin = rec.ForgetAdmin || settings.Admin(link) == nil
		link, err := settings.WithAdmin(link, cmd.Admin)
		return []meta.Change{meta.PutSwitchover(rec), meta.PutLink(link)}, err
	})
	if err != nil {
		return fmt.Errorf("store the switchover: %w", err)
	}
	if c.Undone != nil {
		l.Broker.Logger.Warn("the switch of a link was given up", "link", s.Link.Name, "step", string(s.Step), "text", rec.Undone)
	}
	if step != s.Step {
		switched := event.LinkSwitched{Link: s.Link.Name, From: string(s.Step), To: rec.Step}
		if standby := stored.TargetOf(s.Image, s.Link.ID); standby != nil && stored.IsPair(s.Link) {
			switched.Standby = settings.SourceOf(standby).Label()
		}
		l.Broker.Events.Emit(switched)
		l.runner.entered(step)
	}
	return nil
}

// Status says where the link stands.
func (l *Loop) Status(ctx context.Context) (api.LinkStatus, error) {
	s, err := l.read(nil)
	if err != nil {
		return api.LinkStatus{}, err
	}
	facts := switching.NewFacts()
	for _, action := range switching.StatusNeeds(s) {
		_ = l.do(ctx, Job{Action: action, State: s, Facts: facts}) // the status says what is unknown
	}
	status := explain.Status(switching.Judge(s, l.remembered().Wait, facts))
	status.LiveFrom = stored.LiveMark(s.Image, s.Link, status.Live)
	return status, nil
}
