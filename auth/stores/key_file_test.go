package stores

import (
	"bytes"
	"crypto/ed25519"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"math/big"
	"os"
	"path/filepath"
	"testing"
	"time"
)

// The certificate and its key are two files, as in a Secret of Kubernetes. A renewal can replace one before the other.
func TestARenewedCertificateWithAKeyFile(t *testing.T) {
	t.Parallel()
	dir, now := t.TempDir(), time.Now()
	s := Store{Location: filepath.Join(dir, "tls.crt"), KeyLocation: filepath.Join(dir, "tls.key")}
	write := func(file, kind string, der []byte) {
		t.Helper()
		now = now.Add(lookEvery)
		if err := errors.Join(os.WriteFile(file, pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}), 0o600), os.Chtimes(file, now, now)); err != nil {
			t.Fatal(err)
		}
	}
	issue := func(seed byte) (cert, key []byte) {
		private, template := ed25519.NewKeyFromSeed(bytes.Repeat([]byte{seed}, ed25519.SeedSize)), &x509.Certificate{SerialNumber: big.NewInt(1)}
		cert, err := x509.CreateCertificate(nil, template, template, private.Public(), private)
		key, failed := x509.MarshalPKCS8PrivateKey(private)
		if err := errors.Join(err, failed); err != nil {
			t.Fatal(err)
		}
		return cert, key
	}
	first, key := issue(1)
	write(s.Location, "CERTIFICATE", first)
	write(s.KeyLocation, "PRIVATE KEY", key)
	live, err := s.LiveKeyPair()
	if err != nil {
		t.Fatal(err)
	}
	now = time.Now().Add(time.Hour)
	second, key := issue(2)
	write(s.Location, "CERTIFICATE", second)
	if pair, err := live.Current(now); err != nil || !bytes.Equal(pair.Certificate[0], first) {
		t.Errorf("a certificate without its key replaced the old one: %v", err)
	}
	write(s.KeyLocation, "PRIVATE KEY", key)
	if pair, err := live.Current(now); err != nil || !bytes.Equal(pair.Certificate[0], second) {
		t.Errorf("the renewed certificate is not used: %v", err)
	}
}
