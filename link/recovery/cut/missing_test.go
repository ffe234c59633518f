package cut

import (
	"slices"
	"testing"

	"github.com/hawserio/hawser/kafka"
)

func TestATransactionBeforeASeamDoesNotHoldBackTheNextOne(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		atSeam, ownEpochs, overtaken bool
		next                         []string
		dropped                      int
	}{
		"each transaction has its epoch": {true, true, false, []string{"debits", "credits"}, 0},
		"all have the same epoch":        {true, false, false, []string{"debits", "credits"}, 0},
		"the next one is not whole":      {true, false, false, []string{"debits", "credits", "dead"}, 1},
		"the marker can still arrive":    {true, true, false, []string{"debits"}, 2},
		"the log has caught up since":    {true, true, true, []string{"debits"}, 0},
		"there is no seam":               {false, true, true, []string{"debits", "credits"}, 2},
	} {
		s := newScript("dead")
		s.SpareHealthy = false
		s.commit("app", 95_000, nil, "debits", "credits")
		s.Logs[tp("credits", 0)] = Log{End: 2, AtSeam: c.atSeam}
		if !c.ownEpochs {
			s.epoch--
		}
		s.commit("app", 99_000, nil, c.next...)
		s.setStates(c.ownEpochs, c.overtaken)
		if got := Decide(s.Facts); got.Dropped != c.dropped || len(got.Unproven) > 0 {
			t.Errorf("%s: the cut is %+v", name, got)
		}
	}
}

// setStates also gives the markers some time.
func (s *script) setStates(ownEpochs, overtaken bool) {
	for i := range s.States {
		s.States[i].OwnEpoch, s.States[i].Overtaken = ownEpochs, overtaken
		if !s.States[i].Prepares {
			s.States[i].AtMs += 2 * testSkew
		}
	}
}

// The second of three transactions has the offsets 2 and 3 of a repartition topic, which were purged before they were mirrored.
func TestAPurgedTransactionStaysWithItsReader(t *testing.T) {
	t.Parallel()
	repartition := tp("repartition", 0)
	for name, c := range map[string]struct {
		overtaken bool
		consumed  Consumed // by the third one
		next      []string
		dropped   int
	}{
		"the reader has a later marker there": {false, Consumed{repartition, 4}, []string{"totals", "repartition"}, 0},
		"the log has caught up since":         {true, Consumed{repartition, 4}, []string{"totals"}, 0},
		"the marker can still arrive":         {false, Consumed{repartition, 4}, []string{"totals"}, 2},
		"the reader is not whole":             {true, Consumed{repartition, 4}, []string{"totals", "repartition", "dead"}, 2},
		"nobody has read the records":         {true, Consumed{repartition, 2}, []string{"totals", "repartition"}, 2},
	} {
		for _, ownEpochs := range []bool{true, false} {
			s := newScript("dead")
			s.SpareHealthy = false
			commit := func(atMs int64, input []Consumed, topics ...string) {
				if !ownEpochs {
					s.epoch = 0
				}
				s.commit("app", atMs, input, topics...)
			}
			commit(80_000, nil, "totals", "repartition")
			commit(95_000, nil, "totals", "repartition")
			commit(95_100, []Consumed{c.consumed}, c.next...)
			log := s.Logs[repartition]
			log.Runs, log.Lost, log.Gaps = slices.Delete(log.Runs, 1, 2), true, []Gap{{2, 4}}
			s.Logs[repartition] = log
			s.setStates(ownEpochs, c.overtaken)
			if got := Decide(s.Facts); got.Dropped != c.dropped {
				t.Errorf("%s, with own epochs %v: the cut is %+v", name, ownEpochs, got)
			}
		}
	}
}

// A cut has kept a purged transaction with its reader. Then the source purges the next records too, and their reader has not arrived.
func TestASecondPurgeTakesNothingFromTheStandby(t *testing.T) {
	t.Parallel()
	repartition, totals := tp("repartition", 0), tp("totals", 0)
	decide := func(pushed kafka.Offset, gaps ...Gap) Cut {
		s := newScript()
		s.SpareHealthy = false
		s.commit("app", 95_000, nil, "totals", "repartition")
		s.commit("app", 95_100, []Consumed{{repartition, 2}}, "totals")
		s.Logs[repartition] = Log{End: gaps[len(gaps)-1].To, Lost: true, Gaps: gaps}
		log := s.Logs[totals]
		log.Pushed = pushed
		s.Logs[totals] = log
		s.setStates(true, true)
		return Decide(s.Facts)
	}
	first, second := Gap{0, 2}, Gap{2, 4}
	if got := decide(0, first); got.Parts[totals].Open != 4 {
		t.Fatalf("after one purge, the cut is %+v", got)
	}
	// The second gap could have the marker, so a standby that has nothing waits.
	if got := decide(0, first, second); got.Parts[totals].Open != 0 || !slices.Equal(got.Unproven, []string{"app"}) {
		t.Errorf("after two purges, the cut is %+v", got)
	}
	for pushed := kafka.Offset(1); pushed <= 4; pushed++ {
		if got := decide(pushed, first, second); got.Dropped > 0 || got.Parts[totals].To != 4 || len(got.Torn) != 1 {
			t.Errorf("for a standby that ends at offset %d, the cut is %+v", pushed, got)
		}
	}
}
