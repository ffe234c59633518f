package disk

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/kafka"
)

// A command asks a running broker for a snapshot with a file that it keeps locked. So the permissions of the data directory decide who gets
// one, and the broker removes it even if the command is killed.
const (
	snapshotsName = "snapshots"
	requestSuffix = ".request"
	contentsName  = "contents.json"
	// lookEvery is how often the broker looks for requests, and the command for the answer.
	lookEvery = 500 * time.Millisecond
	// smallFile is the size up to which a file is copied. That includes the hints, which are overwritten in place.
	smallFile = 4 << 10
)

// Snapshot has the files and the metadata of one moment, as a crash of the process would leave them.
type Snapshot struct {
	Taken   time.Time
	Node    int32
	Records map[string][]byte
	Dirs    []SnapshotDir
	Error   string // why there is none

	dir     string
	request *Lock
}

// SnapshotDir is the directory of a partition.
type SnapshotDir struct {
	ID    kafka.PartitionID
	Files []SnapshotFile
}

// SnapshotFile is a small file with its content, or a larger one with a hard link. Files only grow, so their first bytes stay the same.
type SnapshotFile struct {
	Name    string
	Size    int64
	Content []byte `json:",omitempty"`
	Link    string `json:",omitempty"`
}

func isInSnapshot(path string) bool {
	var info syscall.Stat_t
	return syscall.Stat(path, &info) == nil && info.Nlink > 1
}

// ServeSnapshots makes the snapshots that commands ask for, and removes them afterwards, until ctx ends. records returns the metadata.
func (s *Store) ServeSnapshots(ctx context.Context, node int32, records func() map[string][]byte, log *slog.Logger) {
	root := filepath.Join(s.root, snapshotsName)
	for backoff.Sleep(ctx, lookEvery) {
		entries, _ := os.ReadDir(root) // it exists only after the first request
		for _, entry := range entries {
			dir := filepath.Join(root, strings.TrimSuffix(entry.Name(), requestSuffix))
			_, missing := os.Stat(filepath.Join(dir, contentsName))
			var err error
			switch {
			case strings.HasSuffix(dir, tempSuffix):
			case !isLocked(dir + requestSuffix):
				err = errors.Join(os.RemoveAll(dir), os.RemoveAll(dir+requestSuffix))
			case missing != nil:
				err = s.answer(dir, Snapshot{Node: node}, records)
			}
			if err != nil {
				log.Warn("cannot make or remove a snapshot for a backup", "directory", dir, "error", err)
			}
		}
	}
}

func isLocked(path string) bool {
	f, err := os.Open(path)
	if err != nil {
		return !errors.Is(err, os.ErrNotExist)
	}
	defer f.Close()
	return syscall.Flock(int(f.Fd()), syscall.LOCK_SH|syscall.LOCK_NB) != nil
}

func (s *Store) answer(dir string, snap Snapshot, records func() map[string][]byte) error {
	if err := errors.Join(os.RemoveAll(dir), os.Mkdir(dir, 0o700)); err != nil {
		return err
	}
	if err := s.freeze(dir, &snap, records); err != nil {
		snap = Snapshot{Error: err.Error()}
	}
	text, err := json.Marshal(snap)
	if err != nil {
		return err
	}
	return WriteAtomic(filepath.Join(dir, contentsName), text)
}

// freeze fills a snapshot while no file changes. The metadata can change meanwhile, as it could with a slow disk.
func (s *Store) freeze(into string, snap *Snapshot, records func() map[string][]byte) error {
	s.changing.Lock()
	defer s.changing.Unlock()
	ids, err := s.Partitions()
	if err != nil {
		return err
	}
	for n, id := range ids {
		from, dir := &Dir{s, s.path(id)}, SnapshotDir{ID: id}
		files, err := from.List()
		for i := 0; err == nil && i < len(files); i++ {
			f := SnapshotFile{Name: files[i].Name, Size: files[i].Size}
			if f.Size <= smallFile {
				f.Content, err = from.ReadFile(f.Name)
			} else {
				f.Link = strconv.Itoa(n) + "-" + f.Name
				err = os.Link(from.join(f.Name), filepath.Join(into, f.Link))
			}
			dir.Files = append(dir.Files, f)
		}
		if err != nil {
			return fmt.Errorf("directory %s: %w", id, err)
		}
		snap.Dirs = append(snap.Dirs, dir)
	}
	snap.Taken, snap.Records = time.Now().UTC(), records()
	return nil
}
