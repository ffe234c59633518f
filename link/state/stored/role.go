package stored

import (
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/roleplan"
	"github.com/hawserio/hawser/meta"
)

// This file converts the record of a topic to the facts that link/state/roleplan needs for role changes, and updates the record.

// Facts returns the facts for deciding on a request of the other cluster. A topic without a record is a regular one.
func Facts(m Mirror) roleplan.SideFacts {
	f := roleplan.SideFacts{Topic: m.Topic.Name, State: m.State}
	if m.Rec == nil {
		return f
	}
	f.Ended = m.Rec.Ended
	if m.Rec.Hold != nil {
		f.HeldFor, f.To = m.Rec.Hold.ID, m.Rec.Hold.Cluster
	}
	if m.Rec.RoleChange != nil {
		f.RoleChange = m.Rec.RoleChange.ID
	}
	return f
}

// RoleFacts returns the facts for describing a reversal that this cluster has started.
func RoleFacts(m Mirror) roleplan.RoleChangeFacts {
	f := roleplan.RoleChangeFacts{State: m.State, Topic: m.Rec.Topic, RoleChanges: m.Rec.RoleChanges, Stopped: m.Rec.RoleChangesStopped, Recorded: true}
	if t := m.Rec.RoleChange; t != nil && !t.Restore {
		f.ID, f.Over, f.Handed, f.Paused = t.ID, t.Over, t.Handed, t.Paused
	}
	return f
}

// HoldFacts returns the facts for deciding on a request to hold a topic for a restore. The request came over a link. found are ancestors that the record
// does not list.
func HoldFacts(img *meta.Image, topic *meta.Topic, link kafka.TopicID, found []meta.Ancestor) roleplan.HoldFacts {
	rec := img.Mirrors[topic.ID]
	f := roleplan.HoldFacts{SideFacts: roleplan.SideFacts{Topic: topic.Name, State: mirror.Stopped},
		Ancestors: planned(WithAncestors(Ancestors(img, topic), found...))}
	if rec != nil {
		f.SideFacts = Facts(NewMirror(rec, topic))
		if rec.ReleasedHold != nil {
			f.ReleasedHold = rec.ReleasedHold.ID
		}
	}
	if origin := topic.Origin; rec == nil && origin != nil { // its link was deleted
		if origin.ReleasedHold != nil {
			f.ReleasedHold = origin.ReleasedHold.ID
		}
		l := img.Links[link]
		f.Of = origin.Cluster
		if l != nil && l.RemoteClusterID == origin.Cluster {
			f.Recorded, f.SourceTopicID, f.SourceCluster = true, origin.Topic, origin.Cluster
		}
		return f
	}
	if rec == nil || rec.Link != link {
		if rec != nil && img.Links[rec.Link] != nil {
			f.Of = img.Links[rec.Link].RemoteClusterID
		}
		return f
	}
	f.Recorded, f.SourceTopicID = true, rec.SourceTopicID
	if l := img.Links[link]; l != nil {
		f.SourceCluster = l.RemoteClusterID
	}
	return f
}

// Frozen reports whether partitions are still frozen for the record's role change.
func Frozen(img *meta.Image, rec *meta.Mirror) bool {
	states := img.Partitions[rec.Topic]
	return states != nil && slices.ContainsFunc(states.List, func(p meta.Partition) bool {
		return p.Role == meta.RoleFrozen && p.Frozen != nil && p.Frozen.Reversal == rec.RoleChange.ID
	})
}

// FrozenEnds are the offsets that the partitions were frozen at for a role change (rule R3). It returns nil until all of them are known.
func FrozenEnds(img *meta.Image, topic *meta.Topic, id string) []kafka.Offset {
	states := img.Partitions[topic.ID]
	if states == nil || len(states.List) < int(topic.Partitions) {
		return nil
	}
	ends := make([]kafka.Offset, topic.Partitions)
	for p := range ends {
		s := states.List[p]
		if s.Role != meta.RoleFrozen || s.Frozen == nil || s.Frozen.Reversal != id {
			return nil
		}
		ends[p] = s.Frozen.End
	}
	return ends
}

// StopPoints are the offsets at which mirroring stopped. It returns nil unless all partitions have one.
func StopPoints(states *meta.Partitions) []kafka.Offset {
	if states == nil {
		return nil
	}
	ends := make([]kafka.Offset, len(states.List))
	for p, s := range states.List {
		if s.Stop == nil {
			return nil
		}
		ends[p] = s.Stop.Offset
	}
	return ends
}

// Completed finds a reversal that the topic has completed before it got into another role change. It returns nil for none.
func Completed(rec *meta.Mirror, link kafka.TopicID, id string) *meta.Completed {
	for i, c := range rec.Completed {
		if c.ID == id && c.Link == link {
			return &rec.Completed[i]
		}
	}
	return nil
}

// KeepsStops reports whether each log still has all records that it had when it stopped at ends: none were truncated since.
func KeepsStops(img *meta.Image, topic kafka.TopicID, ends []kafka.Offset) bool {
	states := img.Partitions[topic]
	if states == nil || len(states.List) < len(ends) {
		return false
	}
	for p, end := range ends {
		if !slices.ContainsFunc(states.List[p].Lineage, func(l meta.Lineage) bool { return l.Start == end && l.Cluster == img.Cluster.ID }) {
			return false
		}
	}
	return true
}

// RememberCompleted notes a completed reversal when the topic gets into another role change: its old source may still ask about it.
// before is the record as it was, nil for none.
func RememberCompleted(rec, before *meta.Mirror) {
	if before == nil || before.RoleChange == nil || before.State != mirror.Stopped.String() {
		return
	}
	t := before.RoleChange
	if t.Restore || !t.Handed || t.Over {
		return
	}
	list := slices.DeleteFunc(slices.Clone(before.Completed), func(c meta.Completed) bool { return c.Link == before.Link })
	list = append(list, meta.Completed{ID: t.ID, Link: before.Link, Paused: t.Paused, Ends: t.Ends})
	rec.Completed = list[max(0, len(list)-meta.CompletedMax):]
}

// NewRoleChange is a reversal or restore that this cluster starts.
func NewRoleChange(rec *meta.Mirror, nowMs int64) *meta.RoleChange {
	rec.RoleChanges++
	return &meta.RoleChange{ID: roleplan.RoleChangeID(rec.Topic, rec.RoleChanges), SinceMs: nowMs}
}

// ReleaseHold frees a topic that was in use by a restore, and remembers the restore, so that it cannot use the topic again.
func ReleaseHold(rec *meta.Mirror, nowMs int64) {
	released := *rec.Hold
	released.SinceMs = nowMs
	rec.Hold, rec.ReleasedHold = nil, &released
}

// RestoredRoleChange reports whether a topic's next step needs the other cluster, and waits for the confirmation of a restored backup.
func RestoredRoleChange(img *meta.Image, m Mirror) bool {
	return img.Restore.Waits(m.Rec.Link) && m.Rec.RoleChange != nil && m.Rec.RoleChange.SinceMs <= img.Restore.AtMs &&
		slices.Contains([]mirror.State{mirror.PendingSynchronize, mirror.PendingHandOver, mirror.PendingMirror, mirror.HandedOver,
			mirror.PendingSetup, mirror.PendingRestore}, m.State)
}

// RestoredPromotion reports whether a topic's promotion is from a restored backup, and its link waits for the confirmation. The source may be
// in use again, and the end of the promotion would take its clients.
func RestoredPromotion(img *meta.Image, m Mirror) bool {
	return img.Restore.Waits(m.Rec.Link) && m.State == mirror.PendingStopped && m.Rec.StateMs <= img.Restore.AtMs
}
