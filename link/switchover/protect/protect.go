// Package protect treats a link as a whole: it gives it the configs of a standby, says where it stands, fails all of its topics over, and returns
// them. Package switching decides, and this package collects its facts and carries out its actions. Package link runs it on the broker that
// coordinates the link.
package protect

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/hawserio/hawser/internal/wakeup"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/check/readiness"
	"github.com/hawserio/hawser/link/clients"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/mirroring/connection"
	"github.com/hawserio/hawser/link/mirroring/progress"
	"github.com/hawserio/hawser/link/mirroring/task"
	"github.com/hawserio/hawser/link/pushing/push"
	"github.com/hawserio/hawser/link/recovery/guard"
	"github.com/hawserio/hawser/link/recovery/rewind"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/schemas"
	"github.com/hawserio/hawser/link/state/moveplan"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/roleplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/state/switching"
	"github.com/hawserio/hawser/link/switchover/failover"
	"github.com/hawserio/hawser/link/switchover/reverse"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/rest/api"
)

// Command is a command to a whole link.
type Command = switching.Command

// Mirrors is what this package uses of the link's mirror topics.
type Mirrors interface {
	// Seen returns their facts, without those of failbacks.
	Seen() map[string]switching.Seen
	// ChangeStates carries out an action that stops, promotes, reverses or restores topics, or plans their restore.
	ChangeStates(ctx context.Context, job Job) error
	// CheckLast makes the checks of a promotion that follow its first comparison of the records.
	CheckLast(ctx context.Context, list []*local.Promotion)
	// Takeovers says which of two hawser clusters took each topic over last.
	Takeovers(ctx context.Context) (map[string]roleplan.Pair, error)
	// TargetState is nil for a link without a target.
	TargetState(ctx context.Context) *moveplan.TargetState
	// PlanOpening carries out that action, for a link with a target.
	PlanOpening(ctx context.Context, job Job) error
	// AskStandby does the same for a pair.
	AskStandby(ctx context.Context, job Job) error
	// RepeatPurges does the same.
	RepeatPurges(ctx context.Context, job Job) error
	// AskTails and ReplaceTails do the same.
	AskTails(ctx context.Context, job Job) error
	ReplaceTails(ctx context.Context, job Job) error
	// ListStandby carries out that action.
	ListStandby(ctx context.Context, job Job) error
	// AskRivals carries out that action.
	AskRivals(ctx context.Context, job Job) error
	// MirrorStandby carries out that action.
	MirrorStandby(ctx context.Context, job Job) error
	// CountStranded carries out that action.
	CountStranded(ctx context.Context, job Job) error
	// ProbeTarget returns an error unless the target answers.
	ProbeTarget(ctx context.Context) error
	// Target returns the other cluster of the link to the target. IdentifyTarget returns the ID of whichever cluster answers at its address.
	Target() (source.Client, error)
	IdentifyTarget(ctx context.Context) (string, error)
	CreateMirror(ctx context.Context, source string) error
	AlterConfigs(ctx context.Context, changes []settings.Change, validateOnly bool) error
}

// Runner carries out the actions of a link. It runs the Loop, and lets its commands and looks take turns.
type Runner struct {
	Broker     *local.Broker
	ID         kafka.TopicID // the link's
	Name       string
	Remote     *connection.Cluster
	Mirrors    Mirrors
	Partitions *progress.Partitions
	Promotions *failover.Promotions
	Pushes     *push.Runner
	Tasks      *task.Tasks
	Schemas    *schemas.Syncer
	Checker    *readiness.Checker
	Census     *clients.Census
	Guard      *guard.Guard
	Rewinder   *rewind.Rewinder
	Reversal   *reverse.Runner
	Sign       func(text []byte) (string, error) // nil: reports are not signed

	loop          *Loop
	wakes, checks chan struct{} // room for one
	turn          chan struct{} // held by the one command or look that may change something

	mu        sync.Mutex // guards the fields below
	interrupt context.CancelCauseFunc
	looking   bool          // the turn belongs to a look, and not to a command
	checked   chan struct{} // closed when the running check ends; nil if none runs
	other     otherCluster
	outlook   outlook
	use       lastUse
}

// Init must be called before any other method.
func (r *Runner) Init() *Runner {
	r.loop = &Loop{Broker: r.Broker, ID: r.ID, runner: r}
	r.wakes = make(chan struct{}, 1)
	r.checks = make(chan struct{}, 1)
	r.turn = make(chan struct{}, 1)
	return r
}

var errInterrupted = refuse("Another command to the link has interrupted this one. See 'hawser link status'.")

// Command carries out a command. It returns once that is stored: Run does the work.
func (r *Runner) Command(ctx context.Context, cmd Command) (api.SwitchPlan, error) {
	if cmd.ValidateOnly {
		return r.loop.Command(ctx, cmd)
	}
	ctx, done, err := r.take(ctx, false, cmd.Failback == nil || stored.IsPair(r.image().Links[r.ID]))
	if err != nil {
		return api.SwitchPlan{}, err
	}
	defer wakeup.Send(r.wakes)
	defer done()
	p, err := r.loop.Command(ctx, cmd)
	if err != nil && errors.Is(context.Cause(ctx), errInterrupted) {
		err = errInterrupted
	}
	return p, err
}

// take waits for the turn. A command ends a look, which is repeated later. An urgent one also ends another command: that may be waiting for a
// source that is gone.
func (r *Runner) take(ctx context.Context, look, urgent bool) (context.Context, func(), error) {
	for {
		r.mu.Lock()
		if r.interrupt != nil && !look && (r.looking || urgent) {
			r.interrupt(errInterrupted)
		}
		r.mu.Unlock()
		select {
		case <-ctx.Done():
			return nil, nil, ctx.Err()
		case <-time.After(restBusy):
		case r.turn <- struct{}{}:
			own, cancel := context.WithCancelCause(ctx)
			r.mu.Lock()
			r.interrupt = cancel
			r.looking = look
			r.mu.Unlock()
			return own, func() {
				cancel(nil)
				<-r.turn
			}, nil
		}
	}
}

// Run takes the switchover through its steps until ctx ends.
func (r *Runner) Run(ctx context.Context) {
	for ctx.Err() == nil {
		rest := r.look(ctx)
		select {
		case <-ctx.Done():
		case <-r.wakes:
		case <-time.After(rest):
		}
	}
}

func (r *Runner) look(ctx context.Context) (rest time.Duration) {
	if !stored.StepOf(r.image(), r.ID).Open() {
		return restIdle
	}
	ctx, done, err := r.take(ctx, true, false)
	if err != nil {
		return 0
	}
	defer done()
	return r.loop.Look(ctx)
}

// entered is called once a new step is stored.
func (r *Runner) entered(step pushplan.Step) {
	r.Pushes.Wake()
	if step == pushplan.StepFencing {
		r.Tasks.PokeForSwitch()
	}
	if step == pushplan.StepEnded {
		r.Tasks.Poke()
		r.check()
	}
}

func (r *Runner) image() *meta.Image { return r.Broker.Metadata.Image() }

// actions has the code of each action.
var actions = map[switching.Verb]func(*Runner, context.Context, Job) error{
	switching.Observe:          (*Runner).observe,
	switching.AskOther:         (*Runner).askOther,
	switching.Probe:            (*Runner).probe,
	switching.AskTargetUse:     (*Runner).askTargetUse,
	switching.IdentifyTarget:   (*Runner).identifyTarget,
	switching.ProbeTarget:      func(r *Runner, ctx context.Context, _ Job) error { return r.Mirrors.ProbeTarget(ctx) },
	switching.ListSource:       (*Runner).listSource,
	switching.AskAhead:         (*Runner).askAhead,
	switching.Compare:          (*Runner).compare,
	switching.AskConnectors:    (*Runner).askConnectors,
	switching.AskDeletedGroups: (*Runner).askDeletedGroups,
	switching.AskHere:          (*Runner).askHere,
	switching.AskEnds:          (*Runner).askEnds,
	switching.AwaitQuiet:       (*Runner).awaitQuiet,
	switching.AskGroups:        asAdmin((*Runner).askGroups),
	switching.AskFence:         asAdmin((*Runner).askFence),
	switching.FenceTopics:      (*Runner).fence,
	switching.LiftFences:       (*Runner).fence,
	switching.ForgetFences:     (*Runner).forgetFences,
	switching.MoveUncopied:     (*Runner).moveUncopied,
	switching.MirrorTopics:     (*Runner).mirrorTopics,
	switching.MirrorStandby:    (*Runner).mirrorStandby,
	switching.SyncBefore:       (*Runner).syncBefore,
	switching.SyncLast:         (*Runner).syncLast,
	switching.PlanCut:          (*Runner).planCut,
	switching.ListStandby:      (*Runner).listStandby,
	switching.AskRivals:        (*Runner).askRivals,
	switching.AskStandby:       (*Runner).askStandby,
	switching.PlanOpening:      func(r *Runner, ctx context.Context, job Job) error { return r.Mirrors.PlanOpening(ctx, job) },
	switching.AskReturning:     (*Runner).askReturning,
	switching.FollowSource:     (*Runner).followSource,
	switching.BringBack:        func(r *Runner, ctx context.Context, job Job) error { return r.Guard.BringBack(ctx, job.AsOfMs) },
	switching.RestoreACLs:      func(r *Runner, ctx context.Context, job Job) error { return r.Guard.RestoreACLs(ctx, job.AsOfMs) },
	switching.RepeatPurges:     func(r *Runner, ctx context.Context, job Job) error { return r.Mirrors.RepeatPurges(ctx, job) },
	switching.AskTails:         func(r *Runner, ctx context.Context, job Job) error { return r.Mirrors.AskTails(ctx, job) },
	switching.ReplaceTails:     func(r *Runner, ctx context.Context, job Job) error { return r.Mirrors.ReplaceTails(ctx, job) },
	switching.StopDrained:      (*Runner).changeStates,
	switching.StopTopics:       (*Runner).changeStates,
	switching.StopAtCut:        (*Runner).changeStates,
	switching.PromoteTopics:    (*Runner).changeStates,
	switching.ReverseTopics:    (*Runner).changeStates,
	switching.PlanRestore:      (*Runner).changeStates,
	switching.RestoreTopics:    (*Runner).changeStates,
	switching.Identify:         (*Runner).identify,
	switching.DescribeThere:    asAdmin((*Runner).describeThere),
	switching.ReplaceSource:    (*Runner).replaceSource,
	switching.Assess:           (*Runner).beginFailbacks,
	switching.PlanSchemas:      (*Runner).planSchemas,
	switching.PlanAccess:       asAdmin((*Runner).planAccess),
	switching.BeginFailbacks:   (*Runner).beginFailbacks,
	switching.AskReaders:       (*Runner).askReaders,
	switching.KeepCopying:      func(r *Runner, ctx context.Context, _ Job) error { return r.Pushes.Reopen(ctx) },
	switching.HandOver:         func(r *Runner, ctx context.Context, _ Job) error { return r.Pushes.Finish(ctx) },
	switching.Abandon:          (*Runner).abandon,
	switching.CarryAccess:      asAdmin((*Runner).carryAccess),
	switching.CleanUp:          asAdmin((*Runner).cleanUp),

	switching.AskApplications: (*Runner).askApplications,
	switching.CountStranded:   func(r *Runner, ctx context.Context, job Job) error { return r.Mirrors.CountStranded(ctx, job) },
	switching.AskTransactions: (*Runner).askTransactions,
	switching.AskUse:          (*Runner).askUse,
	switching.AskSinks:        (*Runner).askSinks,
	switching.ReleaseMembers:  (*Runner).releaseMembers,
}

// Refuse notes that the action has not worked for a topic.
func (j Job) Refuse(topic, text string) {
	j.Facts.Refused[j.Verb] = append(j.Facts.Refused[j.Verb], switching.TopicText{Topic: topic, Text: text})
}

// mirrors returns the topics of the action.
func (j Job) mirrors() (list []stored.Mirror) {
	img := j.State.Image
	for _, name := range j.Topics {
		list = append(list, stored.NewMirror(img.Mirrors[img.TopicIDs[name]], img.TopicByName(name)))
	}
	return list
}
