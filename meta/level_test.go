package meta_test

import (
	"errors"
	"strconv"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/meta/metatest"
)

// sharedEtcd returns the config of broker 1 of a new cluster, and a function that acts on its etcd as another broker would.
func sharedEtcd(t *testing.T) (meta.Config, func(clientv3.Op) clientv3.OpResponse) {
	t.Helper()
	endpoints := []string{metatest.StartEtcd(t, metatest.EtcdConfig{}).Endpoint}
	client, err := clientv3.New(clientv3.Config{Endpoints: endpoints, DialTimeout: 10 * time.Second})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = client.Close() })
	cfg := meta.Config{Dir: t.TempDir(), NodeID: 1, Endpoints: endpoints, Store: "s3://records/", Process: meta.Process{NodeID: 1, Token: "a"}}
	return cfg, func(op clientv3.Op) clientv3.OpResponse {
		answer, err := client.Do(t.Context(), op)
		if err != nil {
			t.Fatal(err)
		}
		return answer
	}
}

func TestANewFormatWaitsForAllBrokers(t *testing.T) {
	t.Parallel()
	cfg, do := sharedEtcd(t)
	m := metatest.Open(t, cfg)
	do(clientv3.OpPut("/hawser/reg/2", `{"node_id":2,"store":"s3://records/","version":"0.11.0","level":10}`))
	if err := m.RequireUpgraded(t.Context()); err == nil || !strings.Contains(err.Error(), "Broker 2 still runs version 0.11.0") {
		t.Errorf("beside the previous release: %v", err)
	}
	if got := storedLevel(do); got != "10" {
		t.Errorf("the level is %q, so the previous release cannot start again", got)
	}
	do(clientv3.OpDelete("/hawser/reg/2"))
	if err := m.RequireUpgraded(t.Context()); err != nil || storedLevel(do) != "11" {
		t.Errorf("after the upgrade, the level is %q: %v", storedLevel(do), err)
	}
}

func TestABrokerDoesNotJoinOneBelowThePreviousRelease(t *testing.T) {
	t.Parallel()
	cfg, do := sharedEtcd(t)
	do(clientv3.OpPut("/hawser/reg/2", `{"node_id":2,"store":"s3://records/","version":"0.10.0","level":9}`))
	_, err := meta.Open(t.Context(), cfg)
	if err == nil || !strings.Contains(err.Error(), "broker 2 runs version 0.10.0") || !strings.Contains(err.Error(), "Stop all brokers") {
		t.Errorf("got %v", err)
	}
	if found := do(clientv3.OpGet("/hawser/", clientv3.WithPrefix())).Get(); found.Count != 1 {
		t.Errorf("the refused start has stored something: %v", found.Kvs)
	}
	do(clientv3.OpDelete("/hawser/reg/2"))
	metatest.Open(t, cfg)
	if got := storedLevel(do); got != "10" {
		t.Errorf("the level is %q, so the old broker could start again", got)
	}
}

func TestMetadataOfALaterReleaseIsRefused(t *testing.T) {
	t.Parallel()
	cfg, do := sharedEtcd(t)
	do(clientv3.OpPut("/hawser/level", strconv.Itoa(meta.Level+1)))
	if _, err := meta.Open(t.Context(), cfg); !errors.Is(err, meta.ErrTooOld) {
		t.Errorf("got %v", err)
	}
}

func storedLevel(do func(clientv3.Op) clientv3.OpResponse) string {
	for _, kv := range do(clientv3.OpGet("/hawser/level")).Get().Kvs {
		return string(kv.Value)
	}
	return ""
}
