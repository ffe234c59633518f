package fetcher

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
)

// scripted is a session with the responses of a test.
type scripted struct {
	fetch func(wanted []Want) ([]Fetched, error)
}

func (s *scripted) Fetch(_ context.Context, wanted []Want, _ Ask) ([]Fetched, error) {
	return s.fetch(wanted)
}
func (s *scripted) Greet(context.Context) error { return nil }

func (s *scripted) RoundTrip() time.Duration { return 0 }
func (s *scripted) Close()                   {}

// TestFetchOnAClosedConnectionReturnsAnError closes the connection before the goroutine of the next fetch runs.
func TestFetchOnAClosedConnectionReturnsAnError(t *testing.T) {
	p := New(nil, Config{}, nil)
	l := newLoop(p, slot{broker: 1})
	closed := errors.New("closed")
	l.session, l.renewed = &scripted{fetch: func([]Want) ([]Fetched, error) { return nil, closed }}, time.Now()
	x := l.build(time.Now())
	l.disconnect()
	l.ask(x)
	if !errors.Is(x.err, closed) {
		t.Errorf("the fetch ended with %v", x.err)
	}
}

// alone returns lanes without limits.
func alone(src Source, roundTrip time.Duration) *lanes {
	l := newLanes(src, 1, roundTrip, 1<<20, func() int64 { return 64 << 20 })
	l.share = func(int64) bool { return true }
	l.pace = func(context.Context, int) (int, error) { return 0, nil }
	l.paid = func([]Fetched, int) {}
	return l
}

// TestStretchesHaveAMaximumSize uses offsets that need a thousand times as many bytes as estimated, as after a part of the log that
// was compacted away.
func TestStretchesHaveAMaximumSize(t *testing.T) {
	tp := kafka.TopicPartition{Topic: "t"}
	value := strings.Repeat("x", 64<<10)
	session := &scripted{fetch: func(wanted []Want) ([]Fetched, error) {
		at := wanted[0].Offset
		b := build(t, batch.Spec{BaseOffset: at}, value)
		return []Fetched{{TopicPartition: tp, Offset: at, HighWatermark: 1 << 30, Batches: batch.Batches(b)}}, nil
	}}
	x := &stretch{stream: &stream{ctx: t.Context(), want: Want{TopicPartition: tp}}, from: 10, end: 10, until: 2000, size: stretchLeast}
	if _, err := alone(nil, time.Millisecond).fill(&lane{session: session}, x); err != nil {
		t.Fatal(err)
	}
	held := 0
	for _, f := range x.answers {
		held += len(f.Batches)
	}
	if most := 3 * stretchLeast; held < stretchLeast || held > most {
		t.Errorf("a stretch of %d bytes holds %d, more than %d", stretchLeast, held, most)
	}
}

// TestEpochRefinementsAreLimited uses a source that has a new epoch in each batch, and a gap before each batch.
func TestEpochRefinementsAreLimited(t *testing.T) {
	p := New(nil, Config{}, nil)
	q := p.newPart(Assignment{})
	var whole batch.Batches
	for i := range 10 * gapsMost {
		whole = append(whole, build(t, batch.Spec{BaseOffset: kafka.Offset(10 + 2*i), LeaderEpoch: kafka.LeaderEpoch(i)}, "v")...)
	}
	gaps := q.epochGaps(whole, lastOf(whole))
	if len(gaps) != gapsMost {
		t.Fatalf("%d holes are asked about", len(gaps))
	}
	for range repairsAtOnce {
		p.repair <- struct{}{} // so that no repair can start
	}
	for range 10 * refinesMost {
		p.refine(q, 1, gaps)
	}
	if n := p.refining.Load(); n != refinesMost {
		t.Errorf("%d appends wait", n)
	}
	q.cancel()
	p.wg.Wait()
	if n := p.refining.Load(); n != 0 {
		t.Errorf("%d appends are counted when all have ended", n)
	}
}
