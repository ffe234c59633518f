package wayback

import (
	"fmt"
	"maps"
	"slices"

	"github.com/hawserio/hawser/internal/brief"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/offsetplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// Suppose that the group billing reads orders, which returns, and clicks, which has never moved. On the target, it has read the copy of clicks up to
// offset 90, and the source still has it at 10. The push of orders knows nothing of clicks, so billing would repeat 80 records. This file decides
// which such positions go to the source with a return.

// GroupFacts has the groups that read the returning topics on the target.
type GroupFacts struct {
	Returning []string
	// OnSource and OnTarget have their positions, by topic.
	OnSource, OnTarget map[string][]offsetplan.GroupPosition
	// RunOnSource and RunOnTarget name those that have members, and Unsynced those that the link does not sync.
	RunOnSource, RunOnTarget, Unsynced []string
	// Pushes has the push of each topic of the move, as it was stored before the positions were read. The push of a topic can be nil.
	Pushes map[string]*meta.Push
}

// Groups is what a return does with groups, beside the offsets on its own topics.
type Groups struct {
	GroupFacts
	// Carried has the positions that the source gets, by topic.
	Carried map[string][]offsetplan.GroupPosition
	// left has the positions that stay, as "group on topic", by the reason.
	left map[string][]string
}

const hasMembers = "the group has members"

// HeldByMembers names the positions that would return if their groups had no members. It is empty if there are none.
func (g Groups) HeldByMembers() string {
	if len(g.left[hasMembers]) == 0 {
		return ""
	}
	return listed(g.left[hasMembers])
}

// PlanGroups chooses the positions on the other topics of the move.
func PlanGroups(f GroupFacts) Groups {
	g := Groups{GroupFacts: f, Carried: map[string][]offsetplan.GroupPosition{}, left: map[string][]string{}}
	for topic, positions := range f.OnTarget {
		if slices.Contains(f.Returning, topic) {
			continue
		}
		for _, p := range positions {
			switch carries, whyNot := f.judge(topic, p); {
			case carries:
				g.Carried[topic] = append(g.Carried[topic], p)
			case whyNot != "":
				g.left[whyNot] = append(g.left[whyNot], p.Group+" on "+topic)
			}
		}
	}
	return g
}

func (f GroupFacts) judge(topic string, p offsetplan.GroupPosition) (carries bool, whyNot string) {
	push := f.Pushes[topic]
	sides := offsetplan.GroupSides{There: p.State}
	if i := slices.IndexFunc(f.OnSource[topic], func(s offsetplan.GroupPosition) bool { return s.Group == p.Group && s.Partition == p.Partition }); i >= 0 {
		sides.Source = &f.OnSource[topic][i]
		sides.Want = sides.Source.State
	}
	switch {
	case slices.Contains(f.Unsynced, p.Group): // it has a warning of its own
		return false, ""
	case stored.HasOpened(push) || stored.Running(push) && push.Finish:
		return false, "the topic stays on the target, and gets no new records on the source"
	case sides.Source != nil && sides.Want.Equal(p.State):
		return false, ""
	case !stored.Running(push) || push.Error != "" || !stored.MethodOf(push).KeepsOffsets():
		return false, "the move does not copy the topic at equal offsets"
	case !hasMoved(push, p, sides):
		return false, ""
	case slices.Contains(f.RunOnSource, p.Group), slices.Contains(f.RunOnTarget, p.Group):
		return false, hasMembers
	}
	return true, ""
}

// hasMoved reports whether the target's position is the group's own, and newer than that of the source (rule G6).
func hasMoved(push *meta.Push, p offsetplan.GroupPosition, sides offsetplan.GroupSides) bool {
	copied := offsetplan.NeverCopied(p.Partition)
	for _, c := range push.Merged().Copied[p.Group] {
		if c.Partition == p.Partition {
			copied = offsetplan.CopiedOffset(c)
		}
	}
	sides.Doubted = copied.UnansweredMs != 0
	copied.Observe(sides)
	return copied.Moved
}

// Commits returns the carried offsets of consumer groups, by group.
func (g Groups) Commits() map[string][]offsetplan.Commit {
	commits := map[string][]offsetplan.Commit{}
	for topic, positions := range g.Carried {
		for _, p := range positions {
			if !p.Share {
				tp := kafka.TopicPartition{Topic: topic, Partition: p.Partition}
				commits[p.Group] = append(commits[p.Group], offsetplan.Commit{TopicPartition: tp, Offset: p.State.Start, Metadata: p.Metadata})
			}
		}
	}
	return commits
}

const groupsShown = 20

func listed(names []string) string {
	return brief.List(slices.Compact(slices.Sorted(slices.Values(names))), groupsShown)
}

// Changes says what the source gets.
func (g Groups) Changes() []string {
	var places []string
	for topic, positions := range g.Carried {
		for _, p := range positions {
			places = append(places, p.Group+" on "+topic)
		}
	}
	if len(places) == 0 {
		return nil
	}
	return []string{"Also commit the offsets that the groups have on topics that have not moved: " + listed(places) + "."}
}

// Warnings names the groups that will not continue on the source where they are on the target.
func (g Groups) Warnings() (list []string) {
	say := func(groups []string, format string) {
		if len(groups) > 0 {
			list = append(list, fmt.Sprintf(format, listed(groups)))
		}
	}
	say(g.RunOnTarget, "These groups still run on the target: %s. Stop them before the switch, or they repeat on the source what they read afterwards.")
	say(g.RunOnSource, "These groups have members on the source, so Kafka accepts no offsets for them: %s. Stop them before the switch.")
	say(g.Unsynced, "The link does not sync these groups, so their offsets do not return: %s.")
	for _, why := range slices.Sorted(maps.Keys(g.left)) {
		say(g.left[why], "These offsets do not return, because "+why+": %s.")
	}
	return list
}
