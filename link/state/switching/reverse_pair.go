package switching

import (
	"maps"
	"slices"
	"time"

	"github.com/hawserio/hawser/link/state/obstacle"
	"github.com/hawserio/hawser/link/state/reversal"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// A pair has no steps for its way back. Its switch ends when new links replace it, and package reversal has what follows. This file decides when a
// step does that: after the standby has become live, and when a planned switch cannot finish.

// Replacement is the decision to replace both links of a pair. It takes the place of a Change.
type Replacement struct {
	// Turns says that the source and the standby change places.
	Turns bool
	// Urgent says that no Kafka accepts writes meanwhile.
	Urgent bool
	// WasLive says that applications have used the Kafka that becomes the standby, and that hawser has not followed it.
	WasLive bool
	// FalseAlarm says that only administrators can have used it.
	FalseAlarm bool
	// Undone says why the switch is given up, if no command has asked for that.
	Undone *Note
	// Left has the topics that stay live on the Kafka that becomes the standby.
	Left []string
	// OpensLeft says that the links stay, and take in the topics that an earlier reversal has left out. Those become live on the source.
	OpensLeft bool
	// Overlaps has the topics of the standby whose new copies the operator has confirmed with this decision.
	Overlaps map[string]*meta.Overlap
	// Rebuilt is the ID of the cluster that takes the place of the standby, or "".
	Rebuilt string
}

// answerMax is how long a Kafka has for a probe before the links are replaced.
const answerMax = 10 * time.Second

// reversalWaits returns what the stored records keep the reversal waiting for. The note is empty if that is nothing.
func (s State) reversalWaits() (reversal.Wait, Note) { return s.reversalWaitsBeside(nil) }

func (s State) reversalWaitsBeside(left []string) (reversal.Wait, Note) {
	wait, topics := reversal.AwaitsBeside(s.Image, s.Link, left)
	if s.Settings.Paused && (wait == reversal.Nothing || wait == reversal.Count) {
		return reversal.InCharge, Note{Kind: AwaitsResume}
	}
	kinds := map[reversal.Wait]Kind{reversal.InCharge: AwaitsCharge, reversal.Opening: AwaitsOpening, reversal.Closed: AwaitsClosed,
		reversal.Fence: AwaitsFence, reversal.Repair: AwaitsRepair, reversal.Count: AwaitsRepair}
	return wait, Note{Kind: kinds[wait], Names: topics}
}

// reversePair makes the old Kafka the standby as soon as it can get no more records.
func (d *stepping) reversePair() {
	// A topic that has stayed closed opens by a command of its own, which sets no fence. Later, only the operator can have lifted one.
	hasJustJoined := func(t Topic) bool {
		return !t.mirrors() && t.Fence == nil && t.Rec.StateMs > d.Record.StepMs && d.since(t.Rec.StateMs) < lateFence
	}
	if joined := names(d.Topics, hasJustJoined); len(joined) > 0 && len(d.Fences) > 0 {
		d.awaits(Action{Verb: FenceTopics, Topics: joined, Principal: d.terms().Principal})
		return
	}
	wait, _ := d.reversalWaits()
	needsOnlyCount := wait == reversal.Count && !d.needs(Action{Verb: Observe}) && d.reversesAlone(wait)
	if wait != reversal.Nothing && !needsOnlyCount {
		d.Idle = wait != reversal.Opening || d.since(d.Record.StepMs) > lateFence
		return
	}
	switch why, isKnown := d.lastLookBeforeReversal(wait); {
	case !isKnown, why.Kind == AwaitsRepair:
	case why.Kind == None:
		d.Replacement = &Replacement{Turns: true}
	default:
		d.wait(why)
		if why.Kind == ReversalFails {
			d.Memory.Wait.Stuck = d.before.Kind == ReversalFails // a single failure can be an election
		}
	}
}

// lastLookBeforeReversal asks both Kafkas. The note is empty if they have nothing against the reversal.
func (a *asking) lastLookBeforeReversal(wait reversal.Wait) (why Note, isKnown bool) {
	// The end of an open transaction would take another offset on the old Kafka.
	questions := []Action{{Verb: ProbeTarget, Within: answerMax}, {Verb: AskTransactions, Topics: names(a.Topics, every)}}
	if wait == reversal.Count {
		questions = append(questions, Action{Verb: CountStranded, Topics: names(a.Topics, every)})
	}
	for _, question := range questions {
		if a.needs(question) {
			return why, false
		}
		if a.failed(question.Verb) {
			return Note{Kind: ReversalFails, Text: a.Results[question.Verb].Text}, true
		}
	}
	open := those(slices.Sorted(maps.Keys(a.Unended)), func(name string) bool { return len(a.Unended[name]) > 0 })
	if len(open) > 0 {
		return Note{Kind: TransactionOpen, Names: open, Cause: &Note{Kind: OfTransactionalIDs, Names: a.Unended[open[0]]}}, true
	}
	if len(a.Refused[CountStranded]) > 0 {
		return Note{Kind: AwaitsRepair}, true
	}
	return why, true
}

// reversesAlone reports whether the reversal needs no command, as far as the link has seen.
func (o Observed) reversesAlone(wait reversal.Wait) bool {
	hasStranded := slices.ContainsFunc(slices.Collect(maps.Values(o.Seen)), func(t Seen) bool { return t.Stranded > 0 })
	return wait == reversal.Nothing || wait == reversal.Opening || wait == reversal.Count && !hasStranded
}

// promoteInTime is the work of the step PROMOTING. The standby of a pair opens only after that step, so the source can still be opened again.
func (d *stepping) promoteInTime() {
	d.promote()
	terms := d.terms()
	if !d.isPair() || d.action != nil || d.Change != nil || d.Arrived || stored.PairEnd(d.Link) != "" {
		return
	}
	// The step always gets a moment, because the drain or a restart may have used up the pause.
	hadMoment := d.since(max(d.Record.StepMs, d.Memory.SinceMs)) > min(graceMax, terms.Pause()/2)
	if !hadMoment || d.since(terms.DrainMs) < terms.Pause() || d.needs(Action{Verb: Probe, Within: answerMax}) || d.failed(Probe) {
		return
	}
	why := Note{Kind: StandbyTooSlow, Span: new(terms.Pause()), Remedies: []obstacle.Remedy{obstacle.LongerPause}}
	if d.Memory.Wait.Kind != None {
		why.Cause = new(d.Memory.Wait.Note)
	}
	d.Replacement = &Replacement{Urgent: true, Undone: &why}
}
