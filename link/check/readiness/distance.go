package readiness

import (
	"maps"
	"slices"
	"time"

	"github.com/hawserio/hawser/internal/brief"
	"github.com/hawserio/hawser/internal/shellword"
)

// Hawser needs two round trips to a standby for each commit in a partition. It usually runs beside one Kafka of a pair, so it is far from the
// standby either now or after a switch. An agent beside that Kafka does the waiting instead.

const codeNeedsAgent = "AGENT_NEEDED"

// busyTopics returns the commits per second of the busiest partition, for the topics that a copy over some distance could hardly follow.
func busyTopics(traffic Traffic, roundTrip time.Duration) map[string]float64 {
	busy := map[string]float64{}
	for topic, partitions := range traffic {
		for _, p := range partitions {
			if 2*p.CommitsPerSecond*roundTrip.Seconds() >= busyMost {
				busy[topic] = max(busy[topic], p.CommitsPerSecond)
			}
		}
	}
	return busy
}

// agents tests both directions of a pair with the traffic of the live Kafka.
func (f *findings) agents(here Here, live, standby There) {
	test := func(side There, hasAgent bool, subject, when string) {
		if side.Writes == nil || hasAgent {
			return
		}
		trip := side.Writes.RoundTrip
		busy := busyTopics(live.Traffic, trip)
		if len(busy) == 0 {
			return
		}
		f.add(Warning, codeNeedsAgent, subject, "run "+shellword.Command("hawser agent --link", here.Link, "--allow-writes")+" beside the "+subject+
			": see docs/distance.md", "%s At a round trip of %v, it copies at most %.1f commits per second into a partition, and %s get up to %.1f.",
			when, trip.Round(100*time.Microsecond), 0.5/trip.Seconds(), "the partitions of "+brief.Quoted(slices.Sorted(maps.Keys(busy))),
			slices.Max(slices.Collect(maps.Values(busy))))
	}
	test(standby, here.Target.Standby.HasAgent, "standby", "Hawser can hardly keep up with the transactions, because it is far from the standby.")
	test(live, here.Failback.HasAgent, "source", "After a switch, hawser could hardly keep up with the transactions, because it is far from the "+
		"Kafka that is live now.")
}
