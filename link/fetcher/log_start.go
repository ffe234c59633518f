package fetcher

import (
	"errors"
	"fmt"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/partition"
)

// startsAtOnce limits how many partitions move their log starts at the same time.
const startsAtOnce = 64

// follow moves the log start of the mirror to that of the source, at most to the mirror's high watermark. It tries again after the high
// watermark has moved. It reports whether the partition can be fetched.
func (q *part) follow(o partition.Offsets, cfg *Config) bool {
	if q.moving != nil {
		select {
		case err := <-q.moving:
			if q.moving = nil; errors.Is(err, partition.ErrStale) {
				q.followed = -1 // the generation changed while the move waited
			} else if q.targetFailed(err, fmt.Sprint("move the log start to ", q.followedTo)) {
				q.followed = -1
				return false
			}
		default:
			return true
		}
	}
	if cfg.KeepHoles || q.unproven.Load() || q.start <= o.LogStart || o.HighWatermark <= o.LogStart {
		return true
	}
	if q.start > kafka.Offset(q.confirmed.Load()) {
		q.confirm()
	}
	start := min(q.start, kafka.Offset(q.confirmed.Load()))
	if start <= o.LogStart || q.followed == o.HighWatermark && q.followedTo == start {
		return true
	}
	q.followed, q.followedTo = o.HighWatermark, start
	result := make(chan error, 1)
	q.moving = result
	q.pool.wg.Go(func() { result <- q.moveStart(o.Generation, start) })
	return true
}

// moveStart runs beside the loop, because it waits for a sync or an upload. Retention on the source can move thousands of log starts at
// once, and the loop would fetch nothing for minutes.
func (q *part) moveStart(generation int64, start kafka.Offset) error {
	select {
	case q.pool.starts <- struct{}{}:
		defer func() { <-q.pool.starts }()
	case <-q.ctx.Done():
		return nil
	}
	q.starting.Lock()
	defer q.starting.Unlock()
	if q.ctx.Err() != nil {
		return nil
	}
	return q.Target.FollowLogStart(q.ctx, generation, start)
}

// confirm asks the source for its log start over another connection, beside the loop. A single response never makes a mirror delete records.
func (q *part) confirm() {
	if !q.confirming.CompareAndSwap(false, true) {
		return
	}
	claimed := q.start
	q.pool.wg.Go(func() {
		defer q.confirming.Store(false)
		select {
		case q.pool.repair <- struct{}{}:
		case <-q.ctx.Done():
			return
		}
		start, err := q.pool.src.ListOffset(q.ctx, q.Source, -2)
		<-q.pool.repair
		if err == nil && start > kafka.Offset(q.confirmed.Load()) {
			q.confirmed.Store(int64(start))
		}
		if err != nil || start < claimed {
			select { // ask again, but not with each fetch
			case <-time.After(confirmWait):
			case <-q.ctx.Done():
			}
		}
	})
}
