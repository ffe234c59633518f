package link

import (
	"context"
	"slices"
	"time"

	"github.com/hawserio/hawser/link/check/readiness"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/local/outage"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/stored"
)

// planRest is how many times as long as its last plan a check waits before the next one, because a plan reads logs.
const planRest = 100

// limitCheck finds the limits that a failover of a link would meet. Checks run one at a time.
type limitCheck struct {
	*runner
	next      time.Time
	unplanned string
}

func (c *limitCheck) run(ctx context.Context, here readiness.Here) readiness.Limits {
	mirrors := slices.DeleteFunc(stored.Mirrors(c.ls.env.Metadata.Image(), c.id), func(m stored.Mirror) bool {
		return !m.State.Steady() || m.State == mirror.Failed
	})
	switch begun := time.Now(); {
	case !here.Recovery.TransactionSync || len(here.Recovery.Transactional) == 0:
		c.unplanned = ""
	case !begun.Before(c.next):
		c.unplanned = c.rewinder.OverLimit(ctx, mirrors)
		c.next = time.Now().Add(planRest * time.Since(begun))
	}
	ctx, cancel := context.WithTimeout(ctx, hearMax)
	defer cancel()
	positions, _ := leaders.Positions(ctx, c.ls.broker, mirrors) // the next check has those that are missing
	return readiness.Limits{Unplanned: c.unplanned, Crowded: outage.Crowded(positions)}
}
