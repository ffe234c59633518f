package archive

import (
	"context"
	"errors"
	"time"

	"github.com/hawserio/hawser/store/object"
)

const (
	// The objects with the key that encrypts the secrets in etcd: as it is, or closed with the Lock.
	plainKey  = "secret.key"
	lockedKey = "secret.key.locked"
	keyBytes  = 1 << 10
	keyTime   = 30 * time.Second
)

var errLocked = errors.New("the secrets of this cluster are locked with a key that is missing or wrong. Correct hawser.store.key.file or " +
	"hawser.store.passphrase. If the key is lost, use --forget-secrets once, and then set the passwords of links and users again")

// KeyCopy keeps the key for the secrets in etcd in the bucket, so that a broker with an empty disk can start. It implements meta.KeyCopy.
type KeyCopy struct {
	Below      func(cluster string) object.Bucket
	Passphrase string // can be empty
	Forget     bool   // a copy that cannot be opened counts as missing
	// Relocked is set once Save has replaced a copy that had another passphrase.
	Relocked bool

	lock *Lock
}

// Lock returns the lock of the cluster, which must always be the same one.
func (k *KeyCopy) Lock(cluster string) (_ *Lock, err error) {
	if k.lock == nil {
		k.lock, err = NewLock(k.Passphrase, cluster)
	}
	return k.lock, err
}

func (k *KeyCopy) get(cluster, name string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), keyTime)
	defer cancel()
	content, err := object.Retrying(k.Below(cluster)).Get(ctx, name, 0, keyBytes)
	if errors.Is(err, object.ErrNoObject) {
		return "", nil
	}
	return string(content), err
}

// unlock returns the key in the locked copy, and whether there is such a copy.
func (k *KeyCopy) unlock(cluster string) (key string, exists bool, err error) {
	closed, err := k.get(cluster, lockedKey)
	if err != nil || closed == "" {
		return "", false, err
	}
	lock, err := k.Lock(cluster)
	key = lock.open(closed)
	if err == nil && key == "" && !k.Forget {
		err = errLocked
	}
	return key, true, err
}

// Load implements meta.KeyCopy.
func (k *KeyCopy) Load(cluster string) (string, error) {
	if key, _, err := k.unlock(cluster); err != nil || key != "" {
		return key, err
	}
	return k.get(cluster, plainKey)
}

// Save implements meta.KeyCopy.
func (k *KeyCopy) Save(cluster, key string) error {
	have, locked, err := k.unlock(cluster)
	if err != nil || have == key {
		return err
	}
	lock, err := k.Lock(cluster)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(context.Background(), keyTime)
	defer cancel()
	bucket := object.Retrying(k.Below(cluster))
	if lock != nil {
		k.Relocked = locked
		return bucket.Put(ctx, lockedKey, []byte(lock.close(key)))
	}
	if have, err = k.get(cluster, plainKey); err == nil && have != key {
		err = bucket.Put(ctx, plainKey, []byte(key))
	}
	if err == nil && locked {
		err = bucket.Delete(ctx, lockedKey)
	}
	return err
}

// RemovePlain removes the copy that is not locked, if there is a passphrase.
func (k *KeyCopy) RemovePlain(ctx context.Context, cluster string) error {
	if k.Passphrase == "" {
		return nil
	}
	if plain, err := k.get(cluster, plainKey); err != nil || plain == "" {
		return err
	}
	return object.Retrying(k.Below(cluster)).Delete(ctx, plainKey)
}
