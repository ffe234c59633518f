package offsetplan

import (
	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/kafka"
)

// OffsetStates has the committed offset of a group for one partition. Then and There are NoOffset if there is none, or if it is unknown.
type OffsetStates struct {
	Then, Here, There kafka.Offset
	// Separate says that the groups of this name may belong to two applications, because the link has not synced one from the other.
	Separate bool
	// Live says that records of this cluster go to the source, so its applications have worked here.
	Live bool
	// Own says that the source gets the state of this cluster, so its groups must continue where that state has them.
	Own bool
	// Lost says that There may be about lost records. It then says nothing of those that have replaced them (rule H3).
	Lost bool
}

// OffsetVerdict is what a failback does with a committed offset.
type OffsetVerdict int

// The verdicts.
const (
	Carry     OffsetVerdict = iota // the source gets the offset of this cluster
	CarryBack                      // the same, although the group has read further on the source
	Keep                           // the source keeps its offset, which is the newer one
	Leave                          // the source keeps its offset, although the group has moved here
)

// MergeOffset decides about a committed offset. In doubt, a group reads records again, and skips none.
func MergeOffset(s OffsetStates) OffsetVerdict {
	moved := s.Here != s.Then || plant.On("unmoved-group-carried")
	switch {
	case s.There == kafka.NoOffset, s.There == s.Here:
		return Carry
	case s.Separate && moved:
		return Leave
	case s.Separate:
		return Keep
	case s.Here < s.There && (s.Own || s.Lost || s.Here < s.Then || moved && s.Live):
		return CarryBack
	case s.Here > s.There && (moved || s.Own):
		return Carry
	}
	return Keep
}
