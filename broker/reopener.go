package broker

import (
	"context"
	"errors"
	"time"

	"github.com/hawserio/hawser/internal/backoff"
)

// How often the broker tries again to open partitions that failed because of missing space, at first and later.
const (
	reopenFirst = time.Second
	reopenLast  = 30 * time.Second
)

// openReopener opens partitions that failed at the start because the disk was full or the process had too few file descriptors. When
// there is room again, they come back online, with the groups and transactional ids on them.
func (b *Broker) openReopener(context.Context) error {
	b.background(func(ctx context.Context) {
		pause := backoff.Pause{First: reopenFirst, Last: reopenLast}
		for pause.Wait(ctx) {
			if lacking := b.owner.Lacking(); len(lacking) > 0 {
				b.topics.Reopen(lacking)
				b.retryCoordinators(ctx)
			} else {
				pause.Reset()
			}
		}
	})
	return nil
}

// retryCoordinators makes the coordinators load what they could not load at the start.
func (b *Broker) retryCoordinators(ctx context.Context) {
	err := errors.Join(b.groups.Retry(ctx), b.txns.Retry(ctx), b.shares.Store.Retry(ctx))
	// As after the first load, producer ids that only these logs contain must not be assigned again (rule P3).
	err = errors.Join(err, b.raiseProducerIDs(ctx))
	if err != nil && ctx.Err() == nil {
		b.log.Error("cannot load the coordinator topics. hawser tries again later", "error", err)
	}
}
