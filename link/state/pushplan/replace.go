package pushplan

import "github.com/hawserio/hawser/kafka"

// Returned is what the leader of a partition finds on both clusters when its source is open again after a failback. Ends are exclusive.
type Returned struct {
	Start, End   kafka.Offset // of this cluster
	Stop, GapEnd kafka.Offset // of the failover
	Source       Bounds
	// LacksHead says that the source has records below Start, which its mirror topic would have too.
	LacksHead bool
	// NoRecords says that the source has used the offsets from Stop to End, but for no visible record.
	NoRecords bool
}

// KeepsOffsets reports whether all records of this cluster get their offsets on the target.
func (m Method) KeepsOffsets() bool { return m == SameOffsets || m == Recreate }

// Same returns the offset below which each record of this cluster has the same offset after a failback.
func (p PushPart) Same(method Method) kafka.Offset {
	if method.KeepsOffsets() {
		return p.Local
	}
	return max(p.Kept, 0)
}

// PlanReplacement decides which offsets of a partition get the bytes of its source: those from the Cut of the result up to the exclusive end to.
func PlanReplacement(method Method, part PushPart, f Returned) (_ PushPart, to kafka.Offset) {
	if method == SameOffsets {
		part.Cut = f.Stop // rule T2 does not apply, because the newer values stay
		if part.Floor < part.Kept {
			part.Cut = min(part.Floor, f.Stop)
		}
	}
	if method == MirrorAgain && f.NoRecords {
		part.Kept = f.End // the markers of the failover hide no record of the source
	}
	whole := part.Cut == kafka.NoOffset || f.LacksHead
	switch {
	case whole:
		part.Cut = min(f.Start, f.Source.Start)
	case part.Cut < f.Start:
		part.Cut = min(f.Start, max(part.Cut, f.Source.Start))
	}
	switch {
	case whole || method.Writes():
		to = f.Source.High
	case method == MirrorAgain && f.Source.Start <= f.Stop:
		// A consumer that has read unmirrored records on the source waits in the gap. Its position must not fall out of the log.
		to = min(f.Source.High, max(f.GapEnd, part.Kept))
	}
	return part, max(to, part.Cut)
}
