package writer

import (
	"context"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/remote/logins"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/meta"
)

// dial reaches a partition of the target in the waves of a call. It may be called once. refresh makes it ask for the leader again.
type dial func(login logins.Login, target meta.PushTarget, partition int32, refresh bool) (source.Partition, error)

// inWaves calls do for all partitions at once, so that they share their round trips, and returns its results. Those that come first get memory
// first. After until, the others get source.ErrNoTurn, unless that is zero.
func inWaves[P, V any](ctx context.Context, l *Leader, parts []P, until time.Time, do func(P, dial) V) []V {
	values, waves := make([]V, len(parts)), source.Waves{InOrder: l.Broker.InOrder}
	if !until.IsZero() {
		waves.Over = func() bool { return l.Broker.Now().After(until) }
	}
	waves.Run(ctx, len(parts), func(i int, open source.Open) {
		values[i] = do(parts[i], func(login logins.Login, target meta.PushTarget, partition int32, refresh bool) (source.Partition, error) {
			cluster, err := l.Connect(login)
			if err != nil {
				return nil, err
			}
			return open(cluster, kafka.TopicPartition{Topic: target.Name, Partition: partition}, target.ID, refresh)
		})
	})
	return values
}

// rationed is a log whose pages count toward the memory of the waves.
type rationed struct {
	log
	remote source.Partition
}

func (l rationed) Committed(from kafka.Offset, maxBytes int, room []byte) (batch.Batches, []kafka.Aborted, error) {
	share, err := l.remote.Share()
	if err != nil {
		return nil, nil, err
	}
	read, aborted, err := l.log.Committed(from, min(maxBytes, share), room)
	l.remote.Hold(cap(read))
	return read, aborted, err
}
