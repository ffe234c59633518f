package configplan

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/link/state/mirror"
)

// Topic configs in plans.
const (
	TimestampDifference = "message.timestamp.difference.max.ms" // before Kafka 3.6 (KIP-937)
	TimestampBefore     = "message.timestamp.before.max.ms"
	TimestampAfter      = "message.timestamp.after.max.ms"
	RetentionMs         = "retention.ms"
	RetentionBytes      = "retention.bytes"
)

// alwaysSynced are synced for any topic.config.sync.include. Without them, the mirror could reject records of the source, or keep others.
var alwaysSynced = config.AlwaysSynced()

// neverSynced depend on the machines of a cluster. They are ignored in topic.config.sync.include.
var neverSynced = []string{
	"min.insync.replicas", "replication.factor", "leader.replication.throttled.replicas", "follower.replication.throttled.replicas",
	"remote.storage.enable", "remote.log.copy.disable", "remote.log.delete.on.disable", "local.retention.ms", "local.retention.bytes",
	"remote.copy.lag.bytes", "remote.copy.lag.ms",
	"unclean.leader.election.enable",
}

func never(name string) bool {
	return slices.Contains(neverSynced, name) || strings.HasPrefix(name, "confluent.") || strings.HasPrefix(name, "hawser.")
}

// Synced returns the topic configs that are synced for a value of topic.config.sync.include, sorted. Empty means the default.
func Synced(include []string) []string {
	set := map[string]bool{}
	for _, name := range alwaysSynced {
		set[name] = true
	}
	if len(include) == 0 || len(include) == 1 && strings.TrimSpace(include[0]) == config.AllTopicConfigs {
		include = config.DefaultSynced()
	}
	for _, name := range include {
		name = strings.TrimSpace(name)
		if name != "" && name != config.AllTopicConfigs && name != TimestampDifference && !never(name) {
			set[name] = true
		}
	}
	return slices.Sorted(maps.Keys(set))
}

// SourceConfigs returns the configs of a source topic that Reconfigure and FollowAdded read.
func SourceConfigs(include []string) []string {
	return slices.Concat(Synced(include), Added(include), []string{TimestampDifference})
}

// FollowsLogStart reports whether the log start of a mirror follows its source. If retention configs are not synced, the mirror has its own
// retention, and keeps records that the source deletes.
func FollowsLogStart(include []string) bool {
	synced := Synced(include)
	return slices.Contains(synced, RetentionMs) && slices.Contains(synced, RetentionBytes)
}

// Skip is a config value of the source that this cluster does not accept.
type Skip struct {
	Name, Value string
	Err         error
	Vital       bool // it is always synced, so the mirror may not be able to store the records of the source
}

// ConfigFacts has the configs of a source topic and its mirror.
type ConfigFacts struct {
	Source  map[string]string              // effective values
	Mirror  map[string]string              // configs that are set on the mirror
	Include []string                       // topic.config.sync.include
	Check   func(name, value string) error // returns an error if this cluster does not accept the value, also for unknown names
}

// Reconfigure returns the configs to set on the mirror. These are the effective values of the source, because its defaults can be different.
// It skips only the values that cannot be set. The map is empty if there is nothing to do.
func Reconfigure(f ConfigFacts) (set map[string]string, skipped []Skip) {
	set = map[string]string{}
	for _, name := range Synced(f.Include) {
		value, there := EffectiveValue(f.Source, name)
		if !there {
			continue
		}
		if have, is := f.Mirror[name]; is && have == value {
			continue
		}
		if err := f.Check(name, value); err != nil {
			skipped = append(skipped, Skip{name, value, err, slices.Contains(alwaysSynced, name)})
			continue
		}
		set[name] = value
	}
	return set, skipped
}

// Unlimited is the default of the timestamp limits before Kafka 4.0.
const Unlimited = "9223372036854775807"

// EffectiveValue returns the newer timestamp limits from the older one if that is in effect: before Kafka 3.6, and in Kafka 3.6 to 3.9 while the
// newer ones are not set. It also returns Kafka's words for Redpanda's "never".
func EffectiveValue(source map[string]string, name string) (string, bool) {
	value, is := source[name]
	switch {
	case value == "-1" && slices.Contains([]string{"delete.retention.ms", "max.compaction.lag.ms", "segment.ms"}, name):
		return Unlimited, true
	case value == "none" && name == CleanupPolicy:
		return "", true
	}
	if older, has := source[TimestampDifference]; has && (name == TimestampBefore || name == TimestampAfter) && (!is || value == Unlimited) {
		return older, true
	}
	return value, is
}

// CheckOverrides returns an error if a config cannot be set on a mirror topic because it is synced from the source.
func CheckOverrides(overrides map[string]string, include []string) error {
	if names := SyncedAmong(slices.Collect(maps.Keys(overrides)), include); len(names) > 0 {
		return fmt.Errorf("cannot override %s on a mirror topic, because it is synced from the source topic%s", strings.Join(names, ", "), leaveOutHint(names))
	}
	return nil
}

// SyncedAmong returns which of the names are synced from the source, sorted.
func SyncedAmong(names, include []string) []string {
	synced := Synced(include)
	var hit []string
	for _, name := range names {
		if slices.Contains(synced, name) || name == TimestampDifference {
			hit = append(hit, name)
		}
	}
	slices.Sort(hit)
	return slices.Compact(hit)
}

// Optional returns which of the synced configs topic.config.sync.include can leave out.
func Optional(synced []string) []string {
	return slices.DeleteFunc(slices.Clone(synced), func(name string) bool { return slices.Contains(alwaysSynced, name) || name == TimestampDifference })
}

func leaveOutHint(names []string) string {
	if len(Optional(names)) > 0 {
		return ". To set it on this cluster, remove it from topic.config.sync.include on the link"
	}
	return ""
}

// Widen returns the number of partitions that the mirror needs, or a problem if the source has fewer.
func Widen(source, mirrored int32) (to int32, problem mirror.Problem) {
	if source < mirrored {
		return mirrored, mirror.Problem{Code: string(mirror.SourcePartitionsDecreased),
			Text: fmt.Sprintf("the source topic has %d partitions, the mirror %d", source, mirrored)}
	}
	return source, mirror.Problem{}
}

// SkipProblems returns the errors of a task for skipped configs.
func SkipProblems(topic string, skipped []Skip) []mirror.Problem {
	var list []mirror.Problem
	for _, s := range skipped {
		list = append(list, mirror.Problem{Code: string(mirror.PolicyViolation),
			Text: fmt.Sprintf("topic %s: this cluster does not accept %s=%s: %v", topic, s.Name, s.Value, s.Err)})
	}
	return list
}

// Names of topic configs.
const (
	CleanupPolicy   = "cleanup.policy"
	MaxMessageBytes = "max.message.bytes"
	TimestampType   = "message.timestamp.type"
)

// BatchMax returns max.message.bytes, or Kafka's default.
func BatchMax(configs map[string]string) int {
	if n, err := strconv.Atoi(configs[MaxMessageBytes]); err == nil && n > 0 {
		return n
	}
	return 1048588
}
