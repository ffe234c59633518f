package footprint

import (
	"maps"

	"github.com/hawserio/hawser/link/state/aclplan"
)

// Change is one request. The next one may follow when all brokers have the ACLs that are true in Confirm, and lack the others.
type Change struct {
	Create, Delete []aclplan.ACL
	Confirm        map[aclplan.ACL]bool
}

// Next returns the changes that lead from the ACLs that were seen to a wish: the removals that nothing replaces, the additions, and the other
// removals. Any of them can be empty. It acts only for the owners whose turn it is, so that the errors of one do not hold up the others. Those
// still keep their ACLs. With bare, it does without the missing ACLs that are only to Try.
func Next(wish []Entry, turn func(Owner) bool, seen map[aclplan.ACL]bool, bare bool) (free, add, replaced Change) {
	needs, due, order := map[aclplan.ACL]Need{}, map[aclplan.ACL]bool{}, []aclplan.ACL(nil)
	for _, e := range wish {
		if !turn(e.Owner) && e.Need > Keep || e.Need == Try && bare && !seen[e.ACL] {
			e.Need = Keep
		}
		needs[e.ACL] = max(needs[e.ACL], e.Need)
		if turn(e.Owner) && !due[e.ACL] {
			due[e.ACL] = true
			order = append(order, e.ACL)
		}
	}
	free.Confirm, add.Confirm, replaced.Confirm = map[aclplan.ACL]bool{}, map[aclplan.ACL]bool{}, map[aclplan.ACL]bool{}
	var staying []aclplan.ACL
	for _, a := range order {
		if needs[a] > Keep {
			staying = append(staying, a)
			add.Confirm[a] = true
			if !seen[a] {
				add.Create = append(add.Create, a)
			}
		}
	}
	index := aclplan.IndexACLs(staying)
	for _, a := range order {
		if needs[a] >= Keep {
			continue
		}
		c := &free
		if len(index.Of(a.Resource)) > 0 || a.IsPattern() && len(staying) > 0 { // no writer may get in between
			c = &replaced
		}
		c.Confirm[a] = false
		if seen[a] || needs[a] == Drop {
			c.Delete = append(c.Delete, a)
		}
	}
	for _, c := range []*Change{&free, &replaced} {
		if len(c.Delete) == 0 && len(add.Confirm) > 0 { // one look at the brokers serves both
			maps.Copy(add.Confirm, c.Confirm)
			c.Confirm = nil
		}
	}
	return free, add, replaced
}

// Shared returns the ACLs that one owner gives up, and another keeps. The first one may forget them although they exist.
func Shared(wish []Entry) map[aclplan.ACL]bool {
	kept, shared := map[aclplan.ACL]bool{}, map[aclplan.ACL]bool{}
	for _, e := range wish {
		if e.Need >= Keep {
			kept[e.ACL] = true
		}
	}
	for _, e := range wish {
		if kept[e.ACL] && e.Need < Keep {
			shared[e.ACL] = true
		}
	}
	return shared
}
