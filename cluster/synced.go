package cluster

import (
	"context"

	"github.com/hawserio/hawser/kafka"
)

// Log is a partition that can move to another broker.
type Log interface {
	WaitSynced(ctx context.Context, next kafka.Offset) error
	// Bounds returns the log start and the high watermark, exclusive.
	Bounds() (start, end kafka.Offset)
}

// WaitSynced returns when everything below next (exclusive) is durable, also if the partition has moved since. A response can wait behind
// others until then. After an error, its client would send again what the next leader already has.
func WaitSynced(ctx context.Context, log Log, next kafka.Offset) error {
	err := log.WaitSynced(ctx, next)
	if kafka.CodeOf(err) == kafka.NotLeaderForPartition {
		if _, synced := log.Bounds(); next <= synced {
			return nil
		}
	}
	return err
}
