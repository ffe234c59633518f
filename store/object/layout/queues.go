package layout

import (
	"maps"
	"slices"
	"time"

	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/kafka"
)

const (
	// NoteMax limits a note in the ledger, in bytes. A larger change waits for its flush.
	NoteMax = 512 << 10
	// smallQueue is the size up to which queues have notes of their own, so that they never wait behind large ones.
	smallQueue = 8 << 10
	// notedMax limits the notes whose flushes are not committed. They pile up while the bucket is slow, and a takeover reads all of them.
	notedMax = 32 << 20
)

// queue has the changes of one directory that neither a note nor a committed flush has. A note takes all of it, and gets into the ledger
// only after or with the notes before it. So the stored changes of a directory never have a gap.
type queue struct {
	changes []Change
	bytes   int64
	// The next note must wait until a committed flush has this change, because no note has it.
	after        uint64
	noted, taken uint64 // the last change in a stored note, and in any note
	awaited      bool
	wasSmall     bool  // at the last Await
	writing      *Note // its last note, until that has ended
}

func (q *queue) isSmall() bool { return q.bytes <= smallQueue }

// Queues decides which changes of a journal go into notes.
type Queues struct {
	queues  map[kafka.PartitionID]*queue
	awaited []*queue // oldest first
	flushed uint64   // the last committed flush
	done    uint64   // its last change
	notes   uint64
	stored  bytesByFlush // in the ledger
	budget  budget
	objects noteObjects
}

// bytesByFlush has the sizes of notes, by the flush that replaces them.
type bytesByFlush map[uint64]int64

func (b bytesByFlush) sum() (sum int64) {
	for _, bytes := range b {
		sum += bytes
	}
	return sum
}

func (b bytesByFlush) forget(upTo uint64) {
	maps.DeleteFunc(b, func(flush uint64, _ int64) bool { return flush <= upTo })
}

// NewQueues returns queues that make no notes until SetRate.
func NewQueues() *Queues {
	return &Queues{queues: map[kafka.PartitionID]*queue{}, stored: bytesByFlush{}, objects: noteObjects{stored: bytesByFlush{}, until: map[bool]time.Time{}}}
}

func (qs *Queues) queue(id kafka.PartitionID) *queue {
	if qs.queues[id] == nil {
		qs.queues[id] = &queue{}
	}
	return qs.queues[id]
}

// skip leaves all changes up to a number to the bucket.
func (q *queue) skip(upTo uint64) {
	q.changes, q.bytes = nil, 0
	if !plant.On("note-after-a-gap") {
		q.after = upTo
	}
}

// Add must get each change of the journal, in order.
func (qs *Queues) Add(c Change) {
	switch c.Entry.Op {
	case OpMove: // without it, the bytes are still in their old places
	case OpAdopt:
		for _, adopted := range c.Entry.Listings {
			qs.queue(adopted.Dir).skip(c.Number)
		}
	default:
		q := qs.queue(c.Entry.Dir)
		q.changes, q.bytes = append(q.changes, c), q.bytes+c.size()
		if c.size() > NoteMax || q.bytes > NoteObjectMax {
			q.skip(c.Number)
		}
	}
}

// Durable returns the number up to which the changes of a directory are durable.
func (qs *Queues) Durable(id kafka.PartitionID) uint64 {
	if q := qs.queues[id]; q != nil {
		return max(qs.done, q.noted)
	}
	return qs.done
}

// Await asks for a note with the changes of a directory up to a number. It reports whether that is news. So is a queue that is no
// longer small, because other writers take it then.
func (qs *Queues) Await(id kafka.PartitionID, upTo uint64) bool {
	q := qs.queues[id]
	if q == nil || len(q.changes) == 0 || q.changes[0].Number > upTo {
		return false
	}
	grown := q.wasSmall && !q.isSmall()
	q.wasSmall = q.isSmall()
	if q.awaited {
		return grown
	}
	q.awaited = true
	qs.awaited = append(qs.awaited, q)
	return true
}

// Take returns the next note for the ledger, of small or of large queues, or nil. If only the budget is missing, wait says for how long.
func (qs *Queues) Take(small bool, now time.Time) (n *Note, wait time.Duration) {
	if until := qs.objects.until[small]; now.Before(until) {
		return nil, until.Sub(now)
	}
	n = qs.collect(min(notedMax-qs.stored.sum(), NoteMax), func(q *queue) bool {
		if q.writing != nil || q.isSmall() != small || wait > 0 {
			return false
		}
		wait = qs.budget.spend(q.bytes, small, now)
		return wait == 0
	})
	if wait > 0 && qs.usesObjects() {
		qs.objects.until[small] = now.Add(min(max(wait, divertLeast), divertMost))
	}
	if n == nil {
		return nil, wait
	}
	qs.stored[n.Flush] += n.Bytes
	return n, 0
}

// collect makes a note of at most so many bytes from the awaited queues that it accepts, or returns nil.
func (qs *Queues) collect(most int64, accepts func(*queue) bool) *Note {
	n := &Note{}
	qs.awaited = slices.DeleteFunc(qs.awaited, func(q *queue) bool {
		if len(q.changes) > 0 && q.after <= qs.done && n.Bytes+q.bytes <= most && accepts(q) {
			n.take(q)
		}
		q.awaited = len(q.changes) > 0
		return !q.awaited
	})
	if len(n.parts) == 0 {
		return nil
	}
	qs.notes++
	n.Number = qs.notes
	return n
}

// take moves the changes of a queue into the note.
func (n *Note) take(q *queue) {
	last := q.changes[len(q.changes)-1]
	n.changes = append(n.changes, q.changes...)
	n.parts = append(n.parts, notePart{q, last.Number})
	n.Bytes += q.bytes
	n.Flush = max(n.Flush, last.Flush)
	if q.writing != nil && !slices.Contains(n.follows, q.writing) {
		n.follows = append(n.follows, q.writing)
	}
	q.changes = nil
	q.bytes = 0
	q.taken = last.Number
	q.writing = n
}

// Written ends a note. One that may not have been stored is not sent again: its directories wait for their flush.
func (qs *Queues) Written(n *Note, stored bool) {
	for _, part := range n.parts {
		q := part.queue
		if q.writing == n {
			q.writing = nil
		}
		if stored {
			q.noted = max(q.noted, part.last)
		} else if !plant.On("note-after-a-gap") {
			q.after = max(q.after, part.last)
		}
	}
	n.follows = nil // otherwise, a busy directory would keep all its notes in memory
	n.stage = noteFailed
	if stored {
		n.stage = noteStored
	}
}

// Committed forgets what a committed flush has. done is its last change.
func (qs *Queues) Committed(flush, done uint64) {
	qs.done = done
	qs.flushed = flush
	qs.stored.forget(flush)
	qs.objects.stored.forget(flush)
	for id, q := range qs.queues {
		q.changes = slices.DeleteFunc(q.changes, func(c Change) bool {
			if c.Number <= done {
				q.bytes -= c.size()
			}
			return c.Number <= done
		})
		if q.taken <= done {
			q.writing = nil // a note that hangs must not hold up the next one
		}
		if len(q.changes) == 0 && max(q.after, q.taken) <= done {
			delete(qs.queues, id)
		}
	}
}

// SetRate sets the bytes per second that notes may have from now on.
func (qs *Queues) SetRate(rate int64, now time.Time) { qs.budget.setRate(rate, now) }

// Demand returns the bytes that were noted since the last call, and whether there would have been more at a higher rate.
func (qs *Queues) Demand() (spent int64, more bool) {
	b := &qs.budget
	spent, more, b.spent, b.refused = b.spent, b.refused, 0, false
	return spent, more
}
