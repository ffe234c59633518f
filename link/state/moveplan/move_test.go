package moveplan

import (
	"maps"
	"reflect"
	"testing"

	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/configplan"
	"github.com/hawserio/hawser/link/state/pushplan"
)

func TestAMovedTopicInheritsOnlyWhereBothDefaultsAreEqual(t *testing.T) {
	const name = "segment.ms"
	for _, c := range []struct {
		what                string
		setOnOriginal       bool
		there, defaultThere string // "" is unknown
		setThere            bool
		want                string
	}{
		{what: "equal defaults", there: "5", want: "nothing"},
		{what: "another default", there: "7", want: "5"},
		{what: "an override that equals the default", setOnOriginal: true, there: "5", want: "5"},
		{what: "an override that has arrived", setOnOriginal: true, there: "5", setThere: true, want: "nothing"},
		{what: "an override that the source has removed", there: "9", setThere: true, defaultThere: "5", want: "removal"},
		{what: "the same, with another default", there: "9", setThere: true, defaultThere: "7", want: "5"},
		{what: "the same, with an unknown default", there: "9", setThere: true, want: "5"},
		{what: "a config that the target lacks", setOnOriginal: true, want: "nothing"},
	} {
		only := func(value string, has bool) map[string]string {
			if !has || value == "" {
				return nil
			}
			return map[string]string{name: value}
		}
		original := OriginalConfigs{Values: only("5", true), Set: only("5", c.setOnOriginal)}
		got := "nothing"
		value, changes := original.Changes(pushplan.Target{Configs: only(c.there, true), Set: only(c.there, c.setThere)}, only(c.defaultThere, true))[name]
		if changes && value == nil {
			got = "removal"
		} else if changes {
			got = *value
		}
		if got != c.want {
			t.Errorf("%s: got %s, want %s", c.what, got, c.want)
		}
	}
}

func TestASettledTargetCompactsOnlyWhenItIsCurrent(t *testing.T) {
	there := map[string]string{configplan.CleanupPolicy: "delete", configplan.RetentionMs: "-1", configplan.RetentionBytes: "-1"}
	own := map[string]string{configplan.CleanupPolicy: "compact,delete", configplan.RetentionMs: "60000", configplan.RetentionBytes: "-1"}
	if early := SettledConfigs(there, own, false); early[configplan.CleanupPolicy] != "" || early[configplan.RetentionMs] != "" {
		t.Errorf("a target that is behind gets %v", early)
	}
	if got := SettledConfigs(there, own, true); got[configplan.CleanupPolicy] != "compact,delete" || got[configplan.RetentionMs] != "60000" {
		t.Errorf("a current target gets %v", got)
	}
}

func TestAQuotaThatHasChangedOnTheTargetStays(t *testing.T) {
	web := aclplan.QuotaEntity{User: "web"}
	rate := func(value float64) map[string]float64 { return map[string]float64{"producer_byte_rate": value} }
	of := func(value float64) aclplan.Quotas {
		if value == 0 {
			return aclplan.Quotas{}
		}
		return aclplan.Quotas{web: rate(value)}
	}
	for _, c := range []struct {
		what              string
		here, there, gave float64
		want              map[string]float64
	}{
		{"a new one", 1, 0, 0, rate(1)},
		{"the target's own", 1, 5, 0, nil},
		{"changed on the source", 2, 1, 1, rate(2)},
		{"deleted on the source", 0, 1, 1, rate(0)},
		{"changed on the target", 2, 5, 1, nil},
		{"deleted on the target", 1, 0, 1, nil},
	} {
		given := GivenQuotas{}
		if c.gave > 0 {
			given[web] = []map[string]float64{rate(c.gave)}
		}
		changes, before, after := MoveQuotas(of(c.here), of(c.there), given)
		if !maps.Equal(changes[web], c.want) {
			t.Errorf("%s: got %v, want %v", c.what, changes[web], c.want)
		}
		if again, _, _ := MoveQuotas(of(c.here), of(c.there), before); !reflect.DeepEqual(again, changes) {
			t.Errorf("%s: after a lost request, the changes are %v instead of %v", c.what, again, changes)
		}
		now := of(c.there)
		if c.want != nil {
			now = of(c.here)
		}
		for _, stored := range []GivenQuotas{before, after} {
			if again, _, _ := MoveQuotas(of(c.here), now, stored); len(again) > 0 {
				t.Errorf("%s: the next round changes %v", c.what, again)
			}
		}
	}
}
