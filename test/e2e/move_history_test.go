//go:build e2e

package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/internal/eventually"
	"github.com/hawserio/hawser/internal/tier"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/rest/api"
	"github.com/hawserio/hawser/test/aged"
)

// oldTopic has the same generated log in each partition.
type oldTopic struct {
	partitions int32
	configs    map[string]string
	log        aged.Log
}

// oldTopics are by name.
type oldTopics map[string]oldTopic

// realHistory has a percentage of this: 3 GB of old compressed records on 300 partitions, a table with 100 million holes, 20,000 commits, and a log
// that starts above 2^31. The names begin with a prefix.
func realHistory(prefix string, percent int) oldTopics {
	events := func(codec batch.Codec, each int) oldTopic {
		return oldTopic{partitions: int32(percent), log: aged.Events{Bytes: 10e6, Codec: codec, Each: each}.Log()}
	}
	return oldTopics{
		prefix + "zstd": events(batch.CodecZstd, 600), prefix + "gzip": events(batch.CodecGzip, 600), prefix + "lz4": events(batch.CodecLZ4, 100),
		prefix + "table":   {1, map[string]string{"cleanup.policy": "compact"}, aged.Table(1000*percent, 1e6*int64(percent))},
		prefix + "commits": {1, nil, aged.Commits(200 * percent)},
		prefix + "high":    {1, nil, aged.Events{Bytes: 1e5, Each: 100, Start: 21_500_000 * kafka.Offset(percent)}.Log()},
	}
}

// storeOn creates the topics on a Kafka with one broker, which it restarts.
func (o oldTopics) storeOn(t *testing.T, k *Kafka) map[string]aged.Size {
	client, sizes := Client(t, k.Bootstrap()), map[string]aged.Size{}
	for name, topic := range o {
		CreateTopic(t, client, name, topic.partitions, 1, topic.configs)
	}
	awaitLeaders := func() {
		eventually.Within(t, clusterStart, "the old topics have leaders", func() (bool, error) {
			ends, err := kadm.NewClient(client).ListEndOffsets(testContext(t), slices.Collect(maps.Keys(o))...)
			return err == nil && ends.Error() == nil, err
		})
	}
	awaitLeaders()
	k.Stop(t, 1)
	for name, topic := range o {
		size, err := topic.log.Store(filepath.Join(k.dir, "data-1"), name)
		fatal(t, err)
		sizes[name] = size
	}
	k.Start(t, 1)
	awaitLeaders()
	return sizes
}

// checkOn reads all topics with a consumer, and compares each record with the generated one.
func (o oldTopics) checkOn(t *testing.T, bootstrap string) {
	type mark struct {
		offset, ms int64
		key, value uint32
	}
	for name, topic := range o {
		var want []mark
		for b := range topic.log {
			for r, err := range b.Records(1 << 20) {
				fatal(t, err)
				if !b.IsControl() {
					want = append(want, mark{int64(r.Offset), r.Timestamp, crc32.ChecksumIEEE(r.Key), crc32.ChecksumIEEE(r.Value)})
				}
			}
		}
		consumer, read := Client(t, bootstrap, kgo.ConsumeTopics(name), kgo.FetchMaxBytes(4<<20)), make([]int, topic.partitions)
		for slices.Min(read) < len(want) {
			ctx, cancel := context.WithTimeout(testContext(t), pushPatience)
			fetches := consumer.PollFetches(ctx)
			cancel()
			fatal(t, fetches.Err())
			fetches.EachRecord(func(r *kgo.Record) {
				got, n := mark{r.Offset, r.Timestamp.UnixMilli(), crc32.ChecksumIEEE(r.Key), crc32.ChecksumIEEE(r.Value)}, read[r.Partition]
				if n == len(want) || got != want[n] {
					t.Fatalf("record %d of %s/%d is not that of the source: offset %d, %q=%q", n, name, r.Partition, r.Offset, r.Key, r.Value)
				}
				read[r.Partition]++
			})
		}
		consumer.Close()
	}
}

// TestMove_OfAHistory takes old logs through a bucket and 1 GB of disk to three replicas, and kills hawser on the way. HAWSER_HISTORY_PERCENT=100
// is the full size, which needs 25 GB of disk.
func TestMove_OfAHistory(t *testing.T) {
	tier.Nightly(t, "it has four Kafka brokers to itself")
	t.Parallel()
	percent := tier.Size("HAWSER_HISTORY_PERCENT", 1, 2)
	options := KafkaOptions{Brokers: 1, Guarded: []plainUser{{"unused", "secret"}}, Properties: []string{neverFenced, "replica.lag.time.max.ms=60000",
		"message.max.bytes=1048588", "log.cleaner.backoff.ms=15000"}}
	source, topics := NewKafka(t, options), realHistory("", percent)
	sizes := topics.storeOn(t, source)
	options.Brokers, options.Properties = 3, append(options.Properties, "default.replication.factor=3")
	if percent >= 10 { // as in production. Less is over before the compiler pays off
		options.Java = []string{"-XX:TieredStopAtLevel=4", "-Xmx1g", "-Xmn400m"}
	}
	target := NewKafka(t, options)
	CreateTopic(t, Client(t, target.Bootstrap()), "high", 1, 1, nil)
	h := newHawser(t, nil, append(onlyBucketArgs(startS3(t)), "--set", "hawser.store.flush.interval.ms=250")...)
	h.onSmallDisk(1e9 >> 20)
	h.Start()

	planned, began := h.beginMove(source, target), time.Now()
	var peak int64
	copied := func(name string, share int64) bool {
		backoff.Sleep(t.Context(), time.Second)
		peak = max(peak, replicaBytes(target, topics))
		return h.hasPushed(name, sizes[name].Ends/share, share == 1)
	}
	await := func(name string, share int64) {
		eventually.Within(t, time.Hour, "the copy of "+name, func() (bool, string) { return copied(name, share), "" })
		status, _ := h.CLI("link", "status", "move")
		t.Logf("after %v, 1/%d of %s:\n%s", time.Since(began).Round(time.Second), share, name, status)
	}
	await("high", 4)
	h.Kill()
	h.Start()
	for _, name := range []string{"zstd", "gzip", "lz4", "commits", "table", "high"} {
		await(name, 1)
	}
	took, stored := time.Since(began), replicaBytes(target, topics)
	t.Logf("planned: %v, %d MB for each replica, and %d MB with fillers. Real: %v, %d MB, and at most %d MB", time.Duration(planned.TimeMs)*time.Millisecond,
		planned.TargetBytes/1e6, (planned.TargetBytes+planned.FillerBytes)/1e6, took.Round(time.Second), stored/1e6, peak/1e6)
	if stored < planned.TargetBytes/2 || peak > 2*(planned.TargetBytes+planned.FillerBytes) {
		t.Error("the bytes of the plan are off by more than a factor of 2")
	}
	if ratio := float64(took.Milliseconds()) / float64(planned.TimeMs); percent == 100 && (ratio < 0.5 || ratio > 2) {
		tier.TooSlow(t, "the copy has taken %.2f times the time of its plan", ratio)
	}
	if out, code := h.CLI("mirror", "promote", "--pattern", ".*", "--link", "move", "--wait"); code != 0 {
		t.Fatal(out)
	}
	topics.checkOn(t, target.Bootstrap())
}

// beginMove creates the link move for all topics, and returns its plan.
func (h *Hawser) beginMove(source, target *Kafka) api.MovePlan {
	at := func(k *Kafka) []api.ConfigData {
		return []api.ConfigData{{Name: "bootstrap.servers", Value: new(k.Bootstrap())}}
	}
	var preview struct{ Move api.MovePlan }
	h.decode(h.Must("POST", h.path("/links?link_name=move&validate_only=true&preview=true"), map[string]any{"configs": at(source), "target": api.NewTarget{Configs: at(target)}}), &preview)
	out, code := h.CLI("link", "create", "move", "--source-bootstrap-server", source.Bootstrap(), "--target-bootstrap-server", target.Bootstrap(),
		"--auto-mirror", "*", "--yes")
	h.t.Log(out)
	if code != 0 || len(preview.Move.Refused) > 0 {
		h.t.FailNow()
	}
	return preview.Move
}

func (h *Hawser) decode(response map[string]any, into any) {
	text, err := json.Marshal(response)
	fatal(h.t, err)
	fatal(h.t, json.Unmarshal(text, into))
}

// hasPushed reports whether that link has written so many offsets of a topic. settled also wants them compared, and the fillers gone.
func (h *Hawser) hasPushed(topic string, offsets int64, settled bool) bool {
	var list api.List[api.Push]
	_, response := h.Call("GET", h.path("/links/move-target/pushes"), nil)
	h.decode(response, &list)
	return slices.ContainsFunc(list.Data, func(p api.Push) bool {
		var sum int64
		for _, part := range p.Partitions {
			sum += part.ComparedOffset + part.NotCompared
		}
		return p.TopicName == topic && sum >= offsets && (!settled || p.KeepsUp && p.CaughtUp())
	})
}

// replicaBytes adds up the segments of the largest replica of each partition.
func replicaBytes(k *Kafka, topics oldTopics) (sum int64) {
	for name, topic := range topics {
		for p := range topic.partitions {
			var largest int64
			for _, node := range k.nodes {
				largest = max(largest, segmentBytes(filepath.Join(k.dir, "data-"+strconv.Itoa(node.id), fmt.Sprint(name, "-", p))))
			}
			sum += largest
		}
	}
	return sum
}

func segmentBytes(folder string) (sum int64) {
	files, _ := filepath.Glob(filepath.Join(folder, "*.log"))
	for _, file := range files {
		if info, err := os.Stat(file); err == nil { // Kafka deletes them at any time
			sum += info.Size()
		}
	}
	return sum
}
