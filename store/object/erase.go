package object

import (
	"context"
	"os"
	"path/filepath"
	"time"

	"github.com/hawserio/hawser/store/object/layout"
)

// erasing is the state of the passes that remove deleted bytes from objects that files still need. Only keepUp uses it.
type erasing struct {
	begun time.Time
	left  []layout.ObjectID
}

// erase rewrites the next objects of the current pass, and begins a pass if one is due. The first one is due at the start, because a
// broker may restart more often than Config.EraseEvery.
func (s *Store) erase(ctx context.Context, e *erasing) error {
	if s.cfg.EraseEvery <= 0 {
		return nil
	}
	if len(e.left) == 0 && time.Since(e.begun) >= s.cfg.EraseEvery {
		e.begun = time.Now()
		s.lockKept()
		e.left = s.kept.Impure()
		s.keptMu.Unlock()
		var used map[string]int64
		s.View(func(t *layout.Tree) { used = t.Used() })
		s.cache.keepOnly(used)
	}
	if len(e.left) == 0 {
		return nil
	}
	later := e.left
	err := s.merge(ctx, func(t *layout.Tree) (now []layout.ObjectID) {
		now, later = t.PlanErase(e.left)
		return now
	})
	if err == nil {
		e.left = later
	}
	return err
}

// keepOnly removes the blocks of all other objects: those of other brokers, and those of an earlier run. used has sizes by key.
func (c *cache) keepOnly(used map[string]int64) {
	c.mu.Lock()
	checkOld := len(c.old.sizes) > 0
	var stale []*block
	for id, b := range c.blocks {
		if used[id.key] == 0 && b.place != nil {
			stale = append(stale, b)
		}
	}
	for _, b := range stale {
		c.drop(b)
	}
	c.mu.Unlock()
	if !checkOld {
		return
	}
	needed := map[string]bool{}
	for key, size := range used {
		for n := int64(0); n*blockBytes < size; n++ {
			if id := (blockID{key, n}); c.has(id) {
				needed[id.file()] = true
			}
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for name, size := range c.old.sizes {
		if !needed[name] {
			c.old.take(name)
			c.bytes -= onDisk(size)
			_ = os.Remove(filepath.Join(c.dir, name)) // the next start finds remaining files
		}
	}
}
