package broker

import (
	"context"
	"fmt"
	"time"

	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/store/object"
)

// fastAcks reports whether this broker acknowledges records from etcd.
func (b *Broker) fastAcks() bool { return b.values.Bool("hawser.store.fast.acks.enable") }

// fastAcksMax is how many bytes per second the cluster acknowledges from etcd at most.
func (b *Broker) fastAcksMax() int64 {
	return b.meta.NotesMax(b.values.Int("hawser.store.fast.acks.bytes.per.second"))
}

// fastBucketConfig names the bucket for fast acknowledgements above etcd's budget.
const fastBucketConfig = "hawser.store.fast.acks.url"

// fastBuckets checks only the form of the URL, because a fast bucket that is down must not keep the broker from starting.
func (b *Broker) fastBuckets() (object.FastBuckets, error) {
	fast := object.FastBuckets{Cluster: b.ClusterID(), URL: b.values.Text(fastBucketConfig), Store: b.values.Text("hawser.store.url")}
	if _, err := object.ParseLocation(fast.URL); fast.URL != "" && err != nil {
		return fast, fmt.Errorf("%s: %w", fastBucketConfig, err)
	}
	return fast, nil
}

// etcdHistory is how much history an external etcd keeps.
func (b *Broker) etcdHistory() time.Duration {
	history := b.values.Millis("hawser.metadata.compaction.interval.ms")
	if b.fastAcks() {
		return min(history, meta.NotesHistory)
	}
	return history
}

// startFastAcks lets the store write notes, as far as etcd has room for them.
func (b *Broker) startFastAcks(st *object.Store) {
	if b.fastAcks() {
		b.noteBudget = b.meta.NoteBudget(b.values.Int("hawser.store.fast.acks.bytes.per.second"))
		b.background(func(ctx context.Context) { b.noteBudget.Run(ctx, st) })
	}
}
