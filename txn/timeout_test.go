package txn

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
)

func TestATransactionThatTimesOutDuringAStallCanStillEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		defer w.Close()
		var stalled atomic.Bool
		w.env.Stalled = stalled.Load
		running, dead := w.mustInit(t, "running"), w.mustInit(t, "dead")
		w.addTo(t.Context(), "running", running, tp("a", 0))
		w.addTo(t.Context(), "dead", dead, tp("a", 1))
		stalled.Store(true)
		time.Sleep(5*time.Minute + time.Second)
		stalled.Store(false)
		time.Sleep(graceAfterOutage)
		_, code := w.endTo(t.Context(), "running", running, true, 3)
		want(t, "commit after the stall", code, kafka.None)
		time.Sleep(2 * retryMax)
		if d := w.stateOf(t, "dead"); d.State != "CompleteAbort" {
			t.Errorf("the transaction of a dead producer is %s", d.State)
		}
	})
}

// The records of the next transaction time out while the markers of the last one hang. Its abort must not end the producer.
func TestATransactionThatCouldNotBeginCanBeAborted(t *testing.T) {
	for _, version := range []int16{3, 5} {
		synctest.Test(t, func(t *testing.T) {
			w, ctx := newWorld(t), t.Context()
			defer w.Close()
			allow := func(writes int) {
				w.mu.Lock()
				defer w.mu.Unlock()
				w.budget = writes
			}
			who := w.mustInit(t, "x")
			w.addTo(ctx, "x", who, tp("a", 0))
			allow(2) // the decision and its sync
			next, code := w.endTo(ctx, "x", who, true, version)
			want(t, "commit", code, kafka.None)
			_, code = w.endTo(ctx, "x", who, false, version)
			want(t, "abort of the committed transaction", code, kafka.InvalidTxnState)

			want(t, "begin the next one", w.addTo(ctx, "x", next, tp("a", 1)), kafka.ConcurrentTransactions)
			_, code = w.endTo(ctx, "x", next, false, version)
			if code != kafka.None && code != kafka.ConcurrentTransactions {
				t.Errorf("version %d: its abort gets %v while the markers hang", version, code)
			}
			allow(-1)
			time.Sleep(2 * retryMax)
			next, code = w.endTo(ctx, "x", next, false, version)
			want(t, "its abort afterwards", code, kafka.None)
			if got := w.markersOn(tp("a", 0)); len(got) != 1 || got[0].marker != batch.Commit {
				t.Errorf("version %d: the committed transaction has the markers %v", version, got)
			}

			want(t, "begin again", w.addTo(ctx, "x", next, tp("a", 1)), kafka.None)
			w.endTo(ctx, "x", next, true, version)
			_, code = w.endTo(ctx, "x", next, false, version)
			want(t, "abort after that commit", code, kafka.InvalidTxnState)
		})
	}
}
