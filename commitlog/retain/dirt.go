package retain

import (
	"math"

	"github.com/hawserio/hawser/kafka"
)

// Dirt is the part of a compacted log that can be compacted now.
type Dirt struct {
	From, To   kafka.Offset // [From, To), the ends of whole segments
	CleanBytes int64        // in the segments before From
	DirtyBytes int64        // in the segments of [From, To)
	Due        bool         // a record there is older than max.compaction.lag.ms
}

// Ratio is the dirty ratio: the share of uncompacted bytes, from 0 to 1.
func (d Dirt) Ratio() float64 {
	if d.DirtyBytes == 0 {
		return 0
	}
	return float64(d.DirtyBytes) / float64(d.CleanBytes+d.DirtyBytes)
}

// Worth reports whether the topic's configs require a compaction now.
func (p Policy) Worth(d Dirt) bool {
	return p.Compact && d.DirtyBytes > 0 && (d.Due || d.Ratio() > p.DirtyRatio)
}

// Dirt returns what can be compacted: complete segments below the last stable offset, without the newest one, up to the first
// segment with a record younger than min.compaction.lag.ms. segments has all segments of the log, oldest first. cleaned is the
// offset up to which the log was already compacted.
func (p Policy) Dirt(segments []Segment, cleaned, lastStable kafka.Offset, nowMs int64) Dirt {
	var d Dirt
	if !p.Compact || len(segments) == 0 {
		return d
	}
	d.From, d.To = cleaned, cleaned
	for _, s := range segments[:len(segments)-1] {
		if s.Next <= cleaned {
			d.CleanBytes += s.Bytes
			continue
		}
		if s.Next > lastStable || p.MinLagMs > 0 && s.newest() > nowMs-p.MinLagMs {
			break
		}
		d.DirtyBytes += s.Bytes
		d.To = s.Next
		if s.Created > 0 && p.MaxLagMs > 0 && p.MaxLagMs < math.MaxInt64 && nowMs-s.Created > p.MaxLagMs {
			d.Due = true
		}
	}
	return d
}

// Hold is the budget within which a topic does not compact the records that it got after a failover. The zero value holds nothing.
type Hold struct {
	SinceMs, Ms int64 // the failover in Unix ms, and the time after it
	Bytes       int64 // of each partition
}

// Holds reports whether the records from own on must stay as they are. Once compaction has passed own, a hold has no use.
func (p Policy) Holds(h Hold, segments []Segment, own, cleaned kafka.Offset, nowMs int64) bool {
	age := nowMs - h.SinceMs
	if h.Ms <= 0 || age >= h.Ms || p.MaxLagMs > 0 && age >= p.MaxLagMs || cleaned > own {
		return false
	}
	var held, size int64
	for _, s := range segments {
		size += s.Bytes
		if s.Next > own { // the first one can have older records too
			from := max(own, s.Base)
			held += int64(float64(s.Bytes) * float64(s.Next-from) / float64(max(s.Next-s.Base, 1)))
		}
	}
	// Retention would delete the only values of old keys to make room for outdated ones. The other half leaves the cleaner time.
	return held <= h.Bytes && (!p.Delete || p.RetentionBytes < 0 || size <= p.RetentionBytes/2)
}

// newest is the time of the newest record in the segment, if known, in Unix ms.
func (s Segment) newest() int64 {
	ms, _ := s.time()
	return ms
}

// Bounds limits which segments are compacted into one.
type Bounds struct {
	Bytes   int64 // total size of the segments before compaction
	Offsets int64 // difference between the first base offset and the last end, limited by the index format
}

// Groups combines neighboring segments, so that compaction does not leave many small ones.
func Groups(segments []Segment, most Bounds) [][]Segment {
	var groups [][]Segment
	var bytes int64
	for _, s := range segments {
		last := len(groups) - 1
		if last >= 0 && bytes+s.Bytes <= most.Bytes && int64(s.Next-groups[last][0].Base) <= most.Offsets {
			groups[last] = append(groups[last], s)
			bytes += s.Bytes
			continue
		}
		groups = append(groups, []Segment{s})
		bytes = s.Bytes
	}
	return groups
}
