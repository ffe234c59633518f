package recopy

import (
	"context"
	"fmt"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// A topic that is larger than the buffer cannot be copied beside it. If it begins at a seam, its older records count as freed from then on. Its
// push then has the buffer begin again, as for any topic whose target lacks freed records (rule U5).

// outgrows reports whether a copy of a topic would take the space that the buffers need.
func (c *Runner) outgrows(ctx context.Context, m stored.Mirror) bool {
	img := c.broker.Metadata.Image()
	if stored.HasFreed(img, m.Topic.ID) || stored.LastRefillMs(img, m.Topic.ID) != 0 {
		return true
	}
	if !stored.NeedsHistory(m.Rec) || m.Rec.Recopy == nil {
		return false
	}
	var bytes int64
	for _, one := range pairs(c.broker, img, m) {
		if one.taken && one.mirror != nil {
			bytes += one.mirror.Offsets().Size
		} else if one.copy != nil {
			bytes += one.copy.Offsets().Size
		}
	}
	return !c.broker.Partitions.FitsBesideBuffers(bytes) && c.broker.Metadata.RequireUpgraded(ctx) == nil
}

// doWithoutCopy is for such a topic.
func (c *Runner) doWithoutCopy(ctx context.Context, m stored.Mirror) {
	if c.broker.Now().Before(c.resting[m.Topic.ID]) {
		return
	}
	const why = "it is not copied again, because it is larger than hawser's buffer. To copy it anew, delete the topic on the target"
	switch {
	case stored.NeedsHistory(m.Rec):
		if err := c.freeSeam(ctx, m); err != nil {
			c.failed(ctx, m, "count the records before the seam as freed", err)
		}
	case m.Rec.Recopy != nil:
		c.drop(ctx, m, why)
	default:
		c.rest(m, why)
	}
}

func (c *Runner) freeSeam(ctx context.Context, m stored.Mirror) (err error) {
	starts := make([]kafka.Offset, m.Topic.Partitions)
	for p := range m.Topic.Partitions {
		if starts[p], err = c.link.Start(ctx, kafka.TopicPartition{Topic: m.Rec.SourceTopic, Partition: p}); err != nil {
			return fmt.Errorf("ask where the source begins: %w", err)
		}
		starts[p] = min(starts[p], stored.SeamStart(m.Rec.Seam, p)) // only the guard may follow a later start
	}
	if err := leaders.SetFreedFrom(ctx, c.broker, m.Topic, starts); err != nil {
		return err
	}
	return c.broker.UpdateMirrors(ctx, []kafka.TopicID{m.Topic.ID}, func(_ *meta.Image, rec *meta.Mirror) bool {
		rec.Seam, rec.Recopy = nil, nil
		return true
	})
}
