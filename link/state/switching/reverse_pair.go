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
	// Undone says why the switch is given up, if no command has asked for that.
	Undone *Note
	// Overlaps has the topics of the standby whose new copies the operator has confirmed with this decision.
	Overlaps map[string]*meta.Overlap
	// Rebuilt is the ID of the cluster that takes the place of the standby, or "".
	Rebuilt string
}

// answerMax is how long a Kafka has for a probe before the links are replaced.
const answerMax = 10 * time.Second

// reversalWaits returns what the stored records keep the reversal waiting for. The note is empty if that is nothing.
func (s State) reversalWaits() (reversal.Wait, Note) {
	wait, topics := reversal.Awaits(s.Image, s.Link)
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
	// The end of an open transaction would take another offset on the old Kafka.
	questions := []Action{{Verb: ProbeTarget, Within: answerMax}, {Verb: AskTransactions, Topics: names(d.Topics, every)}}
	switch wait, _ := d.reversalWaits(); {
	case wait == reversal.Count && !d.needs(Action{Verb: Observe}) && d.reversesAlone(wait):
		questions = append(questions, Action{Verb: CountStranded, Topics: names(d.Topics, every)})
	case wait != reversal.Nothing:
		d.Idle = wait != reversal.Opening || d.since(d.Record.StepMs) > lateFence
		return
	}
	for _, question := range questions {
		if d.needs(question) {
			return
		}
		if d.failed(question.Verb) {
			d.wait(Note{Kind: ReversalFails, Text: d.Results[question.Verb].Text})
			d.Memory.Wait.Stuck = d.before.Kind == ReversalFails // a single failure can be an election
			return
		}
	}
	open := those(slices.Sorted(maps.Keys(d.Unended)), func(name string) bool { return len(d.Unended[name]) > 0 })
	if len(open) > 0 {
		d.wait(Note{Kind: TransactionOpen, Names: open, Cause: &Note{Kind: OfTransactionalIDs, Names: d.Unended[open[0]]}})
		return
	}
	if len(d.Refused[CountStranded]) == 0 {
		d.Replacement = &Replacement{Turns: true}
	}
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
