package writer

import (
	"context"
	"math"
	"time"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/local/logins"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/quota"
)

// dial reaches a partition of the target in the waves of a call. It may be called once. refresh makes it ask for the leader again.
type dial func(login logins.Login, target meta.PushTarget, partition int32, refresh bool) (source.Partition, error)

// inWaves calls do for all partitions at once, so that they share their round trips, and returns its results. Those that come first get memory
// first.
func inWaves[P, V any](ctx context.Context, l *Leader, parts []P, waves source.Waves, do func(P, dial) V) []V {
	values := make([]V, len(parts))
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

// workInWaves runs rounds that have begun.
func (l *Leader) workInWaves(ctx context.Context, rounds []*round, waves source.Waves) {
	waves.Seated = func(i int, lane *source.Contact) { rounds[i].report.noteSeated(lane) }
	waves.Landed = func(i int, end kafka.Offset) {
		if stored.MethodOf(rounds[i].rec).KeepsOffsets() { // otherwise, the offset says nothing about this cluster's log
			rounds[i].report.noteLandedTo(end)
		}
	}
	inWaves(ctx, l, rounds, waves, func(r *round, open dial) struct{} {
		r.work(open)
		return struct{}{}
	})
}

// pauseMax limits the wait after one fetch. The next ones wait for the rest.
const pauseMax = 5 * time.Second

// roundWaves returns waves whose partitions get source.ErrNoTurn if they still wait for memory at a time. They fetch up to rate bytes per second,
// if that is above 0.
func (l *Leader) roundWaves(ctx context.Context, until time.Time, rate int64) source.Waves {
	waves := source.Waves{Over: func() bool { return l.Broker.Now().After(until) }}
	if rate <= 0 {
		return waves
	}
	waves.FetchMax = int(min(rate, math.MaxInt32))
	waves.Fetched = func(bytes int) {
		burst := quota.Windows{Count: 1, Size: time.Second}
		l.mu.Lock()
		now := l.Broker.Now()
		l.fetched.Take(burst, float64(rate), float64(bytes), now)
		debt := l.fetched.Wait(burst, float64(rate), now)
		l.mu.Unlock()
		backoff.Sleep(ctx, min(debt, pauseMax))
	}
	return waves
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
