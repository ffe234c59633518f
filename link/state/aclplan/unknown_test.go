package aclplan

import (
	"slices"
	"testing"
)

func TestADenyWithAnUnknownPatternWithholdsTheAllowsOfItsUser(t *testing.T) {
	ofWeb := ACL{"TOPIC", "orders", "LITERAL", "User:web", "*", "READ", "ALLOW"}
	ofApp := ACL{"TOPIC", "orders", "LITERAL", "User:app", "*", "READ", "ALLOW"}
	deny := ACL{"TOPIC", "o.*s", "UNKNOWN", "User:web", "*", "READ", "DENY"}
	changes, problems := SyncACLs(ACLFacts{Source: []ACL{ofWeb, ofApp, deny}, Match: func(ACL) bool { return true }})
	if !slices.Equal(changes, []ACLChange{{ACL: ofApp}}) || len(problems) != 2 {
		t.Errorf("changes %v, problems %v", changes, problems)
	}
}
