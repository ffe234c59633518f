//go:build bench

package bench

import (
	"context"
	"fmt"
	"math"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

const fastAcks = "hawser.store.fast.acks.enable=true"

// slowed puts a proxy before the bucket that takes 40 ms for a PUT and 25 ms for other requests, as a cloud does. It counts the uploads of records.
func (c *cloud) slowed(t *testing.T) *atomic.Int64 {
	uploads := new(atomic.Int64)
	c.s3 = delayed(t, c.s3, func(r *http.Request) time.Duration {
		if r.Method != http.MethodPut {
			return 25 * time.Millisecond
		}
		if strings.Contains(r.URL.Path, "/wal/") {
			uploads.Add(1)
		}
		return 40 * time.Millisecond
	})
	return uploads
}

// delayed returns the address of a proxy that holds up the requests to an S3 server.
func delayed(t *testing.T, s3 string, delay func(*http.Request) time.Duration) string {
	server := httptest.NewServer(&httputil.ReverseProxy{Transport: &http.Transport{MaxIdleConnsPerHost: 100, DisableCompression: true},
		Rewrite: func(r *httputil.ProxyRequest) {
			r.SetURL(&url.URL{Scheme: "http", Host: s3})
			r.Out.Host = r.In.Host // it is signed
			time.Sleep(delay(r.In))
		}})
	t.Cleanup(server.Close)
	return server.Listener.Addr().String()
}

// TestDefaults measures Java clients with default settings on three brokers: of Kafka, of hawser with fast acknowledgements, and without them.
// One broker on its own disk follows.
func TestDefaults(t *testing.T) {
	var names []string
	figures := map[string]map[string][]float64{}
	measure := func(t *testing.T, address string, create func(*testing.T, string, int32)) {
		for topic, partitions := range map[string]int32{"one": 1, "twelve": 12, "rate": 12, "bulk": 3} {
			create(t, topic, partitions)
		}
		out, err := exec.CommandContext(t.Context(), "java", "-cp", libs(t), "testdata/Defaults.java", address,
			fmt.Sprint(envInt(t, "HAWSER_BENCH_RUNS", 3))).CombinedOutput()
		if err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
		found := map[string][]float64{}
		for line := range strings.Lines(string(out)) {
			if parts := strings.Split(strings.TrimSpace(line), "|"); len(parts) == 3 && parts[0] == "figure" {
				value, _ := strconv.ParseFloat(parts[2], 64)
				found[parts[1]] = append(found[parts[1]], value)
				if !slices.Contains(names, parts[1]) {
					names = append(names, parts[1])
				}
			}
		}
		figures[filepath.Base(t.Name())] = found
	}
	hawsers := func(settings ...string) func(*testing.T) {
		return func(t *testing.T) {
			cloud := startCloud(t, 3)
			uploads, begun := cloud.slowed(t), time.Now()
			c := startHawsersIn(t, cloud, append(cloud.settings(250), settings...))
			measure(t, c.address, c.create)
			fmt.Printf("%s: %.1f uploads of records per second\n", t.Name(), float64(uploads.Load())/time.Since(begun).Seconds())
		}
	}
	t.Run("Kafka", func(t *testing.T) {
		c := startThreeKafkas(t)
		measure(t, c.address, c.create)
	})
	t.Run("fast", hawsers(fastAcks))
	t.Run("bucket", hawsers())
	t.Run("disk", func(t *testing.T) {
		h := startHawser(t, "")
		measure(t, h.kafka, func(t *testing.T, topic string, partitions int32) { createTopic(t, h.client, topic, partitions, nil) })
	})
	median := func(system, name string) float64 {
		if list := figures[system][name]; len(list) > 0 {
			return slices.Sorted(slices.Values(list))[len(list)/2]
		}
		return math.NaN()
	}
	fmt.Println("| | Kafka | Fast acknowledgements | Ratio | Without them | One broker on disk |\n|---|---|---|---|---|---|")
	for _, name := range names {
		kafka, fast := median("Kafka", name), median("fast", name)
		fmt.Printf("| %s | %.1f | %.1f | %.2f | %.1f | %.1f |\n", name, kafka, fast, fast/kafka, median("bucket", name), median("disk", name))
	}
}

// startSender calls send().get() without a pause. The result returns the time of each call so far.
func startSender(t *testing.T, c *three) (sends func() []time.Duration) {
	c.create(t, "one", 1)
	sender := startJava(t, filepath.Join(t.TempDir(), "log"), nil, "testdata/Defaults.java", c.address)
	sends = func() (times []time.Duration) {
		text, _ := os.ReadFile(sender.log)
		for line := range strings.Lines(string(text)) {
			if ns, err := strconv.ParseInt(strings.TrimSpace(line), 10, 64); err == nil && strings.HasSuffix(line, "\n") {
				times = append(times, time.Duration(ns))
			}
		}
		return times
	}
	eventuallyAsked(t, startWithin, "the producer is warm", func(context.Context) (bool, string) { return len(sends()) > 1000, sender.tail() })
	return sends
}

// TestDefaultsBesideACatchUp measures send().get() while the same brokers get a backlog: hawser with fast acknowledgements from a link, and Kafka
// from MirrorMaker 2.
func TestDefaultsBesideACatchUp(t *testing.T) {
	source, runs := startKafka(t, "source"), envInt(t, "HAWSER_BENCH_RUNS", 3)
	records := fill(t, source, int64(envInt(t, "HAWSER_BENCH_MB", 1024))<<20)
	// measure begins with the first copied record, so that the start of a JVM does not count.
	measure := func(t *testing.T, c *three, topic string, sends func() []time.Duration) {
		reader := client(t, c.address)
		first := awaitCopied(t, reader, topic, 1)
		before, begun := len(sends()), time.Now()
		awaitCopied(t, reader, topic, records)
		times := sends()[before:]
		fmt.Printf("%s at %.0f MB/s: p50 %.1f ms, p99 %.1f ms\n", t.Name(), float64((records-first)*recordBytes)/1e6/time.Since(begun).Seconds(),
			ms(quantile(times, 0.5)), ms(quantile(times, 0.99)))
		deleteTopic(t, reader, topic)
		syncDisk(t)
	}
	t.Run("fast", func(t *testing.T) {
		cloud := startCloud(t, 3)
		cloud.slowed(t)
		c := startHawsersIn(t, cloud, append(cloud.settings(250), fastAcks))
		sends, h := startSender(t, c), &hawser{process: c.brokers[0]}
		h.ready(t)
		h.post(t, "/links?link_name=east", map[string]any{"configs": []map[string]string{{"name": "bootstrap.servers", "value": source.bootstrap}}})
		for range runs {
			h.mirror(t, bulkTopic)
			measure(t, c, bulkTopic, sends)
		}
	})
	t.Run("Kafka", func(t *testing.T) {
		c := startThreeKafkas(t)
		sends := startSender(t, c)
		for run := range runs {
			alias := fmt.Sprint("copy", run)
			c.create(t, alias+"."+bulkTopic, bulkPartitions)
			mm := startMirrorMaker(t, alias, source, &kafkaBroker{bootstrap: c.address}, bulkTopic, "5")
			measure(t, c, alias+"."+bulkTopic, sends)
			mm.kill()
		}
	})
}

// TestColdRead reads one partition from the bucket, and then from the cache.
func TestColdRead(t *testing.T) {
	cloud := startCloud(t, 1)
	cloud.slowed(t)
	records := int64(envInt(t, "HAWSER_BENCH_BUCKET_MB", 256)) << 20 / recordBytes
	h := startHawser(t, "", cloud.settings(250)...)
	createTopic(t, h.client, "cold", 1, nil)
	c := client(t, h.kafka, kgo.DefaultProduceTopic("cold"), kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.MaxBufferedRecords(40000))
	produceAll(t, c, records, func(int64) *kgo.Record { return &kgo.Record{Value: make([]byte, recordBytes)} })
	read := func() float64 {
		c, begun := client(t, h.kafka, kgo.ConsumeTopics("cold")), time.Now()
		defer c.Close()
		for n := int64(0); n < records; {
			fetches := c.PollFetches(t.Context())
			n += int64(fetches.NumRecords())
			if fetches.Err() != nil {
				t.Fatal(fetches.Err())
			}
		}
		return float64(records*recordBytes) / 1e6 / time.Since(begun).Seconds()
	}
	for range envInt(t, "HAWSER_BENCH_RUNS", 3) {
		h.kill()
		if err := os.RemoveAll(h.dir); err != nil {
			t.Fatal(err)
		}
		h = startHawser(t, "", append(cloud.settings(250), profilesOn)...)
		profiled := h.profileAfter(t, 0, "cold")
		cold := read()
		profiled()
		cached := read()
		fmt.Printf("from the bucket %.0f MB/s, from the cache %.0f MB/s: %.0f %%\n", cold, cached, 100*cold/cached)
	}
}
