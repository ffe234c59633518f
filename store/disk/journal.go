package disk

import (
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hawserio/hawser/internal/plant"
)

// roundMost limits the appended bytes that wait for the next round.
const roundMost = 16 << 20

// journal makes the small appends of all files durable with one write and one sync, which is called a round. It is only a shortcut:
// whenever it is full, off or broken, a file syncs itself. See docs/adr/0074-shared-syncs.md.
//
// The order of locks is upkeep, File.syncing, File.mu, mu.
type journal struct {
	root    string
	room    func(n int64) error
	reserve func(n int64) error
	limit   int64 // bytes in the active file at which it is retired

	closing atomic.Bool // close may be waiting for upkeep

	upkeep sync.Mutex   // held while the journal starts, stops or retires a file. It guards the next two fields
	spare  *journalFile // empty, unless its retirement runs or has failed
	closed bool

	mu        sync.Mutex // guards the following fields
	log       *slog.Logger
	timer     *time.Timer  // runs keepUp
	roundOver *sync.Cond   // signals that writing has become false
	active    *journalFile // belongs to the round while writing is set
	used      int64        // its bytes
	writable  bool         // rounds can be written. After a failed one, nobody knows what the file has
	accepting bool         // appends are added too, and not only cancellations
	writing   bool
	next      *round
	frame     []byte // of next
	free      []byte // a buffer for the frame after it
	// holds has every name that a replay might write to.
	holds map[string]hold
}

// round is one write and sync of the journal. Guarded by journal.mu.
type round struct {
	number  uint64
	durable bool
	over    bool
}

// hold says that the journal has bytes of a file.
type hold struct {
	file *File
	last uint64 // the number of the round with its last entry
}

// add copies an append into the next round and returns that. It returns nil if the file must sync itself.
func (j *journal) add(f *File, at int64, p []byte) *round {
	j.mu.Lock()
	defer j.mu.Unlock()
	full := len(j.frame)+len(p) > roundMost || j.used > j.limit+j.limit/8
	if !j.accepting || full || f.node.moved.Load() && !plant.On("journal-follows-old-name") {
		return nil
	}
	if earlier := j.holds[f.name].file; earlier != nil && earlier.inDoubt.Load() {
		return nil // it must keep its hold
	}
	j.holds[f.name] = hold{f, j.next.number}
	j.frame = appendEntry(j.frame, f.name, at, p)
	return j.next
}

// await reports whether a round has become durable. The first caller writes it.
func (j *journal) await(r *round) bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.awaitLocked(r)
}

func (j *journal) awaitLocked(r *round) bool {
	for !r.over {
		switch {
		case j.writing:
			j.roundOver.Wait()
		case j.writable:
			j.writeRound()
		default:
			return false
		}
	}
	return r.durable
}

// takeRound returns the next round with its frame, and begins another one. It needs mu.
func (j *journal) takeRound() (*round, []byte) {
	r, frame := j.next, j.frame
	j.next = &round{number: r.number + 1}
	j.frame = append(j.free[:0], make([]byte, frameHead)...)
	j.free = nil
	return r, frame
}

// writeRound needs mu, and releases it while it waits for the disk.
func (j *journal) writeRound() {
	r, frame := j.takeRound()
	file := j.active
	j.writing = true
	j.mu.Unlock()
	// A full volume ends the appends, but cancellations must go on: the journal cannot be removed while it has the bytes of a failed file.
	var full error
	frame, err := file.write(frame, func(n int64) error {
		full = j.room(n)
		if full != nil {
			return j.reserve(n)
		}
		return nil
	})
	j.mu.Lock()
	j.writing = false
	j.free = frame
	r.over = true
	r.durable = err == nil || plant.On("journal-ignores-failure")
	j.roundOver.Broadcast()
	j.writable = j.writable && err == nil
	if err == nil && j.accepting {
		err = full
	}
	if err != nil {
		j.refuse(err)
	}
	if err != nil || j.used < j.limit && file.end >= j.limit {
		j.timer.Reset(0)
	}
	j.used = file.end
}

// refuse adds no more appends until the journal has started again. It needs mu.
func (j *journal) refuse(why error) {
	j.accepting = false
	j.log.Warn("cannot use the journal, so each partition syncs its own files, which takes more disk writes", "directory", j.root, "error", why)
}

// holders returns the files of those names that the journal has bytes of.
func (j *journal) holders(names []string) (files []*File) {
	j.mu.Lock()
	defer j.mu.Unlock()
	for _, name := range names {
		if h, is := j.holds[name]; is {
			files = append(files, h.file)
		}
	}
	return files
}

// cancel durably ensures that no replay writes to the names of these files.
func (j *journal) cancel(files []*File) error {
	if len(files) == 0 || plant.On("journal-not-canceled") || j.writeCancellations(files) {
		return nil
	}
	j.upkeep.Lock()
	defer j.upkeep.Unlock()
	if j.closed {
		return errClosed
	}
	return j.stop()
}

func (j *journal) writeCancellations(files []*File) bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	if !j.writable {
		return false
	}
	for _, f := range files {
		j.frame = appendEntry(j.frame, f.name, 0, nil)
	}
	// Corruption of the last frame looks like a torn write. It would bring removed records back, so another frame must follow.
	for range 2 {
		if !j.awaitLocked(j.next) {
			return false
		}
	}
	for _, f := range files {
		delete(j.holds, f.name)
	}
	return true
}
