package rewind

import (
	"math"
	"sync"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/recovery/cut"
	"github.com/hawserio/hawser/link/recovery/window"
)

// A cut compares the timestamps of the source's transaction log with the time up to which hawser has mirrored all partitions. If the source's clock
// is a minute behind, a new transaction looks a minute old, and would count as whole although a slow partition lacks its part. So each cut measures
// that clock. Suppose that hawser had all of the log at 12:00:00, and that the next record has the timestamp 11:59:00. The clock is then behind by at
// least a minute. A backlog cannot feign that, because hawser would not have had all of the log.

// sourceClock has what the last cut has seen of the transaction log.
type sourceClock struct {
	mu    sync.Mutex // guards the fields below
	topic kafka.TopicID
	seen  map[int32]window.Live
	// behindMs is the last measurement. It is negative for a clock that is ahead.
	behindMs int64
}

// measure returns how far the source's clock is behind at least, in ms. Without new records, that is the last result. The first cut of a broker
// measures from earlier, which is less exact.
func (s *sourceClock) measure(topic kafka.TopicID, states map[int32][]cut.State, earlier window.Checkpoint, now window.Now) int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.topic != topic {
		s.topic, s.seen, s.behindMs = topic, nil, 0
	}
	least, most := int64(math.MinInt64), int64(math.MaxInt64)
	note := func(list []cut.State, then window.Live) {
		for _, state := range list {
			if then.CaughtUpMs != window.Never && state.Offset >= then.End {
				least, most = max(least, then.CaughtUpMs-state.AtMs), min(most, now.AtMs-state.AtMs)
			}
		}
	}
	for p, list := range states {
		truncations := now.Live[topic][p].Truncations
		if then, isSeen := s.seen[p]; isSeen && then.Unusable == "" && then.Truncations == truncations {
			note(list, then)
		} else if parts := earlier.Topics[topic].Parts; int(p) < len(parts) && parts[p].Truncations == truncations {
			note(list, window.Live{Part: parts[p], CaughtUpMs: earlier.CaughtUpMs(topic)})
		}
	}
	s.seen = now.Live[topic]
	if most != math.MaxInt64 {
		s.behindMs = max(least, min(most, 0))
	}
	return s.behindMs
}
