package trend

import (
	"slices"
	"testing"
	"time"
)

func TestGraphsOfSeveralBrokers(t *testing.T) {
	t.Parallel()
	now := time.Unix(6000, 0)
	// Each broker has a sample for each minute. It lacks the link in those where its numbers are None.
	draw := func(minutes ...Values) Graphs {
		var samples []Sample
		for i, v := range minutes {
			if v != None {
				samples = append(samples, Sample{now.Add(time.Duration(i+1-len(minutes)) * Every), []Entry{{Object{Kind: Link, Link: "east"}, v}}})
			}
		}
		return Draw(samples, now, time.Duration(len(minutes))*Every)
	}
	link := func(lag, rpo, rate int64) Values { return Values{lag, rpo, rate, Unknown, Unknown} }
	sum := draw(None, None, None, None)
	sum.Add(draw(link(1, 10, 100), link(1, 10, 100), None, None))
	sum.Add(draw(link(2, 5, 200), link(Unknown, 70, 0), link(4, 4, 4), None))
	if want := []Values{link(3, 10, 300), link(Unknown, 70, 100), link(4, 4, 4), None}; len(sum.Series) != 1 || !slices.Equal(sum.Series[0].Points, want) {
		t.Errorf("the sum is %v, not %v", sum.Series, want)
	}
}
