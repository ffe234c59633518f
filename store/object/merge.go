package object

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"sync/atomic"

	"golang.org/x/sync/errgroup"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/internal/parallel"
	"github.com/hawserio/hawser/store/object/layout"
)

// runPlan describes an object that a merge or a sort will write.
type runPlan struct {
	level   layout.Level
	moves   []layout.Move
	size    int64 // 0 if there is nothing to write
	sources map[layout.ObjectID]layout.Object
}

func (s *Store) planRun(level layout.Level, plan func(*layout.Tree) ([]layout.Move, int64)) runPlan {
	s.lockKept()
	defer s.keptMu.Unlock()
	r := runPlan{level: level, sources: map[layout.ObjectID]layout.Object{}}
	r.moves, r.size = plan(s.kept)
	for _, m := range r.moves {
		r.sources[m.From] = *s.kept.Object(m.From)
	}
	return r
}

func (s *Store) planMerge(pick func(*layout.Tree) []layout.ObjectID) runPlan {
	return s.planRun(0, func(t *layout.Tree) ([]layout.Move, int64) {
		if picked := pick(t); picked != nil {
			return t.Copies(picked, 0)
		}
		return nil, 0
	})
}

// merge copies the used bytes of many objects into one. pick selects the objects.
func (s *Store) merge(ctx context.Context, pick func(*layout.Tree) []layout.ObjectID) error {
	if _, durable := s.Changes(); durable < s.upkeep.merged {
		return nil // kept does not have the last merge yet, so the same objects would be copied again
	}
	written, err := s.writeRuns(ctx, 1, func() runPlan { return s.planMerge(pick) })
	if written {
		s.upkeep.merged, _ = s.Changes()
	}
	return err
}

// mergesInRound limits the merges that wait for one commit.
const mergesInRound = 64

// keepMerging pauses after each round, so objects that cannot be replaced yet are not copied without end.
func (s *Store) keepMerging(ctx context.Context) {
	for backoff.Sleep(ctx, s.cfg.UpkeepInterval) && s.giveWay(ctx) == nil {
		s.report(ctx, "merge objects", s.mergeRound(ctx))
	}
}

// mergeRound writes the merges that are due, and those that become due meanwhile.
func (s *Store) mergeRound(ctx context.Context) error {
	var reserved []layout.ObjectID
	defer func() {
		s.lockKept()
		defer s.keptMu.Unlock()
		s.kept.Reserve(reserved, false)
	}()
	written, err := s.writeRuns(ctx, mergesInRound, func() runPlan {
		return s.planMerge(func(t *layout.Tree) []layout.ObjectID {
			picked := t.PlanMerge()
			t.Reserve(picked, true)
			reserved = append(reserved, picked...)
			return picked
		})
	})
	if !written {
		return err
	}
	return cmp.Or(err, s.commitAll(ctx)) // the next plan must see the new places
}

// keepSorting runs once for each level, because a second sort takes as long as dozens of first ones.
func (s *Store) keepSorting(ctx context.Context, to layout.Level) {
	for backoff.Sleep(ctx, s.cfg.UpkeepInterval) && s.giveWay(ctx) == nil {
		s.report(ctx, fmt.Sprintf("sort objects (level %d)", to), s.sort(ctx, to))
	}
}

// sort rewrites objects that have parts of many files, if the tree has too many such parts.
func (s *Store) sort(ctx context.Context, to layout.Level) error {
	s.lockKept()
	plan := s.kept.PlanSort(to, s.cfg.sortAbove)
	s.keptMu.Unlock()
	if plan == nil {
		return nil
	}
	defer func() {
		s.lockKept()
		defer s.keptMu.Unlock()
		s.kept.EndSort(plan)
	}()
	_, err := s.writeRuns(ctx, math.MaxInt, func() runPlan {
		return s.planRun(to, func(t *layout.Tree) ([]layout.Move, int64) { return t.NextRun(plan) })
	})
	return cmp.Or(err, s.commitAll(ctx)) // the next plan must see the new places
}

// writeRuns writes the objects that next plans, until it has no more, or one fails. It writes as many at once as Config.MergeMemory allows.
func (s *Store) writeRuns(ctx context.Context, most int, next func() runPlan) (written bool, _ error) {
	var some atomic.Bool
	g, running := errgroup.WithContext(ctx)
	g.SetLimit(min(uploadsAtOnce, s.cfg.atOnce))
	for range most {
		r := next()
		if r.size == 0 {
			break
		}
		memory := min(r.size, s.cfg.MergeMemory) // a single extent or object can be larger
		if err := s.mergeMemory.Acquire(running, memory); err != nil {
			break
		}
		g.Go(func() error {
			defer s.mergeMemory.Release(memory)
			err := s.writeRun(ctx, r)
			if err == nil {
				some.Store(true)
			}
			return err
		})
	}
	err := cmp.Or(g.Wait(), ctx.Err())
	return some.Load(), err
}

// writeRun uploads an object, and makes the files use it.
func (s *Store) writeRun(ctx context.Context, r runPlan) error {
	body := make([]byte, r.size, r.size+layout.FooterBytes(r.size))
	if err := s.gather(ctx, r.sources, r.moves, body); err != nil {
		return fmt.Errorf("read what is to be merged: %w", err)
	}
	key := r.level.Key(s.cfg.Life, s.cfg.name())
	body = layout.AppendFooter(key, body, r.size)
	if err := s.put(ctx, key, body); err != nil {
		s.upkeep.drop(key) // it may exist
		return err
	}
	layout.SortMoves(r.moves)
	return s.recordMoves(key, int64(len(body)), r.moves)
}

// gather copies the bytes of moves into body. It reads each block once and checks it, because the copy replaces the originals.
func (s *Store) gather(ctx context.Context, sources map[layout.ObjectID]layout.Object, moves []layout.Move, body []byte) error {
	var blocks []blockID
	parts := map[blockID][]layout.Move{}
	for _, m := range moves {
		for n := m.At / blockBytes; n*blockBytes < m.At+m.Len; n++ {
			id := blockID{sources[m.From].Key, n}
			if parts[id] == nil {
				blocks = append(blocks, id)
			}
			parts[id] = append(parts[id], m)
		}
	}
	limit := min(aheadAtOnce, s.cfg.atOnce, 1+int(s.cfg.MergeMemory/(8*blockBytes)))
	return parallel.UntilError(ctx, limit, blocks, func(ctx context.Context, _ int, id blockID) error {
		if err := s.giveWay(ctx); err != nil {
			return err
		}
		content, err := s.cache.readChecked(id, sources[parts[id][0].From].Size)
		if err != nil {
			return err
		}
		start := id.n * blockBytes
		for _, m := range parts[id] {
			from := max(m.At, start)
			copy(body[m.ToAt+from-m.At:m.ToAt+m.Len], content[from-start:])
		}
		return nil
	})
}

// recordMoves adds to the journal that bytes are in a new object.
func (s *Store) recordMoves(key string, size int64, moves []layout.Move) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.failed != nil {
		return s.failed
	}
	id := s.live.NextObject
	moves = s.live.Without(moves, s.handed)
	if len(moves) == 0 {
		s.upkeep.drop(key)
		return nil
	}
	s.live.AddObject(id, key, size)
	for i := range moves {
		moves[i].To = id
	}
	s.filling.add(id, layout.Object{Key: key, Size: size})
	return s.record(&layout.Entry{Op: layout.OpMove, Moves: moves}, nil)
}
