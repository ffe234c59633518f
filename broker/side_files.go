package broker

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/store/object"
)

// sideFiles are files in the data directory that a broker with a bucket copies there, so that they survive the loss of its disk.
var sideFiles = []string{"mirrors.journal", "audit.log"}

const (
	// sideInterval is the time between two copies. A lost disk can lose what was written since the last copy.
	sideInterval = 30 * time.Second
	// sideLarge is the size in bytes above which a file is copied less often. sideMost is the maximum size that is copied.
	sideLarge    = 4 << 20
	sideMost     = 256 << 20
	sideSeldom   = 10 * time.Minute
	sideDeadline = time.Minute
	// sideClose limits the last copies during a shutdown.
	sideClose = 10 * time.Second
)

// sideCopies copies the side files of a broker.
type sideCopies struct {
	b      *Broker
	bucket object.Bucket
	copied map[string]fs.FileInfo // their state when they were copied
	at     map[string]time.Time
	broken bool
}

func (s *sideCopies) path(name string) string { return filepath.Join(s.b.cfg.Dir, name) }

// key names the copy of a file. Without an external etcd, a successor can have any node ID, so the key has none.
func (s *sideCopies) key(name string) string {
	if s.b.bucketMeta != nil {
		return sideKey(onlyJournal, name)
	}
	return sideKey(s.b.cfg.NodeID, name)
}

func sideKey(node int32, name string) string { return fmt.Sprintf("local/%d/%s", node, name) }

// keepSideFiles restores missing files from the bucket, and copies them regularly until the broker is closed.
func (b *Broker) keepSideFiles(ctx context.Context, bucket object.Bucket) error {
	s := &sideCopies{b: b, bucket: bucket, copied: map[string]fs.FileInfo{}, at: map[string]time.Time{}}
	for _, name := range sideFiles {
		if err := s.restore(ctx, name); err != nil {
			return fmt.Errorf("get the copy of %s from the bucket: %w", name, err)
		}
	}
	running, stop := context.WithCancel(context.Background())
	done := make(chan struct{})
	go func() {
		defer close(done)
		s.run(running)
	}()
	b.onClose(func() error {
		stop()
		<-done
		ending, cancel := context.WithTimeout(context.Background(), sideClose)
		defer cancel()
		s.copyAll(ending, true)
		return nil
	})
	return nil
}

func (s *sideCopies) restore(ctx context.Context, name string) error {
	if _, err := os.Stat(s.path(name)); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, sideDeadline)
	defer cancel()
	content, err := s.bucket.Get(ctx, s.key(name), 0, sideMost)
	if own := sideKey(s.b.cfg.NodeID, name); errors.Is(err, object.ErrNoObject) && own != s.key(name) {
		content, err = s.bucket.Get(ctx, own, 0, sideMost) // earlier versions always used the node ID
	}
	if errors.Is(err, object.ErrNoObject) {
		return nil
	}
	if err != nil {
		return err
	}
	part := s.path(name) + ".tmp"
	return errors.Join(os.WriteFile(part, content, 0o600), os.Rename(part, s.path(name)))
}

func (s *sideCopies) run(ctx context.Context) {
	for range backoff.Ticks(ctx, sideInterval) {
		s.copyAll(ctx, false)
	}
}

// copyAll copies the files that have changed. At the end, large ones are copied too.
func (s *sideCopies) copyAll(ctx context.Context, atEnd bool) {
	if s.b.meta.Err() != nil {
		return // the copies may belong to a successor
	}
	for _, name := range sideFiles {
		info, err := os.Stat(s.path(name))
		before := s.copied[name]
		switch {
		case err != nil || info.Size() == 0 || info.Size() > sideMost:
			continue
		case before != nil && os.SameFile(before, info) && before.Size() == info.Size() && before.ModTime().Equal(info.ModTime()):
			continue
		case info.Size() > sideLarge && time.Since(s.at[name]) < sideSeldom && !atEnd:
			continue
		}
		err = s.copyOne(ctx, name)
		if err == nil {
			s.copied[name], s.at[name] = info, time.Now()
		} else if !s.broken && ctx.Err() == nil {
			s.b.log.Warn("cannot copy a file to the bucket. If the disk is lost now, its latest content is lost too", "file", name, "error", err)
		}
		s.broken = err != nil
	}
}

func (s *sideCopies) copyOne(ctx context.Context, name string) error {
	content, err := os.ReadFile(s.path(name))
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, sideDeadline)
	defer cancel()
	return s.bucket.Put(ctx, s.key(name), content)
}
