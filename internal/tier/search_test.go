package tier

import (
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestASearchEndsAtItsCountOrTime(t *testing.T) {
	for _, c := range []struct {
		run, seconds, exact string
		want                int
	}{
		{run: "short", want: 1},
		{want: 3},
		{run: "nightly", want: 50},
		{run: "nightly", seconds: "7", want: 7},
		{run: "nightly", seconds: "70", want: 50},
		{run: "nightly", seconds: "7", exact: "9", want: 9},
		{run: "short", exact: "9", want: 9},
	} {
		t.Setenv("HAWSER_TIER", c.run)
		t.Setenv("HAWSER_SEARCH_SECONDS", c.seconds)
		t.Setenv("HAWSER_EXAMPLE", c.exact)
		t.Setenv("HAWSER_SEED", "100")
		synctest.Test(t, func(t *testing.T) {
			var seeds []uint64
			for seed := range Seeds(t, "HAWSER_EXAMPLE", 3, 50) {
				seeds = append(seeds, seed)
				time.Sleep(time.Second)
			}
			if len(seeds) != c.want || seeds[0] != 100 || seeds[len(seeds)-1] != 99+uint64(c.want) {
				t.Errorf("%+v: %v", c, seeds)
			}
		})
	}
}

func TestRoundsEndAtTheirTimeButNotBeforeTheUsualCount(t *testing.T) {
	for _, c := range []struct {
		run, seconds, exact string
		want                int
	}{
		{run: "short", want: 3},
		{run: "nightly", want: 50},
		{run: "nightly", seconds: "1", want: 3},
		{run: "nightly", seconds: "7", want: 7},
		{run: "nightly", seconds: "7", exact: "9", want: 9},
		{exact: "2", want: 2},
	} {
		t.Setenv("HAWSER_TIER", c.run)
		t.Setenv("HAWSER_SEARCH_SECONDS", c.seconds)
		t.Setenv("HAWSER_EXAMPLE", c.exact)
		synctest.Test(t, func(t *testing.T) {
			var rounds []int
			for round := range Rounds(t, "HAWSER_EXAMPLE", 3, 50) {
				rounds = append(rounds, round)
				time.Sleep(time.Second)
			}
			if len(rounds) != c.want || rounds[len(rounds)-1] != c.want-1 {
				t.Errorf("%+v: %v", c, rounds)
			}
		})
	}
}

func TestASearchRunsEachSeedOnce(t *testing.T) {
	var sum atomic.Uint64
	Search(t, slices.Values([]uint64{1, 10, 100, 1000}), func(_ *testing.T, seed uint64) { sum.Add(seed) })
	if sum.Load() != 1111 {
		t.Errorf("the seeds add up to %d", sum.Load())
	}
}

// The search runs in a process of its own, because it has to fail.
func TestAFailedSeedSaysHowOftenItFails(t *testing.T) {
	if os.Getenv("HAWSER_EXAMPLE") == "fails" {
		var runs atomic.Int64
		Search(t, slices.Values([]uint64{6, 7, 8}), func(t *testing.T, seed uint64) {
			if seed == 8 || seed == 7 && runs.Add(1)%4 == 1 {
				t.Errorf("seed %d fails, as a repeat: %t", seed, IsRepeat(t))
			}
		})
		return
	}
	cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$")
	cmd.Env = append(os.Environ(), "HAWSER_EXAMPLE=fails")
	out, err := cmd.CombinedOutput()
	for text, want := range map[string]int{"Seed 7 has failed in 5 of 20 repeats": 1, "-count=16.": 1, "seed 7 fails, as a repeat: true": 5,
		"seed 7 fails, as a repeat: false": 1, "seed 8 fails": 1} {
		if got := strings.Count(string(out), text); err == nil || got != want {
			t.Errorf("%v: %q appears %d times in\n%s", err, text, got, out)
		}
	}
}
