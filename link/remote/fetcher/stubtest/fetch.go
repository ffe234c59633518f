package stubtest

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/kafka"
)

// sessionPart is a partition in a fetch session, with the values of its last response.
type sessionPart struct {
	topic string
	id    kafka.TopicID
	want  kmsg.FetchRequestTopicPartition
	said  bool
	high  kafka.Offset
	start kafka.Offset
}

// fetch responds like Kafka. In a session, it returns only changed partitions. It responds immediately if there is
// data, an error or a changed offset, and otherwise waits.
func (c *connection) fetch(req *kmsg.FetchRequest) kmsg.Response {
	b := c.broker
	b.mu.Lock()
	noSessions, throttle := b.noSessions, b.throttle
	if c.since != b.forgotten {
		c.since, c.id = b.forgotten, 0
	}
	b.mu.Unlock()
	resp := kmsg.NewPtrFetchResponse()
	resp.ThrottleMillis = int32(throttle.Milliseconds())
	if !c.open(req, noSessions) {
		resp.ErrorCode = int16(kafka.InvalidFetchSessionEpoch)
		if req.SessionID != c.id {
			resp.ErrorCode = int16(kafka.FetchSessionIDNotFound)
		}
		return resp
	}
	resp.SessionID = c.id
	deadline := time.NewTimer(time.Duration(req.MaxWaitMillis) * time.Millisecond)
	defer deadline.Stop()
	for expired := false; ; {
		b.cluster.mu.Lock()
		changed, closed := b.cluster.changed, b.cluster.closed
		answered := c.collect(req, resp, expired)
		b.cluster.mu.Unlock()
		if answered || expired || closed {
			return resp
		}
		select {
		case <-changed:
		case <-deadline.C:
			expired = true
		}
	}
}

// open updates the session from the request.
func (c *connection) open(req *kmsg.FetchRequest, noSessions bool) bool {
	switch {
	case req.SessionEpoch <= 0:
		c.parts, c.id, c.epoch = nil, 0, 0
		if req.SessionEpoch == 0 && !noSessions {
			c.id, c.epoch = 1+int32(time.Now().UnixNano()&0xffffff), 1
		}
	case c.id == 0 || req.SessionID != c.id || req.SessionEpoch != c.epoch:
		return false
	default:
		c.epoch++
	}
	cluster := c.broker.cluster
	cluster.mu.Lock()
	defer cluster.mu.Unlock()
	for _, t := range req.ForgottenTopics {
		for _, p := range t.Partitions {
			c.forget(t.Topic, t.TopicID, p)
		}
	}
	positions := c.positions()
	for _, t := range req.Topics {
		name := cluster.nameOf(t.Topic, t.TopicID)
		for _, p := range t.Partitions {
			if i, known := positions[sessionKey{name, t.TopicID, p.Partition}]; known {
				c.parts[i].want = p
				continue
			}
			c.parts = append(c.parts, sessionPart{topic: name, id: t.TopicID, want: p})
		}
	}
	for _, p := range c.parts {
		tp := kafka.TopicPartition{Topic: p.topic, Partition: p.want.Partition}
		cluster.fetches[tp] = append(cluster.fetches[tp], time.Now())
	}
	return true
}

// nameOf returns the name of a topic by its id, or the name itself in requests without ids.
func (c *Cluster) nameOf(name string, id kafka.TopicID) string {
	for known, t := range c.topics {
		if name == "" && !id.IsZero() && t.id == id {
			return known
		}
	}
	return name
}

type sessionKey struct {
	topic     string
	id        kafka.TopicID
	partition int32
}

// positions returns where each partition is in the session.
func (c *connection) positions() map[sessionKey]int {
	at := make(map[sessionKey]int, len(c.parts))
	for i, p := range c.parts {
		at[sessionKey{p.topic, p.id, p.want.Partition}] = i
	}
	return at
}

// forget goes by the id if the request has one, so that it also finds a deleted topic.
func (c *connection) forget(topic string, id kafka.TopicID, partition int32) {
	c.parts = slices.DeleteFunc(c.parts, func(p sessionPart) bool {
		return p.want.Partition == partition && p.id == id && (topic == "" || p.topic == topic)
	})
}

// collect fills a response, and reports whether it must be sent immediately. It needs the lock of the cluster.
func (c *connection) collect(req *kmsg.FetchRequest, resp *kmsg.FetchResponse, final bool) bool {
	resp.Topics = resp.Topics[:0]
	left, urgent := int(req.MaxBytes), false
	var moved, kept []sessionPart
	for _, p := range c.parts {
		out := c.read(req, &p, left, left == int(req.MaxBytes))
		urgent = urgent || len(out.RecordBatches) > 0 || out.ErrorCode != 0 || out.DivergingEpoch.EndOffset >= 0
		left -= len(out.RecordBatches)
		high, start := kafka.Offset(out.HighWatermark), kafka.Offset(out.LogStartOffset)
		news := len(out.RecordBatches) > 0 || out.ErrorCode != 0 || out.DivergingEpoch.EndOffset >= 0 || !p.said || p.high != high ||
			p.start != start
		if news || c.id == 0 {
			t := kmsg.NewFetchResponseTopic()
			t.Topic, t.TopicID = p.topic, p.id
			t.Partitions = append(t.Partitions, out)
			resp.Topics = append(resp.Topics, t)
		}
		if p.said && news {
			urgent = true // Kafka would wait for more bytes, but an immediate response makes the tests faster
		}
		if news { // change only the copy, until the response is sent
			p.said, p.high, p.start = true, high, start
		}
		if len(out.RecordBatches) > 0 {
			moved = append(moved, p)
		} else {
			kept = append(kept, p)
		}
	}
	if !urgent && !final {
		return false
	}
	c.parts = append(kept, moved...) // partitions with data move to the end, so that each one gets its turn
	return true
}

// read returns the response for one partition. With first, it can exceed the limits by one batch.
func (c *connection) read(req *kmsg.FetchRequest, p *sessionPart, left int, first bool) kmsg.FetchResponseTopicPartition {
	out := kmsg.NewFetchResponseTopicPartition()
	out.Partition, out.HighWatermark, out.LogStartOffset, out.LastStableOffset = p.want.Partition, -1, -1, -1
	cluster, tp := c.broker.cluster, kafka.TopicPartition{Topic: p.topic, Partition: p.want.Partition}
	q, code := c.broker.find(p.topic, p.want.Partition, p.want.CurrentLeaderEpoch)
	if t := cluster.topics[p.topic]; req.Version >= 13 && (t == nil || t.id != p.id) {
		code = kafka.UnknownTopicID
	}
	if code != kafka.None {
		out.ErrorCode = int16(code)
		return out
	}
	from := kafka.Offset(p.want.FetchOffset)
	if last := kafka.LeaderEpoch(p.want.LastFetchedEpoch); req.Version >= 12 && last >= 0 {
		epoch, end := q.epochEnd(last)
		if end < 0 {
			out.ErrorCode = int16(kafka.OffsetOutOfRange)
			return out
		}
		if epoch < last || end < from {
			out.DivergingEpoch.Epoch, out.DivergingEpoch.EndOffset = int32(epoch), int64(end)
			out.HighWatermark, out.LogStartOffset = int64(q.highWatermark()), int64(q.start)
			return out
		}
	}
	if from < q.start || from > q.end() {
		out.ErrorCode = int16(kafka.OffsetOutOfRange)
		return out
	}
	out.HighWatermark, out.LogStartOffset, out.LastStableOffset = int64(q.highWatermark()), int64(q.start), int64(q.lastStable())
	limit := min(int(p.want.PartitionMaxBytes), left)
	c.broker.mu.Lock()
	hard, most := c.broker.hardLimits, c.broker.readMost
	c.broker.mu.Unlock()
	data := q.read(from, limit, first || hard)
	if hard {
		data = data[:min(len(data), limit)]
	}
	if most > 0 && len(data) > most {
		data = nil
	}
	if cluster.mangle != nil {
		data = cluster.mangle(tp, from, data)
	}
	out.RecordBatches = data
	return out
}

// read copies sets from the one with offset from on, up to the high watermark. The last one can be incomplete, as in
// Kafka. If the first one does not fit, it is omitted, or complete with first.
func (q *part) read(from kafka.Offset, limit int, first bool) []byte {
	var data []byte
	for _, set := range q.batches {
		if nextOf(set) <= from {
			continue
		}
		if nextOf(set) > q.highWatermark() {
			break
		}
		switch {
		case len(data) == 0 && len(set) > limit && !first:
			return nil
		case len(data) > 0 && len(data)+len(set) > limit:
			return append(data, set[:max(0, limit-len(data))]...)
		}
		data = append(data, set...)
	}
	return data
}
