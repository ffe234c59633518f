package layout

import (
	"slices"
	"time"

	"github.com/hawserio/hawser/internal/plant"
)

const (
	// NoteObjectMax limits a note in an object, in bytes.
	NoteObjectMax = 2 << 20
	// objectsMax is notedMax for such notes. Each counts with objectLeast bytes or more, which limits the requests of a takeover too.
	objectsMax  = 64 << 20
	objectLeast = 16 << 10
	// When the budget is used up, notes become objects for a time between these two. The budget saves up for a little longer than the
	// shorter one, so none of it is lost, and the ledger gets a few large notes instead of many small ones.
	divertLeast = 200 * time.Millisecond
	divertMost  = time.Second
	// namesMost limits the names in one note of the ledger.
	namesMost = 64
)

// noteObjects is the state of the notes that go to a bucket, of which the ledger gets only the names.
type noteObjects struct {
	until   map[bool]time.Time // when small queues (true) and large ones return to the ledger
	stored  bytesByFlush
	unnamed []*Note // oldest first
}

// usesObjects is false without a budget, because the ledger may then have no room even for names.
func (qs *Queues) usesObjects() bool { return qs.budget.rate > 0 }

// diverted returns the test for the queues that the ledger does not take now.
func (qs *Queues) diverted(now time.Time) func(*queue) bool {
	return func(q *queue) bool { return q.bytes > NoteMax || now.Before(qs.objects.until[q.isSmall()]) }
}

// WantsObject reports whether TakeObject may have a note.
func (qs *Queues) WantsObject(now time.Time) bool {
	return qs.usesObjects() && slices.ContainsFunc(qs.awaited, qs.diverted(now))
}

// TakeObject returns the next note for a bucket, or nil. Earlier notes of its directories can still be on their way. Uploaded must follow,
// or Written if the upload fails.
func (qs *Queues) TakeObject(now time.Time) *Note {
	if !qs.usesObjects() {
		return nil
	}
	n := qs.collect(min(objectsMax-qs.objects.stored.sum(), NoteObjectMax), qs.diverted(now))
	if n != nil {
		qs.budget.refused = true
		qs.objects.stored[n.Flush] += max(n.Bytes, objectLeast)
		qs.objects.unnamed = append(qs.objects.unnamed, n)
	}
	return n
}

// Uploaded says where a note is.
func (n *Note) Uploaded(bucket string, object Ref) {
	n.name = NoteName{Number: n.Number, Flush: n.Flush, Bucket: bucket, Object: object}
}

// TakeNames returns the uploaded notes whose names can go into the ledger now, in one write. Written must follow for each. It ends the
// notes that would follow a gap, and those that a flush has overtaken.
func (qs *Queues) TakeNames() (ready []*Note) {
	// needed reports whether the changes of a note are missing so far.
	needed := func(n *Note) bool { return n.stage != noteStored && n.Flush > qs.flushed && !slices.Contains(ready, n) }
	lost := func(n *Note) bool { return needed(n) && n.stage == noteFailed }
	qs.objects.unnamed = slices.DeleteFunc(qs.objects.unnamed, func(n *Note) bool {
		if plant.On("name-before-earlier-note") {
			n.follows = nil
		}
		switch {
		case n.stage == noteFailed:
		case !needed(n) || slices.ContainsFunc(n.follows, lost):
			qs.Written(n, false)
		case n.name.Object.Key == "" || slices.ContainsFunc(n.follows, needed) || len(ready) == namesMost:
			return false
		default:
			ready = append(ready, n)
		}
		return true
	})
	return ready
}
