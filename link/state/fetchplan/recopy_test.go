package fetchplan

import (
	"testing"
	"time"

	"github.com/hawserio/hawser/link/state/mirror"
)

// TestWhetherAMirrorIsCopiedAgain checks the decisions about mirror topics that may lack deletions.
func TestWhetherAMirrorIsCopiedAgain(t *testing.T) {
	well := RecopyFacts{State: mirror.Active, Warned: true, Allowed: true}
	for _, c := range []struct {
		name   string
		change func(*RecopyFacts)
		want   RecopyStep
	}{
		{"marked", func(*RecopyFacts) {}, RecopyBegin},
		{"no warning", func(f *RecopyFacts) { f.Warned = false }, RecopyNothing},
		{"forbidden", func(f *RecopyFacts) { f.Allowed = false }, RecopyNothing},
		{"halted", func(f *RecopyFacts) { f.Paused = true }, RecopyNothing},
		{"paused", func(f *RecopyFacts) { f.State = mirror.Paused }, RecopyNothing},
		{"stopped", func(f *RecopyFacts) { f.State = mirror.Stopped }, RecopyNothing},
		{"begun", func(f *RecopyFacts) { f.Begun = true }, RecopyContinue},
		{"begun, warning overwritten", func(f *RecopyFacts) { f.Begun, f.Warned = true, false }, RecopyContinue},
		{"begun, paused", func(f *RecopyFacts) { f.Begun, f.State = true, mirror.Paused }, RecopyKeep},
		{"begun, halted", func(f *RecopyFacts) { f.Begun, f.Paused = true, true }, RecopyKeep},
		{"begun, failed", func(f *RecopyFacts) { f.Begun, f.State = true, mirror.Failed }, RecopyKeep},
		{"begun, promoting", func(f *RecopyFacts) { f.Begun, f.State = true, mirror.PendingStopped }, RecopyKeep},
		{"begun, reversing", func(f *RecopyFacts) { f.Begun, f.State = true, mirror.PendingSynchronize }, RecopyKeep},
		{"begun, stopping", func(f *RecopyFacts) { f.Begun, f.State = true, mirror.Stopping }, RecopyKeep},
		{"begun, stopped", func(f *RecopyFacts) { f.Begun, f.State = true, mirror.Stopped }, RecopyDrop},
		{"begun, being restored", func(f *RecopyFacts) { f.Begun, f.State = true, mirror.PendingRestore }, RecopyDrop},
		{"damaged", func(f *RecopyFacts) { f.Damaged, f.Warned, f.Allowed = true, false, false }, RecopyBegin},
		{"damaged, promoting", func(f *RecopyFacts) { f.Damaged, f.Warned, f.State = true, false, mirror.PendingStopped }, RecopyBegin},
		{"damaged, halted", func(f *RecopyFacts) { f.Damaged, f.Warned, f.Paused = true, false, true }, RecopyNothing},
		{"damaged, stopped", func(f *RecopyFacts) { f.Damaged, f.Warned, f.State = true, false, mirror.Stopped }, RecopyNothing},
		{"repaired, promoting", func(f *RecopyFacts) {
			f.Begun, f.Repairs, f.Allowed, f.State = true, true, false, mirror.PendingStopped
		}, RecopyContinue},
		{"repaired, paused", func(f *RecopyFacts) { f.Begun, f.Repairs, f.Allowed, f.State = true, true, false, mirror.Paused }, RecopyKeep},
		{"repaired, stopping", func(f *RecopyFacts) { f.Begun, f.Repairs, f.State = true, true, mirror.Stopping }, RecopyKeep},
		{"begun, then forbidden", func(f *RecopyFacts) { f.Begun, f.Allowed = true, false }, RecopyDrop},
	} {
		f := well
		c.change(&f)
		if got := Recopy(f); got != c.want {
			t.Errorf("%s: %d, want %d", c.name, got, c.want)
		}
	}
}

// TestWhenACopyReplacesTheMirror checks the decisions about one partition.
func TestWhenACopyReplacesTheMirror(t *testing.T) {
	for _, c := range []struct {
		name string
		f    CopyFacts
		want CopyStep
	}{
		{"not fetched yet", CopyFacts{}, CopyFetch},
		{"behind", CopyFacts{Copied: true, CopyEnd: 9, MirrorEnd: 10}, CopyFetch},
		{"level", CopyFacts{Copied: true, CaughtUp: true, CopyEnd: 10, MirrorEnd: 10}, CopyCompare},
		// The source can have compacted records before they were copied. Their newer values can be above the end of the
		// copy.
		{"behind the source", CopyFacts{Copied: true, CopyEnd: 10, MirrorEnd: 10, Compared: true}, CopyFetch},
		{"compared", CopyFacts{Copied: true, CaughtUp: true, CopyEnd: 11, MirrorEnd: 10, Compared: true}, CopySwap},
		{"compared, behind again", CopyFacts{CaughtUp: true, Copied: true, CopyEnd: 9, MirrorEnd: 10, Compared: true}, CopyFetch},
		{"compared, in error", CopyFacts{CaughtUp: true, CopyEnd: 11, MirrorEnd: 10, Compared: true}, CopyFetch},
		{"different", CopyFacts{CaughtUp: true, Copied: true, CopyEnd: 11, MirrorEnd: 10, Compared: true, Different: true}, CopyGiveUp},
		{"full", CopyFacts{Full: true}, CopyGiveUp},
		{"diverged", CopyFacts{Diverged: true}, CopyGiveUp},
		{"in its place", CopyFacts{Taken: true, Full: true}, CopyNothing},
	} {
		if got := CopyNext(c.f); got != c.want {
			t.Errorf("%s: %d, want %d", c.name, got, c.want)
		}
	}
}

// TestRoomAndTimeOfACopy checks rule T3.
func TestRoomAndTimeOfACopy(t *testing.T) {
	const mb = 1 << 20
	if got := RecopyRoom([]int64{8 * mb, 80 * mb, 0, 16 * mb}, 2); got != 90*mb+18*mb+2*mb {
		t.Errorf("two at once take %d", got)
	}
	if got := RecopyRoom(nil, 2); got != 0 {
		t.Errorf("nothing takes %d", got)
	}
	now := time.Unix(1_700_000_000, 0)
	if _, missed := Recopied(now.Add(-time.Hour), now, time.Hour); missed {
		t.Error("it was in time")
	}
	if p, missed := Recopied(now.Add(-time.Hour-1), now, time.Hour); !missed || p.Code != string(mirror.DeletionsMissed) {
		t.Errorf("it took too long: %+v", p)
	}
}
