package settings

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/hawserio/hawser/auth/stores"
	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/link/remote/protocol"
	"github.com/hawserio/hawser/link/remote/source"
)

// ReadKeyStore reads the certificate that a link shows to its other cluster. It is empty if none is set.
func ReadKeyStore(set map[string]string) (stores.Store, error) {
	security, err := readSecurity(reader{v: config.Link.Values(set)})
	return security.KeyStore, err
}

// readLocal reads how the link connects to its own cluster.
func (s *Settings) readLocal(r reader) error {
	security, err := readSecurity(reader{r.v, "local."})
	if err != nil {
		return fmt.Errorf("local.: %w", err)
	}
	s.Local = Local{
		Source: s.Source, Listener: r.text(KeyLocalListener),
		Backoff: r.millis("reconnect.backoff.ms", 50*time.Millisecond), BackoffMax: r.millis("reconnect.backoff.max.ms", time.Second),
	}
	s.Local.Source.Bootstrap, s.Local.Source.Map, s.Local.Source.Security = nil, nil, security
	return nil
}

func readSource(name string, r reader) (source.Config, error) {
	addresses, err := parseAddressMap(r.text(KeyAddressMap))
	if err != nil {
		return source.Config{}, err
	}
	security, err := readSecurity(r)
	if err != nil {
		return source.Config{}, err
	}
	request := r.millis("request.timeout.ms", 30*time.Second)
	// The defaults for all retries and for fetches do not exceed what is set for one request.
	within := func(name string) time.Duration {
		if r.v.IsDefault(r.prefix + name) {
			return min(request, r.millis(name, request))
		}
		return r.millis(name, request)
	}
	return source.Config{
		IsTarget:        upper(r.text(KeyMode), "") == config.ModePush,
		Bootstrap:       r.list(KeyBootstrap),
		Map:             addresses,
		Security:        security,
		ClientID:        protocol.LinkClientPrefix + name,
		RequestTimeout:  request,
		APITimeout:      within("default.api.timeout.ms"),
		FetchTimeout:    within("replica.socket.timeout.ms"),
		DialTimeout:     r.millis("socket.connection.setup.timeout.ms", 10*time.Second),
		DialTimeoutMax:  r.millis("socket.connection.setup.timeout.max.ms", 30*time.Second),
		IdleTimeout:     r.millis("connections.max.idle.ms", 10*time.Minute),
		RetryBackoff:    r.millis("retry.backoff.ms", 100*time.Millisecond),
		RetryBackoffMax: r.millis("retry.backoff.max.ms", time.Second),
		CanonicalNames:  r.text("client.dns.lookup") == "resolve_canonical_bootstrap_servers_only",
		ReceiveBuffer:   int(r.number("replica.socket.receive.buffer.bytes", -1)),
		MaxReadBytes:    maxReadBytes,
		MetadataAge:     r.millis("metadata.max.age.ms", 10*time.Second),
	}, nil
}

// maxReadBytes bounds one response of the source. A batch may be as large as max.message.bytes permits.
const maxReadBytes = 256 << 20

func readSecurity(r reader) (source.Security, error) {
	s := source.Security{
		Protocol:  r.text("security.protocol"),
		Mechanism: r.text("sasl.mechanism"),
		JAAS:      r.text("sasl.jaas.config"),
		OAuth: source.OAuth{
			Endpoint:     r.text("sasl.oauthbearer.token.endpoint.url"),
			ClientID:     r.text("sasl.oauthbearer.client.credentials.client.id"),
			ClientSecret: r.text("sasl.oauthbearer.client.credentials.client.secret"),
			Scope:        r.text("sasl.oauthbearer.scope"),
			EscapeHeader: r.on("sasl.oauthbearer.header.urlencode"),
			Assertion:    readAssertion(r),
		},
		Kerberos:    source.Kerberos{Service: r.text("sasl.kerberos.service.name"), Config: r.text("sasl.kerberos.config.file")},
		AWSRegion:   r.text("sasl.aws.region"),
		Versions:    versionsUpTo(r.text("ssl.protocol"), r.list("ssl.enabled.protocols")),
		Ciphers:     r.list("ssl.cipher.suites"),
		NoHostCheck: r.text("ssl.endpoint.identification.algorithm") == "",
	}
	s.KeyStore, s.TrustStore = readStores(r)
	if r.prefix == "" {
		s.OAuth.Vendor = config.TokenVendor(r.v)
	}
	if len(s.Versions) == 0 {
		return s, errors.New("ssl.protocol=TLSv1.2 excludes all of ssl.enabled.protocols. Set ssl.protocol to TLSv1.3, or add TLSv1.2")
	}
	if s.KeyStore.Given() {
		if _, err := s.KeyStore.KeyPair(); err != nil {
			return s, storeError("ssl.keystore", "the key and its certificates", err)
		}
	}
	if s.TrustStore.Given() {
		if _, err := s.TrustStore.Roots(); err != nil {
			return s, storeError("ssl.truststore", "the trusted CA certificates", err)
		}
	}
	return s, nil
}

// storeError explains why a store cannot be read. A user expects that the command opens its file, so the error says who does, and where. The
// command line recognizes the words "cannot open the file PATH (", and then tries a relative path in its own folder.
func storeError(store, content string, err error) error {
	unopened, is := errors.AsType[*fs.PathError](err)
	if !is || unopened.Op != "open" {
		return fmt.Errorf("read %s: %w. Set %s as PEM text, or a PEM, JKS or PKCS12 file and its password", store, err, content)
	}
	where := ""
	if full, err := filepath.Abs(unopened.Path); err == nil && !filepath.IsAbs(unopened.Path) {
		where = ". It has looked for " + full
	}
	return fmt.Errorf("read %s: the broker cannot open the file %s (%w)%s. Each broker opens this file on its own machine, so put it there and "+
		"give its full path, or set %s as PEM text", store, unopened.Path, unopened.Err, where, content)
}

func readStores(r reader) (keys, trusted stores.Store) {
	keys = stores.Store{
		Certificates: r.text("ssl.keystore.certificate.chain"), Key: r.text("ssl.keystore.key"), Location: r.text("ssl.keystore.location"),
		Password: r.text("ssl.keystore.password"), KeyPassword: r.text("ssl.key.password"), KeyLocation: r.text("ssl.key.location"),
	}
	trusted = stores.Store{
		Certificates: r.text("ssl.truststore.certificates"), Location: r.text("ssl.truststore.location"), Password: r.text("ssl.truststore.password"),
	}
	return keys, trusted
}

func readAssertion(r reader) source.Assertion {
	return source.Assertion{
		File:       r.text("sasl.oauthbearer.assertion.file"),
		KeyFile:    r.text("sasl.oauthbearer.assertion.private.key.file"),
		Passphrase: r.text("sasl.oauthbearer.assertion.private.key.passphrase"),
		Algorithm:  r.text("sasl.oauthbearer.assertion.algorithm"),
		Template:   r.text("sasl.oauthbearer.assertion.template.file"),
		Issuer:     r.text("sasl.oauthbearer.assertion.claim.iss"),
		Subject:    r.text("sasl.oauthbearer.assertion.claim.sub"),
		Audience:   r.text("sasl.oauthbearer.assertion.claim.aud"),
		Life:       time.Duration(r.number("sasl.oauthbearer.assertion.claim.exp.seconds", 0)) * time.Second,
		Before:     time.Duration(r.number("sasl.oauthbearer.assertion.claim.nbf.seconds", 0)) * time.Second,
		WithID:     r.on("sasl.oauthbearer.assertion.claim.jti.include"),
		IsGrant:    r.text("sasl.oauthbearer.jwt.retriever.class") == config.JWTBearerRetriever,
	}
}

// versionsUpTo removes TLS 1.3 if ssl.protocol is TLSv1.2: Kafka's clients do not use newer versions than ssl.protocol.
func versionsUpTo(newest string, enabled []string) []string {
	return slices.DeleteFunc(slices.Clone(enabled), func(version string) bool { return newest == "TLSv1.2" && version == "TLSv1.3" })
}

// parseAddressMap reads bootstrap.address.map: advertised=dialed pairs with commas between.
func parseAddressMap(text string) (map[string]string, error) {
	if strings.TrimSpace(text) == "" {
		return nil, nil
	}
	m := map[string]string{}
	for pair := range strings.SplitSeq(text, ",") {
		from, to, is := strings.Cut(strings.TrimSpace(pair), "=")
		if !is || from == "" || to == "" {
			return nil, fmt.Errorf("%s: %q is not advertised-host:port=host:port", KeyAddressMap, pair)
		}
		m[from] = to
	}
	return m, nil
}
