package stored

import (
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/meta"
)

// After a switch, two new links take the names of a pair. The old ones stay hidden for a while, because their records say what must be undone on
// the old Kafka. This file lets each of them find the others. Package link/state/reversal explains the procedure.

// The stages of a reversal. They are stored, so they never change.
const (
	ReversalClearing   = "CLEARING"   // the new links rest, until the old ones have given up their topics
	ReversalContinuing = "CONTINUING" // the new links work, and their locks take the place of the old fence
)

// IsReplaced reports whether a reversal has given the name of a link to a new one. link can be nil.
func IsReplaced(link *meta.Link) bool { return link != nil && !link.ReplacedBy.IsZero() }

// ReplacedName returns the name under which such a link is hidden.
func ReplacedName(link kafka.TopicID) string { return "hawser.old." + link.String() }

// Predecessors lists the hidden links that a link has replaced, oldest first. There are several only if a reversal was overtaken by the next one.
func Predecessors(img *meta.Image, link kafka.TopicID) (list []*meta.Link) {
	for _, other := range img.Links {
		if other.ReplacedBy == link && IsReplaced(other) {
			list = append(list, other)
		}
	}
	slices.SortFunc(list, func(a, b *meta.Link) int {
		if a.CreatedMs != b.CreatedMs {
			return int(a.CreatedMs - b.CreatedMs)
		}
		return slices.Compare(a.ID[:], b.ID[:])
	})
	return list
}

// Clears reports whether a new link of a pair must still rest. It can be either of the two.
func Clears(img *meta.Image, link kafka.TopicID) bool {
	pair := img.Links[link]
	if owner := MoveOver(img, link); owner != nil {
		pair = owner
	}
	return pair != nil && pair.Reversal != nil && pair.Reversal.Stage == ReversalClearing
}

// FencersOf lists the predecessors of a pair whose fences are on a cluster.
func FencersOf(img *meta.Image, pair kafka.TopicID, cluster string) []*meta.Link {
	if img.Links[pair] == nil || img.Links[pair].Reversal == nil {
		return nil
	}
	return slices.DeleteFunc(Predecessors(img, pair), func(old *meta.Link) bool { return old.RemoteClusterID != cluster })
}

// inheritedFence returns the fence that a predecessor of a pair has on the standby's topic of a push, or nil.
func inheritedFence(img *meta.Image, p *meta.Push) *meta.Fence {
	if img.Links[p.Link] == nil {
		return nil
	}
	for _, old := range FencersOf(img, Owner(p), img.Links[p.Link].RemoteClusterID) {
		if f := img.Fences[meta.FenceID(old.ID, p.Target.Name)]; f != nil {
			return f
		}
	}
	return nil
}

// InheritedPatterns returns the DENYs by pattern that the predecessors of a pair have on the standby of a push. They are about to go, so no lock
// may rely on them.
func InheritedPatterns(img *meta.Image, p *meta.Push) (list []meta.ACL) {
	if img.Links[p.Link] == nil {
		return nil
	}
	for _, old := range FencersOf(img, Owner(p), img.Links[p.Link].RemoteClusterID) {
		if f := LinkFence(img, old.ID); f != nil {
			list = append(list, f.ACLs...)
		}
	}
	return list
}

// inheritingPush is the reverse of inheritedFence, for a push that has not ended.
func inheritingPush(img *meta.Image, f *meta.Fence) *meta.Push {
	old := img.Links[f.Link]
	target := TargetOf(img, old.ReplacedBy)
	if target == nil || target.RemoteClusterID != old.RemoteClusterID {
		return nil
	}
	if p := img.Pushes[meta.PushID(target.ID, img.TopicIDs[f.Name])]; p != nil && !StageOf(p).Ended() {
		return p
	}
	return nil
}
