package permits

import (
	"fmt"
	"math/rand/v2"
	"slices"

	"github.com/hawserio/hawser/link/state/aclplan"
)

// Return judges the access to topics and groups that return from the target of a move, after its administrator has changed their ACLs.
//
//  1. On the target, nobody gets back what the administrator has taken away, and the administrator's new ACLs stay.
//  2. On the source, nobody has that access once the topics are open there, unless the operator has accepted the difference.
type Return struct {
	// Revoked and Added are the administrator's changes.
	Revoked, Added []aclplan.ACL
	taken          []Question
}

// returnUsers do not include the applications of a story, which must go on working.
var returnUsers = []string{"web", "local"}

// GrantsFor returns random ALLOWs for some resources: for their names, for a prefix, and for all names.
func GrantsFor(random *rand.Rand, resources []Resource) (list []aclplan.ACL) {
	for range 2 + random.IntN(4) {
		if a := entryFor(random, resources, "ALLOW"); !slices.Contains(list, a) {
			list = append(list, a)
		}
	}
	return list
}

func entryFor(random *rand.Rand, resources []Resource, permission string) aclplan.ACL {
	r := resources[random.IntN(len(resources))]
	choices := append([]string{"ALL"}, operations[r.Kind]...)
	a := aclplan.ACL{ResourceType: r.Kind, Resource: r.Name, PatternType: "LITERAL", Host: "*", Permission: permission,
		Principal: "User:" + returnUsers[random.IntN(len(returnUsers))], Operation: choices[random.IntN(len(choices))]}
	switch random.IntN(4) {
	case 0:
		a.Resource = "*"
	case 1:
		a.Resource = r.Name[:1]
		a.PatternType = "PREFIXED"
	}
	return a
}

// NewReturn chooses the changes for a target that has these ACLs, among them the copies of some grants.
func NewReturn(random *rand.Rand, target, grants []aclplan.ACL, resources []Resource) *Return {
	j := &Return{}
	for _, a := range grants {
		if random.IntN(3) == 0 {
			j.Revoked = append(j.Revoked, a)
		}
	}
	for _, permission := range []string{"ALLOW", "DENY"} {
		a := entryFor(random, resources, permission)
		if random.IntN(2) == 0 && !slices.Contains(target, a) {
			j.Added = append(j.Added, a)
		}
	}
	before, after := Rules{ACLs: target}, Rules{ACLs: append(aclplan.WithoutACLs(target, j.Revoked), j.Added...)}
	for _, r := range resources {
		for _, q := range questions(r, returnUsers...) {
			if before.Allows(q) && !after.Allows(q) {
				j.taken = append(j.taken, q)
			}
		}
	}
	return j
}

// CheckTarget holds at any time after the changes.
func (j *Return) CheckTarget(acls []aclplan.ACL, allows func(Question) bool) error {
	if lost := aclplan.WithoutACLs(j.Added, acls); len(lost) > 0 {
		return fmt.Errorf("the target has lost its own ACLs %v", lost)
	}
	if i := slices.IndexFunc(j.taken, allows); i >= 0 {
		return fmt.Errorf("the target allows %v again", j.taken[i])
	}
	return nil
}

// CheckSource holds after a return whose operator has accepted no difference.
func (j *Return) CheckSource(allows func(Question) bool) error {
	if i := slices.IndexFunc(j.taken, allows); i >= 0 {
		return fmt.Errorf("the source allows %v, which the target has taken away", j.taken[i])
	}
	return nil
}
