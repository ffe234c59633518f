package commitlog

import (
	"errors"
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/store"
)

// errGone means that a segment was removed or replaced after the caller looked it up. Look it up again.
var errGone = errors.New("segment was replaced")

const (
	// maxRelative is the largest offset relative to a segment's base that an index entry can hold.
	maxRelative = 1<<31 - 1
	// maxPosition is the maximum size of a segment, because Kafka's positions are int32.
	maxPosition = 1<<31 - 1
)

// state describes the first size bytes of a segment. Everything except the index sums follows from the batches there, so a scan can
// continue from a stored state.
type state struct {
	base          kafka.Offset
	size          int64
	next          kafka.Offset // exclusive end; base for an empty segment
	maxTime       int64        // Unix ms; -1 while there is none
	maxTimeOffset kafka.Offset // last offset of the first batch that has maxTime
	created       int64        // Unix ms of the first append by the clock of that time
	sinceEntry    int64        // bytes since the last index entry
	lastTime      int64        // timestamp of the last time index entry, -1 if there is none
	sums          indexSums
}

func newState(base kafka.Offset, created int64) state {
	return state{base: base, next: base, maxTime: -1, maxTimeOffset: kafka.NoOffset, created: created, lastTime: -1}
}

// add adds the next batch, which has size bytes even if b is only its header. It adds an entry to x if one is due. The rule and the
// entries are the same as in Kafka (LogSegment.append), unless the spacing grows.
func (s *state) add(b batch.Batch, size int64, interval spacing, x *index) {
	last := b.LastOffset()
	if t := b.MaxTimestamp(); t > s.maxTime {
		s.maxTime, s.maxTimeOffset = t, last
	}
	if s.sinceEntry > interval.at(s.size) {
		x.offsets = append(x.offsets, offsetEntry{uint32(last - s.base), uint32(s.size)})
		s.addTime(x)
		s.sinceEntry = 0
	}
	s.size += size
	s.sinceEntry += size
	s.next = last + 1
}

// addTime adds an entry for the largest timestamp so far, unless the index has one.
func (s *state) addTime(x *index) {
	if s.maxTime > s.lastTime {
		x.times = append(x.times, timeEntry{s.maxTime, uint32(s.maxTimeOffset - s.base)})
		s.lastTime = s.maxTime
	}
}

// fits reports whether the offsets of a batch are close enough to the base offset.
func (s *state) fits(b batch.Batch) bool { return b.LastOffset()-s.base <= maxRelative }

// segment is one .log file and its indexes.
type segment struct {
	base kafka.Offset
	dir  store.Dir // a log that took over another one has files in another directory

	state             // guarded by Log.mu
	appended   int64  // Unix ms of the last append since the log was opened, 0 if none; guarded by Log.mu
	lastHeader []byte // of its last batch in a bucket, nil if unknown; guarded by Log.mu
	syncedSize int64  // bytes that survive a crash; guarded by Log.syncMu
	uncached   int64  // bytes that KeepCached has processed; guarded by Log.syncMu

	sealed  atomic.Bool // accepts no more batches
	durable atomic.Bool // log and index files are also synced, so it can be closed and opened again

	mu      sync.Mutex  // guards what follows
	file    *sharedFile // nil while closed
	idx     *index      // nil while not loaded
	flushed state       // the state up to which the index files have entries, with their sums
	dead    bool        // its name is gone or belongs to another file, so do not open it
	cleaned bool        // the reason: its remaining batches are in a rewritten segment
}

func newSegment(dir store.Dir, st state) *segment {
	return &segment{base: st.base, dir: dir, state: st, syncedSize: st.size, uncached: st.size, flushed: st}
}

func logName(base kafka.Offset) string   { return fileName(base, ".log") }
func indexName(base kafka.Offset) string { return fileName(base, ".index") }
func timeName(base kafka.Offset) string  { return fileName(base, ".timeindex") }

// fileName returns the 20 digits of a base offset with a suffix. fmt takes five times as long, and starts need thousands of names.
func fileName(base kafka.Offset, suffix string) string {
	name := append(make([]byte, 0, 32), "00000000000000000000"...)
	for i := len(name) - 1; base > 0; i-- {
		name[i] = byte('0' + base%10)
		base /= 10
	}
	return string(append(name, suffix...))
}

// sharedFile is a file that is closed when its last user releases it.
type sharedFile struct {
	store.File
	refs atomic.Int32
}

func share(f store.File) *sharedFile {
	s := &sharedFile{File: f}
	s.refs.Store(1)
	return s
}

func (s *sharedFile) retain() { s.refs.Add(1) }

// release closes the file after its last user. An error of Close is ignored, because the writes were synced already or are not
// needed.
func (s *sharedFile) release() {
	if s.refs.Add(-1) == 0 {
		_ = s.File.Close()
	}
}

// acquire returns the file of the segment. The caller must release it.
func (g *segment) acquire() (*sharedFile, error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.acquireLocked()
}

func (g *segment) acquireLocked() (*sharedFile, error) {
	switch {
	case g.cleaned:
		return nil, errCleaned
	case g.dead:
		return nil, errGone
	}
	if g.file == nil {
		f, err := g.dir.Open(logName(g.base))
		if err != nil {
			return nil, fmt.Errorf("open segment %s: %w", logName(g.base), err)
		}
		g.file = share(f)
	}
	g.file.retain()
	return g.file, nil
}

// closeFile releases the file and keeps the index.
func (g *segment) closeFile() {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.file != nil {
		g.file.release()
		g.file = nil
	}
}

// shut releases file and index. They are opened again when they are needed.
func (g *segment) shut() {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.file != nil {
		g.file.release()
	}
	g.file, g.idx = nil, nil
}

// kill closes the segment for good, before its name is removed or reused.
func (g *segment) kill() {
	g.mu.Lock()
	g.dead = true
	g.mu.Unlock()
	g.shut()
}

// view is a segment's file and index at one moment.
type view struct {
	file *sharedFile
	state
	offsets []offsetEntry
	times   []timeEntry
	recent  []offsetEntry
}

// view opens a segment at the state st, which the caller copied under Log.mu. The caller must release view.file.
func (l *Log) view(g *segment, st state) (view, error) {
	g.mu.Lock()
	f, err := g.acquireLocked()
	if err == nil {
		if err = l.loadIndex(g, f, st); err != nil {
			f.release()
		}
	}
	if err != nil {
		g.mu.Unlock()
		return view{}, err
	}
	v := view{file: f, state: st, offsets: g.idx.offsets, times: g.idx.times, recent: g.idx.recent}
	g.mu.Unlock()
	l.opened.touch(g)
	return v, nil
}

// loadIndex reads the index files, or rebuilds the index if they are damaged. It needs g.mu. Only a segment without appends since
// its files were written can have no index in memory.
func (l *Log) loadIndex(g *segment, f store.File, st state) error {
	if g.idx != nil {
		return nil
	}
	if x, err := readIndex(g.dir, g.base, g.flushed.sums); err == nil {
		g.idx = x
		return nil
	}
	again, x, err := l.rescan(f, st)
	if err != nil {
		return fmt.Errorf("rebuild index of %s: %w", logName(g.base), err)
	}
	g.idx = x
	if g.sealed.Load() {
		again.addTime(x)
	} else {
		g.flushed = newState(g.base, st.created) // the next flush writes the files again
	}
	return nil
}

// openList limits how many sealed segments of one log are open. A reader of old data needs one, and ten thousand partitions must
// stay below the limit of open files.
type openList struct {
	mu   sync.Mutex
	segs []*segment // least recently used first
}

const sealedOpenMax = 4

func (o *openList) touch(g *segment) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for i, have := range o.segs {
		if have == g {
			copy(o.segs[i:], o.segs[i+1:])
			o.segs[len(o.segs)-1] = g
			return
		}
	}
	o.segs = append(o.segs, g)
	if len(o.segs) <= sealedOpenMax+1 { // the active segment is in the list but does not count
		return
	}
	for i, have := range o.segs {
		if have.durable.Load() {
			have.shut()
			o.segs = append(o.segs[:i], o.segs[i+1:]...)
			return
		}
	}
}

// drop removes a deleted segment from the list.
func (o *openList) drop(g *segment) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for i, have := range o.segs {
		if have == g {
			o.segs = append(o.segs[:i], o.segs[i+1:]...)
			return
		}
	}
}
