package aclplan

import "slices"

// Remaining has the topics that a pair still mirrors after its failover. ACL sync goes on for them alone, so that they open with the access that
// they have on the source (rule B9).
type Remaining struct {
	// Left topics are still live on the source. Late ones were created just before it died, and a repair brings them over.
	Left, Late []string
	Switched   []string // the other topics of the link
}

// IsEmpty reports whether no topic remains.
func (r Remaining) IsEmpty() bool { return len(r.Left)+len(r.Late) == 0 }

// Limit returns the changes for single topics among these. copied has the entries that the link has already. A source that has died may be back
// with old ACLs, so a late topic only gets entries.
func (r Remaining) Limit(changes []ACLChange, copied []ACL) (limited []ACLChange) {
	has := ACLSet(copied, true)
	for _, c := range changes {
		a := c.ACL
		if !a.IsPattern() && slices.ContainsFunc(r.Left, a.covers) {
			limited = append(limited, c)
		}
		mayAdd := !c.Remove && (!a.IsPattern() || a.DeniesNoneOf(r.Switched))
		for _, topic := range r.Late {
			if part := a.Only(topic); mayAdd && a.covers(topic) && !has[part] {
				has[part] = true
				limited = append(limited, ACLChange{ACL: part})
			}
		}
	}
	return limited
}

// DeniesNoneOf reports whether an entry is a DENY that spares the topics which have switched to the other Kafka. One that covers them may be an
// operator's fence, which must stay where it is.
func (a ACL) DeniesNoneOf(switched []string) bool {
	return a.Denies() && !slices.ContainsFunc(switched, a.covers)
}
