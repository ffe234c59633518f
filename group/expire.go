package group

import (
	"cmp"
	"time"

	"github.com/hawserio/hawser/coordinator"
	"github.com/hawserio/hawser/group/rebalance"
	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
)

// expireEvery is the default of offsets.retention.check.interval.ms.
const expireEvery = 10 * time.Minute

// expireRegularly starts the check for expired offsets, once.
func (c *Coordinator) expireRegularly() {
	if c.config().OffsetsRetention > 0 {
		c.expiring.Do(func() { c.work.Go(c.expireForEver) })
	}
}

func (c *Coordinator) expireForEver() {
	for range backoff.Ticks(c.table.Life, min(cmp.Or(c.config().OffsetsCheck, expireEvery), max(c.config().OffsetsRetention/2, time.Second))) {
		c.expire(time.Now())
	}
}

// expire deletes offsets that are older than offsets.retention.minutes (KIP-211), and groups that are then empty.
func (c *Coordinator) expire(now time.Time) {
	for _, g := range c.table.All() {
		g.Lock()
		if records := c.expired(g, now); !g.Gone && len(records) > 0 {
			if err := c.write(g.shard.Life, g, coordinator.Producer{}, records); err != nil {
				c.log.Error("expire offsets", "group", g.ID, "error", err)
			}
		}
		c.leave(g)
	}
}

// expired returns the tombstones of expired offsets, and the records of offsets that must be written again because the source still
// has them. A group with members keeps the offsets of its topics, and during a rebalance all offsets. Without members, the time
// counts from when it became empty.
func (c *Coordinator) expired(g *group, now time.Time) []batch.Record {
	var since time.Time // the time counts from here if it is later than the commit
	switch state := g.core.State(); {
	case g.kind() == KindShare:
		return nil // its state is elsewhere, and does not expire
	case g.protocolType() == "", g.consumer != nil:
	case state == rebalance.Empty:
		since = g.core.Since()
	case state == rebalance.Stable && g.core.ProtocolType() == consumerProtocol:
	default:
		return nil
	}
	subscribed := g.subscription()
	var records []batch.Record
	kept := 0
	for topic, partitions := range g.offsets {
		unsynced := c.env.Unsynced != nil && c.env.Unsynced(g.ID, topic)
		for p, found := range partitions {
			if unsynced { // their retention begins when that ends, as by a failover
				found.seen = now.UnixMilli()
				partitions[p] = found
			}
			tp := kafka.TopicPartition{Topic: topic, Partition: p}
			if subscribed.has(topic) || g.undecided(tp) || !c.outlived(found, since, now) {
				kept++
				if c.unstored(found) && !g.undecided(tp) {
					found.at = found.seen
					records = append(records, offsetRecord(g.ID, tp, found))
				}
				continue
			}
			records = append(records, offsetTombstone(g.ID, tp))
		}
	}
	if kept == 0 && g.idle() && len(g.pending) == 0 {
		records = append(records, g.metadataTombstones()...)
	}
	return records
}

// seenStored is how much older a stored time can be than the last offset sync, as a part of offsets.retention.minutes. After a
// restart, an offset can expire earlier by this time.
const seenStored = 16

// unstored reports whether an offset must be written again, with the time of its last sync.
func (c *Coordinator) unstored(found commit) bool {
	return found.expires < 0 && time.Duration(found.seen-found.at)*time.Millisecond >= c.config().OffsetsRetention/seenStored
}

func (c *Coordinator) outlived(found commit, since, now time.Time) bool {
	if found.expires >= 0 {
		return now.UnixMilli() >= found.expires
	}
	if at := time.UnixMilli(max(found.at, found.seen)); since.Before(at) {
		since = at
	}
	return now.Sub(since) >= c.config().OffsetsRetention
}
