package handler

import (
	"context"
	"sync"
	"time"

	"github.com/hawserio/hawser/kafka/wire"
	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sync/semaphore"
)

const (
	// unsentOnDisk is how many requests of a connection can wait for a sync at once. Idempotent producers send five.
	unsentOnDisk = 16
	// unsentInBucket is the same for an upload or a source, which take much longer. librdkafka sends a request for each partition every 5 ms.
	unsentInBucket = 4096
	// unsentBytes limits the memory of these responses, if there are more than unsentOnDisk.
	unsentBytes = 4 << 20
)

// responseQueue has the responses of a connection that wait for a sync, in order. All are for the same API.
type responseQueue struct {
	key    int16
	list   chan *unsent // nil until there is a response
	memory *semaphore.Weighted
	sender sync.WaitGroup
}

// unsent is a response that is sent when its records are synced.
type unsent struct {
	correlationID int32
	resp          kmsg.Response
	finish        func(context.Context) // nil: there is nothing to wait for
	begun         time.Time             // when the request arrived
	bytes         int64                 // taken from responseQueue.memory
}

// sendLater sends a response after those before it, or immediately if none has had to wait.
func (c *conn) sendLater(ctx context.Context, correlationID int32, call *call, resp kmsg.Response) error {
	q := &c.later
	if q.list == nil && call.finish == nil {
		c.observe(resp, c.begun)
		return c.send(correlationID, resp)
	}
	if q.list == nil {
		size := unsentOnDisk
		if call.CommitFirst || c.forwarding != 0 {
			size = unsentInBucket
		}
		q.list, q.memory = make(chan *unsent, size), semaphore.NewWeighted(unsentBytes)
		q.sender.Go(func() { c.sendInOrder(ctx) })
	}
	u := &unsent{correlationID, resp, call.finish, c.begun, min(memoryOf(call, resp), unsentBytes/unsentOnDisk)}
	q.key = resp.Key()
	c.release() // the queue can be full for as long as the store hangs
	q.take(u.bytes)
	q.list <- u
	return nil
}

// take waits until the sender has freed enough memory. The sender does so also after the connection has ended.
func (q *responseQueue) take(bytes int64) {
	_ = q.memory.Acquire(context.Background(), bytes) // it fails only if its context ends
}

// memoryOf estimates the bytes that a waiting response holds.
func memoryOf(call *call, resp kmsg.Response) int64 {
	const perRequest, perEntry = 512, 192
	produced, is := resp.(*kmsg.ProduceResponse)
	if !is {
		return int64(perRequest + 2*call.size)
	}
	bytes := perRequest + len(call.from.ID)
	for _, topic := range produced.Topics {
		bytes += perEntry + len(topic.Topic)
		for _, p := range topic.Partitions {
			bytes += perEntry * (1 + len(p.ErrorRecords))
		}
	}
	return int64(bytes)
}

// observe records the response time of a produce request.
func (c *conn) observe(resp kmsg.Response, begun time.Time) {
	if resp.Key() == kmsg.Produce.Int16() {
		c.server.counters.produce.Observe(time.Since(begun))
	}
}

// sendInOrder sends the queued responses until the queue is closed. After a failure, it closes the connection, which also stops the
// reader, and then only empties the queue.
func (c *conn) sendInOrder(ctx context.Context) {
	var err error
	for u := range c.later.list {
		if err == nil {
			if err = c.sendWhenSynced(ctx, u); err != nil {
				c.close()
			}
		}
		c.later.memory.Release(u.bytes)
	}
}

func (c *conn) sendWhenSynced(ctx context.Context, u *unsent) error {
	if u.finish != nil {
		u.finish(ctx)
	}
	c.observe(u.resp, u.begun)
	buf := wire.AppendResponse(takeBuffer(), u.correlationID, u.resp)
	defer giveBuffer(buf)
	return c.write(buf)
}

// waitForEarlier waits until all earlier responses were sent. A request for another API begins only then.
func (c *conn) waitForEarlier() {
	if q := &c.later; q.list != nil {
		q.take(unsentBytes)
		q.memory.Release(unsentBytes)
	}
}

// endLater sends all waiting responses and stops the sending goroutine.
func (c *conn) endLater() {
	if q := &c.later; q.list != nil {
		close(q.list)
		q.sender.Wait()
	}
}
