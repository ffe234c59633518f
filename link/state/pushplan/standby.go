package pushplan

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/hawserio/hawser/link/state/configplan"
)

// StandbyConfigs is CopyConfigs for a target that goes on removing the records that it would remove after the switch.
func StandbyConfigs(effective, own map[string]string, created bool) map[string]string {
	const minLag, maxLag = "min.compaction.lag.ms", "max.compaction.lag.ms"
	want := CopyConfigs(effective, own, created)
	there := effective[configplan.CleanupPolicy]
	here := cmp.Or(own[configplan.CleanupPolicy], there)
	deletes := strings.Contains(there, "delete")
	if configplan.Compacts(here) != configplan.Compacts(there) || strings.Contains(here, "delete") != deletes || created && configplan.Compacts(here) {
		return want
	}
	for _, name := range []string{configplan.RetentionMs, configplan.RetentionBytes} {
		delete(want, name)
		if deletes && configplan.Exceeds(own, effective, name) {
			want[name] = own[name]
		}
	}
	if !configplan.Exceeds(own, effective, minLag) {
		delete(want, minLag)
		delete(want, maxLag)
	}
	return want
}

// ManyPurged is the number of deleted offsets from which markers for them are too expensive. They would take 5 MB.
const ManyPurged = 1 << 16

// Purges reports whether a failback lets the source delete the records that this cluster has deleted. That also deletes the source's older
// records. So it is only for the topics that Kafka Streams purges, and for those in which the source has no record left.
func Purges(topic string, there Target, own map[string]string, parts []Survey) bool {
	keepsMore := configplan.Exceeds(there.Configs, own, configplan.RetentionMs) || configplan.Exceeds(there.Configs, own, configplan.RetentionBytes)
	if keepsMore || configplan.Compacts(there.Configs[configplan.CleanupPolicy]) || configplan.Compacts(own[configplan.CleanupPolicy]) || slices.Contains(there.Denied, "DELETE") {
		return false
	}
	hasRecords := slices.ContainsFunc(parts, func(s Survey) bool { return s.Target.Start < s.Target.End })
	costly := slices.ContainsFunc(parts, func(s Survey) bool { return s.Start-max(s.Own, s.Target.End) >= ManyPurged })
	return strings.HasSuffix(topic, "-repartition") || costly && !hasRecords
}

// Expiry returns when retention.ms lets a record of some time be deleted. It is zero if it never does.
func Expiry(configs map[string]string, written time.Time) time.Time {
	ms, known := configplan.LimitOf(configs, configplan.RetentionMs)
	if !known || ms > ForecastMax.Milliseconds() || configs[configplan.CleanupPolicy] == "compact" {
		return time.Time{}
	}
	return written.Add(time.Duration(ms) * time.Millisecond)
}

// Backlog is what a partition has got during an outage.
type Backlog struct {
	Bytes int64
	Holes int64 // runs of offsets without a record, such as the marker of each transaction
}

// Outlook predicts a failback that has not begun.
type Outlook struct {
	Bytes int64
	// Least is the time of its round trips if producers continue. The bandwidth is unknown, so it can take longer. It is TimeUnknown without a
	// known round trip, and if there are TooBusy topics.
	Least time.Duration
	// TooBusy has the topics that grow faster than a copy. AgentHelps says that their transactions are the reason.
	TooBusy    []string
	AgentHelps bool
}

// PredictFailback predicts the copy of the backlogs of an outage, by topic. Partitions share their round trips, so the slowest one counts.
func PredictFailback(backlogs map[string][]Backlog, outage, roundTrip time.Duration, hasAgent bool) (o Outlook) {
	// A round trip writes or reads back tripBytes. After half of Kafka's default producer.id.expiration.ms, it writes only one joined batch.
	const tripBytes, oldBytes, oldAfter, agentHoles = 4 << 20, 768 << 10, 12 * time.Hour, 50
	for _, topic := range slices.Sorted(maps.Keys(backlogs)) {
		for _, b := range backlogs[topic] {
			o.Bytes += b.Bytes
			forBytes := 2 * b.Bytes / tripBytes
			if outage > oldAfter {
				forBytes = b.Bytes/tripBytes + b.Bytes/oldBytes
			}
			forHoles := 2 * b.Holes
			if hasAgent {
				forHoles /= agentHoles
			}
			busy := float64(forBytes+forHoles) * roundTrip.Seconds() / outage.Seconds()
			if busy >= 1 {
				o.TooBusy = append(o.TooBusy, topic)
				o.AgentHelps = o.AgentHelps || !hasAgent && forHoles > forBytes
			} else if roundTrip > 0 {
				o.Least = max(o.Least, TimeFor(forBytes+forHoles, (1-busy)/roundTrip.Seconds()))
			}
		}
	}
	o.TooBusy = slices.Compact(o.TooBusy)
	if roundTrip <= 0 || len(o.TooBusy) > 0 {
		o.Least = TimeUnknown
	}
	return o
}

// Standby is what a link knows of a source that it prepares.
type Standby struct {
	// At is the time up to which the source has all records and group offsets. Pending says that there is no such time yet.
	At      time.Time
	Pending bool
	// NoUndo says why the source does not know how to undo its lock.
	NoUndo string
	// Unlocked says that the lock was removed without this cluster, which changes nothing there until it gets a command.
	Unlocked bool
	// Unfenced says the same of its fences, and Ineffective that they stop none of hawser's own logins.
	Unfenced, Ineffective bool
}
