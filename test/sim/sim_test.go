package sim

import (
	"flag"
	"fmt"
	"os"
	"runtime/debug"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

var seedFlag = flag.Uint64("seed", 0, "the schedule that TestReplay runs")

const (
	eventsEach  = 170
	eventsLeast = 150 // on the mean
	// countedFrom is how many schedules must hit every cell of the state table hitsLeast times.
	countedFrom = 20000
	hitsLeast   = 100
	// stuckAfter is how long one schedule may take, of which a thousand take seconds.
	stuckAfter = 5 * time.Minute
	// linesShown is how much is shown of a schedule that failed.
	linesShown = 60
)

const replay = "replay it with: go test ./test/sim -run Replay -seed %d -v"

// schedules is how many are run: a few seconds' worth, or what HAWSER_SCHEDULES says.
func schedules(t testing.TB) int { return number(t, "HAWSER_SCHEDULES", 400) }

func number(t testing.TB, name string, otherwise int) int {
	text := os.Getenv(name)
	if text == "" {
		return otherwise
	}
	n, err := strconv.Atoi(text)
	if err != nil || n < 1 {
		t.Fatalf("%s is %q, and no number above 0", name, text)
	}
	return n
}

func runOne(t *testing.T, opts Options) (r Result) {
	stuck := time.AfterFunc(stuckAfter, func() {
		debug.SetTraceback("all")
		panic(fmt.Sprintf("seed %d does not end; "+replay, opts.Seed, opts.Seed))
	})
	defer stuck.Stop()
	synctest.Test(t, func(*testing.T) { r = Run(opts) })
	return r
}

// fail replays a failed schedule, and prints its last events and the command to see all of them.
func fail(t *testing.T, failed *Result) {
	again := runOne(t, Options{Seed: failed.Seed, Events: eventsEach, Trace: true})
	lines := again.Trace[max(0, len(again.Trace)-linesShown):]
	t.Fatalf("seed %d: %v\n%s\n"+replay, failed.Seed, failed.Err, strings.Join(lines, "\n"), failed.Seed)
}

// TestSchedules runs HAWSER_SCHEDULES schedules, the first with the seed HAWSER_FIRST.
func TestSchedules(t *testing.T) {
	n, first := schedules(t), number(t, "HAWSER_FIRST", 1)
	events, failed := runAll(t, uint64(first), n)
	if failed != nil {
		fail(t, failed)
	}
	rarest := Rarest(12)
	t.Logf("%d schedules from seed %d on, %d events, mean %d; the cells hit least: %v", n, first, events, events/int64(n), rarest)
	if n < countedFrom {
		return
	}
	if mean := events / int64(n); mean < eventsLeast {
		t.Errorf("a schedule has %d events on the mean, want %d", mean, eventsLeast)
	}
	if rarest[0].Hits < hitsLeast {
		t.Errorf("cells were hit fewer than %d times: %v", hitsLeast, rarest)
	}
}

// TestReplay runs one schedule and shows all of it.
func TestReplay(t *testing.T) {
	if *seedFlag == 0 {
		t.Skip("no -seed was given")
	}
	r := runOne(t, Options{Seed: *seedFlag, Events: eventsEach, Trace: true})
	for _, line := range r.Trace {
		t.Log(line)
	}
	if r.Err != nil {
		t.Fatal(r.Err)
	}
}

// TestSeedsAreReproducible runs some schedules again and again: a seed that found something must find it when it is replayed.
func TestSeedsAreReproducible(t *testing.T) {
	for seed := range uint64(number(t, "HAWSER_REPLAYED", 4)) {
		first := runOne(t, Options{Seed: seed + 1, Events: eventsEach, Trace: true})
		for n := range 30 {
			again := runOne(t, Options{Seed: seed + 1, Events: eventsEach, Trace: true})
			for i, line := range again.Trace {
				if i >= len(first.Trace) || line != first.Trace[i] {
					t.Fatalf("seed %d, replay %d, line %d:\n%s\ninstead of\n%s", seed+1, n+1, i, line, first.Trace[min(i, len(first.Trace)-1)])
				}
			}
			if len(again.Trace) != len(first.Trace) {
				t.Fatalf("seed %d, replay %d: %d lines, before %d", seed+1, n+1, len(again.Trace), len(first.Trace))
			}
		}
	}
}

// TestRareSchedules runs seeds that have failed, and that only long runs reach.
func TestRareSchedules(t *testing.T) {
	for seed, what := range map[uint64]string{
		36740:  "the source loses records after a comparison that had nothing to compare",
		40540:  "two restores begin at the same clock time, and each needs its own quarantine topic",
		42949:  "a mirror that was away too long misses the marker that aborts a later record of a key",
		70984:  "a fetch is lost before the faults end",
		99577:  "copying a topic again takes so long that the copy misses a tombstone",
		112627: "compaction hides an unclean election from the mirror of a mirror",
		132224: "a transaction begins immediately after a failover",
		137016: "a topic that may lack deletions becomes the source",
		140933: "the stop point of the other cluster is from mirroring a third one",
		318030: "the source is emptied while a topic is copied again",
		320206: "an unclean election reaches a commit marker that the cleaner of the source has relied on",
		402384: "a topic is copied again from a source that was failed over before it had caught up",
		726812: "a source that is becoming a mirror writes a marker during a compaction",
		728086: "an unclean election reaches such a commit marker while a topic is copied again",
		798317: "a mirror that was away too long misses the marker that commits a tombstone",
		904022: "records arrive after a long outage, just before a failover",
		979459: "a topic that may lack deletions becomes the source of one that was copied again",
	} {
		if r := runOne(t, Options{Seed: seed, Events: eventsEach, Basic: true}); r.Err != nil {
			t.Errorf("seed %d, in which %s: %v", seed, what, r.Err)
		}
	}
}

func TestAHoldIsReleasedAfterAFailoverInTheLastEvents(t *testing.T) {
	if r := runOne(t, Options{Seed: 1016466543, Events: eventsEach}); r.Err != nil {
		t.Error(r.Err)
	}
}

// A restore empties a log, and repeats that request because its response is late.
func TestARepeatedTruncationIsJudgedOnce(t *testing.T) {
	if r := runOne(t, Options{Seed: 557575509, Events: eventsEach}); r.Err != nil {
		t.Fatal(r.Err)
	}
}

// A restore copies a source again from a cluster that has compacted an aborted transaction. An older mirror of that source still has its records.
func TestASourceCanLackWhatAnotherCleanerHasRemoved(t *testing.T) {
	if r := runOne(t, Options{Seed: 875459613, Events: eventsEach}); r.Err != nil {
		t.Fatal(r.Err)
	}
}
