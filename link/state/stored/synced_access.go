package stored

import (
	"maps"
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/meta"
)

// A link with a target learns the ACLs and quotas of its source from this cluster's copies. But this cluster has each of them only once, and the
// source of a pair changes with every switch. So if two links need the same entry, the second one lists it in its own record (rule B14).

// MayShare reports whether a link lists an entry in its record, because the link owner has the copy.
func MayShare(img *meta.Image, link, owner kafka.TopicID) bool {
	own, other := img.Links[link], img.Links[owner]
	if other == nil || other == own || other.ReplacedBy == link || TargetName(own) == "" {
		return false
	}
	return IsPair(own) || IsPair(other)
}

// SyncedACLs returns the ACLs that a link has copied from its source, or has listed.
func SyncedACLs(img *meta.Image, link kafka.TopicID) (list []aclplan.ACL) {
	for _, a := range img.ACLs {
		if a.Link == link {
			list = append(list, PlanACL(a))
		}
	}
	return append(list, aclplan.WithoutACLs(AlsoACLs(img, link), list)...)
}

// AlsoACLs returns only the listed ones.
func AlsoACLs(img *meta.Image, link kafka.TopicID) []aclplan.ACL {
	if l := img.Links[link]; l != nil {
		return PlanACLs(l.AlsoACLs)
	}
	return nil
}

// SyncedQuotas is SyncedACLs for quotas.
func SyncedQuotas(img *meta.Image, link kafka.TopicID) aclplan.Quotas {
	quotas := AlsoQuotas(img, link)
	for entity, q := range img.Quotas {
		if q.Link == link {
			quotas[aclplan.QuotaEntity(entity)] = q.Values
		}
	}
	return quotas
}

// AlsoQuotas returns only the listed ones.
func AlsoQuotas(img *meta.Image, link kafka.TopicID) aclplan.Quotas {
	quotas := aclplan.Quotas{}
	if l := img.Links[link]; l != nil {
		for _, q := range l.AlsoQuotas {
			quotas[aclplan.QuotaEntity(q.Entity)] = q.Values
		}
	}
	return quotas
}

// ListAlso returns the change that lists some entries, or takes them off the lists. A quota without limits goes. Without any entry, the change only
// makes sure that the link still exists.
func ListAlso(link *meta.Link, acls []aclplan.ACLChange, quotas aclplan.Quotas) meta.Change {
	if len(acls)+len(quotas) == 0 {
		return meta.KeepLink(link.ID)
	}
	next := *link
	for _, c := range acls {
		a := *MetaACL(c.ACL, kafka.TopicID{})
		next.AlsoACLs = slices.DeleteFunc(slices.Clone(next.AlsoACLs), func(other meta.ACL) bool { return other == a })
		if !c.Remove {
			next.AlsoACLs = append(next.AlsoACLs, a)
		}
	}
	for _, e := range quotas.Entities() {
		entity := meta.QuotaEntity(e)
		next.AlsoQuotas = slices.DeleteFunc(slices.Clone(next.AlsoQuotas), func(q meta.Quota) bool { return q.Entity == entity })
		if len(quotas[e]) > 0 {
			next.AlsoQuotas = append(next.AlsoQuotas, meta.Quota{Entity: entity, Values: maps.Clone(quotas[e])})
		}
	}
	return meta.PutLink(&next)
}

// HasNeighbor reports whether a link may have to list entries.
func HasNeighbor(img *meta.Image, link kafka.TopicID) bool {
	for id, other := range img.Links {
		if MayShare(img, link, id) && other != TargetOf(img, link) && !IsReplaced(other) {
			return true
		}
	}
	return false
}
