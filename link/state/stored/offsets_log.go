package stored

import (
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/meta"
)

// lateCopyMs is how long after its link a copy of the offsets log can begin, and still have seen all that offset sync has.
const lateCopyMs = 60_000

// OffsetsLog is what the metadata says about the source's log of group offsets (rule G8).
type OffsetsLog struct {
	meta.OffsetsLog
	Copy    Mirror
	HasCopy bool
	// Cuts are the truncations of the copy that nobody has examined. Late says the same of the time before the copy began.
	Cuts []meta.Cut
	Late bool
}

// OffsetsLogOf returns that of a link.
func OffsetsLogOf(img *meta.Image, link kafka.TopicID) (l OffsetsLog) {
	rec := img.Links[link]
	if rec == nil {
		return l
	}
	if rec.OffsetsLog != nil {
		l.OffsetsLog = *rec.OffsetsLog
	}
	l.Copy, l.HasCopy = Hidden(img, Offsets, link)
	if !l.HasCopy || img.Partitions[l.Copy.Topic.ID] == nil {
		return l
	}
	l.Late = l.Copy.Topic.CreatedMs > max(rec.CreatedMs+lateCopyMs, l.SoundMs) || !l.Spent.IsZero()
	for _, p := range img.Partitions[l.Copy.Topic.ID].List {
		for _, cut := range p.Cuts {
			if cut.AtMs >= l.SoundMs {
				l.Cuts = append(l.Cuts, cut)
			}
		}
	}
	return l
}

// Whole reports whether the copy has each commit that offset sync has seen, unless the source has deleted it on purpose.
func (l OffsetsLog) Whole() bool { return l.HasCopy && l.LostMs == 0 && !l.Late && len(l.Cuts) == 0 }

// IsUnseen reports whether the link has no copy, and has seen no damage of an earlier one.
func (l OffsetsLog) IsUnseen() bool { return !l.HasCopy && l.LostMs == 0 && l.Spent.IsZero() }

// IsSpent reports whether the copy must be replaced.
func (l OffsetsLog) IsSpent() bool { return l.HasCopy && l.Spent == l.Copy.Topic.ID }

// KeepsLostOffsets reports whether a group stays where it was on a mirror topic, because the source has lost its offsets. group is its name on
// this cluster. A failover has used those offsets, which ends that.
func KeepsLostOffsets(link *meta.Link, rec *meta.Mirror, group string) bool {
	if link == nil || link.OffsetsLog == nil || rec == nil {
		return false
	}
	log := link.OffsetsLog
	_, isListed := slices.BinarySearch(log.Groups, group)
	hasFailedOver := rec.LastStop != nil && rec.LastStop.AtMs >= log.LostMs
	return (isListed || log.AllGroups) && !hasFailedOver
}
