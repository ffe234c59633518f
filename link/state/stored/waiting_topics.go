package stored

import (
	"maps"
	"reflect"
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/loss"
	"github.com/hawserio/hawser/meta"
)

// A deletion that has waited through a reversal, or that a new link has found, has a meta.WaitingTopic in place of a push. This file has the
// decisions about those records. Package link/recovery/waiting carries them out.

// WaitingOn lists those on the other cluster of a link. The link can be either one of a pair, or one that a reversal has replaced.
func WaitingOn(img *meta.Image, link kafka.TopicID) (list []meta.WaitingTopic) {
	own := img.Links[link]
	for _, l := range img.Links {
		if own == nil || l.Owners == nil || len(l.Owners.Waiting) == 0 || IsHidden(l) || MoveOver(img, l.ID) == nil {
			continue
		}
		for _, w := range l.Owners.Waiting {
			if w.Kafka == own.RemoteClusterID {
				list = append(list, w)
			}
		}
	}
	return list
}

// WaitsOnSource reports whether a topic of the Kafka that a pair mirrors was deleted on the other Kafka. It is not mirrored back.
func WaitsOnSource(img *meta.Image, link kafka.TopicID, name string) bool {
	own := img.Links[link]
	return IsPair(own) && slices.ContainsFunc(OwnersOf(img, link).Waiting, func(w meta.WaitingTopic) bool {
		return w.Name == name && w.Kafka == own.RemoteClusterID
	})
}

// WaitingTopic returns the record that belongs to a quarantine topic, if its wait has no end yet.
func (a Aside) WaitingTopic(img *meta.Image) (_ meta.WaitingTopic, exists bool) {
	for _, w := range OwnersOf(img, a.Link).Waiting {
		if w.Quarantine == a.Topic.ID && w.End == "" {
			return w, true
		}
	}
	return meta.WaitingTopic{}, false
}

// ChangeWaiting returns the change that passes each record of a pair through a function, or none if that changes nothing.
func ChangeWaiting(img *meta.Image, link kafka.TopicID, change func(*meta.WaitingTopic)) []meta.Change {
	owners := OwnersOf(img, link)
	before := owners.Waiting
	owners.Waiting = slices.Clone(before)
	for i := range owners.Waiting {
		change(&owners.Waiting[i])
	}
	if reflect.DeepEqual(before, owners.Waiting) {
		return nil
	}
	return PutOwners(img, link, owners)
}

// EndWaiting returns the change that ends the wait of a quarantine topic's record.
func (a Aside) EndWaiting(img *meta.Image, end meta.WaitEnd) []meta.Change {
	return ChangeWaiting(img, a.Link, func(w *meta.WaitingTopic) {
		if w.Quarantine == a.Topic.ID && w.End == "" {
			w.End = end
		}
	})
}

// EndOf returns the end that a record has, or must get now. isLive says that applications use its Kafka. A switch opens a topic only after a mass
// deletion. Deleting hawser's copy by hand deletes nothing on a Kafka.
func EndOf(img *meta.Image, w meta.WaitingTopic, isLive bool) meta.WaitEnd {
	topic := img.Topics[w.Quarantine]
	switch {
	case w.End != "", w.Quarantine.IsZero():
		return w.End
	case topic == nil || topic.Aside == nil:
		return meta.WaitOpens
	case isLive && topic.Aside.Loss:
		return meta.WaitReturns
	}
	return ""
}

// UnmirroredCopies names the copies on the standby of a pair whose originals are not mirrored, so that they may have been deleted.
func UnmirroredCopies(img *meta.Image, pair *meta.Link) (names []string) {
	if pair.Pair == nil {
		return nil
	}
	for name, c := range pair.Pair.Copies {
		rec := img.Mirrors[img.TopicIDs[name]]
		if rec == nil || !c.Seam.SourceID.IsZero() && rec.SourceTopicID != c.Seam.SourceID {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// AwaitDeletions returns the changes that give records to some of those copies, whose originals are gone. All that was deleted while no link
// watched has one time, so it is a mass deletion if it is most of the topics (rule L5).
func AwaitDeletions(img *meta.Image, link kafka.TopicID, deleted []string, nowMs int64) []meta.Change {
	target := TargetOf(img, link)
	if target == nil || img.Links[link].Pair == nil {
		return nil
	}
	next, owners := *img.Links[link], OwnersOf(img, link)
	next.Pair = new(*next.Pair)
	next.Pair.Copies = maps.Clone(next.Pair.Copies)
	existed := map[string]bool{}
	for name := range next.Pair.Copies {
		existed[name] = true
	}
	for _, m := range Mirrors(img, link) {
		existed[m.Topic.Name] = true
	}
	var added []meta.WaitingTopic
	for _, name := range deleted {
		c, isCopy := next.Pair.Copies[name]
		delete(next.Pair.Copies, name)
		waits := slices.ContainsFunc(owners.Waiting, func(w meta.WaitingTopic) bool { return w.Name == name && w.Kafka == target.RemoteClusterID })
		if isCopy && !waits { // the undo of an earlier hawser lists a waiting topic twice
			added = append(added, meta.WaitingTopic{Kafka: target.RemoteClusterID, ID: c.Seam.TargetID, Name: name, Lock: c.Lock, Changed: c.Changed,
				Temporary: c.Temporary})
		}
	}
	if loss.Most(len(added), len(existed)) {
		for i := range added {
			added[i].Loss = true
		}
		if next.MassDeletion == nil {
			next.MassDeletion = &meta.MassDeletion{SinceMs: nowMs, FoundMs: nowMs}
		}
	}
	owners.Waiting = slices.Concat(owners.Waiting, added)
	return append(PutOwners(img, link, owners), meta.PutLink(&next))
}
