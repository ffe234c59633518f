// Package back returns topics that have moved to the source of their move. Package link/state/wayback has the invariants and an example, and
// decides each step. "Source" and "target" are always those of the move.
//
// Command looks at both Kafkas, refuses what cannot keep its offsets, and stores the return. Run then takes the steps. It copies no record itself:
// it gives commands to two hidden links, which are a move from the target to the source.
package back

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/hawserio/hawser/event"
	"github.com/hawserio/hawser/internal/wakeup"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/local/logins"
	"github.com/hawserio/hawser/link/pushing/push"
	"github.com/hawserio/hawser/link/pushing/writer"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/state/wayback"
	"github.com/hawserio/hawser/meta"
)

const (
	// lookEvery is the time between two looks while a return waits.
	lookEvery = 250 * time.Millisecond
	// stepMax limits one step, so that a Kafka that hangs cannot keep another wave from being canceled.
	stepMax = 30 * time.Second
)

// Links is what returns need of the move, and of the other links of this broker.
type Links interface {
	Settings() settings.Settings
	// Pushes returns the runner of a link's pushes and fences, or nil while the link starts.
	Pushes(link kafka.TopicID) *push.Runner
	// Mirror creates a mirror topic with any name. Without starts, it has the whole log.
	Mirror(ctx context.Context, link kafka.TopicID, name, source string, starts []kafka.Offset) error
	// MirrorWithoutSource creates the move's mirror topic at a seam, from what the hidden link back finds on the target.
	MirrorWithoutSource(ctx context.Context, back kafka.TopicID, name string, seam *meta.Seam) error
	// CaughtUpOnceOver is that of push.Link.
	CaughtUpOnceOver(ctx context.Context, link kafka.TopicID, mirrors []stored.Mirror) []stored.Mirror
	// Examine makes the checks of a promotion, and changes no state. A partition that still ends where oldEnds says has had its quiet time.
	Examine(ctx context.Context, link kafka.TopicID, mirrors []stored.Mirror, oldEnds map[kafka.TopicID][]kafka.Offset) ([]*local.Promotion, error)
	// Stop ends the mirroring without those checks.
	Stop(ctx context.Context, link string, mirrors []stored.Mirror) error
	// Unrepaired says which records of some moved topics the target lacks, unless the operator has given them up.
	Unrepaired(ctx context.Context, moved []stored.Mirror) (map[string][]string, error)
	// Unreachable is the same for the records that no repair can deliver, as the last look at the source has found them.
	Unreachable(moved *meta.Mirror) []string
	// LateGroups lists, by topic, the groups whose newer offsets on the source a repair would copy, unless the operator has given them up.
	LateGroups(ctx context.Context, topics []string) (map[string][]string, error)
	// SourceAnswers reports whether the move reaches its source.
	SourceAnswers() bool
	// LetGo makes the move forget what would be wrong once a topic has a new mirror topic.
	LetGo(ctx context.Context, topic string) error
	// DeleteLink deletes a link that has no topics.
	DeleteLink(ctx context.Context, name string) error
}

// Runner carries out the returns of one move, on the broker that coordinates it. That broker also coordinates the hidden links.
type Runner struct {
	broker *local.Broker
	leader *writer.Leader // of the move, so it reaches the source
	links  Links
	id     kafka.TopicID
	name   string

	wakes chan struct{} // room for one
	// quietSince says since when each wave could switch. Only Run uses it.
	quietSince map[kafka.TopicID]time.Time

	mu        sync.Mutex                // guards the fields below
	waits     map[string]mirror.Problem // what the last step of each topic has met
	sightings map[string]sighting
	begunAt   time.Time // when this broker began to coordinate the move
}

// NewRunner makes the runner of a link. Run runs it.
func NewRunner(leader *writer.Leader, links Links, name string) *Runner {
	return &Runner{quietSince: map[kafka.TopicID]time.Time{}, sightings: map[string]sighting{}, begunAt: leader.Broker.Now(),
		broker: leader.Broker, leader: leader, links: links, id: leader.Link, name: name, wakes: make(chan struct{}, 1)}
}

// Wake makes Run look at what is stored.
func (r *Runner) Wake() { wakeup.Send(r.wakes) }

// IsOverdue returns wayback.Topic.Overdue for a stage that has begun at stageMs. The time in which hawser was down does not count, because the
// return may need only another second.
func (r *Runner) IsOverdue(stageMs int64) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	since := time.UnixMilli(max(stageMs, r.begunAt.UnixMilli()))
	return r.broker.Now().Sub(since) >= wayback.ClosedMax
}

// Run takes the steps of all returns until ctx ends.
func (r *Runner) Run(ctx context.Context) {
	r.mu.Lock()
	r.begunAt = r.broker.Now()
	r.mu.Unlock()
	var watch sync.WaitGroup
	defer watch.Wait()
	watch.Go(func() { r.broker.Metadata.Watch(ctx, func(_, img *meta.Image) { r.wakeIfClosed(img) }) })
	for ctx.Err() == nil {
		var again <-chan time.Time
		began := r.broker.Now()
		if r.look(ctx) {
			again = time.After(r.rest(began))
		}
		select {
		case <-ctx.Done():
		case <-r.wakes:
		case <-again:
		}
	}
}

// While neither Kafka accepts writes, a return only waits for records that its hidden links store. So wakeIfClosed lets it look after each change.
func (r *Runner) wakeIfClosed(img *meta.Image) {
	if move := img.Links[r.id]; move != nil {
		for _, ret := range move.Returns {
			if stored.ReturnIn(ret, stored.ReturnLocking, stored.ReturnOpening) {
				r.Wake()
				return
			}
		}
	}
}

// look takes one step of each return, and reports whether any has work left.
func (r *Runner) look(ctx context.Context) (isBusy bool) {
	img := r.broker.Metadata.Image()
	topics := wayback.Topics(img, r.id)
	if len(topics) == 0 && len(HiddenLinks(img, r.id)) == 0 || img.Restore.Waits(r.id) {
		return false
	}
	running := slices.DeleteFunc(slices.Clone(topics), func(t wayback.Topic) bool { return !stored.ReturnRuns(t.TopicReturn) })
	w := work{Runner: r, all: running, met: map[string]mirror.Problem{}}
	w.failed(running, errors.Join(r.forgetObsolete(ctx, topics), r.keepLinks(ctx)))
	w.img = r.broker.Metadata.Image()
	w.back = stored.ReturnLink(w.img, r.id)
	if w.back != nil {
		w.run(ctx)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.waits = w.met
	return len(running) > 0
}

func (r *Runner) forgetObsolete(ctx context.Context, topics []wayback.Topic) error {
	if !slices.ContainsFunc(topics, wayback.Topic.IsObsolete) {
		return nil
	}
	return r.store(ctx, logins.Login{}, func(img *meta.Image, all map[string]*meta.TopicReturn) error {
		for _, t := range wayback.Topics(img, r.id) {
			if t.IsObsolete() {
				delete(all, t.Name)
			}
		}
		return nil
	})
}

// store changes the returns of the move in one transaction. change gets a copy of the map, whose values it must replace, and not change.
func (r *Runner) store(ctx context.Context, login logins.Login, change func(*meta.Image, map[string]*meta.TopicReturn) error) error {
	var before, after map[string]*meta.TopicReturn
	err := r.broker.Metadata.Update(ctx, func(img *meta.Image) (_ []meta.Change, err error) {
		if img.Links[r.id] == nil {
			return nil, errors.New("the link was deleted")
		}
		link := new(*img.Links[r.id])
		if login.Name != "" {
			if link, err = settings.WithLogin(link, login.Name, login.Configs); err != nil {
				return nil, err
			}
		}
		before = link.Returns
		after = map[string]*meta.TopicReturn{}
		maps.Copy(after, before)
		link.Returns = after
		if err := change(img, after); err != nil || maps.Equal(before, after) {
			return nil, err
		}
		return []meta.Change{meta.PutLink(link)}, nil
	})
	if err != nil {
		return errcode.Local(err)
	}
	for name, ret := range after {
		changed := event.PushStageChanged{Link: r.name, Topic: name, Failback: true, To: ret.Stage, Text: ret.Error}
		if old := before[name]; old != nil {
			changed.From = old.Stage
		}
		if changed.From != changed.To {
			r.broker.Events.Emit(changed)
			r.Wake()
		}
	}
	return nil
}

var errStarting = errcode.Local(errors.New("a link is starting. Try again"))

// target connects to the target with the login of its link.
func (r *Runner) target(img *meta.Image) (source.Target, error) {
	pushes := r.pushesOfTarget(img, r.id)
	if pushes == nil {
		return nil, errStarting
	}
	return pushes.Connect(logins.Login{})
}

// pushesOfTarget returns the runner that writes for a move, or nil.
func (r *Runner) pushesOfTarget(img *meta.Image, move kafka.TopicID) *push.Runner {
	if target := stored.TargetOf(img, move); target != nil {
		return r.links.Pushes(target.ID)
	}
	return nil
}
