package fetcher

import (
	"slices"
	"testing"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/state/fetchplan"
)

func TestOnlySessionsThatAreCaughtUpPause(t *testing.T) {
	one, err := batch.Build(batch.Spec{ProducerID: kafka.NoProducerID}, []batch.Record{{}})
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		end     kafka.Offset
		answers int // there is room for 4
		wantMs  int64
	}{{1, 1, 80}, {1, 2, 80}, {2, 1, 0}, {1, 0, 0}, {1, 3, 0}} {
		l := &loop{parts: make([]*part, 3000), sessions: fetchplan.Sessions{Partitions: 3000}, haste: fetchplan.Haste(time.Hour)}
		x := &exchange{limit: 4 * len(one), answers: slices.Repeat([]Fetched{{Batches: batch.Batches(one), HighWatermark: c.end}}, c.answers)}
		if got := l.spacing(x); got != time.Duration(c.wantMs)*time.Millisecond {
			t.Errorf("%+v: a pause of %v", c, got)
		}
	}
}

// TestOnlyAnOlderConnectionInheritsTheComparison checks rule E6. The source may have been restored before a newer one was opened.
func TestOnlyAnOlderConnectionInheritsTheComparison(t *testing.T) {
	vouched := time.Now()
	for opened, want := range map[*time.Time]bool{new(vouched.Add(-time.Millisecond)): false, &vouched: true, nil: true} {
		l, q := &loop{serial: 2}, &part{vouched: vouched}
		l.opened.Store(opened)
		q.enter(l)
		if q.unproven.Load() != want {
			t.Errorf("on a connection from %v, it is compared again: %v", opened, !want)
		}
	}
}

func TestAFetchIsAmendedUntilAWaitingPartitionIsDue(t *testing.T) {
	pool := New(nil, Config{}, nil)
	defer pool.Close()
	l := &loop{pool: pool, parts: make([]*part, 3000)}
	l.size(pool.cfg.Load())
	const ms = time.Millisecond
	now := time.Now()
	for _, c := range []struct {
		wants       int
		wait, after time.Duration
		amended     bool
	}{{3000, 0, 499 * ms, true}, {3000, 0, 500 * ms, false}, {2999, 50 * ms, 20 * ms, true}, {2999, 50 * ms, 50 * ms, false},
		{2999, turnWait, 0, false}, {2999, 0, 0, false}} {
		x := &exchange{wants: make([]Want, c.wants), wait: c.wait, limit: l.frame.size}
		x.basis = l.basis(x, pool.changes.Load(), now)
		if next := l.amend(x, now.Add(c.after)); (next != nil) != c.amended || c.amended && next.wait != max(c.wait-c.after, 0) {
			t.Errorf("%+v: the next fetch is wrong", c)
		}
	}
}

func TestSmallResponsesShareABufferUntilTheLoopIsIdle(t *testing.T) {
	var l loop
	for _, c := range []struct {
		bytes int
		kept  bool
	}{{200 << 10, true}, {100, true}, {0, false}, {4 << 20, true}, {200 << 10, false}} {
		x := &exchange{limit: 8 << 20, memory: l.takeMemory()}
		x.memory.Take(c.bytes)
		l.returnMemory(x, c.bytes)
		if kept := len(l.memory) > 0; kept != c.kept {
			t.Errorf("after %d bytes, the buffer is kept: %v", c.bytes, kept)
		}
	}
}
