//go:build bench

package bench

import (
	"bufio"
	"context"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/internal/ports"
)

// writers are running producers with the default timing of their libraries. Each writes to the topic NAME-out.
type writers struct {
	mu    sync.Mutex
	acked map[string][]time.Time // guarded by mu
}

var writerNames = []string{"java", "java39", "librdkafka", "franz", "sarama"}

func (w *writers) ack(name string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.acked[name] = append(w.acked[name], time.Now())
}

// await returns the times of the acknowledgments after a moment, once each producer has 20 of them.
func (w *writers) await(t *testing.T, names []string, since time.Time) map[string][]time.Time {
	t.Helper()
	after := map[string][]time.Time{}
	eventuallyAsked(t, startWithin, "all producers write", func(context.Context) (bool, string) {
		w.mu.Lock()
		defer w.mu.Unlock()
		for _, name := range names {
			after[name] = slices.DeleteFunc(slices.Clone(w.acked[name]), since.After)
			if len(after[name]) < 20 {
				return false, name
			}
		}
		return true, ""
	})
	return after
}

// longestPause returns the longest time without an acknowledgment, from begun until all producers write again after ended.
func (w *writers) longestPause(t *testing.T, names []string, begun, ended time.Time) map[string]time.Duration {
	w.await(t, names, ended)
	pauses := map[string]time.Duration{}
	for name, times := range w.await(t, names, begun) {
		last := begun
		for _, at := range times {
			pauses[name], last = max(pauses[name], at.Sub(last).Round(time.Millisecond)), at
		}
	}
	return pauses
}

func (w *writers) program(t *testing.T, name string, line ...string) {
	cmd := exec.CommandContext(t.Context(), line[0], line[1:]...)
	_, err := cmd.StdinPipe() // it ends with its input
	out, outErr := cmd.StdoutPipe()
	if err != nil || outErr != nil || cmd.Start() != nil {
		t.Fatalf("cannot start %v", line)
	}
	go func() {
		for lines := bufio.NewScanner(out); lines.Scan(); {
			if strings.HasPrefix(lines.Text(), "producer ") {
				w.ack(name)
			}
		}
		cmd.Wait()
	}()
}

func (w *writers) franz(t *testing.T, name, bootstrap string) {
	c, err := kgo.NewClient(kgo.SeedBrokers(bootstrap), kgo.WithContext(t.Context()), kgo.DefaultProduceTopic(name+"-out"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	go func() {
		for ctx := t.Context(); ctx.Err() == nil; backoff.Sleep(ctx, 10*time.Millisecond) {
			if c.ProduceSync(ctx, &kgo.Record{Value: []byte("x")}).FirstErr() == nil {
				w.ack(name)
			}
		}
	}()
}

func startWriters(t *testing.T, bootstrap string) *writers {
	w := &writers{acked: map[string][]time.Time{}}
	const programs = "../e2e/testdata/clients/"
	w.program(t, "java", "java", "-cp", libs(t), programs+"Keep.java", bootstrap, "java", "producer")
	w.program(t, "java39", "java", "-cp", filepath.Join(os.Getenv("HAWSER_KAFKA39_LIBS"), "*"), programs+"Keep.java", bootstrap, "java39", "producer",
		"metadata.recovery.strategy=rebootstrap")
	w.program(t, "librdkafka", os.Getenv("HAWSER_PYTHON"), programs+"keep.py", bootstrap, "librdkafka", "producer")
	w.franz(t, "franz", bootstrap)
	config := sarama.NewConfig()
	config.Version, config.Producer.Return.Successes, config.Producer.RequiredAcks = sarama.V4_1_0_0, true, sarama.WaitForAll
	p, err := sarama.NewSyncProducer([]string{bootstrap}, config)
	if err != nil {
		t.Fatal(err)
	}
	go func() {
		defer p.Close()
		for ctx := t.Context(); ctx.Err() == nil; backoff.Sleep(ctx, 50*time.Millisecond) {
			if _, _, err := p.SendMessage(&sarama.ProducerMessage{Topic: "sarama-out", Value: sarama.StringEncoder("x")}); err == nil {
				w.ack("sarama")
			}
		}
	}()
	w.await(t, writerNames, time.Now())
	return w
}

// onEachSize runs a benchmark with one broker and with three. start starts another cluster of that size, and returns its first broker.
func onEachSize(t *testing.T, run func(t *testing.T, start func() *hawser, goal func(time.Duration, map[string]time.Duration))) {
	report := func(t *testing.T, checked bool) func(time.Duration, map[string]time.Duration) {
		return func(goal time.Duration, times map[string]time.Duration) {
			for _, name := range slices.Sorted(maps.Keys(times)) {
				fmt.Printf("%s, %s: %v\n", t.Name(), name, times[name])
				if checked && times[name] > goal {
					t.Errorf("%s needs %v, and the goal is %v", name, times[name], goal)
				}
			}
		}
	}
	t.Run("one", func(t *testing.T) { run(t, func() *hawser { return startHawser(t, "") }, report(t, true)) })
	t.Run("three", func(t *testing.T) {
		run(t, func() *hawser {
			h := &hawser{process: startThreeHawsers(t, 250).brokers[0]}
			h.ready(t)
			return h
		}, report(t, false))
	})
}

func (h *hawser) link(t *testing.T, bootstrap string, pairs ...string) {
	configs := []map[string]string{{"name": "bootstrap.servers", "value": bootstrap}}
	for pair := range slices.Chunk(pairs, 2) {
		configs = append(configs, map[string]string{"name": pair[0], "value": pair[1]})
	}
	h.post(t, "/links?link_name=east", map[string]any{"configs": configs})
}

// createWritten creates the topics of some producers, with two partitions, and more topics up to a total.
func createWritten(t *testing.T, bootstrap string, producers []string, total int) (names []string) {
	for _, name := range producers {
		names = append(names, name+"-out")
	}
	for n := len(names); n < total; n++ {
		names = append(names, fmt.Sprintf("%s%04d", manyPrefix, n))
	}
	admin := kadm.NewClient(client(t, bootstrap))
	for some := range slices.Chunk(names, 100) {
		if created, err := admin.CreateTopics(t.Context(), 2, 1, nil, some...); err != nil || created.Error() != nil {
			t.Fatal(err, created.Error())
		}
	}
	return names
}

func (h *hawser) awaitStatus(t *testing.T, status string, topics int) time.Time {
	eventuallyAsked(t, startWithin, "all topics are "+status, func(context.Context) (bool, string) {
		return strings.Count(get(t, h.cluster+mirrorsPath), `"mirror_status":"`+status+`"`) == topics, ""
	})
	return time.Now()
}

// TestMovingFailover measures the time from the failover command to the first acknowledged write of each running client. The source was killed
// 10 s earlier, so the clients wait as long between their attempts as they would in an outage.
func TestMovingFailover(t *testing.T) {
	onEachSize(t, func(t *testing.T, start func() *hawser, goal func(time.Duration, map[string]time.Duration)) {
		source, h, address := startKafka(t, "source"), start(), ports.Address(t)
		names := createWritten(t, source.bootstrap, writerNames, envInt(t, "HAWSER_BENCH_TOPICS", 1000))
		h.link(t, source.bootstrap, "client.bootstrap.listener", address)
		h.mirrorAll(t, names)
		w := startWriters(t, address)
		source.kill()
		backoff.Sleep(t.Context(), 10*time.Second)
		begun := time.Now()
		h.post(t, mirrorsPath+":failover", map[string]any{"mirror_topic_names": names})
		times := map[string]time.Duration{}
		for name, acked := range w.await(t, writerNames, begun) {
			times[name] = acked[0].Sub(begun).Round(time.Millisecond)
		}
		goal(10*time.Second, times)
	})
}

// TestMovingReversal measures for how long a reversal of 10 topics pauses each running client.
func TestMovingReversal(t *testing.T) {
	onEachSize(t, func(t *testing.T, start func() *hawser, goal func(time.Duration, map[string]time.Duration)) {
		a, b := start(), start()
		names := createWritten(t, a.kafka, writerNames, 10)
		a.link(t, b.kafka, "link.mode", "BIDIRECTIONAL", "client.redirect.listeners", "PLAINTEXT")
		b.link(t, a.kafka, "link.mode", "BIDIRECTIONAL", "client.redirect.listeners", "PLAINTEXT")
		b.mirrorAll(t, names)
		w := startWriters(t, a.kafka)
		backoff.Sleep(t.Context(), 6*time.Second) // franz-go reads metadata at most every 5 s
		begun := time.Now()
		b.post(t, mirrorsPath+":reverse-and-start-mirror", map[string]any{"mirror_topic_names": names})
		goal(2*time.Second, w.longestPause(t, writerNames, begun, b.awaitStatus(t, "STOPPED", len(names))))
	})
}

// TestMovingPromotion measures for how long a promotion pauses the forwarded producers of 10 topics.
func TestMovingPromotion(t *testing.T) {
	onEachSize(t, func(t *testing.T, start func() *hawser, goal func(time.Duration, map[string]time.Duration)) {
		source, h := startKafka(t, "source"), start()
		producers := slices.Concat(writerNames, []string{"franz2", "franz3", "franz4", "franz5", "franz6"})
		names := createWritten(t, source.bootstrap, producers, 0)
		h.link(t, source.bootstrap, "produce.forward.enable", "true", "produce.forward.without.acls", "true")
		h.mirrorAll(t, names)
		w := startWriters(t, h.kafka)
		for _, name := range producers[len(writerNames):] {
			w.franz(t, name, h.kafka)
		}
		backoff.Sleep(t.Context(), 6*time.Second) // promote.quiet.ms
		begun := time.Now()
		h.post(t, mirrorsPath+":promote", map[string]any{"mirror_topic_names": names})
		goal(time.Second, w.longestPause(t, producers, begun, h.awaitStatus(t, "STOPPED", len(names))))
	})
}
