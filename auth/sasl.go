package auth

import (
	"context"
	"crypto/pbkdf2"
	"crypto/subtle"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/meta"
)

// SASLConfig has the SASL settings of a listener.
type SASLConfig struct {
	Mechanisms []string
	// JAAS has the users of PLAIN, as options user_NAME="password" of the login module. SCRAM users are in metadata.
	JAAS   string
	Image  func() *meta.Image
	Tokens *Tokens // for OAUTHBEARER
	// Longest returns the maximum session time of a mechanism (connections.max.reauth.ms). nil or 0 means no limit.
	Longest func(mechanism string) time.Duration
	Now     func() time.Time // nil: time.Now
}

// SASL authenticates the clients of a listener. The broker wraps it in a handler.Authenticator.
type SASL struct {
	mechanisms []string
	plain      map[string]string // passwords of PLAIN by user
	image      func() *meta.Image
	tokens     *Tokens
	longest    func(mechanism string) time.Duration
	now        func() time.Time
}

// NewSASL returns the SASL implementation for one listener.
func NewSASL(c SASLConfig) (*SASL, error) {
	s := &SASL{plain: map[string]string{}, image: c.Image, tokens: c.Tokens, longest: c.Longest, now: c.Now}
	if s.longest == nil {
		s.longest = func(string) time.Duration { return 0 }
	}
	if s.now == nil {
		s.now = time.Now
	}
	for _, name := range c.Mechanisms {
		name = strings.ToUpper(strings.TrimSpace(name))
		switch name {
		case Plain, ScramSHA256, ScramSHA512:
		case OAuthBearer:
			if c.Tokens == nil {
				return nil, errors.New("OAUTHBEARER is enabled, but no configured key set can verify tokens")
			}
		default:
			return nil, fmt.Errorf("sasl.enabled.mechanisms: %s is not supported. Use PLAIN, SCRAM-SHA-256, SCRAM-SHA-512 or OAUTHBEARER", name)
		}
		s.mechanisms = append(s.mechanisms, name)
	}
	if c.JAAS == "" {
		return s, nil
	}
	login, err := config.ParseJAAS(c.JAAS)
	if err != nil {
		return nil, fmt.Errorf("read sasl.jaas.config: %w", err)
	}
	for option, password := range login.Options {
		if user, ok := strings.CutPrefix(option, "user_"); ok {
			s.plain[user] = password
		}
	}
	return s, nil
}

// Mechanisms returns the available mechanisms.
func (s *SASL) Mechanisms() []string { return slices.Clone(s.mechanisms) }

// PlainUsers lists the users of sasl.jaas.config, if PLAIN is enabled.
func (s *SASL) PlainUsers() []string {
	if !slices.Contains(s.mechanisms, Plain) {
		return nil
	}
	return slices.Sorted(maps.Keys(s.plain))
}

// HasOtherPassword reports whether sasl.jaas.config lets a user log in with another password than this one.
func (s *SASL) HasOtherPassword(user, password string) bool {
	configured, isKnown := s.plain[user]
	return isKnown && slices.Contains(s.mechanisms, Plain) && subtle.ConstantTimeCompare([]byte(configured), []byte(password)) == 0
}

// HasUsers reports whether the configs let users log in, with PLAIN or with tokens. SCRAM users are in metadata.
func (s *SASL) HasUsers() bool { return len(s.plain) > 0 || s.tokens != nil }

// Exchange is a running authentication.
type Exchange struct {
	step    func(token []byte) ([]byte, error)
	user    string
	done    bool
	until   time.Time // when the credential expires, zero: never
	longest time.Duration
	now     func() time.Time
}

// Begin starts an authentication with one of the mechanisms.
func (s *SASL) Begin(mechanism string) (*Exchange, error) {
	if !slices.Contains(s.mechanisms, mechanism) {
		return nil, kafka.Errorf(kafka.UnsupportedSaslMechanism, "Mechanism %s is not enabled. Use one of %s.", mechanism,
			strings.Join(s.mechanisms, ", "))
	}
	e := &Exchange{longest: s.longest(mechanism), now: s.now}
	switch mechanism {
	case Plain:
		e.step = func(token []byte) ([]byte, error) { return nil, s.logInPlain(e, token) }
	case OAuthBearer:
		b := &bearer{tokens: s.tokens}
		e.step = func(message []byte) ([]byte, error) { return b.step(e, message) }
	default:
		e.step = s.scramStep(e, mechanism)
	}
	return e, nil
}

func (s *SASL) scramStep(e *Exchange, mechanism string) func(token []byte) ([]byte, error) {
	c := &conversation{mechanism: mechanism, lookUp: func(user string) *meta.Scram {
		image := s.image()
		if kept := image.Scrams[meta.ScramKey{User: user, Mechanism: mechanism}]; kept != nil && !kept.Disabled {
			return kept
		}
		return unknownUser(user, mechanism, mostIterations(image, mechanism))
	}}
	return func(token []byte) ([]byte, error) {
		answer, done, err := c.step(token)
		if err != nil {
			return nil, errLogin(mechanism)
		}
		e.done = done
		if done {
			e.user = c.user
		}
		return answer, nil
	}
}

// Step handles a message of the client and returns the response.
func (e *Exchange) Step(token []byte) ([]byte, error) {
	if e.done {
		return nil, kafka.Errorf(kafka.IllegalSaslState, "The authentication is already complete.")
	}
	return e.step(token)
}

// Principal returns the authenticated user and the end of the session (zero: no end). ok is false until the authentication is
// complete.
func (e *Exchange) Principal() (name string, until time.Time, ok bool) {
	return "User:" + e.user, ending(e.until, e.now(), e.longest), e.done
}

// errLogin does not say whether the user or the password was wrong, because that would reveal which users exist.
func errLogin(mechanism string) error {
	return kafka.Errorf(kafka.SaslAuthenticationFailed, "Authentication failed: Invalid username or password (%s).", mechanism)
}

// logInPlain checks the authorization id, user and password, which are separated by NUL (RFC 4616).
func (s *SASL) logInPlain(e *Exchange, token []byte) error {
	parts := strings.Split(string(token), "\x00")
	if len(parts) != 3 || parts[1] == "" || parts[2] == "" {
		return kafka.Errorf(kafka.SaslAuthenticationFailed, "Authentication failed: a PLAIN message must have an authorization id, a user "+
			"name and a password, separated by NUL bytes.")
	}
	if !s.checkPlain(parts[1], parts[2]) {
		return errLogin(Plain)
	}
	if parts[0] != "" && parts[0] != parts[1] {
		return kafka.Errorf(kafka.SaslAuthenticationFailed,
			"Authentication failed: Client requested an authorization id that is different from username.")
	}
	e.user, e.done = parts[1], true
	return nil
}

// checkPlain accepts the users of sasl.jaas.config, and those that were imported as users of PLAIN. Once there are such, a wrong password
// takes the time of a hash for every name.
func (s *SASL) checkPlain(user, password string) bool {
	want, known := s.plain[user]
	if subtle.ConstantTimeCompare([]byte(want), []byte(password)) == 1 && known {
		return true
	}
	if s.image == nil {
		return false
	}
	all := s.image().Scrams
	for _, mechanism := range scramMechanisms {
		if kept := all[meta.ScramKey{User: user, Mechanism: mechanism}]; kept != nil && kept.Plain && !kept.Disabled && !known {
			return s.checkScram(user, mechanism, password)
		}
	}
	for _, kept := range all {
		if kept.Plain {
			s.checkScram(user, ScramSHA256, password)
			break
		}
	}
	return false
}

// CheckPassword reports whether a user has this password, with PLAIN or SCRAM credentials if these mechanisms are enabled. It is for
// HTTP Basic authentication. A wrong password takes the same time for every user name, even if the user does not exist.
func (s *SASL) CheckPassword(user, password string) bool {
	matches := slices.Contains(s.mechanisms, Plain) && s.checkPlain(user, password)
	for _, mechanism := range []string{ScramSHA512, ScramSHA256} {
		if slices.Contains(s.mechanisms, mechanism) && s.checkScram(user, mechanism, password) {
			matches = true
		}
	}
	return matches
}

func (s *SASL) checkScram(user, mechanism, password string) bool {
	image := s.image()
	longest := int(mostIterations(image, mechanism))
	kept := image.Scrams[meta.ScramKey{User: user, Mechanism: mechanism}]
	if kept == nil || kept.Disabled {
		kept = &meta.Scram{Salt: meta.NewSecret(strings.Repeat("x", saltBytes)), Iterations: int32(longest)}
	}
	salt := []byte(kept.Salt.Reveal())
	salted, err := pbkdf2.Key(digest(mechanism), password, salt, int(kept.Iterations), digest(mechanism)().Size())
	if err != nil {
		return false
	}
	if rest := longest - int(kept.Iterations); rest > 0 { // to take as long as the most expensive credential
		if _, err := pbkdf2.Key(digest(mechanism), password, salt, rest, digest(mechanism)().Size()); err != nil {
			return false
		}
	}
	made := credentials(user, mechanism, salt, salted, kept.Iterations)
	return subtle.ConstantTimeCompare([]byte(made.StoredKey.Reveal()), []byte(kept.StoredKey.Reveal())) == 1
}

// mostIterations returns the iterations of the most expensive credential of a mechanism.
func mostIterations(image *meta.Image, mechanism string) int32 {
	most := int32(iterationsMin)
	for key, kept := range image.Scrams {
		if key.Mechanism == mechanism {
			most = max(most, kept.Iterations)
		}
	}
	return most
}

// CheckToken returns the user of a bearer token, for the HTTP port.
func (s *SASL) CheckToken(ctx context.Context, token string) (user string, err error) {
	if !slices.Contains(s.mechanisms, OAuthBearer) {
		return "", errors.New("bearer tokens are not enabled. Add OAUTHBEARER to sasl.enabled.mechanisms")
	}
	checked, err := s.tokens.Check(ctx, token)
	return checked.Subject, err
}
