package object

import (
	"context"
	"crypto/x509"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/sync/singleflight"

	"github.com/hawserio/hawser/store"
)

// bearer keeps an access token. It renews it in the background, so an issuer that is down delays no request while the token is valid.
type bearer struct {
	fetch    func(context.Context) (token string, until time.Time, err error)
	fetching singleflight.Group
	current  atomic.Pointer[accessToken]
	// revoked tells fetch not to use a cache.
	revoked atomic.Bool
}

// accessToken is the result of the last attempt to get a token, with the token before it if that has failed.
type accessToken struct {
	text              string
	got, renew, until time.Time
	err               error
}

func (b *bearer) authorize(rq *http.Request) error {
	token := b.current.Load()
	if token == nil || !time.Now().Before(token.renew) {
		renewed := b.fetching.DoChan("", b.renew)
		if token == nil || !time.Now().Before(token.until) {
			select {
			case <-renewed:
				token = b.current.Load()
			case <-rq.Context().Done():
				return fmt.Errorf("get an access token: %w", rq.Context().Err())
			}
		}
	}
	if token.err != nil && !time.Now().Before(token.until) {
		return token.err
	}
	rq.Header.Set("Authorization", "Bearer "+token.text)
	return nil
}

// rejected gives up the token of a request that the bucket has refused. One that is new stays for a second, to spare the issuer.
func (b *bearer) rejected(rq *http.Request) {
	token := b.current.Load()
	if token != nil && rq.Header.Get("Authorization") == "Bearer "+token.text && time.Since(token.got) >= time.Second {
		b.revoked.Store(true)
		b.current.CompareAndSwap(token, &accessToken{text: token.text}) // it has expired
	}
}

func (b *bearer) renew() (any, error) {
	ctx, cancel := context.WithTimeout(context.Background(), answerTimeout)
	defer cancel()
	text, until, err := b.fetch(ctx)
	next := accessToken{text: text, got: time.Now(), until: until, err: err}
	pause := time.Until(until) / 2
	if old := b.current.Load(); err != nil && old != nil {
		next.text, next.until, pause = old.text, old.until, min(refreshAgain, time.Until(old.until))
	}
	next.renew = time.Now().Add(max(pause, time.Second))
	b.current.Store(&next)
	return nil, err
}

// tokenError puts the error of an issuer on one line, and says whether it can pass by itself.
func tokenError(err error, temporary bool) error {
	words := slices.DeleteFunc(strings.Fields(err.Error()), func(word string) bool { return strings.HasPrefix(word, "-----") })
	failed := fmt.Errorf("get an access token: %.1500s", strings.Join(words, " "))
	if temporary {
		return classified{failed, store.ErrAway}
	}
	return classified{failed, ErrDenied}
}

// issuerClient trusts the system too, because a ca-file for a private endpoint does not cover the cloud's issuer of tokens.
func issuerClient(at Location) (*http.Client, error) {
	roots, err := x509.SystemCertPool()
	if err != nil {
		return nil, err
	}
	transport, err := newTransport(at, roots)
	return &http.Client{Transport: transport, Timeout: answerTimeout}, err
}
