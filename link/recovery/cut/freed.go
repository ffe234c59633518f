package cut

import (
	"slices"

	"github.com/hawserio/hawser/kafka"
)

// A buffer frees records as soon as the standby has them, so a log can lack a recent transaction. If the cut waited for that marker, it would
// drop a transaction that the standby cannot take back, and its service would write the output twice. So a log names its last freed markers, and
// a transaction with freed records stays in any case (rule U8). A marker without records proves no such thing, because it needs no cut.

// Freed describes the beginning of a log whose earlier runs were freed.
type Freed struct {
	To      kafka.Offset // exclusive
	Markers []Marker     // some of the last ones
}

// Marker is meta.FreedMarker.
type Marker struct {
	Producer   kafka.ProducerID
	AtMs       int64
	HasRecords bool
}

// follows reports whether the marker is that of a transaction, or of a later one of its producer.
func (m Marker) follows(t *transaction) bool {
	return t.producer == m.Producer && t.preparedMs <= m.AtMs
}

// isFreed reports whether a log has freed all that a transaction without a run has written there. The records of a transaction precede its
// PrepareCommit, so they also precede each marker that was written later.
func (d *deciding) isFreed(t *transaction, tp kafka.TopicPartition) bool {
	return slices.ContainsFunc(d.Logs[tp].Freed.Markers, func(m Marker) bool { return t.preparedMs < m.AtMs-d.SkewMs || m.follows(t) })
}

// mayBeFreed is isFreed with the benefit of each doubt about the clocks.
func (d *deciding) mayBeFreed(t *transaction, tp kafka.TopicPartition) bool {
	return slices.ContainsFunc(d.Logs[tp].Freed.Markers, func(m Marker) bool { return t.preparedMs <= m.AtMs+d.SkewMs })
}

// hasRecordsOf reports whether the freed range has records of a transaction without a run, or of one that builds on it.
func (f Freed) hasRecordsOf(t *transaction) bool {
	return slices.ContainsFunc(f.Markers, func(m Marker) bool { return m.HasRecords && m.follows(t) })
}

// restoreRecords extends the first run of a producer into the freed range, if it has begun there. The run then counts as pushed.
func (f Freed) restoreRecords(first *Run) {
	if slices.Contains(f.Markers, Marker{Producer: first.Producer, HasRecords: true}) {
		if first.First == first.Next {
			first.Next = f.To
		}
		first.First = f.To - 1
	}
}
