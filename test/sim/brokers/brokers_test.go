package brokers

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/hawserio/hawser/internal/tier"
)

func run(t *testing.T, seed uint64) (result Result) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) { result = Run(seed, t.TempDir()) })
	return result
}

// TestSchedules runs as many seeds as HAWSER_BROKER_RUNS says, from HAWSER_SEED on.
func TestSchedules(t *testing.T) {
	tier.Search(t, tier.Seeds(t, "HAWSER_BROKER_RUNS", 150, 2000), check)
}

// TestPlanted must fail with each fault that scripts/faults plants.
func TestPlanted(t *testing.T) {
	if os.Getenv("HAWSER_PLANT") != "" {
		search(t, 0, 2000)
	} else {
		search(t, 0, 2)
	}
}

// search runs seeds until one fails.
func search(t *testing.T, first uint64, runs int) {
	for seed := first; seed < first+uint64(runs) && !t.Failed(); seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) { check(t, seed) })
	}
}

// check runs one seed, and prints its trace if it fails for the first time.
func check(t *testing.T, seed uint64) {
	switch result := run(t, seed); {
	case result.Failure == "":
	case tier.IsRepeat(t):
		t.Error(result.Failure)
	default:
		t.Errorf("\n%s\nTo repeat this: HAWSER_SEED=%d HAWSER_BROKER_RUNS=1 go test ./test/sim/brokers -run TestSchedules",
			strings.Join(result.Trace, "\n"), seed)
	}
}

// TestASeedRepeatsItsRun also wants all kinds of events in these runs.
func TestASeedRepeatsItsRun(t *testing.T) {
	missing := []string{"handed over", "seals journal", "crashes at entries", "is paused", "loses its lease", "registers again", "was replaced",
		"shuts down", "deletes"}
	for seed := range uint64(20) {
		first, second := append(run(t, seed).Trace, "the end"), append(run(t, seed).Trace, "the end")
		for i, line := range first {
			if line != second[i] {
				t.Fatalf("seed %d:\n%s\nThe second run has instead:\n%s", seed, strings.Join(first[max(0, i-10):i+1], "\n"), second[i])
			}
			missing = slices.DeleteFunc(missing, func(event string) bool { return strings.Contains(line, event) })
		}
	}
	if len(missing) > 0 {
		t.Errorf("no run has these events: %q", missing)
	}
}
