package footprint

import (
	"slices"
	"testing"
)

func TestANewPairFindsItsPredecessor(t *testing.T) {
	note := func(link, topic, own, live string, count int64, topics ...string) FoundUndo {
		return FoundUndo{Topic: topic, Link: link, Pair: &UndoPair{Own: own, Live: live, Count: count}, Topics: topics}
	}
	for _, c := range []struct {
		name   string
		found  []FoundUndo
		shares bool
		inUse  []string
		live   []string // by each earlier link
	}{
		{name: "a standby lists a selected topic", found: []FoundUndo{note("old", "u", "B", "A", 0, "orders")}, live: []string{"A"}},
		{name: "a neighbor has other topics", found: []FoundUndo{note("old", "u", "B", "A", 0, "stock"), note("old", "u", "A", "A", 0)}, shares: true},
		{name: "a neighbor has a third Kafka", found: []FoundUndo{note("old", "u", "B", "C", 0, "orders")}, shares: true},
		{name: "this hawser runs that link", found: []FoundUndo{note("old", "u", "B", "A", 0, "orders")}, inUse: []string{"u"}},
		{name: "the target is live with the topics", found: []FoundUndo{note("old", "u", "B", "B", 1)}, shares: true, live: []string{"B"}},
		{name: "the target is live with other topics", found: []FoundUndo{note("old", "u", "B", "B", 1)}},
		{name: "the source gets a second standby", found: []FoundUndo{note("old", "u", "A", "A", 2)}, shares: true},
		{name: "the link was renamed between two switches", found: []FoundUndo{note("new", "u", "B", "B", 1), note("old", "u", "A", "A", 3)},
			live: []string{"A"}},
		{name: "a live neighbor does not outvote the standby", found: []FoundUndo{note("new", "u", "B", "A", 0, "orders"), note("old", "v", "B", "B", 5)},
			shares: true, live: []string{"A"}},
		{name: "two links contradict each other", found: []FoundUndo{note("new", "u", "A", "A", 2), note("old", "v", "B", "B", 5)}, shares: true,
			live: []string{"A", "B"}},
		{name: "a fence alone is no pair", found: []FoundUndo{{Topic: "f", Link: "new", Topics: []string{"orders"}}}, shares: true},
	} {
		link := NewPair{Name: "new", Source: "A", Target: "B", Selects: func(topic string) bool { return topic == "orders" }, SharesTopics: c.shares,
			InUse: c.inUse}
		var live []string
		for _, earlier := range link.Predecessors(c.found) {
			live = append(live, earlier.Newest().Pair.Live)
		}
		if !slices.Equal(live, c.live) {
			t.Errorf("%s: the earlier links call %v live, want %v", c.name, live, c.live)
		}
	}
}
