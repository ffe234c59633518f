package cut

import "testing"

func TestATransactionBeforeASeamDoesNotHoldBackTheNextOne(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		atSeam, ownEpochs bool
		next              []string
		dropped           int
	}{
		"each transaction has its epoch": {true, true, []string{"debits", "credits"}, 0},
		"all have the same epoch":        {true, false, []string{"debits", "credits"}, 0},
		"the next one is not whole":      {true, false, []string{"debits", "credits", "dead"}, 1},
		"the marker can still arrive":    {true, true, []string{"debits"}, 2},
		"there is no seam":               {false, true, []string{"debits", "credits"}, 2},
	} {
		s := newScript("dead")
		s.SpareHealthy = false
		s.commit("app", 95_000, nil, "debits", "credits")
		s.Logs[tp("credits", 0)] = Log{End: 2, AtSeam: c.atSeam}
		if !c.ownEpochs {
			s.epoch--
		}
		s.commit("app", 99_000, nil, c.next...)
		for i := range s.States {
			s.States[i].OwnEpoch = c.ownEpochs
			if !s.States[i].Prepares {
				s.States[i].AtMs += 2 * testSkew
			}
		}
		if got := Decide(s.Facts); got.Dropped != c.dropped || len(got.Unproven) > 0 {
			t.Errorf("%s: the cut is %+v", name, got)
		}
	}
}
