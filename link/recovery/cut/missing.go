package cut

import (
	"math"
	"slices"

	"github.com/hawserio/hawser/kafka"
)

// A cut waits for each marker of a transaction until that is settled, which takes 10 s. All later transactions of the ID wait with it. But two
// kinds of markers never arrive, and this file finds them sooner:
//
//   - One before a seam is on the standby, and so are its records.
//   - One in a gap was deleted before it was mirrored. Kafka Streams purges a repartition topic as soon as it has committed its input, which can
//     take less than a round trip between regions.
//
// The records in a gap are gone, so their transaction is whole only together with the one that has processed them. Suppose that the first has
// written the offsets 100 to 104 and its marker, and that the second has read those, and committed offset 106. If the gap ends at 106, the first
// transaction stays as long as the second one does.
//
// A later cut can know less than an earlier one, and then drops such a transaction again until it is settled. After a second purge, nothing says
// which gap has the marker, so the transaction waits for the reader of the later gap. And State.Overtaken is unknown after a restart, or while a
// partition is left out or has never caught up. A standby may have the transaction by then, so a failover relies on Log.Pushed (see kept.go).

// passMissing finds the markers that were freed, or are before a seam or in a gap. A marker cannot arrive any more if its log has that of a
// later transaction of the same ID, or has caught up since the transaction ended.
func (d *deciding) passMissing() {
	for _, list := range d.byID {
		laterMarkers := map[kafka.TopicPartition]kafka.Offset{}
		for _, t := range slices.Backward(list) {
			t.partitions = slices.DeleteFunc(t.partitions, func(tp kafka.TopicPartition) (isOnStandby bool) {
				t.mayBeFreed = t.mayBeFreed || t.runs[tp] == nil && d.mayBeFreed(t, tp)
				if t.runs[tp] == nil && d.isFreed(t, tp) {
					t.freed = t.freed || d.Logs[tp].Freed.hasRecordsOf(t)
					return true
				}
				below, hasLater := laterMarkers[tp]
				canArrive := !hasLater && !t.overtaken
				if t.runs[tp] != nil || canArrive {
					return false
				}
				if !hasLater {
					below = math.MaxInt64
				}
				if gap, is := d.Logs[tp].lastGap(below); is && !t.settled {
					t.notePurged(tp, gap)
					return false
				}
				return d.Logs[tp].AtSeam
			})
			for tp, r := range t.runs {
				laterMarkers[tp] = r.Marker
			}
		}
	}
}

// lastGap returns the last gap before an offset.
func (l Log) lastGap(before kafka.Offset) (_ Gap, is bool) {
	for _, gap := range slices.Backward(l.Gaps) {
		if gap.From <= before {
			return gap, true
		}
	}
	return Gap{}, false
}

func (t *transaction) notePurged(tp kafka.TopicPartition, gap Gap) {
	if t.purged == nil {
		t.purged = map[kafka.TopicPartition]kafka.Offset{}
	}
	t.purged[tp] = gap.To
}

// findConsumed notes how far the transactions that stay have read each log with gaps. A dropped reader no longer counts, so it must run again
// after each drop.
func (d *deciding) findConsumed() {
	d.consumed = map[kafka.TopicPartition]kafka.Offset{}
	for tp, log := range d.Logs {
		if len(log.Gaps) > 0 {
			d.consumed[tp] = 0
		}
	}
	if len(d.consumed) == 0 {
		return
	}
	for t := range d.transactions {
		if t.dropped {
			continue
		}
		for _, r := range t.runs {
			for _, c := range r.Consumed {
				if highest, hasGaps := d.consumed[c.Partition]; hasGaps {
					d.consumed[c.Partition] = max(highest, c.Offset)
				}
			}
		}
	}
}

// firstAwaited returns the index of the first partition in which a transaction waits for its marker, or for the reader of its purged records. It
// is -1 if there is none.
func (d *deciding) firstAwaited(t *transaction) int {
	return slices.IndexFunc(t.partitions, func(tp kafka.TopicPartition) bool {
		if t.runs[tp] != nil {
			return false
		}
		gapEnd, isPurged := t.purged[tp]
		return !isPurged || d.consumed[tp] < gapEnd
	})
}
