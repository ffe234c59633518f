package rescue

import (
	"context"
	"strings"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/partition"
)

// groupBytesMax limits the groups in the tails of one topic, which share a record of the metadata.
const groupBytesMax = 256 << 10

// before notes which commits are about the lost records, while the partition still has them (rule H3).
func (p Partition) before(ctx context.Context, log *partition.Partition, cut kafka.Offset) *meta.BeforeCut {
	img := p.Broker.Metadata.Image()
	topic := img.Topics[p.ID.Topic]
	rec := img.Mirrors[p.ID.Topic]
	if topic == nil || rec == nil || img.Links[rec.Link] == nil {
		return nil
	}
	found := &meta.BeforeCut{Reused: cut, Epoch: log.EpochAt(log.Offsets().LogEnd - 1), Groups: map[string]kafka.Offset{}}
	commits, _ := leaders.AwaitCommitted(ctx, p.Broker, topic.Name) // the records matter more, and a repair also asks the source
	prefix := settings.GroupPrefixOf(img.Links[rec.Link])
	room := groupBytesMax / int(topic.Partitions)
	for group, offsets := range commits {
		const offsetBytes = 24
		for _, c := range offsets {
			if c.TopicPartition.Partition == p.ID.Partition && c.Offset > cut && len(group)+offsetBytes <= room {
				found.Groups[strings.TrimPrefix(group, prefix)] = c.Offset
				room -= len(group) + offsetBytes
			}
		}
	}
	return found
}
