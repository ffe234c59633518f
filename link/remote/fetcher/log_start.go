package fetcher

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/partition"
)

// startsAtOnce limits how many partitions move their log starts at the same time.
const startsAtOnce = 64

// logStart makes the log start of a mirror partition follow that of its source.
type logStart struct {
	of         *part
	work       sync.Mutex   // held instead of part.work while the log start is moved
	confirming atomic.Bool  // the source is being asked for its log start
	confirmed  atomic.Int64 // the log start that the source returned then; -1 for never
	told       atomic.Int64 // the last log start that the mirror was given

	// Only the owner of the partition uses the following fields.
	source     kafka.Offset // last known log start of the source; -1 for unknown
	followed   kafka.Offset // high watermark of the mirror when its log start was last moved
	followedTo kafka.Offset // and the new log start
	moving     <-chan error // result of that move; nil after it was read
}

func (s *logStart) begin(of *part) {
	s.of, s.source, s.followed = of, -1, -1
	s.confirmed.Store(-1)
}

// forget drops what is known of the source after a truncation. A source that has lost its log starts lower than before.
func (s *logStart) forget() {
	s.source = -1
	s.followed = -1
	s.confirmed.Store(-1)
	s.told.Store(0)
}

// follow moves the log start of the mirror to that of the source, at most to the mirror's high watermark. It tries again after the high
// watermark has moved. It reports whether the partition can be fetched.
func (s *logStart) follow(o partition.Offsets, cfg *Config) bool {
	if s.moving != nil {
		select {
		case err := <-s.moving:
			s.moving = nil
			if errors.Is(err, partition.ErrStale) {
				s.followed = -1 // the generation changed while the move waited
			} else if s.of.targetFailed(err, fmt.Sprint("move the log start to ", s.followedTo)) {
				s.followed = -1
				return false
			}
		default:
			return true
		}
	}
	if cfg.KeepHoles || s.of.unproven.Load() || s.source <= o.LogStart || o.HighWatermark <= o.LogStart {
		return true
	}
	if s.source > kafka.Offset(s.confirmed.Load()) {
		s.confirm()
	}
	start := min(s.source, kafka.Offset(s.confirmed.Load()))
	if start <= o.LogStart || s.followedTo == start && (s.followed == o.HighWatermark || s.followed >= start) { // a recovery window delays the move
		return true
	}
	s.followed, s.followedTo = o.HighWatermark, start
	result := make(chan error, 1)
	s.moving = result
	s.of.pool.wg.Go(func() { result <- s.move(o.Generation, start) })
	return true
}

// move runs beside the loop, because it waits for a sync or an upload. Retention on the source can move thousands of log starts at
// once, and the loop would fetch nothing for minutes.
func (s *logStart) move(generation int64, start kafka.Offset) error {
	select {
	case s.of.pool.starts <- struct{}{}:
		defer func() { <-s.of.pool.starts }()
	case <-s.of.ctx.Done():
		return nil
	}
	s.work.Lock()
	defer s.work.Unlock()
	if s.of.ctx.Err() != nil {
		return nil
	}
	err := s.of.Target.FollowLogStart(s.of.ctx, generation, start)
	if err == nil {
		s.told.Store(int64(start))
	}
	return err
}

// catchUp follows a log start that the check before a switch has seen, and the loop has not yet. Otherwise, records that were purged a moment
// before would stay visible.
func (s *logStart) catchUp(ctx context.Context, claimed kafka.Offset) error {
	o := s.of.Target.Offsets()
	start, err := s.of.pool.src.ListOffset(ctx, s.of.Source, -2)
	if err != nil {
		return err
	}
	return s.move(o.Generation, min(start, claimed))
}

// lags reports whether a log start of the source is news.
func (s *logStart) lags(source kafka.Offset) bool {
	o := s.of.Target.Offsets()
	return !s.of.pool.cfg.Load().KeepHoles && o.HighWatermark > o.LogStart && source > max(o.LogStart, kafka.Offset(s.told.Load()))
}

// confirm asks the source for its log start over another connection, beside the loop. A single response never makes a mirror delete records.
func (s *logStart) confirm() {
	if !s.confirming.CompareAndSwap(false, true) {
		return
	}
	claimed := s.source
	s.of.pool.wg.Go(func() {
		defer s.confirming.Store(false)
		select {
		case s.of.pool.repair <- struct{}{}:
		case <-s.of.ctx.Done():
			return
		}
		start, err := s.of.pool.src.ListOffset(s.of.ctx, s.of.Source, -2)
		<-s.of.pool.repair
		if err == nil && start > kafka.Offset(s.confirmed.Load()) {
			s.confirmed.Store(int64(start))
		}
		if err != nil || start < claimed {
			backoff.Sleep(s.of.ctx, confirmWait) // ask again, but not with each fetch
		}
	})
}
