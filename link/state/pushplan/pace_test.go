package pushplan

import (
	"fmt"
	"testing"
	"time"
)

func TestAPacePredictsTheCopy(t *testing.T) {
	for name, c := range map[string]struct {
		backlog, copied, written, burst int64 // the rates are for each of 30 rounds of 1 s. The burst arrives in the last
		want                            string
	}{
		"gains":        {9000, 200, 100, 0, "false 1m0s 30s false"},
		"loses":        {1000, 100, 200, 0, "false -1ns 40s true"},
		"stands still": {1000, 0, 0, 0, "false -1ns -1ns false"},
		"has all":      {0, 0, 0, 0, "true 0s 0s false"},
		"follows":      {100, 100, 100, 0, "true 0s 1s false"},
		"wakes up":     {0, 0, 0, 20, "true 0s -1ns false"},
		"gets a burst": {100, 100, 100, 900, "false 10s 10s false"},
	} {
		var p Pace
		s := Sample{At: time.Unix(0, 0), Stable: c.backlog, Took: time.Second}
		for round := range 30 {
			s.At, s.Pushed = s.At.Add(time.Second), s.Pushed+c.copied
			s.Compared, s.Current, s.Stable = s.Pushed, s.Pushed >= s.Stable, s.Stable+c.written
			if round == 29 {
				s.Stable += c.burst
			}
			p.Add(s)
		}
		f := p.Forecast()
		if got := fmt.Sprint(f.KeepsUp, f.CatchUp, f.Drain, f.LosesGround); got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}

func TestTheLastComparisonHasItsOwnRate(t *testing.T) {
	var p Pace
	for second := range int64(31) {
		p.Add(Sample{At: time.Unix(second, 0), Took: time.Second, Compared: 100 * second, Pushed: 5000, Stable: 5000})
	}
	if left := p.Forecast().CatchUp; left != 20*time.Second {
		t.Errorf("2,000 offsets at 100 a second take %v", left)
	}
}
