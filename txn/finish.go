package txn

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/hawserio/hawser/cluster/peers"
	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/internal/parallel"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
)

const (
	retryMin = 50 * time.Millisecond
	retryMax = 5 * time.Second
	// markersAtOnce bounds how many partitions are waited for in parallel.
	markersAtOnce = 64
	// finishPatience is how long EndTxn waits for the markers. The transaction is decided, so the response is the same without them.
	finishPatience = 10 * time.Second
)

// finish writes the markers of the decided transaction, and then stores that it is complete. It retries until both are done. It needs the
// lock of the entry. Until then, the state of the id does not change otherwise.
func (c *Coordinator) finish(e *entry) {
	e.disarm()
	done, end := make(chan struct{}), ending{c: c, e: e, t: e.t, decided: e.End, left: e.t.sorted()}
	e.done = done
	e.shard.Work.Go(func() {
		defer close(done)
		c.untilDone("write the markers of a transaction", e, func() error { return end.write(e.shard.Life) })
		c.untilDone("complete a transaction", e, func() error { return c.complete(e) })
	})
}

// untilDone repeats do, with growing waits, until it succeeds or the partition is released.
func (c *Coordinator) untilDone(what string, e *entry, do func() error) {
	life := e.shard.Life
	pause := backoff.Pause{First: retryMin, Last: retryMax}
	for life.Err() == nil {
		err := do()
		if err == nil || life.Err() != nil {
			return
		}
		level := slog.LevelError
		if c.env.Elsewhere != nil && pause.Next() < retryMax {
			level = slog.LevelInfo // partitions are moving to another broker, probably
		}
		c.log.Log(life, level, what, "transactional_id", e.ID, "error", err, "again_in", pause.Next())
		pause.Wait(life)
	}
}

// ending is a decided transaction whose markers are being written.
type ending struct {
	c       *Coordinator
	e       *entry
	t       transaction
	decided kafka.Offset // exclusive end of the decision in the state log

	mu   sync.Mutex
	left []kafka.TopicPartition // partitions without a durable marker
	err  error                  // of the last partition that failed
}

// write tries all partitions that are left. It returns nil if a marker is durable in each partition that still exists.
func (w *ending) write(ctx context.Context) error {
	log, err := w.e.shard.Log(ctx)
	if err != nil {
		return err
	}
	isElsewhere := func(tp kafka.TopicPartition) bool { _, yes := w.c.elsewhere(tp); return yes }
	waits := !w.c.env.InOrder || slices.ContainsFunc(w.left, isElsewhere)
	if waits {
		if err := log.WaitSynced(ctx, w.decided); err != nil {
			return fmt.Errorf("wait until the decision is durable: %w", err)
		}
	}
	if err := w.c.mayMark(ctx); err != nil {
		return err
	}
	m := marking{id: w.t.producer, epoch: w.t.epoch, marker: batch.Abort, coordinator: int32(log.Epoch())}
	if w.t.state == PrepareCommit {
		m.marker = batch.Commit
	}
	todo := w.left
	w.left, w.err = nil, nil
	elsewhere := map[int32][]kafka.TopicPartition{}
	var here []kafka.TopicPartition
	for _, tp := range todo {
		if node, yes := w.c.elsewhere(tp); yes && waits { // one that has just moved fails here, and is tried again
			elsewhere[node] = append(elsewhere[node], tp)
		} else {
			here = append(here, tp)
		}
	}
	var work sync.WaitGroup
	for node, partitions := range elsewhere {
		work.Go(func() { w.ask(ctx, node, m, partitions) })
	}
	w.c.markAll(ctx, here, func(int) marking { return m }, func(i int, err error) { w.done(here[i], err) })
	work.Wait()
	return w.err
}

// ask has another broker write the markers.
func (w *ending) ask(ctx context.Context, node int32, m marking, partitions []kafka.TopicPartition) {
	codes, err := w.c.env.Peers.WriteMarkers(ctx, node, peers.Marker{Producer: m.id, Epoch: m.epoch, Commit: m.marker == batch.Commit,
		CoordinatorEpoch: m.coordinator}, partitions)
	for i, tp := range partitions {
		switch {
		case err != nil:
			w.done(tp, err)
		case codes[i] == kafka.None:
			w.done(tp, nil)
		case codes[i] == kafka.UnknownTopicOrPartition:
			// The other broker may not know the topic yet. This broker knows that it exists, or will learn that it was deleted.
			w.done(tp, kafka.LeaderNotAvailable)
		default:
			w.done(tp, codes[i])
		}
	}
}

// done stores the result for a partition. Some errors mean that no transaction is open there, because the topic was deleted, or the
// partition has seen a newer epoch of the producer.
func (w *ending) done(tp kafka.TopicPartition, err error) {
	if errors.Is(err, kafka.InvalidProducerEpoch) {
		w.c.log.Warn("a partition has refused a transaction marker: it has seen a newer epoch of the producer",
			"topic", tp.Topic, "partition", tp.Partition, "error", err)
	}
	if err == nil || errors.Is(err, kafka.UnknownTopicOrPartition) || errors.Is(err, kafka.InvalidProducerEpoch) {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.left, w.err = append(w.left, tp), fmt.Errorf("write a marker to %s: %w", tp, err)
}

// markAll writes markers to partitions of this broker: first all of them, then it waits until they are durable. done is called for each
// partition, by its index, from several goroutines.
func (c *Coordinator) markAll(ctx context.Context, partitions []kafka.TopicPartition, marker func(i int) marking, done func(i int, err error)) {
	waits := make([]func(context.Context) error, len(partitions))
	for i, tp := range partitions { // all appends come first, so that they share a sync
		wait, err := c.mark(ctx, tp, marker(i))
		if err != nil {
			done(i, err)
			continue
		}
		waits[i] = wait
	}
	parallel.Do(markersAtOnce, waits, func(i int, wait func(context.Context) error) {
		if wait != nil {
			done(i, wait(ctx))
		}
	})
}

// mark appends one marker and returns a function that waits until it is durable. The group coordinator writes those of the offsets topic.
func (c *Coordinator) mark(ctx context.Context, tp kafka.TopicPartition, m marking) (func(context.Context) error, error) {
	if tp.Topic == kafka.ConsumerOffsetsTopic {
		return func(ctx context.Context) error {
			if err := c.mayMark(ctx); err != nil {
				return err
			}
			return c.env.Offsets.WriteMarker(ctx, tp.Partition, m.id, m.epoch, m.marker, m.coordinator)
		}, nil
	}
	if err := c.mayMark(ctx); err != nil {
		return nil, err
	}
	return c.backend.mark(ctx, tp, m)
}

// mayMark returns an error if the time for a marker is over, or if other brokers may have replaced this one. A late marker would end the
// producer's next transaction. A replaced leader would report success for a transaction that only the next leader has.
func (c *Coordinator) mayMark(ctx context.Context) error {
	if c.env.Alive != nil && !c.env.Alive() {
		return kafka.Errorf(kafka.NotLeaderForPartition, "This broker has not renewed its registration in time.")
	}
	return ctx.Err()
}

func (c *Coordinator) complete(e *entry) error {
	e.Lock()
	defer e.Unlock()
	if !e.t.state.preparing() {
		return nil
	}
	next := e.t.complete(time.Now().UnixMilli())
	if err := c.write(e.shard.Life, e, &next); err != nil {
		return err
	}
	e.done = nil
	return nil
}

// finished waits until the markers are written, or the client's patience or ours ends.
func (c *Coordinator) finished(ctx context.Context, done <-chan struct{}) {
	if done == nil {
		return
	}
	patience := time.NewTimer(finishPatience)
	defer patience.Stop()
	select {
	case <-done:
	case <-patience.C:
	case <-ctx.Done():
	}
}
