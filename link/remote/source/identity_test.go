package source_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/internal/tier"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/fetcher"
	"github.com/hawserio/hawser/link/remote/protocol"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/test/stubtest"
)

// twoClusters returns the clusters A and B with a topic t each, and a client that expects A at their common address.
func twoClusters(t *testing.T, security source.Security) (a, b *stubtest.Cluster, at *stubtest.Address, client *source.Cluster) {
	t.Helper()
	a, b = stubtest.NewCluster(t, 1), stubtest.NewCluster(t, 1)
	a.ID, b.ID = "A", "B"
	id := kafka.NewTopicID()
	for name, c := range map[string]*stubtest.Cluster{"of A": a, "of B": b} {
		c.Create("t", id, 1)
		c.Partition(kafka.TopicPartition{Topic: "t"}).Produce(3, name)
		if security.Protocol != "" {
			c.Password("right")
		}
	}
	at = stubtest.NewAddress(t, a.Bootstrap()[0])
	client = dial(t, source.Config{
		ClusterID: "A", Bootstrap: []string{at.String()}, Map: map[string]string{a.Bootstrap()[0]: at.String(), b.Bootstrap()[0]: at.String()},
		Security: security, ClientID: "who asks", RequestTimeout: 5 * time.Second,
	})
	return a, b, at, client
}

// reads returns all ways in which a link reads from its source.
func reads(client *source.Cluster) map[string]func(context.Context) error {
	tp := kafka.TopicPartition{Topic: "t"}
	return map[string]func(context.Context) error{
		"probe":  func(ctx context.Context) error { _, err := client.Probe(ctx); return err },
		"topics": func(ctx context.Context) error { _, err := client.Topics(ctx, nil); return err },
		"configs": func(ctx context.Context) error {
			_, err := client.TopicConfigs(ctx, []string{"t"})
			return err
		},
		"rights":  func(ctx context.Context) error { _, err := client.Permissions(ctx, []string{"t"}); return err },
		"leaders": func(ctx context.Context) error { _, err := client.Leaders(ctx, "t", true); return err },
		"offset":  func(ctx context.Context) error { _, err := client.ListOffset(ctx, tp, -1); return err },
		"epoch":   func(ctx context.Context) error { _, _, err := client.EpochEnd(ctx, tp, -1, 0); return err },
		"groups":  func(ctx context.Context) error { _, err := client.Groups(ctx); return err },
		"hello": func(ctx context.Context) error {
			_, err := client.Call(ctx, &protocol.Request{Ask: protocol.Ask{Key: protocol.Hello}, Callee: "A"})
			return err
		},
		"dedicate": func(ctx context.Context) error { _, err := client.Dedicate(ctx, ""); return err },
	}
}

// TestOnlyTheExpectedClusterGetsRequests checks that another cluster at the same address gets only the request for its id.
func TestOnlyTheExpectedClusterGetsRequests(t *testing.T) {
	plain := source.Security{Protocol: "SASL_PLAINTEXT", Mechanism: "PLAIN",
		JAAS: `org.apache.kafka.common.security.plain.PlainLoginModule required username="u" password="right";`}
	for name, security := range map[string]source.Security{"no login": {}, "login": plain} {
		t.Run(name, func(t *testing.T) {
			_, b, at, client := twoClusters(t, security)
			if _, err := client.Leaders(t.Context(), "t", true); err != nil {
				t.Fatal(err)
			}
			others := 0
			b.Lie(func(resp kmsg.Response) {
				if m, is := resp.(*kmsg.MetadataResponse); is && len(m.Topics) == 0 || resp.Key() == 18 || resp.Key() == 17 || resp.Key() == 36 {
					return
				}
				others++
			})
			at.Move(b.Bootstrap()[0])
			for what, read := range reads(client) {
				err := read(t.Context())
				var e *source.Error
				if !errors.As(err, &e) || e.Class != source.OtherCluster || !strings.Contains(err.Error(), "this address belongs to another cluster") ||
					!strings.Contains(err.Error(), "ID is B") || !strings.Contains(err.Error(), "mirrors cluster A") {
					t.Errorf("%s says %v", what, err)
				}
			}
			b.Lie(nil)
			if others > 0 {
				t.Errorf("cluster B answered %d requests", others)
			}
		})
	}
}

// broken reports whether a connection has ended, as all do when the address moves to another cluster.
func broken(err error) bool {
	var e *source.Error
	return errors.As(err, &e) && e.Class == source.Refused
}

// TestFetchesEndAfterAChangeOfTheCluster: the connection of a fetcher breaks, and the client library reconnects to another cluster for
// the same request.
func TestFetchesEndAfterAChangeOfTheCluster(t *testing.T) {
	a, b, at, client := twoClusters(t, source.Security{})
	tp := kafka.TopicPartition{Topic: "t"}
	leaders, err := client.Leaders(t.Context(), "t", true)
	if err != nil {
		t.Fatal(err)
	}
	session, err := client.Session(t.Context(), 1)
	if err != nil {
		t.Fatal(err)
	}
	defer session.Close()
	fetch := func() (string, error) {
		got, err := session.Fetch(t.Context(), []fetcher.Want{{TopicPartition: tp, TopicID: leaders.TopicID, MaxBytes: 1 << 20}},
			fetcher.Ask{MaxWait: 10 * time.Millisecond, MinBytes: 1, MaxBytes: 1 << 20})
		if err != nil || len(got) == 0 {
			return "", err
		}
		return string(got[0].Batches), got[0].Err
	}
	for turn := range 3 {
		bytes, err := fetch()
		for broken(err) {
			bytes, err = fetch()
		}
		if err != nil || !strings.Contains(bytes, "of A") {
			t.Fatalf("turn %d: A gives %q, %v", turn, bytes, err)
		}
		at.Move(b.Bootstrap()[0])
		for bytes, err = fetch(); broken(err); {
			bytes, err = fetch()
		}
		var e *source.Error
		if !errors.As(err, &e) || e.Class != source.OtherCluster || bytes != "" {
			t.Fatalf("turn %d: B gives %q, %v", turn, bytes, err)
		}
		at.Move(a.Bootstrap()[0])
	}
	if n := b.Requests(1); n != 0 {
		t.Errorf("B got %d fetches", n)
	}
}

// TestClusterCheckNeedsOneRequest for each connection, and none if no cluster id is expected yet.
func TestClusterCheckNeedsOneRequest(t *testing.T) {
	for want, requests := range map[string]int{"stub": 2, "": 1} {
		stub := stubtest.NewCluster(t, 1)
		client := dial(t, source.Config{ClusterID: want, Bootstrap: stub.Bootstrap()})
		if _, err := client.Probe(t.Context()); err != nil {
			t.Fatal(err)
		}
		if n := stub.Requests(3); n != requests {
			t.Errorf("%q is expected: %d requests for metadata, want %d", want, n, requests)
		}
		if _, err := client.Topics(t.Context(), nil); err != nil {
			t.Fatal(err)
		}
		if n := stub.Requests(3); n != requests+1 {
			t.Errorf("%q is expected: %d requests for metadata over the same connection, want %d", want, n, requests+1)
		}
	}
}

// TestClusterCheckHasATimeout: if the broker does not return its id, the request fails after its own timeout.
func TestClusterCheckHasATimeout(t *testing.T) {
	stub := stubtest.NewCluster(t, 1)
	stub.Lie(func(resp kmsg.Response) {
		if resp.Key() == 3 {
			stub.Broker(1).Delay(time.Minute)
		}
	})
	client := dial(t, source.Config{ClusterID: "stub", Bootstrap: stub.Bootstrap(), RequestTimeout: 300 * time.Millisecond})
	begun := time.Now()
	_, err := client.Probe(t.Context())
	if class := classOf(t, err); class != source.Timeout {
		t.Errorf("class %s: %v", class, err)
	}
	if took := time.Since(begun); took > 5*time.Second {
		tier.TooSlow(t, "it took %v", took)
	}
}

// TestProbeBrokersFindsOtherClustersAndMissingAPIs: no cluster is expected before a link is created, but all brokers must belong to the
// same one.
func TestProbeBrokersFindsOtherClustersAndMissingAPIs(t *testing.T) {
	a, b := stubtest.NewCluster(t, 3), stubtest.NewCluster(t, 1)
	a.ID, b.ID = "A", "B"
	client := dial(t, source.Config{Bootstrap: []string{a.Broker(1).Address()}, Map: map[string]string{a.Broker(2).Address(): b.Bootstrap()[0]}})
	p, err := client.Probe(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	tried := client.ProbeBrokers(t.Context(), p.Brokers)
	if len(tried) != 3 || tried[0].Err != nil || tried[2].Err != nil || classOf(t, tried[1].Err) != source.OtherCluster {
		t.Fatalf("tried %+v", tried)
	}
	if tried[0].WithoutEpochs {
		t.Error("a broker with OffsetForLeaderEpoch is said to lack it")
	}
	a.Lie(func(resp kmsg.Response) {
		if answer, is := resp.(*kmsg.ApiVersionsResponse); is {
			answer.ApiKeys = slices.DeleteFunc(answer.ApiKeys, func(key kmsg.ApiVersionsResponseApiKey) bool { return key.ApiKey == 23 })
		}
	})
	tried = client.ProbeBrokers(t.Context(), p.Brokers[:1])
	if tried[0].Err != nil || !tried[0].WithoutEpochs {
		t.Errorf("a broker without OffsetForLeaderEpoch is %+v", tried[0])
	}
}

// TestClusterWithAnIDIsNotTheOneWithout: if the source had no cluster id, a cluster with an id is another one.
func TestClusterWithAnIDIsNotTheOneWithout(t *testing.T) {
	a, b := stubtest.NewCluster(t, 1), stubtest.NewCluster(t, 1)
	a.ID, b.ID = "", "B"
	at := stubtest.NewAddress(t, a.Bootstrap()[0])
	client := dial(t, source.Config{Bootstrap: []string{at.String()}, ClientID: "who asks", RequestTimeout: 5 * time.Second,
		Map: map[string]string{a.Bootstrap()[0]: at.String(), b.Bootstrap()[0]: at.String()}})
	if _, err := client.Probe(t.Context()); err != nil {
		t.Fatal(err)
	}
	at.Move(b.Bootstrap()[0])
	var wrong *source.Error
	if _, err := client.Probe(t.Context()); !errors.As(err, &wrong) || wrong.Class != source.OtherCluster || !strings.Contains(err.Error(), "without an ID") {
		t.Errorf("another cluster: %v", err)
	}
	at.Move(a.Bootstrap()[0])
	if _, err := client.Probe(t.Context()); err != nil {
		t.Errorf("the first cluster again: %v", err)
	}
}
