package push

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/remote/undo"
	"github.com/hawserio/hawser/link/state/access"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/footprint"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// Hawser and the live Kafka of a pair can be lost together. So the standby has an undo, with which 'hawser link release' does what the stage
// OPENING would: it sets the final configs, creates the ACLs that have waited, and removes the locks (rule B6). This file keeps that undo current.

// pairUndoMax limits one update. The pushes wait for it, so a rest follows each failure. That rest grows with the time that the update has taken,
// and with the failures in a row, up to pairUndoRest.
const pairUndoMax, pairUndoRest = 10 * time.Second, 30 * time.Second

// pairUndo says when the undo needs an update.
type pairUndo struct {
	dueAt    time.Time
	failures int // in a row
	hasPoint bool
	changes  int // granter.changes at the last update
	// asked counts the calls of AwaitUndo, and served those that an update has followed. Any goroutine may use both.
	asked, served atomic.Int64
}

// pairLink returns the link that the operator commands, if this one leads to its standby, and otherwise nil.
func (r *tracker) pairLink() *meta.Link { return stored.PairOver(r.broker.Metadata.Image(), r.id) }

// ownerOfPair is pairLink that also works for the link which the operator commands.
func (r *tracker) ownerOfPair(img *meta.Image) *meta.Link {
	if link := img.Links[r.id]; stored.IsPair(link) {
		return link
	}
	return stored.PairOver(img, r.id)
}

// changePair stores a change of the record of the pair. change gets the zero value if there is none yet.
func (r *tracker) changePair(ctx context.Context, change func(*meta.Pair)) error {
	err := r.broker.Metadata.Update(ctx, func(img *meta.Image) ([]meta.Change, error) {
		link := r.ownerOfPair(img)
		if link == nil {
			return nil, fmt.Errorf("link '%s' leads to no standby any more", r.name)
		}
		next := *link
		next.Pair = &meta.Pair{}
		if link.Pair != nil {
			*next.Pair = *link.Pair
		}
		change(next.Pair)
		return []meta.Change{meta.PutLink(&next)}, nil
	})
	if err != nil {
		return errcode.Local(fmt.Errorf("store who is in charge of the standby: %w", err))
	}
	return nil
}

// joinPair gives new pushes the undo of their pair. The first ones choose it.
func (e *execution) joinPair(ctx context.Context, list []candidate) error {
	link := e.pairLink()
	if why := stored.PairEnd(link); why != "" {
		return errcode.Invalid(why)
	}
	if link == nil || e.cmd.ValidateOnly {
		return nil
	}
	if link.Pair == nil {
		if err := e.refuseOtherPair(ctx, link, list); err != nil {
			return err
		}
		first := meta.Pair{ID: e.broker.NewID(), Undo: e.fences.NewUndo()}
		err := e.changePair(ctx, func(p *meta.Pair) {
			if p.Undo == "" { // another command may have been faster
				*p = first
			}
		})
		link = e.pairLink()
		if err != nil || link == nil {
			return err
		}
	}
	for _, c := range list {
		if stored.PolicyOf(c.rec).Final {
			c.rec.Standby = meta.PushStandby{Undo: link.Pair.Undo}
		}
		if gone := stored.CopyOn(link, c.rec.Target.Name); gone != nil { // the lock of an earlier copy outlasts its topic
			c.rec.Target.Lock = footprint.With(c.rec.Target.Lock, stored.PlanACLs(gone.Lock)...)
		}
	}
	return nil
}

// countSwitch tells the undo that the standby is live, before the first lock goes. Topics that stay closed keep the undo, and a hawser from an
// older backup must not lock the others again.
func (r *standby) countSwitch(ctx context.Context, target source.Target) error {
	link := r.pairLink()
	if link == nil || link.Pair == nil || r.hasStoredSwitch || stored.StepOf(r.broker.Metadata.Image(), link.ID) != pushplan.StepHere {
		return nil
	}
	if !link.Pair.Switched {
		count := link.Pair.Count + 1
		if err := r.changePair(ctx, func(p *meta.Pair) { p.Count, p.Switched = count, true }); err != nil {
			return err
		}
	} else if undoHasCount(ctx, target, link.Pair) { // otherwise, a crash has come between both writes
		r.hasStoredSwitch = true
		return nil
	}
	if err := r.fences.StoreSwitch(ctx); err != nil {
		return fmt.Errorf("store on the target that it is live: %w", err)
	}
	r.hasStoredSwitch, r.pairUndo.dueAt = true, time.Time{}
	if r.pairHasEnded() {
		return errUnlocked
	}
	return nil
}

// undoHasCount is false if the undo cannot be read.
func undoHasCount(ctx context.Context, target source.Target, pair *meta.Pair) bool {
	ctx, cancel := context.WithTimeout(ctx, pairUndoMax)
	defer cancel()
	u, err := undo.Read(ctx, target, pair.Undo)
	return err == nil && u.Vouched && u.Pair != nil && u.Pair.Count >= pair.Count
}

// storePairUndo updates the undo if that is due. at is the last point that the standby has reached. Locks and temporary configs do not wait for
// it, because each is stored before it is set.
func (r *standby) storePairUndo(ctx context.Context, at time.Time) {
	asked := r.pairUndo.asked.Load()
	s, img := &r.pairUndo, r.broker.Metadata.Image()
	isOutdated := s.changes != r.granter.changes || s.hasPoint == at.IsZero() || asked != s.served.Load()
	isDue := !r.broker.Now().Before(s.dueAt) || isOutdated && s.failures == 0
	if !isDue || r.pairLink() == nil || r.pairHasEnded() {
		return
	}
	// The last pushes remove the undo before they end, and it must not come back.
	needsUndo := func(p *meta.Push) bool {
		return stored.Running(p) && !stored.StageOf(p).Opened() && !stored.AwaitsCommand(p)
	}
	if !slices.ContainsFunc(r.fences.View(img).Locking(), needsUndo) {
		s.served.Store(asked)
		return
	}
	var grants func() (map[string]any, error)
	if r.granter.last != nil { // otherwise, those from before a restart stay
		grants = func() (map[string]any, error) {
			changes := r.granter.atRelease(img)
			return undo.WithOwners(undo.AccessRecords(changes, nil), r.granter.ownersAfter(img, changes)), nil
		}
	}
	ctx, cancel := context.WithTimeout(ctx, pairUndoMax)
	defer cancel()
	began := r.broker.Now()
	isStored := r.fences.StoreOutage(ctx, at, grants)
	now := r.broker.Now()
	s.hasPoint, s.changes = !at.IsZero(), r.granter.changes
	if isStored {
		if grants != nil {
			r.granter.noteUndo(stored.Barriers(img.Links[r.id]))
		}
		s.dueAt, s.failures = now.Add(undoEvery), 0
		s.served.Store(asked)
		return
	}
	s.dueAt = now.Add(max(3*now.Sub(began), backoff.Doubled(time.Second, pairUndoRest, s.failures)))
	s.failures++
}

// AwaitUndo is for a lock on the standby of a pair that belongs to no push. It waits until the undo has what is stored now, so that a release
// removes that lock too. A lock also works without the undo, so the wait is short.
func (r *Runner) AwaitUndo(ctx context.Context) {
	if r.pairLink() == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, pairUndoMax)
	defer cancel()
	s := &r.standby.pairUndo
	asked := s.asked.Add(1)
	r.Wake()
	for s.served.Load() < asked {
		if !backoff.Sleep(ctx, restIdle) {
			return
		}
	}
}

// ownersAfter adds the entries that a release cuts from patterns. A new hawser would otherwise copy them back as entries of their own, and they
// would outlast the revocation of their pattern.
func (g *granter) ownersAfter(img *meta.Image, release []aclplan.ACLChange) meta.Owners {
	owners, pair := stored.OwnersOf(img, g.link.Settings().Push.Move), g.decided.Pair
	owners.ACLs = slices.Clip(owners.ACLs)
	onLive := aclplan.ACLSet(g.decided.Source, true)
	for _, c := range release {
		isCut := pair != nil && !c.Remove && !c.ACL.Denies() && !onLive[c.ACL]
		if isCut && pair.Owners[c.ACL].Kind == "" {
			owners.ACLs = append(owners.ACLs, meta.OwnedACL{Owned: meta.Owned{Kind: string(access.Made), Kafka: pair.Standby},
				ACL: stored.MetaACLs([]aclplan.ACL{c.ACL})[0]})
		}
	}
	return owners
}

// atRelease returns the ACLs of applications that the standby gets only when its topics open, such as an ALLOW to write to one of them. Hawser's
// own ALLOWs come first, then the DENYs, and then the other ALLOWs, so that nobody has too much access in between. The barriers go last.
func (g *granter) atRelease(img *meta.Image) (changes []aclplan.ACLChange) {
	facts, opens := g.decided, map[string]bool{}
	if facts.Move == nil {
		return nil
	}
	for _, p := range g.fences.View(img).Locking() {
		if !footprint.StaysLocked(p) {
			opens[p.Target.Name] = true
		}
	}
	facts.Open, facts.Readable = slices.Concat(facts.Open, slices.Sorted(maps.Keys(opens))), nil
	facts.Locked = slices.DeleteFunc(slices.Clone(facts.Locked), func(l aclplan.Locked) bool { return opens[l.Topic] })
	facts.Move = new(*facts.Move)
	facts.Move.Unfinished = len(facts.Locked) > 0 || stored.OthersMoveTo(img, g.id)
	copies := access.Decide(facts)
	missing := aclplan.WithoutACLs(copies.WhenLive(), slices.Concat(copies.Refused(), footprint.Copied(img, g.id)))
	wish := make([]footprint.Entry, len(missing))
	for i, a := range missing {
		wish[i] = footprint.Entry{ACL: a, Owner: footprint.Owner{Kind: footprint.OfCopy}, Need: footprint.Set}
	}
	ordered, _ := footprint.NextCopies(wish, nil, g.target.Principal)
	for _, c := range ordered {
		for _, a := range c.Create {
			changes = append(changes, aclplan.ACLChange{ACL: a})
		}
	}
	for _, a := range stored.Barriers(img.Links[g.id]) {
		changes = append(changes, aclplan.ACLChange{ACL: a, Remove: true})
	}
	return changes
}

// noteUndo lets the next sync create the barriers that a release would now remove.
func (g *granter) noteUndo(barriers []aclplan.ACL) {
	if slices.ContainsFunc(barriers, func(a aclplan.ACL) bool { return !g.inUndo[a] }) {
		g.dueAt = g.broker.Now()
	}
	g.inUndo = aclplan.ACLSet(barriers, true)
}

// noteFinalConfigs remembers the configs of the original that the topic of a pair gets only when it opens, because they would disturb the copy.
func (r *shaper) noteFinalConfigs(j *job, t pushplan.Target) {
	if !j.policy().Final {
		return
	}
	j.live.carried = nil
	for name, value := range r.movedConfigs(j, t) {
		if value != nil && pushplan.ChangesCopy(name) {
			j.live.carried = with(j.live.carried, name, *value)
		}
	}
}

// configsAtRelease returns the configs that a release sets, beside those that get their old values back. The old value can be a default of the
// standby that deletes records, so the configs that the push has changed do not depend on anything that a restart forgets.
func (r *standby) configsAtRelease(j *job) map[string]string {
	if j.topic == nil || stored.KeepsConfigs(j.Push) {
		return nil
	}
	final, before := maps.Clone(j.live.carried), pushplan.Target{}
	for name, was := range j.Target.Changed {
		delete(final, name)
		before.Configs = with(before.Configs, name, was.Value)
		if was.Set {
			before.Set = with(before.Set, name, was.Value)
		}
	}
	for name, value := range r.originalOf(j.topic).Changes(before, nil) {
		if value != nil && !slices.Contains(j.live.keptConfigs, name) && j.live.refused[name] != *value {
			final = with(final, name, *value)
		}
	}
	return final
}
