package switching

import (
	"testing"
	"time"

	"github.com/hawserio/hawser/link/state/moveplan"
)

// Cuts fail if a broker of hawser is lost, which the scenarios with their single broker cannot show.
func TestFailingCutsEndTheProtection(t *testing.T) {
	const problem = "broker 2 does not answer"
	for name, c := range map[string]struct {
		moveplan.Standing
		fails bool
	}{
		"the cuts work":                   {moveplan.Standing{CutAge: new(time.Second)}, false},
		"there is no cut yet":             {moveplan.Standing{}, true},
		"they fail during an election":    {moveplan.Standing{CutAge: new(5 * time.Second), CutProblem: problem}, false},
		"they keep failing":               {moveplan.Standing{CutAge: new(20 * time.Second), CutProblem: problem}, true},
		"the link rests after a slow cut": {moveplan.Standing{CutAge: new(time.Minute)}, false},
		"a cut does not end":              {moveplan.Standing{CutAge: new(4 * time.Minute)}, true},
	} {
		j := &judging{}
		j.standbyCuts(&c.Standing)
		if j.Errors.has(CutsFail) != c.fails || c.fails && c.CutProblem != "" && j.Errors[0].Text != problem {
			t.Errorf("%s: the errors are %+v", name, j.Errors)
		}
	}
}
