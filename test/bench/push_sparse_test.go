//go:build bench

package bench

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/hawserio/hawser/rest/api"
)

// TestPushOfASparseTopic pushes a partition in which compaction has left 1 offset in 100, over a round trip of 50 ms. Fillers count until
// Kafka's cleaner, with its default pause of 15 s, has removed them. Markers, the only method of commit 00b0b3b0, would need hours, so they get 20 s.
func TestPushOfASparseTopic(t *testing.T) {
	const topic, spacing, markerTime = "sparse", 100, 20 * time.Second
	offsets := int64(envInt(t, "HAWSER_BENCH_OFFSETS", 5_000_000))
	f := regions(t)
	f.set(t, 0, 0, "reno")
	target := startKafkaAt(t, "target", place{host: f.source.host, buffers: kafkaBuffers, within: f.source.command(), dialer: f.source.dial})
	h := f.startHawser(t, hawserBinary(t), "--set", "log.cleaner.backoff.ms=500")
	near := kgo.Dialer(f.mirror.dial)
	h.client = client(t, h.kafka, near)
	h.linkTo(t, target)
	createTopic(t, h.client, topic, 1, map[string]*string{"cleanup.policy": new("compact"), "segment.ms": new("1000"), "min.cleanable.dirty.ratio": new("0.001")})
	c := client(t, h.kafka, near, kgo.DefaultProduceTopic(topic))
	produceAll(t, c, offsets, func(n int64) *kgo.Record {
		if n%spacing < spacing-1 {
			return &kgo.Record{Key: []byte("hot"), Value: []byte("x")}
		}
		return &kgo.Record{Key: fmt.Append(nil, n), Value: fmt.Appendf(nil, "%0100d", n)}
	})
	time.Sleep(1100 * time.Millisecond) // the next record then ends the segment
	produceAll(t, c, 1, func(int64) *kgo.Record { return &kgo.Record{Key: []byte("last"), Value: []byte("x")} })
	eventuallyAsked(t, copyWithin, "the topic is compacted", func(ctx context.Context) (bool, string) {
		reader := client(t, h.kafka, near, kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{topic: {0: kgo.NewOffset().At(offsets - spacing)}}))
		defer reader.Close()
		read := reader.PollRecords(ctx, 1).Records()
		return len(read) == 1 && read[0].Offset >= offsets-2, ""
	})
	f.set(t, 50*time.Millisecond, 0, "reno")
	rate := func(fillers bool) float64 {
		topics := map[string]any{"topic_names": []string{topic}}
		h.post(t, "/links/out/pushes:create", map[string]any{"topic_names": []string{topic}, "no_lock": fillers})
		h.awaitPushes(t, "out", 1, func(p api.Push) bool { return p.State == api.PushCopying })
		began := time.Now()
		if fillers {
			h.awaitPushes(t, "out", 1, func(p api.Push) bool { return p.CaughtUp() })
		} else {
			time.Sleep(markerTime)
		}
		ends, err := kadm.NewClient(target.client).ListEndOffsets(t.Context(), topic)
		if err != nil {
			t.Fatal(err)
		}
		took := time.Since(began)
		fmt.Printf("fillers=%v  %d offsets in %.1f s\n", fillers, ends[topic][0].Offset, took.Seconds())
		h.post(t, "/links/out/pushes:delete", topics)
		h.awaitPushes(t, "out", 0, nil)
		deleteTopic(t, target.client, topic)
		return float64(ends[topic][0].Offset) / took.Seconds()
	}
	var markers, fillers []float64
	for range envInt(t, "HAWSER_BENCH_RUNS", 3) {
		markers, fillers = append(markers, rate(false)), append(fillers, rate(true))
	}
	slow, fast := slices.Sorted(slices.Values(markers))[len(markers)/2], slices.Sorted(slices.Values(fillers))[len(fillers)/2]
	fmt.Printf("median offsets/s: %.0f with markers, %.0f with fillers and their cleaning: %.0f times\n", slow, fast, fast/slow)
	if fast < 30*slow {
		t.Error("fillers must be 30 times as fast")
	}
}
