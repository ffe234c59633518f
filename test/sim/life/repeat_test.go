package life

import (
	"fmt"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hawserio/hawser/internal/tier"
)

// outcome returns the lines of a life, and the records and group offsets that Kafka has at its end.
func outcome(t *testing.T, seed uint64) (lines, end []string) {
	simulate(t, seed, func(w *world) {
		live(w)
		for _, tp := range w.partitions() {
			l, _ := w.there().log(tp)
			end = append(end, fmt.Sprint(tp, texts(read(w.there(), tp)), l.end, w.kafka.Committed("g1")[tp], w.kafka.Committed("g2")[tp]))
		}
		w.mu.Lock()
		defer w.mu.Unlock()
		lines = slices.DeleteFunc(slices.Clone(w.trace), func(line string) bool { return strings.HasPrefix(line, "#") })
	})
	return lines, end
}

// A few ends may differ, because Go orders the goroutines of one instant.
func TestASeedRepeatsItsEvents(t *testing.T) {
	tier.Long(t, "it needs several seeds")
	t.Parallel()
	first := tier.Seed(t)
	runs, same := 0, 0
	for round := range tier.Rounds(t, "HAWSER_REPEATS", 4, 200) {
		n := uint64(round)
		runs++
		lines, end := outcome(t, first+n)
		linesAgain, endAgain := outcome(t, first+n)
		if !slices.Equal(lines, linesAgain) {
			t.Fatalf("seed %d gives\n%s\nand then\n%s", first+n, strings.Join(lines, "\n"), strings.Join(linesAgain, "\n"))
		}
		if slices.Equal(end, endAgain) {
			same++
		}
	}
	t.Logf("%d of %d seeds end with the same records and offsets twice", same, runs)
	if same < runs*3/4 {
		t.Fail()
	}
}

// A testing.B cannot run a simulated clock.
func TestSpeedOfLives(t *testing.T) {
	tier.Bench(t)
	const lives, goal = 100, 5
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(2))
	began := time.Now()
	t.Run("drills", func(t *testing.T) {
		for seed := range uint64(lives) {
			t.Run(fmt.Sprint(seed), func(t *testing.T) {
				t.Parallel()
				simulate(t, seed, drills)
			})
		}
	})
	rate := lives / time.Since(began).Seconds()
	t.Logf("%.1f lives with a failover and a failback in a second", rate)
	if rate < goal {
		tier.TooSlow(t, "want %d lives in a second", goal)
	}
}
