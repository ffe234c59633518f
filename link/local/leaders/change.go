package leaders

import (
	"context"

	"github.com/hawserio/hawser/internal/parallel"
	"github.com/hawserio/hawser/link/local"
)

// Change calls do, which changes the other cluster, unless this broker has been replaced.
func Change(ctx context.Context, b *local.Broker, do func() error) error {
	if b.Cluster != nil {
		if err := CheckAlive(b.Cluster); err != nil {
			return err
		}
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	return do()
}

// AtOnce calls do with each number below n, for at most limit of them at a time.
func AtOnce(b *local.Broker, n, limit int, do func(int)) {
	if b.InOrder {
		limit = 1
	}
	parallel.Do(limit, make([]None, n), func(i int, _ None) { do(i) })
}
