package fetcher_test

import (
	"testing"
	"time"

	"github.com/hawserio/hawser/internal/bubble"
	"github.com/hawserio/hawser/internal/eventually"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/fetcher"
	"github.com/hawserio/hawser/link/fetcher/stubtest"
)

// TestResponsesForOtherPartitionsDoNotMakeAMirrorYounger checks rule X3 for a partition that fails while its connection works.
func TestResponsesForOtherPartitionsDoNotMakeAMirrorYounger(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		b := newBench(t, 1, nil)
		b.stub.Create("t", topicID, 2)
		p := b.stub.Partition(zero)
		p.Produce(1, "v")
		target := stubtest.NewTarget(0)
		target.Manual = true
		b.list = []fetcher.Assignment{{Source: zero, SourceID: topicID, Mirror: zero, Target: target}}
		other := b.mirror(topicID, one)[0]
		b.reach(target, 1)
		target.Sync()
		synced := time.Now()
		eventually.True(t, "an idle partition stays caught up", func() bool { return b.pool.Status(zero).CaughtUp.After(synced) })

		p.Deny(kafka.TopicAuthorizationFailed)
		b.await(fetcher.Failed, 0)
		p.Produce(1, "missing")
		missing := time.Now()
		for i := range kafka.Offset(2) {
			b.stub.Partition(one).Produce(1, "v")
			b.reach(other, i+1)
		}
		p.Deny(0)
		b.reach(target, 2)
		if s := b.pool.Status(zero); s.CaughtUp.After(missing) {
			t.Errorf("the mirror counts as caught up %v after the source got a record that is not synced", s.CaughtUp.Sub(missing))
		}
	})
}
