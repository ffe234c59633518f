package writer

import (
	"context"
	"fmt"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/state/mirror"
)

// Measured is how far a partition was searched for large records.
type Measured struct {
	Next    kafka.Offset
	Largest int // in bytes, of the batches above the limit that cannot be split
	Done    bool
}

type LargestAsked struct {
	Limit  int
	Before map[int32]Measured
}

// LargestQuery searches for batches that cannot be split.
var LargestQuery = leaders.Query[*Leader, LargestAsked, Measured]{Name: "push.largest",
	Here: func(ctx context.Context, l *Leader, led []leaders.Led, in LargestAsked) ([]Measured, error) {
		until, list := l.Broker.Now().Add(RoundTime), make([]Measured, len(led))
		for i, part := range led {
			m := &list[i]
			*m = in.Before[part.ID.Partition]
			if m.Done || l.Broker.Now().After(until) {
				continue
			}
			log, err := logOf(part.MirrorPartition)
			if err != nil {
				return nil, errcode.Local(err)
			}
			m.Done = true
			err = ours(ctx, log, max(m.Next, log.Offsets().FreedTo), log.Offsets().LastStable).Batches(func(b batch.Batch) (bool, error) {
				runs, err := b.Runs(0, in.Limit, plainMax)
				for _, run := range runs {
					if len(run) > in.Limit {
						m.Largest = max(m.Largest, len(run))
					}
				}
				m.Next, m.Done = b.NextOffset(), !l.Broker.Now().After(until)
				return m.Done, err
			})
			if err != nil {
				return nil, err
			}
		}
		return list, nil
	}}

// checkSizes returns an error for a batch that the target would refuse. Kafka checks sizes only when it appends, so a topic keeps its large records
// after its limit was lowered. The coordinator sees the size in the progress, and raises the limit for the copy.
func (r *round) checkSizes(list ...batch.Batch) error {
	for _, b := range list {
		if len(b) > r.rec.Target.BatchMax {
			r.Oversized = len(b)
			return errcode.New(mirror.LagNotZero, fmt.Sprintf("the record at offset %d needs a max.message.bytes and segment.bytes of %d, which "+
				"hawser sets for the copy. If this message persists, allow that on the other cluster", b.LastOffset(), len(b)))
		}
	}
	return nil
}
