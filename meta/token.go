package meta

import (
	"crypto/hkdf"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
)

// Tokens are credentials that all brokers of a cluster know, because they derive them from the encryption key. They tell nothing about that
// key, and change with it.
type Tokens struct {
	Owner   Secret // for the HTTP port
	Brokers Secret // for their requests to each other
}

func tokensOf(sealing []byte) (Tokens, error) {
	const size = 24
	both, err := hkdf.Key(sha256.New, sealing, nil, "hawser: tokens", 2*size)
	if err != nil {
		return Tokens{}, fmt.Errorf("derive the token: %w", err)
	}
	return Tokens{Owner: NewSecret(hex.EncodeToString(both[:size])), Brokers: NewSecret(hex.EncodeToString(both[size:]))}, nil
}

// Tokens returns those of this cluster.
func (m *Meta) Tokens() Tokens { return m.sealer.tokens }
