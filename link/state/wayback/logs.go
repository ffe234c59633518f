package wayback

import (
	"fmt"
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/meta"
)

// Kafka can only append. So the source can get the target's records at their offsets only if its log is the beginning of the target's. The move has
// compared both logs up to the stop, which leaves only their ends to look at. Records of the source's own are no obstacle where the target has only
// hawser's markers, because no offset gets two meanings (rule F31).

// Partition is what a look at the ends of both logs has found.
type Partition struct {
	Source, Target pushplan.Bounds
	// Stop is the offset below which the move has compared the logs. It is kafka.NoOffset if no record says so, or if a topic has another ID now.
	Stop kafka.Offset
	// HasOwn says that a client has used offsets of the source from Stop on. The copies of a canceled return do not count.
	HasOwn bool
	// Fits says that the target has only markers at those offsets, and that the topic is no table. A table would keep values that the target lacks.
	Fits bool
	// Kept has the committed records that only the source has, also those of earlier failovers. Producers have committed some of the new ones.
	Kept      []meta.KeptRange
	Producers []kafka.ProducerID
	// Last is where the source's last batch of common records before Stop begins, or kafka.NoOffset if the target cannot have one.
	Last kafka.Offset
	// Differs says that the target has other records there.
	Differs bool
}

// Conflict says why the source's partition cannot be continued. It is empty if nothing shows that.
func (p Partition) Conflict() string {
	switch {
	case p.HasOwn && !p.Fits:
		return fmt.Sprintf("the source has records of its own after offset %d, where the topic has moved", p.Stop)
	case len(p.Kept) > 0 && !p.Fits:
		return fmt.Sprintf("the source has records of its own from offset %d on, and the topic is compacted", p.Kept[0].From)
	case p.Source.End > p.Target.High:
		return fmt.Sprintf("the source ends at offset %d, and the target at %d", p.Source.End, p.Target.High)
	case p.Differs:
		return fmt.Sprintf("the source and the target have different records near offset %d", p.Last)
	}
	return ""
}

// Starts returns the offsets from which the target must be read, or nil for its whole logs. A table needs those, because a tombstone that the
// source lacks may have been compacted away.
func Starts(parts []Partition, isTable bool) (starts []kafka.Offset) {
	for _, p := range parts {
		if isTable || p.Stop == kafka.NoOffset {
			return nil
		}
		starts = append(starts, max(p.Last, p.Target.Start))
	}
	return starts
}

// OnlyOnSource returns the offsets that must be saved before the source's partition is deleted. In doubt, that is the whole log.
func (p Partition) OnlyOnSource() meta.OffsetRange {
	saved := meta.OffsetRange{From: p.Source.Start, To: p.Source.End}
	targetHasHistory := p.Stop != kafka.NoOffset && !p.Differs && p.Target.Start <= p.Source.Start && p.Target.High >= p.Stop
	if targetHasHistory {
		first := p.Stop
		if len(p.Kept) > 0 {
			first = min(first, p.Kept[0].From)
		}
		saved.From = min(max(first, saved.From), saved.To)
	}
	return saved
}

// keptMax limits the ranges of one partition, of which each failover can add one.
const keptMax = 8

// WithKept adds the range of the last failover to those of the earlier ones. If there are too many, the two oldest become one.
func WithKept(earlier []meta.KeptRange, last meta.KeptRange) []meta.KeptRange {
	all := append(slices.Clone(earlier), last)
	if len(all) > keptMax {
		all[1].From = all[0].From
		all = all[1:]
	}
	return all
}

// Passes returns meta.KeptRange.Passes. The common records end at common, and a repair has decided about the kept ones below repaired. An
// application writes its unmirrored transactions again, so groups pass those without a repair too.
func Passes(kept meta.KeptRange, common, repaired kafka.Offset, hasTransactions bool) (none meta.OffsetRange) {
	to := min(repaired, kept.To)
	if hasTransactions {
		to = kept.To
	}
	if to <= max(common, kept.From) {
		return none
	}
	return meta.OffsetRange{From: common, To: to}
}
