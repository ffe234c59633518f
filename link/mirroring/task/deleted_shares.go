package task

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/state/offsetplan"
	"github.com/hawserio/hawser/link/state/stored"
)

// Someone deletes a share group on the source, so that it starts again. The state that the sync has copied must go too (rule G8). Kafka notes the
// topics of a share group in its log of offsets, so the proof is that for other groups.

// goneShares returns the states that only the sync has written, on the topics that their groups no longer have on the source.
func (c *comparison) goneShares(ctx context.Context) (map[string][]offsetplan.Commit, error) {
	following := c.syncedMirrors()
	here, err := leaders.SharesOn(ctx, c.broker, following)
	onSource := map[string]string{} // the names there, by those here
	for name := range here {
		if there, hasPrefix := strings.CutPrefix(name, c.GroupPrefix); hasPrefix && c.Syncs(there) {
			onSource[name] = there
		}
	}
	if err != nil || len(onSource) == 0 {
		return nil, err
	}
	answers, err := c.src.Shares(ctx, slices.Sorted(maps.Values(onSource)), slices.Sorted(maps.Keys(c.sides)))
	if err != nil {
		return nil, err
	}
	sourceOf, gone := map[string]string{}, map[string][]offsetplan.Commit{}
	for _, m := range following {
		sourceOf[m.Topic.Name] = m.Rec.SourceTopic
	}
	for name, there := range onSource {
		for _, s := range here[name] {
			isThere := slices.ContainsFunc(answers[there].List, func(one offsetplan.Share) bool { return one.Topic == sourceOf[s.Topic] })
			if answers[there].Err == nil && !isThere && !c.mayShareHaveBegunHere(name, s.Topic) {
				gone[name] = append(gone[name], offsetplan.Commit{TopicPartition: s.TopicPartition, Offset: s.Start})
			}
		}
	}
	return gone, c.spareMoved(ctx, gone)
}

// mayShareHaveBegunHere is mayHaveBegunHere for a share group.
func (t *Tasks) mayShareHaveBegunHere(group, topic string) bool {
	img := t.broker.Metadata.Image()
	rec := img.Mirrors[img.TopicIDs[topic]]
	return rec == nil || rec.LastStop != nil && !t.HasPlaced(group, topic)
}

// spareMoved removes the groups that have worked on this cluster.
func (c *comparison) spareMoved(ctx context.Context, gone map[string][]offsetplan.Commit) error {
	if len(gone) == 0 {
		return nil
	}
	uses, err := leaders.UsesWithShares(ctx, c.broker, slices.Sorted(maps.Keys(gone)))
	maps.DeleteFunc(gone, func(name string, _ []offsetplan.Commit) bool { return uses[name].Members || len(uses[name].Own) > 0 })
	return err
}

func (c *comparison) dropGoneShares(ctx context.Context, may proof) error {
	gone, err := c.goneShares(ctx)
	if err != nil || len(gone) == 0 || !may(ctx, len(gone)) {
		return err
	}
	if err := c.spareDeleted(ctx, roundWithoutBounds(c.taskMirrors()), gone); err != nil {
		return err
	}
	for name, list := range gone {
		if err := c.broker.Shares.Remove(ctx, name, topicsOf(list)); err != nil && kafka.CodeOf(err) != kafka.NonEmptyGroup {
			return err
		} else if err == nil {
			c.broker.Logger.Info("deleted the state of a share group, because the source no longer has it", "link", c.name, "group", name)
		}
	}
	return nil
}

// dropSharesOfPair follows the sync of a pair, whose standby gets the states of this cluster. The target of a move keeps its own.
func (t *Tasks) dropSharesOfPair(ctx context.Context) error {
	img := t.broker.Metadata.Image()
	if !stored.IsPair(img.Links[t.id]) {
		return nil
	}
	c, err := t.newComparison(stored.Mirrors(img, t.id))
	if err != nil {
		return err
	}
	return c.dropGoneShares(ctx, t.wereDeleted)
}
