package broker_test

import (
	"context"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/hawserio/hawser/broker"
	"github.com/hawserio/hawser/internal/tier"
	"github.com/hawserio/hawser/meta/metatest"
)

// TestASecondBrokerOnOneEtcdIsRefused starts one beside another, and again once the first has stopped.
func TestASecondBrokerOnOneEtcdIsRefused(t *testing.T) {
	t.Parallel() // most of it is waiting
	etcd := metatest.StartEtcd(t, metatest.EtcdConfig{})
	first, dir := t.TempDir(), t.TempDir()
	start := func(dir string, node int32) (*broker.Broker, error) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		return broker.Start(ctx, broker.Config{Dir: dir, Kafka: "127.0.0.1:0", NodeID: node, ForgetSecrets: node == 2,
			Settings: map[string]string{"hawser.metadata.endpoints": etcd.Endpoint}})
	}
	a, err := start(first, 1)
	if err != nil {
		t.Fatal(err)
	}
	if b, err := start(dir, 2); err == nil || !strings.Contains(err.Error(), "broker 1 on ") || !strings.Contains(err.Error(), first) {
		if err == nil {
			_ = b.Close(t.Context())
		}
		t.Errorf("the second broker started with %v", err)
	}
	if err := a.Close(t.Context()); err != nil {
		t.Fatal(err)
	}
	begun := time.Now()
	b, err := start(dir, 2)
	if err != nil {
		t.Fatal(err)
	}
	if took := time.Since(begun); took > 8*time.Second {
		tier.TooSlow(t, "a start after an orderly stop took %v", took)
	}
	if err := b.Close(t.Context()); err != nil {
		t.Error(err)
	}
}

// With an image that no longer changes, the broker would go on with old ACLs, users and leaders.
func TestABrokerStopsAtMetadataThatItCannotRead(t *testing.T) {
	t.Parallel()
	etcd := metatest.StartEtcd(t, metatest.EtcdConfig{})
	b := start(t, t.TempDir(), map[string]string{"hawser.metadata.endpoints": etcd.Endpoint})
	newer, err := clientv3.New(clientv3.Config{Endpoints: []string{etcd.Endpoint}})
	if err != nil {
		t.Fatal(err)
	}
	defer newer.Close()
	if _, err := newer.Put(within(t), "/hawser/1/newer/1", "{}"); err != nil {
		t.Fatal(err)
	}
	select {
	case err := <-b.Failed():
		if !strings.Contains(err.Error(), "Start the newer hawser version") {
			t.Errorf("the broker stops with %v", err)
		}
	case <-within(t).Done():
		t.Error("the broker does not stop")
	}
}
