package apps

import (
	"testing"
	"time"

	"github.com/hawserio/hawser/kafka"
)

func TestClientsMoveWithAllTopics(t *testing.T) {
	for name, c := range map[string]struct {
		facts          ClientFacts
		asks, mirrored bool
		want           Side
	}{
		"a new link":                    {ClientFacts{}, false, false, SideSource},
		"some have failed over":         {ClientFacts{Before: SideSource, Here: 1, Source: 1}, false, false, SideSource},
		"the last one is stopping":      {ClientFacts{Before: SideSource, Here: 1, Moving: 1}, false, false, SideSource},
		"all have failed over":          {ClientFacts{Before: SideSource, Here: 2, TwoWay: true}, false, false, SideHere},
		"some have returned":            {ClientFacts{Before: SideHere, Here: 1, Source: 1}, false, false, SideHere},
		"all have returned":             {ClientFacts{Before: SideHere, Source: 2}, false, false, SideSource},
		"the topics were deleted":       {ClientFacts{Before: SideHere}, false, false, SideHere},
		"nobody mirrors yet":            {ClientFacts{TwoWay: true}, true, false, NoSide},
		"the other cluster mirrors":     {ClientFacts{TwoWay: true}, true, true, SideHere},
		"each cluster mirrors":          {ClientFacts{TwoWay: true, Source: 1}, true, true, NoSide},
		"some were reversed":            {ClientFacts{TwoWay: true, Before: SideHere, Source: 1}, true, true, SideHere},
		"all were reversed":             {ClientFacts{TwoWay: true, Before: SideHere, Source: 2}, true, false, SideSource},
		"a standby does not ask at all": {ClientFacts{TwoWay: true, Before: SideSource, Source: 2}, false, true, SideSource},
	} {
		if asks, got := c.facts.MustAsk(), c.facts.Side(c.mirrored); asks != c.asks || got != c.want {
			t.Errorf("%s: asks %v, side %q", name, asks, got)
		}
	}
}

func TestForwardedFindsOtherProducers(t *testing.T) {
	var f Forwarded
	now := time.Unix(1000, 0)
	// send forwards batches of 10 records at the same time, and reports whether other records were found.
	send := func(sourceEnd kafka.Offset, bases ...kafka.Offset) bool {
		before := now
		now = now.Add(time.Second)
		round := 0
		for range bases {
			round = f.Begin()
		}
		for _, base := range bases {
			f.End(round, base, 10, now)
		}
		return f.Foreign(sourceEnd, before)
	}
	for _, step := range []struct {
		what      string
		got, want bool
	}{
		{"before the first batch", send(0), true},
		{"the first batch", send(110, 100), true},
		{"responses in another order", send(140, 130, 110, 120), false},
		{"an error and a duplicate", send(150, kafka.NoOffset, 130, 140), false},
		{"a record between two batches", send(161, 151), true},
		{"the next batch", send(171, 161), false},
		{"a record after the last batch", send(172), true},
	} {
		if step.got != step.want {
			t.Errorf("%s: %v", step.what, step.got)
		}
	}
}
