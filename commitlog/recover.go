package commitlog

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/store"
)

const (
	// sector is the number of bytes that a disk writes completely or not at all.
	sector = 512
	// searchWindow is how far above the last valid offset a batch after a damaged region can begin to count as a batch of this log.
	// Record values can contain batches too.
	searchWindow = 1 << 32
)

// corrupt returns an error with the position of the damaged bytes.
func corrupt(base kafka.Offset, position int64, why error) error {
	return fmt.Errorf("%w: %s at %d: %w", ErrCorrupt, logName(base), position, why)
}

// recoverSegment reads a segment that does not match the checkpoint. Segments must come in order.
func (o *opening) recoverSegment(base kafka.Offset, size int64, last bool) error {
	o.recovery.Clean = false
	if err := o.readMark(); err != nil {
		return err
	}
	floor := o.floor(base, size)
	if floor == 0 && (o.torn || o.followsLostEnd(base)) {
		o.torn = true
		o.stale, o.newNames = true, true
		o.recovery.TornBytes += size
		return o.removeSegment(base)
	}
	if size < floor {
		return corrupt(base, size, fmt.Errorf("the file ends here, %d bytes were synced", floor))
	}
	g := newSegment(o.dir, newState(base, 0))
	good, torn, err := o.readSegment(g, size, floor, last)
	if err != nil {
		g.kill()
		return err
	}
	if torn {
		o.torn = true
		o.recovery.TornBytes += size - good
		o.stale, o.newNames = true, true
		if good > 0 {
			g.closeFile() // so that it can be truncated in place
			if err := o.dir.Cut(logName(base), good); err != nil {
				return err
			}
		}
	}
	return o.keep(g, floor, last)
}

// readSegment reads the valid batches. It returns where they end, and whether the write there is torn.
func (o *opening) readSegment(g *segment, size, floor int64, last bool) (good int64, torn bool, err error) {
	f, err := g.acquire()
	if err != nil {
		return 0, false, err
	}
	defer f.release()
	o.resumeFrom(g)
	if size > floor {
		// After a failed write or sync, the system may return bytes that the disk does not have, and report them as synced. So the
		// bytes to check must come from the disk.
		f.Uncache(floor&^(uncachePage-1), size)
	}
	good, why := o.walk(g, f, size)
	if why == nil {
		return good, false, nil
	}
	return good, true, o.judge(g, f, place{good, size, floor}, last, why)
}

// followsLostEnd reports whether a segment without synced bytes does not begin where the one before it ends. A segment is named by
// that end, so the end of the previous segment is lost, or there is a gap that no segment can cover. The segment is then removed.
// This loses no synced byte, because the first sync of a new segment writes a checkpoint with its name, except for the first segment
// of a log.
func (o *opening) followsLostEnd(base kafka.Offset) bool {
	switch {
	case o.damaged:
		return false
	case len(o.segs) == 0:
		return base > o.start // the first batch can begin below the log start
	}
	return o.segs[len(o.segs)-1].next != base
}

func (o *opening) readMark() error {
	if o.mark != nil {
		return nil
	}
	m, err := readMark(o.dir, o.generation)
	if m == nil {
		m = &mark{tail: tail{resume: state{base: -1}}}
	}
	o.mark = m
	return err
}

// floor returns how many bytes of the segment are known to be synced.
func (o *opening) floor(base kafka.Offset, size int64) int64 {
	floor := int64(0)
	switch {
	case base < o.mark.resume.base:
		floor = size
	case base == o.mark.resume.base:
		floor = o.mark.size
	}
	if t := o.ck.tail; t != nil && t.resume.base == base {
		floor = max(floor, t.size)
	}
	return floor
}

// resumeFrom starts with the highest state that has complete index files, otherwise at 0.
func (o *opening) resumeFrom(g *segment) {
	best := state{}
	if o.mark.resume.base == g.base {
		best = o.mark.resume
	}
	if t := o.ck.tail; t != nil && t.resume.base == g.base && t.resume.size > best.size {
		best = t.resume
	}
	g.idx = &index{}
	if best.size == 0 {
		return
	}
	x, err := readIndex(o.dir, g.base, best.sums)
	if err != nil {
		o.recovery.RebuiltFiles = append(o.recovery.RebuiltFiles, indexName(g.base), timeName(g.base))
		return
	}
	g.state, g.flushed, g.idx = best, best, x
}

// walk reads the valid batches after the current state of g and checks their CRC. It returns where and why it stopped. The reason is
// nil at the end of the file.
func (o *opening) walk(g *segment, f store.File, size int64) (good int64, err error) {
	s := scanner{file: f, pos: g.size, end: size, chunk: walkChunk}
	interval := o.spacing()
	epoch := kafka.NoEpoch
	for {
		at := s.pos
		b, n, err := s.next()
		if errors.Is(err, io.EOF) {
			return at, nil
		}
		if err == nil {
			err = follows(&g.state, b, epoch)
		}
		o.recovery.ScannedBytes += n
		if err != nil {
			return at, err
		}
		epoch = b.LeaderEpoch()
		if epoch > o.lastEpoch() {
			o.newEpoch = true
			o.epochs = append(o.epochs[:len(o.epochs):len(o.epochs)], kafka.EpochStart{Epoch: epoch, Start: b.BaseOffset()})
		}
		if g.size == 0 {
			g.created = max(b.MaxTimestamp(), 0)
		}
		g.add(b, n, interval, g.idx)
	}
}

// follows checks whether a batch can follow the batches before it.
func follows(st *state, b batch.Batch, epoch kafka.LeaderEpoch) error {
	if b.BaseOffset() < st.next {
		return fmt.Errorf("batch begins at offset %d, below %d", b.BaseOffset(), st.next)
	}
	if b.LeaderEpoch() < epoch {
		return fmt.Errorf("batch at offset %d has leader epoch %d, below %d", b.BaseOffset(), b.LeaderEpoch(), epoch)
	}
	if !st.fits(b) {
		return fmt.Errorf("batch at offset %d is too far from the segment's base", b.BaseOffset())
	}
	return b.CheckCRC()
}

// place describes where a segment is damaged.
type place struct {
	good  int64 // end of the valid batches
	size  int64 // of the file
	floor int64 // known to be synced
}

// judge decides about a damaged region. It returns nil for a torn write, which can be removed, and otherwise an error that describes
// the corruption.
func (o *opening) judge(g *segment, f store.File, at place, last bool, why error) error {
	if _, ok := errors.AsType[*readError](why); ok {
		return why
	}
	if at.good < at.floor {
		return corrupt(g.base, at.good, fmt.Errorf("%w (synced up to %d)", why, at.floor))
	}
	if o.damaged && !last {
		return corrupt(g.base, at.good, fmt.Errorf("%w, and a later segment follows", why))
	}
	head := headAt(f, at)
	unwritten, err := hasUnwritten(f, at, head, g.next)
	if err != nil {
		return err
	}
	if !unwritten {
		found, err := findBatch(f, at.good+1, at.size, g.next)
		if err != nil {
			return err
		}
		if found >= 0 {
			return corrupt(g.base, at.good, fmt.Errorf("%w, and a whole batch follows at %d", why, found))
		}
	}
	if head != nil && o.recovery.FormerEnd == kafka.NoOffset && head.BaseOffset() >= g.next {
		o.recovery.FormerEnd = head.NextOffset()
	}
	return nil
}

// keep adds a recovered segment to the log, or removes it if it is empty.
func (o *opening) keep(g *segment, floor int64, last bool) error {
	if g.size == 0 {
		g.kill()
		o.newNames = true
		return o.removeSegment(g.base)
	}
	g.syncedSize = min(floor, g.size) // the rest may be only in memory
	if floor == 0 {
		o.newNames = true
	}
	if !last && !o.torn {
		g.addTime(g.idx)
		g.sealed.Store(true)
		o.stale = true
	}
	o.changed = true
	o.segs = append(o.segs, g)
	o.end = max(o.end, g.next)
	return nil
}

// headAt returns the header of the batch where a segment is damaged, or nil if the bytes cannot be a header.
func headAt(f store.File, at place) batch.Batch {
	raw := make([]byte, min(batch.HeaderSize, at.size-at.good))
	if _, err := f.ReadAt(raw, at.good); err != nil && !errors.Is(err, io.EOF) {
		return nil
	}
	head, _, err := batch.Head(raw)
	if err != nil {
		return nil
	}
	return head
}

// hasUnwritten reports whether the damaged batch has blocks that were never written. Unsynced bytes reach the disk in any order,
// sector by sector. Until then, they read as zeros, even if later ones were written. Corruption does not look like that. next is the
// lowest offset that the batch can have.
func hasUnwritten(f store.File, at place, head batch.Batch, next kafka.Offset) (bool, error) {
	extent := int64(2 * sector) // enough to include the sector after a damaged header
	if head != nil {
		whole, _ := batch.SizeOf(head)
		extent = int64(whole)
	}
	s := scanner{file: f, pos: at.good, end: min((at.good+extent+sector-1)/sector*sector, at.size), chunk: walkChunk}
	for s.pos < s.end {
		// In the first sector, check only from the beginning of the batch. The bytes before it were written earlier.
		first := s.pos == at.good
		n := min((s.pos/sector+1)*sector, s.end) - s.pos
		bytesThere, err := s.fill(int(n))
		if err != nil {
			return false, &readError{err}
		}
		block := bytesThere[:n]
		s.pos += n
		enough := n == sector || s.pos == at.size || first && cannotBeZero(n, next)
		if enough && len(bytes.Trim(block, "\x00")) == 0 {
			return true, nil
		}
	}
	return false, nil
}

// cannotBeZero reports whether the first n bytes of a batch with offset next or higher must have a bit set. The first eight bytes
// are its offset.
func cannotBeZero(n int64, next kafka.Offset) bool {
	return n >= batch.PrefixSize || n >= 8 && next > 0 || n < 8 && next >= 1<<(8*(8-n))
}

// findBatch looks in [from, size) for a complete batch that could have been appended after offset next. It returns its position, or
// -1. Its work is limited: if too many candidates must be checked, the region is not the result of a crash, and counts as a match.
func findBatch(f store.File, from, size int64, next kafka.Offset) (int64, error) {
	budget := 4*(size-from) + 64<<20
	s := scanner{file: f, end: size, chunk: walkChunk}
	for s.pos = from; s.pos+batch.HeaderSize <= size; s.pos++ {
		window, err := s.fill(batch.HeaderSize)
		if err != nil {
			return 0, &readError{err}
		}
		// Jump to the next byte that can be a magic value.
		skip := bytes.IndexByte(window[batch.PrefixSize-1:], 2)
		if skip < 0 {
			s.pos += int64(len(window) - batch.PrefixSize)
			continue
		}
		if skip > 0 {
			s.pos += int64(skip) - 1
			continue
		}
		base := kafka.Offset(binary.BigEndian.Uint64(window))
		if base < next || base-next > searchWindow {
			continue
		}
		at := s.pos
		b, n, err := s.next()
		s.pos = at
		if _, ok := errors.AsType[*readError](err); ok {
			return 0, err
		}
		if err != nil {
			continue
		}
		budget -= n
		if budget < 0 || b.CheckCRC() == nil {
			return at, nil
		}
	}
	return -1, nil
}
