package txn

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hawserio/hawser/kafka"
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
