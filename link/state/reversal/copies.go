package reversal

import (
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// The records of hawser's old copies say how far both Kafkas are equal. They go with those copies, so the new link gets a summary of them.

// Aborted has the first offset of the transactions that the stop of a partition has aborted, or else that stop, by topic and partition. The old
// Kafka may have committed those transactions.
type Aborted = map[kafka.TopicID]map[int32]kafka.Offset

// Lost has, by topic, the records that the standby had lost before it became live, and that the old Kafka still has.
type Lost = map[kafka.TopicID][]meta.KeptRange

// Stop is what a reversal has asked the logs about the switch.
type Stop struct {
	Aborted Aborted
	Lost    Lost
}

// Copies returns meta.Pair.Copies for the successor of a pair. turns says that its source and its standby change places.
func Copies(img *meta.Image, old *meta.Link, turns bool, stop Stop) map[string]*meta.StandbyCopy {
	copies := map[string]*meta.StandbyCopy{}
	if old.Pair != nil { // no push has taken these over, so what an earlier reversal has said still holds
		for name, c := range old.Pair.Copies {
			copies[name] = c
			if turns {
				copies[name] = turned(*c)
			}
		}
	}
	target := stored.TargetOf(img, old.ID)
	for _, m := range stored.Mirrors(img, old.ID) {
		p := img.Pushes[meta.PushID(target.ID, m.Topic.ID)]
		if p == nil || p.Target.ID.IsZero() && len(p.Parts) == 0 && len(p.Target.Lock) == 0 {
			continue
		}
		c := meta.StandbyCopy{OnlyOnSource: withLost(m.Rec.OnlyOnSource, stop.Lost[m.Topic.ID]), OnlyOnTarget: m.Rec.OnlyOnTarget}
		c.Seam = meta.Seam{SourceID: m.Rec.SourceTopicID, TargetID: p.Target.ID, Ends: equalEnds(img, m, p, stop.Aborted[m.Topic.ID]), AtMs: completeAt(m, p)}
		if !stored.StageOf(p).Ended() {
			c.Lock, c.Changed, c.Temporary = p.Target.Lock, p.Target.Changed, p.Merged().Temporary
		}
		if turns {
			c = *turned(c)
			c.Seam.AtMs, c.Repaired = m.Rec.StateMs, repaired(img, m) // the new source had no record of its own before the stop
		}
		copies[m.Topic.Name] = &c
	}
	if turns && old.Pair != nil { // the repair has planned them for the Kafka that becomes the standby
		stored.AddOverlaps(copies, old.Pair.Overlaps)
	}
	return copies
}

// withLost adds lost records to those that only the old Kafka has. They come first, because they are the oldest. An earlier reversal may have
// listed some of them.
func withLost(kept, lost []meta.KeptRange) []meta.KeptRange {
	isRepeated := func(k meta.KeptRange) bool {
		covers := func(l meta.KeptRange) bool { return l.Partition == k.Partition && k.To <= l.To }
		return k.Passes == meta.OffsetRange{} && slices.ContainsFunc(lost, covers)
	}
	return slices.Concat(lost, slices.DeleteFunc(slices.Clone(kept), isRepeated))
}

// turned returns a copy as the link in the other direction sees it. That link finds an overlap by itself, and has set nothing on its standby yet.
func turned(c meta.StandbyCopy) *meta.StandbyCopy {
	next := &meta.StandbyCopy{Seam: c.Seam, OnlyOnSource: c.OnlyOnTarget, OnlyOnTarget: c.OnlyOnSource}
	next.Seam.SourceID, next.Seam.TargetID = c.Seam.TargetID, c.Seam.SourceID
	return next
}

// equalEnds returns the offsets below which both logs are known to be equal, or nil if that is unknown for a partition.
func equalEnds(img *meta.Image, m stored.Mirror, p *meta.Push, aborted map[int32]kafka.Offset) (ends []kafka.Offset) {
	mayDiffer := p.Merged().Diverged || p.Merged().Left || p.Error != "" || m.Rec.Overlap != nil || stored.FillStep(p).MayShow()
	if mayDiffer {
		return nil
	}
	for n := range m.Topic.Partitions {
		end := stored.PartOf(p, n).Target
		if seam := m.Rec.Seam; seam != nil && !seam.Broken && seam.TargetID == p.Target.ID && int(n) < len(seam.Ends) {
			end = max(end, seam.Ends[n])
		}
		if stop := stored.StopOf(img, m.Topic.ID, n); stop != kafka.NoOffset {
			first, isKnown := aborted[n]
			if !isKnown || first == kafka.NoOffset {
				return nil
			}
			end = min(end, stop, first)
		}
		ends = append(ends, end)
	}
	return ends
}

// completeAt returns a time at which the standby had all records of the source, in Unix ms. It is earlier than the truth if that is unknown.
func completeAt(m stored.Mirror, p *meta.Push) int64 {
	stop := m.Rec.LastStop
	if stop == nil || !stored.Handed(p) || len(stop.RPOMs) == 0 || slices.Min(stop.RPOMs) < 0 {
		return p.SinceMs
	}
	return stop.AtMs - slices.Max(stop.RPOMs)
}

// repaired returns meta.StandbyCopy.Repaired, or nil if no repair has read the topic.
func repaired(img *meta.Image, m stored.Mirror) (ends []kafka.Offset) {
	for n := range m.Topic.Partitions {
		ends = append(ends, stored.ReplayOf(img, m.Topic.ID, n, m.Rec.SourceTopicID, stored.StopOf(img, m.Topic.ID, n)).Done.Next)
	}
	if !slices.ContainsFunc(ends, func(end kafka.Offset) bool { return end > 0 }) {
		return nil
	}
	return ends
}

// NoteSetOnLive completes the copies of a link that makes the source of the old one live again. By these configs, the link later tells a change on
// the standby from one on the live Kafka.
func NoteSetOnLive(img *meta.Image, old *meta.Link, copies map[string]*meta.StandbyCopy) {
	for _, m := range stored.Mirrors(img, old.ID) {
		if c := copies[m.Topic.Name]; c != nil && c.SetOnLive == nil && m.Rec.Shape != nil {
			next := *c
			next.SetOnLive = stored.OriginalOf(m.Topic, m.Rec).Set
			copies[m.Topic.Name] = &next
		}
	}
}
