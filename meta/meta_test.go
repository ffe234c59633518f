package meta_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/hawserio/hawser/internal/tier"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/meta/metatest"
)

func TestContractEmbedded(t *testing.T) {
	t.Parallel()
	metatest.Run(t, func(t *testing.T) *meta.Meta { return metatest.New(t) })
}

func TestContractExternal(t *testing.T) {
	t.Parallel()
	metatest.Run(t, func(t *testing.T) *meta.Meta {
		etcd := metatest.StartEtcd(t, metatest.EtcdConfig{})
		return metatest.Open(t, meta.Config{Dir: t.TempDir(), Endpoints: []string{etcd.Endpoint}})
	})
}

func TestUpdatePartitionsOfAThousandTopics(t *testing.T) {
	m := metatest.New(t)
	var ids []kafka.TopicID
	for len(ids) < 1000 {
		err := m.Update(t.Context(), func(*meta.Image) (cs []meta.Change, err error) {
			for range 20 {
				id := kafka.NewTopicID()
				ids = append(ids, id)
				cs = append(cs,
					meta.PutTopic(&meta.Topic{ID: id, Name: fmt.Sprint("t", len(ids)), Partitions: 10}),
					meta.PutPartitions(&meta.Partitions{Topic: id, List: make([]meta.Partition, 10)}))
			}
			return cs, nil
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	start := time.Now()
	err := m.UpdatePartitions(t.Context(), ids, func(p *meta.Partitions) (*meta.Partitions, error) {
		for i := range p.List {
			p.List[i].Epoch++
			p.List[i].Stop = &meta.StopPoint{Offset: 77, LastBatches: make([]meta.Fingerprint, 64)}
		}
		return p, nil
	})
	if err != nil {
		t.Fatal(err)
	}
	took := time.Since(start)
	t.Logf("10,000 partitions of 1,000 topics in %v", took)
	// The whole failover of as many has 2 s (DESIGN section 9); asserted at five times.
	if took > 10*time.Second {
		tier.TooSlow(t, "took %v", took)
	}
}

func TestStatesOfVeryManyPartitionsFit(t *testing.T) {
	m := metatest.New(t)
	id := kafka.NewTopicID()
	p := &meta.Partitions{Topic: id, List: make([]meta.Partition, 5000)}
	if err := m.Update(t.Context(), func(*meta.Image) ([]meta.Change, error) { return []meta.Change{meta.PutPartitions(p)}, nil }); err != nil {
		t.Fatal(err)
	}
	err := m.UpdatePartitions(t.Context(), []kafka.TopicID{id}, func(p *meta.Partitions) (*meta.Partitions, error) {
		for i := range p.List {
			fingerprints := make([]meta.Fingerprint, 64)
			for j := range fingerprints {
				fingerprints[j] = meta.Fingerprint{Base: kafka.Offset(j), CRC: uint32(j) * 0x9e3779b9}
			}
			p.List[i].Stop = &meta.StopPoint{Offset: 64, LastBatches: fingerprints}
		}
		return p, nil
	})
	if err != nil {
		t.Fatal(err)
	}
	got := m.Image().Partitions[id].List[4999].Stop.LastBatches
	if len(got) == 0 || got[len(got)-1].Base != 63 {
		t.Fatalf("newest fingerprints are not kept: %v", got)
	}
	t.Logf("%d of 64 fingerprints kept", len(got))
}

// A mirror of as many partitions as a topic may have can be stopped, also after ten turns of source and mirror.
func TestStatesOfAsManyPartitionsAsATopicMayHaveFit(t *testing.T) {
	t.Run("embedded etcd", func(t *testing.T) { fitMostPartitions(t, metatest.New(t)) })
	t.Run("external etcd", func(t *testing.T) {
		etcd := metatest.StartEtcd(t, metatest.EtcdConfig{}) // refuses requests of more than 1.5 MiB
		m, err := meta.Open(t.Context(), meta.Config{Dir: t.TempDir(), NodeID: 1, Endpoints: []string{etcd.Endpoint}})
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = m.Close() }()
		fitMostPartitions(t, m)
	})
}

func fitMostPartitions(t *testing.T, m *meta.Meta) {
	const most = 10_000
	id := kafka.NewTopicID()
	p := &meta.Partitions{Topic: id, List: make([]meta.Partition, most)}
	if err := m.Update(t.Context(), func(*meta.Image) ([]meta.Change, error) { return []meta.Change{meta.PutPartitions(p)}, nil }); err != nil {
		t.Fatal(err)
	}
	err := m.UpdatePartitions(t.Context(), []kafka.TopicID{id}, func(p *meta.Partitions) (*meta.Partitions, error) {
		for i := range p.List {
			at := kafka.Offset(1_000_000_000 + i)
			p.List[i].Stop = &meta.StopPoint{Offset: at, Epoch: 4096, LastBatches: make([]meta.Fingerprint, 64)}
			for n := range p.List[i].Stop.LastBatches {
				p.List[i].Stop.LastBatches[n] = meta.Fingerprint{Base: at - kafka.Offset(n), Epoch: 4096, CRC: uint32(i*64+n) * 2654435761}
			}
			for n := range 10 {
				p.List[i].Lineage = append(p.List[i].Lineage, meta.Lineage{Start: at, Epoch: kafka.LeaderEpoch(4096 * (n + 1)), Cluster: "ABCDEFGHIJKLMNOPQRSTUV"})
			}
		}
		return p, nil
	})
	if err != nil {
		t.Fatal(err)
	}
	if got := m.Image().Partitions[id].List[most-1]; got.Stop == nil || len(got.Lineage) != 10 {
		t.Errorf("the last partition's state is %+v", got)
	}
}
