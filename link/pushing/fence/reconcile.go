package fence

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/remote/undo"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/footprint"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

var (
	errUnsettled = errcode.New(mirror.BrokerUnavailable, "not all brokers of the source show its ACLs yet")
	errUndoWaits = errcode.New(mirror.BrokerUnavailable, "the source has not stored how to unlock it yet")
	errNoPattern = errors.New("the source has no undo, so it gets no new pattern")
	// errRecent is the same wait for a record, whose ACLs may still arrive.
	errRecent = fmt.Errorf("%w, and one may be late", errUnsettled)
	// ErrHeld says that the source may have been released, so hawser does not fence it again without a command (rule F15).
	ErrHeld = errcode.New(mirror.InvalidRequest, "the source lacks the fence, and may have become live while this cluster was away. If it is live, "+
		"run 'hawser link release'. Otherwise, run 'hawser link fence'")
)

// isMoment reports whether an error is a usual short wait, which no status shows.
func isMoment(err error) bool { return errors.Is(err, errUnsettled) || errors.Is(err, errUndoWaits) }

func unlessMoment(err error) error {
	if isMoment(err) {
		return nil
	}
	return err
}

// pass is one run of the loop, for the owners whose turn it is.
type pass struct {
	*Keeper
	closing footprint.Closing
	whole   bool          // it is the turn of the link's fence
	keeps   bool          // Step runs it
	fences  []*meta.Fence // that no failback is in charge of
	asked   []*meta.Push

	method, plainer method // the present one, and that which the source has asked for
	problems        map[string]mirror.Problem
	unfinished      bool // a fence could not be set, although no request has failed
	stays           bool // a fence that was to go has got a command meanwhile
	attempt
}

// method says what a pass does without: new patterns, or the ACLs that are only to try.
type method struct{ plain, bare bool }

// attempt is what a pass knows with one login.
type attempt struct {
	connection
	seen     undo.Authority
	foreign  []aclplan.ACL // those that were seen, without late ones
	patterns []aclplan.ACL // that the link should have
	pushes   []*meta.Push
	// closed has the fences that keep all writers out, and going those whose ACLs and records go.
	closed, going []*meta.Fence
	turn          map[footprint.Owner]bool
	waiting       map[string]bool // the source topics whose fences wait for a command
	listed        map[string]bool // as in footprint.Link
	wish          []footprint.Entry
	grown         bool                 // a lock has got new entries
	shown         map[aclplan.ACL]bool // whether all brokers have an ACL, or none
	shared        map[aclplan.ACL]bool // those that an owner wants to keep
	set           bool                 // all additions are shown
}

func (k *Keeper) newPass(l footprint.Link) *pass {
	return &pass{Keeper: k, closing: l.Closing(), problems: map[string]mirror.Problem{}, method: method{plain: k.isPlain()}}
}

// run returns nil if all brokers show the wish. If the source refuses a part that has a plainer method, it uses that.
func (p *pass) run(ctx context.Context) error {
	if p.Storing.Load() > 0 && p.view().Needed(p.closing) {
		return errUnsettled
	}
	going, err := p.beginLifting(ctx)
	for err == nil {
		p.plainer = p.method
		err = p.withLogins(p.logins(), func(c connection) error {
			p.attempt = attempt{connection: c, going: slices.Clone(going), turn: map[footprint.Owner]bool{}}
			return p.once(ctx)
		})
		if unlessMoment(err) == nil || p.plainer == p.method {
			break
		}
		p.method, err = p.plainer, nil
	}
	return err
}

// logins lists the credentials of all owners. A failback without a lock may lack the permission for ACLs, which its fence has had. And the
// password of a fence may have changed since.
func (p *pass) logins() (names []string) {
	if p.whole {
		names = p.closing.Logins[:1:1]
	}
	for _, rec := range p.asked {
		names = append(names, rec.Login)
	}
	for _, rec := range p.asked {
		if f := footprint.FenceOf(p.Broker.Metadata.Image(), rec); f != nil {
			names = append(names, f.Login)
		}
	}
	for _, f := range p.fences {
		names = append(names, f.Login)
	}
	if p.whole {
		names = append(names, p.closing.Logins...)
	}
	return names
}

func (p *pass) once(ctx context.Context) error {
	p.pushes = p.current(p.asked)
	if err := p.read(ctx); err != nil {
		return err
	}
	for _, store := range []func(context.Context) error{p.storePatterns, p.storeLocks, p.storeFences, p.storePasses} {
		if err := store(ctx); err != nil {
			return err
		}
	}
	return p.conclude(ctx, p.apply(ctx))
}

// current returns the latest records of the pushes that are still in their stage.
func (p *pass) current(list []*meta.Push) (now []*meta.Push) {
	img := p.Broker.Metadata.Image()
	for _, old := range list {
		if rec := img.Pushes[old.ID()]; rec != nil && rec.Run == old.Run && rec.Stage == old.Stage {
			now = append(now, rec)
		}
	}
	return now
}

// read lists the ACLs of the source if a record may grow, and heeds a release. Removals need no list.
func (p *pass) read(ctx context.Context) (err error) {
	l := p.view()
	grows := slices.ContainsFunc(p.fences, func(f *meta.Fence) bool { return l.RoleOf(f) == footprint.Closes }) ||
		slices.ContainsFunc(p.pushes, func(rec *meta.Push) bool {
			f := footprint.FenceOf(l.Image, rec)
			return locks(l, rec) || f != nil && l.RoleOf(f) == footprint.Passes
		})
	if !grows && !p.whole {
		return nil
	}
	if p.seen, err = undo.ReadAuthority(ctx, p.Target); err != nil {
		return err
	}
	if p.seen.Refusal != nil && (grows || !p.seen.Open && len(footprint.Patterns(l.Image, p.Link)) > 0) {
		return p.seen.Refusal
	}
	late := p.Doubted()
	p.foreign = slices.DeleteFunc(slices.Clone(p.seen.ACLs), func(a aclplan.ACL) bool { return late[a] })
	return p.heed(ctx)
}

// heed returns an error if the source is live, or may be.
func (p *pass) heed(ctx context.Context) error {
	before := p.view()
	doubted, err := p.heedMarks(ctx, p.seen, p.seen.Marks())
	if err != nil {
		return err
	}
	if !stored.Released(before.Image, p.Link) && stored.Released(p.Broker.Metadata.Image(), p.Link) {
		return errUnsettled // the pass was planned for a source that is closed
	}
	p.pushes = p.current(p.pushes)
	if p.whole {
		if err := p.storeWhole(ctx); err != nil {
			return err
		}
	}
	now := p.Broker.Now()
	away := now.Sub(p.seenAt) >= AwayAfter && p.seen.Refusal == nil
	held := map[string]bool{}
	err = p.Pushes.Heed(ctx, p.Target, p.seen, away && before.Unfenced(aclplan.ACLSet(p.seen.ACLs, true)))
	if errors.Is(err, ErrHeld) {
		for _, f := range before.Fences() {
			held[f.Name] = true
		}
	} else if err == nil && p.seen.Refusal == nil {
		held, err = p.hold(ctx, doubted, away)
	}
	if err == nil && len(held) == 0 {
		p.seenAt = now
	}
	if err == nil || errors.Is(err, ErrHeld) {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.held = maps.Clone(held)
	}
	return err
}

func locks(l footprint.Link, rec *meta.Push) bool {
	return footprint.Locks(rec) && stored.Running(rec) && !l.Finished(rec)
}

func (p *pass) storeLocks(ctx context.Context) error {
	l, index, plans := p.view(), aclplan.IndexACLs(p.foreign), map[kafka.TopicID]footprint.Lock{}
	coming, copied := p.Pushes.Coming(), aclplan.IndexACLs(footprint.Copied(l.Image, p.Link))
	p.listed = map[string]bool{}
	for _, rec := range p.pushes {
		if !locks(l, rec) {
			continue
		}
		name := rec.Target.Name
		around := footprint.TopicACLs{Existing: index.Of(name), Patterns: p.patterns, Copied: copied.Of(name), Coming: coming.Of(name), Open: p.OpenWithoutACLs}
		going := stored.InheritedPatterns(l.Image, rec)
		if f := stored.RelievedFence(l.Image, rec); f != nil {
			going = append(going, f.ACLs...)
		}
		if len(going) > 0 { // the lock must hold without that fence
			around.Existing = aclplan.WithoutACLs(around.Existing, aclplan.WithoutACLs(stored.PlanACLs(going), stored.PlanACLs(rec.Target.Lock)))
		}
		p.listed[name] = around.Listed(rec)
		lock := footprint.GrowLock(rec, around)
		lock.Removed = lock.Removed && !p.unsettled[rec.Run]
		plans[rec.Run], p.grown = lock, p.grown || len(lock.More) > 0
		if p.unsettled == nil {
			p.unsettled = map[kafka.TopicID]bool{}
		}
		p.unsettled[rec.Run] = true
	}
	err := p.Pushes.StoreLocks(ctx, plans)
	p.pushes = p.current(p.pushes)
	for _, rec := range p.pushes {
		p.turn[footprint.Owner{Kind: footprint.OfLock, Topic: rec.Target.Name}] = true
		if plans[rec.Run].None.Blocks() { // its end is not stored yet, and its fence must not open
			err = cmp.Or(err, errUnsettled)
		}
	}
	return err
}

// apply sends the changes in their order.
func (p *pass) apply(ctx context.Context) error {
	l := p.view()
	l.Listed = p.listed
	wish := l.Want(p.patterns)
	free, add, replaced := footprint.Next(wish, func(o footprint.Owner) bool { return p.turn[o] }, aclplan.ACLSet(p.seen.ACLs, true), p.method.bare)
	p.wish, p.shown, p.shared = wish, map[aclplan.ACL]bool{}, footprint.Shared(wish)
	freed := p.confirm(ctx, free)
	if unlessMoment(freed) != nil {
		return freed
	}
	newPatterns := slices.ContainsFunc(add.Create, aclplan.ACL.IsPattern)
	if p.needsUndo(len(add.Create) > 0) && !p.StoreUndo(ctx) {
		return errUndoWaits
	}
	if stored.PairEnd(stored.PairOver(p.Broker.Metadata.Image(), p.Link)) != "" { // the undo has just shown that
		return errOverruled
	}
	if newPatterns && p.undo.failed {
		p.plainer.plain = true
		return errNoPattern
	}
	switch err := p.confirm(ctx, add); {
	case Refused(err) && newPatterns: // a managed service may accept only ACLs of single topics
		p.plainer.plain = true
		if !shutOut(err) {
			p.cover.refusedAt = p.Broker.Now()
		}
		return err
	case Refused(err):
		p.plainer.bare = p.plainer.bare || slices.ContainsFunc(wish, func(e footprint.Entry) bool { return e.Need == footprint.Try && p.turn[e.Owner] })
		return err
	case err != nil:
		return err
	}
	p.plainer = p.method
	p.set = !slices.ContainsFunc(slices.Collect(maps.Keys(add.Confirm)), func(a aclplan.ACL) bool { return add.Confirm[a] && p.mayVanish(a) })
	if !p.set {
		return errUnsettled
	}
	return cmp.Or(p.confirm(ctx, replaced), freed)
}

// needsUndo reports whether the undo must be up to date before the additions. While fences stay, this also repairs it.
func (p *pass) needsUndo(adds bool) bool {
	if stored.LinkFence(p.Broker.Metadata.Image(), p.Link) != nil && (adds || len(p.closed) > 0) {
		return true
	}
	return slices.ContainsFunc(p.pushes, func(rec *meta.Push) bool {
		return stored.StageOf(rec) == pushplan.Locking || stored.Running(rec) && (adds || p.grown)
	})
}

func (p *pass) confirm(ctx context.Context, c footprint.Change) error {
	if done, err := p.Send(ctx, p.Target, p.login, c); !done {
		return cmp.Or(err, errUnsettled)
	}
	maps.Copy(p.shown, c.Confirm)
	return nil
}

// forgetLifted takes the entries out of running locks that no broker has any more, or that stay as copies.
func (p *pass) forgetLifted(ctx context.Context) error {
	gone, plans := map[string][]aclplan.ACL{}, map[kafka.TopicID]footprint.Lock{}
	for _, e := range p.wish {
		exists, isShown := p.shown[e.ACL]
		isOver := isShown && !exists && !p.Awaits(e.Resource) || p.shared[e.ACL]
		if e.Owner.Kind == footprint.OfLock && e.Need == footprint.Lift && isOver {
			gone[e.Owner.Topic] = append(gone[e.Owner.Topic], e.ACL)
		}
	}
	for _, rec := range p.pushes {
		if list := gone[rec.Target.Name]; len(list) > 0 {
			plans[rec.Run] = footprint.Lock{Gone: list}
		}
	}
	if len(plans) == 0 {
		return nil
	}
	return p.Pushes.StoreLocks(ctx, plans)
}

// conclude stores what all brokers have shown, also if a later change has failed.
func (p *pass) conclude(ctx context.Context, failure error) error {
	if p.set {
		for _, rec := range p.pushes {
			delete(p.unsettled, rec.Run)
		}
	}
	for _, conclude := range []func(context.Context) error{p.concludeFences, p.forgetFences, p.forgetLifted} {
		if err := conclude(ctx); unlessMoment(failure) == nil {
			failure = cmp.Or(err, failure)
		}
	}
	if failure == nil && p.whole {
		failure = p.concludeWhole(ctx)
	}
	if failure == nil && len(p.current(p.asked)) < len(p.asked) { // the caller must see what has become of them
		return errUnsettled
	}
	return failure
}
