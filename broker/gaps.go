package broker

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/leaders"
)

// gapsWait limits how long a broker that hangs can delay an OffsetFetch.
const gapsWait = time.Second

// skipGaps implements group.Env.SkipGaps.
func (b *Broker) skipGaps(ctx context.Context, topics []kmsg.OffsetFetchResponseGroupTopic) {
	img := b.meta.Image()
	var list []leaders.GroupOffset
	var rows []*kmsg.OffsetFetchResponseGroupTopicPartition
	for _, t := range topics {
		for i, p := range t.Partitions {
			if tp := (kafka.TopicPartition{Topic: t.Topic, Partition: p.Partition}); leaders.MayBeInGap(img, tp, kafka.Offset(p.Offset)) {
				list = append(list, leaders.GroupOffset{Partition: tp, Offset: new(kafka.Offset(p.Offset))})
				rows = append(rows, &t.Partitions[i])
			}
		}
	}
	if len(list) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, gapsWait)
	defer cancel()
	site, _ := b.links.Site()
	leaders.SkipGaps(ctx, site, list)
	for i, row := range rows {
		if offset := int64(*list[i].Offset); offset != row.Offset {
			// The epoch of the commit ends before the gap, so a consumer would take the new offset for a truncation.
			row.Offset, row.LeaderEpoch = offset, int32(kafka.NoEpoch)
		}
	}
}
