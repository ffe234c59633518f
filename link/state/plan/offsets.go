package plan

import (
	"slices"

	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/kafka"
)

// Commit is a committed offset of a group.
type Commit struct {
	TopicPartition kafka.TopicPartition
	Offset         kafka.Offset
	Metadata       string
}

// Bound has the offsets of a mirror partition at the beginning of a sync.
type Bound struct {
	Mirror     kafka.TopicPartition
	Start, End kafka.Offset       // End is the high watermark, exclusive
	Generation int64              // if it has changed, the offset must not be written (rule G1)
	Cuts       []LostEnd          `json:"-"`
	Epochs     []kafka.EpochStart `json:"-"` // only with Cuts
}

// LostEnd says that the source has lost the offsets from Offset to End, exclusive, and uses them again.
type LostEnd struct {
	Offset, End kafka.Offset
	Epoch       kafka.LeaderEpoch       // of the last lost batch
	Groups      map[string]kafka.Offset // as committed before the loss
}

// Stale reports whether a commit is about the lost records, so that its group would skip new ones (rule H3).
func (c LostEnd) Stale(group string, offset kafka.Offset, epoch kafka.LeaderEpoch) bool {
	if epoch >= 0 && c.Epoch >= 0 {
		return offset > c.Offset && offset <= c.End && epoch <= c.Epoch
	}
	return offset > c.Offset && offset == c.Groups[group]
}

// BeforeCuts returns the offset at which a group must continue. synced is its position on this cluster, if it has one.
func (b Bound) BeforeCuts(group string, offset kafka.Offset, epoch kafka.LeaderEpoch, synced kafka.Offset) kafka.Offset {
	at := offset
	for _, c := range b.Cuts {
		if at < offset || c.Stale(group, offset, epoch) || b.outdates(c, epoch) || offset > b.End && !c.passed(group, epoch, synced) {
			at = min(at, c.Offset)
		}
	}
	return at
}

// outdates reports whether the first record after a loss has a newer epoch than a commit. That also finds a group that had read further than
// the mirror.
func (b Bound) outdates(c LostEnd, epoch kafka.LeaderEpoch) bool {
	return epoch >= 0 && b.End > c.Offset && slices.ContainsFunc(b.Epochs, func(e kafka.EpochStart) bool { return e.Start <= c.Offset && e.Epoch > epoch })
}

// passed reports whether a group is known to have read records from after a loss. Until then, a commit beyond the mirror can be about lost
// records that no sync has seen the group read.
func (c LostEnd) passed(group string, epoch kafka.LeaderEpoch, synced kafka.Offset) bool {
	return c.Epoch >= 0 && epoch > c.Epoch || synced > c.Offset && synced != c.Groups[group]
}

// OffsetPlan has the offsets to write for one group.
type OffsetPlan struct {
	Copies  []Commit // by mirror partition, limited to its offsets
	Lowered int      // reduced to the end, because the later records are not mirrored yet
	Raised  int      // raised to the log start, because the mirror has deleted the earlier records
	Equal   int      // the same as here already
	Kept    []Commit // the equal ones: they exist on the source, so they must not expire here
	Absent  int      // without a live mirror topic of this link, or without a commit
	Streams bool     // it is a streams group
}

// CopyOffsets decides which committed offsets of a group are written on this cluster. Each is limited to the records of the mirror, so that the
// group skips no record after a failover. A negative offset means no commit. here has the current offsets on this cluster. If an offset decreased
// on the source, it also decreases here.
func CopyOffsets(source []Commit, bound func(kafka.TopicPartition) (Bound, bool), here map[kafka.TopicPartition]Commit) OffsetPlan {
	var p OffsetPlan
	for _, c := range source {
		b, is := bound(c.TopicPartition)
		if !is || c.Offset < 0 {
			p.Absent++
			continue
		}
		offset := c.Offset
		switch {
		case offset > b.End:
			offset = b.End
			p.Lowered++
		case offset < b.Start:
			offset = b.Start
			p.Raised++
		}
		if have, is := here[b.Mirror]; is && have.Offset == offset && have.Metadata == c.Metadata {
			p.Equal++
			p.Kept = append(p.Kept, have)
			continue
		}
		p.Copies = append(p.Copies, Commit{b.Mirror, offset, c.Metadata})
	}
	return p
}

// StillCopied reports whether a planned offset can still be written to its partition (rule G1). The mirror topic must still follow its source,
// and must not have been stopped, truncated or created again since.
func StillCopied(planned, now Bound, follows bool) bool {
	if plant.On("late-offsets-written") {
		return true
	}
	return follows && now.Generation == planned.Generation
}

// GroupName returns the name of a group on this cluster.
func GroupName(prefix, group string) string { return prefix + group }
