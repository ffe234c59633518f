package schemas

import (
	"context"
	"fmt"
	"net/http"
	"sync"
	"time"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/mirror"
)

// session is what all requests to one registry share, while its configs stay the same.
type session struct {
	set           settings.Registry
	reads, writes pacer // hosted registries limit them apart

	mu    sync.Mutex
	token func(context.Context) (string, error) // nil until the first, and after the registry has refused one
}

func (s *Syncer) sessionOf(set settings.Registry) *session {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.sessions == nil {
		s.sessions = map[string]*session{}
	}
	if known := s.sessions[set.Side]; known == nil || known.set != set {
		s.sessions[set.Side] = &session{set: set}
	}
	return s.sessions[set.Side]
}

func (s *session) pacerOf(method string) *pacer {
	if method == http.MethodGet {
		return &s.reads
	}
	return &s.writes
}

// awaitTurn waits until a request may start.
func (s *session) awaitTurn(ctx context.Context, method string) error {
	for {
		wait := s.pacerOf(method).take(time.Now())
		if wait == 0 {
			return nil
		}
		if wait > waitMax {
			return &failure{reason: mirror.RegistryUnavailable, status: http.StatusTooManyRequests,
				text: fmt.Sprintf("the %s registry limits the rate of requests. The link continues in %.0f s", s.set.Side, wait.Seconds())}
		}
		if !backoff.Sleep(ctx, wait) {
			return fmt.Errorf("wait for the rate limit of the %s registry: %w", s.set.Side, ctx.Err())
		}
	}
}

// RoundTrip implements http.RoundTripper. It adds the login of OAuth, and tells the session of refusals.
func (r *registry) RoundTrip(rq *http.Request) (*http.Response, error) {
	rq = rq.Clone(rq.Context())
	for name, value := range map[string]string{"Target-Sr-Cluster": r.Cluster, "Confluent-Identity-Pool-Id": r.Pool} {
		if value != "" {
			rq.Header.Set(name, value)
		}
	}
	if r.Issuer != "" {
		token, err := r.tokens()(rq.Context())
		if err != nil {
			return nil, &failure{reason: mirror.RegistryUnavailable, status: http.StatusUnauthorized,
				text: fmt.Sprintf("cannot get a token for the %s registry: %.500s. Check %s", r.Side, err.Error(), r.Key("bearer.auth.*"))}
		}
		rq.Header.Set("Authorization", "Bearer "+token)
	}
	response, err := r.transport.RoundTrip(rq)
	switch {
	case err != nil:
	case response.StatusCode == http.StatusTooManyRequests:
		r.session.pacerOf(rq.Method).refused(time.Now(), response.Header.Get("Retry-After"))
	case response.StatusCode == http.StatusUnauthorized: // the token may be revoked
		r.session.mu.Lock()
		r.session.token = nil
		r.session.mu.Unlock()
	}
	return response, err
}

func (r *registry) tokens() func(context.Context) (string, error) {
	r.session.mu.Lock()
	defer r.session.mu.Unlock()
	if r.session.token == nil {
		login := source.OAuth{Endpoint: r.Issuer, ClientID: r.ClientID, ClientSecret: r.ClientSecret, Scope: r.Scope}
		r.session.token = login.Tokens(r.transport.TLSClientConfig.Clone())
	}
	return r.session.token
}
