package task

import (
	"context"
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/state/offsetplan"
	"github.com/hawserio/hawser/link/state/stored"
)

// dropUnheard follows a sync of a move that has read all groups. It deletes the synced offsets that the source no longer has. A topic that opens
// after a restart gets the offsets of this cluster, and would bring them back. The target of a move keeps its copies, so this needs no proof
// (rule G8).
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
	// A standby follows this cluster. And the guard can tell that the source has lost offsets only while this cluster still has them.
	log := stored.OffsetsLogOf(img, t.id)
	needsProof := stored.IsPair(img.Links[t.id]) && log.HasCopy && !log.Late
	if needsProof && (len(gone) == 0 || !t.wereDeleted(ctx, len(gone))) {
		return nil
	}
	if t.protecting() {
		if err := t.spareDeleted(ctx, r, gone); err != nil {
			return err
		}
	}
	return t.deleteOffsets(ctx, r, gone)
}

// spareDeleted keeps the offsets on topics that the source has deleted. Kafka deletes offsets with their topic, and the guard may not have
// set that topic aside yet. A repair needs them to give the groups their positions back.
func (t *Tasks) spareDeleted(ctx context.Context, r *round, gone map[string][]offsetplan.Commit) error {
	var names []string
	for _, commits := range gone {
		for _, c := range commits {
			names = append(names, r.topics[c.TopicPartition.Topic].Source)
		}
	}
	src, err := t.link.Source()
	if err != nil || len(names) == 0 {
		return err
	}
	topics, err := src.Topics(ctx, slices.Compact(slices.Sorted(slices.Values(names))))
	present := map[string]kafka.TopicID{}
	for _, one := range topics {
		if one.Err == nil {
			present[one.Name] = one.ID
		}
	}
	for group, commits := range gone {
		gone[group] = slices.DeleteFunc(commits, func(c offsetplan.Commit) bool {
			m := r.topics[c.TopicPartition.Topic]
			id, exists := present[m.Source]
			return !exists || !m.SourceID.IsZero() && id != m.SourceID
		})
		if len(gone[group]) == 0 {
			delete(gone, group)
		}
	}
	return err
}
