package access_test

import (
	"slices"
	"testing"

	"github.com/hawserio/hawser/link/state/access"
	"github.com/hawserio/hawser/link/state/aclplan"
)

// added returns what a standby gets for the group billing and the deleted user eve, beside the copies of the live Kafka's ACLs.
func added(unlisted access.Default, onLive, onStandby []aclplan.ACL, switched bool) []aclplan.ACL {
	pair := &access.Pair{Live: "A", Standby: "B", OwnUsers: []string{"User:hawser"}, Select: slices.Clone[[]aclplan.ACL], Groups: []string{"billing"},
		Adds: true, Banned: []string{"User:eve", "User:hawser"}, Switched: switched}
	move := &access.Move{Target: access.Target{Authorizer: access.Authorizer{Default: unlisted}, Principal: "User:hawser"},
		Brought: access.Names{access.Topic: {"orders"}, access.Group: {"billing"}}}
	facts := access.Facts{Source: onLive, Seen: slices.Concat(onLive, onStandby), Move: move, Pair: pair, Locked: []aclplan.Locked{{Topic: "orders"}}}
	before := access.Decide(facts)
	pair.Owners, _ = before.Owners()
	pair.InUndo = map[aclplan.ACL]bool{}
	for a := range pair.Owners {
		pair.InUndo[a] = true
	}
	return aclplan.WithoutACLs(access.Decide(facts).Wanted, before.Wanted)
}

func TestWhatAStandbyGetsBesideTheCopies(t *testing.T) {
	for name, c := range map[string]struct {
		unlisted                access.Default
		onLive, onStandby, want []string
		switched                bool
	}{
		"a consumer of the live Kafka": {onLive: []string{"ALLOW app READ GROUP:*", "ALLOW hawser ALL GROUP:*"}, want: []string{"DENY app READ GROUP:billing"}},
		"not after a switch":           {onLive: []string{"ALLOW app READ GROUP:*"}, switched: true},
		"a user of the standby's own":  {onLive: []string{"ALLOW lag DESCRIBE GROUP:*"}, onStandby: []string{"ALLOW local READ GROUP:billing"}},
		"a group without ACLs":         {unlisted: access.Open, want: []string{"ALLOW hawser ALL GROUP:billing", "ALLOW * DESCRIBE GROUP:billing"}},
		"a deleted user, only where ACLs exist": {unlisted: access.Open, onLive: []string{"ALLOW eve READ orders"}, onStandby: []string{"ALLOW * READ news"},
			switched: true, want: []string{"DENY eve ALL news", "DENY eve ALL orders"}},
	} {
		parsed := func(texts []string) (list []aclplan.ACL) {
			for _, text := range texts {
				list = append(list, entry(text))
			}
			return list
		}
		if got := added(c.unlisted, parsed(c.onLive), parsed(c.onStandby), c.switched); !slices.Equal(got, parsed(c.want)) {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}
