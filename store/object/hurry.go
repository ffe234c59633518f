package object

import (
	"context"
	"time"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/store/object/layout"
)

const (
	// hurryInterval is the time between two flushes while partitions move.
	hurryInterval = 10 * time.Millisecond
	// hurryAfter is how long this lasts afterwards, for the producers that have waited.
	hurryAfter = 750 * time.Millisecond
	// giveWayMost is how long merges and sorts wait for moves, which may be stuck.
	giveWayMost = 30 * time.Second
)

// Hurry shortens the flush interval until shortly after done is called. A partition that moves is closed for several flushes in a row.
func (s *Store) Hurry() (done func()) {
	if moves := s.hurried.Add(1); moves == 1 {
		s.hurriedSince.Store(new(time.Now()))
	}
	s.nudge()
	return func() { time.AfterFunc(hurryAfter, func() { s.hurried.Add(-1) }) }
}

// giveWay holds merges and sorts back during Hurry. They would take the CPUs and the network that clients are waiting for.
func (s *Store) giveWay(ctx context.Context) error {
	for s.hurried.Load() > 0 && ctx.Err() == nil {
		if since := s.hurriedSince.Load(); since != nil && time.Since(*since) > giveWayMost {
			break
		}
		backoff.Sleep(ctx, hurryAfter/10)
	}
	return ctx.Err()
}

// currentPace is the configured pace, or a faster one during Hurry.
func (s *Store) currentPace() layout.Pace {
	pace := s.pace
	if s.hurried.Load() > 0 {
		pace.Interval = min(pace.Interval, hurryInterval)
	}
	return pace
}
