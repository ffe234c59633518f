package txn

import (
	"context"
	"errors"
	"time"

	"github.com/hawserio/hawser/internal/backoff"
)

// graceAfterOutage is how long a producer has to end its transaction, if that has timed out while this broker could store nothing. An abort
// would fence it, which ends most applications. Kafka cannot abort during such an outage either.
const graceAfterOutage = 30 * time.Second

// arm sets the timer that aborts the ongoing transaction. The entry's lock is held.
func (c *Coordinator) arm(e *entry) {
	at := time.UnixMilli(e.t.startMs).Add(time.Duration(e.t.timeoutMs) * time.Millisecond)
	wait := max(time.Until(at), 0)
	e.hindered = false
	if e.timer != nil {
		e.timer.Reset(wait)
		return
	}
	e.timer = time.AfterFunc(wait, func() { c.timedOut(e) })
}

func (e *entry) disarm() {
	if e.timer != nil {
		e.timer.Stop()
	}
}

// timedOut aborts a transaction that has lasted longer than its producer allowed, and fences the producer.
func (c *Coordinator) timedOut(e *entry) {
	e.Lock()
	defer e.Unlock()
	now := time.Now().UnixMilli()
	if e.Gone || e.t.state != Ongoing {
		return
	}
	if now < e.t.startMs+int64(e.t.timeoutMs) {
		c.arm(e)
		return
	}
	switch {
	case c.env.Stalled != nil && c.env.Stalled(), c.env.Alive != nil && !c.env.Alive():
		e.hindered = true
		e.timer.Reset(retryMax)
		return
	case e.hindered:
		e.hindered = false
		e.timer.Reset(graceAfterOutage)
		return
	}
	c.log.Info("aborted a transaction that timed out", "transactional_id", e.ID, "producer", e.t.producer, "epoch", e.t.epoch)
	next := e.t.fence(now)
	if err := c.write(e.shard.Life, e, &next); err != nil {
		c.log.Error("cannot abort a transaction that timed out", "transactional_id", e.ID, "error", err)
		e.timer.Reset(retryMax)
		return
	}
	c.finish(e)
}

// expireRegularly starts the check for expired IDs, once.
func (c *Coordinator) expireRegularly() {
	if c.config().IDExpiration > 0 {
		c.expiring.Do(func() { c.work.Go(c.expireForEver) })
	}
}

func (c *Coordinator) expireForEver() {
	for range backoff.Ticks(c.table.Life, min(expireEvery, max(c.config().IDExpiration/2, time.Second))) {
		c.expire(time.Now())
	}
}

// expire forgets ids that have had no transaction for transactional.id.expiration.ms.
func (c *Coordinator) expire(now time.Time) {
	for _, e := range c.table.All() {
		e.Lock()
		if e.Gone {
			e.Unlock()
			continue
		}
		idle := now.Sub(time.UnixMilli(e.t.updatedMs))
		if e.t.state != Ongoing && !e.t.state.preparing() && e.t.state != Dead && idle >= c.config().IDExpiration {
			if err := c.write(e.shard.Life, e, nil); err != nil && !errors.Is(err, context.Canceled) {
				c.log.Error("cannot delete an expired transactional id", "transactional_id", e.ID, "error", err)
			}
		}
		c.leave(e)
	}
}
