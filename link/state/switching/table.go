package switching

import (
	"fmt"

	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/meta"
)

// Event is a reason to store the record of a link.
type Event string

// The events. The documentation shows their texts.
const (
	Amended        Event = "" // the step stays
	PlannedAsked   Event = "a planned failover is confirmed"
	EmergencyAsked Event = "an emergency failover is confirmed"
	Drained        Event = "hawser has all records of the source"
	DrainedInPart  Event = "hawser has all records that a damaged source can give"
	Withdrawn      Event = "the command is canceled or given up"
	StaysHere      Event = "the command ends, and topics stay on hawser"
	Opened         Event = "all topics accept writes"
	Moved          Event = "all topics of a move accept writes on its target"
	SourceReplaced Event = "another cluster replaces the source"
	FailbackAsked  Event = "a failback is confirmed"
	TakeBackAsked  Event = "a failback between two hawser clusters is confirmed"
	CaughtUp       Event = "all topics keep up, and the command asks for the switch"
	HandedOver     Event = "the source has all records, groups, ACLs and quotas"
	Finished       Event = "all topics have returned"
)

// Row is one step, with its work and the steps that can follow it.
type Row struct {
	Step pushplan.Step
	Work string
	Next map[Event]pushplan.Step
	work func(*stepping)
}

// Table returns all steps. A link without a record is in the first.
func Table() []Row {
	type to = map[Event]pushplan.Step
	const fencing, stopping, here, copying, ended = pushplan.StepFencing, pushplan.StepStopping, pushplan.StepHere, pushplan.StepCopying, pushplan.StepEnded
	return []Row{
		{ended, "mirror the source", to{PlannedAsked: fencing, EmergencyAsked: stopping, FailbackAsked: copying, SourceReplaced: here,
			TakeBackAsked: pushplan.StepRestoring}, func(*stepping) {}},
		{fencing, "catch up, fence the source, and copy its last records and group offsets", to{PlannedAsked: fencing, EmergencyAsked: stopping,
			Drained: pushplan.StepPromoting, DrainedInPart: stopping, Withdrawn: ended, StaysHere: here}, (*stepping).fence},
		{pushplan.StepPromoting, "make all topics writable, or reverse them", to{EmergencyAsked: stopping, Opened: here},
			(*stepping).promoteInTime},
		{stopping, "make all topics writable with a gap, and keep transactions whole", to{EmergencyAsked: stopping, Opened: here, Moved: ended},
			(*stepping).stop},
		{here, "keep the source fenced", to{PlannedAsked: fencing, EmergencyAsked: stopping, FailbackAsked: copying, SourceReplaced: here,
			TakeBackAsked: pushplan.StepRestoring, StaysHere: here, Finished: ended}, (*stepping).stayHere},
		{copying, "copy all topics to the source, also new ones", to{PlannedAsked: fencing, EmergencyAsked: stopping, FailbackAsked: copying,
			SourceReplaced: here, StaysHere: here, Withdrawn: copying, CaughtUp: pushplan.StepSwitching}, (*stepping).copy},
		{pushplan.StepSwitching, "make all topics read-only, and copy the rest", to{Withdrawn: copying, StaysHere: here, HandedOver: pushplan.StepOpening},
			(*stepping).switchBack},
		{pushplan.StepOpening, "unlock the source, and mirror it again", to{EmergencyAsked: stopping, StaysHere: here, Finished: ended}, (*stepping).open},
		{pushplan.StepRestoring, "follow the other hawser cluster", to{PlannedAsked: fencing, EmergencyAsked: stopping, TakeBackAsked: pushplan.StepRestoring,
			Withdrawn: ended, CaughtUp: pushplan.StepReversing, Finished: ended}, (*stepping).restore},
		{pushplan.StepReversing, "take all topics back from the other hawser cluster", to{PlannedAsked: fencing, EmergencyAsked: stopping, Finished: ended},
			(*stepping).reverse},
	}
}

func rowOf(step pushplan.Step) Row {
	rows := Table()
	for _, row := range rows {
		if row.Step == step {
			return row
		}
	}
	return rows[0]
}

// Change is a decision to store.
type Change struct {
	Event  Event
	Record meta.Switchover // still in its old step
	// Unfenced and Undone replace the texts of the record, unless they are nil.
	Unfenced, Undone *Note
	Warnings         []Note // for the report
}

// Apply returns the record in its next step. Nothing else changes a step.
func (c Change) Apply(nowMs int64) (meta.Switchover, error) {
	rec := c.Record
	next, allowed := rowOf(pushplan.Step(rec.Step)).Next[c.Event]
	switch {
	case c.Event == Amended:
	case !allowed:
		return rec, fmt.Errorf("BUG: step %s has no event %q", rec.Step, c.Event)
	case string(next) != rec.Step:
		rec.Step = string(next)
		rec.StepMs = nowMs
	}
	if c.Event == PlannedAsked || c.Event == EmergencyAsked || next == pushplan.StepEnded { // a new failover overrules a release
		rec.ReleasedMs = 0
	}
	return rec, nil
}
