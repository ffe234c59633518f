package schemas

import (
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hawserio/hawser/auth/authtest"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/schema/schematest"
)

func TestThePaceStaysBelowALimit(t *testing.T) {
	var p pacer
	began := time.Unix(1e9, 0)
	now := began
	used := map[int64]int{}
	refusals := 0
	for range 2000 {
		for wait := p.take(now); wait > 0; wait = p.take(now) {
			now = now.Add(wait)
		}
		used[now.Unix()]++
		if used[now.Unix()] > 75 {
			refusals++
			p.refused(now, "1")
		}
	}
	if took := now.Sub(began); refusals != 1 || took > 40*time.Second {
		t.Errorf("%d refusals in %v", refusals, took)
	}
	for header, want := range map[string]time.Duration{"7": 7 * time.Second, "": time.Second, "999999": holdMax,
		began.Add(time.Minute).UTC().Format(http.TimeFormat): time.Minute} {
		var p pacer
		p.refused(began, header)
		if got := p.take(began); got != want {
			t.Errorf("Retry-After %q: it waits %v", header, got)
		}
	}
}

func TestARateLimitFailsNoRun(t *testing.T) {
	t.Parallel()
	w := newWorld(t, schematest.Quirks{}, schematest.Quirks{Reads: 75, Writes: 25})
	for i := range 60 {
		w.register(w.source, fmt.Sprint("s", i), fmt.Sprint(i))
	}
	w.equal(w.Run(t.Context()), "[]")
	w.equal(content(w.target), content(w.source))
}

// No run can read the configs of all subjects.
func TestAFailbackKeepsItsProgress(t *testing.T) {
	w := plainWorld(t)
	for i := range 200 {
		w.register(w.source, fmt.Sprint("s", i), fmt.Sprint(i))
	}
	w.sync()
	w.failOver()
	w.step(pushplan.StepCopying)
	w.sync()
	w.call(w.target, "PUT", "/config/s99", `{"compatibility":"FULL"}`)
	w.topics(mirror.Active, mirror.Active)
	w.step(pushplan.StepEnded)
	var requests atomic.Int64
	w.target.Intercept(func(*http.Request) int {
		return map[bool]int{true: http.StatusServiceUnavailable}[requests.Add(1) > 100]
	})
	for range 8 {
		requests.Store(0)
		w.Run(t.Context())
	}
	w.equal(w.Unfinished(), "")
	w.equal(w.source.Levels()["s99"], "FULL")
}

func TestOAuth(t *testing.T) {
	issuer := authtest.NewIssuer(t, time.Now())
	issuer.Client("link", "secret", time.Hour)
	var last, revoked atomic.Value
	w := newWorld(t, schematest.Quirks{Token: func(rq *http.Request) bool {
		token, is := strings.CutPrefix(rq.Header.Get("Authorization"), "Bearer ")
		last.Store(token)
		return is && token != revoked.Load() && rq.Header.Get("target-sr-cluster") == "lsrc-1" && rq.Header.Get("Confluent-Identity-Pool-Id") == "pool-1"
	}}, schematest.Quirks{})
	w.register(w.source, "a", "one")
	const bearer = "schema.sync.source.bearer.auth."
	w.configure(map[string]string{"schema.sync.source.basic.auth.user.info": "", bearer + "issuer.endpoint.url": issuer.Endpoint(),
		bearer + "client.id": "link", bearer + "client.secret": "wrong", bearer + "logical.cluster": "lsrc-1", bearer + "identity.pool.id": "pool-1"})
	w.sync("cannot get a token")
	w.configure(map[string]string{bearer + "client.secret": "secret"})
	w.sync()
	w.equal(content(w.target), "a/1=1")
	first := last.Load()
	issuer.Pass(time.Minute)
	w.sync()
	w.equal(last.Load(), first)
	revoked.Store(first)
	w.equal(w.Run(t.Context()), "[]")
}
