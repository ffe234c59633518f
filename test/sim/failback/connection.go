package failback

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/remote/fetcher"
	"github.com/hawserio/hawser/link/remote/source"
)

var errLost = kafka.Errorf(kafka.NetworkException, "the connection was lost")

// connection leads to one broker. Once it stalls, its appends arrive in order, but at any later time: after a restart of hawser, after those of
// other connections, or after the failback. That is also what Kafka sees of a broker that was paused.
type connection struct {
	target
	stalled, follows bool
	restarts         int // of Kafka, when it was opened
	// near is set for that of an agent, which has no distance. With belated, nobody waits for it any more, and nothing happens meanwhile.
	near, belated bool
	late          []func()
	fetched       []batch.Batches
}

func (t target) Partition(ctx context.Context, tp kafka.TopicPartition, id kafka.TopicID, refresh bool) (source.Partition, error) {
	return source.Alone(ctx, t, tp, id, refresh)
}

func (t target) Leaders(_ context.Context, name string, refresh bool) (found fetcher.Leaders, _ error) {
	if refresh {
		t.travel()
	}
	err := t.arrive("a request for the leaders of "+name, func() error {
		topic := t.kafka.topics[name]
		if topic == nil {
			return kafka.UnknownTopicOrPartition
		}
		found.TopicID = topic.id
		for n := range topic.logs {
			found.List = append(found.List, fetcher.Leader{Broker: int32(n % t.brokers)})
		}
		return nil
	})
	return found, err
}

func (t target) Broker(_ context.Context, id int32) (source.Exchanger, error) {
	return &connection{target: t, follows: id == followerID, restarts: t.kafka.restarts}, nil
}

// onLog finds the partition by name, as these requests do.
func (c *connection) onLog(tp kafka.TopicPartition, do func(*stockLog) error) error {
	if c.restarts != c.kafka.restarts {
		return errLost
	}
	topic := c.kafka.topics[tp.Topic]
	if topic == nil || int(tp.Partition) >= len(topic.logs) {
		return kafka.UnknownTopicOrPartition
	}
	if c.follows {
		return do(topic.logs[tp.Partition].follower())
	}
	return do(topic.logs[tp.Partition])
}

func (c *connection) use(tp kafka.TopicPartition, do func(*stockLog) error) error {
	if c.belated {
		return c.onLog(tp, do)
	}
	if c.stalled {
		return errLost
	}
	return c.arrive("a request for "+tp.String(), func() error { return c.onLog(tp, do) })
}

// write is use for an append, which can stall the connection.
func (c *connection) write(tp kafka.TopicPartition, do func(*stockLog) error) error {
	if c.belated || c.from.dead() || !c.stalled && !c.fault(12) {
		return c.use(tp, do)
	}
	if len(c.late) == 0 {
		c.log("a connection stalls at %s", tp)
		c.stalls = append(c.stalls, c)
	}
	c.stalled, c.late = true, append(c.late, func() { _ = c.onLog(tp, do) }) // nobody waits for the response
	return errLost
}

// deliver lets the next request of a stalled connection arrive.
func (w *world) deliver() {
	if len(w.stalls) == 0 {
		return
	}
	i := w.random.IntN(len(w.stalls))
	c := w.stalls[i]
	w.log("a late request arrives")
	c.late[0]()
	c.late = c.late[1:]
	if len(c.late) == 0 {
		w.stalls = slices.Delete(w.stalls, i, i+1)
	}
}

// Exchange has the order of the requests of a real wave.
func (c *connection) Exchange(calls []*source.Call) {
	if c.near {
		time.Sleep(c.distance / 100)
	} else {
		c.relay(slices.DeleteFunc(slices.Clone(calls), func(call *source.Call) bool { return call.Step != source.RelayAppends }))
		calls = slices.DeleteFunc(slices.Clone(calls), func(call *source.Call) bool { return call.Step == source.RelayAppends })
	}
	if len(calls) > 0 && !c.near {
		c.travel()
	}
	for _, read := range c.fetched {
		clear(read) // a real connection uses its buffer again
	}
	c.fetched = nil
	bytes := 0
	for n, more := 0, true; more; n++ {
		more = false
		for _, call := range calls {
			if n < len(call.Batches) {
				more, bytes, call.Landings[n] = true, bytes+len(call.Batches[n]), c.produce(call.Partition, call.Batches[n])
			}
		}
	}
	c.crossed += bytes
	c.largestWave = max(c.largestWave, bytes)
	for _, call := range calls {
		call.Err = c.step(call)
	}
}

func (c *connection) Relays() bool { return c.agent }

// relay is the agent. A request can reach it late, and it can be paused before each wave.
func (c *connection) relay(calls []*source.Call) {
	if len(calls) == 0 {
		return
	}
	c.travel()
	agent, until := &connection{target: c.target, near: true, restarts: c.restarts}, time.Now().Add(calls[0].Time)
	err := c.arrive("appends for the agent", func() error {
		if !c.stalled && !c.fault(8) {
			source.Perform(agent, calls, func() bool { return time.Now().After(until) || c.fault(10) })
			return nil
		}
		if len(c.late) == 0 {
			c.log("a connection stalls before the agent")
			c.stalls = append(c.stalls, c)
		}
		var late []*source.Call
		for _, call := range calls {
			one := &source.Call{Partition: call.Partition, Appends: slices.Clone(call.Appends)}
			for i := range one.Appends {
				one.Appends[i].Batch = slices.Clone(one.Appends[i].Batch)
			}
			late = append(late, one)
		}
		c.stalled, agent.belated = true, true
		for range 1 + c.random.IntN(8) {
			c.late = append(c.late, func() { source.Perform(agent, late, func() bool { return true }) })
		}
		return errLost
	})
	for _, call := range calls {
		call.Err = cmp.Or(err, call.Err)
	}
}

func (c *connection) step(call *source.Call) error {
	switch tp := call.Partition; call.Step {
	case source.AskBounds:
		return c.bounds(call)
	case source.AskProducer:
		err := c.bounds(call)
		call.HighBefore = call.High
		return cmp.Or(err, c.use(tp, func(l *stockLog) error {
			call.Sequence, call.Known = l.producer(call.Producer).nextSequence()
			return nil
		}), c.bounds(call))
	case source.WriteMarkers:
		return c.mark(call)
	case source.FetchRecords:
		return c.use(tp, func(l *stockLog) error { return c.fetch(call, l) })
	case source.DeleteRecords:
		return c.use(tp, func(l *stockLog) error { return l.deleteBefore(call.Offset) })
	}
	return nil
}

func (c *connection) bounds(call *source.Call) error {
	return c.use(call.Partition, func(l *stockLog) error {
		call.Bounds = l.bounds()
		return nil
	})
}

// produce can refuse a batch and keep the connection open, as a leader does that has too few replicas for a moment.
func (c *connection) produce(tp kafka.TopicPartition, b batch.Batch) source.Landing {
	b = slices.Clone(b)
	var base kafka.Offset
	err := c.write(tp, func(l *stockLog) (err error) {
		if c.fault(30) {
			err = kafka.NotEnoughReplicas
		} else {
			base, err = l.produce(b)
		}
		if err == nil && b.IsLogAppendTime() {
			err = source.ErrRestamped
		}
		c.log("Kafka: batch for %s with sequence %d: offset %d, error %v", tp, b.BaseSequence(), base, err)
		return err
	})
	return source.Landing{Base: base, Err: err}
}

func (c *connection) mark(call *source.Call) error {
	var last kafka.ErrorCode // Kafka reports only that of the last marker
	tp, markers := call.Partition, call.Markers
	err := c.write(tp, func(l *stockLog) error {
		before := l.end
		for _, m := range markers {
			last = l.mark(m, batch.Commit)
		}
		c.log("Kafka: %d markers for %s with epoch %d use the offsets %d to %d", len(markers), tp, markers[0].Epoch, before, l.end)
		return nil
	})
	if err != nil {
		return err
	}
	call.Refusal = last
	return c.bounds(call)
}

// fetch keeps the limits of a request, except for its first batch.
func (c *connection) fetch(call *source.Call, l *stockLog) (err error) {
	first, batches := len(c.fetched) == 0, 1+c.random.IntN(40)
	if c.distance > 0 {
		batches = len(l.batches)
	}
	if call.Read, call.Aborted, err = l.fetch(call.Offset, call.Isolation, batches); len(call.Read) == 0 {
		return err
	}
	size := 0
	for b := range call.Read.All() {
		if size+len(b) > call.MaxBytes && (size > 0 || !first) {
			break
		}
		size += len(b)
	}
	call.Read, call.Crowded = call.Read[:size], size == 0 || !first && c.fault(4)
	c.crossed += size
	c.fetched = append(c.fetched, call.Read)
	return nil
}

func (l *stockLog) deleteBefore(offset kafka.Offset) error {
	switch {
	case l.topic.effective()["cleanup.policy"] == "compact":
		return kafka.PolicyViolation
	case offset > l.end:
		return kafka.OffsetOutOfRange
	}
	l.start = max(l.start, offset)
	return nil
}
