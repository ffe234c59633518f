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

func denyWrite(user, topic string) aclplan.ACL {
	return aclplan.ACL{ResourceType: "TOPIC", Resource: topic, PatternType: "LITERAL", Principal: "User:" + user, Host: "*", Operation: "WRITE",
		Permission: "DENY"}
}

func denyWrites(user string, topics int) (list []aclplan.ACL) {
	for n := range topics {
		list = append(list, denyWrite(user, fmt.Sprint("t", n)))
	}
	return list
}

func TestManyLocksShareAFilterThatSparesOtherEntries(t *testing.T) {
	if n := filtersFor(t, 5000); n != 101 {
		t.Errorf("%d filters, want one for app, and 100 for web", n)
	}
}

// A filter with a name cannot remove another entry, however late it arrives.
func TestLocksThatKafkaRemovesQuicklyShareNoFilter(t *testing.T) {
	if n := filtersFor(t, 1000); n != 1100 {
		t.Errorf("%d filters, want one for each lock", n)
	}
}

// filtersFor deletes so many locks of the user app, and 100 of web. Each user has another entry, which must stay.
func filtersFor(t *testing.T, topics int) int64 {
	locks := append(denyWrites("app", topics), denyWrites("web", 100)...)
	listed, unlisted := denyWrite("web", "secret"), denyWrite("app", "secret")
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
	return filters.Load()
}
