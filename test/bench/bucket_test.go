//go:build bench

package bench

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/hawserio/hawser/internal/servers"
)

// cloud is an etcd and an S3 server.
type cloud struct {
	etcd, s3 string
	servers  []*process
}

// startCloud starts an etcd with this many members, and an S3 server.
func startCloud(t *testing.T, members int) cloud {
	t.Helper()
	for _, name := range []string{"HAWSER_ETCD", "HAWSER_S3"} {
		if os.Getenv(name) == "" {
			t.Fatalf("%s is not set: run this with make bench", name)
		}
	}
	t.Setenv("AWS_ACCESS_KEY_ID", "hawser")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "hawser-secret")
	dir := t.TempDir()
	if err := os.MkdirAll(filepath.Join(dir, "s3", "hawser"), 0o755); err != nil {
		t.Fatal(err)
	}
	ports := freePorts(t, 2*members+1)
	c := cloud{s3: fmt.Sprint("127.0.0.1:", ports[2*members])}
	var clients, peers, initial []string
	for i := range members {
		clients, peers = append(clients, fmt.Sprint("127.0.0.1:", ports[i])), append(peers, fmt.Sprint("http://127.0.0.1:", ports[members+i]))
		initial = append(initial, fmt.Sprintf("etcd%d=%s", i, peers[i]))
	}
	c.etcd = strings.Join(clients, ",")
	urls := []string{"http://" + c.s3}
	for i := range members {
		name, client := fmt.Sprint("etcd", i), "http://"+clients[i]
		c.servers = append(c.servers, startProcess(t, filepath.Join(dir, name+".log"), os.Getenv("HAWSER_ETCD"),
			servers.Etcd{Name: name, Dir: filepath.Join(dir, name), Client: client, Peer: peers[i], Members: initial}.Args()...))
		urls = append(urls, client+"/health")
	}
	c.servers = append(c.servers, startProcess(t, filepath.Join(dir, "s3.log"), os.Getenv("HAWSER_S3"),
		servers.S3Args(c.s3, "hawser-secret", filepath.Join(dir, "s3"))...))
	for _, url := range urls {
		eventuallyAsked(t, time.Minute, url+" answers", func(context.Context) (bool, string) {
			rs, err := http.Get(url)
			if err != nil {
				return false, err.Error()
			}
			return rs.Body.Close() == nil, ""
		})
	}
	return c
}

func (c cloud) url() string { return "s3://hawser/x?endpoint=http://" + c.s3 }

// settings keep a broker's records in the bucket.
func (c cloud) settings(interval int) []string {
	return []string{"hawser.store.passphrase=the passphrase of the tests", "hawser.metadata.endpoints=" + c.etcd, "hawser.store.url=" + c.url(),
		"hawser.store.flush.interval.ms=" + strconv.Itoa(interval)}
}

// TestBucket measures a broker that keeps its records in a bucket on the same machine.
func TestBucket(t *testing.T) {
	mb := envInt(t, "HAWSER_BENCH_BUCKET_MB", 256)
	say := func(what string, value float64) { fmt.Printf("bucket | %s | %.4g | load %.1f\n", what, value, load()) }
	for _, interval := range []int{10, 100, 250} {
		t.Run(fmt.Sprint(interval, " ms"), func(t *testing.T) {
			h := startHawser(t, "", startCloud(t, 1).settings(interval)...)
			createTopic(t, h.client, "latency", 1, nil)
			half, most := latencies(t, h.kafka, "latency", 10*time.Millisecond)
			say(fmt.Sprint("flush every ", interval, " ms: p50, ms"), half)
			say(fmt.Sprint("flush every ", interval, " ms: p99, ms"), most)
			createTopic(t, h.client, "bulk", 4, nil)
			say(fmt.Sprint("flush every ", interval, " ms: produce, MB/s"), rate(mb, writeAll(t, broker{name: "hawser", address: h.kafka}, shape{1024, 4}, mb<<10, "bulk")))
		})
	}
	for _, partitions := range []int32{10, 1000, 10_000} {
		t.Run(fmt.Sprint(partitions, " partitions"), func(t *testing.T) {
			measurePartitions(t, partitions, mb, func(what string, value float64) { say(fmt.Sprint(partitions, " partitions: ", what), value) })
		})
	}
}

func rate(mb int, took time.Duration) float64 { return float64(mb) * (1 << 20) / 1e6 / took.Seconds() }

// latencies produces records at a fixed rate for 10 s, and returns the median and the 99th percentile of the times until the responses, in ms.
func latencies(t *testing.T, address, topic string, every time.Duration) (half, most float64) {
	t.Helper()
	c := client(t, address, kgo.DefaultProduceTopic(topic), kgo.ProducerLinger(0))
	var mu sync.Mutex
	var all []float64
	tick := time.Tick(every)
	for range 10 * time.Second / every {
		begun := time.Now()
		c.Produce(t.Context(), &kgo.Record{Value: make([]byte, 1024)}, func(_ *kgo.Record, err error) {
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				t.Error(err)
			}
			all = append(all, ms(time.Since(begun)))
		})
		<-tick
	}
	if err := c.Flush(t.Context()); err != nil {
		t.Fatal(err)
	}
	slices.Sort(all)
	return all[len(all)/2], all[len(all)*99/100]
}

// measurePartitions writes over many partitions, and starts the broker again without its disk.
func measurePartitions(t *testing.T, partitions int32, mb int, say func(string, float64)) {
	h := startHawser(t, "", startCloud(t, 1).settings(250)...)
	createTopic(t, h.client, "many", partitions, nil)
	before := h.metric(t, "hawser_store_uploads_total")
	took := writeAll(t, broker{name: "hawser", address: h.kafka}, shape{1024, partitions}, mb<<10, "many")
	say("produce, MB/s", rate(mb, took))
	say("uploads per GB", (h.metric(t, "hawser_store_uploads_total")-before)/(float64(mb)*(1<<20)/1e9))
	say("most memory, MB", peakMB(t, h.pid()))
	h.remove()
	begun := time.Now()
	h.process = startProcess(t, h.log, h.cmd.Path, h.cmd.Args[1:]...)
	h.ready(t)
	say("start from the bucket, s", time.Since(begun).Seconds())
	say("cold read, MB/s", rate(mb, readAll(t, broker{name: "hawser", address: h.kafka}, mb<<10, "many")))
	say("most memory after that, MB", peakMB(t, h.pid()))
}

// metric reads a metric without labels.
func (h *hawser) metric(t *testing.T, name string) float64 {
	t.Helper()
	base, _, _ := strings.Cut(strings.TrimPrefix(h.cluster, "http://"), "/")
	rs, err := http.Get("http://" + base + "/metrics")
	if err != nil {
		t.Fatal(err)
	}
	defer rs.Body.Close()
	text, err := io.ReadAll(rs.Body)
	found := regexp.MustCompile(`(?m)^` + name + ` (\S+)$`).FindSubmatch(text)
	if err != nil || found == nil {
		t.Fatalf("read %s: %v", name, err)
	}
	value, err := strconv.ParseFloat(string(found[1]), 64)
	if err != nil {
		t.Fatal(err)
	}
	return value
}
