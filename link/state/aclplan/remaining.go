package aclplan

import "slices"

// Remaining has the topics that a pair still mirrors after its failover. ACL sync goes on for them alone, so that they open with the access that
// they have on the source (rule B9).
type Remaining struct {
	// Left topics are still live on the source. Late ones were created just before it died, and a repair brings them over.
	Left, Late []string
}

// IsEmpty reports whether no topic remains.
func (r Remaining) IsEmpty() bool { return len(r.Left)+len(r.Late) == 0 }

// Limit returns those changes that concern these topics. copied has the entries that the link has already. A source that has died may be back
// with old ACLs, or with a fence of its operator. So a late topic only gets entries, and those apply to no other topic.
func (r Remaining) Limit(changes []ACLChange, copied []ACL) (limited []ACLChange) {
	has := ACLSet(copied, true)
	for _, c := range changes {
		if slices.ContainsFunc(r.Left, c.ACL.covers) {
			limited = append(limited, c)
			continue
		}
		mayAdd := !c.Remove && (c.ACL.Denies() || !c.ACL.IsPattern())
		for _, topic := range r.Late {
			if part := c.ACL.Only(topic); mayAdd && c.ACL.covers(topic) && !has[part] {
				has[part] = true
				limited = append(limited, ACLChange{ACL: part})
			}
		}
	}
	return limited
}
