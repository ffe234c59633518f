package configplan

import (
	"errors"
	"slices"
	"strings"
	"testing"
)

func TestAStarAddsToTheList(t *testing.T) {
	t.Parallel()
	if !slices.Equal(Synced([]string{"*"}), Synced(nil)) || Added(nil) != nil || Added([]string{"segment.ms"}) != nil {
		t.Errorf("* syncs %v", Synced([]string{"*"}))
	}
	own := []string{"cleanup.policy", "compression.type", "*"}
	for name, want := range map[string]bool{"segment.ms": true, "min.cleanable.dirty.ratio": true, "compression.type": false,
		"retention.ms": false, "min.insync.replicas": false, "preallocate": false, "internal.segment.bytes": false} {
		if slices.Contains(Added(own), name) != want {
			t.Errorf("%s is added: %v", name, !want)
		}
	}
	if FollowsLogStart(own) {
		t.Error("a list without retention follows the log start")
	}
}

func TestAnOverrideOfAnAddedConfigWins(t *testing.T) {
	t.Parallel()
	const name = "segment.ms"
	check := func(_, value string) error { return map[string]error{"bad": errors.New("refused")}[value] }
	// Each step sets the value on the source (s) or on the mirror topic (m), and has the value of the mirror topic after a sync.
	for _, steps := range []string{"s1:1 s2:2 s:", "s1:1 m5:5 s2:5 s5:5 s6:5 s:5 s7:5 m:7", "m5:5 s1:5 m:1", "s1:1 sbad:"} {
		there, now := map[string]string{}, AddedConfigs{Set: map[string]string{}}
		for step := range strings.FieldsSeq(steps) {
			value, want, _ := strings.Cut(step[1:], ":")
			changed := map[byte]map[string]string{'s': there, 'm': now.Set}[step[0]]
			changed[name] = value
			if value == "" {
				delete(changed, name)
			}
			now = FollowAdded([]string{name}, there, now, check)
			if now.Set[name] != want {
				t.Errorf("%s: after %s, the topic has %q", steps, step, now.Set[name])
			}
		}
	}
	returned := AddedConfigs{Set: map[string]string{name: "5"}, Copied: map[string]string{name: "1"}}
	if got := FollowAdded([]string{name}, returned.Set, returned, check); got.Overrides != nil {
		t.Errorf("a value that a failback has given to the source is an override: %v", got)
	}
}
