package compare

import (
	"testing"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
)

// paged is a log of the offsets 0 to 9 in which each record is a batch, and each read returns one.
func paged(t *testing.T, from, to kafka.Offset, records ...batch.Record) Range {
	return Range{From: from, To: to, Read: func(at kafka.Offset) (Page, error) {
		for _, r := range records {
			if r.Offset >= at {
				b, err := batch.Build(batch.Spec{BaseOffset: r.Offset, ProducerID: kafka.NoProducerID}, []batch.Record{r})
				if err != nil {
					t.Fatal(err)
				}
				return Committed(batch.Batches(b), nil, at)
			}
		}
		return Page{Next: 10}, nil
	}}
}

func TestVisibleFindsEachDifferenceThatAConsumerSees(t *testing.T) {
	first := batch.Record{Offset: 1, Value: []byte("first")}
	second := batch.Record{Offset: 4, Timestamp: 8, Key: []byte("k"), Value: []byte{}, Headers: []batch.Header{{Key: []byte("h")}}}
	for name, c := range map[string]struct {
		change func(*batch.Record)
		want   Mismatch
		at     kafka.Offset
	}{
		"nothing":           {func(*batch.Record) {}, 0, 10},
		"an earlier offset": {func(r *batch.Record) { r.Offset-- }, OnlyTheirs, 3},
		"a later offset":    {func(r *batch.Record) { r.Offset++ }, OnlyOurs, 4},
		"the timestamp":     {func(r *batch.Record) { r.Timestamp++ }, Unequal, 4},
		"the key":           {func(r *batch.Record) { r.Key = nil }, Unequal, 4},
		"a tombstone":       {func(r *batch.Record) { r.Value = nil }, Unequal, 4},
		"an empty header":   {func(r *batch.Record) { r.Headers = []batch.Header{{Key: []byte("h"), Value: []byte{}}} }, Unequal, 4},
	} {
		theirs := second
		c.change(&theirs)
		found, err := Visible{Ours: paged(t, 0, 10, first, second), Theirs: paged(t, 0, 10, first, theirs)}.Run()
		if err != nil || found.Mismatch != c.want || found.Theirs != c.at || found.Done != (c.want == 0) {
			t.Errorf("%s: %+v, %v", name, found, err)
		}
	}
}

func TestVisibleWantsDenseRecordsWithoutGaps(t *testing.T) {
	at := func(offset kafka.Offset, value string) batch.Record {
		return batch.Record{Offset: offset, Value: []byte(value)}
	}
	ours := paged(t, 0, 10, at(1, "a"), at(5, "b"), at(8, "c"))
	found, err := Visible{Dense: true, Ours: ours, Theirs: paged(t, 3, 5, at(3, "a"), at(4, "b"))}.Run()
	if err != nil || !found.Done || found.Ours != 6 || found.Theirs != 5 {
		t.Errorf("without a gap: %+v, %v", found, err)
	}
	found, err = Visible{Dense: true, Ours: ours, Theirs: paged(t, 3, 6, at(3, "a"), at(5, "b"))}.Run()
	if err != nil || found.Mismatch == 0 || found.Theirs != 4 {
		t.Errorf("with a gap: %+v, %v", found, err)
	}
}

func TestVisibleKeepsWhatItHasComparedBeforeAnError(t *testing.T) {
	records := []batch.Record{{Offset: 0}, {Offset: 1}, {Offset: 2}}
	for _, dense := range []bool{false, true} {
		for failsAt := range kafka.Offset(3) {
			whole := paged(t, 0, 3, records...)
			failing := whole
			failing.Read = func(at kafka.Offset) (Page, error) {
				if at == failsAt {
					return Page{}, kafka.NetworkException
				}
				return whole.Read(at)
			}
			for _, v := range []Visible{{Dense: dense, Ours: whole, Theirs: failing}, {Dense: dense, Ours: failing, Theirs: whole}} {
				if found, err := v.Run(); err == nil || found.Done || found.Ours != failsAt || found.Theirs != failsAt {
					t.Errorf("dense %t, with an error at offset %d: %+v, %v", dense, failsAt, found, err)
				}
			}
		}
	}
}
