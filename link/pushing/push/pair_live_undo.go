package push

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/local/logins"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/remote/undo"
	"github.com/hawserio/hawser/link/state/footprint"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// The undo of the live Kafka of a pair only says since which switch that Kafka is live (rule B6). The last push of a switch removes the rest. But
// that write can fail, and the push of a topic whose deletion waits never ends by itself. A successor would then take the listed topics for
// locked ones, and a release would apply old configs and ACLs. So whichever link leads to the live Kafka looks at its undo, until that is right.
//
// An emergency can also give up a switch, or overtake a reversal, while the Kafka of that switch is down. Its undo then still calls it live. So
// the Kafka that has become live gets the higher count, also if it has had no undo.

// keepLiveUndo runs until ctx ends.
func (r *Runner) keepLiveUndo(ctx context.Context) {
	var isRight bool
	var dueAt time.Time
	for backoff.Sleep(ctx, undo.WatchEvery) {
		link := r.pairLiveThere(r.broker.Metadata.Image())
		if link == nil {
			isRight = false
		} else if !isRight && !r.broker.Now().Before(dueAt) {
			isRight = r.withUndo(ctx, link.Pair, func(ctx context.Context, target source.Target, u undo.Undo) error {
				return r.correctLiveUndo(ctx, target, link, u)
			}) == nil
			dueAt = r.broker.Now().Add(undoEvery)
		}
	}
}

// pairLiveThere returns the link that the operator commands, if a switch has made the other cluster of this link live, and no push still writes
// to the undo there. Otherwise, it returns nil.
func (r *Runner) pairLiveThere(img *meta.Image) *meta.Link {
	link := r.ownerOfPair(img)
	if link == nil || link.Pair == nil || link.Pair.Count == 0 || stored.IsHidden(link) || stored.PairEnd(link) != "" || img.Restore.Waits(r.id) {
		return nil
	}
	step := stored.StepOf(img, link.ID)
	hasOldPushes := link.Reversal != nil && link.Reversal.Stage == stored.ReversalClearing
	mirrorsIt := link.ID == r.id && !step.Open() && !hasOldPushes
	hasOpenedIt := link.ID != r.id && step == pushplan.StepHere && link.Pair.Switched && len(r.fences.View(img).Locking()) == 0
	if mirrorsIt || hasOpenedIt {
		return link
	}
	return nil
}

// correctLiveUndo leaves an undo alone that a later switch or another hawser has written.
func (r *Runner) correctLiveUndo(ctx context.Context, target source.Target, link *meta.Link, u undo.Undo) error {
	lacksCount := u.Pair == nil || u.Pair.Count < link.Pair.Count
	if link.Pair.Overtook && link.ID == r.id && lacksCount {
		return r.storeOvertaking(ctx, target, link)
	}
	if !u.Vouched || u.Pair == nil {
		return nil
	}
	live, isOutdated := u.Pair, u.MissesSwitch || len(u.Topics) > 0
	if live.Live != live.Own { // a Kafka without an authorizer has not got the ACL of the switch either
		live, isOutdated = live.Released(), true
	}
	if !isOutdated || live.Overrules(&footprint.UndoPair{ID: link.Pair.ID, Count: link.Pair.Count}) {
		return nil
	}
	return r.leaveLive(ctx, target, link, live)
}

// storeOvertaking tells the undo on the source of the link that this Kafka is live.
func (r *Runner) storeOvertaking(ctx context.Context, target source.Target, link *meta.Link) error {
	journal := undo.Journal{Topic: link.Pair.Undo}
	like := journal.Topic // a new undo gets as many replicas as this topic
	if names := slices.Sorted(maps.Keys(link.Pair.Copies)); len(names) > 0 {
		like = names[0]
	}
	if err := leaders.Change(ctx, r.broker, func() error { return journal.Open(ctx, target, like, "") }); err != nil {
		return err
	}
	own := link.RemoteClusterID
	return r.leaveLive(ctx, target, link, &footprint.UndoPair{ID: link.Pair.ID, Live: own, Own: own, Count: link.Pair.Count})
}

func (r *Runner) leaveLive(ctx context.Context, target source.Target, link *meta.Link, live *footprint.UndoPair) error {
	return leaders.Change(ctx, r.broker, func() error {
		owners := stored.OwnersOf(r.broker.Metadata.Image(), link.ID)
		return undo.LeaveLive(ctx, target, link.Pair.Undo, undo.Link{Name: link.Name, Pair: live}, &owners, r.broker.Now())
	})
}

// DropLiveUndo deletes the undo of a pair on the other cluster of this link, if it has nothing to undo, and is not a successor's.
func (r *Runner) DropLiveUndo(ctx context.Context, pair *meta.Pair) error {
	return r.withUndo(ctx, pair, func(ctx context.Context, target source.Target, u undo.Undo) error {
		if u.Pair == nil || len(u.Topics) > 0 || u.Pair.Overrules(&footprint.UndoPair{ID: pair.ID, Count: pair.Count}) {
			return nil
		}
		return undo.Drop(ctx, target, pair.Undo, r.broker.Now())
	})
}

// withUndo reads the undo of a pair on the other cluster of this link, and calls use with credentials that may change it.
func (r *Runner) withUndo(ctx context.Context, pair *meta.Pair, use func(context.Context, source.Target, undo.Undo) error) error {
	link := r.broker.Metadata.Image().Links[r.id]
	if link == nil {
		return errors.New("the link was deleted")
	}
	if problem, isCutOff := r.link.Blocked(); isCutOff {
		return errors.New(problem.Text)
	}
	ctx, cancel := context.WithTimeout(ctx, pairUndoMax)
	defer cancel()
	target, err := r.leader.Connect(logins.Login{Configs: settings.Admin(link)})
	if err != nil {
		return err
	}
	u, err := undo.Read(ctx, target, pair.Undo)
	if err != nil {
		return err
	}
	return use(ctx, target, u)
}
