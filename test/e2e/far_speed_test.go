//go:build e2e

package e2e

import (
	"context"
	"crypto/rand"
	"fmt"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/internal/tier"
	"github.com/hawserio/hawser/rest/api"
)

// The goals for failbacks between regions. None of the tests is parallel, because each compares times.

// measures skips a test except in the nightly suites and in make bench. A missed goal fails only the latter.
func measures(t *testing.T) {
	t.Helper()
	if !tier.IsBench() {
		tier.Nightly(t, "it measures a failback at a distance. The simulator counts the same round trips")
	}
}

// logFigure logs a result with the load of the machine.
func logFigure(t *testing.T, format string, args ...any) {
	t.Helper()
	load, _ := os.ReadFile("/proc/loadavg")
	first, _, _ := strings.Cut(string(load), " ")
	t.Logf("FIGURE at load %s: %s", first, fmt.Sprintf(format, args...))
}

// keepWriting writes to each partition twice a second, until the topic refuses that. stop returns when each write was acknowledged.
func keepWriting(t *testing.T, bootstrap, topic string, partitions int32) (stop func() []time.Time) {
	app := producerFor(t, bootstrap)
	var acked []time.Time
	write := func(ctx context.Context) error {
		err := app.ProduceSync(ctx, toEach(topic, partitions, make([]byte, 300))...).FirstErr()
		if err == nil {
			acked = append(acked, time.Now())
		}
		return err
	}
	fatal(t, write(testContext(t)))
	ctx, cancel := context.WithCancel(testContext(t))
	var wg sync.WaitGroup
	wg.Go(func() {
		for next := time.Now(); backoff.Sleep(ctx, time.Until(next)); next = next.Add(500 * time.Millisecond) {
			if write(ctx) != nil {
				return
			}
		}
	})
	return func() []time.Time {
		cancel()
		app.Close()
		wg.Wait()
		return acked
	}
}

func TestFar_BusyPartitionsReturn(t *testing.T) {
	measures(t)
	partitions := int32(tier.Size("HAWSER_FAR_PARTITIONS", 100, 1000))
	w := newFarPair(t, NewKafka(t, KafkaOptions{Brokers: 1}))
	topic, unwritable := w.failedOver("busy", partitions, 1), map[time.Duration]time.Duration{}
	written := 0
	for _, trip := range []time.Duration{0, farRoundTrip, 0} { // the first one warms Kafka up
		stop := keepWriting(t, w.h.Kafka, topic, partitions)
		w.setRoundTrip(trip)
		began := time.Now()
		w.h.says(0, "mirror failback --no-lock --wait "+topic)
		took := time.Since(began)
		acked, frozen := stop(), w.h.reached(topic, "DRAINING")
		unwritable[trip], written = w.h.reached(topic, "FETCHING").Sub(frozen), written+len(acked)
		logFigure(t, "%d busy partitions at %v return in %.1f s, and are unwritable for %.1f s. Each got %d records, the last %.1f s before", partitions,
			trip, took.Seconds(), unwritable[trip].Seconds(), len(acked), frozen.Sub(acked[len(acked)-1]).Seconds())
		w.setRoundTrip(0)
		for _, p := range []int32{0, partitions - 1} {
			if n := len(visible(t, w.k.Bootstrap(), topic, p)); n < written {
				t.Fatalf("partition %d has %d of %d records", p, n, written)
			}
		}
		w.h.says(0, "mirror failover --wait "+topic)
	}
	if more := unwritable[farRoundTrip] - unwritable[0]; more > 5*time.Second {
		tier.TooSlow(t, "the distance makes them unwritable for %v more", more)
	}
}

func TestFar_TenTimesThePartitions(t *testing.T) {
	measures(t)
	const linkMemory = 256 << 20 // the default of hawser.link.memory.bytes
	many := int32(tier.Size("HAWSER_FAR_PARTITIONS", 100, 1000))
	k, trips := NewKafka(t, KafkaOptions{Brokers: 1}), map[int32]int{}
	for _, partitions := range []int32{many / 10, many} {
		w := newFarPair(t, k)
		topic := w.failedOver("wide", partitions, 1)
		commitMany(t, w.h.Kafka, topic, partitions, 3)
		w.setRoundTrip(farRoundTrip)
		before, began := w.trips(), time.Now()
		w.h.says(0, "mirror failback --no-lock --wait "+topic)
		trips[partitions] = w.trips() - before
		logFigure(t, "%d partitions with 3 transactions: %d round trips on all connections, %.1f s", partitions, trips[partitions], time.Since(began).Seconds())

		w.h.says(0, "mirror failover --wait "+topic)
		value, app := make([]byte, 2*linkMemory/int(many)/8), producerFor(t, w.h.Kafka, kgo.ProducerBatchCompression(kgo.NoCompression()))
		_, _ = rand.Read(value)
		for range 8 {
			produce(t, app, toEach(topic, partitions, value)...)
		}
		app.Close()
		w.h.Stop() // the peak must be that of the copy
		w.h.Start()
		w.h.WaitStatus("east", topic, "STOPPED", pushPatience)
		idle := statusKB(t, w.h.Pid, "RssAnon:") + statusKB(t, w.h.Pid, "RssFile:")
		w.h.says(0, "mirror failback --no-lock --prepare --wait "+topic)
		more := statusKB(t, w.h.Pid, "VmHWM:") - idle
		logFigure(t, "%d partitions with %d MiB: %d MiB of memory beyond the %d MiB before", partitions, 8*len(value)*int(partitions)>>20, more>>10, idle>>10)
		if more<<10 > linkMemory {
			tier.TooSlow(t, "the copy has used %d MiB", more>>10)
		}
		w.h.Stop()
	}
	if trips[many] > 2*trips[many/10] {
		tier.TooSlow(t, "round trips by partitions: %v", trips)
	}
}

// The application has committed to each partition every 100 ms.
func TestFar_AnAgentCopiesTransactions(t *testing.T) {
	measures(t)
	const partitions, written = 32, 10 // per second
	commits := tier.Size("HAWSER_FAR_COMMITS", 200, 1000)
	for _, replicas := range []int16{1, 3} {
		t.Run(fmt.Sprint(replicas, " replicas"), func(t *testing.T) {
			// The other tests save CPU time at the start of a JVM. That would make Kafka the limit here.
			w := newFarPair(t, NewKafka(t, KafkaOptions{Brokers: int(replicas), Java: []string{"-XX:TieredStopAtLevel=4"}}), "--set", "hawser.sync.enable=false")
			topic := w.failedOver("commits", partitions, replicas)
			rate := func(trip time.Duration, commits int, how string) float64 {
				commitMany(t, w.h.Kafka, topic, partitions, commits)
				want := seen(visible(t, w.h.Kafka, topic, partitions-1))
				w.setRoundTrip(trip)
				w.h.says(0, "mirror failback --no-lock --wait "+topic)
				rate := float64(commits) / w.h.reached(topic, "DRAINING").Sub(w.h.reached(topic, "COPYING")).Seconds()
				logFigure(t, "%d replicas at %v, %s: %.1f commits per second, copied and compared", replicas, trip, how, rate)
				w.setRoundTrip(0)
				sameText(t, want, seen(visible(t, w.k.Bootstrap(), topic, partitions-1)))
				w.h.says(0, "mirror failover --wait "+topic)
				return rate
			}
			rate(0, commits, "to warm Kafka up")
			rate(0, commits, "alone")
			rate(farRoundTrip, commits/20, "alone")
			w.startAgent("east")
			w.h.awaitAgent()
			if got := rate(farRoundTrip, commits, "with an agent"); replicas == 1 && got < 10*written {
				tier.TooSlow(t, "the agent copies %.0f commits per second", got)
			}
		})
	}
}

func TestFar_ASlowTopicBesideASmallOne(t *testing.T) {
	measures(t)
	w := newFarPair(t, SharedKafka(t))
	small, slow := w.failedOver("small", 1, 1), w.failedOver("slow", 1, 1)
	commitMany(t, w.h.Kafka, slow, 1, 1000)
	w.setRoundTrip(farRoundTrip)
	failBack := func(how string) time.Duration {
		commitMany(t, w.h.Kafka, small, 1, 3)
		w.h.says(0, "mirror failback --no-lock --wait "+small)
		took := w.h.reached(small, "COMPLETE").Sub(w.h.reached(small, "LOCKING"))
		logFigure(t, "a small topic %s returns in %.1f s, and is unwritable for %.1f s", how, took.Seconds(),
			w.h.reached(small, "FETCHING").Sub(w.h.reached(small, "DRAINING")).Seconds())
		w.h.says(0, "mirror failover --wait "+small)
		return took
	}
	failBack("to open the connections")
	alone := failBack("alone")
	w.h.says(0, "mirror failback --no-lock --prepare "+slow, "hawser agent --link east --allow-writes")
	w.h.waitPush(slow, "it copies", func(p api.Push) bool { return p.Lag > 0 })
	beside := failBack("beside a slow one")
	w.h.waitPush(slow, "it still copies", func(p api.Push) bool { return p.Lag > 0 })
	if beside > 2*alone {
		tier.TooSlow(t, "%v beside a slow topic, and %v alone", beside, alone)
	}
}
