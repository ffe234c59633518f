package cut

import (
	"slices"

	"github.com/hawserio/hawser/kafka"
)

// A buffer frees records as soon as the standby has them, so a log can lack a recent transaction. If the cut waited for that marker, it would
// drop a transaction that the standby cannot take back, and its service would write the output twice. So a log names its last freed markers, and
// a transaction with a freed part stays in any case (rule U8).

// Freed describes the beginning of a log whose earlier runs were freed.
type Freed struct {
	To      kafka.Offset // exclusive
	Markers []Marker     // the last ones below To, in the order of the log
}

// Marker is a freed marker, with the time at which the source wrote it.
type Marker struct {
	Producer kafka.ProducerID
	AtMs     int64
}

// isFreed reports whether the marker of a transaction was freed. The records of a transaction precede its PrepareCommit, so they also precede
// each marker that was written later. If the clocks cannot prove that order, only a marker of the same producer counts.
func (d *deciding) isFreed(t *transaction, tp kafka.TopicPartition) bool {
	return slices.ContainsFunc(d.Logs[tp].Freed.Markers, func(m Marker) bool {
		return t.preparedMs < m.AtMs-d.SkewMs || t.producer == m.Producer && t.preparedMs <= m.AtMs
	})
}

// mayBeFreed is isFreed with the benefit of each doubt.
func (d *deciding) mayBeFreed(t *transaction, tp kafka.TopicPartition) bool {
	return slices.ContainsFunc(d.Logs[tp].Freed.Markers, func(m Marker) bool { return t.preparedMs <= m.AtMs+d.SkewMs })
}

// restoreRecords gives a freed record to a producer's first run, if that has only its marker left. The run then counts as pushed.
func (f Freed) restoreRecords(first *Run) {
	if f.To > 0 && first.First == first.Next {
		first.First, first.Next = f.To-1, f.To
	}
}
