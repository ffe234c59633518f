package moveplan

import (
	"fmt"
	"os"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/hawserio/hawser/link/state/pushplan"
)

func TestAllPlansGiveTheSameOffsetsTheSameTime(t *testing.T) {
	const n = 10_000_000
	in := MoveSetting{Brokers: 1}
	oneGap := MoveTopic{Parts: []pushplan.Bounds{{Stable: n, End: n}}, Sample: HoleSample{Offsets: n, HoleCount: pushplan.HoleCount{Runs: 1, Empty: n}}}
	move, failback, gap := oneGap.Cost(in).OffsetTime(in).Round(time.Second), pushplan.PushPlan{Markers: n}.FillTime(), pushplan.MarkerTime(n)
	if move != failback || move != gap {
		t.Errorf("markers take %v in a move, %v in a failback, and %v in a gap", move, failback, gap)
	}
	highStart := MoveTopic{Parts: []pushplan.Bounds{{Start: n, Stable: n, End: n}}}
	if move, push := highStart.Cost(in).OffsetTime(in), (pushplan.PushPlan{Fillers: n}).FillTime(); move != push {
		t.Errorf("a high log start takes %v in a move, and %v in a push", move, push)
	}
}

func page(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile("../../../docs/" + name)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// measured returns a median from a benchmark's table.
func measured(t *testing.T, benchmark, name string, column int) float64 {
	t.Helper()
	row := regexp.MustCompile(fmt.Sprintf(`(?s)<!-- %s -->.*?\| %s (?:\|[^|]*){%d}\| ([0-9.]+)`, benchmark, name, column))
	found := row.FindStringSubmatch(page(t, "benchmarks.md"))
	if found == nil {
		t.Fatalf("docs/benchmarks.md has no such figure of %s", benchmark)
	}
	median, err := strconv.ParseFloat(found[1], 64)
	if err != nil {
		t.Fatal(err)
	}
	return median
}

// The model assumes one core at a time, while the benchmarks keep two busy.
func TestTheCostModelAgreesWithTheBenchmarks(t *testing.T) {
	const cores, tolerance = 2, 1.5
	for name, c := range map[string]struct {
		estimate time.Duration
		seconds  float64
	}{
		"a gap of 400,000 offsets":         {pushplan.MarkerTime(400_000), measured(t, "TestReturn", "nearby", 2)},
		"a log start of 1,000,000 offsets": {pushplan.PushPlan{Fillers: 1_000_000}.FillTime(), 1 / measured(t, "TestMoveRates", "nearby", 0)},
		"the gap of an emergency": {pushplan.MarkerTime(int64(measured(t, "TestStandbyEmergency", "hawser", 1))),
			measured(t, "TestStandbyEmergency", "hawser", 0)},
	} {
		if ratio := c.estimate.Seconds() / (cores * c.seconds); ratio > tolerance || ratio < 1/tolerance {
			t.Errorf("%s takes %.2f s on %d cores, but is estimated at %v on one. Correct pushplan/cost.go", name, c.seconds, cores, c.estimate)
		}
	}
	// In one partition, a marker waits for the record before it, so the second core does not help. That table can come from another machine than
	// the model, so the plain program's rate converts it.
	const plainOnModelMachine = 2780
	commit := pushplan.RunWork.Plus(1, pushplan.MarkerWork).Time()
	rate := measured(t, "TestStandbyCommits", "hawser", 0) * plainOnModelMachine / measured(t, "TestStandbyCommits", "plain program", 0)
	if ratio := commit.Seconds() * rate; ratio > tolerance || ratio < 1/tolerance {
		t.Errorf("a partition takes %.0f commits a second, but one is estimated at %v. Correct pushplan/cost.go", rate, commit)
	}
}

func TestTheManualShowsTheCostModel(t *testing.T) {
	text := page(t, "move-costs.md")
	for row, w := range map[string]pushplan.Work{"start of the log": pushplan.StartWork, "with a filler": pushplan.FillerWork,
		"with a marker": pushplan.MarkerWork, "transaction": pushplan.RunWork.Plus(1, pushplan.MarkerWork)} {
		if want := fmt.Sprintf("%s | %g µs | %g µs", row, w.Here/1e3, w.There/1e3); !strings.Contains(text, want) {
			t.Errorf("docs/move-costs.md lacks the row %q", want)
		}
	}
}
