//go:build e2e

package e2e

import (
	"context"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/internal/eventually"
	"github.com/hawserio/hawser/internal/tier"
)

// The defaults of hawser.store.fast.acks.bytes.per.second and of etcd's --quota-backend-bytes.
const (
	fastBudget = 12 << 20
	etcdQuota  = 2 << 30
)

// registrations returns the revisions at which the brokers registered. A broker whose lease expires registers again.
func registrations(t *testing.T, etcd *clientv3.Client) (created []int64) {
	t.Helper()
	eventually.Within(t, time.Minute, "etcd answers", func() (bool, error) {
		found, err := etcd.Get(testContext(t), "/hawser/reg/", clientv3.WithPrefix())
		for i := 0; err == nil && i < len(found.Kvs); i++ {
			created = append(created, found.Kvs[i].CreateRevision)
		}
		return err == nil, err
	})
	return created
}

// TestCluster_EtcdWithstandsTwiceTheBudget offers twice as many bytes as fast acknowledgements may take, in batches of Java's default size.
// Then the bucket is down. HAWSER_BUDGET_SECONDS=1800 and HAWSER_BUDGET_OUTAGE_SECONDS=300 make it a soak test, which needs 40 GB of disk.
func TestCluster_EtcdWithstandsTwiceTheBudget(t *testing.T) {
	tier.Nightly(t, "it keeps both CPUs busy for minutes")
	addresses, _ := startEtcds(t, 3)
	s3 := startS3(t)
	c := newBrokers(t, 3, []string{"--set", storeKey, "--set", "hawser.metadata.endpoints=" + addresses, "--set", fastAcks,
		"--set", "hawser.store.cache.bytes=268435456",
		"--set", "log.retention.check.interval.ms=5000", "--store", "s3://hawser/budget?endpoint=" + s3.URL})
	c.start()
	const partitions, size = 192, 5000 // through the bucket, a partition takes only about 200 KB/s
	producer := Client(t, c.all.Kafka, kgo.ProducerBatchMaxBytes(16<<10), kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.ProducerLinger(5*time.Millisecond),
		kgo.RecordPartitioner(kgo.ManualPartitioner()))
	CreateTopic(t, producer, "t", partitions, 3, map[string]string{"retention.ms": "10000", "segment.ms": "10000"})
	etcd, err := clientv3.New(clientv3.Config{Endpoints: strings.Split(addresses, ","), Logger: zap.NewNop()})
	fatal(t, err)
	defer etcd.Close()
	before := registrations(t, etcd)

	var acked, sent atomic.Int64
	offering, stop := context.WithCancel(t.Context())
	defer stop()
	offered := make(chan struct{})
	go func() {
		defer close(offered)
		value := make([]byte, size)
		for n, begun := int64(0), time.Now(); offering.Err() == nil; n++ {
			backoff.Sleep(offering, time.Duration(float64(n*size)/(2*fastBudget)*float64(time.Second))-time.Since(begun))
			producer.Produce(t.Context(), &kgo.Record{Topic: "t", Partition: int32(n / 3 % partitions), Value: value}, func(_ *kgo.Record, err error) {
				if err == nil {
					acked.Add(1)
				}
			})
			sent.Add(1)
		}
	}()
	noted := func() (sum float64) {
		for _, h := range c.brokers {
			bytes, _ := h.Metric("hawser_fast_acks_bytes_total")
			sum += bytes
		}
		return sum
	}
	// observe returns the bytes per second that were acknowledged, and those that went through etcd.
	observe := func(phase string, seconds int) (all, fast float64) {
		begun, ackedBefore, notedBefore, largest := time.Now(), acked.Load(), noted(), int64(0)
		for ; time.Since(begun) < time.Duration(seconds)*time.Second; backoff.Sleep(t.Context(), time.Second) {
			for _, member := range etcd.Endpoints() {
				status, err := etcd.Status(testContext(t), member)
				fatal(t, err)
				largest = max(largest, status.DbSize) // the size of the file, which the quota limits
			}
			if after := registrations(t, etcd); largest >= etcdQuota/2 || len(before) != 3 || !slices.Equal(before, after) {
				t.Fatalf("%s, after %v: etcd has %d bytes. The brokers registered at revisions %v, and now at %v", phase, time.Since(begun), largest, before, after)
			}
		}
		took := time.Since(begun).Seconds()
		all, fast = float64((acked.Load()-ackedBefore)*size)/took, (noted()-notedBefore)/took
		t.Logf("%s, %d s: %.1f MB/s acknowledged, %.1f MB/s through etcd, which had at most %d MB", phase, seconds, all/1e6, fast/1e6, largest/1e6)
		return all, fast
	}
	all, fast := observe("with the bucket", envInt("HAWSER_BUDGET_SECONDS", 90))
	if fast == 0 || fast > 1.1*fastBudget {
		t.Errorf("%.0f bytes per second went through etcd, and the budget is %d", fast, fastBudget)
	}
	if all < 1.9*fastBudget {
		tier.TooSlow(t, "the brokers took less than twice the budget, so this run shows less than it should")
	}
	fatal(t, s3.process.end(syscall.SIGKILL, time.Minute))
	observe("without the bucket", envInt("HAWSER_BUDGET_OUTAGE_SECONDS", 30))
	s3.Start()
	observe("when it is back", 30)
	stop()
	<-offered
	fatal(t, producer.Flush(testContext(t)))
	ends, err := kadm.NewClient(producer).ListEndOffsets(testContext(t), "t")
	fatal(t, err)
	var stored int64
	ends.Each(func(end kadm.ListedOffset) { stored += end.Offset })
	if stored != sent.Load() || acked.Load() != stored {
		t.Errorf("%d records were sent and %d acknowledged, and the partitions have %d", sent.Load(), acked.Load(), stored)
	}
}
