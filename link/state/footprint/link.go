package footprint

import (
	"cmp"
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// Link is the stored records of a link, and the little that only its runner knows.
type Link struct {
	Image  *meta.Image
	ID     kafka.TopicID
	TwoWay bool
	// SplitOff reports whether the operator has accepted that a topic stays on this cluster for good.
	SplitOff func(topic string) bool
	// Finished reports whether a push in the stage OPENING or CANCELING has done all that needs its lock.
	Finished func(*meta.Push) bool
	// Waits reports whether a failback leaves its source open, because consumers still run there.
	Waits func(*meta.Push) bool
	// Copies has the ACLs of applications that the link should own. If it is nil, they stay as they are.
	Copies map[aclplan.ACL]bool
	// Listed has the locked topics to which other ACLs apply than those of their locks.
	Listed map[string]bool
}

// Role is what the fence of a topic does now.
type Role int

// The roles.
const (
	Closes Role = iota // it keeps all writers out
	Passes             // it lets the principal of a failback through, whose lock keeps the others out
	Rests              // a failback that writes nothing has taken it over, and leaves it as it is
	Goes
)

// RoleOf returns the role of a fence.
func (l Link) RoleOf(f *meta.Fence) Role {
	switch p := l.Failback(f); {
	case p != nil && l.Finished(p):
		return Goes
	case p != nil && (stored.MethodOf(p).Writes() || Excludes(f, p.Principal)):
		return Passes
	case l.Lifts(f):
		return Goes
	case p != nil:
		return Rests
	}
	return Closes
}

// Failback returns the failback that is in charge of a fence, or nil. One that is canceled may wait long for the source, and must not block it.
func (l Link) Failback(f *meta.Fence) *meta.Push {
	if p := l.Image.FailbackOf(TopicOf(l.Image, f)); stored.Running(p) && p.Link == f.Link {
		return p
	}
	return nil
}

// Lifts reports whether a fence must go: by a command, by a release, or because its topic mirrors the source again.
func (l Link) Lifts(f *meta.Fence) bool {
	img := l.Image
	if stored.Released(img, l.ID) && !l.ofMoved(f) || Released(img, f) || stored.FencesNothing(img, f) {
		return true
	}
	if rec := img.Mirrors[TopicOf(img, f)]; rec != nil && rec.Link == l.ID && !stored.OutlivesCopy(img, f) {
		if state := stored.NewMirror(rec, nil).State; Mirrors(state) && state != mirror.PendingStopped && !stored.StepOf(img, l.ID).Fences() {
			return true
		}
	}
	return StateOf(f) == aclplan.FenceLifting || stored.StaysOnSource(img, l.ID, f.Name) // an earlier version has fenced those
}

// ofMoved reports whether the topic of a fence has moved here for good before the outage. It stays live here, so a release leaves that fence.
func (l Link) ofMoved(f *meta.Fence) bool {
	topic, rec, s := l.Image.Topics[f.Topic], l.Image.Mirrors[f.Topic], l.Image.Switchovers[l.ID]
	if topic == nil || rec == nil || s == nil || rec.StateMs >= s.FailoverMs {
		return false
	}
	return !stored.NewMirror(rec, topic).State.Live() && l.Failback(f) == nil && l.SplitOff(topic.Name)
}

// Fences lists the fences of the link's topics by name.
func (l Link) Fences() (list []*meta.Fence) {
	for _, f := range l.Image.Fences {
		if f.Link == l.ID && f.Name != meta.AllTopics {
			list = append(list, f)
		}
	}
	slices.SortFunc(list, func(a, b *meta.Fence) int { return cmp.Compare(a.Name, b.Name) })
	return list
}

// Locking lists the failbacks of the whole link, or the pushes of a pair, that have not opened or restored their topics. They share its undo.
func (l Link) Locking() []*meta.Push {
	return slices.DeleteFunc(stored.PushesOver(l.Image, l.ID), func(p *meta.Push) bool {
		stage := stored.StageOf(p)
		return !stored.PolicyOf(p).Releasable || stage.Ended() || stage == pushplan.Fetching || stage == pushplan.Replacing
	})
}

// Mirrors reports whether the producers of a topic in this state belong on the source.
func Mirrors(state mirror.State) bool { return state.Follows() || state == mirror.Failed }

// StateOf returns the stored state of a fence.
func StateOf(f *meta.Fence) aclplan.FenceState { return aclplan.FenceState(f.State) }

// TopicOf returns the topic of a fence. If that was deleted, another one may have mirrored the same source since.
func TopicOf(img *meta.Image, f *meta.Fence) kafka.TopicID {
	if img.Topics[f.Topic] == nil && !stored.IsReplaced(img.Links[f.Link]) { // a link that a reversal has replaced gets no new topics
		for id, m := range img.Mirrors {
			if m.Link == f.Link && m.SourceTopic == f.Name && img.Topics[id] != nil {
				return id
			}
		}
	}
	return f.Topic
}

// Released reports whether an administrator has released the fence of a single topic (rule F19).
func Released(img *meta.Image, f *meta.Fence) bool {
	return stored.Unfenced(img.Mirrors[TopicOf(img, f)])
}

// FenceOf returns the fence on the target of a failback, or nil.
func FenceOf(img *meta.Image, p *meta.Push) *meta.Fence {
	if !p.Failback {
		return nil
	}
	return img.Fences[meta.FenceID(p.Link, p.Target.Name)]
}

// Patterns returns the DENYs by pattern that a link has stored.
func Patterns(img *meta.Image, link kafka.TopicID) []aclplan.ACL {
	if f := stored.LinkFence(img, link); f != nil {
		return stored.PlanACLs(f.ACLs)
	}
	return nil
}
