package access

import (
	"maps"
	"slices"

	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/moveplan"
)

// Quotas have the same owners as ACLs. A quota is shared once both Kafkas have had it with equal limits. Until then, each Kafka can have its own
// limits for one user, as for hawser's.

// OwnedQuota is the quota of an entity on one Kafka, or on both.
type OwnedQuota struct {
	Entity aclplan.QuotaEntity
	Owner
}

// PairQuotas has the client quotas of a pair.
type PairQuotas struct {
	Live, Standby string // cluster IDs
	Switched      bool   // as in Pair
	// Owners has the last limits of the quotas that are a Kafka's own, and nil for the others.
	Owners map[OwnedQuota]map[string]float64
	// Source has the quotas of the live Kafka, as the standby would get them. There has those of the standby.
	Source, There aclplan.Quotas
	Given         moveplan.GivenQuotas
	// IsLiveForOthers is that of Copies. The standby then loses no quota, and keeps the limits that somebody changes there.
	IsLiveForOthers bool
}

func (q PairQuotas) is(e aclplan.QuotaEntity, o Owner) bool {
	_, is := q.Owners[OwnedQuota{e, o}]
	return is
}

func (q PairQuotas) isShared(e aclplan.QuotaEntity) bool {
	return q.is(e, Owner{Kind: Both}) || len(q.Given[e]) > 0 || len(q.There[e]) > 0 && maps.Equal(q.Source[e], q.There[e])
}

// LastKnown is Facts.LastKnown for quotas.
func (q PairQuotas) LastKnown() aclplan.Quotas {
	known := aclplan.Quotas{}
	for owned, limits := range q.Owners {
		if owned.Kind == Both {
			limits = q.There[owned.Entity]
		}
		if len(limits) > 0 && owned.Kafka != q.Standby {
			known[owned.Entity] = limits
		}
	}
	return known
}

// Followed returns Source and Given for Quotas.Select. Whatever limits the standby has for a shared quota count as given, so that they follow.
func (q PairQuotas) Followed() (aclplan.Quotas, moveplan.GivenQuotas) {
	source, given := maps.Clone(q.Source), maps.Collect(maps.All(q.Given))
	for _, e := range q.entities() {
		switch shared := q.isShared(e); {
		case !shared && q.is(e, Owner{Own, q.Live}), shared && q.Switched && len(given[e]) == 0:
			delete(source, e)
		case q.IsLiveForOthers && !q.Switched && q.differs(e):
			delete(source, e)
			delete(given, e)
		case shared && !q.Switched && !slices.ContainsFunc(given[e], func(limits map[string]float64) bool { return maps.Equal(limits, q.There[e]) }):
			given[e] = append(slices.Clip(given[e]), q.There[e])
		}
	}
	return source, given
}

// differs reports whether the live Kafka has deleted a shared quota, or somebody has changed it on the standby.
func (q PairQuotas) differs(e aclplan.QuotaEntity) bool {
	isAsGiven := slices.ContainsFunc(q.Given[e], func(limits map[string]float64) bool { return maps.Equal(limits, q.There[e]) })
	return q.isShared(e) && !maps.Equal(q.Source[e], q.There[e]) && (len(q.Source[e]) == 0 || !isAsGiven)
}

// Notes names the quotas that Followed leaves to the standby.
func (q PairQuotas) Notes() (notes []aclplan.AccessNote) {
	for _, e := range q.entities() {
		if q.IsLiveForOthers && !q.Switched && q.differs(e) {
			notes = append(notes, aclplan.AccessNote{Code: CodeQuotaLeft, Subject: e.String(), Fix: "make it equal on both Kafkas, or acknowledge this",
				Text: "The quota " + e.String() + " differs on the two Kafkas. Hawser leaves it, because the standby is live for other topics."})
		}
	}
	return notes
}

func (q PairQuotas) entities() []aclplan.QuotaEntity {
	all := maps.Collect(maps.All(q.Source))
	maps.Copy(all, q.There)
	return aclplan.Quotas(all).Entities()
}

// Next returns what the pair must remember. After a switch, it adds only the quotas that the link has set.
func (q PairQuotas) Next() map[OwnedQuota]map[string]float64 {
	next := map[OwnedQuota]map[string]float64{}
	if q.Switched {
		maps.Copy(next, q.Owners)
		for e := range q.Given {
			delete(next, OwnedQuota{e, Owner{Original, q.Live}})
			next[OwnedQuota{e, Owner{Kind: Both}}] = nil
		}
		return next
	}
	add := func(e aclplan.QuotaEntity, kafka string, isOwn bool, limits map[string]float64) {
		if len(limits) > 0 && isOwn {
			next[OwnedQuota{e, Owner{Own, kafka}}] = limits
		} else if len(limits) > 0 {
			next[OwnedQuota{e, Owner{Original, kafka}}] = nil
		}
	}
	for _, e := range q.entities() {
		switch {
		case len(next) >= OwnersMax:
		case q.isShared(e):
			next[OwnedQuota{e, Owner{Kind: Both}}] = nil
		default:
			add(e, q.Live, q.is(e, Owner{Own, q.Live}), q.Source[e])
			add(e, q.Standby, !q.is(e, Owner{Original, q.Standby}), q.There[e])
		}
	}
	return next
}
