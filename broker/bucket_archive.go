package broker

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/hawserio/hawser/cluster/archive"
	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/store/object"
)

func hasStoreKey(values config.Values) bool {
	return values.Text("hawser.store.passphrase") != "" || values.Text("hawser.store.key.file") != ""
}

// checkStoreKey is for a new cluster. Without a store key, the loss of etcd would take all passwords, and no backup would have them.
func (b *Broker) checkStoreKey() error {
	if b.bucket == nil || !b.cfg.NeedsStoreKey || hasStoreKey(b.values) {
		return nil
	}
	return errors.New("a new cluster in a bucket needs a store key, which encrypts the passwords in the bucket and in backups. Create one with " +
		"'openssl rand -hex 32 > hawser.key', keep a copy elsewhere, and give all brokers hawser.store.key.file=hawser.key")
}

// optionalPassphrase is readPassphrase for a cluster with an external etcd. If an earlier release has created it, it can have none.
func optionalPassphrase(values config.Values) (string, error) {
	if !hasStoreKey(values) {
		return "", nil
	}
	return readPassphrase(values)
}

func newKeyCopy(bucket *object.Remote, values config.Values, forget bool) (*archive.KeyCopy, error) {
	passphrase, err := optionalPassphrase(values)
	return &archive.KeyCopy{Below: func(cluster string) object.Bucket { return bucket.Below(cluster) }, Passphrase: passphrase, Forget: forget}, err
}

// keyCopy keeps a copy of the key for the secrets in the bucket.
func (b *Broker) keyCopy() meta.KeyCopy {
	if b.key == nil {
		return nil
	}
	return b.key
}

// openArchive copies the external etcd to the bucket, from before the first change on. It returns the ledger for the store.
func (b *Broker) openArchive(ctx context.Context, cfg *object.Config) (object.Ledger, error) {
	if b.claim == nil {
		return b.meta.Ledger(), nil
	}
	lock, err := b.key.Lock(b.ClusterID())
	if err != nil {
		return nil, err
	}
	if b.key.Relocked {
		b.log.Warn("the store key has changed. That does not replace the secret.key in the data directories, which encrypts the passwords. " +
			"If the old store key has leaked, see \"Passwords\" in docs/cluster-recovery.md")
	}
	w := archive.New(b.meta, b.meta.Ledger(), b.ownBucket(), lock, b.log)
	first, cancel := context.WithTimeout(ctx, keyTimeout)
	defer cancel()
	if err := w.Current(first); err != nil {
		return nil, err
	}
	if err := b.key.RemovePlain(first, b.ClusterID()); err != nil {
		return nil, fmt.Errorf("remove the key that is not locked: %w", err)
	}
	b.meta.SetArchive(w)
	b.background(w.Run)
	// A recovery keeps each flush that it finds, so the records that a flush follows from must be in the bucket before it.
	cfg.BeforeFlush = w.Current
	cfg.FastAcks, cfg.Owns = b.fastAcks(), b.claim.holder.Holds
	if cfg.Fast, err = b.fastBuckets(); err != nil {
		return nil, err
	}
	cfg.LedgerTroubles = func() []string { return slices.Concat(b.claim.holder.Troubles(), w.Troubles()) }
	return w.Ledger(), nil
}

// background runs a loop until the broker is closed.
func (b *Broker) background(run func(context.Context)) {
	running, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	go func() {
		defer close(done)
		run(running)
	}()
	b.onClose(func() error { cancel(); <-done; return nil })
}
