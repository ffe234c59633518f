package object

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"hash/crc32"
	"sync/atomic"
	"time"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/store/object/layout"
)

const (
	// probeAgain is how often a fast bucket that fails is tried, and probeEvery how often one that works. A standby writes no notes, and
	// must not learn of a missing permission during a failover.
	probeAgain = 5 * time.Second
	probeEvery = 10 * time.Minute
)

// FastBuckets finds the buckets that have only notes. The name of a note has the URL of its bucket, so each broker can have another one,
// and readers need no setting.
type FastBuckets struct {
	Cluster string
	URL     string // for the notes of this broker. Without it, they go to the bucket of the store
	// Store is the URL of the store. A restored copy has the ID of its original, and must not delete the original's notes.
	Store string
	// Connect replaces the connection to a cloud, unless it is nil.
	Connect func(url string) (FastBucket, error)
}

func (f FastBuckets) connect(ctx context.Context, url string) (FastBucket, error) {
	if f.Connect != nil {
		return f.Connect(url)
	}
	at, err := ParseLocation(url)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, tryTimeout)
	defer cancel()
	remote, err := Connect(ctx, at)
	if err != nil {
		return nil, err
	}
	return remote.Below(f.Cluster), nil
}

// prefix begins the keys of this store in a fast bucket.
func (f FastBuckets) prefix() string {
	sum := sha256.Sum256([]byte(f.Store))
	return fmt.Sprintf("%s%x/", layout.NotePrefix, sum[:6])
}

// fastBucket is the state of this broker's fast bucket.
type fastBucket struct {
	bucket  atomic.Pointer[FastBucket] // nil until it has passed a probe
	failing atomic.Bool
	trash   noteTrash
}

// working returns the bucket, or nil if notes cannot go there now.
func (f *fastBucket) working() FastBucket {
	if bucket := f.bucket.Load(); bucket != nil && !f.failing.Load() {
		return *bucket
	}
	return nil
}

// notePlace is where a note goes.
type notePlace struct {
	bucket      NoteBucket
	url, prefix string
	pace        time.Duration
	trash       *noteTrash
}

func (s *Store) notePlace() notePlace {
	if bucket := s.fast.working(); bucket != nil {
		return notePlace{bucket, s.cfg.Fast.URL, s.cfg.Fast.prefix(), fastNotePace, &s.fast.trash}
	}
	return notePlace{s.bucket, "", layout.NotePrefix, notePace, &s.noting.trash}
}

// reportFastBucket is not among the Troubles, because the broker works without that bucket.
func (s *Store) reportFastBucket(ctx context.Context, err error) {
	if ctx.Err() != nil {
		return
	}
	failed := s.fast.failing.Swap(err != nil)
	if err != nil && !failed {
		s.cfg.Logger.Warn("the fast bucket fails, so acknowledgements above etcd's budget take longer", "error", err)
	} else if err == nil && failed {
		s.cfg.Logger.Info("the fast bucket works again")
	}
}

// keepFastBucket checks the fast bucket, and deletes what ended lives have left there.
func (s *Store) keepFastBucket(ctx context.Context) {
	var probed time.Time
	for running := true; running; running = backoff.Sleep(ctx, probeAgain) {
		if s.fast.working() != nil && time.Since(probed) < probeEvery {
			continue
		}
		probed = time.Now()
		s.reportFastBucket(ctx, s.probeFastBucket(ctx))
		if err := s.sweepFastBucket(ctx); err != nil && ctx.Err() == nil {
			s.cfg.Logger.Warn("cannot delete unused objects in the fast bucket. hawser tries again", "error", err)
		}
	}
}

// probeFastBucket writes, reads and deletes an object. A bucket that only takes notes would lose their records.
func (s *Store) probeFastBucket(ctx context.Context) (err error) {
	if s.cfg.Fast.URL == "" {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, patience*tryTimeout)
	defer cancel()
	var bucket FastBucket
	if known := s.fast.bucket.Load(); known != nil {
		bucket = *known
	} else if bucket, err = s.cfg.Fast.connect(ctx, s.cfg.Fast.URL); err != nil {
		return fmt.Errorf("connect to the fast bucket: %w", err)
	}
	key := layout.NoteKey(s.cfg.Fast.prefix(), s.cfg.Life, s.cfg.random())
	body := []byte(key)
	if err = bucket.Put(ctx, key, body); err == nil {
		_, err = readPart(ctx, bucket, layout.Ref{Key: key, Len: int64(len(body)), CRC: crc32.Checksum(body, castagnoli)})
		err = errors.Join(err, bucket.Delete(ctx, key))
	}
	if err != nil {
		return fmt.Errorf("check the fast bucket: %w", err)
	}
	s.fast.bucket.Store(&bucket)
	return nil
}

// sweepFastBucket is sweep for the fast bucket.
func (s *Store) sweepFastBucket(ctx context.Context) error {
	bucket := s.fast.working()
	if bucket == nil {
		return nil
	}
	objects, err := bucket.Scan(ctx, s.cfg.Fast.prefix(), int(s.cfg.sweepMost))
	if err != nil || len(objects) == 0 {
		return err
	}
	refs, err := s.ledger.References(ctx)
	if err != nil || !s.cfg.Owns() { // the lives of another ledger would look like ended ones
		return err
	}
	keys := layout.Unneeded(keysOf(objects), refs, nil)
	_, err = s.deleteEach(ctx, len(keys), func(ctx context.Context, i int) error { return bucket.Delete(ctx, keys[i]) })
	return err
}
