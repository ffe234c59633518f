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
		if o.Kind == Both || o == (Owner{Original, clusterID}) || o == (Owner{Neighbor, clusterID}) {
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

// Bans returns the DENYs that keep some principals out of the new live Kafka, without those that have an owner already.
func (r Returned) Bans(principals []string) []aclplan.ACL {
	d := decision{Facts: Facts{Pair: &Pair{Banned: principals, OwnUsers: r.Pair.OwnUsers}, Move: &Move{}}}
	return slices.DeleteFunc(d.bans(r.OnNew), func(a aclplan.ACL) bool { return r.Pair.Owners[a].Kind != "" })
}
