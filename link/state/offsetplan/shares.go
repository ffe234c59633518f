package offsetplan

import (
	"cmp"
	"math"
	"slices"

	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/share/ranges"
)

// Share is the state of a share group on a partition.
type Share struct {
	kafka.TopicPartition
	ranges.Snapshot
}

// NoShare is the state of a share group that has no position on a partition.
func NoShare() ranges.Snapshot { return ranges.Snapshot{Start: kafka.NoOffset} }

// CopyShares returns the states that a share group of the source gets on mirror partitions, limited to their records. bounds returns the
// partitions for a topic of the source. ahead says that the group has got records which are not mirrored yet.
//
// Kafka stores a position only with the first acknowledgement. Without one, the group would start at the end after a failover, and skip the
// jobs that wait there. So it gets the log start (rule G3).
func CopyShares(source []Share, bounds func(topic string) []Bound) (copies []Share, ahead bool) {
	known, topics := map[kafka.TopicPartition]ranges.Snapshot{}, []string{}
	for _, s := range source {
		known[s.TopicPartition], topics = s.Snapshot, append(topics, s.Topic)
	}
	for _, topic := range slices.Compact(slices.Sorted(slices.Values(topics))) {
		for _, b := range bounds(topic) {
			s := known[kafka.TopicPartition{Topic: topic, Partition: b.Mirror.Partition}]
			ahead = ahead || s.End() > b.End
			copies = append(copies, Share{b.Mirror, s.From(b.Start).Cut(b.End)})
		}
	}
	return copies, ahead
}

// ShareWindow is Kafka's default for share.partition.max.record.locks. A consumer gets no record that is further above the start offset.
const ShareWindow = 2000

// OutOfReach counts the finished offsets of a state that no consumer can acknowledge while its first record is unfinished.
func OutOfReach(s ranges.Snapshot) int64 { return s.From(s.Start + ShareWindow).Finished() }

// ShareOrigin is what a failback knows about where a share group has begun on a partition of this cluster.
type ShareOrigin struct {
	Then, There kafka.Offset // as in OffsetStates
	// Placed says that the group had a position here at the stop. Subscribed says that it reads the topic on the source.
	Placed, Subscribed bool
	Start, StartThere  kafka.Offset // of the logs
	// Below Shared, the source keeps the records that were mirrored or left out.
	Shared kafka.Offset
}

// Unseen returns the offset below which the group may have passed jobs here without getting them, or 0 if the source has none of those waiting.
func (o ShareOrigin) Unseen() kafka.Offset {
	if o.There == kafka.NoOffset && !o.Subscribed {
		return 0
	}
	unseen := min(o.Start, o.Shared) // the sync and retention raise a position to the log start
	if !o.Placed {
		unseen = o.Shared // share.auto.offset.reset has decided
	}
	if o.There != kafka.NoOffset && o.There < o.Then { // it was set back there, or the sync has not placed it
		unseen = max(unseen, o.Then)
	}
	if unseen <= max(o.There, o.StartThere) {
		return 0
	}
	return unseen
}

// ShareReturn has the states of a share group on one partition, with the offsets of the target. There can be NoShare.
type ShareReturn struct {
	Here, There ranges.Snapshot
	Verdict     OffsetVerdict // about their start offsets
	// Base is the first offset that the push writes. What the target says about later ones comes from an earlier attempt, or is about records
	// that it has lost.
	Base kafka.Offset
	// The target has records from Tail to TailEnd (exclusive) that this cluster has never had.
	Tail, TailEnd kafka.Offset
	// Below Unseen, only the target counts. See ShareOrigin.
	Unseen kafka.Offset
	// From Same to SameEnd (exclusive), a canceled failback has put records of this cluster among those of the tail.
	Same, SameEnd kafka.Offset
}

// ReturnShare returns the state that the target gets. It has only finished ranges, because a consumer cannot restore the counts of deliveries.
// An offset is finished only if a cluster that has had its record says so (rule G4).
func ReturnShare(r ShareReturn) ranges.Snapshot {
	here, there := finishedOf(r.Here), finishedOf(r.There).within(0, r.Base)
	all := here
	switch {
	case r.Verdict == Keep && r.There.Start < min(r.Here.Start, r.Base): // the group was set back on the source
		all = there.plus(here.within(r.Base, math.MaxInt64))
	case r.Verdict != CarryBack:
		all = here.plus(there)
	}
	if r.Tail < r.TailEnd && !plant.On("unmirrored-jobs-skipped") {
		all = all.within(0, r.Tail).plus(all.within(r.TailEnd, math.MaxInt64)).plus(there.within(r.Tail, r.TailEnd)).plus(all.within(r.Same, r.SameEnd))
	}
	return there.within(0, r.Unseen).plus(all.within(r.Unseen, math.MaxInt64)).snapshot()
}

// Settled returns a state without the counts of deliveries, as ReturnShare does.
func Settled(s ranges.Snapshot) ranges.Snapshot {
	if s.Start == kafka.NoOffset {
		return s
	}
	return finishedOf(s).snapshot()
}

// ShareEdges lists the start offset of a state, and where its finished ranges begin and end. ShareOfEdges is the reverse, for edges that were
// moved without changing their order.
func ShareEdges(s ranges.Snapshot) []kafka.Offset {
	edges := []kafka.Offset{max(s.Start, 0)}
	for _, r := range s.Ranges {
		if r.State.Finished() {
			edges = append(edges, r.First, r.Last+1)
		}
	}
	return edges
}

// ShareOfEdges is described at ShareEdges.
func ShareOfEdges(edges []kafka.Offset) ranges.Snapshot {
	all := finished{{0, edges[0]}}
	for pair := range slices.Chunk(edges[1:], 2) {
		all = append(all, run{pair[0], pair[1]})
	}
	return all.plus(nil).snapshot()
}

// run is the offsets from one to another, which is exclusive.
type run struct{ from, to kafka.Offset }

// finished is a set of offsets. Its runs rise, and neither touch nor are empty.
type finished []run

func finishedOf(s ranges.Snapshot) finished {
	all := finished{{0, s.Start}}
	for _, r := range s.Ranges {
		if r.State.Finished() {
			all = append(all, run{r.First, r.Last + 1})
		}
	}
	return all.plus(nil)
}

// plus returns the union. It accepts any runs.
func (f finished) plus(other finished) (union finished) {
	all := slices.Concat(f, other)
	slices.SortFunc(all, func(a, b run) int { return cmp.Compare(a.from, b.from) })
	for _, r := range all {
		switch n := len(union) - 1; {
		case r.to <= r.from:
		case n >= 0 && r.from <= union[n].to:
			union[n].to = max(union[n].to, r.to)
		default:
			union = append(union, r)
		}
	}
	return union
}

func (f finished) within(from, to kafka.Offset) (part finished) {
	for _, r := range f {
		if r := (run{max(r.from, from), min(r.to, to)}); r.from < r.to {
			part = append(part, r)
		}
	}
	return part
}

func (f finished) snapshot() (s ranges.Snapshot) {
	for _, r := range f {
		if r.from == 0 {
			s.Start = r.to
		} else {
			s.Ranges = append(s.Ranges, ranges.Range{First: r.from, Last: r.to - 1, State: ranges.Acknowledged, Deliveries: 1})
		}
	}
	return s
}
