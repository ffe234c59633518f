package batch

import (
	"encoding/binary"
	"slices"

	"github.com/hawserio/hawser/kafka"
)

// This file turns stored batches into batches that Kafka accepts from a producer.

// Stamp makes the batch one of an idempotent producer with epoch 0, outside of a transaction. It does not touch the records.
func (b Batch) Stamp(producer kafka.ProducerID, sequence int32) {
	be := binary.BigEndian
	b.SetBaseOffset(0)
	b.SetLeaderEpoch(kafka.NoEpoch)
	be.PutUint16(b[posAttrs:], uint16(b.attrs())&^attrTransactional)
	be.PutUint64(b[posProducer:], uint64(producer))
	be.PutUint16(b[posProdEpoch:], 0)
	be.PutUint32(b[posSequence:], uint32(sequence))
	b.SetCRC()
}

// IsPlain reports whether the batch has a record at each of its offsets, and whether these carry their own timestamps.
func (b Batch) IsPlain() bool {
	return b.Count() == b.lastDelta()+1 && b.attrs()&(attrLogAppendTime|attrControl|attrDeleteHorizon) == 0
}

// Runs returns the records from an offset on as batches with consecutive offsets, each of at most maxBytes unless it has only one record.
// Kafka refuses a batch with gaps, and would show other timestamps for one with LogAppendTime. Mostly, the result is b itself. plainMax limits
// the decompressed records, in bytes.
func (b Batch) Runs(from kafka.Offset, maxBytes, plainMax int) ([]Batch, error) {
	if b.IsPlain() && b.BaseOffset() >= from && len(b) <= maxBytes {
		return []Batch{b}, nil
	}
	var runs []Batch
	var run []Record
	for record, err := range b.Records(plainMax) {
		if err == nil && len(run) > 0 && record.Offset != run[len(run)-1].Offset+1 {
			runs, err = appendRun(runs, run, b.Codec(), maxBytes)
			run = run[:0]
		}
		if err != nil {
			return nil, err
		}
		if record.Offset >= from {
			run = append(run, record)
		}
	}
	return appendRun(runs, run, b.Codec(), maxBytes)
}

func appendRun(runs []Batch, records []Record, codec Codec, maxBytes int) ([]Batch, error) {
	if len(records) == 0 {
		return runs, nil
	}
	b, err := Build(Spec{BaseOffset: records[0].Offset, Codec: codec, ProducerID: kafka.NoProducerID, ProducerEpoch: -1, BaseSequence: -1}, records)
	if err != nil {
		return nil, err
	}
	if len(b) <= maxBytes || len(records) == 1 {
		return append(runs, b), nil
	}
	half := len(records) / 2
	if runs, err = appendRun(runs, records[:half], codec, maxBytes); err != nil {
		return nil, err
	}
	return appendRun(runs, records[half:], codec, maxBytes)
}

// Filler returns a batch of n records without key and value, which only use up offsets. ms is their timestamp.
func Filler(n int, ms int64) (Batch, error) {
	return Filled(0, []Record{{Offset: kafka.Offset(n - 1), Timestamp: ms}}, CodecZstd)
}

// Shifted returns a copy in which all timestamps are later by ms.
func (b Batch) Shifted(ms int64) Batch {
	shifted := slices.Clone(b)
	binary.BigEndian.PutUint64(shifted[posBaseTime:], uint64(b.BaseTimestamp()+ms))
	shifted.SetMaxTimestamp(b.MaxTimestamp() + ms)
	return shifted
}

// FillerBytes is the most that a filler adds to the decompressed records of a batch of fewer than a million.
const FillerBytes = 9

// Filled returns a batch from an offset up to the last of some records. The other offsets get fillers with the timestamp of the first record.
func Filled(from kafka.Offset, records []Record, codec Codec) (Batch, error) {
	baseTime, maxTime, next := records[0].Timestamp, records[0].Timestamp, from
	var plain, body []byte
	for _, record := range records {
		for ; next < record.Offset; next++ {
			plain, body = appendRecord(plain, body, Record{Offset: next, Timestamp: baseTime}, baseTime, from)
		}
		plain, body = appendRecord(plain, body, record, baseTime, from)
		maxTime, next = max(maxTime, record.Timestamp), next+1
	}
	spec := Spec{BaseOffset: from, Codec: codec, ProducerID: kafka.NoProducerID, ProducerEpoch: -1, BaseSequence: -1, LastDelta: int32(next - from - 1)}
	return spec.encode(plain, int(next-from), baseTime, maxTime)
}
