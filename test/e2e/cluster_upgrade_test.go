//go:build e2e

package e2e

import (
	"context"
	"os"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/hawserio/hawser/internal/eventually"
)

// TestCluster_RollingUpgrade restarts one broker after the other under load. No application may see an error. If HAWSER_OLD_BIN names the
// binary of an earlier version, the cluster starts with that.
func TestCluster_RollingUpgrade(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, "--set", fastAcks, "--set", leastBudget)
	if os.Getenv("HAWSER_OLD_BIN") != "" {
		for _, h := range c.brokers {
			h.wrap = []string{"sh", "-c", `exec "$HAWSER_OLD_BIN" "$@"`}
		}
	}
	c.start()
	const partitions = 6
	client := Client(t, c.all.Kafka)
	CreateTopic(t, client, "events", partitions, 3, nil)
	CreateTopic(t, client, "pairs", 2, 3, nil)
	events, watchers, apps := startEvents(t, c.all, partitions), startReaders(t, c.all), startApplications(t, c.all)
	defer useUpBudget(t, c.all)()
	apps.more()
	for _, h := range c.brokers {
		h.Stop()
		events.more(5)
		h.wrap = nil
		h.Start()
		c.leads(1, 2, 3)
		apps.more()
	}
	awaitBucketAcks(t, c.brokers[0])
	apps.stop()
	watchers.stop()
	sent := events.stop()
	events.check(readCommitted(t, c.all.Kafka, "events", partitions))
	if t.Failed() {
		return // a transaction that has failed is still open, and a consumer would wait until it times out
	}
	checkPairs(t, readCommitted(t, c.all.Kafka, "pairs", 2), apps.pairs, nil)
	t.Logf("%d records, longest wait %v; %d transactions; %d commits", sent, events.longest, len(apps.pairs), apps.commits.Load())
}

// TestCluster_LinksWaitForTheUpgrade has the registration of a broker without a feature level in etcd.
func TestCluster_LinksWaitForTheUpgrade(t *testing.T) {
	t.Parallel()
	etcd := startEtcd(t)
	h, source := StartHawser(t, bucketArgs(etcd, startS3(t))...), StartHawser(t)
	client, err := clientv3.New(clientv3.Config{Endpoints: []string{etcd.Address}})
	fatal(t, err)
	defer client.Close()
	_, err = client.Put(testContext(t), "/hawser/reg/7", `{"node_id":7,"version":"old"}`)
	fatal(t, err)
	said, _ := h.CLI("link", "create", "east", "--source-bootstrap-server", source.Kafka)
	wantText(t, said, `Broker 7 \(version old\) does not support cluster links on several brokers. Upgrade or stop it`)
	_, err = client.Delete(testContext(t), "/hawser/reg/7")
	fatal(t, err)
	h.CreateLink("east", source.Kafka, nil)
}

// applications are a transactional producer and a consumer with the default retries of their client. They handle no error.
type applications struct {
	t                     *testing.T
	stop                  func()
	pairs                 []int
	transactions, commits atomic.Int64
}

func startApplications(t *testing.T, to *Hawser) *applications {
	ctx := testContext(t)
	running, cancel := context.WithCancel(ctx)
	var done sync.WaitGroup
	a := &applications{t: t, stop: func() { cancel(); done.Wait() }}
	repeat := func(what string, count *atomic.Int64, do func() error) {
		done.Go(func() {
			for ; running.Err() == nil; count.Add(1) {
				if err := do(); err != nil {
					t.Errorf("%s: %v", what, err)
					return
				}
			}
		})
	}
	producer := Client(t, to.Kafka, kgo.TransactionalID("pairs"), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.DefaultProduceTopic("pairs"))
	repeat("a transaction", &a.transactions, func() error {
		value := []byte(strconv.Itoa(len(a.pairs)))
		a.pairs = append(a.pairs, len(a.pairs))
		if err := producer.BeginTransaction(); err != nil {
			return err
		}
		if err := producer.ProduceSync(ctx, &kgo.Record{Value: value}, &kgo.Record{Partition: 1, Value: value}).FirstErr(); err != nil {
			return err
		}
		return producer.EndTransaction(ctx, kgo.TryCommit)
	})
	consumer := Client(t, to.Kafka, kgo.ConsumerGroup("application"), kgo.ConsumeTopics("events"), kgo.DisableAutoCommit(), kgo.Rack("a"))
	repeat("consume and commit", &a.commits, func() error {
		if err := consumer.PollFetches(ctx).Err(); err != nil {
			return err
		}
		return consumer.CommitUncommittedOffsets(ctx)
	})
	t.Cleanup(a.stop)
	return a
}

// more waits until both have made progress.
func (a *applications) more() {
	a.t.Helper()
	transactions, commits := a.transactions.Load(), a.commits.Load()
	eventually.Within(a.t, time.Minute, "the applications continue", func() (bool, any) {
		return a.t.Failed() || a.transactions.Load() > transactions+3 && a.commits.Load() > commits+3, nil
	})
}
