package stubtest

import (
	"cmp"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/quota"
)

// The byte rates of users work as in Kafka, but count only the bytes of records. Each broker measures them by itself, for all connections of a user.
// A response that exceeds the rate says how long to wait, and the broker ignores its connection for that long. A throttled write is stored. A
// throttled fetch has no partitions, and does not count.

const readRate, writeRate = "consumer_byte_rate", "producer_byte_rate"

var quotaWindows = quota.Windows{Count: 11, Size: time.Second}

type rateKey struct{ user, quota string }

// Exempt turns the quotas off on one broker, or on again. It stands for a broker whose share of the traffic stays below them.
func (b *Broker) Exempt(is bool) { b.cluster.change(func() { b.exempt = is }) }

// limit returns the quota of the connection's user in bytes per second, or 0.
func (c *connection) limit(name string) float64 {
	if c.broker.exempt {
		return 0
	}
	return cmp.Or(c.quotas[aclplan.QuotaEntity{User: c.user}][name], c.quotas[aclplan.QuotaEntity{User: quota.Default}][name])
}

// charge counts bytes, and returns the throttle time in milliseconds.
func (c *connection) charge(name string, bytes int) int32 {
	limit := c.limit(name)
	if limit == 0 {
		return 0
	}
	key := rateKey{c.user, name}
	rate := cmp.Or(c.broker.rates[key], &quota.Rate{})
	c.broker.rates[key] = rate
	now := time.Now()
	rate.Record(quotaWindows, float64(bytes), now)
	measured, over := rate.Measure(quotaWindows, now)
	wait := quota.Throttle(measured, limit, over)
	if wait > 0 && name == readRate {
		rate.Record(quotaWindows, -float64(bytes), now)
	}
	c.mutedUntil = now.Add(wait)
	return int32(wait.Milliseconds())
}

func (c *connection) produceWithQuota(req *kmsg.ProduceRequest, resp *kmsg.ProduceResponse) {
	c.produce(req, resp)
	bytes := 0
	for _, t := range req.Topics {
		for _, p := range t.Partitions {
			bytes += len(p.Records)
		}
	}
	resp.ThrottleMillis = c.charge(writeRate, bytes)
}

func (c *connection) fetchWithQuota(req *kmsg.FetchRequest, resp *kmsg.FetchResponse) {
	if limit := c.limit(readRate); limit > 0 { // a larger response could never pass
		req.MaxBytes = int32(min(float64(req.MaxBytes), limit*float64(quotaWindows.Count-1)))
	}
	c.fetch(req, resp)
	bytes := 0
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			bytes += len(p.RecordBatches)
		}
	}
	if ms := c.charge(readRate, bytes); ms > 0 {
		resp.ThrottleMillis = ms
		resp.Topics = nil
		for i := range c.session {
			c.session[i].said = false
		}
	}
}
