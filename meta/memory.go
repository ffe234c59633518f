package meta

import (
	"context"
	"crypto/rand"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"

	"github.com/hawserio/hawser/kafka"
)

// Memory is metadata without etcd, for tests. It encodes, checks and refuses changes with the code of Meta. It has no goroutines, files or
// connections, so it works with the clock of testing/synctest.
type Memory struct {
	m         *Meta
	writing   sync.Mutex   // held from the comparison of revisions until the new image is visible
	producers atomic.Int64 // the next producer ID
}

// NewMemory returns the metadata of a new cluster.
func NewMemory() (*Memory, error) {
	key := make([]byte, 32)
	_, _ = rand.Read(key) // it never fails
	s, err := newSealer(key, slog.New(slog.DiscardHandler))
	if err != nil {
		return nil, fmt.Errorf("create metadata in memory: %w", err)
	}
	m := &Meta{sealer: s, schema: newSchema(s), watchers: map[chan struct{}]struct{}{}}
	img := emptyImage()
	img.Cluster = Cluster{ID: kafka.NewTopicID().String(), Incarnation: kafka.NewTopicID().String(), ProducerPrefix: drawPrefix(0)}
	m.image.Store(img)
	return &Memory{m: m}, nil
}

// Clone returns a copy, as a snapshot of a disk has it.
func (s *Memory) Clone() *Memory {
	c := &Memory{m: &Meta{sealer: s.m.sealer, schema: s.m.schema, watchers: map[chan struct{}]struct{}{}}}
	c.m.image.Store(s.Image())
	c.producers.Store(s.producers.Load())
	return c
}

// attached is a Memory under a Meta.
type attached struct {
	*Memory
	around func(commit func() error) error
}

// Open returns a Meta with these records, for one process at a time. Each transaction goes through around, which can fail it before or after it
// is stored.
func (s *Memory) Open(cfg Config, around func(commit func() error) error) (*Meta, error) {
	m, err := prepare(cfg)
	if err != nil {
		return nil, fmt.Errorf("open metadata: %w", err)
	}
	m.memory = &attached{s, around}
	m.sealer = s.m.sealer
	m.schema = s.m.schema
	m.image.Store(s.Image())
	m.space.Store(&Space{QuotaBytes: m.cfg.QuotaBytes})
	return m, nil
}

func (m *Meta) commitInMemory(w *write) (revision int64, _ error) {
	if len(w.ops) == 0 {
		return 0, nil
	}
	err := m.memory.around(func() error {
		done, err := m.memory.commit(w)
		m.publish(m.memory.Image())
		if err == nil && !done {
			return ErrConflict
		}
		return err
	})
	return m.Image().Revision, err
}

// Image is Meta.Image.
func (s *Memory) Image() *Image { return s.m.Image() }

// RequireUpgraded always succeeds, because no other broker shares this store.
func (*Memory) RequireUpgraded(context.Context) error { return nil }

// Watch is Meta.Watch.
func (s *Memory) Watch(ctx context.Context, fn func(old, new *Image)) { s.m.Watch(ctx, fn) }

// Update is Meta.Update. Other writers can run while decide does, and then it is called again.
func (s *Memory) Update(ctx context.Context, decide func(*Image) ([]Change, error)) error {
	return s.write(ctx, func(img *Image) (*write, error) {
		changes, err := decide(img)
		if err != nil {
			return nil, err
		}
		if len(changes) > maxChanges {
			return nil, fmt.Errorf("change metadata: the update has %d changes, more than %d", len(changes), maxChanges)
		}
		return s.m.plan(img, changes)
	})
}

// UpdatePartitions is Meta.UpdatePartitions, with one transaction for all topics.
func (s *Memory) UpdatePartitions(ctx context.Context, topics []kafka.TopicID, decide func(*Partitions) (*Partitions, error)) error {
	return s.write(ctx, func(img *Image) (*write, error) {
		parts, err := s.m.planPartitions(img, topics, decide)
		all := &write{ops: map[recordKey]op{}}
		for _, part := range parts {
			for k, o := range part.ops {
				all.put(k, o)
			}
		}
		return all, err
	})
}

// write has no limit on its attempts, because each one that fails means that another writer has succeeded.
func (s *Memory) write(ctx context.Context, plan func(*Image) (*write, error)) error {
	for ctx.Err() == nil {
		w, err := plan(s.Image())
		if err != nil {
			return err
		}
		if done, err := s.commit(w); done || err != nil {
			return err
		}
	}
	return ctx.Err()
}

// commit makes the comparisons that Meta.commit has etcd make. It reports false if one fails.
func (s *Memory) commit(w *write) (done bool, _ error) {
	s.writing.Lock()
	defer s.writing.Unlock()
	img := s.Image()
	for _, rev := range img.revs[kindMirror] {
		if w.mirrorsAt > 0 && rev.revision > w.mirrorsAt {
			return false, nil
		}
	}
	d := newDraft(s.m.schema, img)
	for k, o := range w.ops {
		if img.rev(k) != o.rev {
			return false, nil
		}
		if o.keep {
			continue
		}
		if err := d.apply(record{key: k.path(), value: o.value, revision: img.Revision + 1}); err != nil {
			return false, err
		}
	}
	s.m.publish(&d.img)
	return true, nil
}
