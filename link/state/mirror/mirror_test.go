package mirror

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"
)

var rewrite = flag.Bool("rewrite", false, "write docs/states.md again")

const docsPath = "../../../docs/states.md"

func TestStateTableIsComplete(t *testing.T) {
	for s := range numStates {
		for e := range numEvents {
			c := table[s][e]
			if c.verdict == unset {
				t.Errorf("%v x %v: nobody decided", s, e)
			}
			if c.verdict != move && (c.here || c.over) {
				t.Errorf("%v x %v: a cell that changes nothing says what it changes", s, e)
			}
			if c.verdict == move && !c.here && c.next == s {
				t.Errorf("%v x %v: moves to where it is; say stay", s, e)
			}
		}
	}
}

func TestStateNamesCanBeParsed(t *testing.T) {
	for s := range numStates {
		got, err := ParseState(s.String())
		if err != nil || got != s || stateNames[s] == "" || shown[s] == "" {
			t.Errorf("state %d: %q reads back as %v, %v", s, s, got, err)
		}
	}
	for e := range numEvents {
		if eventNames[e] == "" || e.verb() == "" {
			t.Errorf("event %d has no name", e)
		}
	}
	for p := range numParts {
		if partNames[p] == "" || p.Category() == "" {
			t.Errorf("partition state %d has no name", p)
		}
	}
	if _, err := ParseState("RETIRED"); !errors.Is(err, ErrUnknownState) {
		t.Errorf("a state of a newer version: %v", err)
	}
}

// An operator can stop a mirror topic in any state, without its source and the other cluster.
func TestOperatorCanStopATopicInAnyState(t *testing.T) {
	own := map[Event]bool{
		PauseAsked: true, ResumeAsked: true, PromoteAsked: true, FailoverAsked: true, FailoverForced: true,
		Opened: true, Reopened: true,
	}
	for s := range numStates {
		if !reaches(s, Stopped, own) {
			t.Errorf("%v: no way to STOPPED by an operator alone", s)
		}
	}
}

func reaches(from, goal State, by map[Event]bool) bool {
	seen := map[State]bool{from: true}
	for queue := []State{from}; len(queue) > 0; queue = queue[1:] {
		if queue[0] == goal {
			return true
		}
		for e := range numEvents {
			c := table[queue[0]][e]
			if c.verdict == move && !c.here && by[e] && !seen[c.next] {
				seen[c.next] = true
				queue = append(queue, c.next)
			}
		}
	}
	return false
}

func TestEveryStateIsReachableFromActive(t *testing.T) {
	all := map[Event]bool{}
	for e := range numEvents {
		all[e] = true
	}
	for s := range numStates {
		if !reaches(Active, s, all) {
			t.Errorf("%v: no way there from ACTIVE", s)
		}
	}
}

func TestOnlyStoppedAcceptsWrites(t *testing.T) {
	var open []State
	for s := range numStates {
		if s.Writable() {
			open = append(open, s)
		}
		if s.Writable() && (s.Fetches() || s.Live()) {
			t.Errorf("%v: open for producers and still a mirror", s)
		}
	}
	if len(open) != 1 || open[0] != Stopped {
		t.Errorf("open for producers: %v, want STOPPED alone", open)
	}
}

// A topic becomes writable only after all its partitions were stopped, or after all frozen ones accept writes again.
func TestTopicIsStoppedOnlyAfterAllPartitions(t *testing.T) {
	for s := range numStates {
		for e := range numEvents {
			c := table[s][e]
			if c.verdict == move && !c.here && c.next == Stopped && e != Opened && e != Reopened {
				t.Errorf("%v x %v leads to STOPPED", s, e)
			}
		}
	}
}

func TestFailoverWorksFromEveryLiveState(t *testing.T) {
	for s := range numStates {
		if s == Stopped {
			continue
		}
		next, _, err := Step(s, FailoverForced)
		if err != nil || next != Stopping && next != Reopening {
			t.Errorf("forced failover of %v: %v, %v", s, next, err)
		}
		if s == HandedOver { // needs the confirmation of the other cluster (rule R2)
			if _, _, err := Step(s, FailoverAsked); !errors.Is(err, ErrWrongState) {
				t.Errorf("failover after hand-over: %v", err)
			}
			continue
		}
		if _, _, err := Step(s, FailoverAsked); err != nil {
			t.Errorf("failover of %v: %v", s, err)
		}
	}
}

// Only a topic that accepts writes can be frozen, or one that is frozen already (rule R7).
func TestOnlyWritableTopicsCanBeFrozen(t *testing.T) {
	for s := range numStates {
		_, _, err := Step(s, FreezeAsked)
		if (err == nil) != (s == Stopped || s == PendingMirror) {
			t.Errorf("freeze of %v: %v", s, err)
		}
	}
}

func TestRejectedCommandsExplainWhatToDo(t *testing.T) {
	cases := []struct {
		s    State
		e    Event
		want string
	}{
		{Failed, PromoteAsked, "cannot promote a mirror topic that is FAILED: to keep it as a regular topic, fail it over"},
		{Paused, ReverseAsked, "cannot reverse a mirror topic that is PAUSED: resume it first"},
		{Stopping, PauseAsked, "cannot pause a mirror topic that is PENDING_STOPPED"},
		{HandedOver, FailoverAsked, "Use --allow-two-writers only if that cluster is gone"},
		{PendingMirror, PauseAsked, "wait until it is complete, or fail it over"},
		{PendingStopped, PauseAsked, "To stop it immediately, use failover"},
		// Resume has no effect in this state, so the error must not recommend it.
		{Stopping, ResumeAsked, "If it does not stop, see its state-transition errors"},
		{Reopening, ReverseAsked, "If it does not stop, see its state-transition errors"},
	}
	for _, c := range cases {
		_, _, err := Step(c.s, c.e)
		if err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%v x %v: %q, want %q in it", c.s, c.e, err, c.want)
		}
	}
	for s := range numStates {
		for e := PauseAsked; e <= RestoreAsked; e++ {
			var refused *Refusal
			if _, _, err := Step(s, e); errors.As(err, &refused) && refused.hint() == "" {
				t.Errorf("%v: it does not say what to do", err)
			}
		}
	}
}

func TestOnlyActiveTopicsShowFailuresOfTheLink(t *testing.T) {
	cases := []struct {
		topic  State
		link   LinkHealth
		source SourceHealth
		want   string
	}{
		{Active, LinkActive, SourceReachable, "ACTIVE"},
		{Active, LinkUnknown, SourceReachable, "ACTIVE"},
		{Active, LinkPaused, SourceUnavailable, "LINK_PAUSED"},
		{Active, LinkFailed, SourceUnavailable, "LINK_FAILED"},
		{Active, LinkUnavailable, SourceReachable, "SOURCE_UNAVAILABLE"},
		{Active, LinkActive, SourceUnavailable, "SOURCE_UNAVAILABLE"},
		{Paused, LinkPaused, SourceReachable, "PAUSED"},
		{Stopping, LinkFailed, SourceUnavailable, "PENDING_STOPPED"},
		{Stopped, LinkFailed, SourceUnavailable, "STOPPED"},
		{HandedOver, LinkActive, SourceReachable, "PENDING_MIRROR"},
	}
	for _, c := range cases {
		if got := Status(c.topic, c.link, c.source); got != c.want {
			t.Errorf("Status(%v, %v, %v) = %s, want %s", c.topic, c.link, c.source, got, c.want)
		}
	}
	if n := len(Statuses()); n != 12 {
		t.Errorf("%d statuses are shown, want the 12 of REST: %v", n, Statuses())
	}
}

func TestParseStatusAcceptsAllSpellings(t *testing.T) {
	for in, want := range map[string]string{
		"active": "ACTIVE", "pending-stopped": "PENDING_STOPPED", "PENDING_RESTORE_MIRROR": "PENDING_RESTORE", "link_paused": "LINK_PAUSED",
	} {
		if got, err := ParseStatus(in); err != nil || got != want {
			t.Errorf("ParseStatus(%q) = %q, %v; want %q", in, got, err, want)
		}
	}
	if _, err := ParseStatus("STOPPING"); err == nil {
		t.Error("a name that is only stored passes as a status")
	}
}

func TestPartitionStates(t *testing.T) {
	for _, c := range []struct {
		f    PartFacts
		want Part
	}{
		{PartFacts{Topic: Stopped}, Open},
		{PartFacts{Topic: Stopping}, Draining},
		{PartFacts{Topic: Stopping, Open: true}, Open},
		{PartFacts{Topic: PendingMirror, Fault: true}, Frozen},
		{PartFacts{Topic: Failed}, Broken},
		{PartFacts{Topic: Paused, Fault: true}, Idle},
		{PartFacts{Topic: Active, Halted: true, Fault: true}, Idle},
		{PartFacts{Topic: Active, Fault: true, Final: true}, Broken},
		{PartFacts{Topic: Active, Fault: true, Contacted: true}, Faulty},
		{PartFacts{Topic: Active}, Aligning},
		{PartFacts{Topic: PendingStopped, Contacted: true, Lag: 5}, Fetching},
		{PartFacts{Topic: PendingRestore, Contacted: true}, Waiting},
	} {
		if got := Observe(c.f); got != c.want {
			t.Errorf("%+v: partition is %v, want %v", c.f, got, c.want)
		}
	}
}

func TestEachErrorCodeHasACauseAndARemedy(t *testing.T) {
	seen := map[Reason]bool{}
	for _, r := range reasons {
		if r.Cause == "" || r.Remedy == "" || seen[r.Reason] {
			t.Errorf("%v: cause %q, remedy %q, twice %v", r.Reason, r.Cause, r.Remedy, seen[r.Reason])
		}
		seen[r.Reason] = true
	}
}

func TestStatesPageIsFresh(t *testing.T) {
	want := docs(t)
	if *rewrite {
		if err := os.WriteFile(docsPath, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	got, err := os.ReadFile(docsPath)
	if err != nil || string(got) != want {
		t.Errorf("docs/states.md is not what the tables say (%v); run go test ./link/state/mirror -run StatesPage -rewrite", err)
	}
}

func docs(t *testing.T) string {
	var b strings.Builder
	b.WriteString("# States of a mirror topic\n\n")
	b.WriteString("Generated from the table of package link/state/mirror by `go test ./link/state/mirror -run StatesPage -rewrite`. Do not edit.\n\n")
	b.WriteString("[Codes](codes.md#states-of-a-mirror-topic) and `hawser explain` say what each status means, and what to do.\n")
	b.WriteString("\nIf a topic stays in a `PENDING_` status, `hawser mirror state-transition-error list` shows why.\n\n")
	b.WriteString(diagram(t))
	b.WriteString(allowed())
	b.WriteString("## Stored states\n\nThe rest of this page is for developers.\n\n")
	b.WriteString("| stored | shown as | fetches | accepts writes |\n|---|---|---|---|\n")
	for s := range numStates {
		fmt.Fprintf(&b, "| %v | %s | %v | %v |\n", s, shown[s], s.Fetches(), s.Writable())
	}
	b.WriteString("\nLINK_PAUSED, LINK_FAILED and SOURCE_UNAVAILABLE are shown instead of ACTIVE. They are never stored.\n\n")
	b.WriteString("## What an event does\n\n")
	b.WriteString("Each row has the events that a state accepts. A command that is not listed is refused, or changes nothing. ")
	b.WriteString("`stays` means that the event changes something beside the state.\n\n| state | event | next state |\n|---|---|---|\n")
	for s := range numStates {
		for e := range numEvents {
			if c := table[s][e]; c.verdict == move && c.here {
				fmt.Fprintf(&b, "| %v | %v | stays |\n", s, e)
			} else if c.verdict == move {
				fmt.Fprintf(&b, "| %v | %v | %v |\n", s, e, c.next)
			}
		}
	}
	return b.String()
}
