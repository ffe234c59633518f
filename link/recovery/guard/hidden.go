package guard

import (
	"context"
	"slices"
	"time"

	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/state/fetchplan"
	"github.com/hawserio/hawser/link/state/loss"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/partition"
)

// missingMax is how long the source may lack an internal topic. A broker that is starting knows too few topics.
const missingMax = 30 * time.Second

// divergedQuery tells whether the source has another history of each partition, or none: Kafka creates these topics at their first use.
var divergedQuery = leaders.Query[*Guard, leaders.None, bool]{Name: "guard.diverged",
	Here: func(_ context.Context, g *Guard, led []leaders.Led, _ leaders.None) ([]bool, error) {
		list := make([]bool, len(led))
		return list, g.each(led, func(i int, m stored.Mirror, _ *partition.Partition) error {
			status := g.Link.Status(m, led[i].ID.Partition)
			missing := status.Fault == fetchplan.TopicMissing && g.Broker.Now().Sub(status.Since) >= missingMax
			list[i] = missing || slices.Contains([]fetchplan.Fault{fetchplan.TopicIDChanged, fetchplan.Truncated, fetchplan.EpochWentBack}, status.Fault)
			return nil
		})
	}}

// renewHidden deletes the copies of internal topics that the source has lost, so that transaction sync mirrors the new ones. That waits until
// the damage is settled, because a failover needs the old copies.
func (g *Guard) renewHidden(ctx context.Context) error {
	img := g.Broker.Metadata.Image()
	hidden := stored.WithHidden(img, g.ID, nil)
	found, err := divergedQuery.Ask(ctx, g, leaders.Of(hidden...), leaders.None{})
	if err != nil {
		return err
	}
	follows := func(m stored.Mirror) bool { return found.Every(m.Topic, func(diverged bool) bool { return !diverged }) }
	if m, is := stored.Hidden(img, stored.Offsets, g.ID); is {
		if err := g.examineOffsets(ctx, !follows(m)); err != nil {
			return err
		}
	}
	offsets := stored.OffsetsLogOf(g.Broker.Metadata.Image(), g.ID)
	hidden = slices.DeleteFunc(hidden, func(m stored.Mirror) bool { return follows(m) && m.Topic.ID != offsets.Spent })
	if len(hidden) == 0 {
		return nil
	}
	if may, err := g.MayRemove(ctx); !may || loss.Damaged(g.Findings()) || stored.StepOf(g.Broker.Metadata.Image(), g.ID).Open() {
		return err
	}
	g.mu.Lock()
	g.seen.lateCopy = time.Time{}
	g.mu.Unlock()
	return g.Broker.DeleteTopic(ctx, hidden[0].Topic.ID)
}
