package life

import (
	"fmt"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/internal/tier"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/test/stubtest"
)

// Kafka answers DescribeProducers with all producers of the last day, so a writer that asked in each round would cost more from hour to hour.
func TestSteadyCopyRarelyListsProducers(t *testing.T) {
	simulate(t, 0, func(w *world) {
		w.script("target start", "kafka create orders 1", "move --protect --yes", "each orders kafka write orders a=#", "pass 40s")
		var listings atomic.Int64
		w.target.Load().Observe(func(r stubtest.Request, _ kmsg.Response) {
			if asked, is := r.Request.(*kmsg.DescribeProducersRequest); is && asked.Topics[0].Topic == "orders" {
				listings.Add(1)
			}
		})
		w.do("pass 3m")
		if n := listings.Load(); n > 1 {
			w.fail("180 appends have listed the producers %d times", n)
		}
	})
}

// Kafka's controller compares each filter with every ACL. The undo has a lock for each writer too, which must not keep them from sharing a filter.
func TestFailoverWithManyLocksSendsFewFilters(t *testing.T) {
	for _, size := range []struct{ writers, topics int }{{250, 24}, {15, 400}} {
		t.Run(fmt.Sprintf("%d writers of %d topics", size.writers, size.topics), func(t *testing.T) {
			tier.Nightly(t, "it has 6,000 locks")
			simulate(t, 0, func(w *world) {
				standby := w.startTarget()
				for n := range size.writers {
					w.kafka.Grant(aclplan.ACL{ResourceType: "TOPIC", Resource: "*", PatternType: "LITERAL", Principal: fmt.Sprint("User:writer-", n),
						Host: "*", Operation: "WRITE", Permission: "ALLOW"})
				}
				w.script(fmt.Sprint("kafka create-many t ", size.topics), "move --protect --yes", "pass 30s", "kafka down", "pass 20s")
				var filters atomic.Int64
				standby.Observe(func(r stubtest.Request, _ kmsg.Response) {
					if deletion, is := r.Request.(*kmsg.DeleteACLsRequest); is {
						filters.Add(int64(len(deletion.Filters)))
					}
				})
				locks := len(standby.ACLs())
				w.shows("hawser link failover prod --yes", "FAILED OVER")
				locks -= len(standby.ACLs())
				t.Logf("%d filters have removed %d ACLs", filters.Load(), locks)
				if locks < size.writers*size.topics || filters.Load() > int64(locks/10) {
					t.Errorf("want at least %d locks to go, with a tenth as many filters", size.writers*size.topics)
				}
			})
		})
	}
}

// The times of its subtests show how the work of a pair grows with its topics, because the waits of the simulator take none.
func TestCostOfADrill(t *testing.T) {
	tier.Nightly(t, "it has 1,000 topics")
	for _, topics := range []int{100, 1000} {
		t.Run(fmt.Sprint(topics), func(t *testing.T) {
			simulate(t, 0, func(w *world) {
				w.script("target start", fmt.Sprint("kafka create-many logs ", topics), "move --protect --yes", "pass 40s")
				w.shows("hawser link failover prod --yes", "is live")
				w.do("pass 40s")
				w.shows("hawser link status prod", "PROTECTED")
			})
		})
	}
}
