//go:build bench

package bench

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/rest/api"
)

// keepTransactionsWhole gives the link a recovery window and transaction sync.
func (h *hawser) keepTransactionsWhole(t *testing.T) {
	t.Helper()
	h.post(t, "/links/east/configs:alter", map[string]any{"data": []map[string]string{{"name": "recovery.window.ms", "value": "3600000"},
		{"name": "transaction.sync.enable", "value": "true"}}})
}

// commitEverywhere commits transactions that each write to all partitions of ten topics.
func commitEverywhere(t *testing.T, bootstrap string, names []string, partitions int32, rounds int) {
	t.Helper()
	c := client(t, bootstrap, kgo.TransactionalID("everywhere"), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	defer c.Close()
	for some := range slices.Chunk(slices.Repeat(names, rounds), 10) {
		var records []*kgo.Record
		for _, name := range some {
			for p := range partitions {
				records = append(records, &kgo.Record{Topic: name, Partition: p, Value: make([]byte, 100)})
			}
		}
		if err := errors.Join(c.BeginTransaction(), c.ProduceSync(t.Context(), records...).FirstErr(), c.EndTransaction(t.Context(), kgo.TryCommit)); err != nil {
			t.Fatal(err)
		}
	}
}

func (h *hawser) waitCaughtUp(t *testing.T, partitions int) {
	t.Helper()
	eventuallyAsked(t, copyWithin, "all partitions have caught up", func(ctx context.Context) (bool, string) {
		backoff.Sleep(ctx, time.Second)
		n := strings.Count(get(t, h.cluster+mirrorsPath), `"lag":0,`)
		return n == partitions, fmt.Sprint(n)
	})
}

// TestRecoveryClone measures the time until a clone of 1,000 topics accepts writes, with small and with larger topics.
func TestRecoveryClone(t *testing.T) {
	const goal = 5 * time.Second
	source, names := emptyTopics(t, envInt(t, "HAWSER_BENCH_TOPICS", 1000), 1)
	h, value := startHawser(t, source.kafka), make([]byte, recordBytes)
	h.mirrorAll(t, names)
	root, _, _ := strings.Cut(h.cluster, "/kafka/")
	plain := client(t, source.kafka, kgo.ProducerBatchCompression(kgo.NoCompression()))
	for _, records := range []int64{int64(len(names)), int64(envInt(t, "HAWSER_BENCH_MB", 1024)) << 20 / recordBytes} {
		produceAll(t, plain, records, func(n int64) *kgo.Record { return &kgo.Record{Topic: names[n*int64(len(names))/records], Value: value} })
		h.waitCaughtUp(t, len(names))
		var times []time.Duration
		for range envInt(t, "HAWSER_BENCH_RUNS", 3) {
			syncDisk(t)
			out, err := exec.CommandContext(t.Context(), hawserBinary(t), "rehearse", "--url", root, "--link", "east", "--kafka", "127.0.0.1:0",
				"--duration", "1ms", "-o", "json").Output()
			var report api.RehearsalReport
			if err := errors.Join(err, json.Unmarshal(out, &report)); err != nil {
				t.Fatal(err)
			}
			times = append(times, time.Duration(report.Observed.ReadyMs)*time.Millisecond)
		}
		median := slices.Sorted(slices.Values(times))[len(times)/2]
		fmt.Printf("%d topics, %d MiB more: median %v of %v\n", len(names), records*recordBytes>>20, median, times)
		if median > goal {
			t.Errorf("the goal is %v", goal)
		}
	}
}

// TestRecoveryCPU compares the CPU time of a copy with and without a window and transaction sync.
func TestRecoveryCPU(t *testing.T) {
	const goal = 1.10
	source := startKafka(t, "source")
	bulk := copied{bulkTopic, bulkPartitions, fill(t, source, int64(envInt(t, "HAWSER_BENCH_MB", 1024))<<20)}
	createTopic(t, source.client, "transactions", 1, nil)
	commitEverywhere(t, source.bootstrap, []string{"transactions"}, 1, 1000)
	hawserRun(t, source, bulk) // the source's code is compiled from here on
	var ratios []float64
	for run := range envInt(t, "HAWSER_BENCH_RUNS", 5) {
		var pair [2]result
		for i := range pair {
			h, with := startHawser(t, source.bootstrap), (run+i)%2
			if with == 1 {
				h.keepTransactionsWhole(t)
			}
			backoff.Sleep(t.Context(), 2*time.Second) // the internal topics are created once, and not for each GB
			syncDisk(t)
			pair[with] = h.copyRun(t, source, bulk)
			h.remove()
		}
		ratios = append(ratios, pair[1].cpu/pair[0].cpu)
		fmt.Printf("turn %d  without %s\n        with    %s\n", run+1, pair[0], pair[1])
	}
	median := slices.Sorted(slices.Values(ratios))[len(ratios)/2]
	fmt.Printf("median: %.2f of the CPU seconds per GB\n", median)
	if median > goal {
		t.Errorf("the goal is %.2f", goal)
	}
}

// TestRecoveryConsistent measures a consistent failover of 10,000 partitions that all have transactions. One topic in ten lags, so the others
// are truncated.
func TestRecoveryConsistent(t *testing.T) {
	const goal, partitions = 10 * time.Second, 10
	source, names := emptyTopics(t, envInt(t, "HAWSER_BENCH_TOPICS", 1000), partitions)
	h := startHawser(t, source.kafka, profilesOn)
	h.keepTransactionsWhole(t)
	h.mirrorAll(t, names)
	commitEverywhere(t, source.kafka, names, partitions, 2)
	h.waitCaughtUp(t, len(names)*partitions)
	h.tearTransactions(t, source, names)
	if took := h.failOverConsistently(t, names); took > goal {
		t.Errorf("the goal is %v", goal)
	}
}

// tearTransactions kills the source after transactions that one topic in ten has missed. Each topic has 10 partitions.
func (h *hawser) tearTransactions(t *testing.T, source *hawser, names []string) {
	const partitions = 10
	h.post(t, mirrorsPath+":pause", map[string]any{"mirror_topic_name_pattern": ".*0"})
	commitEverywhere(t, source.kafka, names, partitions, 1)
	h.waitCaughtUp(t, (len(names)-(len(names)+9)/10)*partitions)
	source.kill()
	syncDisk(t)
}

func (h *hawser) failOverConsistently(t *testing.T, names []string) time.Duration {
	begun := time.Now()
	defer h.profileAfter(t, 3*time.Second, "consistent")()
	h.post(t, mirrorsPath+":recover", map[string]any{"mirror_topic_name_pattern": ".*", "recovery": api.Recovery{Consistent: true, DiscardTail: true}})
	planned, list := time.Since(begun), ""
	eventuallyAsked(t, startWithin, "all topics are stopped", func(ctx context.Context) (bool, string) {
		backoff.Sleep(ctx, 200*time.Millisecond)
		// A list of all topics takes CPU time from the failover.
		if one := get(t, h.cluster+mirrorsPath+"/"+names[len(names)-1]); !strings.Contains(one, `"mirror_status":"STOPPED"`) {
			return false, one
		}
		list = get(t, h.cluster+mirrorsPath)
		return strings.Count(list, `"mirror_status":"STOPPED"`) == len(names), ""
	})
	took, truncated := time.Since(begun), strings.Count(list, `"from_offset"`)
	fmt.Printf("%d topics, %d partitions truncated: planned in %v, stopped in %v\n", len(names), truncated, planned, took)
	if truncated == 0 {
		t.Error("nothing was truncated")
	}
	return took
}
