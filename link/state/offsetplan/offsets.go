package offsetplan

import (
	"slices"

	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/position"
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
	Start, End kafka.Offset      // End is the high watermark, exclusive
	Generation int64             // if it has changed, the offset must not be written (rule G1)
	LastEpoch  kafka.LeaderEpoch `json:"-"` // of its records
	Losses     []position.Loss   `json:"-"`
}

// Doubts has the groups whose positions are not exact, by their names on this cluster (rule H3).
type Doubts struct {
	Back     []GroupGap // continue where the source may have lost records, so they can get some twice
	Doubtful []GroupGap // stay at their commits, although those may be about lost records
}

// Add notes the judgement of one partition.
func (d *Doubts) Add(gap GroupGap, back, doubtful bool) {
	if back {
		d.Back = append(d.Back, gap)
	}
	if doubtful {
		d.Doubtful = append(d.Doubtful, gap)
	}
}

// Sorted returns each group once for each topic.
func (d Doubts) Sorted() Doubts {
	SortGaps(d.Back)
	SortGaps(d.Doubtful)
	return Doubts{slices.Compact(d.Back), slices.Compact(d.Doubtful)}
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
