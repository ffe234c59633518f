package aclplan

import (
	"maps"
	"slices"
	"testing"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/offsetplan"
)

func TestKeepOwn(t *testing.T) {
	for name, c := range map[string]struct {
		base, there, start              kafka.Offset
		members, active, stays, rebased bool
	}{
		"moved":                           {base: 60, there: 60, stays: true},
		"moved, and retention has passed": {base: 65, there: 60, start: 80, stays: true},
		"moved before the last sync":      {base: 55, there: 60, members: true, stays: true, rebased: true},
		"set to the same offset there":    {base: 60, there: 100, stays: true, rebased: true},
		"tried, with members there":       {base: 60, there: 60, active: true},
		"tried, with a commit there":      {base: 60, there: 70},
		"running on both":                 {base: 60, there: 70, members: true, active: true},
		"reset there":                     {base: 60, there: 10, members: true},
		"begun at auto.offset.reset":      {base: -1, there: 60, members: true},
	} {
		tp := kafka.TopicPartition{Topic: "t"}
		p := offsetplan.KeepOwn(offsetplan.GroupUse{Own: []offsetplan.OwnPosition{{TopicPartition: tp, Offset: 100, Base: c.base}}, Members: c.members},
			map[kafka.TopicPartition]offsetplan.SourcePosition{tp: {Offset: c.there, Raised: max(c.there, c.start), Start: c.start}}, c.active)
		if p.Stays[tp] != c.stays || slices.Equal(p.Rebased, []offsetplan.OwnPosition{{TopicPartition: tp, Offset: 100, Base: c.there}}) != c.rebased {
			t.Errorf("%s: %+v", name, p)
		}
	}
}

func TestACLSyncSparesWhatHasMoved(t *testing.T) {
	allow := func(kind, name, pattern string) ACL { return ACL{kind, name, pattern, "User:a", "*", "READ", "ALLOW"} }
	own := []ACL{allow(aclTopic, "eu.shop", aclPrefixed), allow(aclGroup, "shop", aclLiteral), allow("TRANSACTIONAL_ID", "x", aclLiteral)}
	shared := []ACL{allow(aclTopic, "eu.s", aclPrefixed), allow(aclGroup, "*", aclLiteral), allow(aclGroup, "console", aclLiteral), allow("CLUSTER", "c", aclLiteral)}
	moved := FindMoved(MovedFacts{Topics: map[string]bool{"eu.shop": true, "eu.stock": false}, ACLs: own, Groups: map[string]offsetplan.GroupUse{
		"shop":    {Topics: []string{"eu.shop"}},
		"console": {Topics: []string{"eu.stock"}, Own: []offsetplan.OwnPosition{{TopicPartition: kafka.TopicPartition{Topic: "eu.stock"}, Offset: 5, Base: kafka.NoOffset}}}}})
	changed := func(copied []ACL, there ...ACL) (list []ACL) {
		f := ACLFacts{Source: there, Copied: copied, TopicPrefix: "eu.", Match: func(ACL) bool { return true }}
		changes, _ := SyncACLs(f)
		changes, _ = SyncACLs(moved.Spare(f, changes))
		for _, c := range changes {
			list = append(list, c.ACL)
		}
		return list
	}
	if got := changed(slices.Concat(own, shared)); !maps.Equal(ACLSet(got, true), ACLSet(shared, true)) {
		t.Errorf("a cleanup removes %v", got)
	}
	deny := allow(aclTopic, "shop", aclLiteral)
	deny.Permission = aclDeny
	if got := changed(nil, deny); got != nil {
		t.Errorf("closing the old topic closes the new one: %v", got)
	}
	if got := changed(nil, deny, allow(aclTopic, "s", aclPrefixed)); len(got) != 2 {
		t.Errorf("an ALLOW arrives without its exception: %v", got)
	}
	if !moved.User("a") || moved.User("b") {
		t.Errorf("the moved users are %v", moved.principals)
	}
}
