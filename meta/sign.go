package meta

import (
	"crypto/ed25519"
	"crypto/hkdf"
	"crypto/sha256"
	"fmt"
)

// signingKey derives the key for reports from the encryption key. All brokers of a cluster then sign with the same key, and there is
// no second key to back up.
func signingKey(sealing []byte) (ed25519.PrivateKey, error) {
	seed, err := hkdf.Key(sha256.New, sealing, nil, "hawser: reports of verifications", ed25519.SeedSize)
	if err != nil {
		return nil, fmt.Errorf("derive the key that signs reports: %w", err)
	}
	return ed25519.NewKeyFromSeed(seed), nil
}

// SigningKey signs the cluster's reports. It changes with the key file.
func (m *Meta) SigningKey() ed25519.PrivateKey { return m.sealer.signing }
