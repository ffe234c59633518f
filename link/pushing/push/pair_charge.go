package push

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/internal/shellword"
	"github.com/hawserio/hawser/link/local/logins"
	"github.com/hawserio/hawser/link/pushing/fence"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/remote/undo"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/footprint"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// A successor uses the same ACLs as its predecessor, so locks cannot say which hawser is in charge of a pair. The undos do (rule B6). This file has
// the looks at them that do not belong to a step, and what a successor does about the fence of its predecessor.

// CheckInCharge returns nil if neither the undo nor a release shows that this cluster must leave the standby alone. Otherwise, it ends the pair.
// Any goroutine can call it, and must do so before it deletes a topic there.
func (r *Runner) CheckInCharge(ctx context.Context) error {
	img := r.broker.Metadata.Image()
	own, link := r.fences.View(img).Pair(), r.pairLink()
	if why := stored.PairEnd(link); why != "" {
		return errcode.Invalid(why)
	}
	if own == nil || link == nil || link.Pair == nil {
		return nil
	}
	target, err := r.leader.Connect(logins.Login{})
	if err != nil {
		return err
	}
	isReleased, err := undo.IsBeingReleased(ctx, target, link.Pair.Undo)
	isReleased = isReleased && !plant.On("release-unseen")
	if err == nil && !isReleased {
		var other *footprint.UndoPair
		if other, err = r.overruling(ctx, target, link.Pair.Undo); other == nil {
			return err
		}
	}
	if err == nil {
		err = r.storeEnd(ctx, isReleased)
		r.hurry() // the next step ends the pushes
	}
	return cmp.Or(err, errcode.Invalid(stored.PairEnd(r.pairLink())))
}

// overruling returns what the standby's undo says if that overrules this cluster, and otherwise nil.
func (r *tracker) overruling(ctx context.Context, target source.Target, name string) (*footprint.UndoPair, error) {
	return r.undoWatch.Pair(ctx, target, name, func(p *footprint.UndoPair) bool {
		return p.Overrules(r.fences.View(r.broker.Metadata.Image()).Pair()) // a switch may have raised the count meanwhile
	})
}

// watchCharge runs until ctx ends. A step that waits for a slow broker looks at nothing, while the leaders go on writing. And a successor that
// appears while this hawser runs causes no error that would make a step look.
func (r *Runner) watchCharge(ctx context.Context) {
	var lookedAt time.Time
	for backoff.Sleep(ctx, undo.WatchEvery/2) {
		img, now := r.broker.Metadata.Image(), r.broker.Now()
		r.mu.Lock()
		watchedAt := r.standby.watchedAt // zero without pushes
		r.mu.Unlock()
		isStepLate := !watchedAt.IsZero() && now.Sub(watchedAt) >= undo.WatchEvery+restFollowed
		isDue := now.Sub(lookedAt) >= undoEvery || isStepLate && now.Sub(lookedAt) >= undo.WatchEvery
		if _, isCutOff := r.link.Blocked(); isDue && !isCutOff && r.pairLink() != nil && !img.Restore.Waits(r.id) {
			lookedAt = now
			bounded, cancel := context.WithTimeout(ctx, watchMax)
			_ = r.CheckInCharge(bounded) // the status shows the end, and the steps show the problems of the standby
			cancel()
		}
	}
}

// LookInTime waits only a moment for CheckInCharge, and returns an error only if the pair has ended. An undo without a leader must not stop a
// failover or a repair. A slow look goes on by itself, because canceling a request would close the connection that it shares with the steps.
func (r *Runner) LookInTime(ctx context.Context) error {
	if r.isLooking.CompareAndSwap(false, true) {
		waiting, done := context.WithTimeout(ctx, undo.WatchEvery)
		go func() {
			defer done()
			defer r.isLooking.Store(false)
			bounded, cancel := context.WithTimeout(context.WithoutCancel(ctx), watchMax)
			defer cancel()
			_ = r.CheckInCharge(bounded) // it stores the end
		}()
		<-waiting.Done()
	}
	if why := stored.PairEnd(r.pairLink()); why != "" {
		return errcode.Invalid(why)
	}
	return nil
}

// mayFinishOpening is for a hawser that was away while the topics of a switch opened. A successor may have made that Kafka the standby again, and
// its locks are the same ACLs that this one is about to remove.
func (r *Runner) mayFinishOpening(ctx context.Context) bool {
	img := r.broker.Metadata.Image()
	r.mu.Lock()
	wasAway := r.broker.Now().Round(0).Sub(r.standby.watchedAt) >= fence.AwayAfter
	r.mu.Unlock()
	opens := func(p *meta.Push) bool {
		return stored.PolicyOf(p).Final && (stored.StageOf(p) == pushplan.Opening || stored.Handed(p) && stored.MayOpen(img, p))
	}
	if !wasAway || !slices.ContainsFunc(r.fences.View(img).Locking(), opens) {
		return true
	}
	return r.LookInTime(ctx) == nil
}

// heedSource is for the link that mirrors the live Kafka of a pair, before it changes its fence there. A hawser from a backup may have missed the
// reversal, and even the switch back. Its fence would then close a standby that is not its own, or the live Kafka.
func (r *standby) heedSource(ctx context.Context, target source.Target, link *meta.Link) error {
	pair := link.Pair
	if pair == nil || !stored.IsPair(link) || stored.IsReplaced(link) || !stored.StepOf(r.broker.Metadata.Image(), r.id).Open() {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, pairUndoMax)
	defer cancel()
	own := &footprint.UndoPair{ID: pair.ID, Count: pair.Count}
	other, _ := r.undoWatch.Pair(ctx, target, pair.Undo, func(p *footprint.UndoPair) bool { // an undo without a leader must not keep the source open
		wasReversed := pair.Switched && p.Count == pair.Count && p.Live != p.Own
		return p.Overrules(own) || wasReversed
	})
	if other == nil {
		return nil
	}
	return cmp.Or(r.storeEnd(ctx, false), errUnlocked)
}

// refuseOtherPair keeps a link that was created without a look at the Kafkas from beginning a second pair with the topics of an earlier one.
func (e *execution) refuseOtherPair(ctx context.Context, link *meta.Link, list []candidate) error {
	target, err := e.leader.Connect(logins.Login{})
	if err != nil {
		return err
	}
	undos, err := undo.All(ctx, target)
	img := e.broker.Metadata.Image()
	pair := footprint.NewPair{Name: link.Name, Source: link.RemoteClusterID, Target: img.Links[e.id].RemoteClusterID, InUse: stored.PairUndos(img),
		Selects: func(topic string) bool {
			return slices.ContainsFunc(list, func(c candidate) bool { return c.rec.Target.Name == topic })
		}}
	if earlier := pair.Predecessors(undo.Summaries(undos)); len(earlier) > 0 {
		return errcode.Invalid(fmt.Sprintf("The target has the undo of an earlier link '%s', and may be live. To take over from that link, run '%s', "+
			"delete hawser's copies of the topics, and create the link again while both Kafkas answer.", earlier[0].Newest().Link,
			shellword.Command("hawser link delete", link.Name, "--with-live-mirrors")))
	}
	return err
}

// liftOldFence removes the fence that a predecessor had set on the standby, once each copy has a lock. It reports whether none is left.
func (r *preparer) liftOldFence(ctx context.Context, target source.Target) (isGone bool, _ error) {
	link := r.pairLink()
	if link == nil || link.Pair == nil || len(link.Pair.OldUndos) == 0 {
		return true, nil
	}
	img, locked := r.broker.Metadata.Image(), 0
	for _, p := range stored.PushesOver(img, r.id) {
		if stored.Running(p) && stored.StageOf(p) != pushplan.Locking && stored.CopyOn(link, p.Target.Name) != nil {
			locked++
		}
	}
	// A topic that cannot be mirrored must not keep all others unprotected. It keeps its own entries of the fence.
	if locked < len(link.Pair.Copies) && r.broker.Now().Sub(time.UnixMilli(link.CreatedMs)) < fence.AwayAfter {
		return false, nil
	}
	own := stored.Locks(img, r.id)
	err := target.DeleteACLs(ctx, slices.DeleteFunc(stored.PlanACLs(link.Pair.OldACLs), func(a aclplan.ACL) bool { return own[a] }))
	for _, name := range link.Pair.OldUndos {
		if err == nil {
			err = undo.Drop(ctx, target, name, r.broker.Now())
		}
	}
	if err != nil {
		return false, fmt.Errorf("lift the fence of the earlier hawser: %w", err)
	}
	for _, j := range r.locking(img) { // a lock may have relied on it
		j.live.lockedAt = time.Time{}
	}
	return false, r.changePair(ctx, func(p *meta.Pair) { p.OldUndos, p.OldACLs = nil, nil })
}
