package back

import (
	"maps"
	"slices"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/state/wayback"
)

// A return closes the target only when that has had no record for promote.quiet.ms. A new mirror topic cannot tell how old its records are, so it
// would begin to count when it has fetched the last one. But the plan has read the target's ends earlier. If a partition still ends there, it has
// been quiet since the plan, and the copy has taken place during the quiet time.

// sighting is where a topic of the target has ended, at a time and perhaps earlier.
type sighting struct {
	topic kafka.TopicID
	ends  []kafka.Offset // high watermarks, by partition
	at    time.Time
}

// noteEnds remembers the ends that a plan has just read, also in a dry run. It forgets those of other topics, unless they are returning.
func (s *survey) noteEnds(list []*candidate) {
	now := s.broker.Now()
	s.mu.Lock()
	defer s.mu.Unlock()
	before := maps.Clone(s.sightings)
	maps.DeleteFunc(s.sightings, func(name string, _ sighting) bool { return !stored.ReturnRuns(stored.ReturnOf(s.img, s.id, name)) })
	for _, c := range list {
		seen := sighting{topic: c.target.ID, at: now}
		for _, part := range c.parts {
			seen.ends = append(seen.ends, part.Target.High)
		}
		if old := before[c.name]; old.topic == seen.topic && slices.Equal(old.ends, seen.ends) {
			seen = old
		}
		s.sightings[c.name] = seen
	}
}

// oldEnds returns the ends that the target already had a quiet time ago, by the mirror topics of a wave.
func (r *Runner) oldEnds(wave []wayback.Topic) map[kafka.TopicID][]kafka.Offset {
	quietFrom := r.broker.Now().Add(-r.links.Settings().PromoteQuiet)
	r.mu.Lock()
	defer r.mu.Unlock()
	ends := map[kafka.TopicID][]kafka.Offset{}
	for _, t := range wave {
		if seen := r.sightings[t.Name]; seen.topic == t.Back.SourceTopicID && !seen.at.After(quietFrom) {
			ends[t.Back.Topic] = seen.ends
		}
	}
	return ends
}

// rest returns the time until the next look, which is early if a quiet time ends. began is when the last look began.
func (r *Runner) rest(began time.Time) time.Duration {
	quiet, now := r.links.Settings().PromoteQuiet, r.broker.Now()
	r.mu.Lock()
	defer r.mu.Unlock()
	rest := lookEvery
	for _, seen := range r.sightings {
		if end := seen.at.Add(quiet); end.After(began) {
			rest = min(rest, end.Sub(now))
		}
	}
	return rest
}
