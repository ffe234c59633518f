package broker_test

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/hawserio/hawser/broker"
	"github.com/hawserio/hawser/internal/eventually"
	"github.com/hawserio/hawser/internal/tier"
	"github.com/hawserio/hawser/meta/metatest"
	"github.com/hawserio/hawser/store/storetest"
)

// cloud is a bucket and an etcd.
type cloud struct {
	t       *testing.T
	bucket  *storetest.S3
	etcd    *metatest.Etcd
	etcdDir string
	more    map[string]string
}

func newCloud(t *testing.T) *cloud {
	tier.Long(t, "it starts a cluster")
	dir := t.TempDir()
	return &cloud{t: t, bucket: storetest.StartS3(t), etcd: metatest.StartEtcd(t, metatest.EtcdConfig{Dir: dir}), etcdDir: dir, more: map[string]string{}}
}

func (s *cloud) ok(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *cloud) config(id int32) broker.Config {
	settings := map[string]string{"hawser.metadata.endpoints": s.etcd.Endpoint, "hawser.store.url": s.bucket.URL, "hawser.store.flush.interval.ms": "5",
		"offsets.topic.num.partitions": "2", "transaction.state.log.num.partitions": "2"}
	// A pass that erases begins a second after each start. It would move the records that a test has just damaged, or is about to.
	settings["hawser.store.erase.interval.ms"] = "0"
	for name, value := range s.more {
		settings[name] = value
	}
	return broker.Config{Dir: s.t.TempDir(), Kafka: "127.0.0.1:0", HTTP: "127.0.0.1:0", NodeID: id, Settings: settings}
}

func (s *cloud) start(id int32) *broker.Broker {
	s.t.Helper()
	b, err := broker.Start(s.t.Context(), s.config(id))
	s.ok(err)
	s.t.Cleanup(func() { _ = b.Close(context.Background()) }) // tests take its bucket or etcd away
	return b
}

func (s *cloud) refuses(id int32, want string) {
	s.t.Helper()
	b, err := broker.Start(s.t.Context(), s.config(id))
	if err == nil {
		stop(s.t, b)
	}
	if err == nil || !strings.Contains(err.Error(), want) {
		s.t.Errorf("broker %d starts with %v, want %q", id, err, want)
	}
}

// withCopyOfEtcd returns the same bucket with a copy of the files of etcd, in which nothing may change meanwhile.
func (s *cloud) withCopyOfEtcd() *cloud {
	s.t.Helper()
	s.etcd.Stop()
	other := *s
	other.etcdDir = filepath.Join(s.t.TempDir(), "copy")
	s.ok(os.CopyFS(other.etcdDir, os.DirFS(s.etcdDir)))
	s.etcd = metatest.StartEtcd(s.t, metatest.EtcdConfig{Dir: s.etcdDir, Endpoint: s.etcd.Endpoint})
	other.etcd = metatest.StartEtcd(s.t, metatest.EtcdConfig{Dir: other.etcdDir})
	return &other
}

func (s *cloud) etcdClient(user, password string) *clientv3.Client {
	s.t.Helper()
	c, err := clientv3.New(clientv3.Config{Endpoints: []string{s.etcd.Endpoint}, Username: user, Password: password, DialTimeout: time.Minute})
	s.ok(err)
	s.t.Cleanup(func() { _ = c.Close() })
	return c
}

func (s *cloud) write(b *broker.Broker, topic string, values ...string) {
	s.t.Helper()
	c := client(s.t, b)
	defer c.Close()
	for _, value := range values {
		s.ok(c.ProduceSync(within(s.t), &kgo.Record{Topic: topic, Value: []byte(value)}).FirstErr())
	}
}

// holds checks the first committed records of a topic with one partition.
func (s *cloud) holds(b *broker.Broker, topic string, want ...string) {
	s.t.Helper()
	c, ctx := client(s.t, b, kgo.ConsumeTopics(topic), kgo.FetchIsolationLevel(kgo.ReadCommitted())), within(s.t)
	defer c.Close()
	var got []string
	for len(got) < len(want) && ctx.Err() == nil {
		c.PollFetches(ctx).EachRecord(func(r *kgo.Record) { got = append(got, string(r.Value)) })
	}
	if !slices.Equal(got, want) {
		s.t.Errorf("topic %s has %.20q, want %.20q", topic, got, want)
	}
}

// shows waits until a page of the HTTP port has a text.
func (s *cloud) shows(b *broker.Broker, path, want string) {
	s.t.Helper()
	eventually.Within(s.t, time.Minute, fmt.Sprintf("%s has %q", path, want), func() (bool, any) {
		resp, err := http.Get("http://" + b.HTTPAddress() + path)
		if err != nil {
			return false, err
		}
		defer resp.Body.Close()
		page, _ := io.ReadAll(resp.Body)
		return strings.Contains(string(page), want), string(page)
	})
}

func TestACopyOfEtcdNeverWritesToTheBucket(t *testing.T) {
	t.Parallel()
	s := newCloud(t)
	b := s.start(1)
	create(t, client(t, b), "t", 1)
	s.write(b, "t", "before")
	drill := s.withCopyOfEtcd()
	s.write(b, "t", "during")
	drill.refuses(2, "this etcd is a copy")
	stop(t, b)
	before := s.bucket.Objects()
	drill.refuses(1, "hawser recover")
	if !equalObjects(before, s.bucket.Objects()) {
		t.Error("the drill has changed the bucket")
	}
	s.holds(s.start(1), "t", "before", "during")
}

func equalObjects(a, b map[string][]byte) bool { return fmt.Sprint(a) == fmt.Sprint(b) }

// The etcd of a stopped cluster can move. Whichever of the two starts first owns the bucket.
func TestTheFirstCopyOfAStoppedEtcdOwnsTheBucket(t *testing.T) {
	t.Parallel()
	s := newCloud(t)
	b := s.start(1)
	create(t, client(t, b), "t", 1)
	s.write(b, "t", "before")
	stop(t, b)
	moved := s.withCopyOfEtcd()
	b = moved.start(1)
	moved.holds(b, "t", "before")
	stop(t, b)
	s.refuses(1, "this etcd is a copy")
}

func TestABrokerWithAnotherEndpointCannotJoin(t *testing.T) {
	t.Parallel()
	s := newCloud(t)
	s.start(1)
	other := *s
	other.bucket = storetest.StartS3(t)
	other.refuses(2, "has no object of cluster")
	for key, content := range s.bucket.Objects() {
		other.bucket.Set(key, content)
	}
	before := other.bucket.Objects()
	other.refuses(2, "its writes do not arrive in this broker's bucket")
	if !equalObjects(before, other.bucket.Objects()) {
		t.Error("the broker has written to the replica")
	}
}

func TestEtcdRestoredUnderARunningBrokerIsNamedAsTheCause(t *testing.T) {
	t.Parallel()
	s := newCloud(t)
	cfg := s.config(1)
	ended := make(chan error, 1)
	go func() { ended <- broker.Run(t.Context(), cfg, io.Discard) }()
	etcd := s.etcdClient("", "")
	eventually.Within(t, time.Minute, "the broker runs", func() (bool, any) {
		now, err := etcd.Get(t.Context(), "/hawser/reg/1")
		return err == nil && len(now.Kvs) == 1 && strings.Contains(string(now.Kvs[0].Value), "listeners"), err
	})
	old, err := etcd.Get(t.Context(), "/hawser/claim/", clientv3.WithPrefix())
	s.ok(err)
	_, err = etcd.Put(t.Context(), string(old.Kvs[0].Key), `{"beat":1}`)
	s.ok(err)
	select {
	case err := <-ended:
		if err == nil || !strings.Contains(err.Error(), "restored from a backup") || strings.Contains(err.Error(), "another broker has taken") {
			t.Errorf("the broker stops with %v", err)
		}
	case <-time.After(2 * time.Minute):
		t.Error("the broker does not stop")
	}
}

func TestOnlyANewClusterNeedsAStoreKey(t *testing.T) {
	s := newCloud(t)
	strict := func() (*broker.Broker, error) {
		cfg := s.config(1)
		cfg.NeedsStoreKey = true
		return broker.Start(t.Context(), cfg)
	}
	if _, err := strict(); err == nil || !strings.Contains(err.Error(), "needs a store key") {
		t.Fatalf("a new cluster without a key: %v", err)
	}
	stop(t, s.start(1))
	b, err := strict()
	s.ok(err)
	stop(t, b)
}
