//go:build e2e

package e2e

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/internal/eventually"
	"github.com/hawserio/hawser/internal/tier"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// TestCluster_FailsOverManyPartitions fails over HAWSER_FAILOVER_TOPICS mirror topics of 10 partitions on three brokers, after their source is gone.
func TestCluster_FailsOverManyPartitions(t *testing.T) {
	t.Parallel()
	const partitions, goal = 10, 5 * time.Second
	source, c := StartHawser(t, onDisk...), startProductionCluster(t)
	h, topics := c.brokers[0], make([]string, tier.Size("HAWSER_FAILOVER_TOPICS", 10, 1000))
	for i := range topics {
		topics[i] = fmt.Sprint("t", i)
	}
	writeAll := func(bootstrap string, offset int64) {
		var records []*kgo.Record
		for _, topic := range topics {
			for p := range int32(partitions) {
				records = append(records, &kgo.Record{Topic: topic, Partition: p, Value: []byte("v")})
			}
		}
		produce(t, byHand(t, bootstrap), records...)
		if i := slices.IndexFunc(records, func(r *kgo.Record) bool { return r.Offset != offset }); i >= 0 {
			t.Fatalf("a record of %s-%d has offset %d, want %d", records[i].Topic, records[i].Partition, records[i].Offset, offset)
		}
	}
	for some := range slices.Chunk(topics, 50) {
		made, err := kadm.NewClient(Client(t, source.Kafka)).CreateTopics(testContext(t), partitions, 1, nil, some...)
		fatal(t, errors.Join(err, made.Error()))
	}
	writeAll(source.Kafka, 0)
	h.CreateLink("l", source.Kafka, map[string]string{"auto.create.mirror.topics.enable": "true",
		"auto.create.mirror.topics.filters": `{"topicFilters":[{"name":"*","patternType":"LITERAL","filterType":"INCLUDE"}]}`})
	admin := kadm.NewClient(Client(t, c.all.Kafka))
	eventually.Within(t, 10*time.Minute, "all records are mirrored", func() (bool, int) {
		backoff.Sleep(t.Context(), time.Duration(len(topics))*time.Millisecond) // each request takes long
		ends, _ := admin.ListEndOffsets(testContext(t), topics...)              // topics that do not exist yet count as empty
		mirrored := 0
		ends.Each(func(end kadm.ListedOffset) { mirrored += int(max(end.Offset, 0)) })
		return mirrored == len(topics)*partitions, mirrored
	})
	consumed := topics[:min(len(topics), 20)] // each by a group with its name, which is ahead of the mirror
	for _, topic := range consumed {
		var ahead kadm.Offsets
		ahead.AddOffset(topic, 0, 5, -1)
		fatal(t, admin.CommitAllOffsets(testContext(t), topic, ahead))
	}
	source.Kill()
	begun := time.Now()
	h.Command("l", "failover?offset_gap=0", topics...)
	t.Logf("the command took %v", time.Since(begun))
	// Listing all topics is slow, so it begins when the last one is stopped.
	h.WaitStatus("l", slices.Max(topics), "STOPPED", 2*time.Minute)
	eventually.Within(t, time.Minute, "all topics are STOPPED", func() (bool, int) {
		stopped, _ := h.Must("GET", h.path("/links/l/mirrors?mirror_status=STOPPED"), nil)["data"].([]any)
		return len(stopped) == len(topics), len(stopped)
	})
	took := time.Since(begun)
	t.Logf("%d partitions are writable after %v", len(topics)*partitions, took)
	if took >= goal {
		tier.TooSlow(t, "the failover took %v, want less than %v", took, goal)
	}
	writeAll(c.all.Kafka, 1)
	for _, topic := range consumed {
		committed, err := admin.FetchOffsets(testContext(t), topic)
		fatal(t, err)
		if got, _ := committed.Lookup(topic, 0); got.At != 1 {
			t.Errorf("group %s is at offset %d, want 1, where mirroring stopped", topic, got.At)
		}
	}
}
