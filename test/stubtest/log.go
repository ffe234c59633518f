package stubtest

import (
	"cmp"
	"math"
	"slices"
	"sort"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/state/pushplan"
)

// part is the log of a partition, the same for all brokers.
type part struct {
	*topic
	replicas  []int32
	leader    int32
	offline   bool // no leader is elected
	epoch     kafka.LeaderEpoch
	starts    []kafka.EpochStart
	start     kafka.Offset
	batches   [][]byte // usually batches of format 2
	producers map[kafka.ProducerID]*producerState
	aborted   []abortedRange
	segments  []segment
	cleaned   kafka.Offset // where the cleaner has stopped
	stale     [][]byte     // the batches below cleaned as the followers still have them, or nil

	// What a test has scripted.
	high   kafka.Offset // high watermark, -1 for the log end
	stable kafka.Offset // last stable offset, -1 for the real one
	deny   kafka.ErrorCode
}

type abortedRange struct {
	producer      kafka.ProducerID
	first, marker kafka.Offset
}

// producerState is what a partition knows about a producer.
type producerState struct {
	epoch            int16
	coordinatorEpoch int32
	lastMs           int64
	recent           []batch.Batch // Kafka recognizes duplicates of the last five
	open             kafka.Offset  // first offset of its transaction, or NoOffset
}

func (p *producerState) lastSequence() int32 {
	if len(p.recent) == 0 {
		return -1
	}
	return p.recent[len(p.recent)-1].LastSequence()
}

// produce appends the batch of a client, and takes its bytes over. It returns the stored batch, which for a duplicate is the earlier one.
func (q *part) produce(b batch.Batch) (batch.Batch, kafka.ErrorCode) {
	if code := cmp.Or(q.writable(), q.validate(b)); code != kafka.None {
		return nil, code
	}
	if p := q.producers[b.ProducerID()]; p != nil {
		for _, before := range p.recent {
			if b.ProducerEpoch() == p.epoch && before.BaseSequence() == b.BaseSequence() && before.LastSequence() == b.LastSequence() {
				return before, kafka.None
			}
		}
		switch epoch := b.ProducerEpoch(); {
		case epoch < p.epoch:
			return nil, kafka.InvalidProducerEpoch
		case epoch > p.epoch && b.BaseSequence() != 0, epoch == p.epoch && b.BaseSequence() != batch.AddSequence(p.lastSequence(), 1):
			return nil, kafka.OutOfOrderSequenceNumber
		case p.open != kafka.NoOffset && !b.IsTransactional():
			return nil, kafka.InvalidTxnState
		}
	}
	if q.config("message.timestamp.type") == "LogAppendTime" {
		b.SetLogAppendTime(nowMs())
	}
	q.add(b)
	return b, kafka.None
}

func (q *part) writable() kafka.ErrorCode {
	if q == nil {
		return kafka.UnknownTopicOrPartition
	}
	return cmp.Or(when(!q.cluster.runs(q.leader), kafka.LeaderNotAvailable),
		when(len(q.inSync()) < min(int(q.number("min.insync.replicas")), len(q.replicas)), kafka.NotEnoughReplicas))
}

func (q *part) validate(b batch.Batch) kafka.ErrorCode {
	switch _, rest, err := batch.Split(b); {
	case err != nil || len(rest) > 0:
		return kafka.InvalidRecord
	case int64(len(b)) > q.number("max.message.bytes"):
		return kafka.MessageTooLarge
	case b.CheckCRC() != nil:
		return kafka.CorruptMessage
	case !b.IsPlain(), b.IsControl(), b.BaseOffset() != 0:
		return kafka.InvalidRecord
	}
	compacts, checksTime, now := q.has("compact"), q.config("message.timestamp.type") == "CreateTime", nowMs()
	before, after := q.number("message.timestamp.before.max.ms"), q.number("message.timestamp.after.max.ms")
	for r, err := range b.Records(math.MaxInt32) {
		switch {
		case err != nil, compacts && r.Key == nil:
			return kafka.InvalidRecord
		case checksTime && r.Timestamp != -1 && (now-r.Timestamp > before || r.Timestamp-now > after):
			return kafka.InvalidTimestamp
		}
	}
	return when(int64(len(b)) > q.number("segment.bytes"), kafka.RecordListTooLarge)
}

// mark writes a marker whether or not a transaction is open, and also if it repeats the last one.
func (q *part) mark(m pushplan.Marker, commit bool) kafka.ErrorCode {
	if code := q.writable(); code != kafka.None {
		return code
	}
	switch p := q.producers[m.Producer]; {
	case p != nil && m.Epoch < p.epoch:
		return kafka.InvalidProducerEpoch
	case p != nil && m.CoordinatorEpoch < p.coordinatorEpoch:
		return kafka.TransactionCoordinatorFenced
	}
	kind := batch.Abort
	if commit {
		kind = batch.Commit
	}
	q.add(batch.BuildMarker(batch.Spec{ProducerID: m.Producer, ProducerEpoch: m.Epoch}, kind, m.CoordinatorEpoch, nowMs()+q.cluster.clockAhead.Milliseconds()))
	return kafka.None
}

func (q *part) add(b batch.Batch) {
	b.SetBaseOffset(q.end())
	b.SetLeaderEpoch(q.epoch)
	q.roll(b)
	q.batches = append(q.batches, b)
	q.track(b)
	q.cluster.replay(q, b)
	q.cluster.note()
}

// track updates the state of the producer of a stored batch.
func (q *part) track(b batch.Batch) {
	if b.ProducerID() == kafka.NoProducerID {
		return
	}
	p := cmp.Or(q.producers[b.ProducerID()], &producerState{coordinatorEpoch: -1, open: kafka.NoOffset})
	q.producers[b.ProducerID()] = p
	if p.epoch != b.ProducerEpoch() {
		p.recent = nil
	}
	p.epoch = b.ProducerEpoch()
	p.lastMs = b.MaxTimestamp()
	if !b.IsControl() {
		p.recent = append(p.recent[max(len(p.recent)-4, 0):], b)
		if b.IsTransactional() && p.open == kafka.NoOffset {
			p.open = b.BaseOffset()
		}
	} else if kind, epoch, is := b.Marker(); is {
		if kind == batch.Abort && p.open != kafka.NoOffset {
			q.aborted = append(q.aborted, abortedRange{b.ProducerID(), p.open, b.BaseOffset()})
		}
		p.coordinatorEpoch = epoch
		p.open = kafka.NoOffset
	}
}

func (q *part) isAborted(b batch.Batch) bool {
	return slices.ContainsFunc(q.aborted, func(a abortedRange) bool {
		return a.producer == b.ProducerID() && a.first <= b.BaseOffset() && b.BaseOffset() < a.marker
	})
}

func (q *part) trim(start kafka.Offset) {
	q.start = start
	q.batches = slices.DeleteFunc(q.batches, func(set []byte) bool { return nextOf(set) <= start })
	q.aborted = slices.DeleteFunc(q.aborted, func(a abortedRange) bool { return a.marker < start })
	for len(q.segments) > 0 && q.segmentEnd(0) <= start {
		q.segments = q.segments[1:]
	}
	for len(q.starts) > 1 && q.starts[1].Start <= start {
		q.starts = q.starts[1:]
	}
	if len(q.starts) > 0 {
		q.starts[0].Start = max(q.starts[0].Start, start)
	}
	q.cluster.note()
}

// elect begins the next epoch. Kafka forgets epochs without records.
func (q *part) elect(broker int32) {
	q.starts = slices.DeleteFunc(q.starts, func(s kafka.EpochStart) bool { return s.Start >= q.end() })
	q.starts = append(q.starts, kafka.EpochStart{Epoch: q.epoch + 1, Start: q.end()})
	q.lead(broker, q.epoch+1)
}

func (q *part) lead(broker int32, epoch kafka.LeaderEpoch) {
	q.leader = broker
	q.epoch = epoch
	if broker >= 0 && !slices.Contains(q.replicas, broker) {
		q.replicas[0] = broker
	}
	q.cluster.note()
}

func (q *part) inSync() []int32 {
	return slices.DeleteFunc(slices.Clone(q.replicas), func(id int32) bool { return !q.cluster.runs(id) })
}

// between returns the batches whose last offset is at least from, and below to.
func (q *part) between(from, to kafka.Offset) [][]byte {
	index := func(o kafka.Offset) int {
		return sort.Search(len(q.batches), func(i int) bool { return nextOf(q.batches[i]) > o })
	}
	return q.batches[index(min(from, to)):index(to)]
}

func (q *part) end() kafka.Offset {
	if n := len(q.batches); n > 0 {
		return nextOf(q.batches[n-1])
	}
	return q.start
}

func (q *part) highWatermark() kafka.Offset {
	if q.high >= 0 {
		return min(q.high, q.end())
	}
	return q.end()
}

func (q *part) lastStable() kafka.Offset {
	stable := q.highWatermark()
	if q.stable >= 0 {
		return min(q.stable, stable)
	}
	for _, p := range q.producers {
		if p.open != kafka.NoOffset {
			stable = min(stable, max(p.open, q.start))
		}
	}
	return stable
}

func (q *part) visibleEnd(isolation kafka.Isolation) kafka.Offset {
	if isolation == kafka.ReadCommitted {
		return q.lastStable()
	}
	return q.highWatermark()
}

// epochEnd implements OffsetForLeaderEpoch (KIP-101).
func (q *part) epochEnd(epoch kafka.LeaderEpoch) (kafka.LeaderEpoch, kafka.Offset) {
	switch next := slices.IndexFunc(q.starts, func(s kafka.EpochStart) bool { return s.Epoch > epoch }); {
	case next > 0:
		return q.starts[next-1].Epoch, q.starts[next].Start
	case next == 0 && epoch >= 0:
		return epoch, q.starts[0].Start
	case len(q.starts) > 0 && q.starts[len(q.starts)-1].Epoch == epoch:
		return epoch, q.end()
	}
	return -1, -1
}

// baseOf and nextOf return the first offset of a set, and the one after its last. A set in an old format counts as one offset.
func baseOf(set []byte) kafka.Offset { return batch.Batch(set).BaseOffset() }

func nextOf(set []byte) kafka.Offset {
	if set[16] != 2 {
		return baseOf(set) + 1
	}
	return batch.Batch(set).NextOffset()
}

func recordsOf(b batch.Batch) (list []batch.Record) {
	for r, err := range b.Records(math.MaxInt32) {
		list = append(list, must(r, err))
	}
	return list
}

func sizeOf(sets [][]byte) (size int64) {
	for _, set := range sets {
		size += int64(len(set))
	}
	return size
}
