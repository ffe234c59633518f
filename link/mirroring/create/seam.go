package create

import (
	"context"

	"github.com/hawserio/hawser/event"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// A mirror topic can begin at a seam, where its target ends. link/pushing/push/DESIGN.md explains that.

// beginAt gives a new mirror topic what is known about its target.
func (made *Draft) beginAt(b stored.Beginning) {
	made.Mirror.Seam = b.Seam
	made.Mirror.OnlyOnSource = b.OnlyOnSource
	made.Mirror.OnlyOnTarget = b.OnlyOnTarget
	made.Mirror.Overlap = b.Overlap
	if b.Seam != nil && made.Mirror.CaughtUpMs != 0 {
		made.Mirror.CaughtUpMs = b.Seam.AtMs // the source may have removed tombstones since (rule T3)
	}
	raiseToSeam(made.Starts, b.Seam)
}

// checkSeam drops the seam of a standby's topic that must be compared whole. That is a table which may have missed a tombstone, and a topic whose
// live Kafka has lost records from before the seam (rule B7).
func (c *Mirrors) checkSeam(ctx context.Context, src source.Client, topic source.Topic, configs map[string]string, b *stored.Beginning) error {
	if b.Seam == nil || !stored.IsPair(c.Broker.Metadata.Image().Links[c.ID]) {
		return nil
	}
	if stored.MayLackTombstones(b.Seam, configs, c.Broker.Now()) {
		b.Seam = nil
		return nil
	}
	ends, err := startsOf(ctx, src, topic.Name, int(topic.Partitions), func(int) bool { return true }, settings.StartLatest)
	if err != nil {
		return topicError(topic.Name, "READ and DESCRIBE it", err)
	}
	for p, end := range ends {
		if end < stored.SeamEnd(b.Seam, int32(p)) {
			b.Seam = nil
		}
	}
	return nil
}

// raiseToSeam changes the log starts of a source into those of its mirror topic. It leaves NoOffset as it is. seam can be nil.
func raiseToSeam(starts []kafka.Offset, seam *meta.Seam) {
	for p, start := range starts {
		if start != kafka.NoOffset {
			starts[p] = max(start, stored.SeamStart(seam, int32(p)))
		}
	}
}

// CreateWithoutSource creates a mirror topic at its seam while the source does not answer, so that the topic can fail over. The target has the same
// partitions and configs, so ofTarget, which can mirror the target, describes the topic instead.
func (c *Mirrors) CreateWithoutSource(ctx context.Context, ofTarget *Mirrors, name string, seam *meta.Seam) error {
	made, err := ofTarget.ReadSource(ctx, ofTarget.Remote.Settings(), MirrorSpec{SourceTopic: name}, name)
	if err != nil {
		return err
	}
	made.Topic.Partitions = int32(len(seam.Ends))
	made.Topic.ShownID = kafka.TopicID{}
	made.Mirror.Link = c.ID
	made.Mirror.SourceTopicID = seam.SourceID
	made.Mirror.StartSpec = c.Remote.Settings().StartSpec
	made.Mirror.Ancestors = nil
	made.Starts = make([]kafka.Offset, len(seam.Ends))
	made.beginAt(stored.BeginningOf(c.Broker.Metadata.Image(), c.ID, name, seam.SourceID))
	if err := c.Open(ctx, made); err != nil {
		return err
	}
	c.Broker.Events.Emit(event.MirrorCreated{Link: c.Name, Topic: name, SourceTopic: name, Partitions: made.Topic.Partitions})
	return nil
}
