package pushplan

import (
	"testing"
	"time"
)

func TestJoiningFollowsTheSpeedOfTheTarget(t *testing.T) {
	var c JoinChoice
	round := time.Unix(0, 0)
	unchanged := func(rounds int, waited time.Duration) (n int) {
		for range rounds {
			round = round.Add(time.Second)
			for i := 0; i < 100 && !c.Joins(round); i++ {
				c.Note(round, waited, time.Millisecond)
				n++
			}
		}
		return n
	}
	c.Note(round, time.Minute, time.Millisecond)
	if c.Joins(round) {
		t.Error("one pause makes it join")
	}
	if n := unchanged(80, 50*time.Millisecond); n > 20 {
		t.Errorf("it has waited for a slow target %d times", n)
	}
	c.NoteJoined(round, 100*time.Millisecond)
	if n := unchanged(20, 50*time.Millisecond); n < 1200 {
		t.Errorf("only %d batches are unchanged, although joining was even slower", n)
	}
	unchanged(80, 50*time.Millisecond)
	if n := unchanged(20, time.Millisecond/2); n < 1200 {
		t.Errorf("only %d batches are unchanged after the target has recovered", n)
	}
}

func TestBusyCPUsAreNoReasonToJoin(t *testing.T) {
	var c JoinChoice
	round := time.Unix(0, 0)
	for i := range 1000 {
		c.Note(round, time.Duration(1+i%8)*time.Millisecond/2, time.Millisecond)
	}
	if c.Joins(round) {
		t.Error("it joins, although the target is quick between its pauses")
	}
	for range 100 {
		c.Note(round, 4*time.Millisecond, time.Millisecond)
	}
	if !c.Joins(round) {
		t.Error("it does not join, although the target has become slow for good")
	}
}
