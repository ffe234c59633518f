package stored

import (
	"cmp"
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/meta"
)

// outagesMax is of how many outages a topic remembers the records that nobody has repaired.
const outagesMax = 32

// Recovered reports whether an operator has returned a topic to an earlier state. The source's later records are often as bad as those removed.
// Nobody can do that on a target, although its last cut is not consistent if an internal topic was missing.
func Recovered(rec *meta.Mirror) bool {
	return rec.Rewind != nil && rec.Move == nil && (!rec.Rewind.Consistent || rec.Rewind.AsOfMs != 0)
}

// Torn reports whether the last failover of a topic may have left groups beyond the input of unmirrored transactions.
func Torn(img *meta.Image, rec *meta.Mirror) bool {
	s := img.Switchovers[rec.Link]
	return s == nil || !s.Consistent || !pushplan.Step(s.Step).Open()
}

// WithUnmirrored returns the outages of a topic whose records wait for a repair, once a failback is complete.
func WithUnmirrored(img *meta.Image, rec *meta.Mirror, failback *meta.Push) []meta.Unmirrored {
	all := *rec
	if u, is := unmirroredOf(img, rec, failback); is {
		all.Unmirrored = append(slices.Clone(rec.Unmirrored), u)
	}
	if u, is := releasedOf(img, rec, failback); is {
		all.Unmirrored = append(slices.Clone(all.Unmirrored), u)
	}
	list := Unmirrored(img, &all)
	return list[max(len(list)-outagesMax, 0):]
}

func unmirroredOf(img *meta.Image, rec *meta.Mirror, failback *meta.Push) (u meta.Unmirrored, is bool) {
	if rec.LastStop == nil || Recovered(rec) {
		return u, false
	}
	u = meta.Unmirrored{AtMs: rec.LastStop.AtMs, ReturnedMs: failback.StageMs, Source: rec.SourceTopicID, Origin: rec.SourceTopicID,
		Recreated: MethodOf(failback) == pushplan.Recreate, Torn: Torn(img, rec)}
	merge := failback.Merged()
	saved := merge.Overwritten
	if u.Recreated {
		saved = failback.Quarantine
	}
	if topic := img.TopicByName(saved); topic != nil {
		u.Origin = topic.ID
	}
	parts := failback.Parts
	if merge.Released != nil {
		parts = merge.Released
	}
	for p, part := range parts {
		one := meta.UnmirroredPart{Partition: int32(p), From: part.Tail, Stop: part.Kept, Pushed: part.Target}
		if p < len(merge.TailEnds) && merge.Released == nil {
			one.End = merge.TailEnds[p]
		}
		passed := part.Local > part.From || merge.Contested || merge.Overwritten != "" || p < len(merge.Passes) && merge.Passes[p].To > 0
		switch {
		case !u.Recreated && part.Tail != kafka.NoOffset && passed: // otherwise, groups read the records where they are
			u.Parts = append(u.Parts, one)
		case u.Recreated && u.Origin != u.Source && p < len(rec.LastSourceFetchOffset) && (one.End > 0 || merge.TailEnds == nil):
			one.From = 0
			one.Stop = rec.LastSourceFetchOffset[p] + 1
			u.Parts = append(u.Parts, one)
		}
	}
	return u, len(u.Parts) > 0
}

// releasedOf returns the records that this cluster had not copied when a release made the source live.
func releasedOf(img *meta.Image, rec *meta.Mirror, failback *meta.Push) (u meta.Unmirrored, is bool) {
	saved := img.TopicByName(failback.Quarantine)
	parts := failback.Merged().Released
	if saved == nil || parts == nil {
		return u, false
	}
	u = meta.Unmirrored{AtMs: failback.SinceMs, ReturnedMs: failback.StageMs, Source: rec.SourceTopicID, Origin: saved.ID, Released: true, Torn: true}
	for p := range saved.Partitions {
		one := meta.UnmirroredPart{Partition: p}
		if int(p) < len(rec.LastSourceFetchOffset) {
			one.Pushed = rec.LastSourceFetchOffset[p] + 1
		}
		if int(p) < len(parts) {
			one.From = parts[p].Local
			one.Pushed = max(one.Pushed, parts[p].Target)
		}
		u.Parts = append(u.Parts, one)
	}
	return u, true
}

// Unmirrored returns the partitions of a topic's earlier outages that still wait for a repair, oldest first.
func Unmirrored(img *meta.Image, rec *meta.Mirror) (list []meta.Unmirrored) {
	for _, u := range rec.Unmirrored {
		if u.Origin != u.Source && img.Topics[u.Origin] == nil {
			continue
		}
		u.Parts = slices.DeleteFunc(slices.Clone(u.Parts), func(part meta.UnmirroredPart) bool {
			covers := func(origin kafka.TopicID, from kafka.Offset) bool {
				r := ReplayOf(img, rec.Topic, part.Partition, origin, from)
				return r.RepairedMs >= u.ReturnedMs || part.End > 0 && r.Done.Next >= part.End
			}
			return covers(u.Origin, part.From) || !u.Released && covers(u.Source, part.Stop) && KeptOnSource(img, rec.Topic, u, part) == 0
		})
		if len(u.Parts) > 0 {
			list = append(list, u)
		}
	}
	return list
}

// KeptOnSource returns the end of the records that a repair has skipped because the source kept them, if the failback has then deleted that topic.
// It is 0 otherwise.
func KeptOnSource(img *meta.Image, topic kafka.TopicID, u meta.Unmirrored, part meta.UnmirroredPart) kafka.Offset {
	if r := ReplayOf(img, topic, part.Partition, u.Source, part.Stop); u.Recreated && r.RepairedMs != 0 {
		return r.Done.Choice.KeptTo
	}
	return 0
}

// ReplayOf returns how far the records of an origin were replayed or repaired. Without a stored record, it has only the arguments.
func ReplayOf(img *meta.Image, topic kafka.TopicID, partition int32, origin kafka.TopicID, from kafka.Offset) meta.Replay {
	key := meta.Replay{Topic: topic, Partition: partition, Origin: origin, From: from}
	if r := img.Replays[key.ID()]; r != nil {
		return *r
	}
	return key
}

// RepairedSinceStop reports whether a repair has taken the unmirrored records of a STOPPED topic, and none has been interrupted since.
func RepairedSinceStop(img *meta.Image, rec *meta.Mirror) (is bool) {
	states := img.Partitions[rec.Topic]
	if states == nil {
		return false
	}
	for p, entry := range states.List {
		if entry.Stop != nil {
			r := ReplayOf(img, rec.Topic, int32(p), rec.SourceTopicID, entry.Stop.Offset)
			if r.Pending != nil {
				return false
			}
			is = is || r.RepairedMs >= rec.StateMs
		}
	}
	return is
}

// Held counts the records that a repair has held back in a quarantine topic, and that nobody has included since.
func (a Aside) Held(img *meta.Image) (n int64) {
	if a.Cause != meta.CauseHeld || a.Settled {
		return 0
	}
	for _, t := range a.Tails {
		n += int64(max(t.End-ReplayOf(img, img.TopicIDs[a.Name], t.Partition, a.Topic.ID, 0).Done.Next, 0))
	}
	return n
}

// IsChosen reports whether the owner has made a choice about held-back records that is not carried out to its end.
func (a Aside) IsChosen(img *meta.Image) bool {
	return a.Cause == meta.CauseHeld && !a.Settled && slices.ContainsFunc(a.Tails, func(t meta.Tail) bool {
		key := meta.Replay{Topic: img.TopicIDs[a.Name], Partition: t.Partition, Origin: a.Topic.ID}
		return img.Replays[key.ID()] != nil
	})
}

// NoPushAfterStop reports whether no push has written to the source of a partition beyond its stop. Kafka lets any application use a push's producer ID.
func NoPushAfterStop(img *meta.Image, rec *meta.Mirror, partition int32) bool {
	topic, link, states := img.Topics[rec.Topic], img.Links[rec.Link], img.Partitions[rec.Topic]
	if topic == nil || link == nil || states == nil || states.List[partition].Stop == nil {
		return false
	}
	if ReturnOfCopy(img, rec) != nil {
		return false
	}
	stop := states.List[partition].Stop
	last := cmp.Or(img.FailbackOf(rec.Topic), img.HistoryOf(topic, link.RemoteClusterID).Push)
	if last == nil {
		return stop.Returned == 0
	}
	mirrored := int(partition) < len(last.Parts) && last.Parts[partition].Target <= stop.Offset
	return mirrored && stop.Returned == 0 && StageOf(last) == pushplan.Complete && MethodOf(last).Writes()
}

// Unfenced reports whether the source of a STOPPED topic was made live by a release of single topics (rule F19).
func Unfenced(rec *meta.Mirror) bool {
	return rec != nil && rec.UnfencedMs != 0 && rec.UnfencedMs >= rec.StateMs && rec.State == mirror.Stopped.String()
}
