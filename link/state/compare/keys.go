package compare

import (
	"crypto/sha256"
	"fmt"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
)

// Keys checks that compaction explains the records which only one side has: each needs a later record of its key (rule X4). Without one, the
// other side has deleted the key. The zero value is ready, and can serve several comparisons of consecutive ranges.
type Keys struct {
	waiting map[keyHash]lone
	onAlone func(Mismatch, batch.Record) // may be nil
}

// lone is the last record of a key, which only one side has.
type lone struct {
	kind   Mismatch
	offset kafka.Offset
}

func hashOf(key []byte) keyHash {
	sum := sha256.Sum256(key)
	return keyHash(sum[:])
}

func (k *Keys) waits() bool { return k != nil && len(k.waiting) > 0 }

func (k *Keys) shared(r batch.Record) {
	if k.waits() && r.Key != nil {
		delete(k.waiting, hashOf(r.Key))
	}
}

func (k *Keys) alone(kind Mismatch, r batch.Record) error {
	if k.onAlone != nil {
		k.onAlone(kind, r)
	}
	switch key := hashOf(r.Key); {
	case r.Key == nil:
	case r.Value == nil: // it has expired on the other side, which must not have a value left
		if k.waiting[key].kind == kind {
			delete(k.waiting, key)
		}
	case len(k.waiting) >= questionsMax:
		return fmt.Errorf("more than %d records of one side wait for a later one of their key", questionsMax)
	case k.waiting == nil:
		k.waiting = map[keyHash]lone{key: {kind, r.Offset}}
	default:
		k.waiting[key] = lone{kind, r.Offset}
	}
	return nil
}

// ReadLater reads what one side has after the compared offsets. Its records explain those of one kind, which that side lacks.
func (k *Keys) ReadLater(kind Mismatch, later Range) error {
	for c := (cursor{Range: later, next: later.From}); k.waits() && (!c.empty() || c.next < c.To); {
		step := c.decode
		if c.empty() {
			step = c.read
		}
		if err := step(); err != nil {
			return err
		}
		for _, r := range c.records {
			if key := hashOf(r.Key); k.waiting[key].kind == kind {
				delete(k.waiting, key)
			}
		}
		c.records = nil
	}
	return nil
}

// Unexplained returns the first record from an offset on that has no later one, and how many there are.
func (k *Keys) Unexplained(from kafka.Offset) (kind Mismatch, first kafka.Offset, n int64) {
	for _, one := range k.waiting {
		if one.offset < from {
			continue
		}
		if n == 0 || one.offset < first {
			kind, first = one.kind, one.offset
		}
		n++
	}
	return kind, first, n
}
