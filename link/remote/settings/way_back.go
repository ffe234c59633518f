package settings

import (
	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/meta"
)

// The configs that make a failback cheaper. They are read from the record, because each broker needs them, also while the link does not run.

// OffsetGapMax returns the largest gap that a failover leaves. It is above OffsetGap if gaps are sized for each partition.
func OffsetGapMax(link *meta.Link) int64 {
	least := OffsetGap(link)
	if least == 0 {
		return 0
	}
	return max(least, reader{v: config.Link.Values(link.Configs)}.number("failover.offset.gap.max", 0))
}

// CompactionHold returns failover.compaction.hold.ms and failover.compaction.hold.bytes.
func CompactionHold(link *meta.Link) (ms, bytes int64) {
	r := reader{v: config.Link.Values(link.Configs)}
	return r.number("failover.compaction.hold.ms", 0), r.number("failover.compaction.hold.bytes", 0)
}

// Fills returns push.fillers.enable.
func Fills(link *meta.Link) bool { return config.Link.Values(link.Configs).Bool("push.fillers.enable") }
