package verify

import (
	"context"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/compare"
	"github.com/hawserio/hawser/meta"
)

// Pushed compares the records of a pushed partition with the target's. connected gets its connection to the target.
type Pushed func(ctx context.Context, id kafka.PartitionID, connected func(*source.Contact)) (compare.Verified, error)

// run returns the result for a partition. A pushed copy never has the same bytes, so it is EQUIVALENT at best.
func (compareRecords Pushed) run(ctx context.Context, id kafka.PartitionID, connected func(*source.Contact)) Part {
	out := newPart(id.Partition)
	found, err := compareRecords(ctx, id, connected)
	if err != nil {
		out.Error = err.Error()
		return out
	}
	offsets := func(r compare.Range) meta.OffsetRange { return meta.OffsetRange{From: r.From, To: r.To} }
	out.From, out.To, out.At, out.Start = found.HereRead.From, found.HereRead.To, min(found.Ours, found.HereRead.To), found.Here.From
	out.Uncompared = append(outside(compare.Source, offsets(found.There), offsets(found.ThereRead)),
		outside(compare.Mirror, offsets(found.Here), offsets(found.HereRead))...)
	out.Verdict, out.Records, out.Explained = Equivalent, found.Records, found.Accepted
	if found.Mismatch != 0 {
		out.Verdict, out.Differences, out.First = Different, 1, []compare.Difference{found.Difference("target")}
	}
	return out
}
