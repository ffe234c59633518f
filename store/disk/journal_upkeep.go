package disk

import (
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/hawserio/hawser/internal/plant"
)

const (
	// A file of the journal is retired at journalMost bytes or at this share of the volume, and after upkeepEvery. That costs a sync
	// of every file with bytes in it, and limits the work of a replay.
	journalMost  = 256 << 20
	journalShare = 64
	upkeepEvery  = time.Minute
	// filesAtOnce is how many files are synced in parallel. Rounds wait for the same disk.
	filesAtOnce = 4
	// A retirement leaves the disk to the rounds for restEach after some files, and for restsMost in all.
	restEach, restsMost = 20 * time.Millisecond, 5 * time.Second
)

var errClosed = errors.New("the data directory is closed")

// openJournal replays what a crash has left, and returns a journal that is off until keepUp.
func openJournal(s *Store, format int) (*journal, error) {
	if format == formatJournal && !plant.On("journal-not-replayed") {
		if err := replay(s.root); err != nil {
			return nil, err
		}
	}
	if err := removeJournal(s.root); err != nil {
		return nil, fmt.Errorf("remove the replayed journal: %w", err)
	}
	j := &journal{root: s.root, room: s.Room, reserve: s.RoomInReserve, limit: journalMost, log: slog.New(slog.DiscardHandler),
		next: &round{}, holds: map[string]hold{}}
	if total, _, err := s.space(s.root); err == nil && total > 0 {
		j.limit = min(j.limit, total/journalShare)
	}
	j.roundOver = sync.NewCond(&j.mu)
	j.timer = time.AfterFunc(upkeepEvery, j.keepUp)
	return j, nil
}

// LogTo sets where the store reports failures that no call returns.
func (s *Store) LogTo(log *slog.Logger) {
	s.journal.mu.Lock()
	defer s.journal.mu.Unlock()
	s.journal.log = log
}

// keepUp retires the active file, or starts a journal that is off or has failed.
func (j *journal) keepUp() {
	j.upkeep.Lock()
	defer j.upkeep.Unlock()
	if j.closed {
		return
	}
	j.mu.Lock()
	j.timer.Reset(upkeepEvery)
	step := j.start
	switch {
	case j.accepting:
		step = j.retire
	case j.active != nil:
		step = j.stop // the next call starts it, so a lasting failure makes no busy loop
	}
	j.mu.Unlock()
	if err := step(); err != nil {
		j.mu.Lock()
		defer j.mu.Unlock()
		j.refuse(err)
	}
}

// retire continues in the spare file, and empties the other one when no file needs it any more. It needs upkeep.
func (j *journal) retire() error {
	j.mu.Lock()
	for j.writing {
		j.roundOver.Wait()
	}
	if j.active.size == block && j.spare.size == block {
		j.mu.Unlock()
		return nil
	}
	j.active, j.spare = j.spare, j.active
	j.used = block
	j.free = nil // a burst may have made it large
	first := j.next.number
	j.mu.Unlock()
	if err := j.flushAll(j.hasTime); err != nil {
		return err
	}
	if err := j.spare.renew(j.spare.generation + 2); err != nil {
		return err
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	maps.DeleteFunc(j.holds, func(_ string, h hold) bool { return h.last < first || plant.On("journal-forgets-holds") })
	return nil
}

// hasTime reports whether nobody waits for the end of a retirement.
func (j *journal) hasTime() bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.accepting && j.used < j.limit/2 && !j.closing.Load()
}

// flushAll makes the bytes that the journal has so far durable in their own files.
func (j *journal) flushAll(rests func() bool) error {
	if plant.On("journal-dropped-early") {
		return nil
	}
	j.mu.Lock()
	holds := slices.Collect(maps.Values(j.holds))
	j.mu.Unlock()
	// Files whose writes have begun together share a commit of the file system. More would delay the rounds.
	const together = 16
	var all errgroup.Group
	all.SetLimit(filesAtOnce)
	rest := min(restEach, restsMost/time.Duration(len(holds)/together+1))
	for some := range slices.Chunk(holds, together) {
		for _, h := range some {
			h.file.StartWriteback(0, h.file.Size())
		}
		for _, h := range some {
			all.Go(h.file.flush)
		}
		if len(some) == together && rests() {
			time.Sleep(rest)
		}
	}
	return all.Wait()
}

// start needs upkeep, and a journal that is off.
func (j *journal) start() error {
	if err := removeJournal(j.root); err != nil {
		return err
	}
	if err := j.room(2 * block); err != nil {
		return err
	}
	var files [2]*journalFile
	for i, name := range journalNames {
		f, err := os.OpenFile(filepath.Join(j.root, name), os.O_RDWR|os.O_CREATE|os.O_TRUNC, 0o644)
		if err == nil {
			files[i] = &journalFile{f: f}
			err = files[i].renew(uint64(i))
		}
		if err != nil {
			return errors.Join(err, closeAll(files[:]...))
		}
	}
	err := syncDir(j.root)
	if err == nil {
		err = setFormat(j.root, formatJournal)
	}
	if err != nil {
		return errors.Join(err, closeAll(files[:]...))
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	unwritten, _ := j.takeRound()
	unwritten.over = true
	j.active = files[0]
	j.spare = files[1]
	j.used = block
	j.writable = true
	j.accepting = true
	return nil
}

// stop removes the journal after all files have their bytes. If the sync of one has failed, the journal stays for the next Open, and
// still takes cancellations. It needs upkeep.
func (j *journal) stop() error {
	j.mu.Lock()
	j.accepting = false
	j.mu.Unlock()
	if err := j.flushAll(func() bool { return false }); err != nil {
		return err
	}
	if err := errors.Join(j.closeFiles(), removeJournal(j.root)); err != nil {
		return err
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	clear(j.holds)
	return nil
}

// closeFiles needs upkeep.
func (j *journal) closeFiles() error {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.writable = false
	for j.writing {
		j.roundOver.Wait()
	}
	err := closeAll(j.active, j.spare)
	j.active = nil
	j.spare = nil
	return err
}

// close leaves a directory without a journal, so that all records are in their partitions.
func (j *journal) close() error {
	j.closing.Store(true)
	j.upkeep.Lock()
	defer j.upkeep.Unlock()
	if j.closed {
		return nil
	}
	j.closed = true
	defer j.timer.Stop()
	return errors.Join(j.stop(), j.closeFiles())
}

func closeAll(files ...*journalFile) (err error) {
	for _, jf := range files {
		if jf != nil {
			err = errors.Join(err, jf.f.Close())
		}
	}
	return err
}

// removeJournal changes the format first, so that both files stop counting at the same moment.
func removeJournal(root string) error {
	if !hasJournal(root) {
		return nil
	}
	if err := setFormat(root, formatPlain); err != nil {
		return err
	}
	for _, name := range slices.Backward(journalNames[:]) {
		if err := os.Remove(filepath.Join(root, name)); err != nil && !errors.Is(err, os.ErrNotExist) {
			return err
		}
	}
	return nil
}
