package switching

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/hawserio/hawser/link/state/obstacle"
	"github.com/hawserio/hawser/link/state/offsetplan"
)

// planCoverage blocks a planned failover unless the link is known to hold what applications need. Draining its mirror topics does not show that.
func (f *failover) planCoverage() {
	if f.needs(Action{Verb: Compare, Topics: names(f.moving, follows)}) {
		return
	}
	if why := cmp.Or(f.Results[ListSource].Text, f.Results[Compare].Text); why != "" {
		f.block(Note{Kind: CannotCompare, Text: why}, obstacle.Wait, obstacle.AcceptLoss)
	}
	if taken := f.takenNames(); len(taken) > 0 {
		f.block(Note{Kind: NamesInUse, Names: taken}, obstacle.AcceptLoss)
	}
	if refused := those(f.Differences.Unread, func(gap offsetplan.GroupGap) bool { return !f.Settings.MaySkip(gap.Group) }); len(refused) > 0 {
		f.block(aboutGaps(SkipsUnread, refused), obstacle.AcceptLoss)
	}
	f.planDifferences()
}

// planDifferences names what applications will not find as it is on the source.
func (f *failover) planDifferences() {
	d := f.Differences
	f.Lines.about(DropsGroups, slices.Sorted(maps.Keys(d.Gone)))
	f.Warnings.about(GroupsStay, d.Removals())
	if len(d.Unsynced) > 0 {
		f.Warnings.add(aboutGaps(GroupsUnsynced, d.Unsynced))
	}
	if len(d.Beyond) > 0 {
		f.Warnings.add(aboutGaps(GroupsBeyond, d.Beyond))
	}
	if len(d.Doubtful) > 0 {
		f.Warnings.add(aboutGaps(GroupsDoubtful, d.Doubtful))
	}
	f.Warnings.about(TablesIncomplete, d.Incomplete)
	var configs []string
	for _, c := range d.Configs {
		configs = append(configs, c.Name+" of "+c.Topic)
	}
	f.Warnings.about(ConfigsDiffer, configs)
}

func (a *asking) takenNames() []string { return those(a.Taken, not(a.Settings.Unneeded)) }

// skipped lists the topics of which readers skip records.
func (f *failover) skipped() (topics []string) {
	for _, gap := range f.Differences.Unread {
		topics = append(topics, gap.Topic)
	}
	return append(topics, f.Differences.Incomplete...)
}

func (f *failover) staysMissing() []string {
	return those(f.Missing, func(name string) bool { return !has(f.Coming, strings.TrimPrefix(name, f.Settings.Prefix)) })
}

// planAhead names the groups that have worked on the standby. Only a person knows whether they have moved, or were tried out. It also names
// those whose positions are not exact.
func (f *failover) planAhead() {
	if f.needs(Action{Verb: AskAhead}) {
		return
	}
	if f.failed(AskAhead) {
		f.Warnings.add(Note{Kind: AheadUnknown, Text: f.Results[AskAhead].Text})
	}
	moving := names(f.moving, every)
	warn := func(k Kind, gaps []offsetplan.GroupGap) {
		if named := those(gaps, func(gap offsetplan.GroupGap) bool { return has(moving, gap.Topic) }); len(named) > 0 {
			f.Warnings.add(aboutGaps(k, named))
		}
	}
	warn(GroupsAhead, f.Ahead)
	warn(GroupsGoBack, f.Doubts.Back)
	warn(GroupsDoubtful, f.Doubts.Doubtful)
}

func aboutGaps(k Kind, gaps []offsetplan.GroupGap) Note {
	n := Note{Kind: k}
	for _, gap := range gaps {
		n.Names = append(n.Names, gap.Group)
		n.N += gap.Offsets
	}
	n.Names = union(n.Names, nil)
	return n
}

// awaitsTopics mirrors the newest topics of the source, as the plan has promised.
func (d *stepping) awaitsTopics() bool {
	if d.awaits(Action{Verb: ListSource}) || len(d.Coming) > 0 && d.needs(Action{Verb: MirrorTopics, Topics: d.Coming}) {
		return true
	}
	refused := those(d.Refused[MirrorTopics], func(t TopicText) bool {
		name := d.Settings.Prefix + t.Topic
		return d.Image.TopicByName(name) == nil && !d.Settings.Unneeded(name) // auto-mirroring may have been faster
	})
	switch taken := d.takenNames(); {
	case len(taken) > 0:
		d.wait(Note{Kind: NamesInUse, Names: taken}, obstacle.AcceptLoss)
	case len(refused) > 0:
		d.wait(aboutEach(Quoted, refused), obstacle.AcceptLoss)
	default:
		return false
	}
	return true
}
