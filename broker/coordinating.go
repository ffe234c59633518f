package broker

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/kafka"
)

// coordinator manages the groups or transactional ids on the partitions that it has loaded.
type coordinator interface {
	Take(ctx context.Context, partition int32) error
	Release(partition int32)
}

// coordinating makes a coordinator follow the leaders of its topic's partitions.
type coordinating struct {
	topic  string
	of     coordinator
	log    *slog.Logger
	mu     sync.Mutex // guards taking
	taking map[int32]*taking
}

// taking is a partition that is being loaded, or was.
type taking struct {
	stop  context.CancelFunc
	tried chan struct{} // closed after the first attempt
	done  chan struct{}
}

// takeRetry is the pause before another attempt to load a partition.
const takeRetry = time.Second

// lead makes the coordinator load a partition that this broker now leads. It does not wait for it.
func (c *coordinating) lead(n int32) *taking {
	c.mu.Lock()
	defer c.mu.Unlock()
	if t := c.taking[n]; t != nil {
		return t
	}
	ctx, cancel := context.WithCancel(context.Background())
	t := &taking{stop: cancel, tried: make(chan struct{}), done: make(chan struct{})}
	c.taking[n] = t
	go func() {
		defer close(t.done)
		err := c.of.Take(ctx, n)
		close(t.tried)
		for err != nil && ctx.Err() == nil {
			c.log.Warn("a coordinator cannot read its partition yet. This is tried again", "topic", c.topic, "partition", n, "error", err)
			if backoff.Sleep(ctx, takeRetry) {
				err = c.of.Take(ctx, n)
			}
		}
	}()
	return t
}

// leave returns when the coordinator has stopped writing to the partition.
func (c *coordinating) leave(n int32) {
	c.mu.Lock()
	t := c.taking[n]
	delete(c.taking, n)
	c.mu.Unlock()
	if t != nil {
		t.stop()
		<-t.done
		c.of.Release(n)
	}
}

// close stops all work.
func (c *coordinating) close() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, t := range c.taking {
		t.stop()
		<-t.done
	}
	clear(c.taking)
}

// coordinate makes a coordinator load the partitions of its topic that this broker leads, now and in the future. It returns after
// the first attempt for each of them.
func (b *Broker) coordinate(ctx context.Context, topic string, of coordinator) error {
	c := &coordinating{topic: topic, of: of, log: b.log, taking: map[int32]*taking{}}
	b.coordinators = append(b.coordinators, c)
	b.onClose(func() error { c.close(); return nil })
	id, _ := b.topics.IDOf(topic)
	var all []*taking
	for _, open := range b.owner.Opened() {
		if open.Topic == id {
			all = append(all, c.lead(open.Partition))
		}
	}
	for _, t := range all {
		select {
		case <-t.tried:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return nil
}

// leads tells the coordinators which partitions this broker leads.
func (b *Broker) leads(ids []kafka.PartitionID) {
	b.eachCoordinated(ids, func(c *coordinating, n int32) { c.lead(n) })
	if b.links != nil { // they start after the first partitions are open
		b.links.Opened(ids)
	}
}

// leaves ends the work of the coordinators on these partitions.
func (b *Broker) leaves(ids []kafka.PartitionID) {
	var running sync.WaitGroup
	b.eachCoordinated(ids, func(c *coordinating, n int32) { running.Go(func() { c.leave(n) }) })
	running.Wait()
}

func (b *Broker) eachCoordinated(ids []kafka.PartitionID, do func(*coordinating, int32)) {
	for _, c := range b.coordinators {
		topic, is := b.topics.IDOf(c.topic)
		for _, id := range ids {
			if is && id.Topic == topic {
				do(c, id.Partition)
			}
		}
	}
}
