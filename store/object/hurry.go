package object

import (
	"time"

	"github.com/hawserio/hawser/store/object/layout"
)

const (
	// hurryInterval is the time between two flushes while partitions move.
	hurryInterval = 10 * time.Millisecond
	// hurryAfter is how long this lasts afterwards, for the producers that have waited.
	hurryAfter = 750 * time.Millisecond
)

// Hurry shortens the flush interval until shortly after done is called. A partition that moves is closed for several flushes in a row.
func (s *Store) Hurry() (done func()) {
	s.hurried.Add(1)
	s.nudge()
	return func() { time.AfterFunc(hurryAfter, func() { s.hurried.Add(-1) }) }
}

// currentPace is the configured pace, or a faster one during Hurry.
func (s *Store) currentPace() layout.Pace {
	pace := s.pace
	if s.hurried.Load() > 0 {
		pace.Interval = min(pace.Interval, hurryInterval)
	}
	return pace
}
