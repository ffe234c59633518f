package meta_test

import (
	"slices"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/hawserio/hawser/internal/eventually"
	"github.com/hawserio/hawser/internal/tier"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/meta/metatest"
)

func TestAllLeadersChangeOneRecordAtOnce(t *testing.T) {
	t.Parallel()
	changeAtOnce(t, 1)
}

// So many topics need more transactions than are sent together.
func TestAllLeadersChangeManyRecordsAtOnce(t *testing.T) {
	tier.Long(t, "it needs much CPU time")
	changeAtOnce(t, 330)
}

// changeAtOnce does what brokers do in a failover: each changes its entry in the record of every topic.
func changeAtOnce(t *testing.T, count int) {
	const brokers = 16
	// On a busy machine, so many brokers cannot all renew their leases in time.
	etcd, key := metatest.StartEtcd(t, metatest.EtcdConfig{LeaseSeconds: 3600}), t.TempDir()
	var all []*meta.Meta
	for node := range int32(brokers) {
		all = append(all, openLiving(t, meta.Config{Dir: key, NodeID: node, Endpoints: []string{etcd.Endpoint}, Store: "s3://records/",
			Process: meta.Process{NodeID: node, Token: kafka.NewTopicID().String()}}))
	}
	topics := make([]kafka.TopicID, count)
	for i := range topics {
		topics[i] = kafka.NewTopicID()
	}
	for some := range slices.Chunk(topics, 60) {
		if err := all[0].Update(t.Context(), func(*meta.Image) (changes []meta.Change, _ error) {
			for _, id := range some {
				changes = append(changes, meta.PutPartitions(&meta.Partitions{Topic: id, List: make([]meta.Partition, brokers)}))
			}
			return changes, nil
		}); err != nil {
			t.Fatal(err)
		}
	}
	awaitEntries(t, all, topics, 0)
	var g errgroup.Group
	for node, m := range all {
		g.Go(func() error {
			return m.UpdatePartitions(t.Context(), topics, func(now *meta.Partitions) (*meta.Partitions, error) {
				now.List[node].Generation++
				return now, nil
			})
		})
	}
	if err := g.Wait(); err != nil {
		t.Fatalf("%d topics: %v", count, err)
	}
	awaitEntries(t, all, topics, 1)
}

// awaitEntries waits until all brokers see this generation in all entries of the topics.
func awaitEntries(t *testing.T, brokers []*meta.Meta, topics []kafka.TopicID, generation int64) {
	t.Helper()
	for _, m := range brokers {
		for _, id := range topics {
			eventually.Within(t, time.Minute, "every entry was changed once", func() (bool, *meta.Partitions) {
				p := m.Image().Partitions[id]
				return p != nil && !slices.ContainsFunc(p.List, func(e meta.Partition) bool { return e.Generation != generation }), p
			})
		}
	}
}
