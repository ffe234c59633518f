package auth_test

import (
	"testing"

	"github.com/hawserio/hawser/auth"
	"github.com/hawserio/hawser/meta"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestHostsOfACLsAreComparedAsAddresses(t *testing.T) {
	for _, c := range []struct {
		acl, client string
		want        bool
	}{
		{"10.0.0.1", "/10.0.0.1", true},
		{"10.0.0.1", "/10.0.0.10", false},
		{"2001:db8:0:0:0:0:0:1", "/2001:db8::1", true},
		{"2001:db8::1", "2001:db8::1", true},
		{"2001:db8:0:0:0:0:0:1", "2001:db8::2", false},
		{"one.example", "other.example", false},
	} {
		img := image(rule("ALLOW User:alice WRITE TOPIC LITERAL orders " + c.acl))
		a := auth.NewAuthorizer(func() *meta.Image { return img }, auth.Rules{})
		if a.Allowed("User:alice", c.client, kmsg.ACLOperationWrite, kmsg.ACLResourceTypeTopic, "orders") != c.want ||
			a.AllowedSomewhere("User:alice", c.client, kmsg.ACLOperationWrite, kmsg.ACLResourceTypeTopic) != c.want {
			t.Errorf("an ACL for %s and a client at %s: want %t", c.acl, c.client, c.want)
		}
	}
}
