package stubtest

import (
	"cmp"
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
func (c *connection) fetch(req *kmsg.FetchRequest, resp *kmsg.FetchResponse) {
	b := c.broker
	if c.since != b.forgotten {
		c.since, c.id = b.forgotten, 0
	}
	resp.ThrottleMillis = int32(b.throttle.Milliseconds())
	if !c.open(req, b.noSessions) {
		resp.ErrorCode = int16(cmp.Or(when(req.SessionID != c.id, kafka.FetchSessionIDNotFound), kafka.InvalidFetchSessionEpoch))
		return
	}
	resp.SessionID = c.id
	deadline := time.NewTimer(time.Duration(req.MaxWaitMillis) * time.Millisecond)
	defer deadline.Stop()
	for final := req.MinBytes <= 0; !c.collect(req, resp, final); {
		changed := c.changed
		c.unlocked(func() {
			select {
			case <-changed:
			case <-c.stop:
				final = true
			case <-deadline.C:
				final = true
			}
		})
	}
}

// open updates the session from the request.
func (c *connection) open(req *kmsg.FetchRequest, noSessions bool) bool {
	switch {
	case req.SessionEpoch <= 0:
		c.session, c.id, c.epoch = nil, 0, 0
		if req.SessionEpoch == 0 && !noSessions {
			c.serial++
			c.id, c.epoch = c.serial, 1
		}
	case c.id == 0 || req.SessionID != c.id || req.SessionEpoch != c.epoch:
		return false
	default:
		c.epoch++
	}
	for _, t := range req.ForgottenTopics {
		for _, p := range t.Partitions {
			c.forget(t.Topic, t.TopicID, p)
		}
	}
	positions := c.positions()
	for _, t := range req.Topics {
		name := c.nameOf(t.Topic, t.TopicID)
		for _, p := range t.Partitions {
			if i, known := positions[sessionKey{name, t.TopicID, p.Partition}]; known {
				c.session[i].want = p
				continue
			}
			c.session = append(c.session, sessionPart{topic: name, id: t.TopicID, want: p})
		}
	}
	for _, p := range c.session {
		if tp := at(p.topic, p.want.Partition); c.fetches != nil {
			c.fetches[tp] = append(c.fetches[tp], time.Now())
		}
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
	at := make(map[sessionKey]int, len(c.session))
	for i, p := range c.session {
		at[sessionKey{p.topic, p.id, p.want.Partition}] = i
	}
	return at
}

// forget goes by the id if the request has one, so that it also finds a deleted topic.
func (c *connection) forget(topic string, id kafka.TopicID, partition int32) {
	c.session = slices.DeleteFunc(c.session, func(p sessionPart) bool {
		return p.want.Partition == partition && p.id == id && (topic == "" || p.topic == topic)
	})
}

// collect fills a response, and reports whether it must be sent immediately.
func (c *connection) collect(req *kmsg.FetchRequest, resp *kmsg.FetchResponse, final bool) bool {
	resp.Topics = resp.Topics[:0]
	left, urgent := int(req.MaxBytes), false
	var moved, kept []sessionPart
	for _, p := range c.session {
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
	c.session = append(kept, moved...) // partitions with data move to the end, so that each one gets its turn
	return true
}

// read returns the response for one partition. With first, it can exceed the limits by one batch.
func (c *connection) read(req *kmsg.FetchRequest, p *sessionPart, left int, first bool) kmsg.FetchResponseTopicPartition {
	out := kmsg.NewFetchResponseTopicPartition()
	out.Partition, out.HighWatermark, out.LogStartOffset, out.LastStableOffset = p.want.Partition, -1, -1, -1
	tp := at(p.topic, p.want.Partition)
	q, code := c.replica("READ", tp, p.want.CurrentLeaderEpoch, req.Version >= 11)
	if t := c.topics[p.topic]; req.Version >= 13 && (t == nil || t.id != p.id) {
		code = kafka.UnknownTopicID
	}
	if code != kafka.None {
		out.ErrorCode = int16(code)
		return out
	}
	from := kafka.Offset(p.want.FetchOffset)
	if last := kafka.LeaderEpoch(p.want.LastFetchedEpoch); req.Version >= 12 && last >= 0 {
		epoch, end := q.epochEnd(last)
		if end < 0 || from < q.start {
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
	hard, most := c.broker.hardLimits, c.broker.readMost
	isolation := kafka.Isolation(req.IsolationLevel)
	data := readSets(q.onBroker(c.broker.id), from, q.visibleEnd(isolation), limit, first || hard)
	for _, a := range q.aborted {
		if isolation == kafka.ReadCommitted && len(data) > 0 && a.marker >= from {
			out.AbortedTransactions = append(out.AbortedTransactions,
				kmsg.FetchResponseTopicPartitionAbortedTransaction{ProducerID: int64(a.producer), FirstOffset: int64(a.first)})
		}
	}
	if hard {
		data = data[:min(len(data), limit)]
	}
	if most > 0 && len(data) > most {
		data = nil
	}
	if c.mangle != nil {
		data = c.mangle(tp, from, data)
	}
	out.RecordBatches = data
	return out
}

// readSets copies sets from the one with offset from on, up to end. The last one can be incomplete, as in
// Kafka. If the first one does not fit, it is omitted, or complete with first.
func readSets(sets [][]byte, from, end kafka.Offset, limit int, first bool) []byte {
	if from >= end {
		return nil
	}
	var data []byte
	for _, set := range sets {
		if nextOf(set) <= from {
			continue
		}
		if nextOf(set) > end {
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
