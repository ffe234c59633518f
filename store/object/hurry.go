package object

import (
	"time"

	"github.com/hawserio/hawser/store/object/layout"
)

// hurryInterval is the time between two flushes while partitions move.
const hurryInterval = 10 * time.Millisecond

// Hurry shortens the flush interval until done is called. A partition that moves is closed for several flushes in a row.
func (s *Store) Hurry() (done func()) {
	s.hurried.Add(1)
	s.nudge()
	return func() { s.hurried.Add(-1) }
}

// currentPace is the configured pace, or a faster one during Hurry.
func (s *Store) currentPace() layout.Pace {
	pace := s.pace
	if s.hurried.Load() > 0 {
		pace.Interval = min(pace.Interval, hurryInterval)
	}
	return pace
}
