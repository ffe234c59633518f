package stored

import (
	"fmt"
	"strings"
	"testing"
)

// changed applies one change each second, beginning at second 1.
func changed(changes string) Configs {
	c := Configs{Set: map[string]string{"cleanup.policy": "delete", "retention.ms": "700", "retention.bytes": "-1"}}
	for i, change := range strings.Fields(changes) {
		set := map[string]string{}
		for pair := range strings.SplitSeq(change, "&") {
			name, value, _ := strings.Cut(pair, "=")
			set[name] = value
		}
		c = c.Change(set, func(name string) string { return c.Set[name] }, int64(i+1)*1000)
	}
	return c
}

func (c Configs) text() string {
	return fmt.Sprint(c.Set["cleanup.policy"], " ", c.Set["retention.ms"], " ", c.Set["retention.bytes"])
}

func TestReplacedConfigs(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		changes, held string
		asOfMs        int64
		recovered     string
	}{
		{"retention.ms=1", "map[retention.ms:700]", 0, "delete 700 -1"},
		{"retention.ms=1 retention.ms=700", "map[]", 500, "delete 700 -1"},
		{"retention.ms=1 retention.ms=300", "map[retention.ms:700]", 0, "delete 700 -1"},
		{"retention.ms=300 retention.ms=1", "map[retention.ms:700]", 1500, "delete 300 -1"},
		{"retention.ms=-1", "map[]", 500, "delete -1 -1"},
		{"max.message.bytes=1", "map[]", 500, "delete 700 -1"},
		{"cleanup.policy=compact", "map[cleanup.policy:delete]", 0, "compact 700 -1"},
		{"cleanup.policy=compact", "map[cleanup.policy:delete]", 1500, "compact 700 -1"},
		{"cleanup.policy=compact", "map[cleanup.policy:delete]", 500, "delete 700 -1"},
		{"cleanup.policy=compact,delete", "map[cleanup.policy:delete]", 0, "delete 700 -1"},
		{"cleanup.policy=compact cleanup.policy=compact,delete", "map[cleanup.policy:delete]", 1500, "compact 700 -1"},
		{"retention.ms=-1&retention.bytes=9", "map[retention.bytes:-1]", 500, "delete 700 -1"},
		{strings.Repeat("retention.ms=1 retention.ms=2 ", 20), "map[retention.ms:700]", 500, "delete 700 -1"},
	} {
		got := changed(c.changes)
		if held := fmt.Sprint(got.Held()); held != c.held || len(got.Replaced) > replacedMax || (held == "map[]") != (got.Replaced == nil) {
			t.Errorf("%s holds %s in %v", c.changes, held, got.Replaced)
		}
		back := got.Recovered()
		if c.asOfMs != 0 {
			back = got.AsOf(c.asOfMs)
		}
		if back.text() != c.recovered || len(back.Replaced) > 0 && back.Replaced[len(back.Replaced)-1].AtMs > c.asOfMs {
			t.Errorf("%s returns as of %d with %s", c.changes, c.asOfMs, back.text())
		}
	}
}

func TestAReleaseLeavesOtherConfigsHeld(t *testing.T) {
	t.Parallel()
	both := changed("retention.ms=1&retention.bytes=9")
	if one := both.Release("retention.ms"); fmt.Sprint(one.Held()) != "map[retention.bytes:-1]" || one.Release("retention.bytes").Replaced != nil {
		t.Errorf("the rest is %v", one.Replaced)
	}
	if len(both.Held()) != 2 {
		t.Errorf("the release has changed the stored record: %v", both.Replaced)
	}
}
