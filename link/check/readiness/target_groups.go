package readiness

import "github.com/hawserio/hawser/link/state/promoteplan"

// targetGroups finds the groups that would not continue on the target of a move where they should. The status shows only the text of a finding, so
// that has the commands.
func (f *findings) targetGroups(here Here, r Readers) {
	const fix = "correct its offsets on the target, or acknowledge this"
	for topic, readers := range r.Left {
		t := promoteplan.MovingTopic{Link: here.Link, Name: topic, Address: r.TargetAddress}
		for _, one := range t.Late(readers.Target) {
			f.add(Error, "OFFSETS_STRANDED", one.Subject, fix, "%s", one)
		}
		for _, one := range t.Lost(readers.Target) {
			f.add(Error, "OFFSETS_LOST", one.Subject, fix, "%s", one)
		}
		for _, one := range append(t.Own(readers.Target), t.Stale(readers.Target)...) {
			f.add(Warning, "GROUP_AHEAD", one.Subject, "nothing, if the group is to continue where it is on the target", "%s", one)
		}
	}
}
