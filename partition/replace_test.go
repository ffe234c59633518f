package partition

import (
	"slices"
	"testing"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/meta"
)

// failedOver has the mirrored offsets 0 and 1 in epoch 3.
func failedOver(t *testing.T, gap int64) *bed {
	b := newBed(t, meta.RoleMirror, 1)
	b.Gap = func(kafka.TopicID) int64 { return gap }
	b.reopen()
	b.mustMirror(0, made{epoch: 3, values: []string{"a", "b"}}.build(t))
	b.must(b.StopMirrors(t.Context(), []kafka.TopicID{b.topic.ID}, "link"))
	return b
}

// wantWait expects that a consumer at an offset gets neither an error nor a batch.
func (b *bed) wantWait(at kafka.Offset) {
	b.t.Helper()
	a, err := b.p(0).Read(Read{From: at, MaxBytes: 1 << 20, ToEnd: true, Isolation: kafka.ReadCommitted, CurrentEpoch: kafka.NoEpoch,
		LastEpoch: kafka.NoEpoch})
	if err != nil || a.Slice.Length > 0 {
		b.t.Fatalf("a read at offset %d returns %d bytes and %v", at, a.Slice.Length, err)
	}
}

func (b *bed) beginReplace(r Replacement) {
	b.t.Helper()
	b.must(errOf(b.Freeze(b.t.Context(), b.topic.ID, "run")))
	b.must(b.BeginReplace(b.t.Context(), b.topic.ID, "run", "cluster-a", []Replacement{r}))
}

func TestConsumersWaitThroughAReplacementOfCompactedRecords(t *testing.T) {
	b := failedOver(t, 0)
	b.compacting(100)
	for range 3 {
		b.produce(0, made{})
	}
	b.compact()
	own, cleaned := b.p(0).Offsets().Epoch, b.p(0).CleanedTo()
	b.beginReplace(Replacement{From: 2, To: 5, Same: 5})
	for _, step := range []func(){
		func() { wantCode(t, errOf(b.p(0).OffsetForTime(0, kafka.ReadUncommitted)), kafka.LeaderNotAvailable) },
		b.reopen,
		func() { b.mustMirror(0, made{base: 2, epoch: 3, values: []string{"v", "v", "v"}}.build(t)) },
		func() { b.must(b.EndReplace(t.Context(), b.topic.ID)) },
		b.reopen,
	} {
		step()
		b.wantWait(5)
		for _, last := range []kafka.LeaderEpoch{own, b.p(0).Offsets().Epoch} {
			if a, err := b.p(0).Read(Read{From: 5, CurrentEpoch: kafka.NoEpoch, LastEpoch: last, Consumer: true}); a.Diverging || err != nil {
				t.Fatalf("a fetch after epoch %d: %+v, %v", last, a, err)
			}
		}
		_, forConsumer, _ := b.p(0).ConsumerEpochEnd(kafka.NoEpoch, own)
		_, forMirror, _ := b.p(0).OffsetForLeaderEpoch(kafka.NoEpoch, own)
		if at := b.p(0).ConsumerOffsets(); forConsumer != 5 || forMirror != 2 || at.LastStable != 5 {
			t.Fatalf("the epoch ends at %d for a consumer and at %d for a mirror: %+v", forConsumer, forMirror, at)
		}
	}
	if now := b.p(0).CleanedTo(); cleaned <= 2 || now != cleaned {
		t.Errorf("the log was compacted up to %d, and says %d", cleaned, now)
	}
}

func TestAnEmptyLogAcceptsTheEpochOfItsSourceAgain(t *testing.T) {
	b := failedOver(t, 0)
	b.produce(0, made{})
	b.must(errOf(b.p(0).DeleteRecords(3)))
	b.beginReplace(Replacement{From: 3, To: 3, Same: 3})
	b.must(b.EndReplace(t.Context(), b.topic.ID))
	b.mustMirror(0, made{base: 3, epoch: 3}.build(t))
}

func TestEndsOfReplacedEpochsForConsumers(t *testing.T) {
	whole := meta.Cut{Last: kafka.NoEpoch, Dead: []kafka.LeaderEpoch{0, 7, 5000}, Replaced: true, Same: 150}
	emptied := meta.Cut{Last: kafka.NoEpoch, Dead: whole.Dead}
	for name, c := range map[string]struct {
		cuts   []meta.Cut
		wanted kafka.LeaderEpoch
		nowMs  int64
		end    kafka.Offset
	}{
		"of this cluster":              {[]meta.Cut{whole}, 5000, 0, 150},
		"of the deleted topic":         {[]meta.Cut{whole}, 7, 0, 150},
		"used again":                   {[]meta.Cut{whole}, 0, 0, 200},
		"truncated later":              {[]meta.Cut{whole, {Offset: 120}}, 5000, 0, 120},
		"replaced twice":               {[]meta.Cut{whole, {Offset: 120, Replaced: true, Same: 180}}, 5000, 0, 150},
		"emptied":                      {[]meta.Cut{emptied}, 5000, noticedMs + 1, 0},
		"emptied just now, used again": {[]meta.Cut{emptied}, 0, 1, 0},
		"emptied long ago, used again": {[]meta.Cut{emptied}, 0, noticedMs + 1, 200},
	} {
		v := epochView{published: 9000, inLog: []kafka.EpochStart{{}, {Epoch: 9000, Start: 200}}, cuts: c.cuts, logEnd: 300}
		if epoch, end := v.endOfRecords(c.wanted, c.nowMs); epoch < 0 || end != c.end {
			t.Errorf("%s: epoch %d ends at %d, want %d", name, epoch, end, c.end)
		}
	}
}

func TestAGapIsOnlyReservedUntilTheFirstRecordIsStable(t *testing.T) {
	b := failedOver(t, 100)
	waits := func(high kafka.Offset) {
		t.Helper()
		for range 2 {
			wantOffsets(t, b.p(0), 0, 2, high, high)
			b.wantWait(2)
			b.wantWait(50)
			wantCode(t, errOf(b.p(0).Batches(104)), kafka.OffsetOutOfRange)
			b.reopen()
		}
	}
	waits(2)
	b.produce(0, made{id: ownID(1), txn: true})
	waits(103)
	b.must(errOf(b.p(0).AppendMarker(t.Context(), ownID(1), 0, batch.Commit, 0)))
	b.synced(0)
	if got := b.committed(0, 50); !slices.Equal(got, []string{"v"}) {
		t.Errorf("a consumer in the gap gets %v", got)
	}
	if _, end := b.p(0).EpochEnd(3); end != 2 {
		t.Errorf("the epoch of the source ends at %d", end)
	}
}

func TestAMarkedGapMovesTheEndAtOnce(t *testing.T) {
	b := newBed(t, meta.RoleMirror, 1)
	b.Gap = func(kafka.TopicID) int64 { return 100 }
	b.GapRules = func() map[kafka.TopicID]GapRule { return map[kafka.TopicID]GapRule{b.topic.ID: {Marked: true}} }
	b.reopen()
	b.mustMirror(0, made{epoch: 3, values: []string{"a", "b"}}.build(t))
	for range 2 {
		b.must(b.stop())
		wantOffsets(t, b.p(0), 0, 102, 102, 102)
		if _, end := b.p(0).EpochEnd(3); end != 2 {
			t.Errorf("the epoch of the source ends at %d", end)
		}
		b.reopen()
	}
	b.produce(0, made{id: ownID(1), txn: true})
	b.reopen()
	wantOffsets(t, b.p(0), 0, 102, 103, 103)
}

func TestTheGapOfAnEarlierVersionStaysAsItIs(t *testing.T) {
	b := failedOver(t, 100)
	empty, err := batch.Build(batch.Spec{BaseOffset: 2, LastDelta: 99, LeaderEpoch: b.p(0).Offsets().Epoch, ProducerID: kafka.NoProducerID}, nil)
	b.must(err)
	b.must(b.p(0).appendAtStop(empty, b.p(0).now()))
	b.reopen()
	wantOffsets(t, b.p(0), 0, 102, 102, 102)
	b.produce(0, made{id: ownID(1), txn: true})
	b.reopen()
	wantOffsets(t, b.p(0), 0, 102, 103, 103)
}
