package writer

import (
	"context"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/remote/errcode"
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
			err = ours(ctx, log, m.Next, log.Offsets().LastStable).Batches(func(b batch.Batch) (bool, error) {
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
