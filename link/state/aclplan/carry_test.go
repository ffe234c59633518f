package aclplan

import (
	"fmt"
	"testing"
)

func TestCarryACLs(t *testing.T) {
	const absent, own, copied = "", "own", "copied"
	for _, c := range []struct {
		name, then, here       string
		there, rebuilt, spared bool
		want                   string
	}{
		{"unchanged", copied, copied, true, false, false, ""},
		{"created here", absent, own, false, false, false, "grant follow"},
		{"created on both", absent, own, true, false, false, "follow"},
		{"created on the source", absent, absent, true, false, false, ""},
		{"deleted here", copied, absent, true, false, false, "revoke"},
		{"deleted here, but hawser logs in with it", copied, absent, true, false, true, "kept"},
		{"deleted on both", copied, absent, false, false, false, ""},
		{"deleted on the source", copied, copied, false, false, false, "lost"},
		{"lost with the source", copied, copied, false, true, false, "grant"},
		{"of this cluster's own operators", own, own, false, false, false, ""},
		{"of those, with a new source", own, own, false, true, false, ""},
	} {
		a := ACL{Principal: "User:shop"}
		s := ACLStates{Then: map[ACL]bool{}, Here: map[ACL]bool{}, There: map[ACL]bool{a: c.there}, Match: func(ACL) bool { return true }, Rebuilt: c.rebuilt}
		if c.then != absent {
			s.Then[a] = c.then == copied
		}
		if c.here != absent {
			s.Here[a] = c.here == copied
		}
		if c.spared {
			s.Spared = []string{a.Principal}
		}
		found := CarryACLs(s)
		var got []string
		for _, change := range found.Changes {
			got = append(got, map[bool]string{false: "grant", true: "revoke"}[change.Remove])
		}
		for word, list := range map[string][]ACL{"follow": found.Own, "lost": found.Lost, "kept": found.Kept} {
			if len(list) > 0 {
				got = append(got, word)
			}
		}
		if fmt.Sprint(got) != "["+c.want+"]" {
			t.Errorf("%s: got %v, want %s", c.name, got, c.want)
		}
		s.Match = func(ACL) bool { return false }
		if found := CarryACLs(s); len(found.Changes)+len(found.Own) > 0 {
			t.Errorf("%s: outside of the link's filters, got %+v", c.name, found)
		}
	}
}

func TestCarryQuotas(t *testing.T) {
	const rate, none = "producer_byte_rate", -1
	for _, c := range []struct {
		name              string
		then, here, there float64
		copied, rebuilt   bool
		want              float64
	}{
		{"unchanged", 50, 50, 100, true, false, none},
		{"changed only on the source", 50, 50, 300, true, false, none},
		{"changed here", 50, 80, 100, false, false, 160},
		{"set here", none, 80, none, false, false, 160},
		{"removed here", 50, none, 100, false, false, 0},
		{"removed on the source", 50, 50, none, true, false, none},
		{"lost with the source", 50, 50, none, true, true, 100},
		{"carried already", 50, 80, 160, false, false, none},
	} {
		var entity QuotaEntity
		of := func(limit float64) Quotas {
			if limit == none {
				return Quotas{}
			}
			return Quotas{entity: {rate: limit}}
		}
		got, _ := CarryQuotas(QuotaStates{Then: of(c.then), Here: of(c.here), There: of(c.there), Copied: map[QuotaEntity]bool{entity: c.copied}, Factor: 0.5,
			Rebuilt: c.rebuilt})
		if fmt.Sprint(got) != fmt.Sprint(of(c.want)) {
			t.Errorf("%s: got %v, want %v", c.name, got, of(c.want))
		}
	}
}
