// Package fence makes the other cluster of a link have what package footprint wishes: fences, locks, patterns, temporary configs, the undo, and
// the ACLs that a push copies. Nothing else creates or removes them, except a release. The invariants are those of that package.
//
// There is one loop, in reconcile.go: read, store, write the undo, send, confirm. Step runs it for the fences, and Lock, Open and Cancel for
// pushes. For example, Lock stores the DENYs of a failback, writes them to the undo, and creates them. When all brokers show them, it deletes
// the DENY of the fence that would stop the copy.
//
// Package push calls it from one goroutine, except where a comment says otherwise.
package fence

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/local/logins"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/remote/undo"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/footprint"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// Pushes is what the keeper needs of the runner of pushes and failbacks.
type Pushes interface {
	// Waits is footprint.Link.Waits.
	Waits(*meta.Push) bool
	// StoreLocks changes the records of pushes, by their run. It ends those that can have no lock.
	StoreLocks(context.Context, map[kafka.TopicID]footprint.Lock) error
	// Coming returns the ACLs of applications that the link is about to copy.
	Coming() aclplan.ACLIndex
	// Heed returns an error if the source is being released. gone says that its fences have disappeared while this cluster was away.
	Heed(ctx context.Context, target source.Target, seen undo.Authority, gone bool) error
	// Release stores the release of the whole link, or ends the failbacks of some released topics. No undo has served it.
	Release(ctx context.Context, whole bool, topics []kafka.TopicID) error
	// EndPair stores that this cluster must leave the standby of a pair alone. released says that it was made live by a release.
	EndPair(ctx context.Context, released bool) error
	// Carried returns the configs that a failback sets at its end, and Point the time up to which the source has all records.
	Carried(*meta.Push) map[string]string
	Point() time.Time
}

// Keeper has the footprint of one link. Its number of round trips does not depend on the number of topics.
type Keeper struct {
	Broker   *local.Broker
	Link     kafka.TopicID
	Name     string // of the link
	Connect  logins.Connect
	Settings func() settings.Settings
	Pushes   Pushes
	// IsOpen reports whether a cluster with these ACLs allows everybody a topic that has none.
	IsOpen func(ctx context.Context, cluster source.Target, acls []aclplan.ACL, principal string) (bool, error)
	// Storing counts the commands that have stored only some of their topics. The missing ones would split the patterns.
	// It also counts those that have stored a fence, and not yet the stop of its topic.
	Storing atomic.Int32
	// unsureUntil is the time in Unix ms until which such a stop may still be stored, although its command has failed.
	unsureUntil atomic.Int64
	// Due makes the next Step look at all fences. Any goroutine may set it.
	Due atomic.Bool
	// OpenWithoutACLs is footprint.TopicACLs.Open.
	OpenWithoutACLs bool

	begun       atomic.Bool            // the stored doubts are loaded
	finished    sync.Map               // the stage in which a push has finished, by run
	unsettled   map[kafka.TopicID]bool // the runs whose stored lock may not have been created yet
	copiesShown bool                   // all brokers have shown the stored copies
	cover       wholeState
	undo        undoState
	look        lookState

	// When Step may look again, has looked at all fences, and has looked for late changes. seenAt is the last look that found no release.
	notBefore, checkedAt, sweptAt, seenAt time.Time
	begunAt                               time.Time

	mu       sync.Mutex // guards the fields below
	problems map[string]mirror.Problem
	notes    map[string]fenceNotes // both by source topic
	held     map[string]bool       // see ErrHeld
	marks    markState
	noUndo   string // why the undo cannot be written
	doubts   footprint.Doubts
	flights  map[*flight]bool
	doubters []logins.Login // that have sent those. Their records may go before them
}

const (
	// momentRest is the time between tries while the source catches up with a change, and errorRest that after an error.
	momentRest, errorRest = 100 * time.Millisecond, 500 * time.Millisecond
	// stepMax limits the time for one look at the fences.
	stepMax = time.Minute
	// AwayAfter is the time without a look at the source after which a missing lock may be the operator's decision. Sooner, it is a tool's.
	AwayAfter = time.Minute
)

// Stored returns a link as far as its records tell.
func Stored(img *meta.Image, id kafka.TopicID) footprint.Link {
	link, never := img.Links[id], func(*meta.Push) bool { return false }
	return footprint.Link{Image: img, ID: id, TwoWay: link != nil && settings.Bidirectional(link), Finished: never, Waits: never,
		SplitOff: func(topic string) bool { return link != nil && local.SplitOff(settings.Acknowledged(link), topic) }}
}

// View adds what the runner knows. Any goroutine may call it, but only that of the runner may ask the result for its Closing.
func (k *Keeper) View(img *meta.Image) footprint.Link {
	l := Stored(img, k.Link)
	l.Waits = k.Pushes.Waits
	l.Finished = func(p *meta.Push) bool {
		stage, _ := k.finished.Load(p.Run)
		return stage == p.Stage
	}
	return l
}

func (k *Keeper) view() footprint.Link { return k.View(k.Broker.Metadata.Image()) }

// Step makes the source have the fences that no failback is in charge of, and undoes late changes. It says how long to rest.
func (k *Keeper) Step(ctx context.Context) time.Duration {
	if wait := k.notBefore.Sub(k.Broker.Now()); wait > 0 {
		return wait
	}
	rest := k.keepFences(ctx)
	k.sweep(ctx)
	k.keepDoubts(ctx)
	return rest
}

func (k *Keeper) keepFences(ctx context.Context) time.Duration {
	if due := k.Due.Swap(false); due {
		k.checkedAt = time.Time{}
	}
	l, began := k.view(), k.Broker.Now()
	p, all := k.newPass(l), began.Sub(k.checkedAt) >= aclplan.FenceAgain
	p.keeps = true
	for _, f := range l.Fences() {
		role, failback := l.RoleOf(f), l.Failback(f)
		if role == footprint.Closes && (all || footprint.StateOf(f) != aclplan.Fenced) || role == footprint.Goes && (failback == nil || !l.Finished(failback)) {
			p.fences = append(p.fences, f)
		}
	}
	bounded, cancel := context.WithTimeout(ctx, stepMax)
	defer cancel()
	p.whole = l.Needed(p.closing) && (all && len(p.fences) > 0 || k.wholeIsDue(l, p.closing) || k.seesMarker(bounded, l, p.closing))
	if !p.whole && len(p.fences) == 0 {
		return undo.WatchEvery
	}
	err := p.run(bounded)
	if ctx.Err() != nil {
		return 0
	}
	if kafka.CodeOf(err) == kafka.SecurityDisabled && !stored.StepOf(l.Image, k.Link).Open() {
		// These were stored while the source was down. A failover of the whole link forgets its own, after it has stored the reason.
		_, _ = k.changeFences(ctx, p.fences, func(_ *meta.Image, f *meta.Fence) bool { return len(f.ACLs) > 0 }) // the next look tries again
	}
	rest := momentRest
	if unlessMoment(err) != nil {
		waiting := p.fences
		if p.whole {
			waiting = l.Fences()
		}
		for _, f := range waiting {
			p.problems[f.Name] = errcode.Problem(err)
		}
	}
	if unlessMoment(err) != nil || errors.Is(err, errRecent) || err == nil && p.unfinished {
		rest = errorRest
	}
	if all && !isMoment(err) {
		k.checkedAt = began
	}
	k.showFences(p.problems)
	k.notBefore = k.Broker.Now().Add(rest)
	return rest
}

// Lock gives running pushes their locks, and lets their principals through the fences. It reports whether all brokers show that. The pushes
// have one login.
func (k *Keeper) Lock(ctx context.Context, pushes []*meta.Push) (bool, error) {
	return k.reach(ctx, pushes, true)
}

// Open removes the locks and fences of pushes in the stage OPENING that have restored their configs.
func (k *Keeper) Open(ctx context.Context, pushes []*meta.Push) (bool, error) {
	k.Finish(pushes)
	return k.reach(ctx, pushes, true)
}

// Cancel is Open for the stage CANCELING. Fences close again before the locks go.
func (k *Keeper) Cancel(ctx context.Context, pushes []*meta.Push) (bool, error) {
	k.Finish(pushes)
	return k.reach(ctx, pushes, false)
}

// Finish notes that some pushes need their locks no more.
func (k *Keeper) Finish(pushes []*meta.Push) {
	for _, p := range pushes {
		k.finished.Store(p.Run, p.Stage)
	}
}

func (k *Keeper) reach(ctx context.Context, pushes []*meta.Push, withPatterns bool) (bool, error) {
	if len(pushes) == 0 {
		return true, nil
	}
	k.keepDoubts(ctx) // with the configs that the pushes have restored
	l := k.view()
	p := k.newPass(l)
	p.asked = pushes
	p.whole = withPatterns && l.Needed(p.closing) && k.wholeIsDue(l, p.closing)
	err := p.run(ctx)
	return err == nil, unlessMoment(err)
}

// Begin is called once, before the first step.
func (k *Keeper) Begin() {
	l := k.view()
	k.begunAt = k.Broker.Now()
	k.doubt(func(d *footprint.Doubts) { d.Restart(l, k.begunAt) })
	k.begun.Store(true)
	if link := l.Image.Links[k.Link]; link != nil && link.Unanswered != nil { // the credentials of their command may be gone
		k.addDoubter(logins.Choose(k.Broker, k.Link, nil))
	}
	for _, f := range l.Image.Fences {
		if f.Link == k.Link {
			k.addDoubter(k.loginOf(f.Login))
		}
	}
	for _, p := range stored.PushesOver(l.Image, k.Link) {
		if !stored.StageOf(p).Ended() {
			k.addDoubter(k.loginOf(p.Login))
		}
	}
}

// Predates reports whether a time in Unix ms is before this broker began to keep the link.
func (k *Keeper) Predates(ms int64) bool { return ms < k.begunAt.UnixMilli() }

// Tidy forgets what is over. The runner calls it before each of its steps, so that a wait does not end after a look that it must cover.
func (k *Keeper) Tidy() {
	k.mu.Lock()
	if !k.doubts.Expire(k.Broker.Now()) {
		k.doubters = nil
	}
	k.mu.Unlock()
	open := map[kafka.TopicID]bool{}
	for _, p := range k.Broker.Metadata.Image().Pushes {
		if p.Link == k.Link && !stored.StageOf(p).Ended() {
			open[p.Run] = true
		}
	}
	for run := range k.finished.Range {
		if !open[run.(kafka.TopicID)] {
			k.finished.Delete(run)
		}
	}
	for run := range k.unsettled {
		if !open[run] {
			delete(k.unsettled, run)
		}
	}
}

// Await shows a problem for all fences, in the place of a step.
func (k *Keeper) Await(problem mirror.Problem) {
	problems := map[string]mirror.Problem{}
	for _, f := range k.view().Fences() {
		problems[f.Name] = problem
	}
	k.showFences(problems)
}

func (k *Keeper) showFences(problems map[string]mirror.Problem) {
	k.mu.Lock()
	before := k.problems
	k.problems = problems
	k.mu.Unlock()
	for name, problem := range problems {
		if before[name].Code != problem.Code {
			k.Broker.Logger.Warn("a fence waits", "link", k.Name, "topic", name, "code", problem.Code, "text", problem.Text)
			return // the others mostly wait for the same
		}
	}
}

// Show adds what the keeper knows of the source. Any goroutine may call it.
func (k *Keeper) Show(s *pushplan.Standby) {
	s.Unfenced = len(k.Held()) > 0
	k.mu.Lock()
	defer k.mu.Unlock()
	s.Unfenced = s.Unfenced || k.marks.unsettled
	s.NoUndo = k.noUndo
	for _, notes := range k.notes {
		s.Ineffective = s.Ineffective || notes.ineffective
	}
}
