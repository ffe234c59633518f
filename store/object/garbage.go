package object

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/store/object/layout"
)

const (
	// sweepEvery is how often the bucket is searched for unused objects that this broker does not know.
	sweepEvery = time.Hour
	// sweepAgain is the pause after a failed search.
	sweepAgain = 30 * time.Second
	// sweepMost is how many keys one round of a search keeps in memory.
	sweepMost  = 250_000
	deleteMost = 10_000
)

// forgetUnused forgets objects that no file needs, neither as committed nor as it is now, and no replay of the journal. Only this life
// can refer to an object that it wrote and never shared: such an object is deleted soon. sweep decides about all others.
func (s *Store) forgetUnused() {
	forgotten := map[string]int64{} // sizes by key
	defer s.cache.forget(forgotten) // after the locks are released
	s.lockKept()
	defer s.keptMu.Unlock()
	unused := s.kept.Unused()
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, id := range unused {
		o := s.live.Object(id)
		if o == nil || o.Live > 0 || s.bodies[id] != nil || !s.isCovered(o.Key) {
			continue
		}
		if o.Shared || layout.LifeOf(o.Key) != s.cfg.Life {
			s.upkeep.share(o.Key)
		} else {
			s.upkeep.drop(o.Key)
		}
		forgotten[o.Key] = o.Size
		s.kept.Forget(id)
		s.live.Forget(id)
	}
}

// share records that this life does not need an object any more, but others may.
func (u *upkeep) share(key string) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.shared == nil {
		u.shared = map[string]bool{}
	}
	u.shared[key] = true
}

// isCovered reports whether the next broker can do without the entries in an object.
func (s *Store) isCovered(key string) bool {
	n, isFlush := layout.FlushNumber(s.cfg.Life, key)
	return !isFlush || n <= s.upkeep.covered.Load()
}

// deleteWaiting deletes the objects whose waiting time is over.
func (s *Store) deleteWaiting(ctx context.Context) error {
	s.upkeep.mu.Lock()
	due := 0
	var keys []string
	for due < len(s.upkeep.waiting) && due < deleteMost && time.Since(s.upkeep.waiting[due].at) >= s.cfg.DeleteDelay {
		keys = append(keys, s.upkeep.waiting[due].key)
		due++
	}
	s.upkeep.mu.Unlock()
	deleted, err := s.deleteEach(ctx, len(keys), func(ctx context.Context, i int) error { return s.bucket.Delete(ctx, keys[i]) })
	s.upkeep.mu.Lock()
	defer s.upkeep.mu.Unlock()
	first := len(keys) // those that are left move up to the later ones
	for i := len(keys) - 1; i >= 0; i-- {
		if !deleted[i] {
			first--
			s.upkeep.waiting[first] = s.upkeep.waiting[i]
		}
	}
	s.upkeep.waiting = s.upkeep.waiting[first:]
	return err
}

// deleteEach deletes n objects in parallel, up to the first error. Each object counts alone. If a few requests fail, a long list would never
// succeed as a whole. Not all services can delete many objects in one request.
func (s *Store) deleteEach(ctx context.Context, n int, remove func(ctx context.Context, i int) error) (deleted []bool, _ error) {
	deleted = make([]bool, n)
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(s.cfg.atOnce)
	for i := range n {
		g.Go(func() error {
			if err := ctx.Err(); err != nil {
				return err
			}
			ctx, cancel := context.WithTimeout(ctx, timeFor(0))
			defer cancel()
			err := remove(ctx, i)
			deleted[i] = err == nil
			return err
		})
	}
	return deleted, g.Wait()
}

func (s *Store) keepDeleting(ctx context.Context) {
	for backoff.Sleep(ctx, s.cfg.UpkeepInterval) {
		s.report(ctx, "delete objects", s.deleteWaiting(ctx))
	}
}

// keepSweeping has a goroutine of its own, because listing a large bucket takes many minutes.
func (s *Store) keepSweeping(ctx context.Context) {
	swept := time.Now()
	first := true     // the first search does not wait for an hour, because the broker may never run that long
	var unswept error // it is reported until a search succeeds, so the next one must not wait for an hour
	for backoff.Sleep(ctx, s.cfg.UpkeepInterval) {
		since := time.Since(swept)
		due := s.upkeep.swept != "" || since >= s.cfg.DeleteDelay && (first || s.sweepIsDue(since))
		if unswept != nil {
			due = since >= sweepAgain
		}
		if due && s.upkeep.hasRoom(s.cfg.sweepMost) {
			unswept = s.sweep(ctx)
			swept, first = time.Now(), false
			s.report(ctx, "look for unused objects", unswept)
		}
	}
}

// hasRoom reports whether fewer than so many objects wait for their deletion.
func (u *upkeep) hasRoom(most int64) bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	return int64(len(u.waiting)) < most
}

// sweepIsDue reports whether to search for unused objects after this time.
func (s *Store) sweepIsDue(since time.Duration) bool {
	s.upkeep.mu.Lock()
	defer s.upkeep.mu.Unlock()
	return since >= sweepEvery || len(s.upkeep.shared) > 0
}

// sweep drops objects that no journal refers to: those of ended lives, and those that this life has shared with others. In a large bucket, each
// call continues with the next keys.
// It first chooses the objects and then reads all journals as they were at one moment. An object that none of them refers to then is
// never used again, because a journal only takes over references from another one that still has them.
func (s *Store) sweep(ctx context.Context) error {
	var keys, shared []string
	var refs layout.References
	var next string
	choose := func() (err error) {
		s.upkeep.mu.Lock()
		shared = slices.AppendSeq(shared, maps.Keys(s.upkeep.shared))
		s.upkeep.mu.Unlock()
		keys, next, err = s.listRound(ctx, s.upkeep.swept)
		return err
	}
	read := func() (err error) {
		refs, err = s.ledger.References(ctx)
		return err
	}
	steps := []func() error{choose, read}
	if plant.On("references-before-list") {
		slices.Reverse(steps)
	}
	for _, step := range steps {
		if err := step(); err != nil {
			return err
		}
	}
	if err := layout.CheckHistory(refs.Streams, keys); err != nil {
		return err
	}
	used, err := s.used(ctx, refs)
	if err != nil {
		return err
	}
	s.View(func(t *layout.Tree) { t.Keys(used) }) // open files may not have a name any more
	unneeded := layout.Unneeded(keys, refs, used)
	s.upkeep.mu.Lock()
	for _, key := range shared {
		if used[key] && layout.LifeOf(key) == s.cfg.Life {
			continue // nobody else checks it during this life
		}
		delete(s.upkeep.shared, key)
		if !used[key] && layout.LifeOf(key) == s.cfg.Life && refs.Alive[s.cfg.Life] { // those of ended lives are in the list already
			unneeded = append(unneeded, key)
		}
	}
	s.upkeep.mu.Unlock()
	s.upkeep.drop(unneeded...)
	s.upkeep.swept = next
	return nil
}

// listRound lists the keys after one, and looks for needed objects that are missing among them. next is the last key if more follow.
func (s *Store) listRound(ctx context.Context, after string) (keys []string, next string, err error) {
	var needed map[string]int64
	s.View(func(t *layout.Tree) { needed = t.Used() })
	objects, err := s.bucket.Page(ctx, after, int(s.cfg.sweepMost))
	if err != nil {
		return nil, "", err
	}
	keys = keysOf(objects)
	if len(keys) == int(s.cfg.sweepMost) {
		// The flushes that show an outdated ledger come last.
		next, err = keys[len(keys)-1], CheckLedger(ctx, s.bucket, s.ledger)
	}
	maps.DeleteFunc(needed, func(key string, _ int64) bool { return key <= after || next != "" && key > next })
	s.findMissing(ctx, needed, keys)
	return keys, next, err
}

// used lists the objects that journals refer to.
func (s *Store) used(ctx context.Context, refs layout.References) (map[string]bool, error) {
	used := map[string]bool{}
	for _, stream := range refs.Names() {
		at := refs.Streams[stream]
		tree, err := s.readTree(ctx, at)
		if err != nil {
			return nil, fmt.Errorf("read the journal of node %s: %w", stream, err)
		}
		tree.Keys(used)
		used[at.Image.Key], used[layout.Twin(at.Image.Key)] = true, true
		for _, ref := range at.Flushes {
			used[ref.Key] = true
		}
	}
	return used, nil
}
