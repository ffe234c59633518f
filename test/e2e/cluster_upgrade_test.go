//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"os"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/hawserio/hawser/internal/eventually"
	"github.com/hawserio/hawser/internal/tier"
)

// TestCluster_RollingUpgrade restarts one broker after the other under load. No application may see an error. In the nightly suites, the
// cluster starts with the previous release.
func TestCluster_RollingUpgrade(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, "--set", fastAcks, "--set", leastBudget)
	if tier.Size("HAWSER_FROM_RELEASE", 0, 1) == 1 {
		for _, h := range c.brokers {
			h.wrap = runsInstead(releasedBinary(t, previousRelease))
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

// tooOldRelease is version 0.10, the last one that cannot run beside this version.
const tooOldRelease = "8ad9055a"

// TestCluster_UpgradeFromAnOlderReleaseNeedsAStop tries to mix that release and this version in both orders.
func TestCluster_UpgradeFromAnOlderReleaseNeedsAStop(t *testing.T) {
	tier.Nightly(t, "builds a released version")
	t.Parallel()
	c := newCluster(t, 2)
	old, upgraded := c.brokers[0], c.brokers[1]
	old.wrap = runsInstead(releasedBinary(t, tooOldRelease))
	old.Start()
	CreateTopics(t, Client(t, old.Kafka), "orders")
	wantText(t, upgraded.refusal(), "Stop all brokers")
	produce(t, Client(t, old.Kafka), texts("orders", "old", 0, 1)...) // the refused start has changed nothing
	old.Stop()

	upgraded.Start()
	sameText(t, "[old-0]", fmt.Sprint(valuesOf(visible(t, upgraded.Kafka, "orders", 0))))
	wantText(t, old.refusal(), "too old for the cluster")
	upgraded.Stop()
	wantText(t, old.refusal(), "too old for the cluster")
}

// refusal starts a broker that must fail, and returns what it has printed.
func (h *Hawser) refusal() (said string) {
	h.t.Helper()
	before, _ := os.ReadFile(h.logPath())
	h.launch()
	eventually.Within(h.t, pushPatience, "the broker refuses to start", func() (bool, string) {
		ended := h.process.ended()
		log, _ := os.ReadFile(h.logPath())
		said = string(log[len(before):])
		if readyLine.MatchString(said) {
			h.t.Fatalf("the broker has started:\n%s", said)
		}
		return ended && h.process.err != nil, said
	})
	return said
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
