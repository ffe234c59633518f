package standing

import (
	"context"
	"time"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/state/stored"
)

// A committed transaction reaches the standby only after the next cut. So while the source's transaction log grows, quick cuts come between the
// regular ones. They have no groups, and go straight to the writers.

const (
	// quickEvery is the shortest time between the beginnings of two cuts. The rest between them is at least quickRestFactor times as long as a cut.
	quickEvery      = 250 * time.Millisecond
	quickRestFactor = 2
)

// cutQuickly returns at the time of the next regular cut. The last cut has taken some time, and logged is loggedTransactions from before it.
func (c *Cutter) cutQuickly(ctx context.Context, until time.Time, took time.Duration, logged kafka.Offset) {
	for logged > 0 {
		rest := max(quickEvery-took, quickRestFactor*took)
		leavesRest := c.Broker.Now().Add(rest + took + rest/2).Before(until)
		if !leavesRest || !backoff.Sleep(ctx, rest) {
			break
		}
		took = 0
		now := c.loggedTransactions(ctx)
		if now == logged {
			continue
		}
		logged = now
		var made *Cut
		made, took = c.cut(ctx, false)
		if made != nil {
			c.Pass(ctx, made)
		}
	}
	backoff.Sleep(ctx, until.Sub(c.Broker.Now()))
}

// loggedTransactions returns a number that grows with the copy of the source's transaction log. It is 0 if there is none.
func (c *Cutter) loggedTransactions(ctx context.Context) (sum kafka.Offset) {
	img := c.Broker.Metadata.Image()
	link := stored.MoveOver(img, c.Target)
	if link == nil {
		return 0
	}
	log, has := stored.Hidden(img, stored.Transactions, link.ID)
	if !has {
		return 0
	}
	ctx, cancel := context.WithTimeout(ctx, quickEvery)
	defer cancel()
	states, _ := leaders.States(ctx, c.Broker, leaders.Of(log)) // a missing partition causes one cut too many, or leaves the work to a regular one
	for _, state := range states[log.Topic.ID] {
		sum += state.Synced
	}
	return sum
}
