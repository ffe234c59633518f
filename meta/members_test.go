package meta_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/meta/metatest"
)

// TestBrokersShareAnEtcd has brokers with one bucket see each other, and refuses those that cannot run beside them.
func TestBrokersShareAnEtcd(t *testing.T) {
	t.Parallel() // most of it is waiting
	etcd := metatest.StartEtcd(t, metatest.EtcdConfig{})
	key := t.TempDir()
	config := func(node int32, token, store string) meta.Config {
		return meta.Config{Dir: key, NodeID: node, Endpoints: []string{etcd.Endpoint}, Store: store, Process: meta.Process{NodeID: node, Token: token}}
	}
	one := metatest.Open(t, config(1, "a", "s3://records/"))
	two := metatest.Open(t, config(2, "b", "s3://records/"))
	if one.Registration().Epoch() >= two.Registration().Epoch() {
		t.Error("the second broker has no later life")
	}
	if err := two.Registration().Announce(t.Context(), func(m *meta.Member) {
		m.Rack, m.Listeners = "west", []meta.Listener{{Name: "PLAINTEXT", Host: "two", Port: 9092}}
	}); err != nil {
		t.Fatal(err)
	}
	if err := two.AwaitListed(t.Context()); err != nil || two.Members()[1].Rack != "west" {
		t.Fatalf("a broker does not see its own announcement: %v, %v", two.Members(), err)
	}
	changed := make(chan struct{}, 1)
	defer one.Notify(changed)()
	seen := func(want string) bool {
		var all []string
		for _, m := range one.Members() {
			all = append(all, fmt.Sprint(m.NodeID)+m.Rack)
		}
		return strings.Join(all, " ") == want
	}
	await := func(want string) {
		t.Helper()
		for limit := time.After(time.Minute); !seen(want); {
			select {
			case <-changed:
			case <-limit:
				t.Fatalf("the members are %v, want %s", one.Members(), want)
			}
		}
	}
	await("1 2west")
	for _, c := range []struct {
		name, want string
		config     meta.Config
	}{
		{"the same ID", "the broker ID 2 is in use by broker 2 on", config(2, "c", "s3://records/")},
		{"another bucket", "Set hawser.store.url to the same bucket", config(3, "c", "s3://other/")},
		{"its own disk", "Brokers can share an etcd only if", config(3, "c", "")},
	} {
		t.Run(c.name, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			m, err := meta.Open(ctx, c.config)
			if err == nil {
				_ = m.Close()
			}
			if err == nil || !strings.Contains(err.Error(), c.want) {
				t.Errorf("opened with %v", err)
			}
		})
	}
	if err := two.Close(); err != nil {
		t.Fatal(err)
	}
	await("1")
}
