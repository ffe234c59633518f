package auth

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/go-jose/go-jose/v4"
)

// algorithms has the allowed signature algorithms: only those with public keys, and never "none".
var algorithms = []jose.SignatureAlgorithm{
	jose.RS256, jose.RS384, jose.RS512, jose.ES256, jose.ES384, jose.ES512, jose.PS256, jose.PS384, jose.PS512,
}

// tokenMax bounds a token, in bytes.
const tokenMax = 64 << 10

// TokenConfig has the settings for OAUTHBEARER tokens (KIP-255, KIP-768).
type TokenConfig struct {
	JWKS       JWKSConfig    // URL, Logger and Now come from this struct
	URL        string        // sasl.oauthbearer.jwks.endpoint.url
	Audience   []string      // …expected.audience: a token must have one of them; empty: tokens with an audience are rejected
	Issuer     string        // …expected.issuer; empty: any issuer that signs with the keys
	Skew       time.Duration // …clock.skew.seconds
	SubClaim   string        // …sub.claim.name
	ScopeClaim string        // …scope.claim.name
	// Unsecured accepts tokens without a signature, which anyone can create. Use it only for tests.
	Unsecured bool
	Logger    *slog.Logger
	Now       func() time.Time
}

// Tokens checks bearer tokens.
type Tokens struct {
	config TokenConfig
	keys   *keySet // nil: signatures cannot be checked
}

// Token has the content of a valid token.
type Token struct {
	Subject string
	Until   time.Time // exp
}

// NewTokens returns an error if there are no keys and Unsecured is false.
func NewTokens(c TokenConfig) (*Tokens, error) {
	t := &Tokens{config: c}
	if t.config.Now == nil {
		t.config.Now = time.Now
	}
	if t.config.Logger == nil {
		t.config.Logger = slog.New(slog.DiscardHandler)
	}
	switch {
	case c.URL != "":
		from := c.JWKS
		from.URL, from.Logger, from.Now = c.URL, t.config.Logger, t.config.Now
		keys, err := newKeySet(from)
		if err != nil {
			return nil, err
		}
		t.keys = keys
	case !c.Unsecured:
		return nil, errors.New("OAUTHBEARER needs the keys that verify tokens. Set sasl.oauthbearer.jwks.endpoint.url")
	}
	if c.Unsecured {
		t.config.Logger.Warn("tokens without a signature are accepted, so anyone can log in as any user (hawser.sasl.oauthbearer.unsecured.enable)")
	}
	return t, nil
}

// Check returns the content of a valid token. The error text is for the client, and never contains the token.
func (t *Tokens) Check(ctx context.Context, token string) (Token, error) {
	if len(token) > tokenMax {
		return Token{}, fmt.Errorf("the token has %d bytes. The maximum is %d", len(token), tokenMax)
	}
	payload, err := t.payload(ctx, token)
	if err != nil {
		return Token{}, err
	}
	var claims map[string]json.RawMessage
	if err := json.Unmarshal(payload, &claims); err != nil || claims == nil {
		return Token{}, errors.New("the token's claims are not a JSON object")
	}
	return t.judge(claims)
}

// payload checks the signature of a token and returns its claims.
func (t *Tokens) payload(ctx context.Context, token string) ([]byte, error) {
	if t.config.Unsecured {
		if payload, is := unsecured(token); is {
			return payload, nil
		}
	}
	if t.keys == nil {
		return nil, errors.New("the token is signed, but no keys are configured")
	}
	signed, err := jose.ParseSignedCompact(token, algorithms)
	if err != nil || len(signed.Signatures) != 1 {
		return nil, errors.New("the token is not a JWT signed with one of RS256, RS384, RS512, ES256, ES384, ES512, PS256, PS384, PS512")
	}
	header := signed.Signatures[0].Protected
	keys, err := t.keys.candidates(ctx, header.KeyID, header.Algorithm)
	if err != nil {
		t.config.Logger.Info("token refused", "err", err)
		return nil, errors.New("the key that signed the token is not in the key set")
	}
	for _, key := range keys {
		if payload, err := signed.Verify(key.Key); err == nil {
			return payload, nil
		}
	}
	return nil, errors.New("the token's signature is wrong")
}

// unsecured reads a token of the form header.claims. with the algorithm none (RFC 7519, section 6).
func unsecured(token string) (payload []byte, is bool) {
	parts := strings.Split(token, ".")
	if len(parts) != 3 || parts[2] != "" {
		return nil, false
	}
	var header struct {
		Algorithm string `json:"alg"`
	}
	raw, err := base64.RawURLEncoding.DecodeString(strings.TrimRight(parts[0], "="))
	if err != nil || json.Unmarshal(raw, &header) != nil || header.Algorithm != "none" {
		return nil, false
	}
	payload, err = base64.RawURLEncoding.DecodeString(strings.TrimRight(parts[1], "="))
	return payload, err == nil
}

// judge checks the claims (RFC 7519, section 4.1).
func (t *Tokens) judge(claims map[string]json.RawMessage) (Token, error) {
	now, skew := t.config.Now(), t.config.Skew
	var made Token
	until, hasEnd, err1 := moment(claims, "exp")
	begin, hasBegin, err2 := moment(claims, "nbf")
	issued, hasIssued, err3 := moment(claims, "iat")
	if err := errors.Join(err1, err2, err3); err != nil {
		return made, err
	}
	issuer, _ := words(claims["iss"])
	audience, badAudience := words(claims["aud"])
	subject, badSubject := words(claims[t.config.SubClaim])
	_, badScopes := words(claims[t.config.ScopeClaim])
	switch {
	case !hasEnd:
		return made, errors.New("the token has no exp claim (expiry time)")
	case !hasIssued:
		return made, errors.New("the token has no iat claim (issue time)")
	case !now.Add(-skew).Before(until):
		return made, errors.New("the token has expired (exp)")
	case hasBegin && now.Add(skew).Before(begin):
		return made, errors.New("the token is not valid yet (nbf)")
	case now.Add(skew).Before(issued):
		return made, errors.New("the token was issued in the future (iat)")
	case issued.After(until):
		return made, errors.New("the token expires before its issue time (exp, iat)")
	case t.config.Issuer != "" && !slices.Equal(issuer, []string{t.config.Issuer}):
		return made, errors.New("the token has an unexpected issuer (iss)")
	case badAudience != nil || !t.forUs(audience):
		return made, errors.New("the token has an unexpected audience (aud)")
	case badSubject != nil || len(subject) != 1 || strings.TrimSpace(subject[0]) == "":
		return made, fmt.Errorf("the token has no %s claim with the user name", t.config.SubClaim)
	case badScopes != nil:
		return made, fmt.Errorf("the %s claim of the token must be a string or a list of strings", t.config.ScopeClaim)
	}
	return Token{Subject: strings.TrimSpace(subject[0]), Until: until}, nil
}

// forUs reports whether a token has one of the expected audiences. If none is configured, a token with an audience is rejected,
// because it belongs to another service, which could use it here.
func (t *Tokens) forUs(audience []string) bool {
	if len(t.config.Audience) == 0 {
		return len(audience) == 0
	}
	return slices.ContainsFunc(audience, func(one string) bool { return slices.Contains(t.config.Audience, one) })
}

// words reads a claim that is a string or a list of strings. It returns nothing if the claim is missing.
func words(raw json.RawMessage) ([]string, error) {
	if raw == nil || string(raw) == "null" {
		return nil, nil
	}
	var one string
	if json.Unmarshal(raw, &one) == nil {
		return []string{one}, nil
	}
	var list []string
	err := json.Unmarshal(raw, &list)
	return list, err
}

// secondsMax keeps times in the range of time.Time.
const secondsMax = 1 << 40

// moment reads a claim that is a time in seconds since 1970.
func moment(claims map[string]json.RawMessage, name string) (at time.Time, given bool, err error) {
	raw := claims[name]
	if raw == nil || string(raw) == "null" {
		return time.Time{}, false, nil
	}
	var seconds float64
	if err := json.Unmarshal(raw, &seconds); err != nil || math.IsNaN(seconds) || seconds < 0 || seconds > secondsMax {
		return time.Time{}, false, fmt.Errorf("the %s claim of the token must be a time in seconds", name)
	}
	whole, part := math.Modf(seconds)
	return time.Unix(int64(whole), int64(part*1e9)), true, nil
}
