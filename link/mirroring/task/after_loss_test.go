package task

import (
	"testing"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/plan"
)

func TestAGroupAheadOfASlowMirrorLeavesTheCutWhenItsFirstCommitIsMirrored(t *testing.T) {
	var d doubted
	cuts := []plan.LostEnd{{Offset: 2, End: 4, Groups: map[string]kafka.Offset{"g": 4}}}
	for _, step := range []struct {
		generation        int64
		end, commit, want kafka.Offset
		waits             bool
	}{
		{1, 3, 4, 2, false}, // known to be from before the loss
		{1, 5, 42, 2, true},
		{1, 41, 72, 2, true},
		{1, 51, 102, 102, false},
		{2, 51, 102, 2, true}, // another loss
	} {
		b := plan.Bound{End: step.end, Generation: step.generation, Cuts: cuts}
		if got, waits := d.position(b, "g", step.commit, kafka.NoEpoch, 2); got != step.want || waits != step.waits {
			t.Errorf("%+v: got %d, %v", step, got, waits)
		}
	}
}
