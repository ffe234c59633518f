package object

import (
	"context"
	"errors"

	"github.com/hawserio/hawser/store/object/layout"
)

// errKilled is how a test ends a store's life at once.
var errKilled = errors.New("killed")

// OpenSteps opens a store without background work. The caller runs CloseFlush, CommitFlush and the other steps.
func OpenSteps(ctx context.Context, cfg Config, bucket Bucket, ledger Ledger, random func() string) (*Store, error) {
	cfg.random, cfg.atOnce = random, 1
	cfg.steps = func(s *Store) {
		if s.WriteNote() {
			return
		}
		if upload := s.TakeNote(); upload != nil {
			upload()
			return
		}
		if len(s.queue) == 0 {
			s.CloseFlush()
		}
		s.CommitFlush()
	}
	return Open(ctx, cfg, bucket, ledger)
}

// WriteNote writes a note if one is due.
func (s *Store) WriteNote() (written bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, small := range []bool{true, false} {
		if s.cfg.FastAcks && !written {
			written, _ = s.writeNote(small)
		}
	}
	return written || s.cfg.FastAcks && s.writeNames()
}

// TakeNote makes a note for a bucket and returns its upload, or nil if none is due.
func (s *Store) TakeNote() (upload func()) {
	if !s.cfg.FastAcks {
		return nil
	}
	n, body := s.takeNote(nil)
	if n == nil {
		return nil
	}
	return func() { s.uploadNote(s.notePlace(), n, body) }
}

// ProbeFastBucket lets notes go to the fast bucket if it works.
func (s *Store) ProbeFastBucket(ctx context.Context) { s.reportFastBucket(ctx, s.probeFastBucket(ctx)) }

// CloseFlush uploads the changes.
func (s *Store) CloseFlush() {
	s.mu.Lock()
	empty := len(s.filling.Entries) == 0 && len(s.ended) == 0
	s.mu.Unlock()
	if empty || len(s.queue) == cap(s.queue) || s.life.Err() != nil {
		return
	}
	s.slots <- struct{}{}
	f := s.closeFlush()
	s.upload(f)
	s.queue <- f
}

// CommitFlush commits the oldest flush that was uploaded.
func (s *Store) CommitFlush() {
	if len(s.queue) > 0 {
		s.commit(<-s.queue)
	}
}

// Kill ends the store's life, as kill -9 does.
func (s *Store) Kill() { s.fail(errKilled) }

// Alive reports whether the store still works.
func (s *Store) Alive() bool { return s.life.Err() == nil }

// WriteImage, Merge, Delete and Sweep are the parts of the upkeep.
func (s *Store) WriteImage(ctx context.Context) error { return s.writeImage(ctx) }

// Merge copies the bytes of the given objects into one.
func (s *Store) Merge(ctx context.Context, pick func(*layout.Tree) []layout.ObjectID) error {
	return s.merge(ctx, pick)
}

// Delete deletes the objects that have been unused for long enough.
func (s *Store) Delete(ctx context.Context) error {
	s.forgetUnused()
	return errors.Join(s.deleteWaiting(ctx), s.deleteNotes(ctx, &s.fast.trash, noteDelay), s.deleteNotes(ctx, &s.noting.trash, noteDelay))
}

// Sweep looks for objects that no journal needs.
func (s *Store) Sweep(ctx context.Context) error {
	return errors.Join(s.sweep(ctx), s.sweepFastBucket(ctx))
}

// Block makes all others wait, as a change does, until unblock is called.
func (s *Store) Block() (unblock func()) {
	s.mu.Lock()
	return s.mu.Unlock
}

// Share notes that this life does not need an object any more, but others may.
func (s *Store) Share(key string) { s.upkeep.share(key) }

// Limit sets above which weight objects are sorted, and how many keys a round of a sweep has.
func (c Config) Limit(sortAbove, sweepMost int64) Config {
	c.sortAbove, c.sweepMost = sortAbove, sweepMost
	return c
}

// Sort sorts all objects that are scattered.
func (s *Store) Sort(ctx context.Context, to layout.Level) error {
	s.cfg.sortAbove = 0
	return s.sort(ctx, to)
}
