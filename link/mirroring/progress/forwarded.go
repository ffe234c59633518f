package progress

import (
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/stored"
)

// acknowledged has the forwarded records that producers were told of before they were mirrored. The source can die before it states an end
// that includes them, and the lag must count them all the same (rule W4).
type acknowledged struct {
	end     kafka.Offset // exclusive
	records int64        // since the mirror last had all of them
	at      time.Time    // of the last one
}

// sourceEnd corrects an end that the source has stated. If the mirror was caught up later, it has the records, or the source has lost them.
func (a acknowledged) sourceEnd(stated kafka.Offset, caughtUp time.Time) kafka.Offset {
	if a.records == 0 || caughtUp.After(a.at) {
		return stated
	}
	return max(stated, a.end)
}

// lacking returns how many of the records a mirror lacks at most.
func (a acknowledged) lacking(synced kafka.Offset, caughtUp time.Time) int64 {
	return min(a.records, int64(a.sourceEnd(synced, caughtUp)-synced))
}

// NoteAcknowledged counts forwarded records below end (exclusive) that are acknowledged while the mirror partition ends at synced.
func (f *Partitions) NoteAcknowledged(m stored.Mirror, p int32, records int32, end, synced kafka.Offset) {
	now := f.broker.Now()
	f.ends.update(m.Topic.ID, kafka.TopicPartition{Topic: m.Topic.Name, Partition: p}, func(k known) known {
		k.acked = acknowledged{end: k.acked.sourceEnd(end, k.caughtUp), records: k.acked.lacking(synced, k.caughtUp) + int64(records), at: now}
		return k
	})
}

// Prefer fetches a partition before the backlog of others.
func (f *Partitions) Prefer(m stored.Mirror, p int32) {
	if pool := f.current(); pool != nil {
		pool.Prefer(kafka.TopicPartition{Topic: m.Topic.Name, Partition: p})
	}
}
