package replay

import (
	"context"
	"errors"
	"slices"

	"github.com/hawserio/hawser/link/state/explain"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// The old Kafka of a pair becomes the standby without waiting for the choices about held-back records, so a choice can come before, during or after
// that reversal (rule B4). The reversal deletes hawser's copies, and with them the progress of a delivery. So it must not run in the middle of one.

// ErrReversed means that new links have replaced a pair before a choice has begun. Nothing was changed, and the new link can take the command.
var ErrReversed = errors.New("the old Kafka has just become the standby. Run the command again")

// beginChoices stores the progress of each quarantine topic before there is any, which makes a reversal wait until that topic is settled.
func (r *repairRun) beginChoices(ctx context.Context, debts []*debt) error {
	if r.ValidateOnly || !stored.IsPair(r.link) {
		return nil
	}
	for some := range slices.Chunk(debts, stored.BatchMax-2) {
		err := r.Broker.Metadata.Update(ctx, func(img *meta.Image) ([]meta.Change, error) {
			if link := img.Links[r.link.ID]; link == nil || stored.IsReplaced(link) {
				return nil, ErrReversed
			}
			changes := []meta.Change{meta.KeepLink(r.link.ID)}
			if s := img.Switchovers[r.link.ID]; s != nil { // written again, so that no reversal can be stored beside this transaction
				changes = append(changes, meta.PutSwitchover(*s))
			}
			for _, d := range some {
				canBeCarriedOut := d.Err == nil || r.decision(d.Topic) == discard
				if canBeCarriedOut && !d.aside.IsChosen(img) {
					first := meta.Replay{Topic: img.TopicIDs[d.Topic], Partition: d.parts[0].partition, Origin: d.aside.Topic.ID, Aside: true}
					changes = append(changes, meta.PutReplay(first))
				}
			}
			return changes, nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// reportChoices adds finished choices to the reports that a reversal has stored while those records were waiting.
func (r *repairRun) reportChoices(ctx context.Context, debts []*debt) error {
	if r.ValidateOnly || !stored.IsPair(r.link) {
		return nil
	}
	finished := slices.DeleteFunc(slices.Clone(debts), func(d *debt) bool {
		return r.decision(d.Topic) != discard && (d.Err != nil || d.More)
	})
	return r.Broker.Metadata.Update(ctx, func(img *meta.Image) ([]meta.Change, error) {
		s := img.Switchovers[r.link.ID]
		if s == nil || len(finished) == 0 {
			return nil, nil
		}
		next := *s
		for _, d := range finished {
			next = explain.WithChoice(next, img, *d.aside)
		}
		return []meta.Change{meta.PutSwitchover(next)}, nil
	})
}
