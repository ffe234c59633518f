package verify

import (
	"context"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/compare"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// Pushed compares the records of a pushed partition with the target's. connected gets its connection to the target.
type Pushed func(ctx context.Context, id kafka.PartitionID, connected func(*source.Contact)) (compare.Verified, error)

// Pair compares the records of a partition on the live Kafka with the standby's. show gets the progress.
type Pair func(ctx context.Context, id kafka.PartitionID, show func(compare.Verified)) (compare.Verified, error)

// ComparesKafkas reports whether a mirror topic is verified on both Kafkas of a pair. Between a failover and the reversal, there is no standby, so
// each link then compares hawser's copy with its own Kafka. A move reads both Kafkas if hawser has freed records. rec can be nil.
func ComparesKafkas(img *meta.Image, rec *meta.Mirror) bool {
	if rec == nil || !stored.NewMirror(rec, nil).State.Follows() {
		return false
	}
	return stored.IsPair(img.Links[rec.Link]) || stored.HasFreed(img, rec.Topic)
}

func (compareRecords Pushed) run(ctx context.Context, id kafka.PartitionID, connected func(*source.Contact)) Part {
	found, err := compareRecords(ctx, id, connected)
	return pushedPart(id.Partition, found, found.Difference("target"), err)
}

func (compareKafkas Pair) run(ctx context.Context, id kafka.PartitionID, tell func(progress)) Part {
	found, err := compareKafkas(ctx, id, func(sofar compare.Verified) {
		part := pushedPart(id.Partition, sofar, compare.Difference{}, nil)
		part.Verdict = Incomplete
		tell(progress{Part: part})
	})
	return pushedPart(id.Partition, found, found.DifferenceBetween("the live Kafka", "the standby"), err)
}

// pushedPart returns the result for a partition. A pushed copy never has the same bytes, so it is EQUIVALENT at best.
func pushedPart(partition int32, found compare.Verified, difference compare.Difference, err error) Part {
	out := newPart(partition)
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
		out.Verdict, out.Differences, out.First = Different, 1, []compare.Difference{difference}
	}
	return out
}
