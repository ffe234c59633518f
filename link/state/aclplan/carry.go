package aclplan

import (
	"maps"
	"slices"
)

// ACLStates has the ACLs that a failback of a whole link compares. Here and Then say of each whether the link has copied it from the source.
type ACLStates struct {
	Then, Here map[ACL]bool // Then is nil if the failover has not recorded them
	There      map[ACL]bool // without hawser's own locks and fences
	Match      func(ACL) bool
	// Rebuilt says that the source has lost its ACLs. Spared has the principals that hawser itself uses there.
	Rebuilt bool
	Spared  []string
	Erased  map[ACL]bool // on a source that has lost only these
}

// CarriedACLs is what a failback does to the ACLs of the source.
type CarriedACLs struct {
	Changes []ACLChange // in a safe order
	// Own has the entries of this cluster that were created during the outage. The link follows their copies from now on.
	Own []ACL
	// Lost were removed only on the source, and are about to be removed here too. Kept were removed here, but hawser needs them there.
	Lost, Kept []ACL
	// NeedNetworks stay here, because the source cannot match their networks, or that of a DENY which limits them.
	NeedNetworks []ACL
}

// CarryACLs carries what has changed on this cluster since the failover. What has changed only on the source stays.
func CarryACLs(s ACLStates) (c CarriedACLs) {
	for a, copied := range s.Here {
		_, old := s.Then[a]
		granted := !copied && !old
		if !s.Match(a) {
			continue
		}
		if granted {
			c.Own = append(c.Own, a)
		}
		switch {
		case s.There[a]:
		case granted, copied && (s.Rebuilt || s.Erased[a]):
			c.Changes = append(c.Changes, ACLChange{a, false})
		case copied:
			c.Lost = append(c.Lost, a)
		}
	}
	for a := range s.Then {
		switch _, stays := s.Here[a]; {
		case stays || !s.There[a] || !s.Match(a):
		case a.Permission != aclDeny && slices.Contains(s.Spared, a.Principal):
			c.Kept = append(c.Kept, a)
		default:
			c.Changes = append(c.Changes, ACLChange{a, true})
		}
	}
	sortChanges(c.Changes)
	return c
}

// QuotaStates has the client quotas that a failback of a whole link compares.
type QuotaStates struct {
	Then, Here, There Quotas
	Copied            map[QuotaEntity]bool // entries of Here that the link has copied from the source
	Factor            float64              // with which it did
	Rebuilt           bool
}

// CarryQuotas returns the limits that change on the source. A limit of 0 is removed. own has the entries that were set during the outage.
func CarryQuotas(s QuotaStates) (changes Quotas, own []QuotaEntity) {
	changes, all := Quotas{}, maps.Clone(s.Here)
	if all == nil {
		all = Quotas{}
	}
	maps.Copy(all, s.Then)
	for _, entity := range all.Entities() {
		then, here, there := s.Then[entity], s.Here[entity], s.There[entity]
		lost := s.Rebuilt && s.Copied[entity] && len(there) == 0
		if !maps.Equal(then, here) && len(here) > 0 && !s.Copied[entity] {
			own = append(own, entity)
		}
		want, limits := ScaleQuota(here, 1/s.Factor), map[string]float64{}
		for _, name := range slices.Concat(slices.Collect(maps.Keys(then)), slices.Collect(maps.Keys(here))) {
			if (lost || then[name] != here[name]) && want[name] != there[name] {
				limits[name] = want[name]
			}
		}
		if len(limits) > 0 {
			changes[entity] = limits
		}
	}
	return changes, own
}
