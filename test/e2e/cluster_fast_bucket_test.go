//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/internal/eventually"
)

const (
	leastBudget     = "hawser.store.fast.acks.bytes.per.second=65536"
	fastBucket      = "hawser.store.fast.acks.url="
	bucketAckMetric = "hawser_fast_acks_bucket_bytes_total"
)

// useUpBudget writes more than leastBudget in small batches, so that those of other producers are acknowledged from a bucket too.
// It does not wait for each response, because slow ones would keep it below the budget.
func useUpBudget(t *testing.T, all *Hawser) (stop func()) {
	const partitions = 6
	client := Client(t, all.Kafka, kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchCompression(kgo.NoCompression()),
		kgo.ProducerBatchMaxBytes(256<<10), kgo.MaxBufferedRecords(500))
	CreateTopic(t, client, "ballast", partitions, 3, map[string]string{"retention.ms": "60000", "segment.ms": "60000"})
	ctx, cancel := context.WithCancel(t.Context())
	var writers sync.WaitGroup
	for p := range int32(partitions) {
		writers.Go(func() {
			for backoff.Sleep(ctx, 50*time.Millisecond) {
				client.Produce(ctx, &kgo.Record{Topic: "ballast", Partition: p, Value: make([]byte, 7000)}, nil)
			}
		})
	}
	return func() { cancel(); writers.Wait() }
}

func awaitBucketAcks(t *testing.T, broker *Hawser) {
	eventually.Within(t, 3*time.Minute, "the broker acknowledges from a bucket", func() (bool, float64) {
		bytes, _ := broker.Metric(bucketAckMetric)
		return bytes > 0, bytes
	})
}

// withoutFlushes returns a bucket that refuses the regular uploads of records while refused is set.
func withoutFlushes(t *testing.T, s3 *bucketServer, refused *atomic.Bool) *bucketServer {
	to, err := url.Parse(s3.URL)
	fatal(t, err)
	proxy := httputil.NewSingleHostReverseProxy(to)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if refused.Load() && r.Method == http.MethodPut && strings.Contains(r.URL.Path, "/wal/") {
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		}
		proxy.ServeHTTP(w, r)
	}))
	t.Cleanup(server.Close)
	return s3.behind(server.URL)
}

// TestCluster_RecordsThatOnlyTheFastBucketHas are in a backup, and survive a recovery. Neither command gets the URL of that bucket.
func TestCluster_RecordsThatOnlyTheFastBucketHas(t *testing.T) {
	t.Parallel()
	var refused atomic.Bool
	s3 := startS3(t)
	fast := NewProxy(t, strings.TrimPrefix(s3.URL, "http://"))
	args := bucketArgs(startEtcd(t), withoutFlushes(t, s3, &refused))
	h := StartHawser(t, append(slices.Clone(args), "--set", fastAcks, "--set", leastBudget, "--set", fastBucket+s3.behind("http://"+fast.Addr()).store("fast"))...)
	client := Client(t, h.Kafka, kgo.ProducerBatchCompression(kgo.NoCompression()))
	CreateTopic(t, client, "orders", 1, 1, nil)
	var sent []string
	eventually.Within(t, 3*time.Minute, "a record is acknowledged from the fast bucket alone", func() (bool, any) {
		before, _ := h.Metric(bucketAckMetric)
		failedBefore, _ := h.Metric("hawser_fast_acks_bucket_failing")
		refused.Store(before > 0)
		giveUp := time.AfterFunc(5*time.Second, func() { refused.Store(false) }) // after a failed note, the record needs its flush
		sent = append(sent, fmt.Sprint(len(sent), strings.Repeat("x", 300_000)))
		fatal(t, client.ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Value: []byte(sent[len(sent)-1])}).FirstErr())
		after, _ := h.Metric(bucketAckMetric)
		return giveUp.Stop() && before > 0 && after > before && failedBefore == 0, after
	})
	h.Kill()
	fatal(t, os.RemoveAll(h.data()))
	must := func(args []string, command ...string) string {
		out, code := runBroker(t, append(command, args...))
		if code != 0 {
			t.Fatalf("%v exits with %d:\n%s", command, code, out)
		}
		return out
	}
	backup := regexp.MustCompile(`\d{8}T[\d.]+Z`).FindString(must(args, "backup", "create", "--backups", s3.store("backups")))
	fast.Refuse()
	if out, code := runBroker(t, append([]string{"recover"}, args...)); code == 0 || !strings.Contains(out, "--accept-loss") {
		t.Fatalf("a recovery without the fast bucket exits with %d:\n%s", code, out)
	}
	fast.Allow()
	refused.Store(false)
	must(args, "recover")
	h.Start()
	copyArgs := []string{"--set", storeKey, "--set", "hawser.metadata.endpoints=" + startEtcd(t).Address, "--store", s3.store("copy")}
	must(copyArgs, "backup", "restore", backup, "--backups", s3.store("backups"))
	for name, broker := range map[string]*Hawser{"recovered": h, "restored": StartHawser(t, copyArgs...)} {
		if got := values(t, broker.Kafka, "orders", kgo.ReadUncommitted(), len(sent)); !slices.Equal(got, sent) {
			t.Errorf("the %s cluster has other records", name)
		}
	}
}
