// Package mirror defines the states of a mirror topic, and what each event does in each state, in one complete table. A second table says which
// commands a topic allows while it takes part in something else. Package link passes events to it and stores the new state. The next steps follow
// from the stored state, so they continue after a restart. The package does not depend on clusters, clocks or storage.
package mirror

import (
	"errors"
	"fmt"
	"strings"
)

// State is the stored state of a mirror topic. It is stored by name, and never as a number.
type State uint8

// The stored states. The REST API shows four of them under the name of another one, because it has one status for several steps: Stopping,
// PendingHandOver and Reopening are PENDING_STOPPED, and HandedOver is PENDING_MIRROR.
const (
	Active             State = iota // mirrors its source
	Paused                          // keeps its records, and does not fetch
	PendingStopped                  // promote: mirrors its source until it has caught up in everything
	Stopping                        // the stop is decided, and the partitions are being stopped
	Stopped                         // a regular topic that accepts writes
	PendingSynchronize              // reversal, mirror's cluster: the source is frozen, and the remaining records are fetched
	PendingHandOver                 // reversal, mirror's cluster: caught up; the last metadata is synced, then the source hands over
	PendingMirror                   // reversal, source's cluster: frozen, but fetches are still served
	HandedOver                      // reversal, source's cluster: the other topic may accept writes from now on
	PendingSetup                    // restore: frozen, and searches where the histories diverge; nothing was removed yet
	PendingRestore                  // restore: truncated, then mirrors the other cluster
	Reopening                       // was frozen without a result, and becomes a regular topic again, without a stop point
	Failed                          // mirrors nothing until an operator acts
	numStates
)

// stateNames has the stored names. They never change.
var stateNames = [numStates]string{
	Active:             "ACTIVE",
	Paused:             "PAUSED",
	PendingStopped:     "PENDING_STOPPED",
	Stopping:           "STOPPING",
	Stopped:            "STOPPED",
	PendingSynchronize: "PENDING_SYNCHRONIZE",
	PendingHandOver:    "PENDING_HAND_OVER",
	PendingMirror:      "PENDING_MIRROR",
	HandedOver:         "HANDED_OVER",
	PendingSetup:       "PENDING_SETUP_FOR_RESTORE",
	PendingRestore:     "PENDING_RESTORE",
	Reopening:          "REOPENING",
	Failed:             "FAILED",
}

// String returns the stored name.
func (s State) String() string {
	if s < numStates {
		return stateNames[s]
	}
	return fmt.Sprintf("STATE_%d", uint8(s))
}

// ErrUnknownState means that a newer version stored a state that this version does not know.
var ErrUnknownState = errors.New("unknown mirror state")

// ParseState parses a stored name.
func ParseState(name string) (State, error) {
	for s, n := range stateNames {
		if n == name {
			return State(s), nil
		}
	}
	return Failed, fmt.Errorf("read mirror state %q: %w: written by a newer version", name, ErrUnknownState)
}

// Live reports whether the topic still belongs to its link. A link with such topics cannot be deleted.
func (s State) Live() bool { return s != Stopped }

// Steady reports whether the topic is a mirror topic whose partitions are not changing their role. A failover can then choose its state.
func (s State) Steady() bool { return s == Active || s == Paused || s == Failed || s == PendingStopped }

// Writable reports whether producers can write.
func (s State) Writable() bool { return s == Stopped }

// Fetches reports whether the partitions are fetched, unless the link cannot fetch or the pause flag is set.
func (s State) Fetches() bool {
	switch s {
	case Active, PendingStopped, PendingSynchronize, PendingHandOver, PendingRestore:
		return true
	default:
		return false
	}
}

// Follows reports whether configs, the number of partitions and group offsets are synced. This is also so for a paused mirror topic, but not
// for a stopping one (rule G1).
func (s State) Follows() bool { return s.Fetches() || s == Paused }

// verdict is the result in a cell of the table.
type verdict uint8

const (
	unset  verdict = iota // the zero value: the cell is missing
	refuse                // the command or request is not possible in this state
	ignore                // nothing changes, because it is already so, or because a step ran twice
	move
)

type cell struct {
	verdict verdict
	next    State
	here    bool // the state stays, and next is not used
	over    bool // the current reversal of the topic ends without a result
}

func to(s State) cell { return cell{verdict: move, next: s} }

// endsReversal is like to, for events that end a reversal without a result.
func endsReversal(s State) cell { return cell{verdict: move, next: s, over: true} }

// stay accepts an event that changes something other than the state.
var stay = cell{verdict: move, here: true}

var (
	no   = cell{verdict: refuse}
	same = cell{verdict: ignore}
)

// ErrWrongState means that a command is not possible in the current state.
var ErrWrongState = errors.New("not possible in this state")

// Refusal is the error for a command, or a request of the other cluster, that the state does not allow.
type Refusal struct {
	State State
	Event Event
}

// Error returns the command, the state and what to do instead.
func (r *Refusal) Error() string {
	text := fmt.Sprintf("cannot %s a mirror topic that is %s", r.Event.verb(), shown[r.State])
	if hint := r.hint(); hint != "" {
		return text + ": " + hint
	}
	return text
}

// Unwrap returns ErrWrongState, for errors.Is.
func (r *Refusal) Unwrap() error { return ErrWrongState }

func (r *Refusal) hint() string {
	switch {
	case r.State == HandedOver && r.Event == FailoverAsked:
		return "it was handed over, and the other cluster may accept writes already. Use --allow-two-writers only if that cluster is gone"
	case r.State == Failed && r.Event == ResumeAsked:
		return "hawser has not confirmed that the source topic is the one that was mirrored"
	case r.State == Failed:
		return "to keep it as a regular topic, fail it over. To mirror again, delete it and create the mirror topic again"
	case r.State == Stopped && r.Event != RestoreAsked:
		return "it is a regular topic"
	case (r.State == Active || r.State == Paused) && r.Event == RestoreAsked:
		return "it already mirrors its source. You can restore only a regular topic whose mirror on the other cluster was stopped"
	case r.State == Paused && r.Event == ReverseAsked:
		return "resume it first"
	case r.State == Stopping || r.State == Reopening:
		return "it is stopping. Wait until it is STOPPED. If it does not stop, see its state-transition errors"
	case r.State == PendingStopped:
		return "it is stopping. To stop it immediately, use failover. To cancel the promotion, use resume"
	case r.State == HandedOver:
		return "its reversal can no longer be canceled. Wait until it is a mirror topic, or use failover with --allow-two-writers if the other cluster is gone"
	case strings.HasPrefix(r.State.String(), "PENDING_"):
		return "wait until it is complete, or fail it over"
	}
	return ""
}

// Change is what an event changes in the record of a topic.
type Change uint8

// The changes.
const (
	Nothing      Change = iota // it is already so, or a step ran twice
	Accepted                   // the state or something else has changed
	ReversalOver               // like Accepted; in addition, the current reversal has ended without a result
)

// Visited, if set, is called for each cell of the table that is used. The simulator counts them. Set it before anything else runs.
var Visited func(State, Event)

// Step returns the state after e, and what e changes in the record. The error is a *Refusal.
func Step(s State, e Event) (State, Change, error) {
	if s >= numStates || e >= numEvents {
		return s, Nothing, fmt.Errorf("step from %v by %v: %w", s, e, ErrUnknownState)
	}
	if Visited != nil {
		Visited(s, e)
	}
	c := faulty(s, e, table[s][e])
	if c.here {
		c.next = s
	}
	switch {
	case c.verdict == move && c.over:
		return c.next, ReversalOver, nil
	case c.verdict == move:
		return c.next, Accepted, nil
	case c.verdict == ignore:
		return s, Nothing, nil
	case c.verdict == refuse:
		return s, Nothing, &Refusal{State: s, Event: e}
	}
	panic("BUG: the mirror table has an unset cell: " + s.String() + " x " + e.String())
}
