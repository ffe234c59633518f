package life

import (
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hawserio/hawser/internal/tier"
)

// TestYearsOfAPair has a drill in each month, and gives no other command. Between two shifts, hawser is shut down, as in TestYears.
func TestYearsOfAPair(t *testing.T) {
	t.Parallel()
	tier.Search(t, tier.Seeds(t, "HAWSER_PAIR_YEARS", 1, 100), func(t *testing.T, seed uint64) {
		t.Logf("HAWSER_SEED=%d HAWSER_PAIR_YEARS=1 go test ./test/sim/life -run TestYearsOfAPair", seed)
		simulate(t, seed, yearOfAPair)
	})
}

func yearOfAPair(w *world) {
	s := beginPair(w, map[string]bool{"table": true})
	defer s.stop()
	s.givesNoCommand = true
	for _, k := range s.kafkas() { // the services commit only during the shifts
		k.SetBrokerConfig("offsets.retention.minutes", "100000")
	}
	if s.apps.hasTable { // otherwise, hawser would copy it again after each rest
		s.must(s.active.SetConfig(stock, "delete.retention.ms", fmt.Sprint((100 * day).Milliseconds())))
	}
	s.setQuota()
	var second map[string]int
	for month := 1; month <= 12; month++ {
		s.note("MONTH %d", month)
		s.yearChores()
		if s.chance(2) {
			s.recover()
			s.idle(3 * day) // so that deletions wait through the drill
		}
		s.switchTo(s.standby)
		s.awaitSteps(s.random.IntN(16))
		s.yearChores()
		s.recover()
		s.idle(9 * day)
		s.idle(time.Until(time.Date(2026, time.Month(12+month), 26, 14, 0, 0, 0, time.UTC)))
		if month == 2 {
			second = s.census()
		}
	}
	for what, n := range s.census() {
		w.t.Logf("%s: %d after two months, %d after a year", what, second[what], n)
		slack := second[what] / 10
		if strings.HasPrefix(what, "bytes") { // numbers get longer
			slack = second[what]/4 + 100
		}
		if n > second[what]+slack {
			w.t.Errorf("the %s grow from %d to %d", what, second[what], n)
		}
	}
}

// yearChores leaves as many topics as it has found.
func (s *pairStory) yearChores() {
	if s.chance(2) {
		s.recreateNotes()
	} else {
		s.deleteNotes()
		s.createNotes()
	}
	pick(s.world, s.writeNotes, s.keepLonger, s.setQuota)()
}

// idle lets days pass, after which the link must be protected again by itself.
func (s *pairStory) idle(d time.Duration) {
	s.stopApps()
	s.apps.finish()
	s.do("skip %v", d)
	s.screens.turn()
	s.screens.excuse()
	s.startApps()
	s.recover()
}

// census counts what hawser stores, and what it has left on the Kafkas.
func (s *pairStory) census() map[string]int {
	s.live(40)
	counts := map[string]int{}
	for field, value := range reflect.ValueOf(*s.image()).Fields() {
		if field.IsExported() && value.Kind() == reflect.Map {
			counts["records in "+field.Name] = value.Len()
			text, _ := json.Marshal(slices.Collect(func(yield func(any) bool) {
				for _, one := range value.Seq2() {
					yield(one.Interface())
				}
			}))
			counts["bytes in "+field.Name] = len(text)
		}
	}
	logs, err := s.hawser.store.Partitions()
	s.must(err)
	counts["logs of hawser"] = len(logs)
	for _, k := range s.kafkas() {
		counts["ACLs of "+k.name] = len(k.ACLs())
		counts["topics of "+k.name] = len(k.Topics())
	}
	maps.DeleteFunc(counts, func(_ string, n int) bool { return n == 0 })
	return counts
}
