package source_test

import (
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/test/stubtest"
)

func TestManyLocksShareAFilterThatSparesOtherEntries(t *testing.T) {
	deny := func(user, topic string) aclplan.ACL {
		return aclplan.ACL{ResourceType: "TOPIC", Resource: topic, PatternType: "LITERAL", Principal: "User:" + user, Host: "*", Operation: "WRITE",
			Permission: "DENY"}
	}
	var locks []aclplan.ACL
	for n := range 600 {
		locks = append(locks, deny("app", fmt.Sprint("t", n)), deny("web", fmt.Sprint("t", n)))
	}
	listed, unlisted := deny("web", "secret"), deny("app", "secret")
	stub := stubtest.NewCluster(t, 1)
	stub.Authorize("ANONYMOUS")
	stub.Grant(append(slices.Clone(locks), listed, unlisted)...)
	var filters atomic.Int64
	stub.Lie(func(resp kmsg.Response) {
		switch r := resp.(type) {
		case *kmsg.DeleteACLsResponse:
			filters.Add(int64(len(r.Results)))
		case *kmsg.DescribeACLsResponse: // as if that entry were created after the list
			r.Resources = slices.DeleteFunc(r.Resources, func(one kmsg.DescribeACLsResponseResource) bool {
				return one.ResourceName == unlisted.Resource && one.ACLs[0].Principal == unlisted.Principal
			})
		}
	})
	c := dial(t, source.Config{Bootstrap: stub.Bootstrap(), RequestTimeout: 10 * time.Second, MetadataAge: time.Minute})
	if err := c.DeleteACLs(t.Context(), locks); err != nil {
		t.Fatal(err)
	}
	if left := stub.ACLs(); len(left) != 2 || !slices.Contains(left, listed) || !slices.Contains(left, unlisted) {
		t.Errorf("these entries are left: %v", left)
	}
	if n := filters.Load(); n != 601 {
		t.Errorf("%d filters, want one for app, and 600 for web", n)
	}
}
