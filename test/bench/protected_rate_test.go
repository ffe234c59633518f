//go:build bench

package bench

import (
	"context"
	"fmt"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/hawserio/hawser/internal/backoff"
)

// TestProtectedRate compares the rate of a protecting link with that of a plain one, or with a protecting link of the binary in
// HAWSER_BENCH_BESIDE.
func TestProtectedRate(t *testing.T) {
	const goal = 0.95
	source, beside := startKafka(t, "source"), os.Getenv("HAWSER_BENCH_BESIDE")
	bulk := copied{bulkTopic, bulkPartitions, fill(t, source, int64(envInt(t, "HAWSER_BENCH_MB", 1024))<<20)}
	hawserRun(t, source, bulk) // the source's code is compiled from here on
	run := func(ctx context.Context, measured bool) result {
		binary, unlimited := hawserBinary(t), []string{"link.backlog.max.bytes.per.second", "-1"}
		if !measured && beside != "" {
			binary = beside
			unlimited = nil // version 0.4 has no such limit
		}
		h := startBinary(t, binary, "")
		defer h.remove()
		h.link(t, source.bootstrap, unlimited...)
		if measured || beside != "" { // the clock starts with the creation of the mirror topic, so the link must not create it
			h.post(t, "/links/east/protection", map[string]any{"keep": []string{"auto.create.mirror.topics.enable"}})
		}
		backoff.Sleep(ctx, 2*time.Second) // the internal topics are created once, and not for each GB
		syncDisk(t)
		return h.copyRun(t, source, bulk)
	}
	var ratios []float64
	for turn := range envInt(t, "HAWSER_BENCH_RUNS", 7) {
		pair := map[bool]result{}
		for _, measured := range []bool{turn%2 == 0, turn%2 == 1} {
			pair[measured] = run(t.Context(), measured)
		}
		ratios = append(ratios, pair[true].mbs/pair[false].mbs)
		fmt.Printf("turn %d  other      %s\n        protecting %s\n", turn+1, pair[false], pair[true])
	}
	median := slices.Sorted(slices.Values(ratios))[len(ratios)/2]
	fmt.Printf("median: %.2f of the rate\n", median)
	if median < goal {
		t.Errorf("the goal is %.2f", goal)
	}
}
