package pushplan

import (
	"strings"
	"testing"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/configplan"
	"github.com/hawserio/hawser/link/state/obstacle"
)

func TestDeletesMore(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name, before, after string
		want                bool
	}{
		{"retention.ms", "604800000", "1", true}, {"retention.ms", "-1", "604800000", true}, {"retention.ms", "1", "-1", false},
		{"retention.bytes", "5", "6", false}, {"retention.bytes", "", "6", true}, {"max.message.bytes", "9", "1", false},
		{"cleanup.policy", "delete", "compact", true}, {"cleanup.policy", "compact", "compact,delete", true},
		{"cleanup.policy", "compact,delete", "compact", false},
	} {
		if got := configplan.DeletesMore(c.name, c.before, c.after); got != c.want {
			t.Errorf("%s from %q to %q: %v", c.name, c.before, c.after, got)
		}
	}
}

func TestAFailbackNeverUndoesARecovery(t *testing.T) {
	t.Parallel()
	ahead := Survey{End: 10, Stop: 10, Own: 10, Committed: kafka.NoOffset, Target: Bounds{End: 15, High: 15, Stable: 15}}
	deleted := Survey{End: 10, Stop: 10, Own: 10, Committed: kafka.NoOffset, Recovered: true, Target: Bounds{Start: 10, End: 10, High: 10, Stable: 10}}
	for name, f := range map[string]PushFacts{
		"removed": {Removed: []bool{true}, Parts: []Survey{ahead}}, "recovered": {Windowed: true, Parts: []Survey{deleted}},
	} {
		f.Failback, f.Exists, f.Known = true, true, true
		for _, f.Asked = range []Method{"", TranslateOffsets, DiscardWrites} {
			if why := PlanPush(f).Obstacle; !strings.Contains(why.Reason, "undo its recovery") || !why.Offers(obstacle.Recreate) {
				t.Errorf("%s, %q: the refusal is %+v", name, f.Asked, why)
			}
		}
		recreated, accepted, plain := f, f, f
		recreated.Asked, accepted.AcceptDifference, plain.Removed, plain.Windowed = Recreate, true, nil, false
		for _, allowed := range []PushFacts{recreated, accepted, plain} {
			if why := PlanPush(allowed).Obstacle.Reason; why != "" {
				t.Errorf("%+v is refused: %s", allowed, why)
			}
		}
	}
}
