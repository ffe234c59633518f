package fetcher_test

import (
	"strings"
	"testing"
	"time"

	"github.com/hawserio/hawser/internal/bubble"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/fetcher"
)

// withBacklog mirrors a partition with 4 MB at 50 KB/s, and an empty one of the same broker.
func withBacklog(t *testing.T, test func(b *bench, produce func(kafka.TopicPartition, int))) {
	bubble.Test(t, func(t *testing.T) {
		b := newBench(t, 1, func(cfg *fetcher.Config) {
			cfg.BacklogMax = 50_000
			cfg.MetadataAge = time.Second
		})
		b.stub.Create("t", topicID, 2)
		produce := func(tp kafka.TopicPartition, records int) {
			for range records {
				b.stub.Partition(tp).Produce(1, strings.Repeat("v", 10_000))
			}
		}
		produce(zero, 400)
		test(b, produce)
	})
}

func TestTheLimitForBacklogsSparesOtherPartitions(t *testing.T) {
	withBacklog(t, func(b *bench, produce func(kafka.TopicPartition, int)) {
		targets := b.mirror(topicID, zero, one)
		time.Sleep(20 * time.Second)
		produce(one, 200)
		time.Sleep(time.Second)
		old, live := targets[0].Offsets().LogEnd, targets[1].Offsets().LogEnd
		if old < 80 || old > 140 || live != 200 {
			t.Errorf("after 21 s, %d old records and %d new ones are mirrored", old, live)
		}
		if got := b.pool.Status(zero).Backlog; got.BytesPerSecond < 40_000 || got.BytesPerSecond > 70_000 || int(got.RecordBytes/1000) != 10 {
			t.Errorf("the status has %+v", got)
		}
		b.pool.Reconfigure(fetcher.Config{})
		time.Sleep(2 * time.Second)
		b.same(targets[0], zero)
		if got := b.pool.Status(zero).Backlog; got.BytesPerSecond == 0 {
			t.Error("the rate of a partition that has just caught up is forgotten")
		}
	})
}

func TestALimitBelowTheRateOfProducersStillCatchesUp(t *testing.T) {
	withBacklog(t, func(b *bench, produce func(kafka.TopicPartition, int)) {
		targets := b.mirror(topicID, zero)
		for range 100 {
			produce(zero, 10)
			time.Sleep(time.Second)
		}
		if end := targets[0].Offsets().LogEnd; end != 1400 {
			t.Errorf("%d of 1,400 records are mirrored", end)
		}
	})
}
