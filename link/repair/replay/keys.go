package replay

import (
	"hash/maphash"
	"slices"
	"sync"
	"time"

	"github.com/hawserio/hawser/kafka"
)

const (
	// keysMax is how many keys of an origin one reading of the live log looks for. They need 32 MiB.
	keysMax = 2_500_000
	// sieveKept is how long the keys of an interrupted repair wait for its next request.
	sieveKept = 2 * time.Minute
)

var keySeed = maphash.MakeSeed()

// keySet has 62 bits of the hash of each key, and a mark. A map would need four times the memory. Two keys with one hash can only make a
// repair hold a record back.
type keySet struct {
	slots []uint64
	count int
}

const (
	slotMarked = 1 << iota
	slotUsed
)

func hashOf(key []byte) uint64 { return maphash.Bytes(keySeed, key)&^slotMarked | slotUsed }

// slot returns the slot with a hash, or the free one where it belongs.
func (s *keySet) slot(hash uint64) *uint64 {
	mask := uint64(len(s.slots) - 1)
	for i := hash >> 2; ; i++ {
		if slot := &s.slots[i&mask]; *slot == 0 || *slot&^slotMarked == hash {
			return slot
		}
	}
}

func (s *keySet) add(key []byte) {
	if s.count >= len(s.slots)/4*3 {
		old := s.slots
		s.slots = make([]uint64, max(2*len(old), 64))
		for _, one := range old {
			if one != 0 {
				*s.slot(one &^ slotMarked) = one
			}
		}
	}
	hash := hashOf(key)
	if slot := s.slot(hash); *slot == 0 {
		*slot = hash
		s.count++
	}
}

// mark ignores a key that the set lacks.
func (s *keySet) mark(key []byte) {
	if slot := s.slot(hashOf(key)); *slot != 0 {
		*slot |= slotMarked
	}
}

func (s *keySet) marked(key []byte) bool { return s.count > 0 && *s.slot(hashOf(key))&slotMarked != 0 }

func (s *keySet) countMarked() (n int64) {
	for _, slot := range s.slots {
		n += int64(slot & slotMarked)
	}
	return n
}

// sieve has the keys of a range of an origin, and marks those that have newer records in the live log.
type sieve struct {
	of sieveID
	keySet
	from, to kafka.Offset // of the origin; to is exclusive
	full     bool         // it gets no more keys
	// The live log was read up to scanned, and searched for holes up to checked. restated is the end of the old values that a failback has written.
	scanned, checked, restated kafka.Offset
	kept                       kafka.Offset // how far markKept has read the origin
	// newer says that the live log has any newer record. blind says that it may have had some that are gone.
	newer, blind bool
}

// sieveID changes whenever what a sieve has read may be outdated.
type sieveID struct {
	replay            kafka.TopicID
	ageMs, generation int64
	since             kafka.Offset
}

// sieves lets a reading of the live log take longer than one request. If they are lost, it begins again.
type sieves struct {
	mu    sync.Mutex
	list  []*sieve
	timer *time.Timer
}

// take returns the sieve that has an offset of the origin, or nil.
func (c *sieves) take(id sieveID, next kafka.Offset) *sieve {
	c.mu.Lock()
	defer c.mu.Unlock()
	for i, s := range c.list {
		if s.of == id && s.from <= next && next < s.to {
			c.list = slices.Delete(c.list, i, i+1)
			return s
		}
	}
	return nil
}

func (c *sieves) keep(s *sieve) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.list = append(slices.Delete(c.list, 0, max(len(c.list)+1-repairsAtOnce, 0)), s)
	if c.timer != nil {
		c.timer.Stop()
	}
	c.timer = time.AfterFunc(sieveKept, func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.list = nil
	})
}
