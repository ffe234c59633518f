//go:build bench

package bench

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// The budgets of etcd in bytes per second. One producer uses up the least one at once.
const (
	leastBudget   = 64 << 10
	smallBudget   = 1_000_000
	defaultBudget = 12 << 20
)

// acksSetup is a cluster on a bucket whose PUTs take 40 ms.
type acksSetup struct {
	beside     bool // it runs HAWSER_BENCH_BESIDE, which gets no fast bucket
	brokers    int
	partitions int32
	budget     int     // 0: no fast acknowledgements, but a flush every 5 ms
	fast       bool    // each broker has a fast bucket, whose PUTs take 5 ms
	fastRate   float64 // its bytes per second; 0 for no limit
}

const acksTopic = "acks"

func (s acksSetup) start(t *testing.T) (brokers []*hawser) {
	binary := hawserBinary(t)
	if s.beside {
		binary = besideBinary(t)
	}
	cloud := startCloud(t, 3)
	direct := cloud.s3
	cloud.slowed(t)
	for id := range s.brokers {
		settings := cloud.settings(5)
		if s.budget > 0 {
			settings = append(cloud.settings(250), fastAcks, fmt.Sprint("hawser.store.fast.acks.bytes.per.second=", s.budget))
		}
		if s.fast && !s.beside {
			settings = append(settings, "hawser.store.fast.acks.url=s3://hawser/fast?endpoint=http://"+fastBucket(t, direct, s.fastRate))
		}
		brokers = append(brokers, startBinary(t, binary, "", append(settings, fmt.Sprint("node.id=", id+1), profilesOn)...))
	}
	eventuallyAsked(t, startWithin, "all brokers serve", func(ctx context.Context) (bool, string) {
		list, err := kadm.NewClient(brokers[0].client).ListBrokers(ctx)
		return len(list) == s.brokers, fmt.Sprint(err)
	})
	createTopic(t, brokers[0].client, acksTopic, s.partitions, nil)
	return brokers
}

func besideBinary(t *testing.T) string {
	binary := os.Getenv("HAWSER_BENCH_BESIDE")
	if binary == "" {
		t.Skip("HAWSER_BENCH_BESIDE names no other version")
	}
	return binary
}

func fastBucket(t *testing.T, s3 string, rate float64) string {
	var mu sync.Mutex
	var free time.Time // when the earlier requests have passed the limit
	return delayed(t, s3, func(r *http.Request) time.Duration {
		mu.Lock()
		defer mu.Unlock()
		wait := max(time.Until(free), 0)
		if rate > 0 {
			wait += time.Duration(float64(r.ContentLength) / rate * float64(time.Second))
		}
		free = time.Now().Add(wait)
		return wait + 5*time.Millisecond
	})
}

// keepInFlight keeps so many batches of 16 KB in flight to each partition. It returns their median wait in ms, and their MB/s.
func keepInFlight(t *testing.T, h *hawser, partitions int32, inFlight int) (wait, rate float64) {
	const size, warmUp = 16_000, 3 * time.Second
	length := time.Duration(envInt(t, "HAWSER_BENCH_SECONDS", 5)) * time.Second
	begun := time.Now().Add(warmUp)
	var mu sync.Mutex
	var times []time.Duration
	var writers sync.WaitGroup
	for p := range partitions {
		c := client(t, h.kafka, kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(0), kgo.ProducerBatchMaxBytes(16<<10),
			kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.DisableIdempotentWrite(), kgo.MaxProduceRequestsInflightPerBroker(inFlight))
		for range inFlight {
			writers.Go(func() {
				for value := make([]byte, size); time.Since(begun) < length; {
					sent := time.Now()
					if err := c.ProduceSync(t.Context(), &kgo.Record{Topic: acksTopic, Partition: p, Value: value}).FirstErr(); err != nil {
						t.Error(err)
						return
					}
					if sent.After(begun) {
						mu.Lock()
						times = append(times, time.Since(sent))
						mu.Unlock()
					}
				}
			})
		}
	}
	writers.Wait()
	if len(times) == 0 {
		t.Fatal("no write was measured")
	}
	return ms(quantile(times, 0.5)), float64(len(times)) * size / 1e6 / length.Seconds()
}

// TestAcksInFlight compares five writes in flight to a partition with one.
func TestAcksInFlight(t *testing.T) {
	for name, s := range map[string]acksSetup{
		"flushes":        {},
		"flushes-beside": {beside: true},
		"bucket":         {budget: leastBudget},
		"fast":           {budget: leastBudget, fast: true},
	} {
		t.Run(name, func(t *testing.T) {
			s.brokers = 1
			s.partitions = 1
			h := s.start(t)[0]
			five, rate := keepInFlight(t, h, 1, 5) // first, to use up what the budget has saved
			one, _ := keepInFlight(t, h, 1, 1)
			fmt.Printf("%s: one waits %.1f ms, five %.1f ms (%.2f times) at %.2f MB/s\n", t.Name(), one, five, five/one, rate)
			if five > 1.3*one && !s.beside {
				t.Error("want at most 1.3 times")
			}
		})
	}
}

// TestAcksGrowWithBrokers limits the fast bucket of each broker to 5 MB/s, and gives each broker four busy partitions.
func TestAcksGrowWithBrokers(t *testing.T) {
	rates := map[string]float64{}
	for name, s := range map[string]acksSetup{
		"one": {brokers: 1}, "one-beside": {brokers: 1, beside: true},
		"three": {brokers: 3}, "three-beside": {brokers: 3, beside: true},
	} {
		t.Run(name, func(t *testing.T) {
			s = acksSetup{beside: s.beside, brokers: s.brokers, partitions: int32(4 * s.brokers), budget: smallBudget, fast: true, fastRate: 5e6}
			brokers := s.start(t)
			sum := func(metric string) (all float64) {
				for _, h := range brokers {
					all += h.metric(t, metric)
				}
				return all
			}
			keepInFlight(t, brokers[0], s.partitions, 5) // to use up what the budget has saved
			defer brokers[0].profileAfter(t, 0, "grow-"+name)()
			defer countCores(t)()
			before := sum("hawser_fast_acks_bytes_total")
			begun := time.Now()
			_, rates[name] = keepInFlight(t, brokers[0], s.partitions, 5)
			etcd := (sum("hawser_fast_acks_bytes_total") - before) / time.Since(begun).Seconds()
			fmt.Printf("%s: %.2f MB/s, and etcd gets %.2f MB/s\n", t.Name(), rates[name], etcd/1e6)
			if !s.beside && etcd-smallBudget > 0.02*(rates[name]*1e6-smallBudget) {
				t.Error("etcd gets more than 2 % of the bytes above its budget")
			}
		})
	}
	wantRatio(t, rates, "three", "one", 2.5)
}

// wantRatio compares two results, if both were measured.
func wantRatio(t *testing.T, results map[string]float64, this, that string, least float64) {
	if results[this] == 0 || results[that] == 0 {
		return
	}
	ratio := results[this] / results[that]
	fmt.Printf("%s: %s has %.2f times the result of %s\n", t.Name(), this, ratio, that)
	if ratio < least {
		t.Errorf("want at least %g times", least)
	}
}

// javaRate returns the median MB/s of a Java producer with default settings.
func javaRate(t *testing.T, address string) float64 {
	defer countCores(t)()
	out, err := exec.CommandContext(t.Context(), "java", "-cp", libs(t), "testdata/Defaults.java", address,
		fmt.Sprint(envInt(t, "HAWSER_BENCH_RUNS", 3)), acksTopic).CombinedOutput()
	var rates []float64
	for line := range strings.Lines(string(out)) {
		if text, is := strings.CutPrefix(strings.TrimSpace(line), "figure|records/s|"); is {
			records, _ := strconv.ParseFloat(text, 64)
			rates = append(rates, records/1000) // of 1,000 bytes each
		}
	}
	if err != nil || len(rates) == 0 {
		t.Fatalf("%v\n%s", err, out)
	}
	slices.Sort(rates)
	fmt.Printf("%s: %.2f MB/s, the median of %.2f\n", t.Name(), rates[len(rates)/2], rates)
	return rates[len(rates)/2]
}

// javaRates measures this version with a fast bucket and without one, and the other version.
func javaRates(t *testing.T, s acksSetup) map[string]float64 {
	rates := map[string]float64{}
	for _, name := range []string{"fast", "bucket", "beside"} {
		t.Run(name, func(t *testing.T) {
			s.fast = name == "fast"
			s.beside = name == "beside"
			h := s.start(t)[0]
			defer h.profileAfter(t, 10*time.Second, "acks-"+name)()
			rates[name] = javaRate(t, h.kafka)
		})
	}
	return rates
}

func TestAcksOfOnePartition(t *testing.T) {
	wantRatio(t, javaRates(t, acksSetup{brokers: 1, partitions: 1, budget: leastBudget}), "fast", "beside", 10)
}

func TestAcksOfTwelvePartitions(t *testing.T) {
	rates := javaRates(t, acksSetup{brokers: 3, partitions: 12, budget: defaultBudget})
	t.Run("Kafka", func(t *testing.T) {
		c := startThreeKafkas(t)
		c.create(t, acksTopic, 12)
		rates["Kafka"] = javaRate(t, c.address)
	})
	wantRatio(t, rates, "fast", "Kafka", 1)
}
