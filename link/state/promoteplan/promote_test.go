package promoteplan

import (
	"testing"

	"github.com/hawserio/hawser/link/state/fetchplan"
	"github.com/hawserio/hawser/link/state/mirror"
)

func TestPromoteObstacles(t *testing.T) {
	caughtUp := PromoteFacts{Topic: "t", CaughtUp: true, SourcePartitions: 3, MirrorPartitions: 3}
	if got := PromoteObstacles(caughtUp); len(got) != 0 {
		t.Errorf("nothing stands in the way, but %v", got)
	}
	for name, change := range map[string]func(*PromoteFacts){
		"lag": func(f *PromoteFacts) { f.CaughtUp = false },
		"fault": func(f *PromoteFacts) {
			f.Judged = fetchplan.Judged{Judgement: fetchplan.Wait, Problem: mirror.Problem{Code: string(mirror.Authorization), Text: "x"}}
		},
		"configs": func(f *PromoteFacts) {
			f.ConfigProblems = []mirror.Problem{{Code: string(mirror.Authorization), Text: "x"}}
		},
		"changed":    func(f *PromoteFacts) { f.ConfigsChanged = true },
		"partitions": func(f *PromoteFacts) { f.SourcePartitions = 4 },
		"fewer":      func(f *PromoteFacts) { f.SourcePartitions = 2 },
		"offsets":    func(f *PromoteFacts) { f.OffsetsWanted = true },
		"group": func(f *PromoteFacts) {
			f.OffsetProblems = []mirror.Problem{{Code: "CONSUMER_GROUP_IN_USE_ERROR", Text: "x"}}
		},
	} {
		f := caughtUp
		change(&f)
		if got := PromoteObstacles(f); len(got) != 1 {
			t.Errorf("%s: %v, want one obstacle", name, got)
		}
	}
	done := caughtUp
	done.OffsetsWanted, done.OffsetsDone = true, true
	if got := PromoteObstacles(done); len(got) != 0 {
		t.Errorf("offsets are synced, but %v", got)
	}
}
