package offsetplan

import (
	"cmp"
	"slices"

	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/kafka"
)

// OwnPosition is a position that clients have given a group on this cluster, where a link copies positions. For a share group, the numbers count
// finished offsets.
type OwnPosition struct {
	kafka.TopicPartition
	Offset kafka.Offset
	Base   kafka.Offset // the position on the source from which it has continued, or NoOffset
}

// GroupUse is what a group does on this cluster.
type GroupUse struct {
	Topics  []string // on which it has positions
	Own     []OwnPosition
	Members bool
}

// SourcePosition is where a group is on the source of a partition.
type SourcePosition struct {
	Offset kafka.Offset // NoOffset for nowhere
	// Raised is Offset without the records below Start, which is the log start here.
	Raised, Start kafka.Offset
	Assigned      bool // members read the topic there
}

// unchanged reports whether the base is a copy of this position. A sync may have raised it to the log start of its time.
func (s SourcePosition) unchanged(base kafka.Offset) bool {
	return base == s.Offset || base == s.Raised || s.Offset < base && base <= s.Start
}

// OwnPlan is what a sync does with the own positions of a group.
type OwnPlan struct {
	// Stays is true for those that it leaves alone, and false for those that it replaces.
	Stays map[kafka.TopicPartition]bool
	// Rebased get another base. NoOffset deletes the position.
	Rebased []OwnPosition
}

// KeepOwn decides between the two clusters (rule G6). An own position stays until the group has members on the source (active), or its position
// there changes. there has the partitions that are being synced.
func KeepOwn(here GroupUse, there map[kafka.TopicPartition]SourcePosition, active bool) OwnPlan {
	p := OwnPlan{Stays: map[kafka.TopicPartition]bool{}}
	read := map[string]bool{} // topics on which the group goes on there
	for _, own := range here.Own {
		s, synced := there[own.TopicPartition]
		switch {
		case !synced:
		case s.Offset == kafka.NoOffset:
			if s.Assigned && !here.Members {
				own.Base = kafka.NoOffset
				p.Rebased = append(p.Rebased, own)
			}
		case active, plant.On("moved-group-rewound"):
			p.Stays[own.TopicPartition] = false
		case s.unchanged(own.Base):
			p.Stays[own.TopicPartition] = true
		// The members may have moved before their last commit on the source was synced. They have read those records here since.
		case s.Offset == own.Offset, here.Members && own.Base >= 0 && own.Base < s.Offset && s.Offset < own.Offset:
			p.Stays[own.TopicPartition] = true
			own.Base = s.Offset
			p.Rebased = append(p.Rebased, own)
		default:
			p.Stays[own.TopicPartition] = false
			read[own.Topic] = read[own.Topic] || s.Offset > own.Base
		}
	}
	for tp := range p.Stays {
		if read[tp.Topic] {
			p.Stays[tp] = false
		}
	}
	return p
}

// Apply changes the plan of a group that has these offsets here.
func (p OwnPlan) Apply(offsets OffsetPlan, here map[kafka.TopicPartition]Commit, members bool) OffsetPlan {
	var copies []Commit
	for _, c := range offsets.Kept {
		if stays, own := p.Stays[c.TopicPartition]; own && !stays && !members { // as a copy, it no longer shows that the group has moved
			copies = append(copies, c)
		}
	}
	for _, c := range offsets.Copies {
		if p.Stays[c.TopicPartition] {
			offsets.Kept = append(offsets.Kept, here[c.TopicPartition])
		} else {
			copies = append(copies, c)
		}
	}
	offsets.Copies = copies
	return offsets
}

// GroupGap is a number of offsets that a group would not get from a topic, with the names of this cluster.
type GroupGap struct {
	Group, Topic string
	Offsets      int64
}

// Ahead returns how much further a group has read here than on the source, by topic.
func (u GroupUse) Ahead() map[string]int64 {
	ahead := map[string]int64{}
	for _, own := range u.Own {
		if own.Base >= 0 && own.Offset > own.Base {
			ahead[own.Topic] += int64(own.Offset - own.Base)
		}
	}
	return ahead
}

// Continues reports whether a group has continued here from its position on the source of a topic.
func (u GroupUse) Continues(topic string) bool {
	return slices.ContainsFunc(u.Own, func(own OwnPosition) bool { return own.Topic == topic && own.Base >= 0 })
}

// SortGaps sorts by group and topic.
func SortGaps(list []GroupGap) {
	slices.SortFunc(list, func(a, b GroupGap) int { return cmp.Or(cmp.Compare(a.Group, b.Group), cmp.Compare(a.Topic, b.Topic)) })
}
