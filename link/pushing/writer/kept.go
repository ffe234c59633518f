package writer

import (
	"context"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/state/compare"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// After a failover, one Kafka can keep records where the other one has markers. The comparisons of a continued topic accept those (rule F31).

// keptRecords has their ranges in one partition.
type keptRecords struct{ ours, theirs []meta.KeptRange }

func keptIn(onlyOurs, onlyTheirs []meta.KeptRange, partition int32) keptRecords {
	return keptRecords{stored.KeptIn(onlyOurs, partition), stored.KeptIn(onlyTheirs, partition)}
}

// explains is for compare.Visible.Accept. Two different records at one offset are never explained.
func (k keptRecords) explains(kind compare.Mismatch, at kafka.Offset) bool {
	return kind == compare.OnlyOurs && stored.IsKept(k.ours, at) || kind == compare.OnlyTheirs && stored.IsKept(k.theirs, at)
}

// AbortedQuery returns the first offset of the transactions that the failover of a partition has aborted, or else where it has stopped. The source
// may have committed those. It is NoOffset if the partition cannot be read.
var AbortedQuery = leaders.Query[*Leader, leaders.None, kafka.Offset]{Name: "push.aborted",
	Here: func(ctx context.Context, _ *Leader, led []leaders.Led, _ leaders.None) ([]kafka.Offset, error) {
		return leaders.Each(led, func(part leaders.Led) kafka.Offset {
			l, err := logOf(part.MirrorPartition)
			if err != nil || l.Entry().Stop == nil {
				return kafka.NoOffset
			}
			s := surveyor{ctx: ctx, log: l}
			s.found.Start, s.found.Stop = l.Offsets().BufferStart(), l.Entry().Stop.Offset
			first, err := s.firstAborted()
			if err != nil {
				return kafka.NoOffset
			}
			return first
		}), nil
	}}
