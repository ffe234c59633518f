package object

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/store"
	"github.com/hawserio/hawser/store/object/layout"
)

const (
	// tryTimeout limits one request to the bucket or the ledger, without the time to transfer its bytes. If a connection is lost
	// without an error, recovery takes this much longer.
	tryTimeout = 10 * time.Second
	// slowestBytes is the minimum speed of a connection in bytes per second.
	slowestBytes = 512 << 10
	// hedgeAfter is how long an upload may take at least before the same bytes are sent a second time beside it, and hedgeFactor how many times
	// as long as usual. On a bucket that is merely slow, second uploads would make it slower.
	hedgeAfter  = 3 * time.Second
	hedgeFactor = 4
	// retryFirst and retryLast limit the pause between two attempts.
	retryFirst = 50 * time.Millisecond
	retryLast  = 5 * time.Second
)

// closeFlushes closes the current flush when it is due and starts its upload.
func (s *Store) closeFlushes() {
	defer close(s.queue)
	timer := time.NewTimer(time.Hour)
	defer timer.Stop()
	var closed time.Time // the time of the last one
	for s.life.Err() == nil {
		wait := s.due(closed)
		if wait == 0 {
			select {
			case s.slots <- struct{}{}:
			case <-s.life.Done():
				return
			}
			closed = time.Now()
			f := s.closeFlush()
			go s.upload(f)
			s.queue <- f
			continue
		}
		if wait < 0 {
			wait = time.Hour
		}
		timer.Reset(wait)
		select {
		case <-timer.C:
		case <-s.wake:
		case <-s.life.Done():
		}
	}
}

// due returns how long the current flush can wait. The result is negative while there are no changes.
func (s *Store) due(closed time.Time) time.Duration {
	s.mu.RLock()
	defer s.mu.RUnlock()
	if len(s.ended) > 0 {
		return 0
	}
	f := s.filling
	now := layout.Filling{Bytes: int64(len(f.body)), Changes: len(f.Entries), Awaited: f.awaited || s.closing, AfterFull: f.afterFull,
		ForClient: f.forClient || s.closing || s.hurried.Load() > 0, Backlog: f.warmth.cold > int64(len(f.body))/2, Since: time.Since(closed)}
	if now.Changes > 0 {
		now.Age, now.Quiet = time.Since(f.first), time.Since(f.latest)
	}
	if s.sure == s.number {
		now.Alone = time.Since(s.sureSince)
	}
	if s.pending.Bytes() >= s.cfg.Memory/2 {
		now.Bytes = max(now.Bytes, s.cfg.Bytes) // writers may be waiting
	}
	return s.currentPace().Due(now)
}

// endFlush starts a new flush. It never waits for an upload, because writers hold the locks of their partitions. The caller must hold mu.
func (s *Store) endFlush(full bool) {
	f := s.filling
	s.number++
	f.n, f.at = s.number, int64(len(f.body))
	s.ended = append(s.ended, f)
	s.fill()
	s.filling.afterFull = full
}

// closeFlush completes the oldest flush that is not uploaded yet.
func (s *Store) closeFlush() *flush {
	s.mu.Lock()
	if len(s.ended) == 0 {
		s.endFlush(int64(len(s.filling.body)) >= s.cfg.Bytes)
	}
	f := s.ended[0]
	s.ended = slices.Delete(s.ended, 0, 1)
	f.key = layout.FlushKey(s.writer, f.n, s.sure, s.cfg.name())
	s.mu.Unlock()
	body := f.Encode(f.body) // adopted directories can take long
	s.mu.Lock()
	defer s.mu.Unlock()
	f.body = body
	return f
}

// upload uploads a flush until it succeeds or the store's life ends.
func (s *Store) upload(f *flush) {
	defer func() { <-s.slots }()
	body := layout.AppendFooter(f.key, f.body, f.at)
	var cached sync.WaitGroup
	cached.Go(func() { s.cache.add(f.key, body, f.warmth) }) // nobody looks for the key before the commit
	err := s.persist("upload records", len(body), func(ctx context.Context) error {
		if err := s.cfg.BeforeFlush(ctx); err != nil {
			return err
		}
		return s.putTwice(ctx, f, body)
	})
	cached.Wait()
	if err == nil {
		close(f.sent)
	}
}

// putTwice uploads the same bytes again with the same name if the first attempt takes long, because its connection may hang.
func (s *Store) putTwice(ctx context.Context, f *flush, body []byte) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	results := make(chan error, 2)
	put := func() {
		begun := time.Now()
		err := s.put(ctx, f.key, body)
		if err == nil {
			s.usual.add(time.Since(begun))
		}
		results <- err
	}
	go put()
	hedge := time.NewTimer(max(hedgeAfter, hedgeFactor*s.usual.get()))
	defer hedge.Stop()
	running := 1
	for {
		select {
		case err := <-results:
			running--
			if err == nil || running == 0 {
				return err
			}
		case <-hedge.C:
			running++
			f.hedged = true
			go put()
		}
	}
}

// usualTime is a moving average of how long a request takes.
type usualTime struct{ nanos atomic.Int64 }

func (u *usualTime) add(took time.Duration) { u.nanos.Store((7*u.nanos.Load() + int64(took)) / 8) }

func (u *usualTime) get() time.Duration { return time.Duration(u.nanos.Load()) }

// timeFor returns the time limit of a request with this many bytes.
func timeFor(bytes int) time.Duration {
	return tryTimeout + time.Duration(bytes)*time.Second/slowestBytes
}

// patience is the factor for the time limit of the last attempts, for an overloaded bucket.
const patience = 3

// persist repeats do, which sends so many bytes, until it succeeds. It gives up only when the store's life ends, or when another broker has
// taken over.
func (s *Store) persist(what string, bytes int, do func(context.Context) error) error {
	begun := time.Now()
	limit := backoff.Timeout{Now: timeFor(bytes), Last: patience * timeFor(bytes)}
	pause := backoff.Pause{First: retryFirst, Last: retryLast}
	for {
		err := limit.Try(s.life, do)
		switch {
		case err == nil:
			s.trouble(what, nil)
			return nil
		case s.life.Err() != nil:
			return s.Err()
		case errors.Is(err, store.ErrSuperseded):
			s.fail(fmt.Errorf("%s: %w", what, err))
			return err
		}
		if time.Since(begun) > time.Second {
			s.trouble(what, err)
		}
		pause.Wait(s.life)
	}
}

// commitFlushes commits the flushes in order.
func (s *Store) commitFlushes() {
	for f := range s.queue {
		s.commit(f)
	}
}

// commit commits a flush after its upload, and notifies those who wait for it.
func (s *Store) commit(f *flush) {
	select {
	case <-f.sent:
	case <-s.life.Done():
		return
	}
	ref := flushRef(f.key, f.body, f.at)
	err := s.persist("commit records", 0, func(ctx context.Context) error { return s.ledger.Append(ctx, s.writer, f.n, ref) })
	if err == nil {
		s.committed(f, ref)
	}
}

// committed records that a flush is durable.
func (s *Store) committed(f *flush, ref layout.Ref) {
	s.mu.Lock()
	s.live.AddObject(f.Object, ref.Key, ref.Size)
	delete(s.bodies, f.Object)
	s.sure, s.done = f.n, f.last
	s.sureSince = time.Now()
	s.pending.Remove(f.at)
	s.unkept = append(s.unkept, replayed{f.Flush, f.n, ref})
	s.moved.Broadcast()
	if s.noting.queues != nil {
		s.noting.queues.Committed(f.n, f.last)
	}
	s.noting.wake()
	s.spares.give(f.outgrown)
	if !f.hedged {
		s.spares.give(f.body)
	}
	s.mu.Unlock()
	if s.keptMu.TryLock() { // commits must not wait for an image or the plan of a merge
		s.catchUp()
		s.keptMu.Unlock()
	}
}

// replayed is a committed flush without its data.
type replayed struct {
	layout.Flush
	n   uint64
	ref layout.Ref
}

// lockKept locks keptMu, and gives kept all flushes that are committed.
func (s *Store) lockKept() {
	s.keptMu.Lock()
	s.catchUp()
}

// catchUp needs keptMu.
func (s *Store) catchUp() {
	s.mu.Lock()
	list := s.unkept
	s.unkept = nil
	s.mu.Unlock()
	for _, f := range list {
		if err := s.kept.Replay(&f.Flush, f.ref); err != nil {
			s.fail(fmt.Errorf("BUG: apply a flush: %w", err))
			return
		}
		s.keptAt = f.n
		s.upkeep.flushes.Add(1)
		s.upkeep.entryBytes.Add(f.ref.Len)
	}
}
