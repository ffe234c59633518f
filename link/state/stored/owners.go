package stored

import (
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/access"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/meta"
)

// A reversal replaces both links of a pair, and with them all pushes. What must outlive it names its Kafka by the cluster ID, and is in meta.Owners.

// OwnersOf returns the record of a pair, by the ID of its protecting link. It is empty if there is none. Do not change its slices.
func OwnersOf(img *meta.Image, link kafka.TopicID) meta.Owners {
	if target := TargetOf(img, link); target != nil && target.Owners != nil {
		return *target.Owners
	}
	return meta.Owners{}
}

// Barriers returns the ACLs that keep consumers out of a standby, or are about to. target is the link to that Kafka, and can be nil.
func Barriers(target *meta.Link) (list []aclplan.ACL) {
	if target == nil || target.Owners == nil {
		return nil
	}
	for _, a := range target.Owners.ACLs {
		if access.Kind(a.Kind) == access.Barrier && a.Kafka == target.RemoteClusterID {
			list = append(list, PlanACL(&a.ACL))
		}
	}
	return list
}

// CreatedBarriers returns those of them that the link has created, or has asked for.
func CreatedBarriers(target *meta.Link) []aclplan.ACL {
	list := Barriers(target)
	if len(list) == 0 {
		return nil
	}
	created := aclplan.ACLSet(PlanACLs(target.PushedACLs), true)
	return slices.DeleteFunc(list, func(a aclplan.ACL) bool { return !created[a] })
}

// PutOwners returns the change that stores that record, or none if the link has lost its target.
func PutOwners(img *meta.Image, link kafka.TopicID, owners meta.Owners) []meta.Change {
	target := TargetOf(img, link)
	if target == nil {
		return nil
	}
	next := *target
	next.Owners = &owners
	return []meta.Change{meta.PutLink(&next)}
}

// CarryOwners returns the record that the new link to the standby gets when a reversal replaces the links of a pair. It takes over the deletions
// that wait in pushes, with their locks, so the reversal deletes those pushes without canceling them.
func CarryOwners(img *meta.Image, old *meta.Link) *meta.Owners {
	owners := OwnersOf(img, old.ID)
	owners.Former = append(slices.Clip(owners.Former), old.ID)
	for _, a := range WaitingOnStandby(img, old.ID) {
		p := a.WaitingPush(img)
		if p == nil || p.Target.ID.IsZero() {
			continue
		}
		target := img.Links[p.Link]
		lock := aclplan.WithoutACLs(PlanACLs(p.Target.Lock), PlanACLs(target.PushedACLs)) // an equal copy belongs to the applications
		owners.Waiting = append(slices.Clip(owners.Waiting), meta.WaitingTopic{Kafka: target.RemoteClusterID, ID: p.Target.ID, Name: p.Target.Name,
			Quarantine: a.Topic.ID, Loss: a.Loss, Foreign: !mayDelete(p), Lock: MetaACLs(lock), Changed: p.Target.Changed, Temporary: p.Merged().Temporary})
	}
	return &owners
}

// SideOfPair returns the link of a pair that leads to a Kafka. named can be either link. It is returned if it belongs to no pair, or if neither
// link leads there.
func SideOfPair(img *meta.Image, named *meta.Link, clusterID string) *meta.Link {
	if other := OtherOfPair(img, named); other != nil && other.RemoteClusterID == clusterID {
		return other
	}
	return named
}

// OtherOfPair returns the other link of a pair, or nil. link can be nil.
func OtherOfPair(img *meta.Image, link *meta.Link) *meta.Link {
	if link == nil {
		return nil
	}
	if IsPair(link) {
		return TargetOf(img, link.ID)
	}
	if owner := MoveOver(img, link.ID); IsPair(owner) {
		return owner
	}
	return nil
}

// CodeRival is the finding that another standby of a pair's topics has become live.
const CodeRival = "OTHER_STANDBY_LIVE"

// KafkasOf returns the cluster IDs of a link, and of its target if it has one.
func KafkasOf(img *meta.Image, link *meta.Link) []string {
	if target := TargetOf(img, link.ID); target != nil {
		return []string{link.RemoteClusterID, target.RemoteClusterID}
	}
	return []string{link.RemoteClusterID}
}
