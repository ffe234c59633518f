package source_test

import (
	"fmt"
	"maps"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/topicplan"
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
	locks := append(denyWrites("app", 5000), denyWrites("web", 100)...)
	if n := filtersFor(t, locks, denyWrite("app", "secret"), denyWrite("web", "secret"), denyWrite("app", topicplan.UndoPrefix+"1")); n != 101 {
		t.Errorf("%d filters, want one for app, and 100 for web", n)
	}
}

func TestLocksOfManyWritersShareAFilterForEachTopic(t *testing.T) {
	var locks, staying []aclplan.ACL
	for n := range 200 {
		locks = append(locks, denyWrites(fmt.Sprint("writer", n), 30)...)
		staying = append(staying, denyWrite(fmt.Sprint("writer", n), "secret"))
	}
	if n := filtersFor(t, locks, denyWrite("guest", "t1"), append(staying, denyWrite("guest", "t0"))...); n != 229 {
		t.Errorf("%d filters, want 200 for t0, and one for each other topic", n)
	}
}

// A filter for one entry cannot remove another, however late it arrives.
func TestLocksThatKafkaRemovesQuicklyShareNoFilter(t *testing.T) {
	if n := filtersFor(t, denyWrites("app", 1000), denyWrite("app", "secret")); n != 1000 {
		t.Errorf("%d filters, want one for each lock", n)
	}
}

// filtersFor deletes some locks. The other entries must stay, although one of them appears only after hawser has listed the ACLs.
func filtersFor(t *testing.T, locks []aclplan.ACL, unlisted aclplan.ACL, listed ...aclplan.ACL) int64 {
	staying := append(slices.Clone(listed), unlisted)
	stub := stubtest.NewCluster(t, 1)
	stub.Authorize("ANONYMOUS")
	stub.Grant(slices.Concat(locks, staying)...)
	var filters atomic.Int64
	stub.Lie(func(resp kmsg.Response) {
		switch r := resp.(type) {
		case *kmsg.DeleteACLsResponse:
			filters.Add(int64(len(r.Results)))
		case *kmsg.DescribeACLsResponse:
			for i, one := range r.Resources {
				r.Resources[i].ACLs = slices.DeleteFunc(one.ACLs, func(a kmsg.DescribeACLsResponseResourceACL) bool {
					return one.ResourceName == unlisted.Resource && a.Principal == unlisted.Principal
				})
			}
		}
	})
	c := dial(t, source.Config{Bootstrap: stub.Bootstrap(), RequestTimeout: 10 * time.Second, MetadataAge: time.Minute})
	if err := c.DeleteACLs(t.Context(), locks); err != nil {
		t.Fatal(err)
	}
	if left := stub.ACLs(); !maps.Equal(aclplan.ACLSet(left, true), aclplan.ACLSet(staying, true)) {
		t.Errorf("these entries are left: %v", left)
	}
	return filters.Load()
}
