package offsetplan

import (
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/share/ranges"
)

// GroupSide is one partition of a group on one cluster.
type GroupSide struct {
	State ranges.Snapshot
	Group TargetGroup
}

// reads reports whether a member is assigned a partition. Without such details, a group reads all partitions of its topics.
func (g TargetGroup) reads(tp kafka.TopicPartition) bool {
	if slices.ContainsFunc(g.Assigned, func(one kafka.TopicPartition) bool { return one.Topic == tp.Topic }) {
		return slices.Contains(g.Assigned, tp)
	}
	return slices.Contains(g.Topics, tp.Topic)
}

func (g TargetGroup) hidesAssignment() bool { return g.Hidden || g.Active && len(g.Topics) == 0 }

// Winner is whose position a group keeps.
type Winner int

// The winners.
const (
	SourceIsRead Winner = iota
	TargetIsRead
	SourceIsAhead
	TargetIsAhead // or both are equal
	BothAreRead
	ReadersUnknown
)

// ChooseSide decides about a group that has a position on both clusters. The push must remember seed, unless it is nil: by itself, it lets the
// higher position win, after it has raised that of the source to its log start.
func ChooseSide(tp kafka.TopicPartition, start kafka.Offset, source, target GroupSide) (_ Winner, seed *CopiedOffset) {
	from, there := source.State.Progress(), target.State.Progress()
	c := &CopiedOffset{Partition: tp.Partition, Offset: source.State.Start, Finished: source.State.Finished(), Replaces: kafka.NoOffset,
		Share: source.Group.Share, Source: &from}
	switch onSource, onTarget := source.Group.reads(tp), target.Group.reads(tp); {
	case onSource && onTarget:
		return BothAreRead, nil
	case from != there && (source.Group.hidesAssignment() || target.Group.hidesAssignment()):
		return ReadersUnknown, nil
	case onSource && from < there:
		c.Replaces, c.Due = there, true
		return SourceIsRead, c
	case onSource:
		return SourceIsRead, nil
	case !onTarget && there < from:
		return SourceIsAhead, nil
	}
	if there < max(from, start) {
		c.Moved, seed = true, c
	}
	if target.Group.reads(tp) {
		return TargetIsRead, seed
	}
	return TargetIsAhead, seed
}
