package partition

import (
	"context"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/meta"
)

// AwaitProduced waits until the records that were produced before the call are visible, a sync fails, or ctx ends. With acks=1, their
// producer already has its response, and must not see an end offset below its own records. Partitions can be nil.
func AwaitProduced(ctx context.Context, list ...*Partition) {
	// All ends are read first. Otherwise, each partition would wait for one more sync or upload.
	ends := map[*Partition]kafka.Offset{}
	for _, p := range list {
		if p == nil {
			continue
		}
		if o := p.Offsets(); o.Role == meta.RoleOpen && o.HighWatermark < o.LogEnd {
			ends[p] = o.LogEnd
		}
	}
	for p, end := range ends {
		_ = p.WaitSynced(ctx, end) // without it, the visible part counts
	}
}
