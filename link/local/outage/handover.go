package outage

import (
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// A topic's History keeps the records of a deleted link, and hands them to the next link to the same cluster.

// Records returns the large records of a topic that Retire and Adopt write, for Fitting.
func Records(img *meta.Image, link *meta.Link, id kafka.TopicID) []any {
	return []any{img.Histories[meta.HistoryID(id, link.RemoteClusterID)], img.Pushes[meta.PushID(link.ID, id)], img.Mirrors[id],
		stored.LinkFence(img, link.ID)}
}

// Retire returns the changes that remove the records which a link has of a topic. The topic's history gets them.
func Retire(img *meta.Image, link *meta.Link, id kafka.TopicID) (changes []meta.Change) {
	var h meta.History
	topic := img.Topics[id]
	if topic != nil {
		h = img.HistoryOf(topic, link.RemoteClusterID)
	}
	if p := img.Pushes[meta.PushID(link.ID, id)]; p != nil {
		h.Push, changes = p, append(changes, meta.DeletePush(p))
	}
	if m := img.Mirrors[id]; m != nil && m.Link == link.ID {
		h.Mirror, changes = m, append(changes, meta.DeleteMirror(id))
		if f := img.Fences[meta.FenceID(link.ID, m.SourceTopic)]; f != nil {
			h.Fence, changes = bequeath(img, f), append(changes, meta.DeleteFence(f))
		}
	}
	if topic != nil && !kafka.IsInternal(topic.Name) {
		changes = append(changes, meta.PutHistory(h))
	}
	return changes
}

// bequeath returns the fence of a topic with what the next link needs to lift that of the whole link.
func bequeath(img *meta.Image, f *meta.Fence) *meta.Fence {
	next := *f
	if whole := stored.LinkFence(img, f.Link); whole != nil {
		next.Undo = whole.Undo
		next.Patterns = whole.ACLs
	}
	return &next
}

// Orphan returns the mirror record that a topic gets from a link, if it was a mirror topic of that link's source over a deleted link.
func Orphan(img *meta.Image, link *meta.Link, topic *meta.Topic) *meta.Mirror {
	o := topic.Origin
	if img.Mirrors[topic.ID] != nil || o == nil || o.Cluster != link.RemoteClusterID {
		return nil
	}
	// As for a restore, role changes count from a time, so that no ID is used twice.
	m := meta.Mirror{Topic: topic.ID, SourceTopic: o.Name, SourceTopicID: o.Topic, State: mirror.Stopped.String(), StateMs: o.StoppedMs,
		Ancestors: o.Ancestors, ReleasedHold: o.ReleasedHold, RoleChanges: link.CreatedMs, RoleChangesStopped: link.CreatedMs}
	if kept := img.HistoryOf(topic, o.Cluster).Mirror; kept != nil && kept.StateMs == o.StoppedMs {
		m = *kept
	}
	m.Link = link.ID
	return &m
}

// Awaited returns the orphans that a pattern selects for a failback. If the link has topics of its own, those that left a working source are
// not among them: they were probably migrated, and must not return with the topics of a later disaster.
func Awaited(img *meta.Image, link *meta.Link) map[kafka.TopicID]bool {
	hasOwn := slices.ContainsFunc(stored.Mirrors(img, link.ID), func(m stored.Mirror) bool { return m.Topic.Origin == nil })
	awaited := map[kafka.TopicID]bool{}
	for id, topic := range img.Topics {
		if Orphan(img, link, topic) == nil {
			continue
		}
		awaited[id] = !hasOwn
		if stop := img.HistoryOf(topic, link.RemoteClusterID).Stop; stop != nil && hasOwn {
			o := img.Outages[stop.Outage]
			awaited[id] = o != nil && (o.DownMs != 0 && stop.AtMs >= o.DownMs || o.UncheckedMs != 0 && stop.AtMs >= o.UncheckedMs)
		}
	}
	return awaited
}

// Adopt returns the changes that give a link the records of a topic's history, for a failback or for a push. login names its credentials.
func Adopt(img *meta.Image, link *meta.Link, topic *meta.Topic, failback bool, login string) (changes []meta.Change) {
	h := img.HistoryOf(topic, link.RemoteClusterID)
	if failback {
		m := Orphan(img, link, topic)
		if m == nil {
			return nil
		}
		changes = append(changes, meta.PutMirror(m))
		if h.Fence != nil && img.Fences[meta.FenceID(link.ID, h.Fence.Name)] == nil {
			f := *h.Fence
			f.Link, f.Login = link.ID, login
			changes = append(changes, meta.PutFence(&f))
		}
		h.Mirror, h.Fence = nil, nil
	}
	if h.Push != nil && h.Push.Failback == failback && img.Pushes[meta.PushID(link.ID, topic.ID)] == nil {
		p := *h.Push
		p.Link, p.Login, p.Forget = link.ID, login, false
		h.Push, changes = nil, append(changes, meta.PutPush(&p))
	}
	if len(changes) == 0 {
		return nil
	}
	return append(changes, meta.PutHistory(h))
}
