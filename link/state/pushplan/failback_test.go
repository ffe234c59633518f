package pushplan

import (
	"strings"
	"testing"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/obstacle"
)

// Kafka accepts a marker unless one of its two epochs is below that of the producer's last marker (rule F2).
func TestMarkersOfTwoAttemptsExcludeEachOther(t *testing.T) {
	follows := func(last, next Marker) bool {
		return last.Producer != next.Producer || next.Epoch >= last.Epoch && next.CoordinatorEpoch >= last.CoordinatorEpoch
	}
	for _, end := range []kafka.Offset{7, 7 + MarkersAtOnce - 1, 1 << 38} {
		for a := range int64(markerAttempts) {
			for b := range int64(markerAttempts) {
				one, other, next := Markers(end, 7, 1, a, 0)[0], Markers(end, 7, 1, b, 0)[0], Markers(end+1, 7, 1, b, 0)[0]
				if a != b && follows(one, other) || !follows(one, next) || one.Epoch < 0 || one.Producer <= PushProducer {
					t.Fatalf("at offset %d, attempt %d is %+v, attempt %d is %+v, and the next offset has %+v", end, a, one, b, other, next)
				}
			}
		}
	}
}

func TestPlanPushRefusesWhatWouldGiveAnOffsetTwoMeanings(t *testing.T) {
	ends := func(s *Survey, end kafka.Offset) { s.Target = Bounds{Stable: end, High: end, End: end} }
	for want, change := range map[string]func(*PushFacts, *Survey){
		"SAME_OFFSETS":      func(*PushFacts, *Survey) {},
		"MIRROR_AGAIN":      func(_ *PushFacts, s *Survey) { s.Written, s.Conflict = false, "x"; ends(s, 120) },
		"TRANSLATE_OFFSETS": func(f *PushFacts, s *Survey) { f.Asked, s.Conflict = TranslateOffsets, "x"; ends(s, 120) },
		"left no gap":       func(_ *PushFacts, s *Survey) { s.Conflict = "x"; ends(s, 120) },
		"outgrown the gap":  func(_ *PushFacts, s *Survey) { s.Own, s.Conflict = 110, "x"; ends(s, 120) },
		"ends at offset 90": func(_ *PushFacts, s *Survey) { s.Start = 95; ends(s, 90) },
		"committed a":       func(_ *PushFacts, s *Survey) { s.Committed = 98 },
		"open transaction":  func(_ *PushFacts, s *Survey) { s.Target.Stable = 98 },
		"was deleted":       func(f *PushFacts, _ *Survey) { f.Known = false },
		"since it was":      func(f *PushFacts, s *Survey) { f.Known, s.Copy = false, true },
		"Tombstones":        func(f *PushFacts, s *Survey) { f.TombstonesExpired, s.CleanedTo = true, 150 },
		"nothing to mirror": func(f *PushFacts, _ *Survey) { f.Asked, f.Exists = DiscardWrites, false },
		"below 100 already": func(f *PushFacts, _ *Survey) { f.Failback, f.Known = false, false },
	} {
		f := PushFacts{Topic: "t", Failback: true, Exists: true, Known: true,
			Parts: []Survey{{End: 200, Stop: 100, Own: 100, Written: true, Committed: kafka.NoOffset, Local: 100, Same: 100}}}
		ends(&f.Parts[0], 100)
		change(&f, &f.Parts[0])
		if p := PlanPush(f); p.Obstacle.Reason == "" && string(p.Method) != want || p.Obstacle.Reason != "" && !strings.Contains(p.Obstacle.Reason, want) {
			t.Errorf("want %q: %+v", want, p)
		}
		for _, remedy := range PlanPush(f).Obstacle.Remedies {
			f := f
			f.AcceptDifference = remedy == obstacle.AcceptDifference
			if !f.AcceptDifference {
				f.Asked = Method(remedy)
			}
			if left := PlanPush(f).Obstacle; remedy != obstacle.Wait && left.Blocks() {
				t.Errorf("%s does not help against %q: %s", remedy, want, left.Reason)
			}
		}
	}
}

func TestATopicThatStayedOnTheSourceMirrorsAgain(t *testing.T) {
	for _, c := range []struct {
		topic   string
		found   Unmirrored
		written bool
		want    Method
	}{
		{"canary", Unmirrored{NewestMs: 2000}, false, MirrorAgain},
		{"__canary_state", Unmirrored{NewestMs: 2000, Keys: 1, Partial: true}, false, MirrorAgain},
		{"stopped-in-time", Unmirrored{NewestMs: 999}, false, SameOffsets},
		{"changelog", Unmirrored{NewestMs: 2000, Keys: 1}, false, SameOffsets},
		{"running", Unmirrored{NewestMs: 2000, DueMs: 4000, Keys: 1}, false, MirrorAgain},
		{"overdue", Unmirrored{NewestMs: 2000, DueMs: 2500, Keys: 1}, false, SameOffsets},
		{"running-changelog", Unmirrored{NewestMs: 2000, DueMs: 4000, Keys: 1}, false, SameOffsets},
		{"written-on-both", Unmirrored{NewestMs: 2000}, true, SameOffsets},
	} {
		p := PlanPush(PushFacts{Topic: c.topic, Failback: true, Prepare: true, Exists: true, Known: true, Follows: true, Whole: true, LiveWins: true,
			StoppedMs: 1000, NowMs: 3000,
			Parts: []Survey{{End: 5, Stop: 5, Own: 100, Written: c.written, Committed: -1, Target: Bounds{End: 9}, Unmirrored: c.found}}})
		if p.Method != c.want || p.Obstacle.Blocks() {
			t.Errorf("%s returns with %s, want %s. %s", c.topic, p.Method, c.want, p.Obstacle.Reason)
		}
	}
}
