package aclplan

import (
	"strings"
	"testing"
)

func TestShapedLikeLocks(t *testing.T) {
	parse := func(text string) (list []ACL) {
		for entry := range strings.SplitSeq(text, ",") {
			w := strings.Fields(entry)
			a := ACL{ResourceType: "TOPIC", PatternType: "LITERAL", Host: "*", Permission: w[0], Principal: "User:" + w[1], Operation: w[2], Resource: w[3]}
			if a.Resource == "kafka-cluster" {
				a.ResourceType = "CLUSTER"
			}
			list = append(list, a)
		}
		return list
	}
	const admin = "ALLOW admin ALL *, ALLOW admin ALTER kafka-cluster, "
	for name, c := range map[string]struct {
		others, claimed string
		want            int
	}{
		"a lock":                     {admin + "ALLOW app WRITE t", "DENY app WRITE t", 1},
		"a fence":                    {admin + "ALLOW app WRITE t", "DENY app WRITE t, DENY admin WRITE t, DENY * WRITE t", 3},
		"the undo is locked too":     {admin + "ALLOW app WRITE *, DENY app WRITE hawser.undo.1", "DENY app WRITE t", 1},
		"the DENY of an author":      {admin + "ALLOW app WRITE *", "DENY app WRITE t", 0},
		"a frozen topic":             {admin + "ALLOW app WRITE *", "DENY * WRITE t", 0},
		"everybody is an author":     {"ALLOW * WRITE hawser.undo.1, ALLOW app WRITE t", "DENY app WRITE t", 0},
		"other writers are not shut": {admin + "ALLOW app WRITE t, ALLOW shop WRITE t", "DENY app WRITE t", 0},
		"a DENY READ":                {admin + "ALLOW app READ t", "DENY app READ t", 0},
		"a private topic":            {"ALLOW app READ u", "ALLOW owner ALL t", 0},
		"all topics":                 {admin + "ALLOW app WRITE t", "DENY app WRITE *", 0},
	} {
		claimed := parse(c.claimed)
		got := ShapedLikeLocks(append(parse(c.others), claimed...), "hawser.undo.1", map[string][]ACL{claimed[0].Resource: claimed})
		if len(got) != c.want {
			t.Errorf("%s: %v, want %d ACLs", name, got, c.want)
		}
	}
}
