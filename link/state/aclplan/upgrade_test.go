package aclplan

import (
	"slices"
	"testing"

	"github.com/hawserio/hawser/internal/aclhost"
	"github.com/hawserio/hawser/link/state/agreement"
)

// Broker 1 matches networks already, and broker 2 does not. Without its unmatched ALLOW, a resource could be open to everybody.
func TestNetworksDoNotFlipDuringAnUpgrade(t *testing.T) {
	entries := func(host string) []ACL {
		deny := DenyAll("t")
		deny.Host = host
		allow := deny
		allow.Permission = "ALLOW"
		return []ACL{allow, deny}
	}
	upgraded := entries("192.0.2.0/24")
	old := entries(aclhost.Unmatched("192.0.2.0/24"))
	var listers Listers
	listers.Note(agreement.Answer[[]ACL]{Broker: 1, Value: old})
	all := []agreement.Answer[[]ACL]{{Broker: 1, Value: upgraded}, {Broker: 2, Value: old}}
	facts := ACLFacts{Copied: old}
	for _, first := range slices.Repeat(all, 2) {
		listers.Note(first)
		facts.Copied = facts.AgreedACLs(first, all, listers)
		if len(facts.Copied) != 3 || slices.Contains(facts.Copied, upgraded[0]) {
			t.Errorf("after broker %d: %v", first.Broker, facts.Copied)
		}
	}
}
