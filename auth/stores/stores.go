// Package stores reads keys and certificates from ssl.keystore.* and ssl.truststore.* configs of Kafka: PEM text, or a PEM, JKS or
// PKCS12 file. It detects the format of a file, because Java also writes PKCS12 files with the type JKS.
package stores

import (
	"bytes"
	"cmp"
	"crypto"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/pavlo-v-chernykh/keystore-go/v4"
	"software.sslmate.com/src/go-pkcs12"

	"github.com/hawserio/hawser/internal/textfile"
)

// fileMax is the largest file read, in bytes.
const fileMax = 4 << 20

// Store is a key store or a trust store.
type Store struct {
	Certificates string // PEM text: the chain of a key store, or the CA certificates of a trust store
	Key          string // PEM text; if empty, Certificates has the key too
	Location     string // a file, used if Certificates is empty
	KeyLocation  string // a PEM file with the key, if the file at Location has only the chain
	Password     string // of the file
	KeyPassword  string // of the key in the file; if empty, Password
}

// Given reports whether a store is configured.
func (s Store) Given() bool { return s.Certificates != "" || s.Key != "" || s.Location != "" }

// KeyPair reads a key and its certificates.
func (s Store) KeyPair() (tls.Certificate, error) {
	raw, err := s.file()
	if err != nil {
		return tls.Certificate{}, err
	}
	switch formatOf(raw) {
	case jks:
		return s.pairOfJKS(raw)
	case pkcs12Format:
		return s.pairOfPKCS12(raw)
	}
	chain, key := s.Certificates, s.Key
	if raw != nil {
		chain, key = string(raw), string(raw)
	}
	if raw != nil && s.KeyLocation != "" {
		if raw, err = (Store{Location: s.KeyLocation}).file(); err != nil {
			return tls.Certificate{}, err
		}
		key = string(raw)
	}
	return readPair(chain, key, s.keyPassword())
}

// Roots reads the trusted CA certificates.
func (s Store) Roots() (*x509.CertPool, error) {
	raw, err := s.file()
	if err != nil {
		return nil, err
	}
	var certs []*x509.Certificate
	switch formatOf(raw) {
	case jks:
		certs, err = s.rootsOfJKS(raw)
	case pkcs12Format:
		certs, err = s.rootsOfPKCS12(raw)
	default:
		text := s.Certificates
		if raw != nil {
			text = string(raw)
		}
		certs, err = readCertificates(text)
	}
	if err == nil && len(certs) == 0 {
		err = errors.New("it has no trusted certificate")
	}
	if err != nil {
		return nil, err
	}
	pool := x509.NewCertPool()
	for _, cert := range certs {
		pool.AddCert(cert)
	}
	return pool, nil
}

func (s Store) keyPassword() string { return cmp.Or(s.KeyPassword, s.Password) }

// file returns the content of the store's file, nil if there is text instead.
func (s Store) file() ([]byte, error) {
	if s.Certificates != "" || s.Location == "" {
		return nil, nil
	}
	file, err := os.Open(s.Location)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	raw, err := io.ReadAll(io.LimitReader(file, fileMax+1))
	switch {
	case err != nil:
		return nil, fmt.Errorf("read %s: %w", s.Location, err)
	case len(raw) > fileMax:
		return nil, fmt.Errorf("%s has more than %d bytes", s.Location, fileMax)
	case len(raw) == 0:
		return nil, fmt.Errorf("%s is empty", s.Location)
	}
	if formatOf(raw) != pemFormat {
		return raw, nil
	}
	return textfile.Text(raw) // PEM files from Windows can have a byte order mark
}

type format int8

const (
	pemFormat format = iota
	jks
	pkcs12Format
)

var jksMagic = []byte{0xfe, 0xed, 0xfe, 0xed}

func formatOf(raw []byte) format {
	switch {
	case bytes.HasPrefix(raw, jksMagic):
		return jks
	case len(raw) > 0 && raw[0] == 0x30: // a DER sequence, which no PEM text begins with
		if !bytes.Contains(raw, []byte("-----BEGIN")) {
			return pkcs12Format
		}
	}
	return pemFormat
}

// explain replaces unclear errors of the libraries about passwords.
func (s Store) explain(err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, pkcs12.ErrIncorrectPassword) || strings.Contains(err.Error(), "digest"):
		return fmt.Errorf("open %s: the password of the store is wrong or missing, or the file is damaged", s.Location)
	}
	return fmt.Errorf("open %s: %w", s.Location, err)
}

func (s Store) pairOfPKCS12(raw []byte) (tls.Certificate, error) {
	key, first, others, err := pkcs12.DecodeChain(raw, s.Password)
	if err != nil {
		return tls.Certificate{}, s.explain(err)
	}
	all := [][]byte{first.Raw}
	for _, cert := range others {
		all = append(all, cert.Raw)
	}
	// The trusted certificates of the store can come before the certificate of the key.
	leaf := max(0, slices.IndexFunc(all, func(cert []byte) bool {
		return fits(tls.Certificate{Certificate: [][]byte{cert}, PrivateKey: key}) == nil
	}))
	pair := tls.Certificate{Certificate: slices.Concat(all[leaf:], all[:leaf]), PrivateKey: key}
	return pair, fits(pair)
}

// rootsOfPKCS12 refuses a file with a key. Java trusts the marked certificates in it, but not those that only belong to the chain of the key, and
// the library does not tell them apart.
func (s Store) rootsOfPKCS12(raw []byte) ([]*x509.Certificate, error) {
	certs, err := pkcs12.DecodeTrustStore(raw, s.Password)
	if err != nil {
		if _, _, _, other := pkcs12.DecodeChain(raw, s.Password); other == nil {
			return nil, fmt.Errorf("%s has a private key, and a PKCS12 trust store can only have certificates. Export the trusted "+
				"certificates to a PEM file with keytool -exportcert -rfc", s.Location)
		}
	}
	return certs, s.explain(err)
}

func (s Store) loadJKS(raw []byte) (keystore.KeyStore, error) {
	if err := checkJKS(raw); err != nil {
		return keystore.KeyStore{}, fmt.Errorf("open %s: %w", s.Location, err)
	}
	store := keystore.New(keystore.WithOrderedAliases())
	if err := store.Load(bytes.NewReader(raw), []byte(s.Password)); err != nil {
		return store, s.explain(err)
	}
	return store, nil
}

// pairOfJKS returns the first key by alias.
func (s Store) pairOfJKS(raw []byte) (tls.Certificate, error) {
	var pair tls.Certificate
	store, err := s.loadJKS(raw)
	if err != nil {
		return pair, err
	}
	for _, alias := range store.Aliases() {
		if !store.IsPrivateKeyEntry(alias) {
			continue
		}
		entry, err := store.GetPrivateKeyEntry(alias, []byte(s.keyPassword()))
		if err != nil {
			return pair, fmt.Errorf("open the key %s of %s: ssl.key.password is wrong or missing", alias, s.Location)
		}
		for _, cert := range entry.CertificateChain {
			pair.Certificate = append(pair.Certificate, cert.Content)
		}
		if pair.PrivateKey, err = x509.ParsePKCS8PrivateKey(entry.PrivateKey); err != nil {
			return pair, fmt.Errorf("read the key %s of %s: %w", alias, s.Location, err)
		}
		return pair, fits(pair)
	}
	return pair, fmt.Errorf("%s has no private key", s.Location)
}

func (s Store) rootsOfJKS(raw []byte) ([]*x509.Certificate, error) {
	if s.Password == "" {
		// As in Java, the password only proves that the file was not changed.
		certs, err := certificatesOfJKS(raw)
		if err != nil {
			return nil, fmt.Errorf("open %s: %w", s.Location, err)
		}
		return certs, nil
	}
	store, err := s.loadJKS(raw)
	if err != nil {
		return nil, err
	}
	var certs []*x509.Certificate
	for _, alias := range store.Aliases() {
		if !store.IsTrustedCertificateEntry(alias) {
			continue
		}
		entry, err := store.GetTrustedCertificateEntry(alias)
		if err != nil {
			return nil, s.explain(err)
		}
		cert, err := x509.ParseCertificate(entry.Certificate.Content)
		if err != nil {
			return nil, fmt.Errorf("parse the certificate %s of %s: %w", alias, s.Location, err)
		}
		certs = append(certs, cert)
	}
	return certs, nil
}

// fits returns an error if the key and certificate do not match.
func fits(pair tls.Certificate) error {
	if len(pair.Certificate) == 0 {
		return errors.New("it has no certificate")
	}
	leaf, err := x509.ParseCertificate(pair.Certificate[0])
	if err != nil {
		return fmt.Errorf("parse the certificate: %w", err)
	}
	signer, ok := pair.PrivateKey.(crypto.Signer)
	if !ok {
		return errors.New("the private key cannot sign")
	}
	public, ok := signer.Public().(interface{ Equal(crypto.PublicKey) bool })
	if !ok || !public.Equal(leaf.PublicKey) {
		return errors.New("the private key does not match the first certificate")
	}
	return nil
}

// jksMost is more than the number of entries in any store.
const jksMost = 1 << 16

// checkJKS checks the lengths in a JKS file, because the library allocates memory for them before it checks the size of the file.
func checkJKS(raw []byte) error { return walkJKS(raw, func([]byte) {}) }

// certificatesOfJKS reads the trusted certificates without checking the password of the file.
func certificatesOfJKS(raw []byte) ([]*x509.Certificate, error) {
	var certs []*x509.Certificate
	var bad error
	err := walkJKS(raw, func(content []byte) {
		cert, err := x509.ParseCertificate(content)
		if err != nil {
			bad = fmt.Errorf("parse certificate %d: %w", len(certs)+1, err)
			return
		}
		certs = append(certs, cert)
	})
	return certs, errors.Join(err, bad)
}

// walkJKS calls trusted with each trusted certificate.
func walkJKS(raw []byte, trusted func(content []byte)) error {
	w := &walker{rest: raw[len(jksMagic):]}
	version := w.number()
	if version != 1 && version != 2 {
		return errors.New("it is a JKS of an unknown version")
	}
	certificate := func() []byte {
		if version == 2 {
			w.skip(w.short())
		}
		return w.take(w.number())
	}
	for range min(w.number(), jksMost) {
		tag := w.number()
		w.skip(w.short())
		w.skip(8)
		if tag == 1 {
			w.skip(w.number())
			for range min(w.number(), jksMost) {
				certificate()
				if w.broken {
					break
				}
			}
		} else if content := certificate(); !w.broken {
			trusted(content)
		}
		if w.broken {
			break
		}
	}
	if w.broken || len(w.rest) != 20 {
		return errors.New("the file is damaged or incomplete")
	}
	return nil
}

// walker steps over a file's parts.
type walker struct {
	rest   []byte
	broken bool
}

func (w *walker) take(n int) []byte {
	if w.broken || n > len(w.rest) {
		w.broken = true
		return nil
	}
	taken := w.rest[:n]
	w.rest = w.rest[n:]
	return taken
}

func (w *walker) skip(n int) { w.take(n) }

func (w *walker) number() int { return bigEndian(w.take(4)) }
func (w *walker) short() int  { return bigEndian(w.take(2)) }

func bigEndian(b []byte) int {
	n := 0
	for _, one := range b {
		n = n<<8 | int(one)
	}
	return n
}
