package stubtest

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/state/pushplan"
)

// Partition returns a partition. Its methods panic if it does not exist.
func (c *Cluster) Partition(tp kafka.TopicPartition) *Partition { return &Partition{c, tp} }

// Partition changes the log and leader of a partition.
type Partition struct {
	c  *Cluster
	tp kafka.TopicPartition
}

func (p *Partition) part() *part {
	q := p.c.part(p.tp)
	if q == nil {
		panic(fmt.Sprintf("stub has no partition %s", p.tp))
	}
	return q
}

// Append appends bytes to the log, one set for each argument, without any check.
func (p *Partition) Append(sets ...[]byte) {
	p.c.change(func() { q := p.part(); q.batches = append(q.batches, sets...) })
}

// Produce appends a batch of n records with the current epoch, and returns it.
func (p *Partition) Produce(n int, value string) batch.Batch {
	var b batch.Batch
	p.c.change(func() {
		q := p.part()
		b = Build(q.end(), q.epoch, n, value)
		q.batches = append(q.batches, b)
	})
	return b
}

// Build returns a batch of n records.
func Build(base kafka.Offset, epoch kafka.LeaderEpoch, n int, value string) batch.Batch {
	records := make([]batch.Record, n)
	for i := range records {
		records[i] = batch.Record{Offset: base + kafka.Offset(i), Timestamp: 1, Value: []byte(value)}
	}
	b, err := batch.Build(batch.Spec{BaseOffset: base, LeaderEpoch: epoch, ProducerID: kafka.NoProducerID, ProducerEpoch: -1,
		BaseSequence: -1}, records)
	if err != nil {
		panic(err)
	}
	return b
}

// Trim moves the log start.
func (p *Partition) Trim(start kafka.Offset) { p.c.change(func() { p.part().trim(start) }) }

// Cut removes everything from offset on, as after an unclean leader election.
func (p *Partition) Cut(offset kafka.Offset) {
	p.c.change(func() {
		q := p.part()
		q.batches = slices.DeleteFunc(q.batches, func(set []byte) bool { return nextOf(set) > offset })
		q.starts = slices.DeleteFunc(q.starts, func(s kafka.EpochStart) bool { return s.Start >= offset && s.Start > 0 })
	})
}

// Replace replaces the log.
func (p *Partition) Replace(sets ...[]byte) {
	p.c.change(func() { q := p.part(); q.batches = slices.Clone(sets) })
}

// Lead makes a broker the leader, with an epoch that begins at the log end.
func (p *Partition) Lead(broker int32, epoch kafka.LeaderEpoch) {
	p.c.change(func() {
		q := p.part()
		if epoch != q.epoch {
			q.starts = append(q.starts, kafka.EpochStart{Epoch: epoch, Start: q.end()})
		}
		q.lead(broker, epoch)
	})
}

// Began sets where leader epochs began, as on a source after a compaction.
func (p *Partition) Began(starts ...kafka.EpochStart) {
	p.c.change(func() { p.part().starts = starts })
}

// Hide sets a high watermark below the log end. -1 removes it.
func (p *Partition) Hide(high kafka.Offset) { p.c.change(func() { p.part().high = high }) }

// Undecided sets the last stable offset. -1 removes it.
func (p *Partition) Undecided(stable kafka.Offset) { p.c.change(func() { p.part().stable = stable }) }

// Deny makes fetches fail with this error. 0 ends it.
func (p *Partition) Deny(code kafka.ErrorCode) { p.c.change(func() { p.part().deny = code }) }

// Bytes returns the log.
func (p *Partition) Bytes() []byte {
	p.c.mu.Lock()
	defer p.c.mu.Unlock()
	return slices.Concat(p.part().batches...)
}

// Bounds returns the offsets of the log.
func (p *Partition) Bounds() pushplan.Bounds {
	defer p.c.lock()()
	q := p.part()
	return pushplan.Bounds{Start: q.start, Stable: q.lastStable(), High: q.highWatermark(), End: q.end()}
}

// Records returns what a consumer reads from the leader.
func (p *Partition) Records(isolation kafka.Isolation) []batch.Record {
	defer p.c.lock()()
	return p.part().records(p.part().leader, isolation)
}

// FollowerRecords returns what a read_committed consumer reads from a follower, whose cleaner is late.
func (p *Partition) FollowerRecords() []batch.Record {
	defer p.c.lock()()
	return p.part().records(0, kafka.ReadCommitted)
}

func (q *part) records(broker int32, isolation kafka.Isolation) (list []batch.Record) {
	end := q.visibleEnd(isolation)
	for _, set := range q.onBroker(broker) {
		if b := batch.Batch(set); b.NextOffset() <= end && !b.IsControl() && (isolation == kafka.ReadUncommitted || !q.isAborted(b)) {
			list = append(list, recordsOf(b)...)
		}
	}
	return slices.DeleteFunc(list, func(r batch.Record) bool { return r.Offset < q.start })
}

// Abort ends the transaction that begins at an offset, as kafka-transactions.sh does.
func (p *Partition) Abort(start kafka.Offset) kafka.ErrorCode {
	defer p.c.lock()()
	for id, open := range p.part().producers {
		if open.open == start {
			return p.part().mark(pushplan.Marker{Producer: id, Epoch: open.epoch, CoordinatorEpoch: max(open.coordinatorEpoch, 0)}, false)
		}
	}
	return kafka.InvalidTxnState
}

// Elect makes a broker the leader in the next epoch. With -1, the partition has none until the next call.
func (p *Partition) Elect(broker int32) {
	defer p.c.lock()()
	p.part().offline = broker < 0
	p.part().elect(broker)
}

// Lose lets the partition return with only the batches below end, after a power cut or an unclean election. With 0, its disk is empty. Its
// producers, and the coordinator that it stores, know only what is left.
func (p *Partition) Lose(end kafka.Offset) {
	defer p.c.lock()()
	q := p.part()
	q.batches = slices.DeleteFunc(q.batches, func(set []byte) bool { return nextOf(set) > end })
	q.start = min(q.start, end)
	q.cleaned = min(q.cleaned, end)
	q.segments = slices.DeleteFunc(q.segments, func(s segment) bool { return s.base >= q.end() })
	q.stale = nil
	q.aborted = nil
	clear(q.producers)
	for _, set := range q.batches {
		q.track(set)
	}
	q.elect(q.leader)
	p.c.loadCoordinators()
}

// Corrupt changes the last byte of the last value in each batch, which must be uncompressed and without headers. Their checksums stay right.
func (p *Partition) Corrupt() {
	const crcAt, checkedFrom = 17, 21
	p.c.change(func() {
		for _, b := range p.part().between(0, p.part().end()) {
			b[len(b)-2] ^= 1
			binary.BigEndian.PutUint32(b[crcAt:], crc32.Checksum(b[checkedFrom:], crc32.MakeTable(crc32.Castagnoli)))
		}
	})
}
