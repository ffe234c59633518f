package batch

import "encoding/binary"

// NoHorizon means that a batch has no delete horizon.
const NoHorizon int64 = -1

// DeleteHorizon returns when the tombstones and marker of the batch can be removed (KIP-534), in Unix milliseconds. It is NoHorizon
// if that was not decided yet, or if the time has overflowed.
func (b Batch) DeleteHorizon() int64 {
	if !b.HasDeleteHorizon() {
		return NoHorizon
	}
	return max(b.BaseTimestamp(), NoHorizon)
}

// Rebuild encodes the batch again with only these records and, unless it is NoHorizon, with a delete horizon. As in Kafka's cleaner,
// base offset, last offset, epoch, producer, sequence and codec stay. With a horizon, the timestamps of the records are relative to
// it. Without records, the result is an empty, uncompressed batch that keeps the last sequence number of the producer and the
// timestamp.
func (b Batch) Rebuild(records []Record, horizon int64) (Batch, error) {
	codec, baseTime, maxTime := b.Codec(), int64(-1), b.MaxTimestamp()
	attrs := b.attrs() &^ attrDeleteHorizon
	switch {
	case len(records) == 0:
		codec, horizon = CodecNone, NoHorizon
		attrs &^= 7
	case !b.IsLogAppendTime():
		maxTime = records[0].Timestamp
		for _, record := range records {
			maxTime = max(maxTime, record.Timestamp)
		}
		fallthrough
	default:
		baseTime = records[0].Timestamp
	}
	if horizon != NoHorizon {
		baseTime = horizon
		attrs |= attrDeleteHorizon
	}
	var plain, body []byte
	for _, record := range records {
		plain, body = appendRecord(plain, body, record, baseTime, b.BaseOffset())
	}
	payload, err := Compress(codec, plain)
	if err != nil {
		return nil, err
	}
	out := make(Batch, 0, HeaderSize+len(payload))
	out = append(append(out, b[:HeaderSize]...), payload...)
	be := binary.BigEndian
	be.PutUint32(out[8:], uint32(len(out)-lengthEnd))
	be.PutUint16(out[posAttrs:], uint16(attrs))
	be.PutUint64(out[posBaseTime:], uint64(baseTime))
	be.PutUint64(out[posMaxTime:], uint64(maxTime))
	be.PutUint32(out[posCount:], uint32(len(records)))
	out.SetCRC()
	return out, nil
}
