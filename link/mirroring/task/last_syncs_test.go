package task

import (
	"context"
	"errors"
	"testing"

	"github.com/hawserio/hawser/link/switchover/failover"
)

// A topic whose caller comes during a request is part of the next request.
func TestBatchesAskAfterEachCallerCame(t *testing.T) {
	const n = 150
	b := newBatches()
	begun, goOn := make(chan struct{}), make(chan struct{})
	var rounds []int
	ask := func(_ context.Context, list []*failover.Promotion) {
		rounds = append(rounds, len(list))
		for _, p := range list {
			if p.Facts.OffsetsDone {
				t.Error("a topic was asked about twice")
			}
			p.Facts.OffsetsDone = true
		}
		if len(rounds) == 1 {
			close(begun)
			<-goOn
		}
	}
	done := make(chan *failover.Promotion, n+1)
	one := func() {
		p := &failover.Promotion{}
		if err := b.do(t.Context(), p, ask); err != nil {
			t.Error(err)
		}
		done <- p
	}
	go one()
	<-begun
	for range n {
		go one()
	}
	for waiting := 0; waiting < n; {
		b.mu.Lock()
		waiting = len(b.waiting)
		b.mu.Unlock()
	}
	gone, cancel := context.WithCancel(t.Context())
	cancel()
	if err := b.do(gone, &failover.Promotion{}, ask); !errors.Is(err, context.Canceled) {
		t.Errorf("who cannot wait is told %v", err)
	}
	close(goOn)
	for range n + 1 {
		if p := <-done; !p.Facts.OffsetsDone {
			t.Error("a topic was not asked about")
		}
	}
	if len(rounds) != 2 || rounds[0] != 1 || rounds[1] != n {
		t.Errorf("asked in rounds of %v", rounds)
	}
}
