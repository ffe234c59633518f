package aclplan

import (
	"fmt"
	"slices"
	"testing"
)

func TestAFenceDeniesEveryWriter(t *testing.T) {
	on := func(permission, operation, principal string) ACL {
		return ACL{ResourceType: aclTopic, Resource: "ord", PatternType: aclPrefixed, Principal: principal, Host: "*", Operation: operation, Permission: permission}
	}
	for want, existing := range map[string][]ACL{
		"[DENY WRITE User:*]":                     {on("ALLOW", "ALL", "User:link"), on("ALLOW", "WRITE", "User:app"), on("ALLOW", "WRITE", "User:*")},
		"[ALLOW ALL User:link DENY WRITE User:*]": nil,
		"[]": {on("ALLOW", "READ", "User:reader"), {ResourceType: aclTopic, Resource: "orders", PatternType: aclLiteral, Principal: everybody,
			Host: "*", Operation: aclWrite, Permission: aclDeny}},
	} {
		fence, whyNot := Fence(existing, "orders", "User:link")
		var got []string
		for _, a := range fence {
			got = append(got, a.Permission+" "+a.Operation+" "+a.Principal)
		}
		again, _ := Fence(slices.Concat(existing, fence), "orders", "User:link")
		if fmt.Sprint(got) != want || whyNot != "" || len(again) > 0 {
			t.Errorf("got %v and then %v, want %s. %s", got, again, want, whyNot)
		}
	}
	if fence, whyNot := Fence(nil, "orders", ""); len(fence) > 0 || whyNot == "" {
		t.Errorf("%v would shut the link out", fence)
	}
}
