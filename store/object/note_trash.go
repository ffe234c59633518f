package object

import (
	"context"
	"slices"
	"time"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/internal/plant"
)

const (
	// noteDelay is how long the object of a note outlasts its flush, for a backup that has just read its name.
	noteDelay = time.Minute
	// replacedMost limits the notes that wait for their deletion. The others stay until this life has ended.
	replacedMost = 250_000
	// leaveTimeout is how long Close deletes notes.
	leaveTimeout = 3 * time.Second
)

// noteObject is the object of a note, which may exist.
type noteObject struct {
	bucket   NoteBucket
	key      string
	flush    uint64
	replaced time.Time
}

// noteTrash has the notes that this life must delete. Each bucket has its own, so that one that fails does not let the other one fill up.
// Store.mu guards it.
type noteTrash struct {
	// uploaded are those whose flushes may not be committed, and replaced the others, oldest first.
	uploaded, replaced []noteObject
}

// take returns the next objects that committed flushes have replaced at least delay ago.
func (t *noteTrash) take(committed uint64, delay time.Duration) []noteObject {
	t.uploaded = slices.DeleteFunc(t.uploaded, func(o noteObject) bool {
		replaced := o.flush <= committed || plant.On("note-deleted-before-flush")
		if replaced && len(t.replaced) < replacedMost {
			o.replaced = time.Now()
			t.replaced = append(t.replaced, o)
		}
		return replaced
	})
	count := 0
	for count < min(len(t.replaced), deleteMost) && time.Since(t.replaced[count].replaced) >= delay {
		count++
	}
	due := t.replaced[:count]
	t.replaced = t.replaced[count:]
	return due
}

func (s *Store) keepDeletingNotes(ctx context.Context, trash *noteTrash) {
	for backoff.Sleep(ctx, s.cfg.UpkeepInterval) {
		if err := s.deleteNotes(ctx, trash, noteDelay); err != nil {
			s.cfg.Logger.Debug("cannot delete notes. hawser tries again", "error", err)
		}
	}
}

// deleteNotes continues as long as some deletions succeed. Hundreds are due in each second, so a pause after each error would not keep up.
func (s *Store) deleteNotes(ctx context.Context, trash *noteTrash, delay time.Duration) error {
	for {
		s.mu.Lock()
		due := trash.take(s.sure, min(delay, s.cfg.DeleteDelay))
		s.mu.Unlock()
		deleted, err := s.deleteEach(ctx, len(due), func(ctx context.Context, i int) error { return due[i].bucket.Delete(ctx, due[i].key) })
		var left []noteObject
		for i, o := range due {
			if !deleted[i] {
				left = append(left, o)
			}
		}
		s.mu.Lock()
		trash.replaced = slices.Insert(trash.replaced, 0, left...)
		s.mu.Unlock()
		if len(left) == len(due) {
			return err
		}
	}
}

// leaveFastBucket deletes the notes of the last minute. No sweep would find them if this broker was the last one with that URL.
func (s *Store) leaveFastBucket() {
	ctx, cancel := context.WithTimeout(context.Background(), leaveTimeout)
	defer cancel()
	if err := s.deleteNotes(ctx, &s.fast.trash, 0); err != nil {
		s.cfg.Logger.Info("some unused objects stay in the fast bucket until this broker starts again", "error", err)
	}
}
