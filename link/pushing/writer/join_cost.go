package writer

import (
	"math"
	"math/bits"
	"sync"
	"time"

	"github.com/hawserio/hawser/kafka/batch"
)

const (
	// A trial joins about trialBytes. The fastest of trialRuns counts, because other work interrupts it.
	trialBytes, trialRuns = 16 << 10, 3
	trialEvery            = 10 * time.Minute
	// usualCost is the factor for what the fastest trial leaves out: large buffers, and the garbage collector.
	usualCost = 1.4
	// byteNanosLeast is below what any codec needs for a compressed byte. A coarse clock measures nothing.
	byteNanosLeast = 10
)

// joinCosts has the CPU times for joining the batches of one topic.
type joinCosts struct {
	mu       sync.Mutex // held during a trial
	measured map[batchKind]joinCost
}

// batchKind has the order of a batch's size, because a small one costs more for each byte.
type batchKind struct {
	codec batch.Codec
	order int
}

type joinCost struct {
	byteNanos float64
	at        time.Time
}

// of returns what it costs to join the first batch of a list with the others, and to compare it afterwards.
func (c *joinCosts) of(list []batch.Batch, now func() time.Time) (time.Duration, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	kind := batchKind{list[0].Codec(), bits.Len(uint(len(list[0]))) / 2}
	cost, known := c.measured[kind]
	if !known || now().Sub(cost.at) > trialEvery {
		nanos, err := tryJoin(list, now)
		if err != nil {
			return 0, err
		}
		if c.measured == nil {
			c.measured = map[batchKind]joinCost{}
		}
		cost = joinCost{nanos, now()}
		c.measured[kind] = cost
	}
	return time.Duration(cost.byteNanos * float64(len(list[0]))), nil
}

func tryJoin(list []batch.Batch, now func() time.Time) (byteNanos float64, _ error) {
	list = list[:adjoining(list, func(batch.Batch) int { return trialBytes })]
	byteNanos = math.Inf(1)
	for range trialRuns {
		began := now()
		joined, n, err := joinFirst(list)
		if err != nil {
			return 0, err
		}
		size := -len(joined)
		for _, b := range append(list[:n:n], joined) { // as the comparison does
			for _, err := range b.Records(plainMax) {
				if err != nil {
					return 0, err
				}
			}
			size += len(b)
		}
		byteNanos = min(byteNanos, float64(now().Sub(began))/float64(size))
	}
	return max(byteNanos*usualCost, byteNanosLeast), nil
}
