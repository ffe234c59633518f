//go:build e2e

package e2e

import (
	"bufio"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/internal/eventually"
	"github.com/hawserio/hawser/internal/tier"
)

// numberedProducer runs keep.py or Keep.java, which writes rising numbers to the topic NAME-out.
type numberedProducer struct {
	topic string
	acked atomic.Int64
	stop  func()
}

func startNumbered(t *testing.T, w *pair, name string, program ...string) *numberedProducer {
	p := &numberedProducer{topic: name + "-out"}
	mirrorNew(t, w, p.topic, 2)
	cmd := exec.Command(program[0], append(program[1:], w.h.Kafka, name, "producer")...)
	in, err := cmd.StdinPipe() // it ends with its input
	fatal(t, err)
	out, err := cmd.StdoutPipe()
	fatal(t, err)
	fatal(t, cmd.Start())
	var reading sync.WaitGroup
	reading.Go(func() {
		for lines := bufio.NewScanner(out); lines.Scan(); {
			if strings.HasPrefix(lines.Text(), "producer!") {
				t.Errorf("%s: %s", name, lines.Text())
			} else if strings.HasPrefix(lines.Text(), "producer ") {
				p.acked.Add(1)
			}
		}
	})
	p.stop = sync.OnceFunc(func() {
		in.Close()
		reading.Wait()
		fatal(t, cmd.Wait())
	})
	t.Cleanup(p.stop)
	return p
}

func (p *numberedProducer) flows(t *testing.T) {
	before := p.acked.Load()
	eventually.Within(t, 2*time.Minute, p.topic+" gets records", func() (bool, int64) { return p.acked.Load() > before+10, p.acked.Load() })
}

// check wants each number once, in order.
func (p *numberedProducer) check(t *testing.T, bootstrap string) {
	p.stop()
	records, next := readCommitted(t, bootstrap, p.topic, 2), [2]int{0, 1}
	for _, r := range records {
		if string(r.Value) != fmt.Sprint(next[r.Partition]) {
			t.Fatalf("%s has %s in the place of %d", p.topic, r.Value, next[r.Partition])
		}
		next[r.Partition] += 2
	}
	if int64(len(records)) < p.acked.Load() {
		t.Errorf("%s has %d of %d acknowledged records", p.topic, len(records), p.acked.Load())
	}
}

// mirrorNew creates a topic and its mirror topic, on a source that may just have started.
func mirrorNew(t *testing.T, w *pair, topic string, partitions int32) {
	CreateTopic(t, Client(t, w.k.Bootstrap()), topic, partitions, 1, nil)
	eventually.Within(t, time.Minute, "the mirror topic is created", func() (bool, string) {
		out, code := w.h.CLI("mirror", "create", "--link", "east", topic)
		return code == 0, out
	})
}

// Kafka is killed while batches are on their way in both directions (rules P1, W4 and W5).
func TestForwarding_StrictLosesNothingWhenKafkaIsKilled(t *testing.T) {
	t.Parallel()
	k, random, acked := NewKafka(t, KafkaOptions{Brokers: 1}), tier.Rand(t), int64(0)
	w := newPairTo(t, k, withConfigs(forwarding, "produce.forward.strict", "true", "availability.check.ms", "1000"))
	w.proxies[0].delay.Store(int64(15 * time.Millisecond))
	for round := range tier.Rounds(t, "HAWSER_KILLS", 1, 20) {
		if round > 0 {
			k.Start(t, 1)
		}
		program := []string{os.Getenv("HAWSER_PYTHON"), "testdata/clients/keep.py"}
		if round%4 == 1 {
			program = []string{"java", "-cp", filepath.Join(os.Getenv("HAWSER_KAFKA_LIBS"), "*"), "testdata/clients/Keep.java"}
		}
		m := newMigration(t, fmt.Sprint("strict-", round))
		mirrorNew(t, w, m.topic, migrationPartitions)
		other := startNumbered(t, w, m.topic, program...)
		other.flows(t)
		stop := do(m.produce(w.h.Kafka), m.produce(w.h.Kafka))
		backoff.Sleep(t.Context(), time.Duration(random.IntN(300))*time.Millisecond)
		k.Kill(t, 1)
		w.h.says(0, "mirror failover --wait "+m.topic+" "+other.topic)
		m.flows()
		other.flows(t)
		stop()
		m.check(w.h.Kafka)
		other.check(t, w.h.Kafka)
		acked += m.acked.Load() + other.acked.Load()
		t.Logf("%d kills, %d acknowledged records", round+1, acked)
	}
}

// Clients read their own writes. While the topic is paused they cannot, and a failover says what it loses.
func TestForwarding_UnmirroredRecordsAreCounted(t *testing.T) {
	t.Parallel()
	a, b := StartHawser(t), StartHawser(t)
	CreateTopic(t, Client(t, a.Kafka), "orders", 1, 1, nil)
	b.CreateLink("east", a.Kafka, forwarding)
	b.CreateMirror("east", "orders")
	c := Client(t, b.Kafka)
	for n := range int64(20) {
		produce(t, c, texts("orders", "mirrored", 0, 1)...)
		if _, end := Ends(t, c, "orders", 0); end != n+1 {
			t.Fatalf("after %d writes, the mirror topic ends at %d", n+1, end)
		}
	}
	b.says(0, "mirror pause orders")
	var lacking int64
	for written := int64(21); lacking < 7; written++ { // fetching ends a moment after the command
		produce(t, c, texts("orders", "paused", 0, 1)...)
		backoff.Sleep(t.Context(), 100*time.Millisecond)
		_, end := Ends(t, c, "orders", 0)
		lacking = written - end
	}
	a.Kill()
	b.says(0, "mirror describe orders", "up to 7 forwarded records")
	b.says(0, "mirror failover --wait orders", "Up to 7 forwarded records", "7 records of the source")
	produce(t, c, texts("orders", "here", 0, 1)...)
}
