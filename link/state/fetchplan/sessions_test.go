package fetchplan

import (
	"testing"
	"time"
)

func TestSessionsFollowSizeAndTraffic(t *testing.T) {
	var s Sessions
	for i, c := range []struct {
		partitions int
		rate       float64
		most, want int
	}{
		{256, 0, 100, 0}, {300, 0, 100, 4}, {250, 0, 100, 4}, {150, 0, 100, 0}, // it does not flap at the limit
		{2000, 0, 100, 21}, {1900, 0, 100, 21}, {2000, 0, 5, 5}, {2000, 0, 0, 0}, {100_000, 0, 100, 32}, {1900, 0, 100, 20}, {1300, 0, 100, 14},
		{3000, 5000, 100, 32}, {3000, 5000, 100, 32}, {3000, 100, 100, 32}, // a burst
		{3000, 500, 100, 32}, {3000, 500, 100, 32}, {3000, 500, 100, 2}, {100_000, 500, 100, 32},
		{3000, 200, 100, 2}, {3000, 200, 100, 2}, {3000, 200, 100, 2}, {1000, 1000, 100, 0},
		{3000, 50, 100, 2}, {3000, 50, 100, 2}, {3000, 50, 100, 32},
		{10_000, 100, 100, 32}, {10_000, 100, 100, 32}, {10_000, 100, 100, 32}, // many partitions alone are no heavy traffic
		{1500, 1000, 100, 16}, {1500, 1000, 100, 16}, {1500, 1000, 100, 16}, {1500, 3000, 100, 16}, {1500, 3000, 100, 16}, {1500, 3000, 100, 0},
	} {
		s = s.Next(c.partitions, c.rate, c.most)
		if s.Quiet != c.want {
			t.Fatalf("survey %d, %+v: %+v", i, c, s)
		}
	}
}

func TestBusyPartitionsAndCommitsAreApart(t *testing.T) {
	s, sizes := Sessions{}.Next(1920, 0, 100), map[int]int{}
	for p := range int32(1920) {
		sizes[s.Of(7, p, false)]++
	}
	for session := 1; session <= s.Quiet; session++ {
		if sizes[session] < 96 || sizes[session] > 112 {
			t.Errorf("session %d has %d partitions", session, sizes[session])
		}
	}
	if busy, commits := s.Of(7, 0, true), s.OfCommits(7, 0, true); busy != 0 || commits != s.Quiet+1 {
		t.Errorf("busy ones are in session %d, and commits in %d", busy, commits)
	}
}

func TestOnlyQuickResponsesOfLargeLinksPause(t *testing.T) {
	const ms = time.Millisecond
	for _, c := range []struct {
		all, session, own int
		want              time.Duration
	}{{2000, 1, 100, 0}, {2000, 0, 2000, 0}, {3000, 1, 100, 80 * ms}, {3000, 0, 3000, 80 * ms}, {100_000, 1, 100, 200 * ms}} {
		if got := (Sessions{Partitions: c.all}).Pause(c.session, c.own); got != c.want {
			t.Errorf("%+v: a pause of %v", c, got)
		}
	}
	if s := (Sessions{Partitions: 3000}); s.Pause(0, 10) > 10*ms {
		t.Errorf("a few busy partitions pause for %v", s.Pause(0, 10))
	}
	var h Haste
	for i, c := range []struct {
		took   time.Duration
		pauses bool
	}{{0, false}, {0, false}, {0, false}, {0, true}, {50 * ms, true}, {500 * ms, false}, {0, false}} {
		var pauses bool
		h, pauses = h.After(c.took, 80*ms)
		if pauses != c.pauses {
			t.Errorf("response %d pauses: %v", i, pauses)
		}
	}
}

func TestAPartitionIsBusyOnlyWhileItsProducersAre(t *testing.T) {
	var a Activity
	second := func(responses int) bool {
		for range responses {
			a.Add(1000)
		}
		a.Review(Fading(time.Second))
		return a.Busy
	}
	if second(1) || !second(10_000) || !second(0) {
		t.Fatal("one response must not make it busy, and one quiet second must not end that")
	}
	for range 30 {
		second(0)
	}
	if a.Busy {
		t.Error("it is still busy after half a minute")
	}
}
