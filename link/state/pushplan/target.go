package pushplan

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/configplan"
)

// Target is a topic on the cluster that a push writes to.
type Target struct {
	Exists     bool
	ID         kafka.TopicID
	Partitions int32
	Replicas   int16
	Configs    map[string]string // effective values
	Set        map[string]string // those that are set on the topic
	Denied     []string          // operations on it that the push may not perform, as far as the cluster tells
	// DeniedIfCreated is Denied for a topic that does not exist.
	DeniedIfCreated []string
	// Unread says why its configs are unknown. Only source.DescribeEach returns such a topic.
	Unread error `json:"-"`
}

// CopyConfigs returns the configs that the target's topic needs while records are copied, where they differ from the effective ones. With them,
// Kafka keeps the bytes and timestamps of each batch, and removes no record before it was compared. own has the configs of this cluster's topic.
// A topic that the push has created does not compact, because Kafka would refuse fillers and DeleteRecords. For other topics, the cleaner is only
// delayed: if someone else restored their retention without their policy, they would lose records.
func CopyConfigs(effective, own map[string]string, created bool) map[string]string {
	want := map[string]string{
		configplan.TimestampType: "CreateTime", "compression.type": "producer",
		configplan.TimestampBefore: configplan.Unlimited, configplan.TimestampAfter: configplan.Unlimited, configplan.TimestampDifference: configplan.Unlimited,
	}
	compacts := configplan.Compacts(effective[configplan.CleanupPolicy])
	if compacts && !created && (own[configplan.CleanupPolicy] == "" || configplan.Compacts(own[configplan.CleanupPolicy])) {
		want["min.compaction.lag.ms"], want["max.compaction.lag.ms"] = configplan.Unlimited, configplan.Unlimited
	} else if compacts {
		want[configplan.CleanupPolicy] = "delete"
	}
	if want[configplan.CleanupPolicy] != "" || strings.Contains(effective[configplan.CleanupPolicy], "delete") {
		want[configplan.RetentionMs], want[configplan.RetentionBytes] = "-1", "-1"
	}
	if largest := configplan.BatchMax(own); largest > configplan.BatchMax(effective) {
		want[configplan.MaxMessageBytes] = strconv.Itoa(largest)
	}
	maps.DeleteFunc(want, func(name, value string) bool {
		now, known := effective[name]
		return !known || now == value || now == configplan.NearlyEndlessMs && name == configplan.RetentionMs
	})
	return want
}

// TimestampConfigs returns those of CopyConfigs with which a topic keeps old timestamps.
func TimestampConfigs(effective map[string]string) map[string]string {
	want := CopyConfigs(effective, nil, false)
	maps.DeleteFunc(want, func(name, _ string) bool {
		return name != configplan.TimestampType && name != configplan.TimestampBefore && name != configplan.TimestampDifference
	})
	return want
}

// AgeLimit returns how old a record can be for a topic with these configs, in ms. It is empty if they do not say.
func AgeLimit(effective map[string]string) string {
	value, _ := configplan.EffectiveValue(effective, configplan.TimestampBefore)
	return value
}

// Precaution reports whether a copy can do without one of CopyConfigs. At worst, the target then refuses a batch or compresses it again.
func Precaution(name string) bool {
	return slices.Contains([]string{"compression.type", configplan.TimestampBefore, configplan.TimestampAfter, configplan.TimestampDifference}, name)
}

// SetSingly gives a topic as many configs as it accepts, after it has refused them together. set changes some. It returns the refusals. policy is
// the cleanup.policy that the topic must get, also if want has nil for that.
func SetSingly(want map[string]*string, policy string, set func(map[string]*string) (refusal error)) map[string]error {
	rank := map[string]int{configplan.CleanupPolicy: 1, configplan.RetentionMs: 2, configplan.RetentionBytes: 2}
	names := slices.SortedStableFunc(slices.Values(slices.Sorted(maps.Keys(want))), func(a, b string) int { return rank[a] - rank[b] })
	refused := map[string]error{}
	for pass := range 2 { // a value can be valid only after another one
		for _, name := range names {
			if pass > 0 && refused[name] == nil {
				continue
			}
			one := map[string]*string{name: want[name]}
			if rank[name] == 2 && refused[configplan.CleanupPolicy] != nil { // retention would delete what compaction must keep
				refused[name] = refused[configplan.CleanupPolicy]
			} else {
				refused[name] = set(one)
			}
			// Confluent Cloud goes from delete to compact,delete only by way of compact.
			if name == configplan.CleanupPolicy && refused[name] != nil && strings.Contains(policy, ",") && set(map[string]*string{name: new("compact")}) == nil {
				refused[name] = set(one)
			}
		}
	}
	maps.DeleteFunc(refused, func(_ string, err error) bool { return err == nil })
	return refused
}

// ChangesCopy reports whether CopyConfigs decides about a config while records are copied.
func ChangesCopy(name string) bool {
	return strings.HasPrefix(name, "message.timestamp.") || strings.HasSuffix(name, ".compaction.lag.ms") ||
		slices.Contains([]string{configplan.CleanupPolicy, configplan.RetentionMs, configplan.RetentionBytes, configplan.MaxMessageBytes, "compression.type"}, name)
}

// With returns the topic after some changes of its configs. One that is removed keeps its value, which is right for those of Changes on a new topic.
func (t Target) With(changes map[string]*string) Target {
	t.Configs, t.Set = maps.Clone(t.Configs), maps.Clone(t.Set)
	for name, value := range changes {
		if value != nil {
			t.Configs, t.Set = configplan.WithValue(t.Configs, name, *value), configplan.WithValue(t.Set, name, *value)
		}
	}
	return t
}
