package broker

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"github.com/hawserio/hawser/store/object"
	"github.com/hawserio/hawser/store/object/layout"
	"github.com/hawserio/hawser/store/object/metalog"
)

// keyTimeout limits a step of the start that uses the bucket.
const keyTimeout = 30 * time.Second

// createsInBucket is how many mirror topics a link creates at the same time. Each waits for uploads, which they share.
const createsInBucket = 64

// connectBucket checks the bucket before anything is written to it or to the metadata.
func (b *Broker) connectBucket(ctx context.Context) error {
	at, err := object.ParseLocation(b.values.Text("hawser.store.url"))
	if err != nil {
		return err
	}
	if b.bucket, err = object.Connect(ctx, at); err != nil {
		return err
	}
	if b.bucketMeta, err = readBucketMetadata(ctx, b.bucket, b.values, b.log); err != nil {
		return err
	}
	if b.bucketMeta == nil {
		b.key, err = newKeyCopy(b.bucket, b.values, b.cfg.ForgetSecrets)
		return err
	}
	return b.bucketMeta.checkDirectory(b.cfg.Dir)
}

// bucketIsFree returns an error if a new cluster would use a bucket with the records of another one. Then the etcd address is wrong,
// or the data of etcd is lost.
func (b *Broker) bucketIsFree() error {
	ctx, cancel := context.WithTimeout(context.Background(), keyTimeout)
	defer cancel()
	key, err := b.bucket.FirstOutside(ctx, metalog.Dir)
	if err != nil || key == "" {
		return err
	}
	return fmt.Errorf("the metadata is empty, but the store %s holds the records of another cluster (object %s). Run 'hawser recover', correct "+
		"hawser.metadata.endpoints, or use another prefix. To begin a new cluster beside the old records, start once with --start-empty",
		b.values.Text("hawser.store.url"), key)
}

// sharedStore returns the bucket that other brokers can use too.
func (b *Broker) sharedStore() string {
	if b.bucket == nil {
		return ""
	}
	at, _ := object.ParseLocation(b.values.Text("hawser.store.url")) // connectBucket has checked it
	return at.String()
}

// openBucket opens the store in the bucket.
func (b *Broker) openBucket(ctx context.Context) error {
	if b.bucket == nil {
		return nil
	}
	bucket := b.ownBucket()
	if err := b.keepSideFiles(ctx, bucket); err != nil {
		return err
	}
	cfg := object.Config{
		Stream:      fmt.Sprint(b.cfg.NodeID),
		Life:        layout.Life(b.meta.Life()),
		Interval:    b.values.Millis("hawser.store.flush.interval.ms"),
		Bytes:       b.values.Int("hawser.store.flush.bytes"),
		MergeMemory: b.values.Int("hawser.store.merge.memory.bytes"),
		CacheDir:    filepath.Join(b.cfg.Dir, "cache"),
		CacheMax:    b.values.Int("hawser.store.cache.bytes"),
		EraseEvery:  b.values.Millis("hawser.store.erase.interval.ms"),
		ScrubEvery:  b.values.Millis("hawser.store.scrub.interval.ms"),
		ScrubRate:   b.values.Int("hawser.store.scrub.bytes.per.second"),
		Logger:      b.log,
	}
	ledger, err := b.openArchive(ctx, &cfg)
	if err != nil {
		return err
	}
	var replaced <-chan struct{}
	if b.bucketMeta != nil {
		cfg.Stream, cfg.LedgerTroubles, replaced = fmt.Sprint(onlyJournal), b.bucketMeta.Troubles, b.meta.Failed()
		cfg.CacheRoom = func() int64 {
			_, usable := volumeSpace(b.cfg.Dir)()
			return usable - metadataRoom
		}
	}
	st, err := object.Open(ctx, cfg, bucket, ledger)
	if err != nil {
		return err
	}
	b.store = st
	b.onClose(st.Close)
	b.startFastAcks(st)
	go func() {
		select {
		case <-st.Failed():
		case <-replaced:
			st.Abort(b.meta.Err())
		}
		if err := st.Err(); !errors.Is(err, object.ErrClosed) {
			b.failed <- fmt.Errorf("stop this broker: %w", err)
		}
	}()
	return nil
}

// limitStop keeps a bucket that does not respond from blocking the shutdown.
func (b *Broker) limitStop() {
	if st, ok := b.store.(*object.Store); ok {
		st.Stopping()
	}
}

// storeTroubles lists the requests to the bucket that currently fail, its damaged objects, what threatens etcd, and a stall.
func (b *Broker) storeTroubles() []string {
	list := b.meta.Troubles()
	if st, ok := b.store.(*object.Store); ok {
		list = slices.Concat(st.Troubles(), b.damage.Troubles(), list)
	}
	if b.owner.StalledFor() > 0 {
		list = append(list, "the storage makes no records durable, so producers are refused")
	}
	return list
}
