package meta_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/kafka"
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

func TestAConfigNeedsItsFeatureLevel(t *testing.T) {
	t.Parallel()
	if config.NewestLevel() != meta.Level {
		t.Errorf("config/levels.txt lacks the configs of level %d", meta.Level-1)
	}
	cfg, do := sharedEtcd(t)
	m := metatest.Open(t, cfg)
	store := func(c meta.Change) error {
		return m.Update(t.Context(), func(*meta.Image) ([]meta.Change, error) { return []meta.Change{c}, nil })
	}
	link := func(set map[string]string) meta.Change {
		return meta.PutLink(&meta.Link{ID: kafka.TopicID{1}, Name: "prod", Configs: set})
	}
	oldBroker := clientv3.OpPut("/hawser/reg/2", `{"node_id":2,"store":"s3://records/","version":"old","level":2}`)
	do(oldBroker)
	if err := store(link(map[string]string{"failover.offset.gap": "1"})); err != nil {
		t.Errorf("a config that the old broker knows: %v", err)
	}
	for name, put := range map[string]func(map[string]string) meta.Change{
		"failover.offset.gap.max": link,
		"remote.copy.lag.ms": func(set map[string]string) meta.Change {
			return meta.PutTopic(&meta.Topic{ID: kafka.TopicID{2}, Name: "orders", Partitions: 1, Configs: set})
		},
		"share.delivery.count.limit":       func(set map[string]string) meta.Change { return meta.PutConfigs("group:g", set) },
		"group.share.delivery.count.limit": func(set map[string]string) meta.Change { return meta.PutConfigs("", set) },
		"group.share.session.timeout.ms":   func(set map[string]string) meta.Change { return meta.PutConfigs("1", set) },
	} {
		if err := store(put(map[string]string{name: "5"})); err == nil || !strings.Contains(err.Error(), "config "+name) {
			t.Errorf("%s beside an old broker: %v", name, err)
		}
	}

	// Earlier versions stored such configs without the level. They must not block other changes, such as a failover.
	do(clientv3.OpDelete("/hawser/reg/2"))
	for _, value := range []string{"5", "6"} {
		if err := store(link(map[string]string{"failover.offset.gap.max": value})); err != nil {
			t.Error(err)
		}
		do(oldBroker)
	}
}
