package stored

import (
	"cmp"
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/meta"
)

// Aside is a quarantine topic of a protecting link, with a copy of its record.
type Aside struct {
	meta.Aside
	Topic *meta.Topic
}

// SetAside lists what a link has set aside, oldest first.
func SetAside(img *meta.Image, link kafka.TopicID) (list []Aside) {
	for id, topic := range img.Topics {
		if img.Mirrors[id] == nil && topic.Aside != nil && topic.Aside.Link == link {
			list = append(list, Aside{*topic.Aside, topic})
		}
	}
	slices.SortFunc(list, func(a, b Aside) int {
		return cmp.Or(cmp.Compare(a.AtMs, b.AtMs), cmp.Compare(a.Topic.Name, b.Topic.Name))
	})
	return list
}

// AsideOf returns the entry of SetAside for a quarantine topic.
func AsideOf(img *meta.Image, link, id kafka.TopicID) (_ Aside, is bool) {
	if topic := img.Topics[id]; topic != nil && topic.Aside != nil {
		return Aside{*topic.Aside, topic}, topic.Aside.Link == link && img.Mirrors[id] == nil
	}
	return Aside{}, false
}

// Put stores the record. The first time, it adds the ACLs of the original.
func (a Aside) Put(img *meta.Image) meta.Change {
	topic := *a.Topic
	if topic.Aside == nil {
		a.ACLs = ACLsOn(img, a.Name, a.AtMs)
	}
	topic.Aside = &a.Aside
	return meta.PutTopic(&topic)
}

// Unreplayed returns the saved tails that no replay has written to the live topic.
func (a Aside) Unreplayed(img *meta.Image) []meta.Tail {
	return slices.DeleteFunc(slices.Clone(a.Tails), func(t meta.Tail) bool {
		key := meta.Replay{Topic: img.TopicIDs[a.Name], Partition: t.Partition, Origin: a.Topic.ID}
		replay := img.Replays[key.ID()]
		return !t.Saved || replay != nil && replay.Done.Next >= t.End
	})
}

// Owed reports whether the records belong to a loss that was neither repaired nor given up.
func (a Aside) Owed(img *meta.Image) bool {
	return a.Loss && (a.Cause != meta.CauseLostEnd || len(a.Unreplayed(img)) > 0)
}

// togetherMs is how long before a topic a tool may delete its ACLs.
const togetherMs = 10 * 60 * 1000

// ACLsOn returns the ACLs that apply to a topic, with those that were removed shortly before a time or later.
func ACLsOn(img *meta.Image, topic string, atMs int64) (list []meta.ACL) {
	for _, a := range img.ACLs {
		if PlanACL(a).AppliesTo(topic) {
			list = append(list, *a)
		}
	}
	for key, r := range img.RemovedACLs {
		if r.AtMs >= atMs-togetherMs && img.ACLs[key] == nil && PlanACL(&r.ACL).AppliesTo(topic) {
			list = append(list, r.ACL)
		}
	}
	slices.SortFunc(list, func(a, b meta.ACL) int { return deniesFirst(PlanACL(&a), PlanACL(&b)) })
	return list
}

// deniesFirst relies on the text of an ACL, which begins with DENY or ALLOW.
func deniesFirst(a, b aclplan.ACL) int { return cmp.Compare(b.String(), a.String()) }

// OwnACLs returns the ACLs that return with one topic, DENYs first. Each names only that topic, so a removed pattern stays removed for others.
func (a Aside) OwnACLs(img *meta.Image) (list []aclplan.ACL) {
	for _, one := range a.ACLs {
		own := PlanACL(&one)
		own.Resource = a.Name
		own.PatternType = "LITERAL"
		if own == PlanACL(&one) || own.Denies() && img.ACLs[one.Key()] == nil {
			list = append(list, own)
		}
	}
	slices.SortFunc(list, deniesFirst)
	return slices.Compact(list)
}

// MassDeletion returns the open mass deletion of a link's source, or nil.
func MassDeletion(img *meta.Image, link kafka.TopicID) *meta.MassDeletion {
	if l := img.Links[link]; l != nil {
		return l.MassDeletion
	}
	return nil
}

// HasLoss reports whether a lost log end or a mass deletion is open.
func HasLoss(img *meta.Image, link kafka.TopicID) bool {
	for _, rec := range img.Mirrors {
		if rec.Link == link && (len(rec.Halted) > 0 || rec.Spared.Lost()) && NewMirror(rec, nil).State.Steady() {
			return true
		}
	}
	return MassDeletion(img, link) != nil || slices.ContainsFunc(SetAside(img, link), func(a Aside) bool { return a.Owed(img) })
}

// RemovedACLs returns the ACLs that a link has removed in a mass deletion, or after asOfMs unless that is 0. DENYs come first.
func RemovedACLs(img *meta.Image, link kafka.TopicID, asOfMs int64) (list []aclplan.ACL) {
	mass := MassDeletion(img, link)
	for _, r := range img.RemovedACLs {
		a := PlanACL(&r.ACL)
		lost := mass != nil && (r.AtMs >= mass.SinceMs || a.Denies() && r.AtMs >= mass.SinceMs-togetherMs)
		if r.ACL.Link == link && (lost || asOfMs > 0 && r.AtMs > asOfMs) {
			list = append(list, a)
		}
	}
	slices.SortFunc(list, deniesFirst)
	return list
}

// ACLsBefore returns the ACLs that the source had before its open mass deletion, DENYs first. ACL sync has removed none since it was found.
func ACLsBefore(img *meta.Image, link kafka.TopicID) []aclplan.ACL {
	if MassDeletion(img, link) == nil {
		return nil
	}
	list := append(RemovedACLs(img, link, 0), SyncedACLs(img, link)...)
	slices.SortFunc(list, deniesFirst)
	return slices.Compact(list)
}

// WasPaused reports whether the last mirror topic with a name was paused when it was set aside.
func WasPaused(img *meta.Image, link kafka.TopicID, name string) bool {
	for _, a := range slices.Backward(SetAside(img, link)) {
		if a.Name == name && a.Whole != nil {
			return a.Whole.Mirror.State == mirror.Paused.String()
		}
	}
	return false
}

// ExistedAt reports whether a whole topic was a mirror topic at a time.
func (a Aside) ExistedAt(ms int64) bool { return a.Topic.CreatedMs <= ms && ms < a.AtMs }

// Returnable lists the topics that a failover may bring back, one for each name: those that existed at asOfMs, those of an open loss,
// those that join it, those whose repair is not mirrored yet, and those that keep their successors off the standby.
func Returnable(img *meta.Image, link kafka.TopicID, asOfMs int64) (list []Aside) {
	taken := map[string]bool{}
	for _, a := range SetAside(img, link) {
		isLost := (a.Owed(img) || len(a.Awaited) > 0) && (asOfMs == 0 || a.AtMs <= asOfMs)
		wanted := a.ExistedAt(asOfMs) || isLost || asOfMs == 0 && a.JoinsLoss(img) || a.KeepsNameOnStandby(img)
		_, hasRecord := a.WaitingTopic(img) // a Kafka has the topic, and it opens there without hawser's copy
		if a.Whole != nil && a.Cause != meta.CauseSwitch && wanted && !hasRecord && !taken[a.Name] {
			taken[a.Name] = true
			list = append(list, a)
		}
	}
	return list
}

// FencesNothing reports whether the source has deleted the topic of a fence, as during the drain of a failover.
func FencesNothing(img *meta.Image, f *meta.Fence) bool {
	t := img.Topics[f.Topic]
	return t != nil && t.Aside != nil && t.Aside.Cause == meta.CauseDeleted && img.TopicByName(t.Aside.Name) == nil
}
