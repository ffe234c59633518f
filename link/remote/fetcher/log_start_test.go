package fetcher_test

import (
	"context"
	"sync"
	"testing"

	"github.com/hawserio/hawser/internal/bubble"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/fetcher"
	"github.com/hawserio/hawser/test/stubtest"
)

// overtaken is a mirror partition that gets a new generation while its first move of the log start waits.
type overtaken struct {
	*stubtest.Target
	once sync.Once
}

func (o *overtaken) FollowLogStart(ctx context.Context, generation int64, source kafka.Offset) error {
	o.once.Do(o.Restart)
	return o.Target.FollowLogStart(ctx, generation, source)
}

func TestLogStartIsMovedAgainAfterANewGeneration(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		b := newBench(t, 1, nil)
		b.stub.Create("t", topicID, 1)
		b.stub.Partition(zero).Produce(10, "v")
		b.stub.Partition(zero).Produce(10, "v")
		target := &overtaken{Target: stubtest.NewTarget(0)}
		b.pool.Assign([]fetcher.Assignment{{Source: zero, SourceID: topicID, Mirror: zero, Target: target}})
		b.reach(target.Target, 20)
		b.stub.Partition(zero).Trim(10)
		b.startsAt(target.Target, 10)
	})
}
