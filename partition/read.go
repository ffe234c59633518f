package partition

import (
	"errors"

	"github.com/hawserio/hawser/commitlog"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/meta"
)

// Read has the parameters of a read.
type Read struct {
	From         kafka.Offset
	MaxBytes     int
	AtLeastOne   bool // return one complete batch even if it is larger than MaxBytes
	Isolation    kafka.Isolation
	CurrentEpoch kafka.LeaderEpoch // the epoch that the reader knows; NoEpoch skips the check
	LastEpoch    kafka.LeaderEpoch // epoch of the reader's last batch (lastFetchedEpoch); NoEpoch skips
	Consumer     bool              // LastEpoch is checked as in ConsumerEpochEnd
	Client       bool              // the log begins at the start for clients (rule K8)
	ToEnd        bool              // if the end of the partition has no batches, return an empty one that moves the reader to the end
	// OnlyRecords says that the reader misreads the marker of a gap, and an empty batch. In their place, the partition ends where it reads.
	OnlyRecords bool
}

// Answer is the result of a read. The caller must close Slice.
type Answer struct {
	Slice          commitlog.Slice
	Offsets        Offsets         // without the size
	Aborted        []kafka.Aborted // for read_committed: sorted by FirstOffset; otherwise nil
	Diverging      bool            // the reader has another history (KIP-595): no data
	DivergingEpoch kafka.LeaderEpoch
	DivergingEnd   kafka.Offset
}

// view is a consistent copy of the offsets.
type view struct {
	Offsets
	cuts      []meta.Cut
	jumps     []meta.Jump
	aborted   abortedIndex
	known     []meta.KnownEnd
	replacing *meta.Replacing
	gapEnd    kafka.Offset
	isMarked  bool // the gap ends with a marker
}

func (p *Partition) view() (view, error) { return p.viewOf(false) }

func (p *Partition) viewOf(client bool) (view, error) {
	p.visible.mu.RLock()
	defer p.visible.mu.RUnlock()
	m := &p.visible
	if m.err != nil {
		return view{}, m.err
	}
	offsets := p.offsets()
	if client {
		offsets = offsets.forClients(&m.entry)
	}
	isMarked := m.entry.GapEnd() > 0 && m.entry.Stop.Marked
	return view{offsets, m.entry.Cuts, m.entry.Jumps, m.aborted, m.known, m.entry.Replacing, m.entry.GapEnd(), isMarked}, nil
}

// end is how far a reader with this isolation level can read, exclusive.
func (v *view) end(isolation kafka.Isolation) kafka.Offset {
	if isolation == kafka.ReadCommitted {
		return v.LastStable
	}
	return v.HighWatermark
}

// reach is the highest valid position. Above the log end, a reader waits for the first record after a gap, or for replaced records.
func (v *view) reach() kafka.Offset {
	if v.replacing != nil {
		return max(v.LogEnd, v.replacing.End)
	}
	return max(v.LogEnd, v.gapEnd)
}

// checkEpoch compares the epoch that a client knows with the published one (KIP-320).
func (v *view) checkEpoch(current kafka.LeaderEpoch, name kafka.TopicPartition) error {
	switch {
	case current == kafka.NoEpoch || current == v.Epoch:
		return nil
	case current < v.Epoch:
		return kafka.Errorf(kafka.FencedLeaderEpoch, "The leader epoch %d in the request is older than that of partition %s, %d.",
			current, name, v.Epoch)
	}
	return kafka.Errorf(kafka.UnknownLeaderEpoch, "The leader epoch %d in the request is newer than that of partition %s, %d.",
		current, name, v.Epoch)
}

// Read returns immediately with the available batches, possibly none. Errors are kafka.Error: ErrFreed, OFFSET_OUT_OF_RANGE,
// FENCED_LEADER_EPOCH, UNKNOWN_LEADER_EPOCH or KAFKA_STORAGE_ERROR.
func (p *Partition) Read(r Read) (Answer, error) {
	// A truncation between reading the offsets and reading the log could return unsynced records. In that case, try again.
	const tries = 4
	for range tries {
		v, err := p.viewOf(r.Client)
		if err != nil {
			return Answer{}, err
		}
		answer, err := p.readAt(r, &v)
		if err == nil && answer.Slice.Length == 0 {
			return answer, nil // it has no records that a truncation could have changed
		}
		after, viewErr := p.viewOf(r.Client)
		switch {
		case viewErr != nil:
			answer.Slice.Close()
			return Answer{}, viewErr
		case after.Generation != v.Generation:
			answer.Slice.Close()
			continue
		case errors.Is(err, commitlog.ErrOutOfRange):
			// The log start has just moved, or the log is being truncated.
			if after.BufferStart() == v.BufferStart() {
				return Answer{Offsets: v.during(v.replacing)}, nil
			}
			continue
		}
		return answer, err
	}
	return Answer{}, kafka.Errorf(kafka.NotLeaderForPartition, "Partition %s is changing; try again.", p.name)
}

func (p *Partition) readAt(r Read, v *view) (Answer, error) {
	answer := Answer{Offsets: v.during(v.replacing)}
	if err := v.checkEpoch(r.CurrentEpoch, p.name); err != nil {
		return answer, err
	}
	if r.Isolation == kafka.ReadCommitted {
		answer.Aborted = []kafka.Aborted{}
	}
	if r.LastEpoch != kafka.NoEpoch {
		epoch, end := p.lastEpochEnd(r, v)
		if end == kafka.NoOffset {
			return answer, p.outOfRange(r.From, v)
		}
		if epoch < r.LastEpoch || end < r.From {
			answer.Diverging, answer.DivergingEpoch, answer.DivergingEnd = true, epoch, end
			return answer, nil
		}
	}
	if r.From < v.LogStart || r.From > v.reach() {
		return answer, p.outOfRange(r.From, v)
	}
	if r.From < v.FreedTo {
		return answer, ErrFreed
	}
	end := v.end(r.Isolation)
	first, done, err := p.readInherited(r, &answer)
	if done {
		return answer, err
	}
	for at := first; ; at = answer.Slice.Next {
		limit := end
		if r.OnlyRecords {
			at, limit = v.aroundGapMarker(at, end)
		}
		from, upTo := v.unbroken(at, limit)
		// A gap at the end is not in the log yet.
		if at >= upTo || at >= p.log.EndOffset() {
			var err error
			if r.OnlyRecords && r.From < end {
				answer.Offsets.HighWatermark, answer.Offsets.LastStable = r.From, r.From
			} else if r.ToEnd && r.From < end {
				answer.Slice, err = p.lastOffset(end)
			}
			return answer, err
		}
		slice, err := p.log.Read(at, upTo, r.MaxBytes, r.AtLeastOne)
		if err != nil {
			if errors.Is(err, commitlog.ErrOutOfRange) {
				return answer, err
			}
			return answer, p.storageError("read the log", err)
		}
		answer.Slice = slice
		if slice.Length == 0 && slice.Next >= upTo {
			continue // a compaction removed everything before a gap, and a reader would wait there forever
		}
		if r.Isolation == kafka.ReadCommitted {
			answer.Aborted = v.abortedBetween(from, upTo)
		}
		return answer, nil
	}
}

// aroundGapMarker narrows the offsets of a read, so that they do not include the marker at the end of a gap.
func (v *view) aroundGapMarker(at, end kafka.Offset) (from, upTo kafka.Offset) {
	marker := v.gapEnd - 1
	switch {
	case !v.isMarked || at > marker:
		return at, end
	case at == marker:
		return v.gapEnd, end
	}
	return at, min(end, marker)
}

// unbroken returns how far a response that begins at an offset can reach, exclusive, and from which offset on it needs aborted
// transactions. It does not cross a gap with lost markers. Otherwise, a client would also drop later records of an aborted producer.
func (v *view) unbroken(at, end kafka.Offset) (from, upTo kafka.Offset) {
	from, upTo = at, end
	for _, j := range v.jumps {
		switch {
		case from < j.From:
			upTo = min(upTo, j.From)
		case from < j.To:
			from = j.To // for the aborted transactions; the log itself continues after the gap
		}
	}
	return from, upTo
}

func (p *Partition) outOfRange(offset kafka.Offset, v *view) error {
	return kafka.Errorf(kafka.OffsetOutOfRange, "Offset %d of partition %s is out of range: it holds [%d, %d).",
		offset, p.name, v.LogStart, v.HighWatermark)
}

func (p *Partition) epochView(v *view) epochView {
	inLog := p.allEpochs()
	for len(inLog) > 0 && inLog[len(inLog)-1].Start >= v.LogEnd {
		inLog = inLog[:len(inLog)-1] // about to be truncated
	}
	return epochView{published: v.Epoch, inLog: inLog, cuts: v.cuts, logEnd: v.LogEnd}
}

// OffsetForLeaderEpoch implements the API of this name for a mirror, which needs the same bytes. See epochView.end.
func (p *Partition) OffsetForLeaderEpoch(current, wanted kafka.LeaderEpoch) (kafka.LeaderEpoch, kafka.Offset, error) {
	return p.askEpoch(current, func(v *view) (kafka.LeaderEpoch, kafka.Offset) { return p.epochView(v).end(wanted) })
}

// ConsumerEpochEnd is OffsetForLeaderEpoch for a consumer, which only needs the same records. See epochView.endOfRecords.
func (p *Partition) ConsumerEpochEnd(current, wanted kafka.LeaderEpoch) (kafka.LeaderEpoch, kafka.Offset, error) {
	return p.askEpoch(current, func(v *view) (kafka.LeaderEpoch, kafka.Offset) { return p.endOfRecords(v, wanted) })
}

func (p *Partition) endOfRecords(v *view, wanted kafka.LeaderEpoch) (kafka.LeaderEpoch, kafka.Offset) {
	epochs := p.epochView(v)
	epochs.logEnd = v.during(v.replacing).LogEnd
	return epochs.endOfRecords(wanted, p.now().UnixMilli())
}

// lastEpochEnd returns where the epoch of a reader's last batch ends.
func (p *Partition) lastEpochEnd(r Read, v *view) (kafka.LeaderEpoch, kafka.Offset) {
	switch {
	case !r.Consumer:
		return p.epochView(v).end(r.LastEpoch)
	case r.LastEpoch == v.Epoch:
		// @platformatic/kafka sends the published epoch instead, which a mirror may never get a batch of. Kafka accepts its current epoch too.
		return r.LastEpoch, v.reach()
	}
	return p.endOfRecords(v, r.LastEpoch)
}

func (p *Partition) askEpoch(current kafka.LeaderEpoch, find func(*view) (kafka.LeaderEpoch, kafka.Offset)) (kafka.LeaderEpoch, kafka.Offset, error) {
	v, err := p.view()
	if err == nil {
		err = v.checkEpoch(current, p.name)
	}
	if err != nil {
		return kafka.NoEpoch, kafka.NoOffset, err
	}
	epoch, end := find(&v)
	return epoch, end, nil
}

// OffsetForTime implements ListOffsets for a timestamp, limited by the isolation level.
func (p *Partition) OffsetForTime(ms int64, isolation kafka.Isolation) (commitlog.TimedOffset, error) {
	return p.timed(ms, isolation)
}

// MaxTimestamp implements ListOffsets for the largest timestamp (KIP-734), limited in the same way.
func (p *Partition) MaxTimestamp(isolation kafka.Isolation) (commitlog.TimedOffset, error) {
	return p.timed(Largest, isolation)
}

func (p *Partition) timed(ms int64, isolation kafka.Isolation) (commitlog.TimedOffset, error) {
	none := commitlog.TimedOffset{Offset: kafka.NoOffset, Timestamp: -1, Epoch: kafka.NoEpoch}
	v, err := p.viewOf(true)
	if err != nil {
		return none, err
	}
	if v.replacing != nil {
		return none, kafka.Errorf(kafka.LeaderNotAvailable, "A failback is replacing the records of partition %s. Try again.", p.name)
	}
	found, err := p.search(ms, v.LogStart, v.end(isolation))
	if err != nil {
		return none, p.storageError("search the log by time", err)
	}
	if found.Offset < v.LogStart {
		return none, nil
	}
	if v.FreedTo > 0 && ms != Largest {
		if oldest, _ := p.search(0, v.LogStart, v.end(isolation)); oldest.Offset == found.Offset { // a freed record may be the answer
			return none, ErrFreed
		}
	}
	return found, nil
}
