package layout

import (
	"slices"
	"time"

	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/kafka"
)

const (
	// NoteMax limits a note, in bytes. A directory with more new bytes waits for the bucket.
	NoteMax = 512 << 10
	// smallQueue is the size up to which queues have notes of their own, so that they never wait behind large ones.
	smallQueue = 8 << 10
	// notedMax limits the notes whose flushes are not committed. They pile up while the bucket is slow, and a takeover reads all of them.
	notedMax = 32 << 20
)

// queue has the changes of one directory that neither a note nor a committed flush has. It is in one unfinished note at most, and a note takes
// all of it. So the stored changes of a directory never have a gap, and notes need no order among themselves.
type queue struct {
	changes []Change
	bytes   int64
	// The next note must wait until a committed flush has this change, because no note has it.
	after        uint64
	noted, taken uint64 // the last change in a finished note, and in any note
	awaited      bool
	writing      bool
}

// Queues decides which changes of a journal go into notes.
type Queues struct {
	queues  map[kafka.PartitionID]*queue
	awaited []*queue // oldest first
	done    uint64   // the last change in a committed flush
	notes   uint64
	stored  map[uint64]int64 // bytes of notes, by the flush that replaces them
	budget  budget
}

// NewQueues returns queues that make no notes until SetRate.
func NewQueues() *Queues {
	return &Queues{queues: map[kafka.PartitionID]*queue{}, stored: map[uint64]int64{}}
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
		if q.bytes > NoteMax {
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

// Await asks for a note with the changes of a directory up to a number. It reports whether that is news.
func (qs *Queues) Await(id kafka.PartitionID, upTo uint64) bool {
	q := qs.queues[id]
	if q == nil || q.awaited || len(q.changes) == 0 || q.changes[0].Number > upTo {
		return false
	}
	q.awaited = true
	qs.awaited = append(qs.awaited, q)
	return true
}

// Take returns the next note of small or of large queues, or nil. If only the budget is missing, wait says for how long.
func (qs *Queues) Take(small bool, now time.Time) (n *Note, wait time.Duration) {
	room := int64(notedMax)
	for _, bytes := range qs.stored {
		room -= bytes
	}
	next := Note{}
	qs.awaited = slices.DeleteFunc(qs.awaited, func(q *queue) bool {
		q.awaited = len(q.changes) > 0
		if !q.awaited {
			return true
		}
		if q.writing || q.after > qs.done || q.bytes <= smallQueue != small || next.Bytes+q.bytes > min(room, NoteMax) || wait > 0 {
			return false
		}
		wait = qs.budget.spend(q.bytes, small, now)
		if wait > 0 {
			return false
		}
		last := q.changes[len(q.changes)-1]
		next.changes, next.queues = append(next.changes, q.changes...), append(next.queues, q)
		next.Bytes, next.Flush = next.Bytes+q.bytes, max(next.Flush, last.Flush)
		q.changes, q.bytes, q.taken, q.writing, q.awaited = nil, 0, last.Number, true, false
		return true
	})
	if len(next.queues) == 0 {
		return nil, wait
	}
	qs.notes++
	next.Number = qs.notes
	qs.stored[next.Flush] += next.Bytes
	return &next, 0
}

// Written ends a note. One that may not have been stored is not sent again: its directories wait for the bucket.
func (qs *Queues) Written(n *Note, stored bool) {
	for _, q := range n.queues {
		q.writing = false
		if stored {
			q.noted = q.taken
		} else if !plant.On("note-after-a-gap") {
			q.after = max(q.after, q.taken)
		}
	}
}

// Committed forgets what a committed flush has. done is its last change.
func (qs *Queues) Committed(flush, done uint64) {
	qs.done = done
	for n := range qs.stored {
		if n <= flush {
			delete(qs.stored, n)
		}
	}
	for id, q := range qs.queues {
		q.changes = slices.DeleteFunc(q.changes, func(c Change) bool {
			if c.Number <= done {
				q.bytes -= c.size()
			}
			return c.Number <= done
		})
		if len(q.changes) == 0 && !q.writing && max(q.after, q.taken) <= done {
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
