package auth_test

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/auth"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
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

// The results are those of Kafka's Authorizer.authorizeByResourceType.
func TestAllowedSomewhereDecidesAsInKafka(t *testing.T) {
	for _, c := range []struct {
		rules          []string
		unlisted, want bool
	}{
		{nil, false, false},
		{nil, true, true},
		{[]string{"ALLOW User:bob WRITE TOPIC LITERAL a"}, true, true},
		{[]string{"ALLOW User:bob WRITE TOPIC LITERAL *"}, true, false},
		{[]string{"ALLOW User:alice WRITE TOPIC LITERAL *", "DENY User:alice WRITE TOPIC PREFIXED a"}, false, true},
		{[]string{"ALLOW User:alice WRITE TOPIC LITERAL a", "DENY User:alice WRITE TOPIC LITERAL *"}, false, false},
		{[]string{"ALLOW User:alice WRITE TOPIC LITERAL a", "DENY User:alice WRITE TOPIC LITERAL a"}, false, false},
		{[]string{"ALLOW User:alice WRITE TOPIC PREFIXED a", "DENY User:alice WRITE TOPIC LITERAL a"}, false, true},
		{[]string{"ALLOW User:alice WRITE TOPIC PREFIXED ab", "DENY User:alice WRITE TOPIC PREFIXED a"}, false, false},
	} {
		img := image()
		for _, text := range c.rules {
			img.ACLs[rule(text).Key()] = rule(text)
		}
		a := auth.NewAuthorizer(func() *meta.Image { return img }, auth.Rules{AllowUnlisted: c.unlisted})
		if got := a.AllowedSomewhere("User:alice", "h", kmsg.ACLOperationWrite, kmsg.ACLResourceTypeTopic); got != c.want {
			t.Errorf("%q, allow.everyone.if.no.acl.found=%t: %t, want %t", c.rules, c.unlisted, got, c.want)
		}
	}
}

// In Kafka's protocol, only null matches everything.
func TestAnEmptyNameInAFilterMatchesNoACL(t *testing.T) {
	k, m := keeper(t)
	if err := k.Add(t.Context(), []*meta.ACL{rule("ALLOW User:alice READ TOPIC LITERAL orders")}); err != nil {
		t.Fatal(err)
	}
	empty := ""
	for _, f := range []kmsg.DeleteACLsRequestFilter{{ResourceName: &empty}, {Principal: &empty}, {Host: &empty}} {
		f.ResourceType, f.ResourcePatternType = kmsg.ACLResourceTypeAny, kmsg.ACLResourcePatternTypeAny
		f.Operation, f.PermissionType = kmsg.ACLOperationAny, kmsg.ACLPermissionTypeAny
		described := k.DescribeACLs(t.Context(), &kmsg.DescribeACLsRequest{ResourceType: f.ResourceType, ResourceName: f.ResourceName,
			ResourcePatternType: f.ResourcePatternType, Principal: f.Principal, Host: f.Host, Operation: f.Operation, PermissionType: f.PermissionType})
		deleted := k.DeleteACLs(t.Context(), &kmsg.DeleteACLsRequest{Filters: []kmsg.DeleteACLsRequestFilter{f}})
		if described.ErrorCode != 0 || len(described.Resources) != 0 || deleted.Results[0].ErrorCode != 0 || len(m.Image().ACLs) != 1 {
			t.Fatalf("described %+v, deleted %+v", described, deleted)
		}
	}
}

// REST stores such an ACL, and it grants its permission. So it must be possible to find and delete it by Kafka's names.
func TestFiltersFindOtherSpellings(t *testing.T) {
	img := image(rule("ALLOW User:a DESCRIBE-CONFIGS TOPIC LITERAL t"), rule("ALLOW User:a WRITE TRANSACTIONALID LITERAL t"))
	for _, f := range []auth.Filter{{Operation: "DESCRIBE_CONFIGS"}, {Operation: "DESCRIBE-CONFIGS"}, {ResourceType: "TRANSACTIONAL_ID"}} {
		if got := len(auth.List(img, f)); got != 1 {
			t.Errorf("%+v finds %d, want 1", f, got)
		}
	}
}

func TestAQuarantineTopicNeedsThePermissionOnItsOriginalToo(t *testing.T) {
	img := image(rule("ALLOW User:alice READ TOPIC LITERAL *"), rule("DENY User:alice ALL TOPIC LITERAL pay.roll"),
		rule("ALLOW User:bob READ TOPIC LITERAL orders"))
	orders, payroll, deleted := kafka.TopicID{1}, kafka.TopicID{2}, kafka.TopicID{3}
	img.Topics = map[kafka.TopicID]*meta.Topic{orders: {Name: "orders"}, payroll: {Name: "pay.roll"}}
	a := auth.NewAuthorizer(func() *meta.Image { return img }, auth.Rules{})
	for original, want := range map[string]bool{"orders": true, orders.String(): true, "pay.roll": false, payroll.String(): false, deleted.String(): false} {
		reads := func(user string) bool {
			return a.Allowed(user, "h", kmsg.ACLOperationRead, kmsg.ACLResourceTypeTopic, "hawser.cut."+original+".20260102T030405.678Z")
		}
		if reads("User:alice") != want || reads("User:bob") {
			t.Errorf("%s: alice %v, bob %v", original, reads("User:alice"), reads("User:bob"))
		}
	}
}

func TestADenyCoversTheCopiesOfInternalTopics(t *testing.T) {
	img := image(rule("ALLOW User:* READ TOPIC LITERAL *"), rule("DENY User:alice READ TOPIC LITERAL __consumer_offsets"),
		rule("DENY User:alice READ TOPIC LITERAL __transaction_state"))
	a := auth.NewAuthorizer(func() *meta.Image { return img }, auth.Rules{})
	for _, kind := range []string{stored.Offsets, stored.Transactions, stored.Checkpoints} {
		for user, want := range map[string]bool{"User:alice": false, "User:bob": true} {
			if a.Allowed(user, "h", kmsg.ACLOperationRead, kmsg.ACLResourceTypeTopic, stored.OwnTopic(kind, kafka.TopicID{1})) != want {
				t.Errorf("%s reads %s: want %t", user, kind, want)
			}
		}
	}
}
