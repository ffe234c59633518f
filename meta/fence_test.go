package meta_test

import (
	"errors"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/meta/metatest"
	"github.com/hawserio/hawser/store/object/layout"
)

func TestAReplacedBrokerChangesNoEntries(t *testing.T) {
	t.Parallel()
	cfg, do := sharedEtcd(t)
	m, topic := metatest.Open(t, cfg), kafka.NewTopicID()
	raise := func() error {
		return m.UpdatePartitions(t.Context(), []kafka.TopicID{topic}, func(now *meta.Partitions) (*meta.Partitions, error) {
			now.List[0].Epoch++
			return now, nil
		})
	}
	err := m.Update(t.Context(), func(*meta.Image) ([]meta.Change, error) {
		return []meta.Change{meta.PutPartitions(&meta.Partitions{Topic: topic, List: make([]meta.Partition, 1)})}, nil
	})
	if err = errors.Join(err, raise()); err != nil {
		t.Fatal(err)
	}
	do(clientv3.OpPut("/hawser/reg/1", `{"node_id":1,"token":"b"}`))
	if raise() == nil {
		t.Error("it has changed an entry")
	}
	if _, img, err := m.Stored(t.Context()); err != nil || img.Partitions[topic].List[0].Epoch != 1 {
		t.Errorf("stored: %+v, %v", img, err)
	}
}

func TestABrokerThatHasRegisteredAgainIsNotEnded(t *testing.T) {
	t.Parallel()
	cfg, do := sharedEtcd(t)
	m := metatest.Open(t, cfg)
	revision, _ := m.Gone(2)
	do(clientv3.OpPut("/hawser/reg/2", `{"node_id":2,"life":1}`))
	if _, err := m.Ledger().Seal(t.Context(), "2", layout.Life(revision)); err == nil {
		t.Error("its life was ended")
	}
	do(clientv3.OpDelete("/hawser/reg/2"))
	if _, err := m.Ledger().Seal(t.Context(), "2", layout.Life(revision)); err != nil {
		t.Error(err)
	}
}
