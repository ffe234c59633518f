package plan

import (
	"slices"

	"github.com/hawserio/hawser/kafka"
)

// GroupOffset is the offset that a group would need in a partition of a target, to be where it is on the source. NoOffset means none.
type GroupOffset struct {
	Group     string
	Partition int32
	Offset    kafka.Offset
	Share     bool
}

// GroupsOf returns each group once, sorted.
func GroupsOf(offsets []GroupOffset) (groups []string) {
	for _, o := range offsets {
		groups = append(groups, o.Group)
	}
	slices.Sort(groups)
	return slices.Compact(groups)
}

// TargetGroups says how the groups of a topic differ between the source and the target of a move.
type TargetGroups struct {
	// Compared is false if the lists of a topic that is still copied are unknown.
	Compared bool
	// Behind lack their position so far. InUse has those of them whose names others use on the target.
	Behind, InUse []string
	// Running have members on the target, and none on the source.
	Running []string
	// Lost have moved, and nobody knows their position in a new copy. Dated have got one there that may be old.
	Lost, Dated []string
	// Own have no members on the target, and keep a position of their own there. Stale have a copied one that the source no longer has.
	Own, Stale []GroupOffset
	// Outlived are like Own, but the source no longer has their position.
	Outlived []GroupOffset
	// Unplaced has those of Own that were deleted there, or have expired.
	Unplaced []string
	// Late have committed on the source after the topic has moved. SinceMove says that they are known.
	Late      []GroupOffset
	SinceMove bool
}

// OnTarget sorts the idle groups by what Target says, and by their members there. Nobody has to start a group that runs, but one whose offsets are
// still due stays in Arriving. stopped says that the topic has left its source, and opened that it has opened on the target.
func (r Readers) OnTarget(members map[string]TargetGroup, stopped, opened bool) Readers {
	idle := r.Idle
	r.Idle, r.Arrived, r.Arriving = nil, nil, nil
	for _, group := range idle {
		runs := members[group].Active
		if runs {
			r.Target.Running = append(r.Target.Running, group)
		} else {
			r.Idle = append(r.Idle, group)
		}
		switch {
		case opened, stopped && runs, slices.Contains(r.Target.Lost, group), slices.Contains(r.Target.Dated, group):
		case !r.Target.Compared, slices.Contains(r.Target.Behind, group):
			r.Arriving = append(r.Arriving, group)
		case !runs && !slices.Contains(r.Target.Unplaced, group):
			r.Arrived = append(r.Arrived, group)
		}
	}
	return r
}
