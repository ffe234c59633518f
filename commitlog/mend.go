package commitlog

import (
	"errors"
	"fmt"
	"hash/crc32"
	"math"
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/store"
)

// unknownGap is how many offsets are skipped if the end of a log is lost and unknown. No offset may be given twice, and the bytes after
// the last checkpoint never have that many records.
const unknownGap = 1 << 30

// Mending is a segment of a closed log that has lost bytes.
type Mending struct {
	dir  store.Dir
	base kafka.Offset
	// Gaps are the offsets without a batch. All have an end.
	Gaps []Gap
}

// PlanMending finds the segments of a closed log with known losses, and reads them. end is the end of the log, or NoOffset if it is
// unknown. It changes nothing.
func PlanMending(dir store.Dir, end kafka.Offset) (list []Mending, err error) {
	infos, err := dir.List()
	if err != nil {
		return nil, err
	}
	for _, info := range infos {
		base, is := parseName(info.Name, ".log")
		if !is {
			continue
		}
		f, err := dir.Open(info.Name)
		if err != nil {
			return nil, err
		}
		m := Mending{dir: dir, base: base}
		if store.LostIn(f) != nil {
			m.Gaps, err = walkIntact(f, 0, math.MaxInt64, base, func(batch.Batch) error { return nil })
		}
		if err = errors.Join(err, f.Close(), endGap(dir, base, m.Gaps)); err != nil {
			return nil, fmt.Errorf("read segment %s: %w", info.Name, err)
		}
		if len(m.Gaps) == 0 {
			continue
		}
		if last := &m.Gaps[len(m.Gaps)-1]; last.To == kafka.NoOffset {
			last.To = end
			if end <= last.From {
				last.To = min(last.From+unknownGap, base+maxRelative)
			}
		}
		list = append(list, m)
	}
	return list, nil
}

// Do replaces the segment by one with its intact batches, in the steps of a compaction. The new segment is sealed and ends at the same
// offset, with an empty batch if necessary. The next Open builds its indexes.
func (m Mending) Do(cfg Config) error {
	ck, damaged, err := readCheckpoint(m.dir)
	switch {
	case err != nil:
		return err
	case damaged || ck != nil && ck.pending != pendingNone:
		return errors.New("the checkpoint of the log is damaged too, or describes an unfinished change. Restore the objects, or delete the topic")
	case ck == nil:
		ck = &checkpoint{start: m.base}
	}
	if ck.tail != nil && ck.tail.resume.base < m.base { // none of its bytes was synced
		return errors.Join((&Log{dir: m.dir}).removeSegment(m.base), m.dir.Settle())
	}
	st, err := m.rewrite(ck, spacing{least: cfg.IndexInterval})
	if err != nil {
		return fmt.Errorf("rewrite segment %s: %w", logName(m.base), err)
	}
	if i := slices.IndexFunc(ck.sealed, func(s state) bool { return s.base == m.base }); i >= 0 {
		st.created = ck.sealed[i].created
		ck.sealed[i] = st
	} else {
		ck.sealed, ck.tail = append(ck.sealed, st), nil
	}
	ck.generation++
	ck.pending, ck.truncBase, ck.truncSize = pendingSwap, m.base, st.size
	if err := m.dir.WriteAtomic(checkpointName, ck.encode()); err != nil {
		return err
	}
	if err := m.dir.Rename(cleanedName(m.base), logName(m.base)); err != nil {
		return err
	}
	if err := errors.Join(m.dir.Remove(indexName(m.base)), m.dir.Remove(timeName(m.base)), m.dir.SyncDir()); err != nil {
		return err
	}
	ck.pending = pendingNone
	return errors.Join(m.dir.WriteAtomic(checkpointName, ck.encode()), m.dir.Settle())
}

// rewrite writes the new segment under its temporary name. It adds the epochs that the checkpoint lacks.
func (m Mending) rewrite(ck *checkpoint, interval spacing) (st state, err error) {
	old, err := m.dir.Open(logName(m.base))
	if err != nil {
		return st, err
	}
	defer func() { _ = old.Close() }() // it was only read
	if err := m.dir.Remove(cleanedName(m.base)); err != nil {
		return st, err
	}
	f, err := m.dir.Create(cleanedName(m.base))
	if err != nil {
		return st, err
	}
	defer func() { err = errors.Join(err, f.Sync(), f.Close(), m.dir.SyncDir()) }()
	var x index
	st = newState(m.base, 0)
	add := func(b batch.Batch) error {
		if n := len(ck.epochs); n == 0 || b.LeaderEpoch() > ck.epochs[n-1].Epoch {
			ck.epochs = append(ck.epochs, kafka.EpochStart{Epoch: b.LeaderEpoch(), Start: max(b.BaseOffset(), ck.start)})
		}
		if st.size == 0 {
			st.created = max(b.MaxTimestamp(), 0)
		}
		st.add(b, int64(len(b)), interval, &x)
		return f.Append(b)
	}
	gaps, err := walkIntact(old, 0, math.MaxInt64, m.base, add)
	if err != nil {
		return st, err
	}
	if !slices.EqualFunc(gaps, m.Gaps, func(a, b Gap) bool { return a.From == b.From && (a.To == b.To || a.To == kafka.NoOffset) }) {
		return st, errors.New("its damage has changed meanwhile. Try again")
	}
	if end := m.Gaps[len(m.Gaps)-1].To; st.next < end {
		err = addEmpty(end-1, ck.epochs, add)
	}
	st.addTime(&x)
	st.sums = indexSums{
		offsets: uint32(len(x.offsets)), offsetsCRC: crc32.Checksum(encodeOffsets(nil, x.offsets), castagnoli),
		times: uint32(len(x.times)), timesCRC: crc32.Checksum(encodeTimes(nil, x.times), castagnoli),
	}
	return st, err
}

// addEmpty adds a batch without records at an offset.
func addEmpty(offset kafka.Offset, epochs []kafka.EpochStart, add func(batch.Batch) error) error {
	var epoch kafka.LeaderEpoch
	for _, e := range epochs {
		if e.Start <= offset {
			epoch = e.Epoch
		}
	}
	b, err := batch.Build(batch.Spec{BaseOffset: offset, LeaderEpoch: epoch, ProducerID: kafka.NoProducerID, ProducerEpoch: -1, BaseSequence: -1}, nil)
	if err != nil {
		return err
	}
	return add(b)
}
