package object

import (
	"context"
	"hash/crc32"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/internal/parallel"
	"github.com/hawserio/hawser/store/object/layout"
)

const (
	// imageLeast is the minimum size of the entries, in bytes, before an image is written.
	imageLeast = 1 << 20
	// imageEvery is how often an image is written after few changes. Until then, the journal refers to the objects of deleted files.
	imageEvery = 10 * time.Minute
)

// upkeep has the state of background work, and the objects that are not in the trees.
type upkeep struct {
	flushes    atomic.Int64 // since the last image
	entryBytes atomic.Int64
	imaging    sync.Mutex // held while an image is written; guards image
	image      layout.Ref // the last one
	imageBytes atomic.Int64
	covered    atomic.Uint64 // the last flush in it
	merged     uint64        // covers the change of the last merge
	swept      string        // the last key that the running sweep has seen, or ""

	mu      sync.Mutex // guards the following fields
	waiting []dropped
	// shared are objects of this life that it does not need any more, but that other journals may refer to.
	shared  map[string]bool
	trouble map[string]string // what currently fails, and why
}

// dropped is an object that will be deleted.
type dropped struct {
	key string
	at  time.Time
}

// drop deletes objects after a while.
func (u *upkeep) drop(keys ...string) {
	u.mu.Lock()
	defer u.mu.Unlock()
	for _, key := range keys {
		u.waiting = append(u.waiting, dropped{key, time.Now()})
	}
}

// keepUp writes images, erases deleted records and forgets unused objects.
func (s *Store) keepUp(ctx context.Context) {
	imaged := time.Now()
	var erased erasing
	for range backoff.Ticks(ctx, s.cfg.UpkeepInterval) {
		if s.upkeep.flushes.Load() >= s.cfg.ImageFlushes || s.upkeep.entryBytes.Load() >= max(imageLeast, 2*s.upkeep.imageBytes.Load()) ||
			time.Since(imaged) >= imageEvery {
			err := s.writeImage(ctx)
			if err == nil {
				imaged = time.Now()
			}
			s.report(ctx, "write an image of the store", err)
		}
		s.report(ctx, "erase deleted records", s.erase(ctx, &erased))
		s.forgetUnused()
		s.dropSpares()
	}
}

func (s *Store) report(ctx context.Context, what string, err error) {
	if ctx.Err() == nil {
		s.trouble(what, err)
	}
}

// trouble records an error, and logs it if it is new.
func (s *Store) trouble(what string, err error) {
	s.upkeep.mu.Lock()
	defer s.upkeep.mu.Unlock()
	_, failing := s.upkeep.trouble[what]
	if err == nil {
		if failing {
			delete(s.upkeep.trouble, what)
			s.cfg.Logger.Info("the bucket works again", "what", what)
		}
		return
	}
	if s.upkeep.trouble == nil {
		s.upkeep.trouble = map[string]string{}
	}
	s.upkeep.trouble[what] = err.Error()
	if !failing {
		s.cfg.Logger.Error("requests to the bucket or to etcd fail. hawser tries again", "what", what, "error", err)
	}
}

// Troubles lists what currently fails, with the reasons.
func (s *Store) Troubles() []string {
	s.upkeep.mu.Lock()
	defer s.upkeep.mu.Unlock()
	list := s.cache.troubles()
	for what, why := range s.upkeep.trouble {
		list = append(list, what+": "+why)
	}
	if s.cfg.LedgerTroubles != nil {
		list = append(list, s.cfg.LedgerTroubles()...)
	}
	slices.Sort(list)
	return list
}

func (s *Store) putImage(ctx context.Context, n uint64, image []byte) (layout.Ref, error) {
	return s.putTwins(ctx, layout.ImageKey(s.cfg.Life, n, s.cfg.name()), image)
}

// putTwins writes file lists twice. Nothing else says what the other objects hold, so one lost object would lose all their records.
func (s *Store) putTwins(ctx context.Context, key string, lists []byte) (layout.Ref, error) {
	err := parallel.All(s.cfg.atOnce, []string{key, layout.Twin(key)}, func(_ int, key string) error { return s.put(ctx, key, lists) })
	if err != nil {
		s.upkeep.dropTwins(key) // they may exist
		return layout.Ref{}, err
	}
	size := int64(len(lists))
	return layout.Ref{Key: key, Size: size, Len: size, CRC: crc32.Checksum(lists, castagnoli)}, nil
}

// dropTwins drops an image or a handover.
func (u *upkeep) dropTwins(key string) {
	u.drop(key)
	if layout.IsGuarded(key) {
		u.drop(layout.Twin(key))
	}
}

// writeImage stores the committed tree, so that earlier flushes are not needed to read it.
func (s *Store) writeImage(ctx context.Context) error {
	s.upkeep.imaging.Lock()
	defer s.upkeep.imaging.Unlock()
	s.lockKept()
	n := s.keptAt
	if n == s.upkeep.covered.Load() {
		s.keptMu.Unlock()
		return nil
	}
	image := s.kept.Encode()
	flushes, entries := s.upkeep.flushes.Load(), s.upkeep.entryBytes.Load()
	s.keptMu.Unlock()
	ref, err := s.putImage(ctx, n, image)
	if err != nil {
		return err
	}
	err = s.persist("commit an image", 0, func(ctx context.Context) error { return s.ledger.Checkpoint(ctx, s.writer, n, ref) })
	if err != nil {
		return err
	}
	s.upkeep.dropTwins(s.upkeep.image.Key)
	s.upkeep.image = ref
	s.upkeep.imageBytes.Store(ref.Size)
	s.upkeep.covered.Store(n)
	s.upkeep.flushes.Add(-flushes)
	s.upkeep.entryBytes.Add(-entries)
	return nil
}
