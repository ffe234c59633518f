package commitlog_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/hawserio/hawser/commitlog"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/store"
)

// Only a few sealed segments keep their index in memory. Without its index, each fetch would read a segment from its beginning.
func TestClosedSegmentGetsItsIndexBack(t *testing.T) {
	f, _ := inMemory(t)
	dir := &countingDir{Dir: f.dir}
	f.dir = dir
	f.open(commitlog.Config{SegmentBytes: 100_000})
	for len(f.log.Segments()) < 10 {
		f.append(build(f, f.log.EndOffset(), 1, 1, now.UnixMilli(), 1000))
	}
	f.sync()
	for _, s := range f.log.Segments() {
		dir.read.Store(0)
		f.read(s.Next-1, s.Next, 1, true)
		if n := dir.read.Load(); n > 24<<10 {
			t.Errorf("to find offset %d, %d bytes of %d were read", s.Next-1, n, s.Bytes)
		}
	}
}

// watchedDir counts the segments that were opened and not closed. Their reads fail with readErr, if it is set.
type watchedDir struct {
	store.Dir
	open    int
	readErr error
}

func (d *watchedDir) Open(name string) (store.File, error) {
	f, err := d.Dir.Open(name)
	if err != nil || !strings.HasSuffix(name, ".log") {
		return f, err
	}
	d.open++
	return &watchedFile{f, d}, nil
}

type watchedFile struct {
	store.File
	dir *watchedDir
}

func (f *watchedFile) ReadAt(p []byte, at int64) (int, error) {
	if f.dir.readErr != nil {
		return 0, f.dir.readErr
	}
	return f.File.ReadAt(p, at)
}

func (f *watchedFile) Close() error {
	f.dir.open--
	return f.File.Close()
}

// watched returns a closed log of about 20 segments.
func watched(t *testing.T) (*fixture, *watchedDir) {
	f, _ := inMemory(t)
	f.open(small)
	f.fill(140, 1)
	f.ok(f.log.Close())
	dir := &watchedDir{Dir: f.dir}
	f.dir = dir
	return f, dir
}

func unchanged(b batch.Batch, _ bool) (batch.Batch, error) { return b, nil }

func (f *fixture) removeIndexes() {
	f.Helper()
	infos, err := f.dir.List()
	f.ok(err)
	for _, i := range infos {
		if strings.HasSuffix(i.Name, "index") {
			f.ok(f.dir.Remove(i.Name))
		}
	}
}

func TestFewSealedSegmentsStayOpen(t *testing.T) {
	t.Run("after a compaction that changes nothing", func(t *testing.T) {
		f, dir := watched(t)
		f.open(small)
		segments := f.log.Segments()
		for _, s := range segments[:len(segments)-1] {
			r, err := f.log.Rewrite([]kafka.Offset{s.Base}, unchanged)
			f.ok(err)
			f.ok(r.Drop())
		}
		if dir.open > 6 {
			t.Errorf("%d of %d segments are open", dir.open, len(segments))
		}
	})
	t.Run("after their indexes were rebuilt", func(t *testing.T) {
		f, dir := watched(t)
		f.removeIndexes()
		f.open(small)
		if dir.open > 6 {
			t.Errorf("%d of %d segments are open", dir.open, len(f.log.Segments()))
		}
		f.holds(0, f.held...)
	})
}

// For a corrupt log, the user is told to restore or replace the directory, and a mirror is copied again.
func TestStoreThatDoesNotRespondIsNotCorrupt(t *testing.T) {
	f, dir := watched(t)
	wantAway := func(err error) {
		t.Helper()
		if !errors.Is(err, store.ErrAway) || errors.Is(err, commitlog.ErrCorrupt) {
			t.Errorf("got error %v", err)
		}
	}
	f.open(small)
	dir.readErr = store.ErrAway
	_, err := f.log.Rewrite([]kafka.Offset{0}, unchanged)
	wantAway(err)
	f.ok(f.log.Close())
	f.removeIndexes()
	_, _, err = commitlog.Open(dir, small)
	wantAway(err)
}
