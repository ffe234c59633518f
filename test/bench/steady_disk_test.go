//go:build bench

package bench

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sys/unix"
)

var bothVersions = []string{thisVersion, oldVersion}

// TestSteadyProducers has one batch of 1 KiB with acks=all on its way to each of 1,000 partitions, from 10 producers.
func TestSteadyProducers(t *testing.T) {
	const rate = "batches a second"
	m := sideBySide(t, bothVersions, []string{rate}, func(t *testing.T, program string) (f figures) {
		h, partitions := startBinary(t, binaryOf(t, program), ""), int32(shrunk(t, 1000))
		createTopic(t, h.client, "produced", partitions, nil)
		var producers [10]*kgo.Client
		for i := range producers {
			producers[i] = client(t, h.kafka, kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(0), kgo.ProducerBatchCompression(kgo.NoCompression()))
		}
		produce := func(period time.Duration) float64 {
			var all sync.WaitGroup
			var acked atomic.Int64
			began, value := time.Now(), make([]byte, recordBytes)
			for p := range partitions {
				all.Go(func() {
					for ; time.Since(began) < period; acked.Add(1) {
						if err := producers[p%10].ProduceSync(t.Context(), &kgo.Record{Topic: "produced", Partition: p, Value: value}).FirstErr(); err != nil {
							t.Error(err)
							return
						}
					}
				})
			}
			all.Wait()
			return float64(acked.Load()) / time.Since(began).Seconds()
		}
		produce(time.Second) // creates the files
		f.add(rate, produce(window(t, 10*time.Second)))
		return f
	})
	atMost(t, "rate of the other binary's producers, against ours", 1/m.ratio(rate, oldVersion), 0.5)
}

// TestSteadyAlone measures work that has nobody to share a sync with: a bulk copy, and one producer.
func TestSteadyAlone(t *testing.T) {
	const ack = "acknowledgement p50 ms"
	source := startKafka(t, "source")
	bulk := fillTopic(t, source, bulkTopic, int64(shrunk(t, envInt(t, "HAWSER_BENCH_MB", 1024)))<<20)
	hawserRun(t, source, bulk) // the source's code is compiled from here on
	m := sideBySide(t, bothVersions, []string{ack, "bulk MB/s"}, func(t *testing.T, program string) (f figures) {
		syncDisk(t)
		h := startBinary(t, binaryOf(t, program), source.bootstrap)
		f.add(ack, latency(t, broker{program, h.client, h.kafka, h.pid(), nil}, "alone", 100, 1).values[0])
		f.add("bulk MB/s", h.copyRun(t, source, bulk).mbs)
		return f
	})
	atMost(t, "time of a bulk copy, against the other binary", 1/m.ratio("bulk MB/s", oldVersion), 1.05)
	atMost(t, "latency of one producer, against the other binary", m.ratio(ack, oldVersion), 1.05)
}

// TestSteadyFailover measures a consistent failover of 1,000 partitions with 16 MB each, which are not in the page cache.
func TestSteadyFailover(t *testing.T) {
	const each, size, share = 1000, 16_000, "share of the bytes read"
	filled, names := emptyTopics(t, max(2, shrunk(t, 100)), steadyWidth)
	partitions := int64(len(names) * steadyWidth)
	writer := func(t *testing.T, to *hawser) func(records int64, value []byte) {
		c := client(t, to.kafka, kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.ProducerBatchMaxBytes(16<<10))
		return func(records int64, value []byte) {
			produceAll(t, c, records*partitions, func(n int64) *kgo.Record {
				return &kgo.Record{Topic: names[n%partitions/steadyWidth], Partition: int32(n % steadyWidth), Value: value}
			})
		}
	}
	writer(t, filled)(each, make([]byte, size))
	m := sideBySide(t, []string{thisVersion}, []string{"seconds", share}, func(t *testing.T, _ string) (f figures) {
		source := filled
		if filled.ended() { // each run kills it
			source = startIn(t, filled.dir, hawserBinary(t))
		}
		h, write := startHawser(t, source.kafka, profilesOn), writer(t, source)
		h.keepTransactionsWhole(t)
		h.mirrorAll(t, names)
		h.waitCaughtUp(t, int(partitions))
		commitEverywhere(t, source.kafka, names, steadyWidth, 1)
		h.waitCaughtUp(t, int(partitions))
		// The plan reads about the last minute. The records above stand for older ones.
		quiet, cancel := context.WithTimeout(t.Context(), 80*time.Second)
		defer cancel()
		paced(quiet, time.Second, func(int) { write(1, make([]byte, 100)) })
		h.tearTransactions(t, source, names)
		h.uncache(t)
		before := bytesRead(t, h.pid())
		f.add("seconds", h.failOverConsistently(t, names).Seconds())
		f.add(share, (bytesRead(t, h.pid())-before)/float64(partitions*each*size))
		return f
	})
	atMost(t, "seconds of a consistent failover", m.of(thisVersion, "seconds"), 5)
	atMost(t, share, m.of(thisVersion, share), 0.1)
}

// uncache removes the files of all partitions from the page cache.
func (h *hawser) uncache(t *testing.T) {
	files, _ := filepath.Glob(filepath.Join(h.dir, "data", "data", "*", "*"))
	for _, name := range files {
		f, err := os.Open(name)
		if err == nil {
			err = errors.Join(unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED), f.Close())
		}
		if err != nil && !errors.Is(err, os.ErrNotExist) {
			t.Fatal(err)
		}
	}
}

// bytesRead returns what a process has read from devices, including what the kernel has read ahead.
func bytesRead(t *testing.T, pid int) (bytes float64) {
	text, _ := os.ReadFile(fmt.Sprintf("/proc/%d/io", pid))
	_, rest, _ := strings.Cut(string(text), "read_bytes:")
	if _, err := fmt.Sscan(rest, &bytes); err != nil {
		t.Fatalf("read the I/O counters of %d: %v", pid, err)
	}
	return bytes
}
