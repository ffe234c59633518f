package partition

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/hawserio/hawser/commitlog"
	"github.com/hawserio/hawser/internal/tier"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/store/storetest"
)

// world runs random operations on one partition, and records at many of them what a crash would leave.
type world struct {
	*bed
	mem storetest.Crashable
	rng *rand.Rand
	ops int

	// The contents of the log, and what the current operation can add or remove.
	content []batch.Batch
	pending []batch.Batch
	keep    kafka.Offset // a running truncation keeps the batches that end at or below this offset
	emptied bool         // a running gap can empty the log

	// The source: its epoch, and the sequence numbers of its producers.
	epoch     kafka.LeaderEpoch
	sequences [3]int32
	crashes   []crash
	doubtful  int
	survived  int
}

// crash has the store and the entries after a crash.
type crash struct {
	at      string
	mem     storetest.Crashable
	entry   meta.Partition
	shown   Offsets
	content []batch.Batch
	pending []batch.Batch
	keep    kafka.Offset
	emptied bool
}

const noCut = kafka.Offset(1 << 60)

func newWorld(t testing.TB, seed uint64, st storetest.Crashable) *world {
	w := &world{mem: st, rng: rand.New(rand.NewPCG(seed, 77)), keep: noCut}
	w.bed = newBedOver(t, meta.RoleMirror, 1, w.mem)
	w.mem.Hook(func(op storetest.Op) error {
		w.stream.mu.Lock() // so that no entry is stored during the simulated crash
		defer w.stream.mu.Unlock()
		w.crashMaybe(op.String())
		return nil
	})
	w.stream.before = func() { w.crashMaybe("before an entry is stored") }
	w.stream.written = func() { w.crashMaybe("after an entry was stored") }
	return w
}

func (w *world) crashMaybe(at string) {
	w.ops++
	if len(w.crashes) > 400 {
		return
	}
	shown := w.p(0).Offsets() // first, because records that become visible later can be lost
	w.crashes = append(w.crashes, crash{
		at:      at,
		shown:   shown,
		entry:   w.stream.topics[w.topic.ID].List[0],
		mem:     w.mem.AfterCrash(uint64(w.ops)),
		content: slices.Clone(w.content), pending: slices.Clone(w.pending), keep: w.keep, emptied: w.emptied,
	})
}

// pend sets what the next operation can change. It holds the lock of simulated crashes.
func (w *world) pend(pending []batch.Batch, keep kafka.Offset, emptied bool) {
	w.stream.mu.Lock()
	defer w.stream.mu.Unlock()
	w.pending, w.keep, w.emptied = pending, keep, emptied
}

// settled sets the contents after the operation.
func (w *world) settled(content []batch.Batch) {
	w.stream.mu.Lock()
	defer w.stream.mu.Unlock()
	w.content, w.pending, w.keep, w.emptied = content, nil, noCut, false
}

func (w *world) source(n int) []batch.Batch {
	offset := w.p(0).Offsets().LogEnd
	var list []batch.Batch
	for range n {
		k := w.rng.IntN(len(w.sequences))
		id := foreignID(int64(k))
		var b batch.Batch
		if w.rng.IntN(3) == 0 {
			b = markerBatch(offset, w.epoch, id, 0, batch.Marker(w.rng.IntN(2)), 1)
		} else {
			values := make([]string, 1+w.rng.IntN(3))
			values[0] = fmt.Sprint(w.rng.Uint64())
			b = made{base: offset, epoch: w.epoch, id: id, sequence: w.sequences[k], txn: true, values: values}.build(w.t)
			w.sequences[k] += int32(len(values))
		}
		offset = b.NextOffset() + kafka.Offset(w.rng.IntN(2))
		list = append(list, b)
	}
	return list
}

func (w *world) stepMirror() {
	p := w.p(0)
	o := p.Offsets()
	switch roll := w.rng.IntN(20); {
	case roll < 13:
		list := w.source(1 + w.rng.IntN(4))
		w.pend(list, noCut, false)
		w.must(w.mirror(0, list...))
		w.settled(append(w.content, list...))
	case roll < 15:
		w.synced(0)
	case roll < 16:
		w.must(p.FollowLogStart(w.t.Context(), o.Generation, o.LogStart+kafka.Offset(w.rng.IntN(5))))
	case roll < 18:
		cut := max(o.LogStart, o.LogEnd-kafka.Offset(w.rng.IntN(10)))
		w.pend(nil, w.boundary(cut), false)
		w.must(errOf(p.TruncateMirror(w.t.Context(), o.Generation, cut, "test")))
		end := p.Offsets().LogEnd
		w.settled(slices.DeleteFunc(slices.Clone(w.content), func(b batch.Batch) bool { return b.NextOffset() > end }))
		w.epoch++
	default:
		keep := w.rng.IntN(2) == 0
		w.pend(nil, noCut, !keep)
		_, err := p.JumpTo(w.t.Context(), o.Generation, o.LogEnd+kafka.Offset(w.rng.IntN(20)), keep)
		w.must(err)
		if start := p.Offsets().LogStart; start > o.LogStart && !keep {
			w.settled(nil)
		} else {
			w.settled(w.content)
		}
	}
}

// boundary returns the end of the last batch that ends at or below the offset.
func (w *world) boundary(cut kafka.Offset) kafka.Offset {
	end := w.p(0).Offsets().LogStart
	for _, b := range w.content {
		if b.NextOffset() <= cut {
			end = max(end, b.NextOffset())
		}
	}
	return end
}

// reread takes the contents from the log, after operations with a result that the test cannot predict.
func (w *world) reread() {
	o := w.p(0).Offsets()
	w.must(w.p(0).WaitSynced(w.t.Context(), o.LogEnd))
	got, _ := w.readAll(0, o.LogStart, kafka.ReadUncommitted)
	w.settled(got)
}

func (w *world) stepOpen(n int) {
	p := w.p(0)
	switch w.rng.IntN(4) {
	case 0:
		_, err := p.Append(w.t.Context(), batch.Batches(made{values: []string{fmt.Sprint(n)}}.build(w.t)), nil)
		w.must(err)
	case 1:
		w.produce(0, made{id: ownID(int64(n)), txn: true})
		_, err := p.AppendMarker(w.t.Context(), ownID(int64(n)), 0, batch.Abort, 0)
		w.must(err)
	case 2:
		w.produce(0, made{id: ownID(int64(n)), values: []string{fmt.Sprint(n)}})
	case 3:
		_, err := p.DeleteRecords(min(p.Offsets().HighWatermark, p.Offsets().LogStart+2))
		w.must(err)
	}
}

// run runs the roles of a partition: mirror, stopped, writable, read-only for a reversal, and mirror again.
func (w *world) run() {
	for range 25 {
		w.stepMirror()
	}
	w.must(w.stop())
	w.reread()
	for n := range 8 {
		w.stepOpen(n)
		w.reread()
	}
	ends, err := w.Freeze(w.t.Context(), w.topic.ID, "R")
	w.must(err)
	cut := max(w.p(0).Offsets().LogStart, ends[0]-kafka.Offset(w.rng.IntN(6)))
	w.pend(nil, w.boundary(cut), false)
	w.must(w.FrozenBecomeMirror(w.t.Context(), w.topic.ID, "R", "cluster-a", []kafka.Offset{cut}))
	end := w.p(0).Offsets().LogEnd
	w.settled(slices.DeleteFunc(slices.Clone(w.content), func(b batch.Batch) bool { return b.NextOffset() > end }))
	w.epoch = w.p(0).Offsets().Epoch + 1
	for range 6 {
		w.stepMirror()
	}
	w.must(w.p(0).Err())
}

// survive opens the partition after the crash, checks that no record is lost or wrong, and continues. depth is how
// often the recovery itself crashes.
func (w *world) survive(c crash, depth int) error {
	after := *w.bed
	after.store = c.mem
	after.stream = newStream()
	after.stream.topics[w.topic.ID] = &meta.Partitions{Topic: w.topic.ID, List: []meta.Partition{c.entry}}
	var again []crash
	if depth > 0 {
		c.mem.Hook(func(op storetest.Op) error {
			after.stream.mu.Lock()
			defer after.stream.mu.Unlock()
			if w.rng.IntN(4) == 0 && len(again) < 4 {
				next := c
				next.at = c.at + ", again at " + op.String()
				next.mem, next.entry = c.mem.AfterCrash(w.rng.Uint64()), after.stream.topics[w.topic.ID].List[0]
				again = append(again, next)
			}
			return nil
		})
	}
	after.open()
	defer func() { _ = after.Owner.Close() }()
	p := after.p(0)
	if err := p.Err(); err != nil {
		// A hole in unsynced bytes, followed by complete batches, looks like corruption (rule D6).
		if strings.Contains(err.Error(), commitlog.ErrCorrupt.Error()) {
			w.doubtful++
			return nil
		}
		return err
	}
	await(w.t, p, "orders are finished", func() bool {
		o := p.Offsets()
		return o.HighWatermark == o.LogEnd && !p.unapplied.Load()
	})
	if err := c.check(&after); err != nil {
		return err
	}
	c.mem.Hook(nil)
	for _, next := range again {
		if err := w.survive(next, depth-1); err != nil {
			return fmt.Errorf("at %q: %w", next.at, err)
		}
	}
	w.survived++
	return continueAfterCrash(&after)
}

func (c crash) check(after *bed) error {
	o, entry := after.p(0).Offsets(), after.stream.get(after.topic.ID).List[0]
	if entry.Cutting != nil {
		return fmt.Errorf("a cut to %d is left undone", *entry.Cutting)
	}
	if o.Epoch < c.shown.Epoch || o.Generation < c.shown.Generation {
		return fmt.Errorf("epoch %d and generation %d, shown before were %d and %d", o.Epoch, o.Generation, c.shown.Epoch, c.shown.Generation)
	}
	floor := min(c.shown.HighWatermark, c.keep)
	if o.LogEnd < floor {
		return fmt.Errorf("log ends at %d, shown was %d", o.LogEnd, floor)
	}
	got, _ := after.readAll(0, o.LogStart, kafka.ReadUncommitted)
	known, knownEnd := map[kafka.Offset][]byte{}, kafka.Offset(0)
	for _, b := range append(slices.Clone(c.content), c.pending...) {
		known[b.BaseOffset()] = b
		knownEnd = b.NextOffset()
	}
	have := map[kafka.Offset]bool{}
	for _, b := range got {
		have[b.BaseOffset()] = true
		if b.LeaderEpoch() > entry.Epoch {
			return fmt.Errorf("batch at %d is shown with epoch %d, stored is %d", b.BaseOffset(), b.LeaderEpoch(), entry.Epoch)
		}
		if want, ok := known[b.BaseOffset()]; ok && slices.Equal(b, want) {
			continue
		}
		// An operation that had begun wrote it. It can be a local batch only if the role was stored.
		if entry.Role == meta.RoleMirror || b.BaseOffset() < knownEnd {
			return fmt.Errorf("a batch at %d that nobody wrote: producer %d, epoch %d, control %v", b.BaseOffset(), b.ProducerID(), b.LeaderEpoch(), b.IsControl())
		}
	}
	for _, b := range c.content {
		if b.NextOffset() <= floor && b.NextOffset() > o.LogStart && !have[b.BaseOffset()] {
			return fmt.Errorf("the batch at %d is gone; log start %d", b.BaseOffset(), o.LogStart)
		}
	}
	if o.LogStart > c.shown.LogStart && o.LogStart > c.shown.HighWatermark && !c.emptied {
		return fmt.Errorf("log start %d, shown high watermark %d", o.LogStart, c.shown.HighWatermark)
	}
	if entry.Role == meta.RoleOpen && entry.Stop != nil {
		for _, s := range after.p(0).Producers() {
			if s.TxnStart != kafka.NoOffset && s.TxnStart < entry.Stop.Offset {
				return fmt.Errorf("producer %d's transaction from %d is open after the stop at %d", s.ID, s.TxnStart, entry.Stop.Offset)
			}
		}
	}
	return nil
}

// continueAfterCrash writes to the partition as its role allows, and fails over a mirror.
func continueAfterCrash(after *bed) error {
	p := after.p(0)
	if o := p.Offsets(); o.Role == meta.RoleMirror {
		epoch := max(p.log.LastEpoch(), 0)
		if err := after.mirror(0, made{base: o.LogEnd, epoch: epoch, id: foreignID(9), txn: true}.build(after.t)); err != nil {
			return fmt.Errorf("mirror on: %w", err)
		}
		if err := after.stop(); err != nil {
			return fmt.Errorf("fail over: %w", err)
		}
		if o := p.Offsets(); o.LastStable != o.LogEnd {
			return fmt.Errorf("after a failover transactions are open: %+v", o)
		}
	}
	if p.Offsets().Role != meta.RoleOpen {
		return nil
	}
	a, err := p.Append(after.t.Context(), batch.Batches(made{values: []string{"on"}}.build(after.t)), nil)
	if err != nil {
		return fmt.Errorf("append on: %w", err)
	}
	return errors.Join(p.WaitSynced(after.t.Context(), a.Next), p.Err())
}

// crashAll runs all roles with many simulated crashes. The first error names the crash.
func crashAll(t testing.TB, seed uint64, st storetest.Crashable) (crashes, doubtful int, err error) {
	w := newWorld(t, seed, st)
	w.run()
	w.mem.Hook(nil)
	w.stream.mu.Lock() // a sync may still be in the hook
	all := w.crashes
	w.stream.mu.Unlock()
	for _, c := range all {
		if err := w.survive(c, 1); err != nil {
			return len(all), w.doubtful, fmt.Errorf("seed %d, crash at %q, entry %+v, shown %+v: %w", seed, c.at, c.entry, c.shown, err)
		}
	}
	return w.survived, w.doubtful, nil
}

func TestCrashBetweenOperations(t *testing.T) {
	for kind, newStore := range storetest.Crashables {
		t.Run(kind, func(t *testing.T) {
			crashes, doubtful := 0, 0
			first := tier.Seed(t) - 1
			for round := range tier.Rounds(t, "HAWSER_CRASH_SEEDS", 20, 80) {
				seed := first + uint64(round)
				n, d, err := crashAll(t, seed, newStore())
				crashes, doubtful = crashes+n, doubtful+d
				if err != nil {
					t.Fatal(err)
				}
			}
			t.Logf("%d crashes, %d of them left a log in doubt", crashes, doubtful)
			if doubtful*20 > crashes || kind == "journal" && doubtful > 0 {
				t.Errorf("%d of %d crashes left a log in doubt", doubtful, crashes)
			}
		})
	}
}
