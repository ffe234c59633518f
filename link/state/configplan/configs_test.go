package configplan

import (
	"errors"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/link/state/mirror"
)

func TestRedpandasNeverIsSynced(t *testing.T) {
	source := map[string]string{"delete.retention.ms": "-1", "cleanup.policy": "none", "retention.ms": "-1"}
	set, skipped := Reconfigure(ConfigFacts{Source: source, Check: config.Topic.CheckOne})
	if want := map[string]string{"delete.retention.ms": Unlimited, "cleanup.policy": "", "retention.ms": "-1"}; len(skipped) > 0 || !maps.Equal(set, want) {
		t.Errorf("set %v, skipped %v", set, skipped)
	}
	if again, _ := Reconfigure(ConfigFacts{Source: source, Mirror: set, Check: config.Topic.CheckOne}); len(again) > 0 {
		t.Errorf("a promotion would wait for %v", again)
	}
	if back := CarriedConfigs(source, set, nil); len(back) > 0 {
		t.Errorf("a failback would set %v", back)
	}
}

func TestSyncedConfigs(t *testing.T) {
	byDefault := Synced(nil)
	for _, c := range []struct {
		include []string
		name    string
		want    bool
	}{
		{nil, "cleanup.policy", true},
		{nil, "retention.ms", true},
		{nil, "compression.type", false},
		{nil, "min.insync.replicas", false},
		{[]string{"retention.ms"}, "max.message.bytes", true},
		{[]string{"retention.ms"}, "message.timestamp.before.max.ms", true},
		{[]string{"retention.ms"}, "retention.bytes", false},
		{[]string{"compression.type", " segment.ms "}, "compression.type", true},
		{[]string{"compression.type", " segment.ms "}, "segment.ms", true},
		{[]string{"min.insync.replicas"}, "min.insync.replicas", false},
		{[]string{"confluent.placement.constraints"}, "confluent.placement.constraints", false},
		{[]string{"confluent.value.schema.validation"}, "confluent.value.schema.validation", false},
		{[]string{"confluent.key.schema.validation"}, "confluent.key.schema.validation", false},
		{[]string{"confluent.tier.enable"}, "confluent.tier.enable", false},
		{[]string{"remote.storage.enable"}, "remote.storage.enable", false},
		{[]string{"local.retention.ms"}, "local.retention.ms", false},
		{[]string{"message.timestamp.difference.max.ms"}, "message.timestamp.difference.max.ms", false},
	} {
		if got := slices.Contains(Synced(c.include), c.name); got != c.want {
			t.Errorf("include %v: %s is synced: %v", c.include, c.name, got)
		}
	}
	for _, name := range []string{"retention.ms", "retention.bytes", "delete.retention.ms", "min.compaction.lag.ms", "max.compaction.lag.ms"} {
		if !slices.Contains(byDefault, name) || slices.Contains(Synced([]string{"segment.ms"}), name) {
			t.Errorf("%s follows by default: %v; with an include list without it: %v", name, slices.Contains(byDefault, name), slices.Contains(Synced([]string{"segment.ms"}), name))
		}
	}
	if len(byDefault) != len(config.AlwaysSynced())+len(config.DefaultSynced()) || !slices.IsSorted(byDefault) {
		t.Errorf("default: %v", byDefault)
	}
	if !FollowsLogStart(nil) || FollowsLogStart([]string{"retention.ms"}) || FollowsLogStart(config.AlwaysSynced()) {
		t.Error("log start follows the source only with both retentions synced")
	}
}

func TestReconfigure(t *testing.T) {
	taken := func(name, value string) error {
		if value == "bad" {
			return errors.New("not here")
		}
		return nil
	}
	source := map[string]string{"cleanup.policy": "compact", "max.message.bytes": "1", "retention.ms": "bad", "retention.bytes": "5", "message.timestamp.difference.max.ms": "77", "min.insync.replicas": "2"}
	set, skipped := Reconfigure(ConfigFacts{Source: source, Mirror: map[string]string{"max.message.bytes": "1", "retention.bytes": "9", "segment.ms": "3"}, Check: taken})
	want := map[string]string{"cleanup.policy": "compact", "retention.bytes": "5", TimestampBefore: "77", TimestampAfter: "77"}
	if !maps.Equal(set, want) {
		t.Errorf("set %v, want %v", set, want)
	}
	if len(skipped) != 1 || skipped[0].Name != "retention.ms" || skipped[0].Vital {
		t.Errorf("skipped %+v", skipped)
	}
	mirror := map[string]string{"max.message.bytes": "1"}
	maps.Copy(mirror, set)
	if again, _ := Reconfigure(ConfigFacts{Source: source, Mirror: mirror, Check: taken}); len(again) != 0 {
		t.Errorf("a second round sets %v", again)
	}
	_, skipped = Reconfigure(ConfigFacts{Source: map[string]string{"cleanup.policy": "bad"}, Check: taken})
	if len(skipped) != 1 || !skipped[0].Vital {
		t.Errorf("an always-synced value that is not taken: %+v", skipped)
	}
}

func TestSyncedConfigsCannotBeOverridden(t *testing.T) {
	if err := CheckOverrides(map[string]string{"min.insync.replicas": "1", "segment.ms": "1"}, nil); err != nil {
		t.Error(err)
	}
	err := CheckOverrides(map[string]string{"cleanup.policy": "compact"}, nil)
	if err == nil || strings.Contains(err.Error(), "topic.config.sync.include") {
		t.Errorf("an always-synced one cannot be left out: %v", err)
	}
	if err := CheckOverrides(map[string]string{"retention.ms": "1"}, nil); err == nil || !strings.Contains(err.Error(), "topic.config.sync.include") {
		t.Errorf("%v", err)
	}
	if err := CheckOverrides(map[string]string{"retention.ms": "1"}, config.AlwaysSynced()); err != nil {
		t.Error(err)
	}
}

func TestWiden(t *testing.T) {
	if to, p := Widen(12, 3); to != 12 || p.Code != "" {
		t.Error(to, p)
	}
	if to, p := Widen(3, 3); to != 3 || p.Code != "" {
		t.Error(to, p)
	}
	if to, p := Widen(2, 3); to != 3 || p.Code != string(mirror.SourcePartitionsDecreased) {
		t.Error(to, p)
	}
}

// TestOlderTimestampLimit: Kafka 3.6 to 3.9 have the old limit and the new ones. The old one applies while the new ones have
// their defaults.
func TestOlderTimestampLimit(t *testing.T) {
	const never = "9223372036854775807"
	for _, row := range []struct{ before, after, difference, wantBefore, wantAfter string }{
		{never, never, "1000", "1000", "1000"}, {"5", never, "1000", "5", "1000"}, {never, never, never, never, never}, {"5", "6", "", "5", "6"}, {"", "", "7", "7", "7"},
	} {
		source := map[string]string{}
		for name, value := range map[string]string{TimestampBefore: row.before, TimestampAfter: row.after, TimestampDifference: row.difference} {
			if value != "" {
				source[name] = value
			}
		}
		set, _ := Reconfigure(ConfigFacts{Source: source, Check: func(string, string) error { return nil }})
		if set[TimestampBefore] != row.wantBefore || set[TimestampAfter] != row.wantAfter {
			t.Errorf("%v: %v", source, set)
		}
	}
}
