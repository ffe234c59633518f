//go:build bench

package bench

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sync/errgroup"

	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/store/storetest"
)

// plannedMB is the memory that docs/buckets.md tells users to give a broker.
const plannedMB = 1000

// TestBacklog copies a topic into a bucket with a mirror topic and with a program that does nothing else, and into Kafka with MirrorMaker 2.
func TestBacklog(t *testing.T) {
	t.Setenv("GOGC", "100") // brokers inherit it
	size, source := int64(envInt(t, "HAWSER_BENCH_MB", 2048))<<20, startKafka(t, "source")
	bulk, tenth := fillTopic(t, source, bulkTopic, size), fillTopic(t, source, "tenth", size/10)
	consumerRun(t, source, bulk.records) // the source reads from memory from here on
	results := map[string][]result{}
	measure := func(name string, run func(*testing.T) result) {
		t.Run(name, func(t *testing.T) {
			syncDisk(t)
			r := run(t)
			fmt.Printf("%-14s %s\n", name, r)
			results[name] = append(results[name], r)
		})
	}
	for range envInt(t, "HAWSER_BENCH_RUNS", 3) {
		measure("uploader", func(t *testing.T) result { return uploaderRun(t, source, bulk) })
		measure("hawser", func(t *testing.T) result { return bucketRun(t, hawserBinary(t), source, bulk) })
		measure("tenth", func(t *testing.T) result { return bucketRun(t, hawserBinary(t), source, tenth) })
		measure("limited", func(t *testing.T) result { return limitedRun(t, source, bulk) })
		measure("limited-tenth", func(t *testing.T) result { return limitedRun(t, source, tenth) })
		for _, binary := range filepath.SplitList(os.Getenv("HAWSER_BENCH_BESIDE")) {
			measure("beside-"+filepath.Base(binary), func(t *testing.T) result { return bucketRun(t, binary, source, bulk) })
		}
	}
	measure("MirrorMaker", func(t *testing.T) result { return replicatedRun(t, source, bulk) })
	medians := map[string]result{}
	for _, name := range slices.Sorted(maps.Keys(results)) {
		medians[name] = medianOf(results[name])
		fmt.Printf("median %-14s %s\n", name, medians[name])
	}
	ours := medians["hawser"]
	plain, kafka, memory := ours.mbs/medians["uploader"].mbs, ours.mbs/medians["MirrorMaker"].mbs, medians["limited"].peak/medians["limited-tenth"].peak
	fmt.Printf("hawser: %.0f %% of the uploader, %.1f times MirrorMaker 2, %.2f times the memory for 10 times the backlog (limited: %.2f)\n",
		100*plain, kafka, ours.peak/medians["tenth"].peak, memory)
	if plain < 0.8 || kafka < 3 || memory > 1.2 || ours.peak > plannedMB {
		t.Errorf("want at least 80 %% and 3 times, at most 1.2 times the memory with small buffers, and at most %d MB with the default ones", plannedMB)
	}
}

// limitedRun shows the memory that a backlog needs. With the defaults, a small one ends before it has filled the buffers, and before
// garbage has doubled the heap.
func limitedRun(t *testing.T, source *kafkaBroker, what copied) result {
	t.Setenv("GOGC", "10")
	return bucketRun(t, hawserBinary(t), source, what, "hawser.link.memory.bytes=16777216", "hawser.unsynced.max.bytes=16777216", "hawser.sync.bytes=8388608",
		"hawser.store.merge.memory.bytes=16777216")
}

// backlogCloud starts an empty bucket, with the delays of a cloud if HAWSER_BENCH_SLOW_BUCKET is set.
func backlogCloud(t *testing.T) cloud {
	c := startCloud(t, 1)
	if os.Getenv("HAWSER_BENCH_SLOW_BUCKET") != "" {
		c.slowed(t)
	}
	return c
}

func bucketRun(t *testing.T, binary string, source *kafkaBroker, what copied, settings ...string) result {
	h := startBinary(t, binary, source.bootstrap, slices.Concat(backlogCloud(t).settings(250), settings, []string{profilesOn})...)
	defer h.profileAfter(t, 0, filepath.Base(t.Name()))()
	defer countCores(t)()
	r := h.copyRun(t, source, what)
	gb := float64(what.records*recordBytes) / 1e9
	t.Logf("per GB: %.0f uploads, %.0f MB cached, %.0f MB allocated", h.metric(t, "hawser_store_uploads_total")/gb,
		h.metric(t, "hawser_store_cache_bytes")/1e6/gb, h.metric(t, "go_memstats_alloc_bytes_total")/1e6/gb)
	return r
}

// uploaderRun fetches each partition on its own connection, and uploads each response as it is, 8 at a time. It decodes no records.
func uploaderRun(t *testing.T, source *kafkaBroker, what copied) result {
	bucket, err := storetest.Connect(t.Context(), backlogCloud(t).url())
	topics, listErr := kadm.NewClient(source.client).ListTopics(t.Context(), what.topic)
	ends, endsErr := kadm.NewClient(source.client).ListEndOffsets(t.Context(), what.topic)
	if err = errors.Join(err, listErr, endsErr); err != nil {
		t.Fatal(err)
	}
	var fetches, uploads errgroup.Group
	uploads.SetLimit(8)
	defer countCores(t)()
	w := startWatch(t, []int{source.pid()}, os.Getpid())
	for p, end := range ends[what.topic] {
		leader := client(t, source.bootstrap).SeedBrokers()[0]
		fetches.Go(func() error {
			asked := kmsg.NewFetchRequestTopicPartition()
			asked.Partition, asked.PartitionMaxBytes = p, 8<<20
			for asked.FetchOffset < end.Offset {
				rq := kmsg.NewPtrFetchRequest()
				rq.Topics = []kmsg.FetchRequestTopic{{Topic: what.topic, TopicID: topics[what.topic].ID, Partitions: []kmsg.FetchRequestTopicPartition{asked}}}
				rs, err := rq.RequestWith(t.Context(), leader)
				if err != nil {
					return err
				}
				got, whole, key := rs.Topics[0].Partitions[0], 0, fmt.Sprint(p, "/", asked.FetchOffset)
				if got.ErrorCode != 0 {
					return kerr.ErrorForCode(got.ErrorCode)
				}
				for b, err := range batch.Batches(got.RecordBatches).All() {
					if err == nil { // the last one can be incomplete
						whole, asked.FetchOffset = whole+len(b), int64(b.NextOffset())
					}
				}
				uploads.Go(func() error { return bucket.Put(t.Context(), key, got.RecordBatches[:whole]) })
			}
			return nil
		})
	}
	if err := errors.Join(fetches.Wait(), uploads.Wait()); err != nil {
		t.Fatal(err)
	}
	return w.stop(t, what.records)
}

// replicatedRun lets MirrorMaker 2 write to three replicas. It measures the second quarter of the topic, when the JVMs are warm.
func replicatedRun(t *testing.T, source *kafkaBroker, what copied) result {
	c, topic := startThreeKafkas(t), "copy."+what.topic
	c.create(t, topic, what.partitions)
	mm, reader := startMirrorMaker(t, "copy", source, &kafkaBroker{bootstrap: c.address}, what.topic, "5"), client(t, c.address)
	pids := []int{mm.pid(), c.brokers[0].pid(), c.brokers[1].pid(), c.brokers[2].pid()}
	warm := awaitCopied(t, reader, topic, what.records/4)
	w := startWatch(t, []int{source.pid(), os.Getpid()}, pids...)
	r := w.stop(t, awaitCopied(t, reader, topic, min(warm+what.records/4, what.records))-warm)
	for _, pid := range pids {
		r.peak += peakMB(t, pid)
	}
	return r
}

// awaitCopied returns the number of records in a copy of the bulk topic, once it has so many.
func awaitCopied(t *testing.T, reader *kgo.Client, topic string, least int64) (n int64) {
	eventuallyAsked(t, copyWithin, "records are copied", func(ctx context.Context) (bool, string) {
		var err error
		n, err = landed(ctx, reader, topic, bulkPartitions)
		return n >= least, fmt.Sprint(n, err)
	})
	return n
}
