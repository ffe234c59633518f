package stores

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"time"
)

// Client has the ssl.* configs of a Kafka client.
type Client struct {
	KeyStore, TrustStore Store    // empty: no client certificate; the system's CA certificates
	Versions             []string // ssl.enabled.protocols; empty: all secure ones
	Ciphers              []string // ssl.cipher.suites; empty: all secure ones
	NoHostCheck          bool     // ssl.endpoint.identification.algorithm is empty
}

// ClientError is an error in a config.
type ClientError struct {
	Err  error
	Hint string // what to do, a sentence
}

// Error returns the error with its hint.
func (e *ClientError) Error() string { return e.Err.Error() + ". " + e.Hint }

// Unwrap gives the cause.
func (e *ClientError) Unwrap() error { return e.Err }

// ClientTLS creates the TLS configuration of connections. Stores in files are loaded again after a change.
type ClientTLS struct {
	base  *tls.Config
	roots *Live[*x509.CertPool]   // nil: the system's CA certificates
	pair  *Live[*tls.Certificate] // nil: none
	// anyHost checks the certificate chain but not the host name.
	anyHost bool
}

// TLS loads the stores. An error is a *ClientError.
func (c Client) TLS() (*ClientTLS, error) {
	made := &ClientTLS{base: &tls.Config{MinVersion: tls.VersionTLS12}, anyHost: c.NoHostCheck}
	var err error
	if made.base.MinVersion, made.base.MaxVersion, err = versions(c.Versions); err != nil {
		return nil, err
	}
	if err := ChooseCiphers(made.base, c.Ciphers); err != nil {
		return nil, err
	}
	if c.TrustStore.Given() {
		if made.roots, err = c.TrustStore.LiveRoots(); err != nil {
			return nil, &ClientError{fmt.Errorf("read ssl.truststore: %w", err),
				"Set the trusted CA certificates as PEM text, or a PEM, JKS or PKCS12 file and its password."}
		}
	}
	if c.KeyStore.Given() {
		if made.pair, err = c.KeyStore.LiveKeyPair(); err != nil {
			return nil, &ClientError{fmt.Errorf("read ssl.keystore: %w", err),
				"Set the key and certificates as PEM text, or a PEM, JKS or PKCS12 file and its password. If the key has another password, set ssl.key.password."}
		}
	}
	return made, nil
}

// Config returns the configuration for one connection. If host is empty, the caller must set the server name.
func (m *ClientTLS) Config(host string) (*tls.Config, error) {
	cfg := m.base.Clone()
	cfg.ServerName = host
	now := time.Now()
	if m.roots != nil {
		roots, err := m.roots.Current(now)
		if err != nil {
			return nil, err
		}
		cfg.RootCAs = roots
	}
	if m.pair != nil {
		pair, err := m.pair.Current(now)
		if err != nil {
			return nil, err
		}
		cfg.Certificates = []tls.Certificate{*pair}
	}
	if m.anyHost {
		skipHostName(cfg)
	}
	return cfg, nil
}

var tlsVersions = map[string]uint16{"TLSv1.2": tls.VersionTLS12, "TLSv1.3": tls.VersionTLS13}

// versions reads ssl.enabled.protocols; none is all.
func versions(names []string) (lowest, highest uint16, err error) {
	for _, name := range names {
		version, known := tlsVersions[name]
		if !known {
			return 0, 0, &ClientError{fmt.Errorf("ssl.enabled.protocols: %q is not supported", name), "Use TLSv1.2 or TLSv1.3."}
		}
		if lowest == 0 || version < lowest {
			lowest = version
		}
		highest = max(highest, version)
	}
	lowest = cmp.Or(lowest, tls.VersionTLS12)
	return lowest, highest, nil
}

// ChooseCiphers limits TLS to a list of cipher suites with IANA names. An empty list allows all secure ones. The suites of TLS 1.3
// can only be allowed together. As in Java, unsupported names are ignored if others remain.
func ChooseCiphers(cfg *tls.Config, names []string) error {
	if len(names) == 0 {
		return nil
	}
	var chosen []uint16
	newest := false
	for _, suite := range tls.CipherSuites() {
		switch {
		case !slices.Contains(names, suite.Name):
		case slices.Contains(suite.SupportedVersions, tls.VersionTLS12):
			chosen = append(chosen, suite.ID)
		default:
			newest = true
		}
	}
	highest := cfg.MaxVersion == 0 || cfg.MaxVersion == tls.VersionTLS13
	switch {
	case len(chosen) == 0 && !(newest && highest), cfg.MinVersion == tls.VersionTLS13 && !newest:
		return &ClientError{fmt.Errorf("ssl.cipher.suites: none of %q is supported with these ssl.enabled.protocols", names),
			"Leave it empty, or use suite names such as TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384."}
	case len(chosen) == 0:
		cfg.MinVersion = tls.VersionTLS13
	case !newest:
		cfg.MaxVersion = tls.VersionTLS12
	}
	cfg.CipherSuites = chosen
	return nil
}

// skipHostName checks the certificate chain but not the host name, for an empty ssl.endpoint.identification.algorithm.
func skipHostName(cfg *tls.Config) {
	roots := cfg.RootCAs
	cfg.InsecureSkipVerify = true
	cfg.VerifyConnection = func(state tls.ConnectionState) error {
		if len(state.PeerCertificates) == 0 {
			return errors.New("tls: the broker sent no certificate")
		}
		opts := x509.VerifyOptions{Roots: roots, Intermediates: x509.NewCertPool()}
		for _, cert := range state.PeerCertificates[1:] {
			opts.Intermediates.AddCert(cert)
		}
		_, err := state.PeerCertificates[0].Verify(opts)
		return err
	}
}
