package fetcher_test

import (
	"context"
	"errors"
	"sync"
	"testing"
	"time"

	"github.com/hawserio/hawser/internal/bubble"
	"github.com/hawserio/hawser/link/remote/fetcher"
)

// TestNotCaughtUpWhileFetchingFromAnOldLeader uses an old leader that hangs, and a new one with other records and the same end (rules X2, E6).
func TestNotCaughtUpWhileFetchingFromAnOldLeader(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		b := newBench(t, 2, nil)
		b.stub.Create("t", topicID, 1)
		p := b.stub.Partition(zero)
		p.Produce(10, "v")
		p.Produce(5, "lost")
		b.hook(1<<20, func(ctx context.Context, wanted []fetcher.Want, ask fetcher.Ask) {
			if len(wanted) > 0 && wanted[0].Offset == 15 && ask.MaxWait > 0 {
				<-ctx.Done()
			}
		})
		b.reach(b.mirror(topicID, zero)[0], 15)
		p.Cut(10)
		p.Lead(2, 1)
		p.Produce(5, "other")
		if done, _, err := b.verdict(0); done || err != nil {
			t.Errorf("a mirror of the lost records is caught up: %t, %v", done, err)
		}
	})
}

// verdict checks the topic t, which has these partitions. A topic that is not fetched must not change its result.
func (b *bench) verdict(partitions ...int32) (bool, string, error) {
	all := b.pool.CaughtUp(b.ctx, []fetcher.Checked{{Topic: "other", Led: []int32{0}, Count: 1},
		{Topic: "t", Led: partitions, Count: int32(len(partitions))}})
	if all[0].CaughtUp() {
		return false, "", errors.New("a topic that is not fetched has caught up")
	}
	return all[1].CaughtUp(), all[1].Text, all[1].Err
}

// TestAWaitingCheckEndsWithItsContext has two checks, which share one session to a broker that hangs.
func TestAWaitingCheckEndsWithItsContext(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		b := newBench(t, 1, nil)
		b.stub.Create("t", topicID, 1)
		b.stub.Partition(zero).Produce(10, "v")
		asks := make(chan struct{})
		noteAsk := sync.OnceFunc(func() { close(asks) })
		b.hook(1<<20, func(ctx context.Context, wanted []fetcher.Want, ask fetcher.Ask) {
			if len(wanted) > 0 && ask.MaxBytes == 1 {
				noteAsk()
				<-ctx.Done()
			}
		})
		b.reach(b.mirror(topicID, zero)[0], 10)
		var checks sync.WaitGroup
		for _, patience := range []time.Duration{5 * time.Second, time.Second} {
			checks.Go(func() {
				ctx, cancel := context.WithTimeout(b.ctx, patience)
				defer cancel()
				begun := time.Now()
				verdict := b.pool.CaughtUp(ctx, []fetcher.Checked{{Topic: "t", Led: []int32{0}, Count: 1}})[0]
				if took := time.Since(begun); verdict.CaughtUp() || took != patience {
					t.Errorf("with a patience of %v, the check says %+v after %v", patience, verdict, took)
				}
			})
			<-asks // the first check has the session
		}
		checks.Wait()
	})
}
