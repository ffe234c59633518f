package broker_test

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/hawserio/hawser/broker"
	"github.com/hawserio/hawser/internal/eventually"
	"github.com/hawserio/hawser/internal/ports"
	"github.com/hawserio/hawser/internal/tier"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/meta/metatest"
	"github.com/hawserio/hawser/store/storetest"
)

// several is a cluster of several brokers in this process.
type several struct {
	t       *testing.T
	brokers []*broker.Broker // IDs 1, 2, …
	config  func(id int32) broker.Config
}

// startSeveral starts brokers with common settings. own changes those of one broker.
func startSeveral(t *testing.T, n int32, settings map[string]string, own ...func(id int32, settings map[string]string)) *several {
	t.Helper()
	tier.Long(t, "it starts a cluster")
	etcd, bucket := metatest.StartEtcd(t, metatest.EtcdConfig{}), storetest.StartS3(t)
	all := map[string]string{
		"hawser.metadata.endpoints": etcd.Endpoint, "hawser.store.url": bucket.URL, "hawser.store.flush.interval.ms": "5",
		"offsets.topic.num.partitions": "6", "transaction.state.log.num.partitions": "3", "group.initial.rebalance.delay.ms": "0",
	}
	maps.Copy(all, settings)
	s := &several{t: t, brokers: make([]*broker.Broker, n), config: func(id int32) broker.Config {
		mine := maps.Clone(all)
		for _, change := range own {
			change(id, mine)
		}
		return broker.Config{Dir: t.TempDir(), Kafka: ports.Address(t), HTTP: "127.0.0.1:0", NodeID: id, Settings: mine, Version: "test"}
	}}
	s.brokers[0] = s.start(1) // it creates the cluster
	var starting sync.WaitGroup
	for i := range s.brokers[1:] {
		starting.Go(func() { s.brokers[i+1] = s.start(int32(i + 2)) })
	}
	starting.Wait()
	if t.Failed() {
		t.FailNow()
	}
	s.meet()
	return s
}

// meet waits until each broker knows all others.
func (s *several) meet() {
	s.t.Helper()
	for _, b := range s.brokers {
		eventually.True(s.t, "the brokers know each other", func() bool {
			members := b.Members()
			return len(members) == len(s.brokers) && !slices.ContainsFunc(members, func(m meta.Member) bool { return len(m.Listeners) == 0 })
		})
	}
}

func (s *several) start(id int32) *broker.Broker {
	b, err := broker.Start(s.t.Context(), s.config(id))
	if err != nil {
		s.t.Error(err)
		return nil
	}
	s.t.Cleanup(func() { stop(s.t, b) })
	return b
}

// topic creates a topic whose partition n is on the broker with index n, and writes n+1 records to partition n.
func (s *several) topic(name string) {
	s.t.Helper()
	c := client(s.t, s.brokers[0], kgo.RecordPartitioner(kgo.ManualPartitioner()))
	create(s.t, c, name, int32(len(s.brokers)))
	admin := kadm.NewClient(c)
	var moves kadm.AlterPartitionAssignmentsReq
	for n := range s.brokers {
		moves.Assign(name, int32(n), []int32{int32(n + 1)})
	}
	moved, err := admin.AlterPartitionAssignments(within(s.t), moves)
	if err == nil {
		err = moved.Error()
	}
	if err != nil {
		s.t.Fatal(err)
	}
	eventually.Within(s.t, time.Minute, "each broker leads a partition", func() (bool, any) {
		for _, b := range s.brokers {
			topics, err := kadm.NewClient(client(s.t, b)).ListTopics(within(s.t), name)
			if err != nil {
				return false, err
			}
			for n, p := range topics[name].Partitions {
				if p.Leader != n+1 {
					return false, topics[name].Partitions
				}
			}
		}
		return true, nil
	})
	for n := range s.brokers {
		for i := range n + 1 {
			r := &kgo.Record{Topic: name, Partition: int32(n), Key: []byte(fmt.Sprint("k", i)), Value: []byte(fmt.Sprint("v", i)), Timestamp: time.UnixMilli(int64(1000 * (i + 1)))}
			if err := c.ProduceSync(within(s.t), r).FirstErr(); err != nil {
				s.t.Fatal(err)
			}
		}
	}
}

// call sends a REST request to a broker. The path is below the cluster.
func (s *several) call(b *broker.Broker, method, path, body string) (status int, answer map[string]any) {
	s.t.Helper()
	ctx, cancel := context.WithTimeout(s.t.Context(), 30*time.Second)
	defer cancel()
	rq, err := http.NewRequestWithContext(ctx, method, "http://"+b.HTTPAddress()+"/kafka/v3/clusters/"+b.ClusterID()+path, strings.NewReader(body))
	if err != nil {
		s.t.Fatal(err)
	}
	rq.Header.Set("Authorization", "Bearer "+b.Token())
	resp, err := http.DefaultClient.Do(rq)
	if err != nil {
		s.t.Fatal(err)
	}
	defer resp.Body.Close()
	raw, err := io.ReadAll(resp.Body)
	if err == nil && len(raw) > 0 {
		err = json.Unmarshal(raw, &answer)
	}
	if err != nil {
		s.t.Errorf("%s %s: %v: %s", method, path, err, raw)
	}
	return resp.StatusCode, answer
}

// same sends a GET request to every broker, and returns the answer if all have the same.
func (s *several) same(path string) map[string]any {
	s.t.Helper()
	var first map[string]any
	text := ""
	for i, b := range s.brokers {
		code, answer := s.call(b, "GET", path, "")
		raw, err := json.Marshal(answer)
		if err != nil {
			s.t.Fatal(err)
		}
		here := strings.ReplaceAll(string(raw), b.HTTPAddress()+"/kafka/v3", "HOST")
		switch {
		case code != 200:
			s.t.Errorf("GET %s of broker %d: %d %s", path, i+1, code, raw)
		case i == 0:
			first, text = answer, here
		case here != text:
			at := 0
			for at < min(len(here), len(text)) && here[at] == text[at] {
				at++
			}
			part := func(text string) string { return text[max(at-200, 0):min(at+100, len(text))] }
			s.t.Errorf("GET %s: broker %d answers\n…%s…\nand broker 1\n…%s…", path, i+1, part(here), part(text))
		}
	}
	return first
}

// TestBrokersThatStopTogetherDoNotWaitForEachOther stops a broker whose partitions no other one can take, because all are stopping.
func TestBrokersThatStopTogetherDoNotWaitForEachOther(t *testing.T) {
	t.Parallel()
	s := startSeveral(t, 2, nil)
	s.topic("t")
	for _, b := range s.brokers {
		if err := b.Metadata().Registration().Announce(within(t), func(m *meta.Member) { m.Leaving = true }); err != nil {
			t.Fatal(err)
		}
	}
	for _, b := range s.brokers {
		if err := b.Left(within(t)); err != nil {
			t.Error(err)
		}
	}
}

// A partition that no longer exists is not moving, so no marker waits for its leader.
func TestTransactionEndsAfterItsTopicHasLostPartitions(t *testing.T) {
	t.Parallel()
	b := startSeveral(t, 1, nil).brokers[0]
	c := client(t, b)
	create(t, c, "t", 2)
	producer := client(t, b, kgo.TransactionalID("x"), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	if err := producer.BeginTransaction(); err != nil {
		t.Fatal(err)
	}
	if err := producer.ProduceSync(within(t), &kgo.Record{Topic: "t", Partition: 1}).FirstErr(); err != nil {
		t.Fatal(err)
	}
	if _, err := kadm.NewClient(c).DeleteTopic(within(t), "t"); err != nil {
		t.Fatal(err)
	}
	create(t, c, "t", 1)
	if err := producer.EndTransaction(within(t), kgo.TryCommit); err != nil {
		t.Fatal(err)
	}
	found, err := kadm.NewClient(c).DescribeTransactions(within(t), "x")
	if err != nil || found["x"].State != "CompleteCommit" {
		t.Errorf("the transaction is %s: %v", found["x"].State, err)
	}
}
