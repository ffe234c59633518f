package offsetplan

import (
	"testing"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/share/ranges"
)

const nowhere = kafka.NoOffset

// look is one round of a push for one partition of a consumer group.
type look struct {
	source, target kafka.Offset // the commits of the group
	end            kafka.Offset // of the target's log, if it is below 1,000
	ownCommit      bool         // a member has made the commit on the target
	unwatched      bool
	writeFails     bool
	before         func(*CopiedOffset)
	want           kafka.Offset // the position on the target afterwards
}

func (l look) run(c *CopiedOffset) kafka.Offset {
	if l.before != nil {
		l.before(c)
	}
	end := l.end
	if end == 0 {
		end = 1000
	}
	sides := GroupSides{
		Source: &GroupPosition{Commit: l.source, State: ranges.Snapshot{Start: l.source}},
		Want:   ranges.Snapshot{Start: min(l.source, end)}, Short: l.source > end, End: end,
		There: ranges.Snapshot{Start: l.target}, HasEpoch: l.ownCommit, Unwatched: l.unwatched,
	}
	c.Observe(sides)
	state, writes := c.Place(sides, c.Moved)
	if !writes || l.writeFails {
		return l.target
	}
	c.Written(sides)
	return state.Start
}

func TestWhereAPushPlacesAGroup(t *testing.T) {
	copied := look{source: 10, target: nowhere, want: 10}
	moved := look{source: 10, target: 50, ownCommit: true, want: 50}
	deleted := look{source: 10, target: nowhere, want: nowhere}
	copiedAgain := func(c *CopiedOffset) { c.LoseTopic(true) }
	translated := func(c *CopiedOffset) { c.LoseTopic(false) }
	shortened := func(c *CopiedOffset) {
		c.LoseTopic(true)
		c.LoseRecords(30)
	}
	for name, looks := range map[string][]look{
		"it follows the source both ways":     {copied, {source: 20, target: 10, want: 20}, {source: 5, target: 20, want: 5}},
		"it waits for its records":            {{source: 20, target: nowhere, end: 15, want: 15}, {source: 20, target: 15, want: 20}},
		"a failed commit is repeated":         {copied, {source: 20, target: 10, writeFails: true, want: 10}, {source: 20, target: 10, want: 20}},
		"a new group is not taken back":       {moved},
		"a new group is taken forward":        {{source: 70, target: 50, ownCommit: true, want: 70}},
		"a moved group keeps its position":    {copied, moved, moved},
		"a moved group can be reset":          {copied, moved, {source: 10, target: 3, ownCommit: true, want: 3}},
		"a group can return to the source":    {copied, moved, {source: 20, target: 50, ownCommit: true, want: 20}},
		"of two unseen commits, the higher":   {copied, {source: 20, target: 50, ownCommit: true, unwatched: true, want: 50}},
		"a new copy gets the moved position":  {copied, moved, {before: copiedAgain, source: 10, target: nowhere, want: 50}},
		"also if the position vanishes first": {copied, moved, deleted, {before: copiedAgain, source: 10, target: nowhere, want: 50}},
		"but not before it has the records":   {copied, moved, {before: copiedAgain, source: 10, target: nowhere, end: 40, want: nowhere}},
		"and not with other offsets":          {copied, moved, {before: translated, source: 10, target: nowhere, want: nowhere}},
		"nor beyond what the source has lost": {copied, moved, {before: shortened, source: 10, target: nowhere, want: 30}},
		"a deleted position stays deleted":    {copied, moved, deleted, deleted, {before: copiedAgain, source: 10, target: nowhere, want: nowhere}},
	} {
		t.Run(name, func(t *testing.T) {
			remembered := NeverCopied(0)
			for i, l := range looks {
				if got := l.run(&remembered); got != l.want {
					t.Fatalf("after look %d, the group is at %d on the target, want %d: %+v", i+1, got, l.want, remembered)
				}
			}
		})
	}
}

func TestAPushRenewsOnlyTheCommitThatItHasFoundPastTheOldEnd(t *testing.T) {
	at := ranges.Snapshot{Start: 4}
	sides := GroupSides{Source: &GroupPosition{Commit: 4, State: at}, Want: at, There: at, End: 10, HasEpoch: true, PastOldEnd: true}
	renews := func(c *CopiedOffset) bool {
		c.Observe(sides)
		_, gets := c.Place(sides, c.Moved)
		return gets && c.Renews(sides)
	}
	c := NeverCopied(0)
	if !renews(&c) {
		t.Fatal("the commit on lost records stays")
	}
	if !renews(&c) {
		t.Fatal("a failed commit is not repeated")
	}
	c.Written(sides)
	if renews(&c) || !c.Moved {
		t.Fatalf("a later commit of the group does not count as its move: %+v", c)
	}
	sides.PastOldEnd = false
	if renews(new(NeverCopied(0))) {
		t.Fatal("a commit within the old log loses its epoch")
	}
}
