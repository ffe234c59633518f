package overlap

import (
	"strings"
	"testing"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/state/compare"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/meta"
)

// logOf has a word for each offset: _ is below the log start, . has no record, and a word that begins with > was written by a push. It counts
// its reads in reads.
func logOf(t *testing.T, text string, reads *int) compare.Range {
	words := strings.Fields(text)
	return compare.Range{From: kafka.Offset(strings.Count(text, "_")), To: kafka.Offset(len(words)), Read: func(at kafka.Offset) (compare.Page, error) {
		*reads++
		if words[at] == "." {
			return compare.Page{Next: at + 1}, nil
		}
		spec := batch.Spec{BaseOffset: at, ProducerID: kafka.NoProducerID}
		value, isPushed := strings.CutPrefix(words[at], ">")
		if isPushed {
			spec.ProducerID = pushplan.PushProducer
		}
		b, err := batch.Build(spec, []batch.Record{{Offset: at, Value: []byte(value)}})
		if err != nil {
			t.Fatal(err)
		}
		return compare.Page{Batches: []batch.Batch{b}, Next: at + 1}, nil
	}}
}

func TestSearchFindsTheOwnRecordsOfTheStandby(t *testing.T) {
	for _, c := range []struct {
		name, standby, live string
		repaired            kafka.Offset
		rescued             []meta.OffsetRange
		want                ownRecords
	}{
		{name: "equal logs", standby: ">a >b", live: "a b c", want: ownRecords{2, 2, 0, 2}},
		{name: "only the markers of a gap", standby: ">a . . .", live: "a b c", want: ownRecords{4, 4, 0, 1}},
		{name: "another producer", standby: ">a x y", live: "a b", want: ownRecords{1, 1, 2, 1}},
		{name: "nothing in common", standby: "x y", live: "a b", want: ownRecords{0, 0, 2, 0}},
		{name: "the same record at another offset", standby: ">a x b", live: "a b c", want: ownRecords{1, 1, 2, 1}},
		{name: "compaction before the last common record", standby: "a b c x", live: ". . c d", want: ownRecords{3, 3, 1, 3}},
		{name: "a repair has decided about some", standby: "a x y z", live: "a b c d", repaired: 3, want: ownRecords{1, 3, 1, 1}},
		{name: "a lost log end that hawser has saved", standby: ">a >b >c", live: "a x", rescued: []meta.OffsetRange{{From: 1, To: 5}},
			want: ownRecords{3, 3, 0, 1}},
		{name: "one that it has not saved", standby: ">a >b >c", live: "a x", want: ownRecords{1, 1, 2, 1}},
		{name: "another producer within a saved log end", standby: ">a >b y", live: "a x", rescued: []meta.OffsetRange{{From: 1, To: 5}},
			want: ownRecords{2, 2, 1, 1}},
		{name: "copies that the live Kafka has deleted", standby: ">a >b x", live: "_ _ _ d", want: ownRecords{2, 2, 1, 0}},
		{name: "more than one piece", standby: "a " + strings.Repeat("x ", 700), live: "a " + strings.Repeat("b ", 300), want: ownRecords{1, 1, 700, 1}},
	} {
		var reads int
		s := search{standby: logOf(t, c.standby, &reads), live: logOf(t, c.live, &reads), repaired: c.repaired, rescued: c.rescued}
		if got, err := s.run(); err != nil || got != c.want {
			t.Errorf("%s: got %+v and %v, want %+v", c.name, got, err, c.want)
		}
	}
}

func TestSearchDoesNotReadTheHistory(t *testing.T) {
	var reads int
	history := strings.Repeat("a ", 50_000)
	own, err := search{standby: logOf(t, history+"x", &reads), live: logOf(t, history+"b", &reads)}.run()
	if err != nil || own.first != 50_000 || reads > 2*firstPiece {
		t.Errorf("got %+v and %v after %d reads", own, err, reads)
	}
}
