package roleplan

import (
	"testing"

	"github.com/hawserio/hawser/kafka"
)

func TestBothClustersNameTheSameTakeover(t *testing.T) {
	stopped := func(began, copied kafka.LeaderEpoch, followed bool) Copy {
		return Copy{Open: true, Terms: []Term{{}, {Began: began, Copied: copied}}, Followed: followed}
	}
	forced := func(c Copy, reversal string) Copy {
		c.OpenedIn = reversal
		return c
	}
	for name, c := range map[string]struct {
		here, there Copy
		want        Takeover
	}{
		"the other one mirrors":            {Original, Copy{}, TakenHere},
		"both are read-only":               {Copy{}, Copy{}, TakeoverUnknown},
		"the first failover":               {stopped(4100, 0, false), Original, TakenHere},
		"records of the other one's term":  {stopped(8200, 4101, false), stopped(4100, 0, true), TakenHere},
		"no records, and a higher epoch":   {stopped(4100, 0, true), stopped(8200, 0, false), TakenHere},
		"two restores of an older version": {stopped(4100, 0, true), stopped(8200, 0, true), TakeoverUnknown},
		"both ends of one reversal":        {forced(stopped(4100, 0, true), "a/1"), forced(Original, "a/1"), TakenByBoth},
		"ends of two reversals":            {forced(stopped(4100, 0, true), "a/2"), forced(Original, "a/1"), TakenHere},
	} {
		mirrored := c.want
		if c.want == TakenHere {
			mirrored = TakenThere
		}
		if got, other := LastTakeover(c.here, &c.there), LastTakeover(c.there, &c.here); got != c.want || other != mirrored {
			t.Errorf("%s: got %d and %d, want %d and %d", name, got, other, c.want, mirrored)
		}
	}
	if LastTakeover(Original, nil) != TakenThere || LastTakeover(stopped(4100, 0, true), nil) != TakeoverUnknown {
		t.Error("without an answer, only the first source knows that it has not taken over")
	}
}

func TestWhichRestoreNeedsAConfirmation(t *testing.T) {
	for last, want := range map[Takeover][2]bool{TakenHere: {true, true}, TakenThere: {}, TakenByBoth: {false, true}, TakeoverUnknown: {false, true}} {
		if got := [2]bool{last.NeedsConfirmation(0), last.NeedsConfirmation(1)}; got != want {
			t.Errorf("%d: got %v", last, got)
		}
	}
}
