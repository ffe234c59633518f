package source

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/hawserio/hawser/auth/stores"
)

// Security has the configs security.protocol, sasl.* and ssl.*.
type Security struct {
	Protocol             string // PLAINTEXT, SSL, SASL_PLAINTEXT, SASL_SSL
	Mechanism            string // PLAIN, SCRAM-SHA-256, SCRAM-SHA-512, OAUTHBEARER, AWS_MSK_IAM, GSSAPI
	JAAS                 string // sasl.jaas.config with the same syntax as in Java clients
	OAuth                OAuth
	Kerberos             Kerberos
	AWSRegion            string
	KeyStore, TrustStore stores.Store
	Versions             []string // ssl.enabled.protocols; empty: all secure ones
	Ciphers              []string // ssl.cipher.suites; empty: all secure ones
	NoHostCheck          bool     // ssl.endpoint.identification.algorithm is empty
}

func (s Security) protocol() (withTLS, withSASL bool, err error) {
	switch strings.ToUpper(s.Protocol) {
	case "", "PLAINTEXT":
		return false, false, nil
	case "SSL":
		return true, false, nil
	case "SASL_PLAINTEXT":
		return false, true, nil
	case "SASL_SSL":
		return true, true, nil
	}
	return false, false, &Error{Class: Other, Err: fmt.Errorf("security.protocol %q is unknown", s.Protocol),
		Hint: "Use PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL."}
}

// Options returns the kgo options for TLS and authentication of a client that is not for a link.
func (s Security) Options(connectTimeout time.Duration) ([]kgo.Opt, error) {
	d, err := newDialer(Config{Security: s, DialTimeout: connectTimeout}.withDefaults())
	if err != nil {
		return nil, err
	}
	mechanism, err := s.mechanism()
	if err != nil {
		return nil, err
	}
	opts := []kgo.Opt{kgo.Dialer(d.dial)}
	if mechanism != nil {
		opts = append(opts, kgo.SASL(mechanism))
	}
	return opts, nil
}

// secured returns the TLS configuration for connections to the source, or nil without TLS. It reads changed files again.
func (s Security) secured() (*stores.ClientTLS, error) {
	withTLS, _, err := s.protocol()
	if err != nil || !withTLS {
		return nil, err
	}
	made, err := stores.Client{KeyStore: s.KeyStore, TrustStore: s.TrustStore, Versions: s.Versions, Ciphers: s.Ciphers,
		NoHostCheck: s.NoHostCheck}.TLS()
	if refused, ok := errors.AsType[*stores.ClientError](err); ok {
		return nil, &Error{Class: TLS, Err: refused.Err, Hint: refused.Hint}
	}
	return made, err
}
