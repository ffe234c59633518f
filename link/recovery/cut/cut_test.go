package cut

import (
	"cmp"
	"fmt"
	"iter"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/hawserio/hawser/internal/tier"
	"github.com/hawserio/hawser/kafka"
)

// written is a transaction as the source knows it.
type written struct {
	producer  kafka.ProducerID
	committed bool
	endedMs   int64
	records   map[kafka.TopicPartition][]kafka.Offset
	markers   map[kafka.TopicPartition]kafka.Offset
	consumed  []Consumed
}

// entry is a batch of one record, or a marker.
type entry struct {
	atMs   int64
	of     *written
	epoch  int16
	marker bool
}

// source is a Kafka with two stages of exactly-once applications. The second reads what the first has committed.
type source struct {
	rng    *rand.Rand
	now    int64
	logs   map[kafka.TopicPartition][]entry
	skew   map[kafka.TopicPartition]int64
	states []State
	all    []*written
}

const (
	testSkew   = 20
	testLength = 20_000
)

func tp(topic string, p int) kafka.TopicPartition {
	return kafka.TopicPartition{Topic: topic, Partition: int32(p)}
}

func (s *source) append(to kafka.TopicPartition, e entry) kafka.Offset {
	e.atMs = s.now
	s.logs[to] = append(s.logs[to], e)
	return kafka.Offset(len(s.logs[to]) - 1)
}

// stable is the last stable offset.
func (s *source) stable(of kafka.TopicPartition) kafka.Offset {
	for at, e := range s.logs[of] {
		if _, ended := e.of.markers[of]; !ended {
			return kafka.Offset(at)
		}
	}
	return kafka.Offset(len(s.logs[of]))
}

// application yields the time until its next step. Each has its own partition of the offsets topic or shares one.
func (s *source) application(id int, ownEpochs bool, input *kafka.TopicPartition, outputs ...string) iter.Seq[int64] {
	return func(yield func(int64) bool) {
		for epoch := int16(0); ; {
			w := &written{producer: kafka.ProducerID(id), committed: s.rng.IntN(8) > 0, endedMs: math.MaxInt64,
				records: map[kafka.TopicPartition][]kafka.Offset{}, markers: map[kafka.TopicPartition]kafka.Offset{}}
			s.all = append(s.all, w)
			state := func(prepares bool, partitions []kafka.TopicPartition) {
				s.states = append(s.states, State{ID: fmt.Sprint("app-", id), Producer: w.producer, Epoch: epoch, AtMs: s.now, Prepares: prepares,
					OwnEpoch: ownEpochs, Partitions: partitions})
			}
			state(false, nil)
			var order []kafka.TopicPartition
			for n := s.rng.IntN(4); n >= 0; n-- {
				order = append(order, tp(outputs[s.rng.IntN(len(outputs))], s.rng.IntN(2)))
			}
			if input != nil {
				w.consumed, order = []Consumed{{*input, s.stable(*input)}}, append(order, tp(kafka.ConsumerOffsetsTopic, id%2))
			}
			for _, to := range order {
				w.records[to] = append(w.records[to], s.append(to, entry{of: w}))
				if !yield(30 + s.rng.Int64N(100)) {
					return
				}
			}
			slices.SortFunc(order, func(a, b kafka.TopicPartition) int { return cmp.Compare(a.String(), b.String()) })
			order = slices.Compact(order)
			s.rng.Shuffle(len(order), func(i, j int) { order[i], order[j] = order[j], order[i] })
			if ownEpochs {
				epoch++
			}
			state(w.committed, order)
			for _, to := range order {
				if !yield(s.rng.Int64N(60)) {
					return
				}
				w.markers[to] = s.append(to, entry{of: w, epoch: epoch, marker: true})
				if s.rng.IntN(20) == 0 {
					s.append(to, entry{of: w, epoch: epoch, marker: true})
				}
			}
			state(false, nil)
			w.endedMs = s.now
		}
	}
}

func newSource(rng *rand.Rand) *source {
	s := &source{rng: rng, now: 1, logs: map[kafka.TopicPartition][]entry{}, skew: map[kafka.TopicPartition]int64{}}
	for _, topic := range []string{"a", "b", "c", kafka.ConsumerOffsetsTopic} {
		for p := range 2 {
			s.logs[tp(topic, p)], s.skew[tp(topic, p)] = nil, rng.Int64N(2*testSkew)-testSkew
		}
	}
	a0, a1 := tp("a", 0), tp("a", 1)
	var steps []func() (int64, bool)
	for _, app := range []iter.Seq[int64]{s.application(0, false, nil, "a", "b"), s.application(1, true, nil, "a", "b"),
		s.application(2, rng.IntN(2) == 0, &a0, "c"), s.application(3, rng.IntN(2) == 0, &a1, "c")} {
		next, stop := iter.Pull(app)
		defer stop()
		steps = append(steps, next)
	}
	for due := make([]int64, len(steps)); s.now < testLength; {
		i := slices.Index(due, slices.Min(due))
		s.now = max(s.now, due[i])
		wait, _ := steps[i]()
		due[i] = s.now + wait
	}
	return s
}

// mirrored returns what a link has read after the source died, with a lag for each partition.
func (s *source) mirrored(lagMax int64) Facts {
	died := testLength - s.rng.Int64N(2000)
	f := Facts{Logs: map[kafka.TopicPartition]Log{}, SettledMs: died - lagMax - 1000, SkewMs: testSkew}
	begin := func() int64 { return max(f.SettledMs-3000-s.rng.Int64N(3000), 0) }
	for _, of := range slices.SortedFunc(maps.Keys(s.logs), func(a, b kafka.TopicPartition) int { return cmp.Compare(a.String(), b.String()) }) {
		from, to, log, open := begin(), died-s.rng.Int64N(lagMax), Log{}, map[kafka.ProducerID]int{}
		for n, e := range s.logs[of] {
			at := kafka.Offset(n)
			if e.atMs > to {
				break
			}
			log.End = at + 1
			if e.atMs < from {
				continue
			}
			i, is := open[e.of.producer]
			if !is {
				i, open[e.of.producer] = len(log.Runs), len(log.Runs)
				log.Runs = append(log.Runs, Run{Producer: e.of.producer, First: at, Next: at, Marker: kafka.NoOffset})
			}
			if r := &log.Runs[i]; e.marker {
				r.Marker, r.MarkerMs, r.Epoch, r.Commit = at, e.atMs+s.skew[of], e.epoch, e.of.committed
				delete(open, e.of.producer)
			} else {
				r.Next = at + 1
				if of.Topic == kafka.ConsumerOffsetsTopic {
					r.Consumed = e.of.consumed
				}
			}
		}
		f.Logs[of] = log
	}
	for id := range kafka.ProducerID(4) {
		from, to := begin(), died-s.rng.Int64N(lagMax)
		for _, state := range s.states {
			if state.Producer == id && state.AtMs >= from && state.AtMs <= to {
				f.States = append(f.States, state)
			}
		}
	}
	return f
}

// shown counts the records of a transaction that consumers see after a cut, and all that it has.
func (w *written) shown(c Cut) (seen, all int) {
	for of, records := range w.records {
		part := c.Parts[of]
		marker, ended := w.markers[of]
		committed := w.committed && ended && marker < part.To || (!ended || marker >= part.To) && slices.Contains(part.Commits, w.producer)
		for _, at := range records {
			all++
			if committed && at < part.To {
				seen++
			}
		}
	}
	return seen, all
}

func (s *source) violation(f Facts, c Cut) string {
	dropped, missing := map[kafka.ProducerID]bool{}, map[kafka.TopicPartition]kafka.Offset{}
	for of := range s.logs {
		missing[of] = math.MaxInt64 // the first committed record that is gone
	}
	for _, w := range s.all {
		if seen, _ := w.shown(c); w.committed && seen == 0 {
			for of, records := range w.records {
				missing[of] = min(missing[of], records[0])
			}
		}
	}
	for _, w := range s.all {
		seen, all := w.shown(c)
		switch {
		case seen > 0 && (seen < all || !w.committed):
			return fmt.Sprintf("%d of %d records of %+v are visible", seen, all, *w)
		case seen > 0 && dropped[w.producer]:
			return fmt.Sprintf("%+v is kept after a dropped transaction of its producer", *w)
		case seen == 0 && w.committed && w.endedMs < f.SettledMs:
			return fmt.Sprintf("%+v is dropped, although all partitions had it", *w)
		}
		dropped[w.producer] = dropped[w.producer] || w.committed && seen == 0
		for _, in := range w.consumed {
			if seen > 0 && missing[in.Partition] < in.Offset {
				return fmt.Sprintf("%+v is kept without its input at offset %d", *w, missing[in.Partition])
			}
		}
	}
	return ""
}

// The source has delayed and repeated markers, aborts, clocks that differ, and producers with and without KIP-890.
func TestNoTransactionIsTorn(t *testing.T) {
	t.Parallel()
	rng := tier.Rand(t)
	runs, torn, unproven := 0, 0, 0
	for range tier.Rounds(t, "HAWSER_HISTORIES", 10, 300) {
		s := newSource(rng)
		for i := range 30 {
			f := s.mirrored([]int64{50, 500, 5000}[i%3])
			plain := Cut{Parts: map[kafka.TopicPartition]Part{}}
			for of, log := range f.Logs {
				plain.Parts[of] = Part{To: log.End}
			}
			runs++
			if s.violation(f, plain) != "" {
				torn++
			}
			c := Decide(f)
			if len(c.Unproven) > 0 {
				unproven++
			} else if why := s.violation(f, c); why != "" {
				t.Fatalf("failover %d: %s\ncut: %+v", runs, why, c)
			}
		}
	}
	t.Logf("of %d failovers, %d are wrong without the cut, and %d cannot be proven", runs, torn, unproven)
	if torn < runs/2 || unproven > runs/100 {
		t.Error("the histories show too little")
	}
}

func TestClocksBeyondTheSkewAreNotGuessedAt(t *testing.T) {
	t.Parallel()
	s := newSource(rand.New(rand.NewPCG(1, 1)))
	s.skew[tp("a", 0)] = 150
	if got := Decide(s.mirrored(50)).Unproven; !slices.Equal(got, []string{"app-0"}) {
		t.Errorf("the unproven IDs are %v, want only that without KIP-890", got)
	}
}

func TestLostRecordsAreNamed(t *testing.T) {
	t.Parallel()
	f := newSource(rand.New(rand.NewPCG(1, 1))).mirrored(50)
	for p := range 2 {
		log := f.Logs[tp("c", p)]
		log.Lost = true
		f.Logs[tp("c", p)] = log
	}
	if got := Decide(f).Unproven; !slices.Equal(got, []string{"app-2", "app-3"}) {
		t.Errorf("the unproven IDs are %v, want those that write to the topic", got)
	}
}

// The markers of the first transaction are before the part of the log that is read. With overflow, Kafka completes it under the next producer ID.
func TestEpochOverflow(t *testing.T) {
	for _, overflow := range []bool{false, true} {
		a, b := kafka.TopicPartition{Topic: "a"}, kafka.TopicPartition{Topic: "b"}
		both, next, first, epoch := []kafka.TopicPartition{a, b}, kafka.ProducerID(7), int16(100), int16(100)
		if overflow {
			next, first, epoch = 8, 32767, 0
		}
		states := []State{{ID: "app", Producer: 7, Epoch: first, AtMs: 1000, Prepares: true, OwnEpoch: true, Partitions: both},
			{ID: "app", Producer: next, Epoch: epoch, AtMs: 1010}}
		var runs []Run
		for n := range 300 {
			at, e, o := int64(1100+100*n), epoch+1+int16(n), kafka.Offset(12+2*n)
			states = append(states, State{ID: "app", Producer: next, Epoch: e, AtMs: at, Prepares: true, OwnEpoch: true, Partitions: both},
				State{ID: "app", Producer: next, Epoch: e, AtMs: at + 10})
			runs = append(runs, Run{Producer: next, Epoch: e, First: o, Next: o + 1, Marker: o + 1, MarkerMs: at + 5, Commit: true})
		}
		early := Run{Producer: 7, Epoch: first, First: 10, Next: 11, Marker: 11, MarkerMs: 1005, Commit: true}
		c := Decide(Facts{States: states, SettledMs: 21000, SkewMs: 20,
			Logs: map[kafka.TopicPartition]Log{a: {End: 612, Runs: runs}, b: {End: 612, Runs: append([]Run{early}, runs...)}}})
		if !c.Parts[b].Committed(early) || c.Dropped > 0 || len(c.Unproven) > 0 {
			t.Errorf("overflow=%v: all transactions are whole, but the cut is %+v", overflow, c)
		}
	}
}
