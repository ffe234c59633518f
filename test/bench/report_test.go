//go:build bench

package bench

import (
	"fmt"
	"math"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
)

const (
	resultsPage = "../../docs/benchmarks.md"
	runsLeast   = 3
)

// table has the runs of the programs in one comparison.
type table struct {
	programs, figures []string // in the order of their first runs
	values            map[[2]string][]float64
}

func (tb *table) add(program string, f figures) {
	if tb.values == nil {
		tb.values = map[[2]string][]float64{}
	}
	if !slices.Contains(tb.programs, program) {
		tb.programs = append(tb.programs, program)
	}
	for i, name := range f.names {
		if !slices.Contains(tb.figures, name) {
			tb.figures = append(tb.figures, name)
		}
		key := [2]string{program, name}
		tb.values[key] = slices.Sorted(slices.Values(append(tb.values[key], f.values[i])))
	}
}

// of returns the median, or NaN for a figure that was not measured.
func (tb *table) of(program, figure string) float64 {
	runs := tb.values[[2]string{program, figure}]
	if len(runs) == 0 {
		return math.NaN()
	}
	return (runs[len(runs)/2] + runs[(len(runs)-1)/2]) / 2
}

func (tb *table) ratio(figure, to string) float64 {
	return tb.of(thisVersion, figure) / tb.of(to, figure)
}

// rounded keeps three digits.
func rounded(value float64) string {
	short, _ := strconv.ParseFloat(fmt.Sprintf("%.3g", value), 64)
	return strconv.FormatFloat(short, 'f', -1, 64)
}

// markdown has the median and the range of each figure. runs is the number of runs of the figure with the fewest.
func (tb *table) markdown(programs, names []string) (text string, runs int) {
	runs = math.MaxInt
	text = "| | " + strings.Join(names, " | ") + " |\n" + strings.Repeat("|---", len(names)+1) + "|\n"
	for _, program := range programs {
		if !slices.Contains(tb.programs, program) {
			runs = 0
		}
		text += "| " + program
		for _, name := range names {
			text += " | "
			if all := tb.values[[2]string{program, name}]; len(all) > 0 {
				text += fmt.Sprintf("%s (%s to %s)", rounded(tb.of(program, name)), rounded(all[0]), rounded(all[len(all)-1]))
				runs = min(runs, len(all))
			}
		}
		text += " |\n"
	}
	return text, runs
}

// publish replaces the results of this benchmark in the manual if HAWSER_UPDATE is set, and reports whether it has. The other binary is
// left out. below follows the table.
func (tb *table) publish(t *testing.T, programs, names []string, below string) bool {
	t.Helper()
	if os.Getenv("HAWSER_UPDATE") == "" {
		return false
	}
	text, runs := tb.markdown(slices.DeleteFunc(slices.Clone(programs), func(p string) bool { return p == oldVersion }), names)
	if runs < runsLeast || os.Getenv("HAWSER_STEADY_SHRINK")+os.Getenv("HAWSER_BENCH_SECONDS")+os.Getenv("HAWSER_BENCH_MB") != "" {
		t.Errorf("the manual takes only results of the default sizes, with at least %d runs of each program", runsLeast)
		return false
	}
	page, err := os.ReadFile(resultsPage)
	begin, end := "<!-- "+t.Name()+" -->\n", "<!-- end -->"
	before, rest, _ := strings.Cut(string(page), begin)
	_, after, found := strings.Cut(rest, end)
	if !found {
		t.Fatalf("%s has no lines %q and %q: %v", resultsPage, begin, end, err)
	}
	if err := os.WriteFile(resultsPage, []byte(before+begin+text+below+end+after), 0o644); err != nil {
		t.Fatal(err)
	}
	return true
}

func (f figures) line() (text string) {
	for i, name := range f.names {
		text += fmt.Sprintf("%s %s, ", name, rounded(f.values[i]))
	}
	return text + fmt.Sprintf("load %.1f", load())
}

func runsEach(t *testing.T) int { return envInt(t, "HAWSER_BENCH_RUNS", runsLeast) }

// sideBySide lets the programs take turns, with one run each time. It prints each run and then the medians, and publishes those that are shown.
func sideBySide(t *testing.T, programs, shown []string, measure func(t *testing.T, program string) figures) (tb table) {
	all := withVariants(programs)
	for run := range runsEach(t) {
		for i := range all {
			tb.run(t, all[(run+i)%len(all)], func(t *testing.T, program string) []figures {
				f := measure(t, program)
				fmt.Println(f.line())
				return []figures{f}
			})
		}
	}
	tb.conclude(t, programs, shown)
	return tb
}

// oneByOne is sideBySide for programs that take long to warm up. Each has all its runs at once.
func oneByOne(t *testing.T, programs, shown []string, measure func(t *testing.T, program string) []figures) (tb table) {
	for _, program := range withVariants(programs) {
		tb.run(t, program, measure)
	}
	tb.conclude(t, programs, shown)
	return tb
}

func withVariants(programs []string) []string {
	if slices.Contains(programs, thisVersion) {
		return slices.Concat(programs, variants())
	}
	return programs
}

func (tb *table) run(t *testing.T, program string, measure func(t *testing.T, program string) []figures) {
	if binaryOf(t, program) == "" {
		return
	}
	t.Run(program, func(t *testing.T) {
		for _, f := range measure(t, program) {
			if !t.Failed() {
				tb.add(program, f)
			}
		}
	})
}

func (tb *table) conclude(t *testing.T, programs, shown []string) {
	text, _ := tb.markdown(tb.programs, tb.figures)
	fmt.Printf("%s, median (range):\n%s", t.Name(), text)
	if len(shown) > 0 {
		tb.publish(t, programs, shown, "")
	}
}

func atMost(t *testing.T, what string, value, goal float64) {
	t.Helper()
	switch {
	case math.IsNaN(value) || math.IsNaN(goal):
		fmt.Printf("goal | %s | not measured\n", what)
	case value > goal:
		t.Errorf("goal | %s | %.3g misses %.3g", what, value, goal)
	default:
		fmt.Printf("goal | %s | %.3g meets %.3g\n", what, value, goal)
	}
}
