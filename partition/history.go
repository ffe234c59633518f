package partition

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/store"
)

// fingerprintsKept is how many batches below an offset are compared.
const fingerprintsKept = 64

// History says where the records of a partition came from.
type History struct {
	Start, End   kafka.Offset
	CleanedTo    kafka.Offset // see Partition.CleanedTo
	Entry        meta.Partition
	Epochs       []kafka.EpochStart
	Fingerprints []kafka.Fingerprint `json:"Marks"` // of the last batches below the requested offset, rising. Brokers send it by that name
}

// History describes a partition, with fingerprints of the last batches that begin below an offset. With 0, it returns no fingerprints.
func (o *Owner) History(id kafka.PartitionID, below kafka.Offset) (History, error) {
	p := o.Get(id)
	if p == nil {
		return History{}, kafka.Errorf(kafka.NotLeaderForPartition, "Partition %s is not open on this broker.", id)
	}
	if err := p.Err(); err != nil {
		return History{}, err
	}
	at := p.Offsets()
	h := History{Start: at.LogStart, End: at.LogEnd, CleanedTo: p.CleanedTo(), Entry: p.Entry(), Epochs: p.Epochs()}
	if below <= 0 {
		return h, nil
	}
	if stop := h.Entry.Stop; stop != nil && below <= stop.Offset {
		// These were stored at the stop, before any compaction.
		for _, m := range stop.LastBatches {
			if m.Base < below {
				h.Fingerprints = append(h.Fingerprints, kafka.Fingerprint{Base: m.Base, Next: kafka.NoOffset, Epoch: m.Epoch, CRC: m.CRC})
			}
		}
	}
	if len(h.Fingerprints) > 0 && h.CleanedTo > h.Fingerprints[0].Base {
		return h, nil
	}
	var err error
	h.Fingerprints, err = p.FingerprintsBelow(below, fingerprintsKept)
	return h, err
}

// FingerprintsBelow returns at most n of the last batches that begin below the offset, rising and without gaps. It leaves out batches that
// a compaction may have rewritten, and all batches before them.
func (p *Partition) FingerprintsBelow(below kafka.Offset, n int) ([]kafka.Fingerprint, error) {
	if err := p.Err(); err != nil {
		return nil, err
	}
	start, end := p.log.StartOffset(), min(p.log.EndOffset(), below)
	clean := max(start, p.log.CleanedTo())
	for back := kafka.Offset(n); ; back *= 16 {
		from := max(clean, end-back)
		var found []kafka.Fingerprint
		if from < end {
			err := p.log.Scan(from, true, func(b batch.Batch) error {
				switch {
				case b.BaseOffset() >= end:
					return errNothingToDo // far enough
				case b.BaseOffset() >= clean:
					found = append(found, kafka.Fingerprint{Base: b.BaseOffset(), Next: b.NextOffset(), Epoch: b.LeaderEpoch(), CRC: b.CRC()})
				}
				return nil
			})
			if err != nil && !errors.Is(err, errNothingToDo) {
				return nil, p.storageError("read the last batches", err)
			}
		}
		if len(found) > n || from == clean || back > 1<<20 {
			return slices.Clone(found[max(0, len(found)-n):]), nil
		}
	}
}

// CopyTail copies all batches of a partition in a range to another one, unchanged and at the same offsets. The second one must be a
// mirror without other writers. Batches that it already has are skipped, so the call can be repeated after a crash (rule T7). The
// first partition must not change meanwhile. CopyTail returns when the copy is synced.
func (o *Owner) CopyTail(ctx context.Context, from, to kafka.PartitionID, first, end kafka.Offset) error {
	p, copied := o.Get(from), o.Get(to)
	if p == nil || copied == nil {
		return kafka.Errorf(kafka.NotLeaderForPartition, "Partition %s or %s is not open on this broker.", from, to)
	}
	for {
		at := copied.Offsets()
		next := max(first, at.LogEnd)
		if next >= end {
			return copied.WaitSynced(ctx, at.LogEnd)
		}
		some, err := o.copyPiece(ctx, p, copied, next, at)
		if err != nil {
			return err
		}
		if !some { // a gap up to the end
			return copied.WaitSynced(ctx, at.LogEnd)
		}
	}
}

// piecesAtOnce limits the memory of all copies. So any number of them can run, and wait for the same sync.
const piecesAtOnce = 4

func (o *Owner) copyPiece(ctx context.Context, from, to *Partition, next kafka.Offset, at Offsets) (some bool, _ error) {
	select {
	case o.pieces <- struct{}{}:
		defer func() { <-o.pieces }()
	case <-ctx.Done():
		return false, ctx.Err()
	}
	bytes, err := from.piece(next)
	if err = cmp.Or(err, ctx.Err()); err != nil || len(bytes) == 0 {
		return false, err
	}
	return true, to.AppendMirrored(ctx, Mirrored{Generation: at.Generation, FetchedAt: at.LogEnd, Batches: bytes})
}

// piece reads some batches from the offset on.
func (p *Partition) piece(from kafka.Offset) (batch.Batches, error) {
	const most = 4 << 20
	answer, err := p.Read(Read{From: from, MaxBytes: most, AtLeastOne: true, CurrentEpoch: kafka.NoEpoch, LastEpoch: kafka.NoEpoch})
	if err != nil {
		return nil, err
	}
	defer answer.Slice.Close()
	bytes, err := answer.Slice.Bytes()
	if err != nil {
		return nil, p.storageError("read the tail", err)
	}
	return bytes, nil
}

// Tail returns the approximate size of the records from the offset on, in bytes. It counts complete segments.
func (o *Owner) Tail(id kafka.PartitionID, from kafka.Offset) int64 {
	p := o.Get(id)
	if p == nil || p.Err() != nil {
		return 0
	}
	var n int64
	for _, s := range p.log.Segments() {
		if s.Next > from {
			n += s.Bytes
		}
	}
	return n
}

// Room returns an error with instructions if the store has no space for this many more bytes of records.
func (o *Owner) Room(bytes int64) error {
	st, ok := o.store.(store.Roomer)
	if !ok {
		return nil
	}
	if err := st.Room(bytes); err != nil {
		return kafka.Errorf(kafka.KafkaStorageError, "there is no space for %d more bytes: %v", bytes, err)
	}
	return nil
}
