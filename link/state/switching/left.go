package switching

import (
	"slices"
	"strings"

	"github.com/hawserio/hawser/link/state/offsetplan"
	"github.com/hawserio/hawser/link/state/promoteplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/rest/api"
)

// What a move to a target would leave behind (rules G9 and G10). The findings of the check have the errors about groups.

// outside names the records of moved topics that no repair can deliver, and the topics whose count is unknown.
func (j *judging) outside() {
	var open []TopicText
	for _, t := range j.topics {
		o := j.beyondRepair(t)
		if !j.sourceAnswers() { // another note says that
			o.Unknown = ""
		}
		for _, text := range (promoteplan.MovingTopic{Link: j.link.Link.Name, Name: t.Name}).Outside(o) {
			if !j.link.Settings.MayStrand(t.Name) {
				open = append(open, TopicText{t.Name, text})
			}
		}
	}
	j.Errors.each(StrandedOutside, open)
}

// beyondRepair returns what the source has of a topic in partitions that were never mirrored. A pair saves such records when the old Kafka becomes
// the standby, and a second repair delivers them. So whoever copied them by hand would double them.
func (j *judging) beyondRepair(t Topic) promoteplan.Outside {
	o := j.Seen[t.Name].Outside
	if j.isPair() {
		o.Records = 0
	}
	return o
}

// targetGroups names the groups that are elsewhere on the target than on the source. It returns those that have moved.
func (j *judging) targetGroups() (moved []string) {
	var own, stale, inUse, unknown []string
	for _, t := range j.topics {
		unknown = union(unknown, j.Readers[t.Name].Unknown)
		g := j.Readers[t.Name].Target
		moved = append(append(moved, g.Running...), stored.MovedGroups(j.link.pushToTarget(t))...)
		if t.mirrors() && j.Seen[t.Name].Problem == "" {
			own, stale, inUse = append(own, offsetplan.GroupsOf(g.Own)...), append(stale, offsetplan.GroupsOf(g.Stale)...), append(inUse, g.InUse...)
			own = append(own, offsetplan.GroupsOf(g.Outlived)...)
		}
	}
	moved = append(moved, j.groupsOnTarget()...)
	const unknownShown = 5
	for _, text := range unknown[:min(len(unknown), unknownShown)] {
		j.Warnings.add(Note{Kind: Quoted, Text: text})
	}
	j.Details.about(GroupsInUse, union(inUse, nil))
	j.Details.about(GroupsKeepOwn, union(own, nil))
	j.Warnings.about(GroupsStale, union(stale, nil))
	return union(moved, nil)
}

// groupsOnTarget lists the groups whose rows say that they run there. Those are known without the source too.
func (j *judging) groupsOnTarget() (list []string) {
	for _, row := range j.rows.Groups {
		if row.RunsOn == api.RunsOnTarget {
			list = append(list, row.Group)
		}
	}
	return list
}

// hasRepairableCommits reports whether the repair would settle an error about late commits.
func (j *judging) hasRepairableCommits() bool {
	return slices.ContainsFunc(j.Findings, func(f Finding) bool {
		topic, group, _ := strings.Cut(f.Subject, "/")
		return f.Code == promoteplan.OffsetsStranded && slices.Contains(offsetplan.GroupsOf(j.Readers[topic].Repairable()), group)
	})
}

// lacksLookAtCommits reports whether nobody has looked at the groups of a topic since it has moved to the target.
func (j *judging) lacksLookAtCommits(t Topic) bool {
	return t.Rec.Move != nil && stored.Pushed(j.link.pushToTarget(t)) && !j.Readers[t.Name].Target.SinceMove
}
