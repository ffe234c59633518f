package moveplan

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/configplan"
	"github.com/hawserio/hawser/link/state/pushplan"
)

// The target of a move can refuse any config. The plan and the push both choose here what it gets instead (rule F29).

// ConfigTrial asks whether the target would accept some changes of one topic.
type ConfigTrial func(changes map[string]*string) (refusal error)

// CopyTerms says what a copy can do without.
type CopyTerms struct {
	There, Own map[string]string // the values on the target, and those that keep all records of the original
	// MayExpire says that the target may apply retention during the first copy. That would destroy a table, or the count of translated records.
	MayExpire bool
	Declared  bool // its owner has chosen that retention, or accepted it
	Settled   bool // it has the old records
	Ahead     bool // it fills a partition with FillPart.Ahead, in which no timestamp at all may begin a segment
}

// Fit returns the temporary configs for a target that has refused want. The error names one without which the copy would stop or do harm.
func (c CopyTerms) Fit(want map[string]*string, try ConfigTrial) (map[string]*string, error) {
	got := map[string]*string{}
	for _, name := range slices.Sorted(maps.Keys(want)) {
		got[name] = want[name]
		refusal := try(got)
		if refusal == nil {
			continue
		}
		if want[name] == nil {
			return want, fmt.Errorf("the copy must remove %s, but %w", name, refusal)
		}
		others := c.substitutes(name, *want[name])
		i := slices.IndexFunc(others, func(value string) bool {
			got[name] = &value
			return value == c.There[name] || try(got) == nil
		})
		if i < 0 && !c.canDoWithout(name, want[name]) {
			return want, fmt.Errorf("the copy needs %s=%s for a while, but %w", name, *want[name], refusal)
		}
		if i < 0 || others[i] == c.There[name] {
			delete(got, name)
		}
	}
	return got, nil
}

func isRetention(name string) bool {
	return name == configplan.RetentionMs || name == configplan.RetentionBytes
}

func (c CopyTerms) substitutes(name, value string) (others []string) {
	switch {
	case name == configplan.CleanupPolicy && strings.Contains(value, ","): // as in SetSingly. The next sync takes the second step
		return []string{"compact"}
	case value != "-1" && value != configplan.Unlimited:
		return nil
	case name == pushplan.SegmentMs && !c.Ahead:
		return pushplan.HoldingSubstitutes(c.There[name])
	case name == configplan.RetentionBytes:
		others = []string{configplan.NearlyEndlessBytes}
	default:
		others = []string{configplan.NearlyEndlessMs}
	}
	if isRetention(name) && c.MayExpire && configplan.Exceeds(c.Own, c.There, name) {
		others = append(others, c.Own[name])
	}
	return others
}

func (c CopyTerms) canDoWithout(name string, value *string) bool {
	isLasting := c.Settled && FollowsOriginal(name) && name != configplan.CleanupPolicy
	switch {
	case pushplan.IsHolding(name, value):
		return !c.Ahead && (c.Settled || !pushplan.RollsOften(c.There))
	case isLasting && !(OriginalConfigs{Values: c.Own}).LosesWith(name, c.There[name]):
		return true
	case isRetention(name):
		return c.MayExpire && (c.Declared || !configplan.Exceeds(c.Own, c.There, name))
	case name == configplan.TimestampBefore || name == configplan.TimestampDifference: // the target refuses records above that age
		return c.Settled || deletes(c.Own[configplan.CleanupPolicy]) && !configplan.Exceeds(map[string]string{name: c.Own[configplan.RetentionMs]}, c.There, name)
	}
	return pushplan.Precaution(name)
}

// Expires reports whether retention deletes records of a topic with these configs.
func Expires(values map[string]string) bool {
	endless := map[string]string{configplan.RetentionMs: configplan.NearlyEndlessMs, configplan.RetentionBytes: configplan.NearlyEndlessBytes}
	return deletes(values[configplan.CleanupPolicy]) && (configplan.Exceeds(endless, values, configplan.RetentionMs) || configplan.Exceeds(endless, values, configplan.RetentionBytes))
}

// FitLasting returns those of OriginalConfigs.Changes that a target accepts, and why it refuses the others.
func FitLasting(want map[string]*string, try ConfigTrial) (got map[string]*string, refused map[string]error) {
	got = map[string]*string{}
	refused = pushplan.SetSingly(want, "", func(one map[string]*string) error {
		all := maps.Clone(got)
		maps.Copy(all, one)
		refusal := try(all)
		if refusal == nil {
			got = all
		}
		return refusal
	})
	for name := range got {
		if IsTiering(name) && refused[remoteStorage] != nil {
			refused[name] = refused[remoteStorage]
			delete(got, name)
		}
	}
	return got, refused
}

// CheckReplicas returns an error for changes after which a topic would refuse acks=all. Kafka accepts them.
func CheckReplicas(changes map[string]*string, replicas int16) error {
	if value := changes[configplan.MinInSync]; value != nil && (configplan.NewTopic{Replicas: replicas, Configs: map[string]string{configplan.MinInSync: *value}}).MayRefuseWrites() {
		return kafka.Errorf(kafka.InvalidConfig, "the topic has only %d replicas there", replicas)
	}
	return nil
}

const remoteStorage = "remote.storage.enable"

// IsTiering reports whether a config belongs to tiered storage.
func IsTiering(name string) bool {
	return strings.HasPrefix(name, "remote.") || strings.HasPrefix(name, "local.retention.")
}

// tieringOf returns those of some configs, if the topic is tiered.
func tieringOf(configs map[string]string) map[string]string {
	tiering := maps.Clone(configs)
	maps.DeleteFunc(tiering, func(name, _ string) bool {
		return !IsTiering(name) || !configplan.SameValue(configs[remoteStorage], "true")
	})
	return tiering
}
