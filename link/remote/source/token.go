package source

import (
	"cmp"
	"context"
	"crypto/tls"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/hawserio/hawser/auth/stores"
	"github.com/hawserio/hawser/config"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/oauth"

	"github.com/hawserio/hawser/internal/textfile"
)

// OAuth has the configs to get tokens for OAUTHBEARER (KIP-768, KIP-1139).
type OAuth struct {
	Endpoint               string // sasl.oauthbearer.token.endpoint.url: http, https, or file
	ClientID, ClientSecret string // …client.credentials.client.id and .secret, or clientId and clientSecret of the login module
	Scope                  string // sasl.oauthbearer.scope, or scope of the login module
	Audience               string // oauth.audience of the login module
	EscapeHeader           bool   // sasl.oauthbearer.header.urlencode
	Assertion              Assertion
	Vendor                 string // config.TokenVendor
	Allowed                Allowed
}

// Allowed has the credentials of the machine that a link may use. They are sent to servers that the link names, which can belong to somebody else.
type Allowed struct {
	Files  []string // as file URLs
	Google bool     // the application default credentials
	All    bool     // whoever has written the configs also runs the process
}

func (a Allowed) check(paths ...string) error {
	for _, path := range paths {
		if path != "" && !a.All && !slices.ContainsFunc(a.Files, func(listed string) bool {
			u, err := url.Parse(listed)
			return err == nil && u.Scheme == "file" && u.Path == path
		}) {
			return fmt.Errorf("the file %s is not allowed. Add file://%[1]s to the broker config hawser.link.token.files", path)
		}
	}
	return nil
}

const (
	tokenAnswerMax = 1 << 20
	tokenTimeout   = 10 * time.Second
	tokenMax       = 64 << 10
	// renewAfter is the part of a token's lifetime after which it is renewed, as in Kafka
	// (sasl.login.refresh.window.factor).
	renewAfter = 0.8
	// unknownLife is how long a token without an expiration time is used.
	unknownLife = 30 * time.Second
)

// tokens requests tokens, keys or tickets, and keeps the last one. Its lock is a channel, so that a waiting caller can be canceled.
type tokens[T any] struct {
	fetch func(context.Context) (T, time.Time, error)
	now   func() time.Time
	lock  chan struct{}

	token T
	renew time.Time // time of the next renewal
	until time.Time
}

func newTokens[T any](fetch func(context.Context) (T, time.Time, error), now func() time.Time) *tokens[T] {
	return &tokens[T]{fetch: fetch, now: now, lock: make(chan struct{}, 1)}
}

// get returns a valid token. If it cannot be renewed, the old one is used until it expires.
func (t *tokens[T]) get(ctx context.Context) (none T, _ error) {
	select {
	case t.lock <- struct{}{}:
	case <-ctx.Done():
		return none, ctx.Err()
	}
	defer func() { <-t.lock }()
	now := t.now()
	if now.Before(t.renew) {
		return t.token, nil
	}
	ctx, cancel := context.WithTimeout(ctx, tokenTimeout)
	defer cancel()
	token, until, err := t.fetch(ctx)
	if err != nil {
		if now.Before(t.until) {
			return t.token, nil
		}
		return none, err
	}
	if until.IsZero() {
		until = now.Add(unknownLife)
	}
	t.token, t.until = token, until
	t.renew = now.Add(time.Duration(float64(until.Sub(now)) * renewAfter))
	return token, nil
}

func (o OAuth) failed(err error) error {
	hint := "Check sasl.oauthbearer.token.endpoint.url, the client id and the client secret."
	switch {
	case o.Vendor == config.GoogleHandler:
		hint = "See docs/logins.md for Google's credentials."
	case o.Assertion.given():
		hint = "Check sasl.oauthbearer.token.endpoint.url and the sasl.oauthbearer.assertion configs."
	}
	return &Error{Class: Auth, Err: fmt.Errorf("get a token for OAUTHBEARER: %w", err), Hint: hint}
}

// bearerMechanism authenticates with tokens. options are those of the login module.
func bearerMechanism(o OAuth, options map[string]string) (sasl.Mechanism, error) {
	fill := func(field *string, option string) {
		*field = cmp.Or(*field, options[option])
	}
	fill(&o.ClientID, "clientId")
	fill(&o.ClientSecret, "clientSecret")
	fill(&o.Scope, "scope")
	fill(&o.Endpoint, "oauth.token.endpoint.uri")
	fill(&o.Audience, "oauth.audience")
	fetch, err := o.fetcher(options)
	if err != nil {
		return nil, o.failed(err)
	}
	extensions := map[string]string{}
	for name, value := range options {
		if key, is := strings.CutPrefix(name, "extension_"); is {
			if !extension.MatchString(key+"="+value) || key == "auth" {
				return nil, &Error{Class: Auth, Err: fmt.Errorf("sasl.jaas.config: the extension %.50q is malformed", key),
					Hint: "Use only letters in names, and printable characters in values."}
			}
			extensions[key] = value
		}
	}
	kept := newTokens(fetch, time.Now)
	return oauth.Oauth(func(ctx context.Context) (oauth.Auth, error) {
		token, err := kept.get(ctx)
		if err != nil {
			return oauth.Auth{}, o.failed(err)
		}
		return oauth.Auth{Token: token, Extensions: extensions}, nil
	}), nil
}

var (
	extension = regexp.MustCompile(`^[A-Za-z]+=[\x21-\x7E \t\r\n]+$`)
	jwt       = regexp.MustCompile(`^[A-Za-z0-9_=-]+\.[A-Za-z0-9_=-]+\.[A-Za-z0-9_=-]*$`)
)

func (o OAuth) fetcher(options map[string]string) (func(context.Context) (string, time.Time, error), error) {
	address, err := url.Parse(o.Endpoint)
	switch {
	case o.Vendor == config.GoogleHandler && !o.Allowed.Google && !o.Allowed.All:
		return nil, errors.New("the link would send an access token of this machine to the source. To allow that, set the broker config " +
			"hawser.link.google.credentials.enable=true")
	case o.Vendor == config.GoogleHandler:
		return googleToken, nil
	case o.Endpoint == "":
		return nil, errors.New("sasl.oauthbearer.token.endpoint.url is not set")
	case err != nil:
		return nil, errors.New("sasl.oauthbearer.token.endpoint.url is not a valid URL")
	case address.Scheme == "file":
		return func(context.Context) (string, time.Time, error) { return tokenFromFile(address.Path) }, o.Allowed.check(cmp.Or(address.Path, o.Endpoint))
	case address.Host == "" || address.Scheme != "http" && address.Scheme != "https":
		return nil, errors.New("sasl.oauthbearer.token.endpoint.url must be https://host/path, http://host/path or file:///path")
	case o.Assertion.given():
		if err := o.Allowed.check(o.Assertion.File, o.Assertion.KeyFile, o.Assertion.Template); err != nil {
			return nil, err
		}
	case o.Assertion.IsGrant:
		return nil, errors.New("JwtBearerJwtRetriever needs sasl.oauthbearer.assertion.file or sasl.oauthbearer.assertion.private.key.file")
	case o.ClientID == "" || o.ClientSecret == "":
		return nil, errors.New("the client id or secret is missing. Set sasl.oauthbearer.client.credentials.client.id and .secret, or clientId " +
			"and clientSecret in sasl.jaas.config")
	}
	secured, err := endpointTLS(options)
	if err != nil {
		return nil, err
	}
	return o.granter(secured), nil
}

// Tokens returns a function that gets tokens with the client secret for another service, and keeps each until it must be renewed.
func (o OAuth) Tokens(secured *tls.Config) func(context.Context) (string, error) {
	return newTokens(o.granter(secured), time.Now).get
}

func (o OAuth) granter(secured *tls.Config) func(context.Context) (string, time.Time, error) {
	transport := &http.Transport{Proxy: http.ProxyFromEnvironment, DisableKeepAlives: true, TLSClientConfig: secured}
	client := &http.Client{Timeout: tokenTimeout, Transport: transport, CheckRedirect: func(*http.Request, []*http.Request) error {
		return http.ErrUseLastResponse // send the secret only to the configured address
	}}
	return func(ctx context.Context) (string, time.Time, error) { return o.grant(ctx, client) }
}

// endpointTLS reads the stores for the token endpoint. As in Kafka, they are options of the login module.
func endpointTLS(options map[string]string) (*tls.Config, error) {
	cfg := &tls.Config{MinVersion: tls.VersionTLS12}
	trust := stores.Store{Certificates: options["ssl.truststore.certificates"], Location: options["ssl.truststore.location"],
		Password: options["ssl.truststore.password"]}
	if trust.Given() {
		var err error
		if cfg.RootCAs, err = trust.Roots(); err != nil {
			return nil, fmt.Errorf("read ssl.truststore of sasl.jaas.config: %w", err)
		}
	}
	own := stores.Store{Certificates: options["ssl.keystore.certificate.chain"], Key: options["ssl.keystore.key"],
		Location: options["ssl.keystore.location"], Password: options["ssl.keystore.password"], KeyPassword: options["ssl.key.password"]}
	if own.Given() {
		pair, err := own.LiveKeyPair()
		if err != nil {
			return nil, fmt.Errorf("read ssl.keystore of sasl.jaas.config: %w", err)
		}
		cfg.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return pair.Current(time.Now()) }
	}
	return cfg, nil
}

func tokenFromFile(path string) (string, time.Time, error) {
	file, err := os.Open(path)
	if err != nil {
		return "", time.Time{}, err
	}
	defer file.Close()
	raw, err := io.ReadAll(io.LimitReader(file, tokenMax+1))
	if err != nil {
		return "", time.Time{}, err
	}
	text, err := textfile.Text(raw)
	if err != nil {
		return "", time.Time{}, err
	}
	token := strings.TrimSpace(string(text))
	if len(raw) > tokenMax || !jwt.MatchString(token) {
		return "", time.Time{}, fmt.Errorf("%s does not hold a token", path)
	}
	return token, endOf(token), nil
}

// request asks for a token with a client secret (RFC 6749, section 4.4) or with an assertion (RFC 7523).
func (o OAuth) request(ctx context.Context) (*http.Request, error) {
	fields := map[string]string{"grant_type": "client_credentials", "scope": o.Scope, "audience": o.Audience}
	if o.Assertion.given() {
		assertion, err := o.Assertion.text(time.Now())
		switch {
		case err != nil:
			return nil, err
		case o.Assertion.IsGrant:
			fields["grant_type"], fields["assertion"] = "urn:ietf:params:oauth:grant-type:jwt-bearer", assertion
		default:
			fields["client_assertion_type"] = "urn:ietf:params:oauth:client-assertion-type:jwt-bearer"
			fields["client_assertion"], fields["client_id"] = assertion, o.ClientID
		}
	}
	form := url.Values{}
	for name, value := range fields {
		if value != "" {
			form.Set(name, value)
		}
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, o.Endpoint, strings.NewReader(form.Encode()))
	if err != nil {
		return nil, err
	}
	if id, secret := o.ClientID, o.ClientSecret; !o.Assertion.given() {
		if o.EscapeHeader {
			id, secret = url.QueryEscape(id), url.QueryEscape(secret)
		}
		request.SetBasicAuth(id, secret)
	}
	request.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	request.Header.Set("Accept", "application/json")
	return request, nil
}

// grant gets a token from the endpoint.
func (o OAuth) grant(ctx context.Context, client *http.Client) (string, time.Time, error) {
	request, err := o.request(ctx)
	if err != nil {
		return "", time.Time{}, err
	}
	answer, err := client.Do(request)
	if err != nil {
		return "", time.Time{}, err
	}
	defer answer.Body.Close()
	raw, err := io.ReadAll(io.LimitReader(answer.Body, tokenAnswerMax))
	if err != nil {
		return "", time.Time{}, fmt.Errorf("read the response of %s: %w", config.WithoutPassword(o.Endpoint), err)
	}
	var body struct {
		Token     string          `json:"access_token"`
		ExpiresIn json.RawMessage `json:"expires_in"` // seconds; some issuers send a string
		Error     string          `json:"error"`
		Text      string          `json:"error_description"`
	}
	badJSON := json.Unmarshal(raw, &body)
	switch {
	case answer.StatusCode != http.StatusOK:
		return "", time.Time{}, fmt.Errorf("%s returned %s: %.100s %.200s", config.WithoutPassword(o.Endpoint), answer.Status, body.Error, body.Text)
	case badJSON != nil || body.Token == "" || len(body.Token) > tokenMax || strings.ContainsAny(body.Token, "\x00\x01\r\n"):
		return "", time.Time{}, fmt.Errorf("the response of %s has no access_token", config.WithoutPassword(o.Endpoint))
	}
	until := endOf(body.Token)
	seconds, err := strconv.ParseFloat(strings.Trim(string(body.ExpiresIn), `"`), 64)
	if until.IsZero() && err == nil && seconds > 0 && seconds < 1e9 {
		until = time.Now().Add(time.Duration(seconds * float64(time.Second)))
	}
	return body.Token, until, nil
}

// endOf returns when a JWT expires, or zero if unknown. It does not check the signature, which is the job of the source.
func endOf(token string) time.Time {
	parts := strings.Split(token, ".")
	if len(parts) != 3 {
		return time.Time{}
	}
	raw, err := base64.RawURLEncoding.DecodeString(strings.TrimRight(parts[1], "="))
	var claims struct {
		End float64 `json:"exp"`
	}
	if err != nil || json.Unmarshal(raw, &claims) != nil || claims.End <= 0 || claims.End > 1<<40 {
		return time.Time{}
	}
	return time.Unix(int64(claims.End), 0)
}
