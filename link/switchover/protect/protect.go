// Package protect treats a link as a whole: it gives it the configs of a standby, says where it stands, fails all of its topics over, and returns
// them. It gives the commands that an operator would give for single topics, from one stored record, so a restart continues where it was.
// Package link runs it on the broker that coordinates the link. DESIGN.md has the steps.
package protect

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/hawserio/hawser/event"
	"github.com/hawserio/hawser/internal/wakeup"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/check/readiness"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/mirroring/connection"
	"github.com/hawserio/hawser/link/mirroring/task"
	"github.com/hawserio/hawser/link/recovery/rewind"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/schemas"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/plan"
	"github.com/hawserio/hawser/link/state/standing"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/switchover/push"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/rest/api"
)

const (
	// restBusy is the time between two looks while a step waits, and restIdle while none does.
	restBusy = 200 * time.Millisecond
	restIdle = time.Second
	// stepMax limits one look.
	stepMax = 10 * time.Minute
	// askMax limits a question to the source.
	askMax = 15 * time.Second
)

// TopicCommand is a command to mirror topics.
type TopicCommand struct {
	Event        mirror.Event
	Topics       []string
	Pattern      string
	Recovery     *rewind.Request
	ValidateOnly bool
}

// TopicOutcome is what such a command did, or would do, to one topic.
type TopicOutcome struct {
	Topic     string
	Refusal   string
	Waits     string // of the dry run of a promotion
	Truncated int64  // of a restore
}

// Mirrors is what this package uses of the link's mirror topics.
type Mirrors interface {
	// Describe returns their facts, without those of failbacks.
	Describe() []standing.Topic
	Command(ctx context.Context, cmd TopicCommand) ([]TopicOutcome, error)
	CreateMirror(ctx context.Context, source string) error
	AlterConfigs(ctx context.Context, changes []settings.Change, validateOnly bool) error
}

// Runner carries out the failover and the failback of one link.
type Runner struct {
	Broker   *local.Broker
	ID       kafka.TopicID // the link's
	Name     string
	Remote   *connection.Cluster
	Mirrors  Mirrors
	Pushes   *push.Runner
	Tasks    *task.Tasks
	Schemas  *schemas.Syncer
	Checker  *readiness.Checker
	Rewinder *rewind.Rewinder
	Sign     func(text []byte) (string, error) // nil: reports are not signed

	wakes, checks chan struct{} // room for one
	turn          chan struct{} // held by the one command or step that may change something

	// Guarded by turn:
	issuedMs int64     // the failback whose command all topics have got
	retryAt  time.Time // of a command that was refused

	mu        sync.Mutex // guards the fields below
	interrupt context.CancelFunc
	stepping  bool // the turn belongs to a step, and not to a command
	waits     wait
	checked   chan struct{} // closed when the running check ends; nil if none runs
	other     otherCluster
}

// wait says why a step is not done.
type wait struct {
	step  plan.Step
	text  string
	stuck bool // it needs a command
}

// Refusal is a mistake in a command.
type Refusal string

func (r Refusal) Error() string { return string(r) }

func refuse(format string, args ...any) error { return Refusal(fmt.Sprintf(format, args...)) }

// Command is a command to a whole link. Exactly one of Failover, Failback and Cancel is set.
type Command struct {
	Failover *api.FailoverRequest `json:",omitempty"`
	Failback *api.FailbackRequest `json:",omitempty"`
	Cancel   bool                 `json:",omitempty"`
	// Admin has credentials for the source that replace the stored ones.
	Admin        map[string]string `json:",omitempty"`
	Principal    string            // who gave it
	ValidateOnly bool
}

// Init must be called before any other method.
func (r *Runner) Init() *Runner {
	r.wakes, r.checks, r.turn = make(chan struct{}, 1), make(chan struct{}, 1), make(chan struct{}, 1)
	return r
}

// Command carries out a command. It returns once that is stored: Run does the work.
func (r *Runner) Command(ctx context.Context, cmd Command) (p api.SwitchPlan, err error) {
	if !cmd.ValidateOnly {
		var done func()
		if ctx, done, err = r.take(ctx, false, cmd.Failback == nil); err != nil {
			return p, err
		}
		defer wakeup.Send(r.wakes)
		defer done()
	}
	planned := &planning{SwitchPlan: api.SwitchPlan{Lines: []api.PlanLine{}, Warnings: []string{}, Obstacles: []api.Obstacle{}}}
	switch link := r.image().Links[r.ID]; {
	case link == nil:
		err = errDeleted
	case cmd.Failover != nil:
		err = r.failOver(ctx, cmd, planned)
	case cmd.Cancel:
		err = r.cancel(ctx, cmd, planned)
	case settings.Bidirectional(link):
		err = r.takeBack(ctx, cmd, planned)
	default:
		err = r.failBack(ctx, cmd, planned)
	}
	return planned.SwitchPlan, err
}

var errDeleted = Refusal("The link was deleted.")

// take waits for the turn. A command ends a step, which is repeated later. An urgent one also ends another command: that may be waiting for a
// source that is gone.
func (r *Runner) take(ctx context.Context, step, urgent bool) (context.Context, func(), error) {
	for {
		r.mu.Lock()
		if r.interrupt != nil && !step && (r.stepping || urgent) {
			r.interrupt()
		}
		r.mu.Unlock()
		select {
		case <-ctx.Done():
			return nil, nil, ctx.Err()
		case <-time.After(restBusy):
		case r.turn <- struct{}{}:
			own, cancel := context.WithCancel(ctx)
			r.mu.Lock()
			r.interrupt, r.stepping = cancel, step
			r.mu.Unlock()
			return own, func() {
				cancel()
				<-r.turn
			}, nil
		}
	}
}

// steps has the work of each step. It returns why the step is not done yet.
var steps = map[plan.Step]func(*Runner, context.Context, meta.Switchover) (wait, error){
	plan.StepFencing:   (*Runner).fence,
	plan.StepPromoting: (*Runner).promote,
	plan.StepStopping:  (*Runner).stop,
	plan.StepHere:      (*Runner).stayHere,
	plan.StepCopying:   (*Runner).copy,
	plan.StepSwitching: (*Runner).switchBack,
	plan.StepOpening:   (*Runner).open,
	plan.StepRestoring: (*Runner).restore,
	plan.StepReversing: (*Runner).reverse,
}

// Run takes the switchover through its steps until ctx ends.
func (r *Runner) Run(ctx context.Context) {
	for ctx.Err() == nil {
		rest := time.NewTimer(r.look(ctx))
		select {
		case <-ctx.Done():
		case <-r.wakes:
		case <-rest.C:
		}
		rest.Stop()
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
	ctx, cancel := context.WithTimeout(ctx, stepMax)
	defer cancel()
	s, step := r.record()
	var w wait
	switch {
	case steps[step] == nil:
	case r.image().Restore.Waits(r.ID) && step != plan.StepStopping:
		w = wait{text: "The link waits: " + meta.RestoreWaits + ".", stuck: true}
	default:
		w, err = steps[step](r, ctx, s)
	}
	if errors.Is(ctx.Err(), context.Canceled) {
		return restBusy
	}
	if err != nil {
		w.text = sentence(err.Error())
	}
	w.step = step
	r.show(w)
	switch {
	case stored.StepOf(r.image(), r.ID) != step:
		return 0
	case step == plan.StepHere || step == plan.StepCopying && !s.Return.Finish || err != nil:
		return restIdle
	}
	return restBusy
}

func (r *Runner) show(w wait) {
	r.mu.Lock()
	before := r.waits
	r.waits = w
	r.mu.Unlock()
	if w.stuck && !before.stuck {
		r.Broker.Logger.Warn("the switchover of a link needs a command", "link", r.Name, "step", string(w.step), "text", w.text)
	}
}

func (r *Runner) image() *meta.Image { return r.Broker.Metadata.Image() }

func (r *Runner) nowMs() int64 { return r.Broker.Now().UnixMilli() }

// record returns a copy of the link's switchover, or an empty one.
func (r *Runner) record() (meta.Switchover, plan.Step) {
	if s := r.image().Switchovers[r.ID]; s != nil {
		return *s, plan.Step(s.Step)
	}
	return meta.Switchover{Link: r.ID}, ""
}

// successor returns an empty switchover that can replace s.
func successor(s meta.Switchover) meta.Switchover {
	return meta.Switchover{Link: s.Link, Step: s.Step, StepMs: s.StepMs}
}

// errOvertaken keeps a broker that has lost the link without noticing from storing an old decision.
var errOvertaken = errors.New("another broker has changed it meanwhile. Repeat the command")

// store stores the switchover in a step, if the stored one is still in the step of s. Only the holder of the turn calls it. admin is stored with
// it, unless it is empty.
func (r *Runner) store(ctx context.Context, s meta.Switchover, step plan.Step, admin map[string]string) error {
	if r.Broker.Require != nil {
		if err := r.Broker.Require(ctx, meta.Switchovers); err != nil {
			return err
		}
	}
	var from plan.Step
	err := r.Broker.Metadata.Update(ctx, func(img *meta.Image) ([]meta.Change, error) {
		link, next := img.Links[r.ID], s
		if link == nil {
			return nil, errDeleted
		}
		from = stored.StepOf(img, r.ID)
		if old := img.Switchovers[r.ID]; old != nil {
			if old.Step != s.Step || old.StepMs != s.StepMs {
				return nil, errOvertaken
			}
			// Commands that do not take the turn change these.
			next.ForgetAdmin = old.ForgetAdmin
			next.SyncResumed = old.SyncResumed && from.LeftSource() && step != plan.StepStopping
		}
		if next.Step != string(step) {
			next.Step, next.StepMs = string(step), r.nowMs()
		}
		if len(admin) == 0 {
			return []meta.Change{meta.PutSwitchover(next), meta.KeepLink(r.ID)}, nil
		}
		next.ForgetAdmin = next.ForgetAdmin || settings.Admin(link) == nil
		link, err := settings.WithAdmin(link, admin)
		return []meta.Change{meta.PutSwitchover(next), meta.PutLink(link)}, err
	})
	if err != nil {
		return fmt.Errorf("store the switchover: %w", err)
	}
	if from != step {
		r.Broker.Events.Emit(event.LinkSwitched{Link: r.Name, From: string(from), To: string(step)})
	}
	return nil
}

// mirrors lists the link's present and former mirror topics, without those that the operator has accepted as moved for good.
func (r *Runner) mirrors(img *meta.Image) []stored.Mirror {
	moved := r.moved()
	return slices.DeleteFunc(stored.Mirrors(img, r.ID), func(m stored.Mirror) bool { return !m.State.Live() && moved(m.Topic.Name) })
}

func (r *Runner) moved() func(topic string) bool {
	acknowledged := r.Remote.Settings().Acknowledged
	return func(topic string) bool {
		return readiness.Finding{Code: api.Split, Subject: topic}.AcknowledgedBy(acknowledged)
	}
}

func names(mirrors []stored.Mirror, test func(stored.Mirror) bool) (list []string) {
	for _, m := range mirrors {
		if test(m) {
			list = append(list, m.Topic.Name)
		}
	}
	return list
}

// command gives a command to some topics, and says why it was refused for any.
func (r *Runner) command(ctx context.Context, e mirror.Event, topics []string) (wait, error) {
	if len(topics) == 0 {
		return wait{}, nil
	}
	outcomes, err := r.Mirrors.Command(ctx, TopicCommand{Event: e, Topics: topics})
	var refused standing.Same
	for _, out := range outcomes {
		if out.Refusal != "" {
			refused.Add(out.Topic, out.Refusal)
		}
	}
	return waitFor(&refused), err
}

// waitFor returns the most common of some reasons.
func waitFor(reasons *standing.Same) wait {
	if groups := reasons.Groups(); len(groups) > 0 {
		return wait{text: groups[0].String()}
	}
	return wait{}
}
