package push

import (
	"testing"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/meta"
)

func TestTakingBackAGapThatClientsHaveSeenIsNamed(t *testing.T) {
	for end, want := range map[kafka.Offset]int{4: 0, 104: 1} {
		var out Outcome
		review{}.describeUndo(&assessment{topic: &meta.Topic{}, plan: pushplan.PushPlan{Method: pushplan.MirrorAgain},
			facts: pushplan.PushFacts{Parts: []pushplan.Survey{{Stop: 4, Own: 104, End: end, Target: pushplan.Bounds{End: 6}}}}}, &out, false)
		if len(out.Warnings) != want {
			t.Errorf("with the end offset %d: %q", end, out.Warnings)
		}
	}
}
