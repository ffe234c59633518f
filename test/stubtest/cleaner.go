package stubtest

import (
	"maps"
	"math"
	"slices"
	"strconv"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
)

// segment is the unit of retention and compaction.
type segment struct {
	base                     kafka.Offset
	firstMs, largestMs, size int64
}

// Maintain does once what Kafka does periodically. It ends transactions, group offsets and producers that have expired, and applies retention
// and compaction. Followers compact one call after their leader.
func (c *Cluster) Maintain() {
	defer c.lock()()
	c.expireTransactions()
	c.deleteOffsets(c.hasExpired)
	oldest := nowMs() - c.number("producer.id.expiration.ms")
	for _, q := range c.parts() {
		if !c.runs(q.leader) {
			continue
		}
		if nowMs() >= c.producersKeptMs {
			maps.DeleteFunc(q.producers, func(_ kafka.ProducerID, p *producerState) bool { return p.open == kafka.NoOffset && p.lastMs <= oldest })
		}
		if q.has("delete") {
			q.retain()
		}
		if q.has("compact") && c.settings["log.cleaner.enable"] != "false" {
			q.clean()
		}
	}
}

// KeepProducers lets Maintain forget no producer for a time. Kafka looks for expired ones only every 10 minutes.
func (c *Cluster) KeepProducers(d time.Duration) {
	defer c.lock()()
	c.producersKeptMs = max(c.producersKeptMs, nowMs()+d.Milliseconds())
}

// roll puts a batch into a segment. Its timestamp begins a new one, and not the clock.
func (q *part) roll(b batch.Batch) {
	age, ms, last := q.number("segment.ms"), b.MaxTimestamp(), len(q.segments)-1
	if q.has("compact") {
		age = min(age, q.number("max.compaction.lag.ms"))
	}
	if last < 0 || ms-q.segments[last].firstMs > age || q.segments[last].size+int64(len(b)) > q.number("segment.bytes") {
		q.segments = append(q.segments, segment{base: b.BaseOffset(), firstMs: ms})
		last++
	}
	q.segments[last].largestMs = max(q.segments[last].largestMs, ms)
	q.segments[last].size += int64(len(b))
}

// Segments returns the base offsets of a partition's segments. The cleaner does not merge them, as Kafka's would after a while.
func (c *Cluster) Segments(tp kafka.TopicPartition) (bases []kafka.Offset) {
	defer c.lock()()
	if q := c.part(tp); q != nil {
		for _, s := range q.segments {
			bases = append(bases, s.base)
		}
	}
	return bases
}

func (q *part) segmentEnd(i int) kafka.Offset {
	if i+1 < len(q.segments) {
		return q.segments[i+1].base
	}
	return q.end()
}

func (q *part) retain() {
	age, most := q.number("retention.ms"), q.number("retention.bytes")
	for len(q.segments) > 0 && (age >= 0 && nowMs()-q.segments[0].largestMs > age || most >= 0 && sizeOf(q.between(q.segmentEnd(0), q.end())) >= most) {
		q.trim(q.segmentEnd(0))
	}
}

// cleanable returns where the cleaner must stop, and whether enough is dirty before that.
func (q *part) cleanable() (end kafka.Offset, due bool) {
	lag := q.number("min.compaction.lag.ms")
	for i, s := range q.segments {
		end = s.base
		if i == len(q.segments)-1 || q.segmentEnd(i) > q.lastStable() || lag > 0 && s.largestMs > nowMs()-lag {
			break
		}
		due = due || s.base >= q.cleaned && nowMs()-s.firstMs > q.number("max.compaction.lag.ms")
	}
	dirty, ratio := sizeOf(q.between(q.cleaned, end)), must(strconv.ParseFloat(q.config("min.cleanable.dirty.ratio"), 64))
	return end, dirty > 0 && (due || float64(dirty) > ratio*float64(sizeOf(q.between(0, end))))
}

func (q *part) clean() {
	q.stale = nil
	end, due := q.cleanable()
	if !due {
		return
	}
	old, newest := q.between(0, end), map[string]kafka.Offset{}
	for _, set := range old {
		for _, r := range recordsOf(set) {
			if r.Key != nil && !batch.Batch(set).IsControl() && !q.isAborted(set) {
				newest[string(r.Key)] = r.Offset + 1
			}
		}
	}
	var kept [][]byte
	hasData := map[kafka.ProducerID]bool{} // since its last marker
	for _, set := range old {
		b := batch.Batch(set)
		records, horizon := q.survivors(b, newest, hasData[b.ProducerID()])
		hasData[b.ProducerID()] = b.IsTransactional() && !b.IsControl()
		if len(records) > 0 || b.NextOffset() == end && !q.cluster.before4 || q.isLastOfProducer(b) {
			kept = append(kept, must(b.Rebuild(records, horizon)))
		}
	}
	q.stale = old
	q.cleaned = end
	q.batches = append(kept, q.batches[len(old):]...)
}

// survivors returns the records that the cleaner keeps. Tombstones, and markers without data, stay until the horizon. newest has the offset
// after the last record of each key.
func (q *part) survivors(b batch.Batch, newest map[string]kafka.Offset, hasData bool) (kept []batch.Record, horizon int64) {
	horizon = b.DeleteHorizon()
	expired := horizon != batch.NoHorizon && horizon <= nowMs()
	for _, r := range recordsOf(b) {
		expires := r.Value == nil || b.IsControl() && !hasData
		if expires && expired || !b.IsControl() && newest[string(r.Key)] != r.Offset+1 {
			continue
		}
		if expires && horizon == batch.NoHorizon {
			horizon = nowMs() + min(q.number("delete.retention.ms"), math.MaxInt64/2)
		}
		kept = append(kept, r)
	}
	return kept, horizon
}

func (q *part) isLastOfProducer(b batch.Batch) bool {
	p := q.producers[b.ProducerID()]
	if p == nil || len(p.recent) == 0 {
		return p != nil && b.IsControl() && p.epoch == b.ProducerEpoch()
	}
	return p.recent[len(p.recent)-1].LastOffset() == b.LastOffset()
}

// onBroker returns the log as a replica has it.
func (q *part) onBroker(id int32) [][]byte {
	if id == q.leader || q.stale == nil {
		return q.batches
	}
	return slices.Concat(q.stale, q.between(q.cleaned, q.end()))
}
