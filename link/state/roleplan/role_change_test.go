package roleplan

import (
	"strings"
	"testing"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/fetchplan"
	"github.com/hawserio/hawser/link/state/mirror"
)

func TestRoleChangeIDRoundTrip(t *testing.T) {
	topic := kafka.NewTopicID()
	got, n, err := ParseRoleChangeID(RoleChangeID(topic, 7))
	if err != nil || got != topic || n != 7 {
		t.Errorf("read %v %d %v", got, n, err)
	}
	for _, bad := range []string{"", "x", "x/1", topic.String(), topic.String() + "/", topic.String() + "/0", topic.String() + "/x"} {
		if _, _, err := ParseRoleChangeID(bad); err == nil {
			t.Errorf("%q was read", bad)
		}
	}
}

// What the mirror's cluster reports about a reversal in each state, and what the source's cluster then does (rules R1, R2 and R4).
func TestReportedStateOfAReversal(t *testing.T) {
	topic := kafka.NewTopicID()
	first, second := RoleChangeID(topic, 1), RoleChangeID(topic, 2)
	at := func(s mirror.State, id string, over, handed, paused bool) RoleChangeFacts {
		return RoleChangeFacts{State: s, Topic: topic, RoleChanges: 2, ID: id, Over: over, Handed: handed, Paused: paused, Recorded: true}
	}
	for _, row := range []struct {
		name  string
		facts RoleChangeFacts
		id    string
		want  Word
	}{
		{"under way", at(mirror.PendingSynchronize, second, false, false, false), second, Live},
		{"about to be handed over", at(mirror.PendingHandOver, second, false, false, false), second, Live},
		{"an earlier one, another is under way", at(mirror.PendingSynchronize, second, false, false, false), first, Dead},
		{"refused, mirroring again", at(mirror.Active, second, true, false, false), second, Dead},
		{"completing", at(mirror.Stopping, second, false, true, false), second, Live},
		{"failed over in the middle", at(mirror.Stopping, second, true, false, false), second, Aborted},
		{"failed over", at(mirror.Stopped, second, true, false, false), second, Aborted},
		{"completed", at(mirror.Stopped, second, false, true, false), second, Completed},
		{"completed with pause", at(mirror.Stopped, second, false, true, true), second, CompletedPaused},
		{"an earlier one of a topic that is stopped", at(mirror.Stopped, second, false, true, false), first, Aborted},
		{"completed, and in another reversal by now", at(mirror.PendingMirror, "x", false, false, false), second, Aborted},
		{"never ordered", at(mirror.Active, second, true, false, false), RoleChangeID(topic, 3), Unheard},
		{"completed, and a mirror of a third since", RoleChangeFacts{State: mirror.Active, Topic: topic, RoleChanges: 1, Stopped: 1, ID: second, Recorded: true}, first, Aborted},
		{"completed, and in a reversal of its own since", RoleChangeFacts{State: mirror.PendingSynchronize, Topic: topic, RoleChanges: 2, Stopped: 1, ID: second, Recorded: true}, first, Aborted},
		{"dead since it last stopped", RoleChangeFacts{State: mirror.Active, Topic: topic, RoleChanges: 2, Stopped: 1, ID: second, Over: true, Recorded: true}, second, Dead},
		{"of another topic", at(mirror.Active, second, true, false, false), RoleChangeID(kafka.NewTopicID(), 1), Unheard},
		{"no record", RoleChangeFacts{Topic: topic, RoleChanges: 2}, second, Unheard},
	} {
		if got := Speak(row.facts, row.id); got != row.want {
			t.Errorf("%s: %v, want %v", row.name, got, row.want)
		}
		if ParseWord(row.want.String()) != row.want {
			t.Errorf("%v is not read back", row.want)
		}
	}
}

// A reversal that was completed before another role change began stays completed, unless common records were truncated since (rule R1).
func TestCompletedReversalStaysCompleted(t *testing.T) {
	for _, row := range []struct {
		paused, kept bool
		want         Word
	}{{false, true, Completed}, {true, true, CompletedPaused}, {false, false, Aborted}, {true, false, Aborted}} {
		if got := SpeakOfCompleted(row.paused, row.kept); got != row.want {
			t.Errorf("paused %t, kept %t: %v, want %v", row.paused, row.kept, got, row.want)
		}
	}
}

// TestSourceBecomesAMirrorOnlyWithEqualEnds checks the rules R1 and R2.
func TestSourceBecomesAMirrorOnlyWithEqualEnds(t *testing.T) {
	for _, row := range []struct {
		state   mirror.State
		word    Word
		ends    bool
		want    mirror.Event
		is      bool
		problem bool
	}{
		{mirror.PendingMirror, Live, false, 0, false, false},
		{mirror.PendingMirror, Dead, false, mirror.PeerDead, true, false},
		{mirror.HandedOver, Dead, false, mirror.PeerDead, true, false},
		{mirror.HandedOver, Completed, true, mirror.PeerCompleted, true, false},
		{mirror.HandedOver, CompletedPaused, true, mirror.PeerCompletedPaused, true, false},
		{mirror.HandedOver, Completed, false, 0, false, true},
		{mirror.PendingMirror, Completed, true, 0, false, true},
		{mirror.HandedOver, Aborted, true, 0, false, true},
		{mirror.PendingMirror, Unheard, false, 0, false, true},
		{mirror.PendingMirror, Silent, false, 0, false, true},
	} {
		e, is, problem := Hear(row.state, row.word, row.ends)
		if is != row.is || is && e != row.want || (problem.Code != "") != row.problem {
			t.Errorf("%v hears %v (ends equal: %t): %v %t %v", row.state, row.word, row.ends, e, is, problem)
		}
	}
}

// TestWhenATopicIsFrozenHeldAndHandedOver checks the rules R7 and T1.
func TestWhenATopicIsFrozenHeldAndHandedOver(t *testing.T) {
	topic := kafka.NewTopicID()
	for state, want := range map[mirror.State]bool{
		mirror.Stopped: true, mirror.PendingMirror: true, mirror.HandedOver: true, mirror.Active: false, mirror.Paused: false,
		mirror.Failed: false, mirror.PendingSetup: false, mirror.PendingRestore: false, mirror.Reopening: false, mirror.Stopping: false,
	} {
		if err := MayFreeze(SideFacts{Topic: "t", State: state, RoleChange: "R"}, "R"); (err == nil) != want {
			t.Errorf("freeze a topic that is %v: %v", state, err)
		}
		handed := state == mirror.PendingMirror || state == mirror.HandedOver
		if err := MayHandOver(SideFacts{Topic: "t", State: state, RoleChange: "R"}, "R"); (err == nil) != handed {
			t.Errorf("hand over a topic that is %v: %v", state, err)
		}
		if MayHandOver(SideFacts{Topic: "t", State: state, RoleChange: "R"}, "R2") == nil {
			t.Errorf("a topic that is %v was handed over to another reversal", state)
		}
		facts := HoldFacts{SideFacts: SideFacts{Topic: "t", State: state}, Recorded: true, SourceTopicID: topic, SourceCluster: "A"}
		if err := CheckHold(facts, "P", topic, "A"); (err == nil) != (state == mirror.Stopped) {
			t.Errorf("hold a topic that is %v: %v", state, err)
		}
	}
	stopped := HoldFacts{SideFacts: SideFacts{Topic: "t", State: mirror.Stopped, HeldFor: "P"}, Recorded: true, SourceTopicID: topic, SourceCluster: "A"}
	if CheckHold(stopped, "P", topic, "A") != nil || CheckHold(stopped, "P2", topic, "A") == nil {
		t.Error("a hold is repeated to its own restore, and to no other")
	}
	if CheckHold(stopped, "P", kafka.NewTopicID(), "A") == nil || CheckHold(stopped, "P", topic, "B") == nil {
		t.Error("T10: a hold was given to another topic than the one it mirrored")
	}
}

// A mirror that does not know the end of its reversal asks again to freeze the source (rule R4).
func TestFailoverEndsAReversalForGood(t *testing.T) {
	third, one, other := kafka.NewTopicID(), kafka.NewTopicID(), kafka.NewTopicID()
	ended := WithEnded(nil, RoleChangeID(one, 2))
	ended = WithEnded(ended, RoleChangeID(other, 7))
	for id, want := range map[string]bool{
		RoleChangeID(one, 1): false, RoleChangeID(one, 2): false, RoleChangeID(one, 3): true, RoleChangeID(other, 7): false, RoleChangeID(other, 8): true, RoleChangeID(third, 1): true,
	} {
		if err := MayFreeze(SideFacts{Topic: "t", State: mirror.Stopped, Ended: ended}, id); (err == nil) != want {
			t.Errorf("freeze for %s: %v", id, err)
		} else if err != nil && !Final(kafka.CodeOf(err)) {
			t.Errorf("the mirror will ask again after %v", err)
		}
	}
	for range 2 * EndedMax {
		ended = WithEnded(ended, RoleChangeID(kafka.NewTopicID(), 1))
	}
	if len(ended) != EndedMax {
		t.Errorf("%d are remembered, want %d", len(ended), EndedMax)
	}
}

// A late request can leave a topic held for a restore that has ended. This prevents restores of other clusters and topics, but not the next
// restore of the same topic (rule T1).
func TestNextRestoreOfATopicReplacesTheHold(t *testing.T) {
	topic := kafka.NewTopicID()
	facts := HoldFacts{SideFacts: SideFacts{Topic: "t", State: mirror.Stopped, HeldFor: RoleChangeID(topic, 2)}, Recorded: true, SourceTopicID: topic, SourceCluster: "A"}
	for n, want := range map[int64]bool{1: false, 2: true, 3: true} {
		if err := CheckHold(facts, RoleChangeID(topic, n), topic, "A"); (err == nil) != want {
			t.Errorf("restore %d beside the hold to restore 2: %v", n, err)
		}
	}
	if err := CheckHold(facts, RoleChangeID(kafka.NewTopicID(), 3), topic, "A"); err == nil {
		t.Error("another topic's restore took over a hold")
	}
}

// After an operator has released a topic from a restore, this restore and earlier ones of its topic cannot hold it again. A later one can
// (rule T1).
func TestReleasedTopicIsNotHeldAgain(t *testing.T) {
	topic := kafka.NewTopicID()
	facts := HoldFacts{SideFacts: SideFacts{Topic: "t", State: mirror.Stopped}, Recorded: true, SourceTopicID: topic, SourceCluster: "A", ReleasedHold: RoleChangeID(topic, 2)}
	for n, want := range map[int64]bool{1: false, 2: false, 3: true} {
		err := CheckHold(facts, RoleChangeID(topic, n), topic, "A")
		if (err == nil) != want {
			t.Errorf("restore %d: %v", n, err)
		}
		if err != nil && Final(kafka.CodeOf(err)) {
			t.Errorf("restore %d is ended by %v", n, err)
		}
	}
	other := kafka.NewTopicID()
	facts.SourceTopicID = other
	if err := CheckHold(facts, RoleChangeID(other, 1), other, "A"); err != nil {
		t.Errorf("another topic's restore: %v", err)
	}
	if ReleasedHold("", RoleChangeID(topic, 1)) || ReleasedHold(RoleChangeID(topic, 1), "nonsense") {
		t.Error("what names no restore was taken back")
	}
}

// A topic can be restored only from a copy of it, over any number of clusters. Otherwise, the error says what to do instead (rules T6,
// T10).
func TestRestoreNeedsACopyOfTheTopic(t *testing.T) {
	topic, roleChange := kafka.NewTopicID(), RoleChangeID(kafka.NewTopicID(), 1)
	facts := HoldFacts{SideFacts: SideFacts{Topic: "t", State: mirror.Stopped}, Of: "B", Ancestors: []Ancestor{{"B", kafka.NewTopicID()}, {"A", topic}}}
	if err := CheckHold(facts, roleChange, topic, "A"); err != nil {
		t.Errorf("a copy over another cluster: %v", err)
	}
	for name, other := range map[string]Ancestor{"created again": {"A", kafka.NewTopicID()}, "of another cluster": {"C", topic}} {
		err := CheckHold(facts, roleChange, other.Topic, other.Cluster)
		if err == nil || !Final(kafka.CodeOf(err)) || !strings.Contains(err.Error(), "of cluster B") || !strings.Contains(err.Error(), "create it as a mirror of this one") {
			t.Errorf("a topic %s: %v", name, err)
		}
	}
	for _, state := range []mirror.State{mirror.Active, mirror.Failed, mirror.PendingSetup, mirror.Stopping} {
		facts.State = state
		if err := CheckHold(facts, roleChange, topic, "A"); err == nil || !strings.Contains(err.Error(), "not STOPPED") {
			t.Errorf("a copy that is %v: %v", state, err)
		}
	}
	facts.State, facts.HeldFor = mirror.Stopped, RoleChangeID(kafka.NewTopicID(), 3)
	if CheckHold(facts, roleChange, topic, "A") == nil {
		t.Error("a copy that is held for somebody is held again")
	}
	facts.HeldFor, facts.ReleasedHold = "", roleChange
	if CheckHold(facts, roleChange, topic, "A") == nil {
		t.Error("a hold that was taken back is given again")
	}
}

// TestEqualEndsOverOtherBatchesAreNotDrained uses a mirror with an older history and the same end offset as the frozen source.
func TestEqualEndsOverOtherBatchesAreNotDrained(t *testing.T) {
	log := func(start kafka.Offset, fingerprints ...kafka.Fingerprint) fetchplan.LogFacts {
		return fetchplan.LogFacts{Start: start, End: 9, Fingerprints: fingerprints}
	}
	cleaned := func(f fetchplan.LogFacts, to kafka.Offset) fetchplan.LogFacts { f.CleanedTo = to; return f }
	first, last := kafka.Fingerprint{Base: 0, Next: 5, Epoch: 1, CRC: 1}, kafka.Fingerprint{Base: 5, Next: 9, Epoch: 2, CRC: 2}
	epoch, bytes, one := last, last, kafka.Fingerprint{Base: 0, Next: 9, Epoch: 2, CRC: 3}
	epoch.Epoch, bytes.CRC = 3, 3
	stored := last
	stored.Next = kafka.NoOffset
	for name, c := range map[string]struct {
		mirror, source fetchplan.LogFacts
		other          bool
	}{
		"the same":                          {log(0, first, last), log(0, first, last), false},
		"as written down at a stop":         {log(0, first, last), log(0, first, stored), false},
		"another epoch":                     {log(0, first, epoch), log(0, first, last), true},
		"other bytes in the same epoch":     {log(0, first, bytes), log(0, first, last), true},
		"one batch over the same offsets":   {log(0, one), log(0, first, last), true},
		"the source removed the first":      {log(0, first, last), log(5, last), false},
		"the source removed all":            {log(0, first, last), log(9), false},
		"the mirror keeps less":             {log(5, last), log(0, first, last), false},
		"a cleaner may have rewritten all":  {log(0), log(0, first, last), false},
		"other bytes above a cleaned part":  {log(0, bytes), log(0, first, last), true},
		"the source cleaned since its stop": {cleaned(log(0, bytes), 0), cleaned(log(0, first, stored), 9), false},
		"the source cleaned below the last": {log(0, bytes), cleaned(log(0, first, last), 5), true},
	} {
		if got := OtherTail(c.mirror, c.source, 9); got != c.other {
			t.Errorf("%s: %v", name, got)
		}
	}
}

func TestDrainedNeedsAllPartitions(t *testing.T) {
	if done, _, _ := Drained([]kafka.Offset{5, 7}, []kafka.Offset{5, 7}); !done {
		t.Error("equal ends are not drained")
	}
	if done, beyond, text := Drained([]kafka.Offset{5, 7}, []kafka.Offset{5, 4}); done || beyond || text == "" {
		t.Error("a lag of 3 is drained")
	}
	if done, beyond, _ := Drained([]kafka.Offset{5, 7}, []kafka.Offset{5}); done || beyond {
		t.Error("a partition is missing, and may come")
	}
	if done, beyond, _ := Drained([]kafka.Offset{5}, []kafka.Offset{5, 0}); done || !beyond {
		t.Error("a partition too many is beyond")
	}
	if done, beyond, _ := Drained([]kafka.Offset{5, 7}, []kafka.Offset{6, 7}); done || !beyond {
		t.Error("more than was frozen is beyond")
	}
}
