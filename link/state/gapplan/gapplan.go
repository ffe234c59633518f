// Package gapplan decides how many offsets a failover leaves unused on a target, which is a stock Kafka. It also sizes the gap on hawser, for a
// link without failover.offset.gap.
//
// Suppose that a job has read up to offset 102 when the source dies, and that the target ends at 99. New records would get the offsets 100 to
// 102, and the job would skip them. A gap prevents that. But Kafka cannot skip offsets, so each offset of a gap costs a transaction marker, and
// the topic stays closed until all are written. Nobody can take them back. So every plan keeps these invariants:
//
//   - The markers of a partition alone stay below its retention.bytes, so they do not push all of its records out.
//   - One failover writes at most MarkersMax markers.
//   - Only a gap that the operator has typed is refused. Any other is shortened, because an outage is no time for a refusal.
package gapplan

import (
	"fmt"
	"slices"
	"sort"
	"time"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/link/state/pushplan"
)

const (
	// MarkersMax limits the gaps of all partitions together.
	MarkersMax = 1_000_000_000
	// Unknown is a lag that was not measured.
	Unknown = -1

	// Least is the smallest short gap.
	Least = 100
	// A short gap has room for margin times the peak rate during lead.
	margin = 2
	lead   = 20 * time.Second
	// A gap that hawser may shorten takes at most one of retentionShares parts of retention.bytes.
	retentionShares = 10
)

// Partition is what hawser knew of a partition at its last contact with the source.
type Partition struct {
	// Lag is how many offsets only the source had, or Unknown. In that case, Behind is for how long the copy had not caught up.
	Lag    int64
	Behind time.Duration
	// Unheard is for how long the source had been answering without news of this partition. Lag is from before that.
	Unheard time.Duration
	// Removed is how many mirrored offsets the failover removes, to keep transactions whole. The source has those too.
	Removed int64
	// PeakRate is in offsets per second. It is 0 if it is unknown.
	PeakRate float64
}

// Short returns the short gap of a partition. It is too short if the source has gone on accepting records after the last contact.
func Short(p Partition) int64 {
	lacked := float64(p.Lag)
	if p.Lag == Unknown {
		lacked = p.PeakRate * p.Behind.Seconds()
	} else if p.Unheard > lead { // the room covers a shorter time
		lacked += p.PeakRate * p.Unheard.Seconds()
	}
	lacked += float64(p.Removed)
	room := max(margin*p.PeakRate*lead.Seconds(), Least)
	return int64(min(lacked+room, config.OffsetGapMax))
}

// Exemption says why a topic gets no gap, in the words that follow "because".
type Exemption string

// The exemptions.
const (
	Registry   Exemption = "a schema registry waits for a record at the last offset"
	Translated Exemption = "its offsets are translated"
	Changelog  Exemption = "it is a changelog of Kafka Streams. To give it one, fail it over by its name, with --offset-gap"
	History    Exemption = "it has the configs of a schema history, and Debezium waits for a record at the last offset. To give it one, fail it over by its name, with --offset-gap"
	Complete   Exemption = "the source answers, and has no record that the copy lacks"
	Unwritable Exemption = "it is compacted, and these credentials may not write the record that ends its gap"
	Unused     Exemption = "it has never had a record on the source, and is writable on the target already"
)

// Topic is a topic that fails over.
type Topic struct {
	Name      string
	Exemption Exemption // empty if it gets a gap
	// RetentionBytes is the size limit of each partition on the target, or negative if it has none.
	RetentionBytes int64
	Partitions     []Partition
}

// Rule says which gap the operator wants.
type Rule struct {
	// Size is the gap of each partition. With nil, each gets its short gap.
	Size *int64
	// IsTyped says that Size comes from the command, and not from the link's configs.
	IsTyped bool
}

// Gap is the gap of one topic.
type Gap struct {
	Topic     string
	Exemption Exemption
	Sizes     []int64 // in offsets, by partition
	// IsShortened says that a limit has made it smaller than the rule asks. IsBelowLag says that a partition is known to lack more.
	IsShortened, IsBelowLag bool
	// Crowds says that a typed gap takes more of retention.bytes than hawser would, so the target may delete records early.
	Crowds bool
}

// Largest returns the largest gap of a partition.
func (g Gap) Largest() (n int64) {
	for _, size := range g.Sizes {
		n = max(n, size)
	}
	return n
}

// Markers adds up the partitions.
func (g Gap) Markers() int64 { return Gaps{g}.markersUpTo(config.OffsetGapMax) }

// IsEven reports whether all partitions have the same gap.
func (g Gap) IsEven() bool { return len(g.Sizes) == 0 || slices.Min(g.Sizes) == g.Largest() }

// Gaps has the gaps of one failover.
type Gaps []Gap

// Largest returns the largest gap of a partition.
func (gaps Gaps) Largest() (n int64) {
	for _, g := range gaps {
		n = max(n, g.Largest())
	}
	return n
}

// Markers adds up all topics.
func (gaps Gaps) Markers() int64 { return gaps.markersUpTo(config.OffsetGapMax) }

// markersUpTo returns what Markers would if no partition got more than limit.
func (gaps Gaps) markersUpTo(limit int64) (n int64) {
	for _, g := range gaps {
		for _, size := range g.Sizes {
			n += min(size, limit)
		}
	}
	return n
}

// Topics lists those whose gap passes a test.
func (gaps Gaps) Topics(test func(Gap) bool) (names []string) {
	for _, g := range gaps {
		if test(g) {
			names = append(names, g.Topic)
		}
	}
	return names
}

// Plan returns a gap for each topic, in the same order. Its error is the refusal of a typed gap.
func Plan(rule Rule, topics []Topic) (Gaps, error) {
	gaps := make(Gaps, len(topics))
	for i, t := range topics {
		gaps[i] = rule.wanted(t)
	}
	if rule.IsTyped {
		if err := checkTyped(gaps, topics); err != nil {
			return nil, err
		}
	}
	for i, t := range topics {
		share := t.share()
		if rule.IsTyped {
			gaps[i].Crowds = gaps[i].Largest() > share
		} else {
			gaps[i].shorten(share)
		}
	}
	limit := gaps.largestInTotal()
	for i, t := range topics {
		gaps[i].shorten(limit)
		for p, part := range t.Partitions {
			gaps[i].IsBelowLag = gaps[i].IsBelowLag || gaps[i].Sizes[p] < max(part.Lag, 0)+part.Removed
		}
	}
	return gaps, nil
}

func (rule Rule) wanted(t Topic) Gap {
	g := Gap{Topic: t.Name, Exemption: t.Exemption, Sizes: make([]int64, len(t.Partitions))}
	for p, part := range t.Partitions {
		switch {
		case t.Exemption != "":
		case rule.Size != nil:
			g.Sizes[p] = *rule.Size
		default:
			g.Sizes[p] = Short(part)
		}
	}
	return g
}

func (g *Gap) shorten(limit int64) {
	for p, size := range g.Sizes {
		if size > limit {
			g.Sizes[p] = limit
			g.IsShortened = true
		}
	}
}

// share returns the largest gap that hawser would choose by itself.
func (t Topic) share() int64 { return t.markersWithin(t.RetentionBytes / retentionShares) }

// markersWithin returns how many markers fit into a part of the topic's size limit.
func (t Topic) markersWithin(bytes int64) int64 {
	if t.RetentionBytes < 0 {
		return config.OffsetGapMax
	}
	return max(bytes, 0) / pushplan.MarkerBytes
}

// largestInTotal returns the largest gap of a partition with which all stay within MarkersMax. So only the largest gaps are shortened.
func (gaps Gaps) largestInTotal() int64 {
	return int64(sort.Search(int(gaps.Largest()), func(n int) bool { return gaps.markersUpTo(int64(n)+1) > MarkersMax }))
}

// checkTyped names the limit that allows the least, so that the gap which it advises passes all of them.
func checkTyped(gaps Gaps, topics []Topic) error {
	typed, fits := gaps.Largest(), gaps.largestInTotal()
	why := fmt.Sprintf("needs %d transaction markers on the target, and the maximum is %d", gaps.Markers(), MarkersMax)
	for i, t := range topics {
		if most := t.markersWithin(t.RetentionBytes - 1); gaps[i].Largest() > 0 && most < fits {
			fits = most
			why = fmt.Sprintf("needs %d bytes of transaction markers in each partition on the target. They would push all records out of topic '%s', "+
				"whose retention.bytes is %d", typed*pushplan.MarkerBytes, t.Name, t.RetentionBytes)
		}
	}
	if typed <= fits {
		return nil
	}
	return fmt.Errorf("A gap of %d offsets %s. The largest gap that fits is %d.%s Nothing was changed.", typed, why, fits, crowding(gaps, topics, fits))
}

// crowding keeps a refusal from advising a gap that leaves room for only the newest records of a topic.
func crowding(gaps Gaps, topics []Topic, fits int64) string {
	harmless := fits
	for i, t := range topics {
		if gaps[i].Largest() > 0 {
			harmless = min(harmless, t.share())
		}
	}
	if harmless == fits {
		return ""
	}
	return fmt.Sprintf(" One above %d takes more than a tenth of retention.bytes, so the target may delete older records early.", harmless)
}
