package archive

import (
	"crypto/cipher"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"strings"

	"github.com/hawserio/hawser/meta"
)

// Lock encrypts with a key that the operator keeps outside the bucket. A nil Lock stands for a cluster without such a key.
type Lock struct{ aead cipher.AEAD }

// NewLock derives the lock of a cluster, which takes a fraction of a second. It returns nil without a passphrase.
func NewLock(passphrase, cluster string) (*Lock, error) {
	if passphrase == "" {
		return nil, nil
	}
	aead, err := meta.PassphraseCipher(passphrase, "hawser archive "+cluster)
	return &Lock{aead}, err
}

func (l *Lock) close(text string) string {
	return base64.RawStdEncoding.EncodeToString(l.aead.Seal(nil, nil, []byte(text), nil))
}

// open returns "" if the text was not closed with this lock.
func (l *Lock) open(closed string) string {
	raw, err := base64.RawStdEncoding.DecodeString(closed)
	if l == nil || err != nil {
		return ""
	}
	text, _ := l.aead.Open(nil, nil, raw, nil) // it is empty after an error
	return string(text)
}

// Fingerprint names an encrypted value. It reveals nothing even with the value's key, because the value has a random nonce.
func Fingerprint(sealed string) string {
	sum := sha256.Sum256([]byte(sealed))
	return hex.EncodeToString(sum[:])
}

// hide returns what stands for an encrypted value in the bucket. The value itself must not be there, because its key can be.
func (l *Lock) hide(sealed string) string {
	hidden := meta.HiddenPrefix + Fingerprint(sealed)
	if l != nil {
		hidden += ":" + l.close(sealed)
	}
	return hidden
}

// Show returns the encrypted value that a hidden one stands for, or "" if it is lost. known has values of an older etcd by their
// fingerprints.
func (l *Lock) Show(hidden string, known map[string]string) string {
	fingerprint, closed, _ := strings.Cut(strings.TrimPrefix(hidden, meta.HiddenPrefix), ":")
	if sealed := l.open(closed); sealed != "" {
		return sealed
	}
	return known[fingerprint]
}
