package stranded

import (
	"context"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// CountNow is Watcher.Count from a look of its own, for a step after which nobody watches. It includes partitions that only the source has.
func CountNow(ctx context.Context, src source.Client, img *meta.Image, m stored.Mirror) (int64, error) {
	there, err := src.Describe(ctx, []string{m.Rec.SourceTopic})
	if err != nil {
		return 0, err
	}
	var searches []Search
	var asked []kafka.TopicPartition
	for p := range max(m.Topic.Partitions, there[m.Rec.SourceTopic].Partitions) {
		s, _ := NewSearch(img, kafka.PartitionID{Topic: m.Topic.ID, Partition: p}) // a new partition begins at 0
		s.SkipReplayed(img, m.Rec, p)
		searches, asked = append(searches, s), append(asked, kafka.TopicPartition{Topic: m.Rec.SourceTopic, Partition: p})
	}
	found, err := count(ctx, src, m.Rec, searches, src.Ends(ctx, asked))
	return found.left(img, m.Rec), err
}
