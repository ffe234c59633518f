package broker_test

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hawserio/hawser/broker"
	"github.com/hawserio/hawser/internal/eventually"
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
	ended := make(chan error, 1)
	go func() { ended <- broker.Run(ctx, s.config(1), io.Discard) }()
	etcd := s.etcdClient("", "")
	eventually.Within(t, time.Minute, "the broker runs", func() (bool, any) {
		now, err := etcd.Get(t.Context(), "/hawser/reg/1")
		return len(ended) > 0 || err == nil && len(now.Kvs) == 1 && strings.Contains(string(now.Kvs[0].Value), "listeners"), err
	})
	if len(ended) > 0 {
		t.Error("the broker has ended")
	}
	cancel()
	s.ok(<-ended)
}
