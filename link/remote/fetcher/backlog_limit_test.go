package fetcher_test

import (
	"strings"
	"testing"
	"time"

	"github.com/hawserio/hawser/internal/bubble"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/fetcher"
	"github.com/hawserio/hawser/link/state/fetchplan"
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

func TestALowLimitDoesNotStallLargeBatches(t *testing.T) {
	for name, limit := range map[string]func(*fetcher.Config){
		"backlog": func(cfg *fetcher.Config) { cfg.BacklogMax = 10_000 },
		"all":     func(cfg *fetcher.Config) { cfg.RateMax = 10_000 },
	} {
		t.Run(name, func(t *testing.T) { bubble.Test(t, func(t *testing.T) { copyLargeBatches(t, limit, false) }) })
		t.Run(name+" with idle timeouts", func(t *testing.T) { bubble.Test(t, func(t *testing.T) { copyLargeBatches(t, limit, true) }) })
	}
}

// copyLargeBatches mirrors batches that take 100 s of the limit each.
func copyLargeBatches(t *testing.T, limit func(*fetcher.Config), hangsUp bool) {
	b := newBench(t, 1, limit)
	b.stub.Create("t", topicID, 2)
	for range 12 {
		b.stub.Partition(zero).Produce(1, strings.Repeat("v", 1e6))
		b.stub.Partition(one).Produce(1, strings.Repeat("v", 1e6))
	}
	targets, faults := b.mirror(topicID, zero, one), 0
	for range 15 {
		time.Sleep(61 * time.Second)
		if b.pool.Status(zero).Fault == fetchplan.NoProgress || b.pool.Status(one).Fault == fetchplan.NoProgress {
			faults++
		}
		if hangsUp {
			b.stub.Broker(1).HangUp()
		}
	}
	first, second := targets[0].Offsets().LogEnd, targets[1].Offsets().LogEnd
	if min(first, second) < 4 || first+second > 14 || faults > 0 {
		t.Errorf("%d and %d batches in 15 minutes, with %d faults", first, second, faults)
	}
}

func TestALowLimitCopiesEvenlyAtADistance(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		b := newBench(t, 1, func(*fetcher.Config) {})
		list, targets := b.fill(4, 16e6, 1e6)
		pool, _ := b.far(20*time.Millisecond, 256<<10, 30*time.Second)
		pool.Reconfigure(fetcher.Config{BacklogMax: 1e6})
		pool.Assign(list)
		for seconds := 10; seconds <= 40; seconds += 10 {
			time.Sleep(10 * time.Second)
			var batches kafka.Offset
			for _, target := range targets {
				batches += target.Offsets().LogEnd
			}
			if int(batches) < seconds*8/10 {
				t.Errorf("%d MB after %d s", batches, seconds)
			}
		}
	})
}
