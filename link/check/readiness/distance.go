package readiness

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/hawserio/hawser/internal/brief"
	"github.com/hawserio/hawser/internal/shellword"
	"github.com/hawserio/hawser/link/state/pushplan"
)

// Hawser needs two round trips to a standby for each commit in a partition. It usually runs beside one Kafka of a pair, so it is far from the
// standby either now or after a switch. An agent beside that Kafka does the waiting instead.

// CodeNeedsAgent is the finding for a Kafka that is too far for the commits of a partition.
const CodeNeedsAgent = "AGENT_NEEDED"

// busyTopics returns the commits per second of the busiest partition, for the topics that a copy over some distance could hardly follow.
func busyTopics(traffic Traffic, roundTrip time.Duration) map[string]float64 {
	busy := map[string]float64{}
	for topic, partitions := range traffic {
		for _, p := range partitions {
			if p.CommitsPerSecond >= busyMost*pushplan.CommitsMost(roundTrip) {
				busy[topic] = max(busy[topic], p.CommitsPerSecond)
			}
		}
	}
	return busy
}

// agents tests both directions of a pair with the traffic of the live Kafka. It is an error if the standby cannot keep up now.
func (f *findings) agents(here Here, live, standby There) {
	test := func(side There, hasAgent bool, subject string) {
		if side.Writes == nil || hasAgent {
			return
		}
		trip := side.Writes.RoundTrip
		busy := busyTopics(live.Traffic, trip)
		if len(busy) == 0 {
			return
		}
		commits := slices.Max(slices.Collect(maps.Values(busy)))
		severity, effect := Warning, "Hawser can hardly keep up with the transactions, because it is far from the standby."
		if subject == "source" {
			effect = "After a switch, hawser could hardly keep up with the transactions, because it is far from the Kafka that is live now."
		} else if commits > pushplan.CommitsMost(trip) {
			severity, effect = Error, "Hawser cannot keep up with the transactions, because it is far from the standby."
		}
		f.add(severity, CodeNeedsAgent, subject, "run "+AgentCommand(here.Link)+" beside the "+subject+": see docs/distance.md", "%s %s", effect,
			CommitLimit(trip, slices.Sorted(maps.Keys(busy)), commits))
	}
	test(standby, here.Target.Standby.HasAgent, "standby")
	test(live, here.Failback.HasAgent, "source")
}

// AgentCommand returns the command for an agent that writes the copies of a link.
func AgentCommand(link string) string {
	return shellword.Command("hawser agent --link", link, "--allow-writes")
}

// CommitLimit compares the commits per second of some topics with what a round trip allows.
func CommitLimit(trip time.Duration, topics []string, commits float64) string {
	return fmt.Sprintf("At a round trip of %v, it copies at most %.1f commits per second into a partition, and the partitions of %s get up to %.1f.",
		trip.Round(100*time.Microsecond), pushplan.CommitsMost(trip), brief.Quoted(topics), commits)
}
