//go:build bench

package bench

import (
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
	uploads, to := new(atomic.Int64), &url.URL{Scheme: "http", Host: c.s3}
	proxy := &httputil.ReverseProxy{Transport: &http.Transport{MaxIdleConnsPerHost: 100, DisableCompression: true},
		Rewrite: func(r *httputil.ProxyRequest) {
			r.SetURL(to)
			r.Out.Host = r.In.Host // it is signed
			delay := 25 * time.Millisecond
			if r.In.Method == http.MethodPut {
				delay = 40 * time.Millisecond
			}
			if r.In.Method == http.MethodPut && strings.Contains(r.In.URL.Path, "/wal/") {
				uploads.Add(1)
			}
			time.Sleep(delay)
		}}
	server := httptest.NewServer(proxy)
	t.Cleanup(server.Close)
	c.s3 = server.Listener.Addr().String()
	return uploads
}

// TestDefaults measures Java clients with default settings on three brokers: of Kafka, of hawser with fast acknowledgements, and without them.
func TestDefaults(t *testing.T) {
	var names []string
	figures := map[string]map[string][]float64{}
	measure := func(t *testing.T, c *three) {
		for topic, partitions := range map[string]int32{"one": 1, "twelve": 12, "rate": 12, "bulk": 3} {
			c.create(t, topic, partitions)
		}
		out, err := exec.CommandContext(t.Context(), "java", "-cp", libs(t), "testdata/Defaults.java", c.address,
			fmt.Sprint(envInt(t, "HAWSER_BENCH_RUNS", 3))).CombinedOutput()
		if err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
		found := map[string][]float64{}
		for line := range strings.Lines(string(out)) {
			if parts := strings.Split(strings.TrimSpace(line), "|"); len(parts) == 3 && parts[0] == "figure" {
				value, _ := strconv.ParseFloat(parts[2], 64)
				if found[parts[1]] = append(found[parts[1]], value); !slices.Contains(names, parts[1]) {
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
			measure(t, startHawsersIn(t, cloud, append(cloud.settings(250), settings...)))
			fmt.Printf("%s: %.1f uploads of records per second\n", t.Name(), float64(uploads.Load())/time.Since(begun).Seconds())
		}
	}
	t.Run("Kafka", func(t *testing.T) { measure(t, startThreeKafkas(t)) })
	t.Run("fast", hawsers(fastAcks))
	t.Run("bucket", hawsers())
	median := func(system, name string) float64 {
		if list := figures[system][name]; len(list) > 0 {
			return slices.Sorted(slices.Values(list))[len(list)/2]
		}
		return math.NaN()
	}
	fmt.Println("| | Kafka | Fast acknowledgements | Ratio | Without them |\n|---|---|---|---|---|")
	for _, name := range names {
		kafka, fast := median("Kafka", name), median("fast", name)
		fmt.Printf("| %s | %.1f | %.1f | %.2f | %.1f |\n", name, kafka, fast, fast/kafka, median("bucket", name))
	}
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
			if n += int64(fetches.NumRecords()); fetches.Err() != nil {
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
		h = startHawser(t, "", cloud.settings(250)...)
		cold, cached := read(), read()
		fmt.Printf("from the bucket %.0f MB/s, from the cache %.0f MB/s: %.0f %%\n", cold, cached, 100*cold/cached)
	}
}
