//go:build bench

package bench

import (
	"context"
	"fmt"
	"io/fs"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sys/unix"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/rest/api"
)

const noRateLimit = " --config link.backlog.max.bytes.per.second=-1"

// bufferOf returns the broker config with the limit that a volume of some size gets by default.
func bufferOf(volume int64) string { return fmt.Sprint("hawser.buffer.bytes=", volume/4*3) }

// TestBufferRate moves a topic through a volume of a twentieth of its size, and through one that holds it. Each run has a new target.
// A first copy ends when hawser has compared it. With a large volume, that happens only after the last write, so the table has both times.
func TestBufferRate(t *testing.T) {
	const small, large, rate, written = "hawser with a small volume", "hawser with a large volume", "MB/s until compared", "MB/s until written"
	size := int64(envInt(t, "HAWSER_BENCH_MB", 2048)) << 20
	source := startKafka(t, "source")
	bulk := fillTopic(t, source, bulkTopic, size)
	m := sideBySide(t, []string{small, large, mirrorMaker}, []string{written, rate}, func(t *testing.T, program string) (f figures) {
		target := startKafkaAt(t, "target", guarded)
		syncDisk(t)
		if program == mirrorMaker {
			f.add(written, mirrorMakerRun(t, source, target, bulk, nil).mbs)
			return f
		}
		h := startIn(t, t.TempDir(), hawserBinary(t), map[string]string{small: bufferOf(size / 20), large: "hawser.buffer.bytes=-1"}[program])
		began := time.Now()
		h.mustSay(t, moveCommand(source, target, bulkTopic)+noRateLimit, "Created")
		h.awaitCopy(t, target, bulk.records)
		f.add(written, float64(size)/1e6/time.Since(began).Seconds())
		h.awaitPushes(t, targetLink, 1, func(p api.Push) bool { return comparedOffsets(p) >= bulk.records })
		f.add(rate, float64(size)/1e6/time.Since(began).Seconds())
		return f
	})
	atMost(t, "time through a small volume, against a large one", m.of(large, rate)/m.of(small, rate), 1/0.9)
}

// TestBufferLife takes a topic of twenty times hawser's volume through a first copy, a drill, a disaster, its repair, and a move.
func TestBufferLife(t *testing.T) {
	const unmirrored = 1000
	size := int64(envInt(t, "HAWSER_BENCH_MB", 10_000)) << 20
	volume := size / 20
	s := startUnlinkedSites(t, 3*steadyWidth, bufferOf(volume))
	records := fillTopic(t, s.a, bulkTopic, size).records
	s.createLink(t)
	s.hawser.awaitCopy(t, s.b, records/10)
	memoryThen, metadataThen := peakMB(t, s.hawser.pid()), s.hawser.metadataBytes()
	var most int64
	for tenths := range int64(10) {
		most = max(most, s.hawser.awaitCopy(t, s.b, records*(tenths+1)/10))
		fmt.Printf("after %d tenths: %.0f MB resident, %.0f MB at most\n", tenths+1, residentMB(t, s.hawser.pid()), peakMB(t, s.hawser.pid()))
	}
	atMost(t, "share of the volume in the first copy", float64(most)/float64(volume), 1)
	atMost(t, memory+" after all records, against a tenth", peakMB(t, s.hawser.pid())/memoryThen, 1.25)
	atMost(t, "more MB of metadata", float64(s.hawser.metadataBytes()-metadataThen)/1e6, 5)
	s.awaitStandby(t)
	s.plannedSwitch(t, "failover", s.a, s.b)
	s.plannedSwitch(t, "failback", s.b, s.a)

	s.loseA(t, unmirrored)
	s.hawser.mustSay(t, "link failover prod --yes", "FAILED OVER")
	again := append(s.a.cmd.Args[1:], "--override", "broker.session.timeout.ms=9000") // the killed broker's session must end first
	s.a.process = startProcess(t, filepath.Join(t.TempDir(), "log"), s.a.cmd.Args[0], again...)
	eventuallyAsked(t, copyWithin, "the status advises the repair", func(ctx context.Context) (bool, string) {
		backoff.Sleep(ctx, time.Second)
		status := s.hawser.command(t, "link status prod")
		return strings.Contains(status, "hawser link repair prod"), status
	})
	s.hawser.mustSay(t, "link repair prod --yes", "held back 1000") // the topic has no group, so its readers are unknown
	s.awaitProtected(t, s.b)
	s.hawser.mustSay(t, "link repair prod --yes --deliver-all "+bulkTopic, "Wrote 1000")
	s.awaitProtected(t, s.b)
	if got := countRecords(t, s.b); got != records+unmirrored {
		t.Fatalf("the live Kafka has %d of %d records", got, records+unmirrored)
	}
	atMost(t, "share of the volume after the repair", float64(dirBytes(s.hawser.dir))/float64(volume), 1)

	s.hawser.kill()
	s.a.kill()
	target := startKafkaAt(t, "target", guarded)
	h := startIn(t, t.TempDir(), hawserBinary(t), bufferOf(volume))
	h.mustSay(t, moveCommand(s.b, target, bulkTopic)+noRateLimit, "Created")
	atMost(t, "share of the volume in a move", float64(h.awaitCopy(t, target, records))/float64(volume), 1)
	h.mustSay(t, "mirror promote "+bulkTopic+" --link move --wait", bulkTopic)
	if got := countRecords(t, target); got != records+unmirrored {
		t.Fatalf("the target has %d of %d records", got, records+unmirrored)
	}
}

// loseA kills A after it has acknowledged some records that hawser could not fetch.
func (s *sites) loseA(t *testing.T, unmirrored int64) {
	if err := s.hawser.cmd.Process.Signal(unix.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	backoff.Sleep(t.Context(), 5*time.Second) // the fetches under way end
	produceAll(t, client(t, s.a.bootstrap), unmirrored, func(n int64) *kgo.Record {
		return &kgo.Record{Topic: bulkTopic, Value: fmt.Append(nil, "unmirrored ", n)}
	})
	s.a.kill()
	if err := s.hawser.cmd.Process.Signal(unix.SIGCONT); err != nil {
		t.Fatal(err)
	}
	s.awaitStatus(t, "SOURCE DOWN")
}

// awaitCopy waits until the target has so many offsets of the bulk topic. It returns the largest size of hawser's directory meanwhile.
func (h *hawser) awaitCopy(t *testing.T, target *kafkaBroker, offsets int64) (most int64) {
	eventuallyAsked(t, copyWithin, "the target has the records", func(ctx context.Context) (bool, string) {
		backoff.Sleep(ctx, 100*time.Millisecond)
		most = max(most, dirBytes(h.dir))
		n, err := landed(ctx, target.client, bulkTopic, bulkPartitions)
		return n >= offsets, fmt.Sprintf("%d of %d offsets, %v", n, offsets, err)
	})
	return most
}

func (h *hawser) metadataBytes() int64 { return dirBytes(filepath.Join(h.dir, "data", "meta")) }

// dirBytes leaves out the files that disappear while it counts.
func dirBytes(dir string) (bytes int64) {
	_ = filepath.WalkDir(dir, func(_ string, entry fs.DirEntry, err error) error {
		if err == nil {
			if info, err := entry.Info(); err == nil {
				bytes += info.Size()
			}
		}
		return nil
	})
	return bytes
}

// countRecords reads the bulk topic until nothing has arrived for a while.
func countRecords(t *testing.T, k *kafkaBroker) (records int64) {
	c := client(t, k.bootstrap, kgo.ConsumeTopics(bulkTopic), kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.FetchMaxPartitionBytes(8<<20))
	defer c.Close()
	for {
		ctx, cancel := context.WithTimeout(t.Context(), 15*time.Second)
		n := c.PollFetches(ctx).NumRecords()
		cancel()
		if n == 0 {
			return records
		}
		records += int64(n)
	}
}
