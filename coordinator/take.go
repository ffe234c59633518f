package coordinator

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/partition"
)

// loadAtOnce is how many partitions Load reads in parallel.
const loadAtOnce = 4

// RecordsMax bounds the decompressed records of one stored batch, in bytes.
const RecordsMax = 64 << 20

// Reading is a partition that is being read. Nobody else uses its entries yet.
type Reading[E Item, X any] struct {
	Shard *Shard[E, X]
	Items map[string]E
}

// Entry finds or creates the entry that a record is about.
func (r *Reading[E, X]) Entry(id string) E {
	e, ok := r.Items[id]
	if !ok {
		e = r.Shard.cfg.New(id, r.Shard)
		r.Items[id] = e
	}
	return e
}

// Load takes all partitions. It fails only if ctx ends. Requests for a partition that cannot be read get COORDINATOR_NOT_AVAILABLE until
// Retry has read it.
func (t *Table[E, X]) Load(ctx context.Context) error {
	for i, at := range t.slots() {
		at.shard.CompareAndSwap(nil, t.newShard(int32(i), nil, loading))
	}
	reads, ctx := errgroup.WithContext(ctx)
	reads.SetLimit(loadAtOnce)
	for i := range t.slots() {
		reads.Go(func() error {
			err := t.Take(ctx, int32(i))
			if ctx.Err() != nil || t.Life.Err() != nil {
				return errors.Join(err, ctx.Err(), t.Life.Err())
			}
			return nil
		})
	}
	return reads.Wait()
}

// Take reads partition n and serves its entries. If they are served already, it does nothing. After an error, call it again.
func (t *Table[E, X]) Take(ctx context.Context, n int32) error {
	at := t.slot(n)
	if at == nil {
		return fmt.Errorf("serve %s-%d: %w", t.cfg.Topic, n, kafka.UnknownTopicOrPartition)
	}
	at.moving.Lock()
	defer at.moving.Unlock()
	if err := t.Life.Err(); err != nil {
		return err
	}
	s := at.shard.Load()
	switch {
	case s == nil:
		s = t.newShard(n, nil, loading)
		at.shard.Store(s)
	case s.phase.Load() == ready:
		return nil
	case s.phase.Load() == failed:
		return t.takeAgain(ctx, at, s)
	}
	return t.read(ctx, at, s)
}

// Retry reads the partitions again that could not be read, if another log has replaced the old one. It fails only if ctx ends.
func (t *Table[E, X]) Retry(ctx context.Context) error {
	for i, at := range t.slots() {
		if s := at.shard.Load(); s == nil || s.phase.Load() != failed {
			continue
		}
		if err := t.Take(ctx, int32(i)); ctx.Err() != nil {
			return errors.Join(err, ctx.Err())
		}
	}
	return nil
}

// takeAgain replaces a shard that could not be read, if its partition has another log now.
func (t *Table[E, X]) takeAgain(ctx context.Context, at *slot[E, X], old *Shard[E, X]) error {
	log, err := t.cfg.Open(ctx, old.N)
	if err == nil {
		err = log.Err()
	}
	if err == nil && log == old.log {
		err = kafka.CoordinatorNotAvailable
	}
	if err != nil {
		return fmt.Errorf("read %s-%d again: %w", t.cfg.Topic, old.N, err)
	}
	s := t.newShard(old.N, log, loading)
	at.shard.Store(s)
	old.release()
	if err := t.read(ctx, at, s); err != nil {
		return err
	}
	t.cfg.Logger.Info("the coordinator partition is online again", "topic", t.cfg.Topic, "partition", s.N, "entries", len(s.all()))
	return nil
}

// read loads a shard and serves it.
func (t *Table[E, X]) read(ctx context.Context, at *slot[E, X], s *Shard[E, X]) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(s.Life, cancel)()
	r := &Reading[E, X]{Shard: s, Items: map[string]E{}}
	err := r.all(ctx)
	switch {
	case err != nil && ctx.Err() != nil: // released meanwhile, or the caller has given up
		at.shard.Store(nil)
		s.release()
		return err
	case err != nil:
		t.cfg.Logger.Error("the coordinator partition is offline because it cannot be read. See docs/offline.md",
			"topic", t.cfg.Topic, "partition", s.N, "error", err)
		at.shard.Store(t.newShard(s.N, s.log, failed))
		s.release()
		return err
	}
	s.mu.Lock()
	s.items = r.Items
	s.mu.Unlock()
	for _, id := range slices.Sorted(maps.Keys(r.Items)) {
		e := r.Items[id]
		e.common().Lock()
		t.cfg.Start(e)
		e.common().Unlock()
	}
	s.phase.Store(ready)
	return nil
}

// all replays the partition from its start to its end.
func (r *Reading[E, X]) all(ctx context.Context) error {
	s := r.Shard
	if s.log == nil && !s.cfg.Exists() {
		return nil
	}
	log, err := s.Log(ctx)
	if err != nil {
		return err
	}
	if err := log.Err(); err == nil {
		// The previous coordinator may acknowledge its appended records as soon as they are durable, so they must be read.
		if err := log.WaitSynced(ctx, log.End()); err != nil {
			return fmt.Errorf("load %s-%d: %w", s.cfg.Topic, s.N, err)
		}
	}
	if err := partition.Replay(ctx, log, func(b batch.Batch) error { return s.cfg.Replay(r, b) }); err != nil {
		return fmt.Errorf("load %s-%d: %w", s.cfg.Topic, s.N, err)
	}
	return nil
}

// Release stops serving the entries of partition n. Later requests get NOT_COORDINATOR. When it returns, nothing more is written to the
// partition. Requests that have written before still get their response when the records are durable.
func (t *Table[E, X]) Release(n int32) {
	at := t.slot(n)
	if at == nil {
		return
	}
	if s := at.shard.Load(); s != nil {
		s.end() // ends a Take that is still reading
	}
	at.moving.Lock()
	defer at.moving.Unlock()
	if s := at.shard.Swap(nil); s != nil {
		s.release()
	}
}

func (s *Shard[E, X]) release() {
	s.end()
	s.writing.Lock()
	s.mu.Lock()
	s.phase.Store(released)
	s.mu.Unlock()
	s.writing.Unlock()
	for _, e := range s.all() {
		e.common().Lock()
		if !e.common().Gone {
			e.common().Gone = true
			s.cfg.Stop(e)
		}
		e.common().Unlock()
	}
	s.Work.Wait()
}

// Close releases all partitions for good.
func (t *Table[E, X]) Close() {
	t.end()
	for n := range t.slots() {
		t.Release(int32(n))
	}
}
