package window

import (
	"context"
	"errors"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/stored"
)

// A link writes no checkpoints during an outage. If the source dies again just after the failback, the last ones have the positions from before
// the outage, and the present positions can be ahead of the output that has been mirrored. So a failback stores the positions that it leaves.

// returned is stored as a plan. Its topics have only groups and shares.
type returned struct {
	Topics map[kafka.TopicID]Topic `json:"returned"`
}

// StoreReturned stores the present positions on topics whose failback is about to end, and returns where LoadReturned finds them.
func (k *Keeper) StoreReturned(ctx context.Context, mirrors []stored.Mirror) (kafka.Offset, error) {
	topics, _, err := k.positions(ctx, mirrors)
	if err != nil {
		return 0, err
	}
	return k.StorePlan(ctx, returned{topics})
}

// LoadReturned reads what StoreReturned has stored. It returns no topics once the window has passed that time.
func (k *Keeper) LoadReturned(ctx context.Context, at kafka.Offset) (map[kafka.TopicID]Topic, error) {
	var r returned
	err := k.LoadPlan(ctx, at, &r)
	if kafka.CodeOf(err) == kafka.OffsetOutOfRange || errors.Is(err, ErrNoLog) {
		return nil, nil
	}
	return r.Topics, err
}
