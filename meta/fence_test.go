package meta_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/hawserio/hawser/internal/eventually"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/meta/metatest"
	"github.com/hawserio/hawser/store/object/layout"
)

// openLiving opens metadata and starts the broker's journal, as its store would. Without that, it cannot register again after its lease expires.
func openLiving(t *testing.T, cfg meta.Config) *meta.Meta {
	t.Helper()
	m := metatest.Open(t, cfg)
	if _, err := m.Ledger().Take(t.Context(), layout.Writer{Stream: fmt.Sprint(cfg.NodeID), Life: layout.Life(m.Registration().Epoch())}); err != nil {
		t.Fatal(err)
	}
	return m
}

// withEntry opens the metadata of a broker with one partition. raise raises its leader epoch, and epoch reads that from etcd.
func withEntry(t *testing.T, cfg meta.Config) (raise func() error, epoch func() int) {
	t.Helper()
	m, topic := openLiving(t, cfg), kafka.NewTopicID()
	if err := m.Update(t.Context(), func(*meta.Image) ([]meta.Change, error) {
		return []meta.Change{meta.PutPartitions(&meta.Partitions{Topic: topic, List: make([]meta.Partition, 1)})}, nil
	}); err != nil {
		t.Fatal(err)
	}
	raise = func() error {
		return m.UpdatePartitions(t.Context(), []kafka.TopicID{topic}, func(now *meta.Partitions) (*meta.Partitions, error) {
			now.List[0].Epoch++
			return now, nil
		})
	}
	return raise, func() int {
		_, img, err := m.Stored(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		return int(img.Partitions[topic].List[0].Epoch)
	}
}

func TestAReplacedBrokerChangesNoEntries(t *testing.T) {
	t.Parallel()
	cfg, do := sharedEtcd(t)
	raise, epoch := withEntry(t, cfg)
	if err := raise(); err != nil {
		t.Fatal(err)
	}
	expire(t, cfg, func() { do(clientv3.OpPut("/hawser/reg/1", `{"node_id":1,"token":"b"}`)) })
	if err := raise(); err == nil || !strings.Contains(err.Error(), "not registered") || epoch() != 1 {
		t.Errorf("the epoch is %d, and the error is %v", epoch(), err)
	}
}

// A lease can expire while a failover keeps the broker and etcd busy.
func TestAChangeWaitsUntilItsBrokerHasRegisteredAgain(t *testing.T) {
	t.Parallel()
	cfg, _ := sharedEtcd(t)
	raise, epoch := withEntry(t, cfg)
	expire(t, cfg, func() {})
	if err := raise(); err != nil || epoch() != 1 {
		t.Errorf("the epoch is %d, and the error is %v", epoch(), err)
	}
}

// expire waits until broker 1 is registered, calls before, and ends its lease.
func expire(t *testing.T, cfg meta.Config, before func()) {
	t.Helper()
	client, err := clientv3.New(clientv3.Config{Endpoints: cfg.Endpoints, DialTimeout: time.Minute})
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	var now *clientv3.GetResponse
	eventually.Within(t, time.Minute, "the broker is registered", func() (bool, error) {
		now, err = client.Get(t.Context(), "/hawser/reg/1")
		return err == nil && len(now.Kvs) == 1, err
	})
	before()
	if _, err := client.Revoke(t.Context(), clientv3.LeaseID(now.Kvs[0].Lease)); err != nil {
		t.Fatal(err)
	}
}

func TestABrokerThatHasRegisteredAgainIsNotEnded(t *testing.T) {
	t.Parallel()
	cfg, do := sharedEtcd(t)
	m := metatest.Open(t, cfg)
	_, revision := m.MembersAt()
	do(clientv3.OpPut("/hawser/reg/2", `{"node_id":2,"life":1}`))
	if _, err := m.Ledger().Seal(t.Context(), "2", layout.Life(revision)); err == nil {
		t.Error("its life was ended")
	}
	do(clientv3.OpDelete("/hawser/reg/2"))
	if _, err := m.Ledger().Seal(t.Context(), "2", layout.Life(revision)); err != nil {
		t.Error(err)
	}
}
