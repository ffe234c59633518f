package fetcher

import (
	"testing"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/fetchplan"
	"github.com/hawserio/hawser/partition"
)

// ending is a mirror that only has an end offset.
type ending struct {
	Target
	end kafka.Offset
}

func (e ending) Offsets() partition.Offsets {
	return partition.Offsets{LogEnd: e.end, HighWatermark: e.end}
}

func TestMirrorWithoutProgressIsDetected(t *testing.T) {
	began := time.Now()
	for _, c := range []struct {
		name   string
		source kafka.Offset // end offset of the source, seen 10 s after the start
		moved  time.Duration
		fault  fetchplan.Fault
		after  time.Duration
		want   bool
	}{
		{name: "behind and nothing came", source: 9, after: time.Minute, want: true},
		{name: "not for long", source: 9, after: 50 * time.Second},
		{name: "records came since", source: 9, moved: 40 * time.Second, after: time.Minute},
		{name: "records came, then none", source: 9, moved: 40 * time.Second, after: 2 * time.Minute, want: true},
		{name: "has all", source: 5, after: time.Hour},
		{name: "another fault says why", source: 9, fault: fetchplan.CorruptBatch, after: time.Hour},
	} {
		q := &part{Assignment: Assignment{Target: ending{end: 5}}, report: report{begun: began, moved: began.Add(c.moved)}}
		q.report.status.Fault, q.report.status.SourceEnd = c.fault, c.source
		q.report.fresh.saw(c.source, time.Time{}, began.Add(10*time.Second), began.Add(10*time.Second))
		if err := q.standstill(began.Add(c.after)); (err != nil) != c.want {
			t.Errorf("%s: %v", c.name, err)
		}
	}
}

func TestEmptyResponseEndsNoStandstill(t *testing.T) {
	p := New(nil, Config{}, nil)
	defer p.Close()
	q := p.newPart(Assignment{Target: ending{end: 5}})
	q.asked.offset, q.report.status.Fault = 5, fetchplan.NoProgress
	for _, c := range []struct {
		source kafka.Offset
		want   fetchplan.Fault
	}{{9, fetchplan.NoProgress}, {5, fetchplan.NoFault}} {
		q.handleResponse(&Fetched{Offset: 5, HighWatermark: c.source, LastStable: -1})
		if got := q.statusNow().Fault; got != c.want {
			t.Errorf("the source ends at %d: fault %q, want %q", c.source, got, c.want)
		}
	}
}
