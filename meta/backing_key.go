package meta

import (
	"bytes"
	"context"
	"crypto/aes"
	"crypto/cipher"
	"crypto/pbkdf2"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
)

const (
	// lockedKeyPath has the key for secrets, encrypted with the passphrase. It is not part of the image.
	lockedKeyPath    = "/hawser/key"
	lockedKeyVersion = 1
	// lockRounds is the number of PBKDF2 iterations in this version, as OWASP recommends for SHA-256.
	lockRounds = 600_000
)

// lockedKeyRecord is the record at lockedKeyPath.
type lockedKeyRecord struct {
	Salt string `json:"salt"`
	Key  []byte `json:"key"`
}

// lockedKey is the KeyCopy of a store with a backing. The key lies beside the secrets, so it is encrypted.
type lockedKey struct {
	m      *Meta
	stored []byte // the record that was unlocked
	key    string
}

// PassphraseCipher derives a cipher from a passphrase. It chooses its nonces itself.
func PassphraseCipher(passphrase, salt string) (cipher.AEAD, error) {
	derived, err := pbkdf2.Key(sha256.New, passphrase, []byte(salt), lockRounds, keySize)
	if err != nil {
		return nil, fmt.Errorf("derive a key from the passphrase: %w", err)
	}
	block, err := aes.NewCipher(derived)
	if err != nil {
		return nil, err
	}
	return cipher.NewGCMWithRandomNonce(block)
}

// unlock decrypts the stored key, if there is one.
func (k *lockedKey) unlock(stored []byte) error {
	if bytes.Equal(stored, k.stored) {
		return nil
	}
	var r lockedKeyRecord
	body, err := unwrap(stored, lockedKeyVersion)
	if err == nil {
		err = unmarshal(body, &r)
	}
	if err != nil {
		return fmt.Errorf("read %s: %w", lockedKeyPath, err)
	}
	aead, err := PassphraseCipher(k.m.cfg.Passphrase, r.Salt)
	if err != nil {
		return err
	}
	key, err := aead.Open(nil, nil, r.Key, nil)
	if err != nil && !k.m.cfg.ForgetSecrets {
		return errors.New("the key file or passphrase does not belong to this cluster. Correct hawser.store.key.file or hawser.store.passphrase. " +
			"If it is lost, start once with a new one and --forget-secrets, and then set the passwords of links and users again")
	}
	k.stored, k.key = stored, string(key)
	return nil
}

// Load implements KeyCopy.
func (k *lockedKey) Load(string) (string, error) { return k.key, nil }

// Save implements KeyCopy.
func (k *lockedKey) Save(_, key string) error {
	if key == k.key {
		return nil
	}
	salt := rand.Text()
	aead, err := PassphraseCipher(k.m.cfg.Passphrase, salt)
	if err != nil {
		return err
	}
	value, err := wrap(lockedKeyVersion, lockedKeyRecord{Salt: salt, Key: aead.Seal(nil, nil, []byte(key), nil)})
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(context.Background(), startTimeout)
	defer cancel()
	if _, err := k.m.client.Put(ctx, lockedKeyPath, string(value)); err != nil {
		return k.m.storeError(err)
	}
	k.key = key
	return nil
}
