package fetchplan

import (
	"testing"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
)

func orphaned(f *Histories) {
	f.Doubt, f.Open, f.SourceEnd, f.SourceStable = DoubtOpen, true, f.MirrorEnd, f.MirrorEnd
}

func TestAlign(t *testing.T) {
	// The mirror ends at 100 in epoch 3, and the source has the same records and more. The source has rewritten the last batch, so only epochs
	// can be compared.
	fit := Histories{Doubt: DoubtRewritten, Known: true, MirrorEnd: 100, MirrorEpoch: 3, SourceEnd: 120, SourceEpoch: 4, Shared: 100}
	for _, c := range []struct {
		name   string
		change func(*Histories)
		course Course
		to     kafka.Offset
		fault  Fault
		twice  bool
	}{
		{"fits", func(*Histories) {}, Continue, 0, NoFault, false},
		{"source starts after the mirror's end", func(f *Histories) { f.SourceStart = 101 }, Jump, 101, NoFault, false},
		{"source starts after its own end", func(f *Histories) { f.SourceStart = 121 }, CompareAgain, 0, NoFault, false},
		{"source starts at the mirror's end", func(f *Histories) { f.SourceStart = 100 }, Continue, 0, NoFault, false},
		{"D5: source starts at the mirror's end, a transaction is open", func(f *Histories) { f.SourceStart, f.Open = 100, true }, Jump, 100, NoFault, false},
		{"D5: no transaction is open at the source", func(f *Histories) { orphaned(f) }, Jump, 100, NoFault, false},
		{"D5: nor in the mirror", func(f *Histories) { orphaned(f); f.Open = false }, Continue, 0, NoFault, false},
		{"D5: the source has more, which may end it", func(f *Histories) { orphaned(f); f.SourceEnd = 101 }, Continue, 0, NoFault, false},
		{"D5: another transaction is open there", func(f *Histories) { orphaned(f); f.SourceStable = 99 }, Continue, 0, NoFault, false},
		{"D5: the source has another history", func(f *Histories) { orphaned(f); f.Shared = 90 }, Continue, 0, NoFault, false},
		{"a transaction is open", func(f *Histories) { f.SourceStart, f.Open = 99, true }, Continue, 0, NoFault, false},
		{"E1: a dead epoch that came again", func(f *Histories) { f.Forgotten, f.Shared, f.TruncatedUnder, f.TruncatedTo = true, 0, 4, 0 }, Continue, 0, NoFault, false},
		{"cut under an earlier leader", func(f *Histories) { f.Shared, f.TruncatedUnder, f.TruncatedTo = 90, 3, 90 }, Truncate, 90, NoFault, false},
		{"parted below the last cut", func(f *Histories) { f.Shared, f.TruncatedUnder, f.TruncatedTo = 80, 4, 90 }, Truncate, 80, NoFault, false},
		{"other bytes since the last cut", func(f *Histories) { f.Doubt, f.Shared, f.TruncatedUnder, f.TruncatedTo = DoubtContent, 90, 4, 90 }, Truncate, 90, NoFault, false},
		{"lost tail", func(f *Histories) { f.Shared = 90 }, Truncate, 90, NoFault, false},
		{"nothing shared but the start", func(f *Histories) { f.Shared, f.MirrorStart = 10, 40 }, Truncate, 40, NoFault, false},
		{"lost tail, the last batch is not compared yet", func(f *Histories) { f.Doubt, f.Shared, f.LastBase = DoubtHistories, 90, 95 }, Continue, 0, NoFault, false},
		{"lost tail of a compacted topic", func(f *Histories) { f.Doubt, f.Shared, f.LastBase, f.Compacted = DoubtHistories, 90, 95, true }, Truncate, 90, NoFault, false},
		{"lost tail, the last batch is another", func(f *Histories) { f.Shared, f.LastBase, f.Doubt = 90, 95, DoubtContent }, Truncate, 90, NoFault, false},
		{"lost tail, the last batch is gone", func(f *Histories) { f.Doubt, f.Shared, f.LastBase, f.SourceEnd = DoubtHistories, 90, 95, 95 }, Truncate, 90, NoFault, false},
		{"epochs not told", func(f *Histories) { f.Untold = true }, Continue, 0, NoFault, false},
		{"epochs not told, other bytes", func(f *Histories) { f.Untold, f.Doubt = true, DoubtContent }, ShowFault, 0, Truncated, false},
		{"E6: shorter in the same epoch", func(f *Histories) { f.Shared, f.SourceEpoch = 90, 3 }, ShowFault, 0, Truncated, true},
		{"epoch went back", func(f *Histories) { f.SourceEpoch = 2 }, ShowFault, 0, EpochWentBack, true},
		{"source without epochs", func(f *Histories) { f.SourceEpoch = -1 }, Continue, 0, NoFault, false},
		{"E6: other bytes, same history", func(f *Histories) { f.Doubt = DoubtContent }, ShowFault, 0, Truncated, false},
		{"E6: other bytes, no ids", func(f *Histories) { f.Doubt, f.Known = DoubtContent, false }, ShowFault, 0, TopicIDChanged, false},
		{"E6: no ids, lost tail", func(f *Histories) { f.Known, f.Shared = false, 90 }, Truncate, 90, NoFault, false},
		{"E6: no ids, other bytes below the lost tail", func(f *Histories) { f.Known, f.Shared, f.LastShared = false, 90, OtherBatch }, ShowFault, 0, TopicIDChanged, false},
		{"E6: no ids, a gap below the lost tail", func(f *Histories) { f.Known, f.Shared, f.LastShared = false, 90, CompactedBatch }, ShowFault, 0, TopicIDChanged, false},
		{"E6: no ids, compacted below the lost tail", func(f *Histories) { f.Known, f.Shared, f.LastShared, f.Compacted = false, 90, CompactedBatch, true }, Truncate, 90, NoFault, false},
		{"E6: no ids, nothing shared", func(f *Histories) { f.Known, f.Shared = false, 0 }, ShowFault, 0, Truncated, true},
		{"E6: no ids, starts after the mirror's end", func(f *Histories) { f.Known, f.SourceStart = false, 101 }, Jump, 101, NoFault, false},
		{"E6: no ids, starts after the mirror's end in an older epoch", func(f *Histories) { f.Known, f.SourceStart, f.SourceEpoch = false, 101, 2 }, ShowFault, 0, EpochWentBack, true},
		{"other bytes, lost tail", func(f *Histories) { f.Doubt, f.Shared = DoubtContent, 90 }, Truncate, 90, NoFault, false},
		{"compacted", func(f *Histories) { f.Doubt = DoubtRewritten }, Continue, 0, NoFault, false},
		{"new leader's high watermark is behind", func(f *Histories) { f.SourceEnd = 80 }, CompareAgain, 0, NoFault, false},
		{"epoch forgotten, nothing behind the end", func(f *Histories) { f.Forgotten, f.SourceStart, f.Shared = true, 100, 100 }, Continue, 0, NoFault, false},
		{"epoch forgotten, other history", func(f *Histories) { f.Forgotten, f.SourceStart, f.Shared = true, 60, 60 }, Truncate, 60, NoFault, false},
		{"empty mirror", func(f *Histories) { f.Empty = true }, Continue, 0, NoFault, false},
		{"empty mirror beyond the source", func(f *Histories) { f.Empty, f.SourceEnd = true, 50 }, ShowFault, 0, Truncated, true},
	} {
		f := fit
		c.change(&f)
		v := Align(f)
		if v.Course != c.course || v.To != c.to || v.Fault != c.fault || v.Twice != c.twice {
			t.Errorf("%s: %+v", c.name, v)
		}
		if v.Keep != (v.Course == Jump && f.Doubt == DoubtOpen) {
			t.Errorf("%s: keeps what it has: %v", c.name, v.Keep)
		}
		if (v.Course == ShowFault || v.Course == Truncate) && v.Why == nil {
			t.Errorf("%s: no reason", c.name)
		}
	}
}

// TestEpochsAloneTruncateNothing: first, the last batch is read again, with a fetch without its epoch.
func TestEpochsAloneTruncateNothing(t *testing.T) {
	v := Align(Histories{Known: true, MirrorEnd: 100, LastBase: 95, MirrorEpoch: 3, SourceEnd: 120, SourceEpoch: 4, Shared: 0})
	if v.Course != Continue || !v.Prove || !v.Unnamed {
		t.Errorf("%+v", v)
	}
}

// epochsOf is a mirror whose batches all have one epoch.
type epochsOf kafka.LeaderEpoch

func (e epochsOf) Epochs() []kafka.EpochStart {
	return []kafka.EpochStart{{Epoch: kafka.LeaderEpoch(e)}}
}

func (e epochsOf) EpochEnd(kafka.LeaderEpoch) (kafka.LeaderEpoch, kafka.Offset) {
	return kafka.LeaderEpoch(e), 100
}

// TestImpossibleEpochEndsAreIgnored: no epoch ends below the log start of the source.
func TestImpossibleEpochEndsAreIgnored(t *testing.T) {
	for _, c := range []struct {
		name              string
		end               kafka.Offset
		err               error
		forgotten, untold bool
		shared            kafka.Offset
	}{
		{"possible", 60, nil, false, false, 60},
		{"zeros", 0, nil, true, false, 50},
		{"not known", kafka.NoOffset, nil, true, false, 50},
		{"no such API", kafka.NoOffset, kafka.UnsupportedVersion, false, true, 100},
	} {
		h := Histories{MirrorEnd: 100, SourceStart: 50, SourceEnd: 120}
		err := FindShared(&h, epochsOf(0), func(kafka.LeaderEpoch) (kafka.LeaderEpoch, kafka.Offset, error) { return 0, c.end, c.err })
		if err != nil || h.Untold != c.untold || h.Forgotten != c.forgotten || h.Shared != c.shared {
			t.Errorf("%s: %+v %v", c.name, h, err)
		}
	}
}

// TestUnknownEpochIsNotSent: a source that does not know where an epoch ended would report a divergence for each fetch with this epoch.
func TestUnknownEpochIsNotSent(t *testing.T) {
	v := Align(Histories{Known: true, Untold: true, MirrorEnd: 25, LastBase: 24, SourceStart: 25, SourceEnd: 44, SourceEpoch: 1, Shared: 25})
	if v.Course != Continue || !v.Unnamed {
		t.Errorf("%+v", v)
	}
}

func build(t testing.TB, spec batch.Spec, values ...string) batch.Batch {
	t.Helper()
	records := make([]batch.Record, len(values))
	for i, v := range values {
		records[i] = batch.Record{Offset: spec.BaseOffset + kafka.Offset(i), Value: []byte(v)}
	}
	b, err := batch.Build(spec, records)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// TestCompareLastBatch checks rule E6.
func TestCompareLastBatch(t *testing.T) {
	spec := batch.Spec{BaseOffset: 10, LeaderEpoch: 2, LastDelta: 4, ProducerID: 7}
	own := build(t, spec, "a", "b", "c", "d", "e")
	other := spec
	other.ProducerID = 8
	later, earlier := spec, spec
	later.BaseOffset, earlier.BaseOffset = 15, 9
	for _, c := range []struct {
		name   string
		source batch.Batch
		want   Likeness
	}{
		{"same", own, SameBatch},
		{"fewer records", build(t, spec, "a", "b"), CompactedBatch},
		{"no records", build(t, spec), CompactedBatch},
		{"gone", build(t, later, "x"), CompactedBatch},
		{"other values", build(t, spec, "a", "b", "c", "d", "E"), OtherBatch},
		{"other producer", build(t, other, "a"), OtherBatch},
		{"begins earlier", build(t, earlier, "a", "b", "c", "d", "e", "f"), OtherBatch},
	} {
		if got := Compare(own[:batch.HeaderSize], c.source); got != c.want {
			t.Errorf("%s: %d, want %d", c.name, got, c.want)
		}
	}
}
