package broker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"syscall"

	"github.com/hawserio/hawser/broker/topics"
	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/migrate"
	"github.com/hawserio/hawser/store/disk"
	"github.com/hawserio/hawser/txn"
)

// openDir makes the data directory and takes its lock: two brokers on one
// directory would each believe they own its logs.
func (b *Broker) openDir(context.Context) error {
	if b.cfg.Dir == "" {
		return errors.New("the data directory is missing. Set it with --data DIR")
	}
	if err := os.MkdirAll(b.cfg.Dir, 0o750); err != nil {
		return fmt.Errorf("create data directory: %w", err)
	}
	lock, err := disk.LockFile(filepath.Join(b.cfg.Dir, "lock"))
	if err != nil {
		if errors.Is(err, syscall.EWOULDBLOCK) {
			err = fmt.Errorf("%w. Another hawser probably uses this directory. Stop it, or use another directory", err)
		}
		return fmt.Errorf("lock data directory %s: %w", b.cfg.Dir, err)
	}
	if err := migrate.CheckFinished(b.cfg.Dir); err != nil {
		return errors.Join(err, lock.Close())
	}
	b.lock = lock
	b.onClose(lock.Close)
	b.timeline.Keep(filepath.Join(b.cfg.Dir, "events.jsonl"), func(err error) {
		b.log.Warn("the event list may be incomplete after a restart", "error", err)
	})
	b.onClose(b.timeline.Close)
	return nil
}

func (b *Broker) openStore(ctx context.Context) error {
	if b.values.Text("hawser.store.url") != "" {
		return b.connectBucket(ctx)
	}
	st, err := b.cfg.Machine.openStore(filepath.Join(b.cfg.Dir, "data"), b.log)
	if err != nil {
		return fmt.Errorf("open data directory: %w", err)
	}
	b.store = st
	b.onClose(st.Close)
	return nil
}

// mayBegin rejects starting a new cluster in a directory that has partitions, unless this was requested. Lost or unmounted metadata
// would otherwise look like a first start, and all topics would be gone.
func (b *Broker) mayBegin() error {
	if b.cfg.StartEmpty {
		return b.checkStoreKey()
	}
	if b.bucket != nil {
		return cmp.Or(b.bucketIsFree(), b.checkStoreKey())
	}
	found, err := b.store.Partitions()
	if err != nil {
		return fmt.Errorf("list partitions: %w", err)
	}
	found = slices.DeleteFunc(found, func(id kafka.PartitionID) bool { return topics.IsEmpty(b.store, id) })
	if len(found) == 0 {
		return nil
	}
	return fmt.Errorf("the metadata is empty, but %s has %d partitions. Restore the metadata in %s, mount its disk, or correct "+
		"hawser.metadata.endpoints. To start an empty cluster and move the old partitions to %s, start once with --start-empty",
		filepath.Join(b.cfg.Dir, "data"), len(found), filepath.Join(b.cfg.Dir, "meta"), filepath.Join(b.cfg.Dir, "data", "set-aside"))
}

func (b *Broker) openMeta(ctx context.Context) error {
	if b.cfg.ClusterID != "" {
		if err := config.Broker.CheckOne("hawser.cluster.id", b.cfg.ClusterID); err != nil {
			return fmt.Errorf("--cluster-id: %w", err)
		}
	}
	secured, err := metaTLS(b.values)
	if err != nil {
		return fmt.Errorf("open metadata: %w", err)
	}
	self := meta.ThisProcess(b.cfg.NodeID, b.cfg.Dir, b.lock.File, kafka.NewTopicID().String())
	var quota int64 // its default depends on the kind of etcd
	if !b.values.IsDefault("hawser.metadata.quota.bytes") {
		quota = b.values.Int("hawser.metadata.quota.bytes")
	}
	m, err := b.cfg.Machine.openMeta(ctx, b.bucketMeta.configure(meta.Config{
		Dir:           filepath.Join(b.cfg.Dir, "meta"),
		NodeID:        b.cfg.NodeID,
		ClusterID:     b.cfg.ClusterID,
		NewIdentity:   b.cfg.FromCopy,
		MayBegin:      b.mayBegin,
		ForgetSecrets: b.cfg.ForgetSecrets,
		UndoUpgrade:   b.cfg.UndoUpgrade,
		QuotaBytes:    quota,
		Endpoints:     b.values.List("hawser.metadata.endpoints"),
		TLS:           secured,
		User:          b.values.Text("hawser.metadata.username"),
		Password:      b.values.Text("hawser.metadata.password"),
		CompactEvery:  b.etcdHistory(),
		KeyCopy:       b.keyCopy(),
		Store:         b.sharedStore(),
		Prepare:       b.prepare,
		Process:       self,
		Claimer:       b.claimer(self),
		Logger:        b.log,
		Events:        b.events,
	}))
	if err != nil {
		return err
	}
	b.meta = m
	b.onClose(m.Close)
	b.setLogLevel((&configs{b}).values())
	b.watchRegistration()
	b.watchMetadata()
	b.ids = txn.NewIDs(m.ProducerIDs)
	return nil
}
