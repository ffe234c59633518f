package replay

import (
	"context"
	"fmt"
	"slices"

	"github.com/hawserio/hawser/internal/brief"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/state/delivery"
)

// One log cannot give a record to the readers that lack it, and hide it from those that have read it on the source. Flink and Spark do not even
// show their positions. So a repair names the old offsets, which an operator can compare with a checkpoint.

const rangesShown = 20

// noteWritten extends the range of the records that get new offsets.
func (o *owed) noteWritten(records []batch.Record) {
	if len(records) == 0 {
		return
	}
	if o.written.Records == 0 {
		o.written = Part{Partition: o.partition, From: records[0].Offset}
	}
	o.written.To = records[len(records)-1].Offset + 1
	o.written.Records += int64(len(records))
}

// tellAgain says who gets records a second time.
func (r *repairRun) tellAgain(ctx context.Context, debts []*debt) {
	if r.cmd.Advised {
		if slices.ContainsFunc(debts, func(d *debt) bool {
			return d.counts[delivery.Lacking] > 0 && (d.kind == unmirrored || d.kind == lostEnd)
		}) {
			r.warn("Hawser knows readers only by the commits of their groups. A reader without a group gets a written record again if it has read it before.")
		}
		return
	}
	var ranges []string
	var jobs []*job
	for _, d := range debts {
		for _, o := range d.parts {
			if w := o.written; w.Records > 0 && (d.kind == unmirrored || d.kind == lostEnd) {
				d.Parts = append(d.Parts, w)
				ranges = append(ranges, fmt.Sprintf("%d to %d of %s-%d", w.From, w.To-1, d.Topic, w.Partition))
			}
		}
		if stopped(d) { // otherwise, the groups of the source have moved since
			jobs = append(jobs, d.job)
		}
	}
	if len(ranges) > 0 {
		r.warn("The records go to the end of their topics. A group, or an exactly-once job of Flink or Spark, gets those again that it has read at "+
			"these offsets: %s.", brief.List(ranges, rangesShown))
	}
	r.tellRead(ctx, jobs)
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
