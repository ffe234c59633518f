package stored

import (
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/meta"
)

// A Kafka that fails has records that the other one never gets. If the gap of the failover has room for them, the first Kafka keeps them when it
// gets the later records. This file has the ranges of those kept records.

// MarkersEnd returns where the offsets end that hawser has used on the target of a moved topic. From the stop on, those are markers: the ends of
// aborted transactions, and the gap. It is 0 if the target has records there too.
func MarkersEnd(img *meta.Image, rec *meta.Mirror, partition int32) kafka.Offset {
	p := MovePush(img, rec)
	if !Pushed(p) || p.Merged().Left || !MethodOf(p).KeepsOffsets() {
		return 0
	}
	part := PartOf(p, partition)
	if part.Local != part.Target {
		return 0
	}
	if states := img.Partitions[rec.Topic]; p.Merged().Diverged && states != nil && int(partition) < len(states.List) {
		return max(part.Target, states.List[partition].GapEnd()) // its gap was written after the push had ended
	}
	return part.Target
}

// KeptIn returns the ranges of one partition.
func KeptIn(all []meta.KeptRange, partition int32) []meta.KeptRange {
	return slices.DeleteFunc(slices.Clone(all), func(r meta.KeptRange) bool { return r.Partition != partition })
}

// IsKept reports whether an offset is in one of the ranges of its partition.
func IsKept(ofPartition []meta.KeptRange, at kafka.Offset) bool {
	return slices.ContainsFunc(ofPartition, func(r meta.KeptRange) bool { return r.From <= at && at < r.To })
}

// KeptRecords returns how many records some ranges have at most.
func KeptRecords(all []meta.KeptRange) (n int64) {
	for _, r := range all {
		n += int64(r.To - r.From)
	}
	return n
}

// Unexpired returns what is left of some ranges in logs with these starts.
func Unexpired(all []meta.KeptRange, start func(partition int32) kafka.Offset) (left []meta.KeptRange) {
	for _, r := range all {
		r.From = max(r.From, start(r.Partition))
		if r.From < r.To {
			left = append(left, r)
		}
	}
	return left
}

// SpareKept limits a log start for the Kafka with the kept records of a partition. The live Kafka never had those, so its own log start deletes them
// only once it has passed a later record (rule B3).
func SpareKept(ofPartition []meta.KeptRange, start kafka.Offset) kafka.Offset {
	spared := start
	for _, r := range ofPartition {
		if start <= r.To {
			spared = min(spared, r.From)
		}
	}
	return spared
}

// PassKept returns where a group continues that comes to the Kafka with the kept records of a partition (rule F13).
func PassKept(ofPartition []meta.KeptRange, offset kafka.Offset) kafka.Offset {
	for _, r := range ofPartition {
		if r.Passes.From <= offset {
			offset = max(offset, r.Passes.To)
		}
	}
	return offset
}

// BeforeKept lists the groups that would miss records which only the source has, if they moved to the target of a push now.
func BeforeKept(rec *meta.Mirror, p *meta.Push) (groups []string) {
	ends := map[int32]kafka.Offset{}
	for _, r := range rec.OnlyOnSource {
		ends[r.Partition] = r.To
	}
	isBefore := func(c meta.CopiedOffset) bool {
		return !c.Moved && c.Offset != kafka.NoOffset && c.Offset < ends[c.Partition]
	}
	for group, offsets := range p.Merged().Copied {
		if slices.ContainsFunc(offsets, isBefore) {
			groups = append(groups, group)
		}
	}
	slices.Sort(groups)
	return groups
}
