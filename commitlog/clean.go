package commitlog

import (
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/store"
)

// ErrReplaced means that the segments to rewrite are no longer in the log, or cannot be rewritten. Look them up again.
var ErrReplaced = errors.New("segments changed meanwhile")

// errCleaned means that a segment was rewritten after the caller looked it up. Its remaining batches are still in the log.
var errCleaned = fmt.Errorf("%w by its cleaner", errGone)

// cleanedSuffix ends the name of a segment that is being rewritten.
const cleanedSuffix = ".cleaned"

// cleanBuffer is how many bytes of a rewritten segment are written at once.
const cleanBuffer = 1 << 20

func cleanedName(base kafka.Offset) string { return fileName(base, cleanedSuffix) }

// Edit returns what replaces a batch: the batch itself, another one with the same offsets, or nil to remove it. last is set for the
// last batch, which must stay. The batch is valid until Edit returns, and the result is copied.
type Edit func(b batch.Batch, last bool) (batch.Batch, error)

// Rewrite is a new segment that will replace one or more segments.
type Rewrite struct {
	log   *Log
	group []*segment
	st    state
	idx   *index
	// Read and Written are bytes of batches before and after.
	Read, Written int64
	// Changed is false if the new segment is the same as the old one.
	Changed bool

	file store.File
	buf  []byte
}

// Rewrite writes the edited batches of several segments into one new file. The segments are named by their base offsets. They must
// be neighbors, sealed and synced. Nothing changes until Swap. Only one Rewrite can run at a time, but beside all other calls. It
// returns ErrReplaced if there are no such segments, ErrCorrupt if a batch fails its CRC, and errors of edit unchanged.
func (l *Log) Rewrite(bases []kafka.Offset, edit Edit) (*Rewrite, error) {
	r := &Rewrite{log: l}
	l.mu.RLock()
	r.group = l.groupOf(bases)
	var states []state
	for _, g := range r.group {
		states = append(states, g.state)
	}
	l.mu.RUnlock()
	if r.group == nil {
		return nil, ErrReplaced
	}
	name := cleanedName(bases[0])
	if err := l.dir.Remove(name); err != nil {
		return nil, fmt.Errorf("rewrite segments: %w", err)
	}
	file, err := l.dir.Create(name)
	if err != nil {
		return nil, fmt.Errorf("rewrite segments: %w", err)
	}
	r.file, r.idx = file, &index{}
	r.st = newState(bases[0], states[len(states)-1].created)
	r.Changed = len(r.group) > 1
	for i, st := range states {
		if err := r.copy(r.group[i], st, i == len(states)-1, edit); err != nil {
			return nil, errors.Join(err, r.drop())
		}
	}
	if err := r.finish(states[len(states)-1].next); err != nil {
		return nil, errors.Join(fmt.Errorf("rewrite segments: %w", err), r.drop())
	}
	return r, nil
}

// groupOf finds the segments. It returns nil if they are not neighbors, or not sealed and durable. It needs mu.
func (l *Log) groupOf(bases []kafka.Offset) []*segment {
	i := slices.IndexFunc(l.segs, func(g *segment) bool { return len(bases) > 0 && g.base == bases[0] })
	if i < 0 || i+len(bases) > len(l.segs) || l.closed {
		return nil
	}
	group := l.segs[i : i+len(bases) : i+len(bases)]
	for k, g := range group {
		if g.base != bases[k] || !g.durable.Load() {
			return nil
		}
	}
	return group
}

// copy writes the edited batches of one segment.
func (r *Rewrite) copy(g *segment, st state, lastSegment bool, edit Edit) error {
	f, err := g.acquire()
	if errors.Is(err, errGone) {
		return ErrReplaced
	}
	if err != nil {
		return err
	}
	defer f.release()
	r.log.opened.touch(g) // so that it is closed again if it is not replaced
	s := scanner{file: f, end: st.size, chunk: walkChunk}
	for {
		at := s.pos
		b, n, err := s.next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if _, ok := errors.AsType[*readError](err); ok {
			return fmt.Errorf("rewrite segment %s: %w", logName(g.base), err)
		}
		if err == nil {
			err = b.CheckCRC()
		}
		if err != nil {
			return corrupt(g.base, at, err)
		}
		r.Read += n
		out, err := edit(b, lastSegment && s.pos == st.size)
		if err != nil {
			return err
		}
		if len(out) != len(b) || out.CRC() != b.CRC() {
			r.Changed = true
		}
		if len(out) == 0 {
			continue
		}
		if err := r.write(out); err != nil {
			return fmt.Errorf("rewrite segments: %w", err)
		}
	}
}

func (r *Rewrite) write(b batch.Batch) error {
	size := int64(len(b))
	if !r.st.fits(b) || r.st.size+size > maxPosition || b.BaseOffset() < r.st.next {
		return fmt.Errorf("batch at offset %d does not fit the segment %s", b.BaseOffset(), logName(r.st.base))
	}
	r.st.add(b, size, r.log.spacing(), r.idx)
	r.Written += size
	r.buf = append(r.buf, b...)
	if len(r.buf) < cleanBuffer {
		return nil
	}
	return r.flush()
}

func (r *Rewrite) flush() error {
	// On a full volume, the writes of other partitions and of the metadata would fail too.
	if dir, is := r.log.dir.(store.CopyRoomer); is {
		if err := dir.RoomForCopy(int64(len(r.buf))); err != nil {
			return err
		}
	}
	err := r.file.Append(r.buf)
	r.file.StartWriteback(r.file.Size()-int64(len(r.buf)), r.file.Size())
	r.buf = r.buf[:0]
	return err
}

// finish makes the new file durable.
func (r *Rewrite) finish(next kafka.Offset) error {
	if err := r.flush(); err != nil {
		return err
	}
	r.buf = nil
	if r.st.next != next {
		return fmt.Errorf("the rewritten segment ends at %d, not at %d", r.st.next, next)
	}
	r.st.addTime(r.idx)
	r.st.sums = r.idx.sums()
	err := r.file.Sync()
	err = errors.Join(err, r.file.Close())
	r.file = nil
	if err != nil {
		return err
	}
	return r.log.dir.SyncDir()
}

// Drop removes the new file. Do not call it after Swap.
func (r *Rewrite) Drop() error {
	if err := r.drop(); err != nil {
		return fmt.Errorf("drop rewritten segment: %w", err)
	}
	return nil
}

func (r *Rewrite) drop() error {
	var err error
	if r.file != nil {
		err = r.file.Close()
		r.file = nil
	}
	return errors.Join(err, r.log.dir.Remove(cleanedName(r.st.base)))
}

// Swap replaces the old segments by the new one, durably. After a crash, the log has either the old ones or the new one. Readers
// with a Slice keep their bytes. It returns ErrReplaced, and changes nothing, if the old segments were truncated or removed. Other
// errors wrap store.ErrFailed, and the log is then read-only.
func (r *Rewrite) Swap() error {
	l := r.log
	l.syncMu.Lock()
	defer l.syncMu.Unlock()
	l.mu.RLock()
	err := l.usable()
	at := slices.Index(l.segs, r.group[0])
	if at < 0 || at+len(r.group) > len(l.segs) || !slices.Equal(l.segs[at:at+len(r.group)], r.group) {
		err = errors.Join(err, ErrReplaced)
	}
	segs := l.segs
	l.mu.RUnlock()
	if err != nil {
		return errors.Join(fmt.Errorf("swap segments: %w", err), r.drop())
	}
	if err := r.swap(segs, at); err != nil {
		return fmt.Errorf("swap segments: %w", l.fail(err))
	}
	return nil
}

// swap needs syncMu. The checkpoint with the new segment decides. Before it, the new file is temporary. After it, the next Open
// finishes the remaining steps.
func (r *Rewrite) swap(segs []*segment, at int) error {
	l := r.log
	g := newSegment(l.dir, r.st)
	g.sealed.Store(true)
	g.durable.Store(true)
	replaced := func(segs []*segment) []*segment {
		return slices.Concat(segs[:at], []*segment{g}, segs[at+len(r.group):])
	}
	l.generation++ // an old mark may claim more bytes for the same name
	c := l.snapshotOf(replaced(segs))
	c.pending, c.truncBase, c.truncSize = pendingSwap, r.st.base, r.st.size
	if err := l.writeCheckpoint(c); err != nil {
		return err
	}
	// No reader may open the name until it belongs to the new file.
	g.mu.Lock()
	err := r.swapFiles(g, replaced)
	g.mu.Unlock()
	if err != nil {
		return err
	}
	c = l.snapshotOf(replaced(segs))
	if err := l.writeCheckpoint(c); err != nil {
		return err
	}
	return l.dir.Settle()
}

func (r *Rewrite) swapFiles(g *segment, replaced func([]*segment) []*segment) error {
	l := r.log
	l.mu.Lock()
	l.segs = replaced(l.segs) // appends may have added segments
	l.changed = true
	l.mu.Unlock()
	for _, old := range r.group {
		old.replace()
		l.opened.drop(old)
	}
	if err := l.dir.Rename(cleanedName(g.base), logName(g.base)); err != nil {
		return err
	}
	if err := l.finishSwap(g.base, basesOf(r.group)); err != nil {
		return err
	}
	if _, err := l.writeIndex(g.base, indexSums{}, *r.idx, durable); err != nil {
		return err
	}
	return l.dir.SyncDir()
}

// finishSwap removes the old files after the new file has its final name, including the old indexes with that name. It can run again
// at any time.
func (l *Log) finishSwap(named kafka.Offset, old []kafka.Offset) error {
	// The new name must be durable before the last old file is removed.
	err := l.dir.SyncDir()
	if err != nil {
		return err
	}
	for _, base := range slices.Backward(old) {
		if base == named {
			err = errors.Join(l.dir.Remove(indexName(base)), l.dir.Remove(timeName(base)))
		} else {
			err = l.removeSegment(base)
		}
		if err != nil {
			return err
		}
	}
	return l.dir.SyncDir()
}

func basesOf(segs []*segment) []kafka.Offset {
	bases := make([]kafka.Offset, len(segs))
	for i, g := range segs {
		bases[i] = g.base
	}
	return bases
}

// sums returns the checksums of index files with all entries.
func (x *index) sums() indexSums {
	return indexSums{
		offsets: uint32(len(x.offsets)), offsetsCRC: crc32.Checksum(encodeOffsets(nil, x.offsets), castagnoli),
		times: uint32(len(x.times)), timesCRC: crc32.Checksum(encodeTimes(nil, x.times), castagnoli),
	}
}

// replace closes the segment for good, because its rewritten version replaces it.
func (g *segment) replace() {
	g.mu.Lock()
	g.cleaned = true
	g.mu.Unlock()
	g.kill()
}

// finishRewrite finishes a swap that a crash interrupted. Otherwise, it removes files that were never swapped in.
func (o *opening) finishRewrite() error {
	if o.ck.pending != pendingSwap {
		return nil
	}
	i := slices.IndexFunc(o.ck.sealed, func(s state) bool { return s.base == o.ck.truncBase })
	if i < 0 {
		return fmt.Errorf("%w: the rewritten segment %s is not listed", ErrCorrupt, logName(o.ck.truncBase))
	}
	st := o.ck.sealed[i]
	var old []kafka.Offset
	for _, base := range o.bases {
		if base == st.base || base > st.base && base < st.next {
			old = append(old, base)
		}
	}
	err := o.dir.Rename(cleanedName(st.base), logName(st.base))
	if err != nil && !errors.Is(err, store.ErrNotExist) { // it was renamed before the crash
		return err
	}
	if err := o.finishSwap(st.base, old); err != nil {
		return err
	}
	o.stale, o.newNames = true, true
	o.ck.pending = pendingNone
	return o.list()
}

// removeRewrites removes files of an interrupted rewrite. With a damaged checkpoint they stay, because they may have the only copy
// of a segment.
func (o *opening) removeRewrites() error {
	if o.damaged {
		return nil
	}
	for name := range o.files {
		if _, ok := parseName(name, cleanedSuffix); !ok {
			continue
		}
		if err := o.dir.Remove(name); err != nil {
			return err
		}
		o.newNames = true
	}
	return nil
}
