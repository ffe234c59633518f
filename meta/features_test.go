package meta_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/meta/metatest"
)

// sharedEtcd returns the config of broker 1 of a new cluster, and a function that acts on its etcd as another broker would.
func sharedEtcd(t *testing.T) (meta.Config, func(clientv3.Op)) {
	t.Helper()
	endpoints := []string{metatest.StartEtcd(t, metatest.EtcdConfig{}).Endpoint}
	client, err := clientv3.New(clientv3.Config{Endpoints: endpoints, DialTimeout: 10 * time.Second})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = client.Close() })
	cfg := meta.Config{Dir: t.TempDir(), NodeID: 1, Endpoints: endpoints, Store: "s3://records/", Process: meta.Process{NodeID: 1, Token: "a"}}
	return cfg, func(op clientv3.Op) {
		if _, err := client.Do(t.Context(), op); err != nil {
			t.Fatal(err)
		}
	}
}

func TestAFeatureNeedsAllBrokersAndKeepsOlderOnesOut(t *testing.T) {
	t.Parallel()
	cfg, do := sharedEtcd(t)
	m := metatest.Open(t, cfg)
	do(clientv3.OpPut("/hawser/reg/2", `{"node_id":2,"store":"s3://records/","version":"old"}`))
	if err := m.Require(t.Context(), meta.SharedLinks); err == nil || !strings.Contains(err.Error(), "Broker 2 (version old) does not support") {
		t.Errorf("beside an old broker: %v", err)
	}
	do(clientv3.OpDelete("/hawser/reg/2"))

	// An upgrade can be undone until a new feature is used. An older feature does not lower the level.
	next := meta.Feature{Level: meta.Level + 1}
	for _, c := range []struct {
		used meta.Feature
		want error
	}{{meta.SharedLinks, nil}, {next, meta.ErrTooOld}} {
		err := errors.Join(m.Registration().Announce(t.Context(), func(self *meta.Member) { self.Level = next.Level }),
			m.Require(t.Context(), c.used), m.Require(t.Context(), meta.SharedLinks), m.Close())
		if err != nil {
			t.Fatal(err)
		}
		if m, err = meta.Open(t.Context(), cfg); !errors.Is(err, c.want) {
			t.Fatalf("a start after level %d was used: %v, want %v", c.used.Level, err, c.want)
		}
	}
}
