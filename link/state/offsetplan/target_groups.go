package offsetplan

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
	// Raises says of a late commit that it takes a consumer group forward on the target. It came with Metadata.
	Raises   bool
	Metadata string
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
	// Running have members on the target, and none on the source. KnowsMembers is false if the target has not said that.
	Running      []string
	KnowsMembers bool
	// OnBoth have members on the target and on the source.
	OnBoth []string
	// Hidden are the groups whose members the target does not show.
	Hidden []string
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

// TargetGroup is a consumer group on the target.
type TargetGroup struct {
	Active bool     // it has members, so its offsets cannot be committed from outside
	Topics []string // that are assigned to them
	// Assigned has their partitions, as far as the protocol of the group tells.
	Assigned []kafka.TopicPartition
	Denied   bool // the push may not commit its offsets
	Hidden   bool // the push may not describe it, so its members are unknown
	// Unknown says why a hidden group counts as Active, and what would show its members.
	Unknown string
	// Share is set for a share group. It has start offsets instead of committed ones.
	Share bool
	// Streams is set for a streams group, unless its creation was interrupted.
	Streams bool
}
