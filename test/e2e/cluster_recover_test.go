//go:build e2e

package e2e

import (
	"fmt"
	"iter"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/hawserio/hawser/internal/tier"
)

// TestCluster_RecoversWithoutItsEtcd kills all brokers under load and deletes their disks. In turn, etcd is empty or last night's. If
// HAWSER_OLD_BIN names the binary of the previous release, the cluster starts with that and is upgraded first.
func TestCluster_RecoversWithoutItsEtcd(t *testing.T) {
	t.Parallel()
	recoversWithoutEtcd(t, startS3(t), tier.Rounds(t, "HAWSER_RECOVERY_ROUNDS", 3, 50))
}

func recoversWithoutEtcd(t *testing.T, bucket *bucketServer, rounds iter.Seq[int]) {
	etcd, source := startEtcd(t), StartHawser(t)
	args := bucketArgs(etcd, bucket)
	c := newBrokers(t, 3, args)
	for _, h := range c.brokers {
		if os.Getenv("HAWSER_OLD_BIN") != "" {
			h.wrap = []string{"sh", "-c", `exec "$HAWSER_OLD_BIN" "$@"`}
		}
	}
	c.start()
	const partitions = 3
	client, producer := Client(t, c.all.Kafka), Client(t, source.Kafka)
	CreateTopic(t, client, "events", partitions, 3, nil)
	CreateTopic(t, client, "pairs", 2, 3, nil)
	CreateTopic(t, producer, "mirrored", 1, 1, nil)
	c.brokers[0].CreateLink("l", source.Kafka, nil)
	c.brokers[0].CreateMirror("l", "mirrored")
	events, pairs, group := startEvents(t, c.all, partitions), startPairs(t, c.all), startReaders(t, c.all)
	for _, h := range c.brokers {
		events.more(5)
		if h.wrap != nil {
			h.Stop()
			h.wrap = nil
			h.Start()
			c.leads(1, 2, 3)
		}
	}
	if out, code := runBroker(t, append([]string{"recover"}, args...)); code == 0 || !strings.Contains(out, "Stop all brokers") {
		t.Errorf("a recovery beside running brokers exits with %d:\n%s", code, out)
	}
	data, lastNight := etcd.args[1], t.TempDir()
	fatal(t, etcd.process.end(syscall.SIGKILL, 10*time.Second))
	fatal(t, os.CopyFS(lastNight, os.DirFS(data)))
	etcd.Start()

	var mirrored []string
	for round := range rounds {
		events.more(10)
		mirrored = append(mirrored, fmt.Sprint("round-", round))
		write(t, producer, "mirrored", 0, 1, mirrored[round])
		c.brokers[round%3].Must("POST", c.brokers[0].path("/topics"), map[string]any{"topic_name": mirrored[round]})
		for _, h := range c.brokers {
			h.Kill()
			fatal(t, os.RemoveAll(h.data()))
		}
		fatal(t, etcd.process.end(syscall.SIGKILL, 10*time.Second))
		fatal(t, os.RemoveAll(data))
		if round%2 == 1 {
			fatal(t, os.CopyFS(data, os.DirFS(lastNight)))
		}
		etcd.Start()
		if out, code := runBroker(t, c.brokers[0].args); code == 0 || !strings.Contains(out, "hawser recover") {
			t.Fatalf("before the recovery, a broker exits with %d:\n%s", code, out)
		}
		if out, code := runBroker(t, append([]string{"recover"}, args...)); code != 0 {
			t.Fatalf("the recovery exits with %d:\n%s", code, out)
		}
		c.start()
		c.brokers[0].Must("GET", c.brokers[0].path("/topics/%s", mirrored[round]), nil)
		if got := values(t, c.all.Kafka, "mirrored", kgo.ReadUncommitted(), len(mirrored)); !slices.Equal(got, mirrored) {
			t.Errorf("the mirror topic has %q, want %q", got, mirrored)
		}
	}
	events.more(10)
	events.stop()
	committed, unsure := pairs.stop()
	group.stop()
	events.check(readCommitted(t, c.all.Kafka, "events", partitions))
	checkPairs(t, readCommitted(t, c.all.Kafka, "pairs", 2), committed, unsure)
}
