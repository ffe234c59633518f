package writer

import (
	"sync"

	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/remote/undo"
)

// fillersKept limits the cache. The size of a full batch depends only on the target's max.message.bytes.
const fillersKept = 16

// fillerKind is all that batches of fillers differ in, apart from their headers.
type fillerKind struct {
	records int
	marked  bool // as undo.Filler does
}

// fillerCache has full batches of fillers. To compress one takes as long as Kafka needs to append it.
type fillerCache struct {
	mu      sync.Mutex
	batches map[fillerKind]batch.Batch
}

// get returns a batch with a timestamp, which the caller owns. keep says that others will need the same kind.
func (c *fillerCache) get(kind fillerKind, ms int64, keep bool) (batch.Batch, error) {
	build := batch.Filler
	if kind.marked {
		build = undo.Filler
	}
	if !keep {
		return build(kind.records, ms)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.batches[kind] == nil {
		b, err := build(kind.records, 0)
		if err != nil {
			return nil, err
		}
		if c.batches == nil || len(c.batches) >= fillersKept {
			c.batches = map[fillerKind]batch.Batch{}
		}
		c.batches[kind] = b
	}
	return c.batches[kind].Shifted(ms), nil
}
