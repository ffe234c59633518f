package stores

import (
	"cmp"
	"crypto"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"errors"
	"fmt"
	"regexp"
	"strings"

	"github.com/youmark/pkcs8"
)

func readCertificates(text string) ([]*x509.Certificate, error) {
	blocks, err := readPEM(text)
	if err != nil {
		return nil, err
	}
	var certs []*x509.Certificate
	for _, block := range blocks {
		if block.Type != "CERTIFICATE" {
			continue
		}
		cert, err := x509.ParseCertificate(block.Bytes)
		if err != nil {
			return nil, fmt.Errorf("parse certificate %d: %w", len(certs)+1, err)
		}
		certs = append(certs, cert)
	}
	return certs, nil
}

// readPair reads a certificate chain and its key. Both can be in one text, as in a key store file.
func readPair(certText, keyText, password string) (tls.Certificate, error) {
	var pair tls.Certificate
	certText = cmp.Or(certText, keyText)
	keyText = cmp.Or(keyText, certText)
	certs, err := readPEM(certText)
	if err != nil {
		return pair, err
	}
	for _, block := range certs {
		if block.Type == "CERTIFICATE" {
			pair.Certificate = append(pair.Certificate, block.Bytes)
		}
	}
	if len(pair.Certificate) == 0 {
		return pair, errors.New("it has no certificate")
	}
	if pair.PrivateKey, err = firstKey(keyText, password); err != nil {
		return pair, err
	}
	return pair, fits(pair)
}

// PrivateKey reads a PEM file with a key that needs no certificate.
func PrivateKey(path, password string) (crypto.PrivateKey, error) {
	raw, err := Store{Location: path}.file()
	if err != nil {
		return nil, err
	}
	if password == "" && strings.Contains(string(raw), "ENCRYPTED PRIVATE KEY") {
		return nil, errors.New("the private key is encrypted. Set its passphrase")
	}
	return firstKey(string(raw), password)
}

func firstKey(text, password string) (crypto.PrivateKey, error) {
	blocks, err := readPEM(text)
	if err != nil {
		return nil, err
	}
	for _, block := range blocks {
		if strings.HasSuffix(block.Type, "PRIVATE KEY") {
			return readKey(block, password)
		}
	}
	return nil, errors.New("it has no private key")
}

func readKey(block *pem.Block, password string) (crypto.PrivateKey, error) {
	switch block.Type {
	case "ENCRYPTED PRIVATE KEY":
		if password == "" {
			return nil, errors.New("the private key is encrypted. Set ssl.key.password")
		}
		key, err := pkcs8.ParsePKCS8PrivateKey(block.Bytes, []byte(password))
		if err != nil {
			return nil, fmt.Errorf("decrypt the private key with ssl.key.password: %w", err)
		}
		return key, nil
	case "RSA PRIVATE KEY":
		return x509.ParsePKCS1PrivateKey(block.Bytes)
	case "EC PRIVATE KEY":
		return x509.ParseECPrivateKey(block.Bytes)
	case "PRIVATE KEY":
		return x509.ParsePKCS8PrivateKey(block.Bytes)
	}
	return nil, fmt.Errorf("private keys of type %q are not supported", block.Type)
}

// label matches the type of a PEM block. After a damaged BEGIN line, the whole key is read as the type, and no error may show it.
var label = regexp.MustCompile(`^[A-Z0-9 ]{1,40}$`)

// readPEM reads PEM text. Like Java's reader it takes any white space between the
// base64 lines, also the two characters \n that configs on one line carry.
func readPEM(text string) ([]*pem.Block, error) {
	if !strings.Contains(text, "-----BEGIN ") {
		return nil, errors.New("it is not a PEM, JKS or PKCS12 file")
	}
	text = strings.ReplaceAll(text, `\n`, "\n")
	var blocks []*pem.Block
	for {
		_, rest, ok := strings.Cut(text, "-----BEGIN ")
		if !ok {
			return blocks, nil
		}
		kind, rest, ok := strings.Cut(rest, "-----")
		if !ok {
			return nil, errors.New("a BEGIN line is incomplete")
		}
		body, rest, ok := strings.Cut(rest, "-----END "+kind+"-----")
		if !ok && !label.MatchString(kind) {
			return nil, errors.New("a BEGIN line is incomplete")
		}
		if !ok {
			return nil, fmt.Errorf("the END line for %q is missing", kind)
		}
		raw, err := base64.StdEncoding.DecodeString(strings.Join(strings.Fields(body), ""))
		if err != nil {
			return nil, fmt.Errorf("decode %q: %w", kind, err)
		}
		blocks = append(blocks, &pem.Block{Type: kind, Bytes: raw})
		text = rest
	}
}
