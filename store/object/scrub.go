package object

import (
	"context"
	"errors"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/store"
	"github.com/hawserio/hawser/store/object/layout"
)

const (
	// scrubFirst is how long after a start the first scrub begins, and how long after a failed one the next.
	scrubFirst = 10 * time.Minute
	// scrubAtOnce is how many objects a requested scrub reads in parallel.
	scrubAtOnce = 8
)

// Scrub describes a pass that reads all objects of this broker from the bucket.
type Scrub struct {
	Running, Requested bool
	Begun              time.Time // zero if that has not happened in this life
	Bytes, Checked     int64     // of all objects, and of those that were read
	Unguarded          int       // objects of earlier versions, which have no checksums
	Err                error     // why it has ended early
}

// scrubbing is the state of the scrubs.
type scrubbing struct {
	asked chan struct{}

	mu     sync.Mutex // guards the following fields
	now    Scrub
	cancel context.CancelFunc // ends the running pass
}

func (c *scrubbing) change(do func(*Scrub)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	do(&c.now)
}

// Scrubbed describes the running scrub, or the last one.
func (s *Store) Scrubbed() (now Scrub) {
	s.scrubbing.change(func(c *Scrub) { now = *c })
	return now
}

// StartScrub starts a scrub at full speed in the place of a slow one. It does nothing while a requested one runs.
func (s *Store) StartScrub() {
	s.scrubbing.change(func(now *Scrub) {
		if now.Running && now.Requested {
			return
		}
		if now.Running {
			s.scrubbing.cancel()
		}
		*now = Scrub{Running: true, Requested: true, Begun: time.Now()}
		s.scrubbing.asked <- struct{}{} // the last value was taken before its scrub ended
	})
}

func (s *Store) keepScrubbing(ctx context.Context) {
	for wait := min(scrubFirst, s.cfg.ScrubEvery); ; {
		var due <-chan time.Time
		if s.cfg.ScrubEvery > 0 {
			due = time.After(wait)
		}
		requested := false
		select {
		case <-s.scrubbing.asked:
			requested = true
		case <-due:
		case <-ctx.Done():
			return
		}
		wait = s.cfg.ScrubEvery
		if s.scrubOnce(ctx, requested) != nil {
			wait = min(scrubFirst, wait)
		}
	}
}

func (s *Store) scrubOnce(ctx context.Context, requested bool) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	// A request replaces the state of a slow scrub, which must then leave it alone.
	update := func(do func(*Scrub)) {
		s.scrubbing.change(func(now *Scrub) {
			if now.Running && now.Requested == requested {
				do(now)
			}
		})
	}
	s.scrubbing.change(func(now *Scrub) {
		s.scrubbing.cancel = cancel
		if !now.Running {
			*now = Scrub{Running: true, Begun: time.Now()}
		} else if !requested {
			cancel()
		}
	})
	err := s.scrub(ctx, requested, update)
	if err != nil && ctx.Err() == nil {
		s.cfg.Logger.Warn("a scrub of the bucket has not finished", "error", err)
	}
	update(func(now *Scrub) { now.Running, now.Err = false, err })
	return err
}

// scrub reads each block once. It begins anywhere, so that a broker that restarts often still gets to all objects.
func (s *Store) scrub(ctx context.Context, requested bool, update func(func(*Scrub))) error {
	journals := s.repairJournals(ctx)
	if requested { // a note is replaced before a scrub could read it, so only its bucket is checked
		journals = errors.Join(journals, s.probeFastBucket(ctx))
	}
	var used map[string]int64
	s.View(func(t *layout.Tree) { used = t.Used() })
	keys := slices.Sorted(maps.Keys(used))
	update(func(now *Scrub) {
		for key, size := range used {
			now.Bytes += size
			if !layout.IsGuarded(key) {
				now.Unguarded++
			}
		}
	})
	g, reading := errgroup.WithContext(ctx)
	g.SetLimit(1)
	if requested {
		g.SetLimit(scrubAtOnce)
	}
	first := rand.IntN(len(keys) + 1)
	for _, key := range slices.Concat(keys[first:], keys[:first]) {
		g.Go(func() error {
			err := s.scrubObject(reading, key, used[key], !requested)
			if err == nil {
				update(func(now *Scrub) { now.Checked += used[key] })
			}
			return err
		})
	}
	err := g.Wait()
	s.Repair(ctx)
	return errors.Join(journals, err)
}

// scrubObject reads an object. Damage is no error: the checker records it.
func (s *Store) scrubObject(ctx context.Context, key string, size int64, slowly bool) error {
	for n := int64(0); n*blockBytes < size; n++ {
		if slowly { // a small object costs a request too
			if !backoff.Sleep(ctx, time.Duration(max(min(blockBytes, size), 64<<10))*time.Second/time.Duration(s.cfg.ScrubRate)) {
				return ctx.Err()
			}
		}
		_, err := s.cache.get(ctx, blockID{key, n}, size)
		if d := new(*damage); errors.As(err, d) && (*d).all {
			return nil
		}
		if err != nil && !errors.Is(err, store.ErrLost) {
			return err
		}
	}
	return nil
}

// findMissing reads the objects that a listing of the bucket lacks. used has the sizes of those that were needed before it began.
func (s *Store) findMissing(ctx context.Context, used map[string]int64, listed []string) {
	for _, key := range listed {
		delete(used, key)
	}
	for key, size := range used {
		if _, err := s.cache.get(ctx, blockID{key, 0}, size); err != nil && !errors.Is(err, store.ErrLost) {
			return // the next search finds the others
		}
	}
}
