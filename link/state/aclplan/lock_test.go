package aclplan

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

func TestFindLock(t *testing.T) {
	parse := func(text string) (list []ACL) { // each is PERMISSION:USER:OPERATION:TOPIC
		for word := range strings.FieldsSeq(text) {
			p := strings.Split(word, ":")
			list = append(list, ACL{ResourceType: aclTopic, Resource: p[3], PatternType: aclLiteral, Principal: "User:" + p[1], Host: aclEvery,
				Operation: p[2], Permission: p[0]})
		}
		return list
	}
	const allows, a, b, pass = "ALLOW:a:WRITE:* ALLOW:b:ALL:* ", "DENY:a:WRITE:t ", "DENY:b:WRITE:t ", "ALLOW:h:ALL:t "
	for _, c := range []struct {
		name, target, source, complete, others string
		open, closed                           bool
	}{
		{"a lock", allows + a + b + "DENY:b:READ:t DENY:c:WRITE:t", allows, a + b + "DENY:b:READ:t", "", false, true},
		{"a part of one", allows + a, allows, "", a, false, false},
		{"a DENY of the source", allows + a + b, allows + a, b, "", false, true},
		{"a moved topic", allows, allows, "", "", false, false},
		{"an ALLOW that waits for the promotion", pass, "ALLOW:a:WRITE:t", "", "", false, true},
		{"a permission of hawser", pass, "", "", "", false, false},
		{"the lock of an open cluster", pass + "ALLOW:*:READ:t", "", pass + "ALLOW:*:READ:t", "", true, true},
		{"no ACLs", "", allows, "", "", true, false},
	} {
		got := FindLock(LockFacts{Topic: "t", Principal: "User:h", Target: parse(c.target), Source: parse(c.source), MayBeOpen: c.open})
		if got.Closed != c.closed || !slices.Equal(got.Complete, parse(c.complete)) || !slices.Equal(got.Others, parse(c.others)) {
			t.Errorf("%s: %+v", c.name, got)
		}
	}
}

func TestLockKeepsOutEveryOtherWriter(t *testing.T) {
	allow := func(principal, resource, pattern, operation string) ACL {
		return ACL{ResourceType: aclTopic, Resource: resource, PatternType: pattern, Principal: principal, Host: "*", Operation: operation,
			Permission: aclAllow}
	}
	for want, existing := range map[string][]ACL{
		"ALLOW User:me ALL;": {allow("User:a", "other", aclLiteral, aclWrite)},
		"DENY User:a WRITE;DENY User:b WRITE;": {allow("User:b", "ord", aclPrefixed, aclAll), allow("User:a", "*", aclLiteral, aclWrite),
			allow("User:a", "orders", aclLiteral, aclWrite), allow("User:me", "orders", aclLiteral, aclWrite), allow("User:c", "orders", aclLiteral, "READ")},
		"an ACL lets everybody write": {allow(everybody, "orders", aclLiteral, aclWrite)},
	} {
		lock, got := Lock(existing, "orders", "User:me")
		for _, a := range lock {
			got += fmt.Sprintf("%s %s %s;", a.Permission, a.Principal, a.Operation)
		}
		got, _, _ = strings.Cut(got, " (")
		if got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
