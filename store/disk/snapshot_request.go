package disk

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"github.com/hawserio/hawser/internal/backoff"
)

// answerTime is how long a command waits for a snapshot.
const answerTime = 2 * time.Minute

// RequestSnapshot asks the broker that uses a store for a snapshot. It takes space until Close.
func RequestSnapshot(ctx context.Context, root string) (_ *Snapshot, err error) {
	var owner syscall.Stat_t
	if err := syscall.Stat(filepath.Join(root, formatName), &owner); err != nil {
		return nil, fmt.Errorf("%s is not the data directory of a broker, or you may not read it: %w", filepath.Dir(root), err)
	}
	if !isLocked(filepath.Join(root, lockName)) {
		return nil, fmt.Errorf("no broker runs on %s. Start it, or copy the directory while it is stopped", filepath.Dir(root))
	}
	snap := &Snapshot{dir: filepath.Join(root, snapshotsName, rand.Text())}
	if err := snap.ask(int(owner.Uid), int(owner.Gid)); err != nil {
		return nil, fmt.Errorf("ask the broker for a snapshot. Run the command as its user: %w", err)
	}
	if err = snap.await(ctx); err != nil {
		return nil, errors.Join(err, snap.Close())
	}
	return snap, nil
}

// ask locks the request before it gets its name. The broker must own what root creates here.
func (s *Snapshot) ask(user, group int) (err error) {
	if err := os.MkdirAll(filepath.Dir(s.dir), 0o750); err != nil {
		return err
	}
	if s.request, err = LockFile(s.dir + tempSuffix); err != nil {
		return err
	}
	if os.Geteuid() == 0 {
		err = errors.Join(os.Lchown(filepath.Dir(s.dir), user, group), s.request.Chown(user, group))
	}
	if err = errors.Join(err, os.Rename(s.dir+tempSuffix, s.dir+requestSuffix)); err != nil {
		return errors.Join(err, s.Close())
	}
	return nil
}

func (s *Snapshot) await(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, answerTime)
	defer cancel()
	for backoff.Sleep(ctx, lookEvery) {
		text, err := os.ReadFile(filepath.Join(s.dir, contentsName))
		if errors.Is(err, os.ErrNotExist) {
			continue
		}
		if err == nil {
			err = json.Unmarshal(text, s)
		}
		if err == nil && s.Error != "" {
			err = fmt.Errorf("the broker cannot make a snapshot: %s", s.Error)
		}
		return err
	}
	return fmt.Errorf("the broker has made no snapshot. Read its log, and check that it has the version of this command: %w", ctx.Err())
}

// ReadAt fills p with bytes of a file that has a link.
func (s *Snapshot) ReadAt(file SnapshotFile, p []byte, at int64) error {
	f, err := os.Open(filepath.Join(s.dir, filepath.Base(file.Link)))
	if err != nil {
		return err
	}
	_, err = f.ReadAt(p, at)
	return errors.Join(err, f.Close())
}

// Close lets the broker remove the snapshot.
func (s *Snapshot) Close() error { return s.request.Close() }
