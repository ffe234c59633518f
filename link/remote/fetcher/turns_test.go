package fetcher_test

import (
	"context"
	"strings"
	"sync"
	"testing"

	"github.com/hawserio/hawser/internal/bubble"
	"github.com/hawserio/hawser/link/remote/fetcher"
	"github.com/hawserio/hawser/test/stubtest"
)

// TestPartitionsTakeTurnsWithoutAFetchSession: a broker fills a response in the order of the request, and changes this order only in a session.
func TestPartitionsTakeTurnsWithoutAFetchSession(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		const backlog = 40
		b := newBench(t, 1, nil)
		b.stub.Broker(1).NoSessions()
		b.stub.Create("t", topicID, 2)
		for range backlog {
			b.stub.Partition(zero).Produce(1, strings.Repeat("x", 100<<10))
		}
		quiet := stubtest.NewTarget(0)
		produce := sync.OnceFunc(func() { b.stub.Partition(one).Produce(1, "quiet") })
		b.hook(256<<10, func(_ context.Context, wanted []fetcher.Want, _ fetcher.Ask) {
			if len(wanted) == 2 && wanted[0].Offset >= backlog/4 {
				produce()
				if wanted[0].Offset >= backlog*3/4 && quiet.Offsets().LogEnd == 0 {
					t.Errorf("a quiet partition still waits while another is at offset %d", wanted[0].Offset)
				}
			}
		})
		b.list = []fetcher.Assignment{{Source: one, SourceID: topicID, Mirror: one, Target: quiet}}
		b.reach(b.mirror(topicID, zero)[0], backlog)
		b.reach(quiet, 1)
	})
}
