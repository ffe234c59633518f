package replay

import (
	"slices"

	"github.com/hawserio/hawser/internal/brief"
	"github.com/hawserio/hawser/link/state/delivery"
)

// One log cannot give a record to the readers that lack it, and hide it from those that have read it on the source. Flink and Spark do not even
// show their positions, so a repair warns of such readers.

func (r *repairRun) tellUnseenReaders(debts []*debt) {
	mayRepeat := func(d *debt) bool {
		return d.counts[delivery.Lacking] > 0 && (d.kind == unmirrored || d.kind == lostEnd)
	}
	if slices.ContainsFunc(debts, mayRepeat) {
		r.warn("Hawser knows readers only by the commits of their groups. A reader without a group gets a written record again if it has read it before.")
	}
}

// tellHeldOutput says that the output of Flink's earlier checkpoints is missing. Only the last checkpoint shows its producer.
func (r *repairRun) tellHeldOutput(debts []*debt) {
	var topics []string
	for _, d := range debts {
		if d.counts[delivery.Output] > 0 {
			topics = append(topics, d.Topic)
		}
	}
	if len(topics) > 0 {
		r.warn("If a Flink job writes to %s, use --deliver-all, because Flink does not write output again whose input was mirrored.", brief.Quoted(topics))
	}
}
