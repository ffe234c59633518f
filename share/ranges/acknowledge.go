package ranges

import (
	"time"

	"github.com/hawserio/hawser/kafka"
)

// Verdict is the type of an acknowledgement, with Kafka's numbers.
type Verdict int8

// The verdicts.
const (
	Gap Verdict = iota // the offset has no record
	Accept
	Release
	Reject
	Renew // the member needs more time
)

// Ack is the verdict of a member on a run of offsets.
type Ack struct {
	First, Last kafka.Offset // both inclusive
	Verdict     Verdict
}

// Acknowledge applies all acknowledgements of a member, or none. They must be rising and disjoint. Renewed locks last until the given time.
// As in Kafka, offsets below the start are ignored.
func (w *Window) Acknowledge(member string, acks []Ack, until time.Time) error {
	for _, a := range acks {
		if err := w.check(member, a); err != nil {
			return err
		}
	}
	for _, a := range acks {
		for i, stop := w.split(a.First), w.split(a.Last+1); i < stop; i++ {
			if w.spans[i].state == Acquired {
				w.apply(i, a.Verdict, until)
			}
		}
	}
	w.tidy()
	return nil
}

func (w *Window) check(member string, a Ack) error {
	if a.Last < w.Start() {
		return nil
	}
	for i := w.find(a.First); i < len(w.spans) && w.spans[i].first <= a.Last; i++ {
		if s := &w.spans[i]; !s.void && (s.state != Acquired || s.holder != member) {
			return kafka.Errorf(kafka.InvalidRecordState, "Offset %d cannot be acknowledged, because this member has not acquired it. Its lock may "+
				"have timed out (share.record.lock.duration.ms).", max(s.first, a.First))
		}
	}
	return nil
}

func (w *Window) apply(i int, v Verdict, until time.Time) {
	switch v {
	case Gap:
		w.finish(i, Archived)
	case Accept:
		w.Counts.Accepted += w.size(i)
		w.finish(i, Acknowledged)
	case Release:
		w.Counts.Released += w.size(i)
		w.release(i)
	case Reject:
		w.Counts.Rejected += w.size(i)
		w.finish(i, Archived)
	case Renew:
		w.spans[i].until = until
	}
}
