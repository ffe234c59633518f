package handler

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/meta"
)

// This file has the part of Produce for topics that are moving to another cluster.

const (
	// moveWait is how long a request waits for the end of a reversal or failback. Clients wait longer after each error, and some give up
	// after three.
	moveWait  = time.Second
	movePause = 5 * time.Millisecond
)

// delays reports whether the client gets a retriable error for a topic, and not that of a mirror topic.
func (c *call) delays(t *meta.Topic) bool {
	return t != nil && !c.course.Link.IsZero() && c.Clients.Delays(c.course.Link, t.ID)
}

// eachTopic calls f for the topics of the request that the caller may write to.
func (w *producing) eachTopic(f func(*meta.Topic, *kmsg.ProduceRequestTopic)) {
	for i := range w.rq.Topics {
		if t, err := w.writable(&w.rq.Topics[i]); err == nil {
			f(t, &w.rq.Topics[i])
		}
	}
}

// anyTopic reports whether a topic of the request passes a test. It checks no permission, so it costs little.
func (w *producing) anyTopic(test func(*meta.Topic) bool) bool {
	for i := range w.rq.Topics {
		if t, _ := w.topicOf(w.rq.Topics[i].Topic, w.rq.Topics[i].TopicID, w.namingFrom(13)); t != nil && test(t) {
			return true
		}
	}
	return false
}

func (w *producing) forwards(t *meta.Topic) bool { return w.Clients != nil && w.Clients.Forwards(t.ID) }

// awaitMove waits a moment while a topic of the request is moving. A transaction must not wait, because the move waits for it.
func (w *producing) awaitMove(ctx context.Context) {
	if w.isFromReturning() {
		return // it sends a request for each partition, and begins its new epoch when all are answered
	}
	moving := func(t *meta.Topic) bool { return w.delays(t) && !w.forwards(t) }
	for begun := time.Now(); !w.away && w.rq.TransactionID == nil && time.Since(begun) < moveWait && w.anyTopic(moving); {
		if !backoff.Sleep(ctx, movePause) {
			return
		}
		w.findCourse()
	}
}

// retriable replaces the error of a read-only topic if the producer can follow the topic, and remembers a batch that will be sent again.
func (w *producing) retriable(ctx context.Context, t *meta.Topic, in *kmsg.ProduceRequestTopicPartition, err error) error {
	if t == nil || w.Clients == nil {
		return err
	}
	delays, forwards := w.delays(t), w.forwards(t)
	readOnly := kafka.CodeOf(err) == kafka.InvalidRequest
	switch transactional := w.rq.TransactionID != nil; {
	case transactional && delays && (readOnly || kafka.CodeOf(err) == kafka.NotEnoughReplicas) && w.Clients.InTransaction(ctx, *w.rq.TransactionID):
		// Otherwise, the producer would wait for the move, and the move for its transaction.
		return w.abortableFrom(11, kafka.Errorf(kafka.InvalidTxnState, "Topic '%s' is moving to another cluster. Abort the transaction.", t.Name))
	case readOnly && (delays || forwards && !transactional):
		err = kafka.Errorf(kafka.NotEnoughReplicas, "Topic '%s' is read-only until its clients move to the other cluster.", t.Name)
	case readOnly && forwards:
		return errNotForwarded(t)
	}
	if (delays || forwards) && kafka.CodeOf(err).Retriable() && w.checkRecords(in.Records) == nil {
		w.order().sendBack(kafka.PartitionID{Topic: t.ID, Partition: in.Partition}, in.Records)
	}
	return err
}

func errNotForwarded(t *meta.Topic) error {
	return kafka.Errorf(kafka.InvalidRequest, "Mirror topic '%s' cannot forward transactions to its source. Move this producer after the "+
		"topic is promoted.", t.Name)
}
