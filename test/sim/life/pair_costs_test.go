package life

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Kafka answers DescribeProducers with all producers of the last day, so a writer that asked in each round would cost more from hour to hour.
func TestSteadyCopyRarelyListsProducers(t *testing.T) {
	simulate(t, 0, func(w *world) {
		w.script("target start", "kafka create orders 1", "move --protect --yes", "each orders kafka write orders a=#", "pass 40s")
		before := w.target.Load().Requests(int16(kmsg.DescribeProducers))
		w.do("pass 1m")
		if n := w.target.Load().Requests(int16(kmsg.DescribeProducers)) - before; n > 10 {
			w.fail("60 appends have listed the producers %d times", n)
		}
	})
}
