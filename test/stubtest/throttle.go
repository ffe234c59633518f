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
//
// request_percentage limits the time of a broker's threads. Here, each request takes 1 ms of it, so a quota of 1 allows 10 requests per second. As in
// Kafka, it throttles nearly all kinds of request, for at most one window, and a response has the longer of the two times.

const readRate, writeRate, requestRate = "consumer_byte_rate", "producer_byte_rate", "request_percentage"

// requestCost is 1 ms in percent of a second.
const requestCost = 0.1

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

// charge counts an amount, and returns the throttle time.
func (c *connection) charge(name string, amount float64) time.Duration {
	limit := c.limit(name)
	if limit == 0 {
		return 0
	}
	key := rateKey{c.user, name}
	rate := cmp.Or(c.broker.rates[key], &quota.Rate{})
	c.broker.rates[key] = rate
	now := time.Now()
	rate.Record(quotaWindows, amount, now)
	measured, over := rate.Measure(quotaWindows, now)
	return quota.Throttle(measured, limit, over)
}

// throttle counts a request that was carried out, and puts its throttle time into the response.
func (c *connection) throttle(req kmsg.Request, resp kmsg.Response) {
	throttled, can := resp.(kmsg.SetThrottleResponse)
	if !can { // as for logins and markers
		return
	}
	wait := min(c.charge(requestRate, requestCost), quotaWindows.Size)
	switch req := req.(type) {
	case *kmsg.ProduceRequest:
		wait = max(wait, c.charge(writeRate, producedBytes(req)))
	case *kmsg.FetchRequest:
		wait = c.throttleFetch(resp.(*kmsg.FetchResponse), wait)
	}
	if wait > 0 {
		throttled.SetThrottle(int32(wait.Milliseconds()))
		c.mutedUntil = time.Now().Add(wait)
	}
}

func producedBytes(req *kmsg.ProduceRequest) (bytes float64) {
	for _, t := range req.Topics {
		for _, p := range t.Partitions {
			bytes += float64(len(p.Records))
		}
	}
	return bytes
}

func (c *connection) fetchWithQuota(req *kmsg.FetchRequest, resp *kmsg.FetchResponse) {
	if limit := c.limit(readRate); limit > 0 { // a larger response could never pass
		req.MaxBytes = int32(min(float64(req.MaxBytes), limit*float64(quotaWindows.Count-1)))
	}
	c.fetch(req, resp)
}

// throttleFetch returns the time of both quotas. Either one empties the response.
func (c *connection) throttleFetch(resp *kmsg.FetchResponse, forRequests time.Duration) time.Duration {
	bytes := 0.0
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			bytes += float64(len(p.RecordBatches))
		}
	}
	wait := max(forRequests, c.charge(readRate, bytes))
	if wait > 0 {
		c.charge(readRate, -bytes)
		resp.Topics = nil
		for i := range c.session {
			c.session[i].said = false
		}
	}
	return wait
}
