//go:build e2e

package e2e

import (
	"fmt"
	"iter"
	"math/rand/v2"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/internal/tier"
	"github.com/hawserio/hawser/rest/api"
)

// Hawser is killed or paused at random moments of one failback after another. The source then has each record once, at its offset.
func TestFailback_SurvivesKillsAndPauses(t *testing.T) {
	t.Parallel()
	w, topic := newPair(t), again("killed")
	rng := rand.New(rand.NewPCG(tier.Seed(t), 28))
	CreateTopic(t, w.source, topic, 2, 3, map[string]string{"retention.ms": "-1"})
	w.h.CreateMirror("east", topic)
	next, stop := iter.Pull(tier.Rounds(t, "HAWSER_FAILBACK_KILLS", 20, 200))
	defer stop()
	_, more := next()
	for round := 0; more; round++ {
		w.h.says(0, fmt.Sprintf("mirror failover --wait --offset-gap %d %s", 2000*(round%2), topic))
		writeEveryKind(t, w.h.Kafka, topic, fmt.Sprint("round", round), 2)
		want := []string{seen(visible(t, w.h.Kafka, topic, 0)), seen(visible(t, w.h.Kafka, topic, 1))}
		w.h.says(0, "mirror failback --no-lock "+topic)
		for ; more && !hasEnded(w.h.waitPush(topic, "it is shown", func(api.Push) bool { return true })); _, more = next() {
			backoff.Sleep(testContext(t), time.Duration(rng.IntN(500))*time.Millisecond)
			if rng.IntN(3) > 0 {
				w.h.Kill()
				w.h.Start()
				continue
			}
			fatal(t, w.h.Signal(syscall.SIGSTOP))
			backoff.Sleep(testContext(t), time.Duration(rng.IntN(500))*time.Millisecond)
			fatal(t, w.h.Signal(syscall.SIGCONT))
		}
		if p := w.h.waitPush(topic, "it ends", hasEnded); p.State != api.PushComplete {
			t.Fatalf("the failback is %s: %+v", p.State, p.Error)
		}
		for p, records := range want {
			sameText(t, records, seen(visible(t, w.k.Bootstrap(), topic, int32(p))))
		}
		w.level(topic, 2)
		SameAll(t, w.source, w.mirror, topic, 2)
		sameText(t, "map[retention.ms:-1]", fmt.Sprint(setConfigs(t, w.source, topic)))
	}
}

// The leader of the source's partition is killed while markers and batches are in flight.
func TestFailback_SurvivesTheLossOfALeader(t *testing.T) {
	tier.Nightly(t, "it needs three Kafka brokers of its own. The simulator loses requests too")
	t.Parallel()
	k, topic := NewKafka(t, KafkaOptions{Brokers: 3, Libs: tool(t, "HAWSER_KAFKA44_LIBS")}), "leaders"
	w := newPairTo(t, k, nil)
	CreateTopic(t, w.source, topic, 1, 3, map[string]string{"min.insync.replicas": "2", "retention.ms": "-1"})
	writeEveryKind(t, k.Bootstrap(), topic, "before", 1)
	w.failOver(topic, 1, "--offset-gap 300000")
	writeEveryKind(t, w.h.Kafka, topic, "during", 1)
	client := producerFor(t, w.h.Kafka, kgo.TransactionalID(topic))
	for i := range 300 {
		end := kgo.TransactionEndTry(i%3 > 0)
		transact(t, client, &end, texts(topic, fmt.Sprint("t", i), 0, 20)...)
	}
	waitStable(t, client, topic)
	want := seen(visible(t, w.h.Kafka, topic, 0))
	w.h.says(0, "mirror failback --no-lock "+topic)
	w.h.waitPush(topic, "it writes", func(p api.Push) bool { return p.Lag > 0 || hasEnded(p) })
	broker, _, _, err := leader(testContext(t), w.source, topic, 0)
	fatal(t, err)
	k.Kill(t, int(broker))
	k.Start(t, int(broker))
	if p := w.h.waitPush(topic, "it ends", hasEnded); p.State != api.PushComplete {
		t.Fatalf("the failback is %s: %+v", p.State, p.Error)
	}
	sameText(t, want, seen(visible(t, k.Bootstrap(), topic, 0)))
}
