package switching

import (
	"slices"
	"strings"
)

// planDuties adds what the operator must do around the lines of a plan, and what follows from those lines for the source.
func (d *deciding) planDuties() {
	lines := &d.Lines
	switch {
	case lines.has(Opens) && d.Report.Moving > 0, lines.has(OpensOnTarget), d.Summary.has(TakesOverAgain):
		d.Before.add(Note{Kind: StopsSourceProducers, Yes: lines.has(FencesLater)})
		if !d.Settings.TwoWay {
			d.After.say(RepairsLater)
		}
	case lines.has(RestartsAllOnSource), lines.has(RestartsDirect):
		d.Before.add(Note{Kind: StopsHere, Yes: lines.has(RestartsAllOnSource)})
	case lines.has(ReversesLater):
		d.After.add(Note{Kind: RestartsOfTwo, Yes: d.Settings.HasAddress})
	}
	if d.Summary.has(TakesBack) {
		d.Before.say(StopsStale)
	}
	// Only its consumer groups show Spark. It fails at the gap of a table, which has no marker.
	spark := those(d.LastGroups, func(group string) bool { return strings.HasPrefix(group, "spark-kafka-") })
	if len(spark) > 0 && slices.ContainsFunc(d.Lines, func(n Note) bool { return n.Kind == LeavesGap && n.Yes }) {
		d.Before = slices.Insert(d.Before, 0, Note{Kind: MarksForSpark, Names: spark})
	}
	changes := []Kind{LiftsOldFence, Fences, FencesLater, StoresUndo, Reverses, ReversesLater, UndoesConfigs}
	d.ChangesSource = slices.ContainsFunc(changes, lines.has) || d.Summary.has(Returns) || d.Summary.has(UndoesFailover) || d.Summary.has(FailoverCanceled)
}
