package fetcher

import (
	"testing"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
)

func TestOnlyLargeSessionsThatAreCaughtUpPause(t *testing.T) {
	one, err := batch.Build(batch.Spec{ProducerID: kafka.NoProducerID}, []batch.Record{{}})
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		parts     int
		end       kafka.Offset
		preferred bool
		wantMs    int64
	}{{1000, 1, false, 0}, {3000, 1, false, 15}, {100_000, 1, false, 45}, {3000, 2, false, 0}, {3000, 1, true, 0}} {
		l := &loop{parts: make([]*part, c.parts), at: slot{preferred: c.preferred}}
		x := &exchange{elapsed: 5 * time.Millisecond, answers: []Fetched{{Batches: batch.Batches(one), HighWatermark: c.end}}}
		if got := l.spacing(x); got != time.Duration(c.wantMs)*time.Millisecond {
			t.Errorf("%+v: a pause of %v", c, got)
		}
	}
}
