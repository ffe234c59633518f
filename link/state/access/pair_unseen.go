package access

import (
	"slices"

	"github.com/hawserio/hawser/link/state/aclplan"
)

// Someone revokes an ALLOW on A, which dies before hawser has seen that. An emergency opens B with the ALLOW. When A returns, it would get the
// ALLOW again as any standby does. So B first loses what A has revoked (rule B9).

// Returned has the ACLs of a pair whose old Kafka is back after an emergency.
type Returned struct {
	Pair                   *Pair // its Standby is the Kafka that is live now
	LastSeen, OnOld, OnNew []aclplan.ACL
}

// SharedBy returns the entries of a Kafka that the other one has too, as they are or in parts.
func (p *Pair) SharedBy(clusterID string) []aclplan.ACL {
	shared := entries{}
	for a, o := range p.Owners {
		if o.Kind == Both || o.Kafka == clusterID && slices.Contains([]Kind{Original, Neighbor, Made}, o.Kind) {
			shared[a] = true
		}
	}
	return shared.list()
}

// Compare returns those of the entries that hawser saw last which the old Kafka lacks, and the others.
func (r Returned) Compare() (gone, left []aclplan.ACL) {
	onOld := setOf(r.OnOld)
	for _, a := range r.LastSeen {
		if onOld[a] {
			left = append(left, a)
		} else {
			gone = append(gone, a)
		}
	}
	return gone, left
}

// Revoked returns the ALLOWs that the new live Kafka has only because hawser has missed their revocation.
func (r Returned) Revoked() []aclplan.ACL {
	gone, _ := r.Compare()
	revoked, onOld := setOf(gone), setOf(r.OnOld)
	return slices.DeleteFunc(setOf(r.OnNew).list(), func(a aclplan.ACL) bool {
		o := r.Pair.Owners[a]
		isCopy := o.Kind == Both || o == Owner{Made, r.Pair.Standby}
		return !isCopy || a.Denies() || r.Pair.isHawsers(a) || !revoked.includes(a) || onOld.includes(a)
	})
}

// Narrowed returns the revoked ALLOWs that hawser had cut from a pattern of the new live Kafka. That Kafka has no such entry to delete.
func (r Returned) Narrowed() []aclplan.ACL {
	gone, _ := r.Compare()
	onOld, onNew := setOf(r.OnOld), setOf(r.OnNew)
	return slices.DeleteFunc(gone, func(a aclplan.ACL) bool {
		o := r.Pair.Owners[a]
		wasCut := o.Kind == Made && o.Kafka != r.Pair.Standby
		isInPattern := onNew.includes(a) && !onNew[a] // otherwise, somebody has granted it there since
		return !wasCut || a.Denies() || onOld.includes(a) || !isInPattern
	})
}

// Exceptions returns the DENYs that take some of those ALLOWs out of their patterns (see pair_revoked.go). They spare what the old Kafka still
// allows, and what somebody has allowed on the new one since.
func (r Returned) Exceptions(narrowed []aclplan.ACL) []aclplan.ACL {
	isKnown := func(a aclplan.ACL) bool { return r.Pair.Owners[a].Kind != "" }
	staying := indexOf(slices.Concat(r.OnOld, slices.DeleteFunc(slices.Clone(r.OnNew), isKnown)))
	d, denies := decision{Facts: Facts{Pair: r.Pair}, there: indexOf(r.OnNew)}, entries{}
	for _, gone := range narrowed {
		for _, one := range d.exceptionsFor(gone, staying) {
			denies[one] = true
		}
	}
	return denies.list()
}

// Bans returns the DENYs that keep some principals out of the new live Kafka, without those that have an owner already.
func (r Returned) Bans(principals []string) []aclplan.ACL {
	d := decision{Facts: Facts{Pair: &Pair{Banned: principals, OwnUsers: r.Pair.OwnUsers}, Move: &Move{}}}
	return slices.DeleteFunc(d.bans(r.OnNew), func(a aclplan.ACL) bool { return r.Pair.Owners[a].Kind != "" })
}
