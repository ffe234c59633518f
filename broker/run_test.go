package broker_test

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/hawserio/hawser/broker"
)

func TestAStartWaitsForABucketWithAPassingFault(t *testing.T) {
	t.Parallel()
	s := newCloud(t)
	var requests atomic.Int32
	front := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if requests.Add(1) <= 2 {
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		}
		s.bucket.ServeHTTP(w, r)
	}))
	defer front.Close()
	s.more["hawser.store.url"] = s.bucket.URL + "&endpoint=" + front.URL
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	ended, ready := make(chan error, 1), &lineWatch{text: "hawser ready", seen: make(chan struct{})}
	go func() { ended <- broker.Run(ctx, s.config(1), ready) }()
	select {
	case <-ready.seen:
	case err := <-ended:
		t.Fatalf("the broker ends with %v", err)
	}
	cancel()
	s.ok(<-ended)
}

// lineWatch closes seen when a text is written.
type lineWatch struct {
	text string
	seen chan struct{}
	once sync.Once
}

func (w *lineWatch) Write(p []byte) (int, error) {
	if strings.Contains(string(p), w.text) {
		w.once.Do(func() { close(w.seen) })
	}
	return len(p), nil
}

// A service manager would count the stop as a failure.
func TestAStopSignalDuringTheStartIsNoError(t *testing.T) {
	t.Parallel()
	s := newCloud(t)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	front := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		cancel()
		<-r.Context().Done()
	}))
	defer front.Close()
	s.more["hawser.store.url"] = s.bucket.URL + "&endpoint=" + front.URL
	s.ok(broker.Run(ctx, s.config(1), io.Discard))
}
