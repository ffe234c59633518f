package stored

import (
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/roleplan"
	"github.com/hawserio/hawser/meta"
)

// CopyOf returns the roles that a topic has had toward the other cluster of a link, and the topic there that it is a copy of. That ID is zero if
// no record says so, as for the first source.
func CopyOf(img *meta.Image, link *meta.Link, topic *meta.Topic) (c roleplan.Copy, of kafka.TopicID) {
	rec := img.Mirrors[topic.ID]
	c.Open = rec == nil || NewMirror(rec, topic).State == mirror.Stopped
	ancestors := Ancestors(img, topic)
	i := slices.IndexFunc(ancestors, func(a meta.Ancestor) bool { return a.Cluster == link.RemoteClusterID })
	if i < 0 {
		return c, of
	}
	c.Terms = termsOf(img.Partitions[topic.ID])
	if rec != nil && rec.Link == link.ID {
		c.Followed, c.OpenedIn = lastRole(rec, img.FailbackOf(topic.ID))
	}
	return c, ancestors[i].Topic
}

func termsOf(states *meta.Partitions) (terms []roleplan.Term) {
	if states == nil {
		return nil
	}
	for _, p := range states.List[:min(len(states.List), roleplan.TermsMax)] {
		if p.Stop == nil || len(p.Lineage) == 0 { // it is a mirror, or was added after the stop
			break
		}
		terms = append(terms, roleplan.Term{Began: p.Lineage[len(p.Lineage)-1].Epoch, Copied: p.Stop.Epoch})
	}
	return terms
}

// lastRole reads roleplan.Copy.Followed and OpenedIn. failback is the last one of the topic, or nil.
func lastRole(rec *meta.Mirror, failback *meta.Push) (followed bool, openedIn string) {
	t := rec.RoleChange
	switch {
	case StageOf(failback) == pushplan.Complete && (t == nil || failback.SinceMs > t.SinceMs): // both are times of this cluster
		return true, ""
	case t == nil || t.Superseded:
		return false, ""
	case t.Restore:
		return t.Cuts != nil, ""
	}
	starter, _, _ := roleplan.ParseRoleChangeID(t.ID) // it was checked when it was stored
	completed := !t.Over
	if slices.Contains(rec.Ended, t.ID) || starter == rec.Topic && completed {
		openedIn = t.ID
	}
	return (starter == rec.Topic) != completed, openedIn
}
