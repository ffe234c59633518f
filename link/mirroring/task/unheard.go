package task

import (
	"context"

	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/state/offsetplan"
	"github.com/hawserio/hawser/link/state/stored"
)

// dropUnheard follows a sync of a move that has read all groups. It deletes the synced offsets that the source no longer has. A topic that opens
// after a restart gets the offsets of this cluster, and would bring them back. The target keeps its copies, so this needs no proof (rule G8).
func (t *Tasks) dropUnheard(ctx context.Context, r *round) error {
	img, set := t.broker.Metadata.Image(), t.link.Settings().Offsets
	if stored.HasLoss(img, t.id) {
		return nil
	}
	var mirrors []stored.Mirror
	for _, m := range stored.Mirrors(img, t.id) {
		if _, wasRead := r.topics[m.Topic.Name]; wasRead && m.State.Follows() {
			mirrors = append(mirrors, m)
		}
	}
	positions, err := leaders.Positions(ctx, t.broker, mirrors)
	gone := map[string][]offsetplan.Commit{}
	for _, p := range positions {
		if _, wasRead := r.bounds[p.TopicPartition]; wasRead && set.Filters.MatchLocal(p.Group) && !t.heard.has(p.Group, r.idOf(p.TopicPartition)) {
			gone[p.Group] = append(gone[p.Group], offsetplan.Commit{TopicPartition: p.TopicPartition, Offset: p.Offset})
		}
	}
	if err != nil || len(gone) == 0 {
		return err
	}
	uses, err := leaders.Uses(ctx, t.broker, nil)
	if err != nil {
		return err
	}
	for group, use := range uses {
		if use.Members || len(use.Own) > 0 {
			delete(gone, group)
		}
	}
	return t.deleteOffsets(ctx, r, gone)
}
