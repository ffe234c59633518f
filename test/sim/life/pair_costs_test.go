package life

import (
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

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
