//go:build e2e

package e2e

import (
	"crypto/rand"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/hawserio/hawser/internal/eventually"
	"github.com/hawserio/hawser/internal/tier"
)

// Hawser was live for a day, and has got small batches. HAWSER_BINARY measures another version.
func TestFar_ADayOldOutageReturns(t *testing.T) {
	measures(t)
	const size = 4000
	batches := tier.Size("HAWSER_FAR_BATCHES", 2000, 20_000)
	w := newFarPair(t, NewKafka(t, KafkaOptions{Brokers: 1}))
	topic := w.failedOver("old", 1, 1)
	records := make([]*kgo.Record, batches)
	for i := range records {
		records[i] = &kgo.Record{Topic: topic, Value: make([]byte, size), Timestamp: time.Now().Add(-24 * time.Hour)}
		_, _ = rand.Read(records[i].Value)
	}
	produce(t, producerFor(t, w.h.Kafka, kgo.ProducerBatchMaxBytes(size+500), kgo.ProducerBatchCompression(kgo.NoCompression())), records...)
	w.setRoundTrip(farRoundTrip)
	before, trips := w.lines[0].Bytes(), w.trips()
	idle := statusKB(t, w.h.Pid, "RssAnon:") + statusKB(t, w.h.Pid, "RssFile:")
	w.h.says(0, "link failback east --yes --no-wait")
	eventually.Within(t, pushPatience+2*time.Duration(batches)*farRoundTrip, "the copy ends", func() (bool, error) {
		log, err := os.ReadFile(w.h.logPath())
		return strings.Contains(string(log), "to=DRAINING"), err
	})
	w.h.waitPush(topic, "it ends", hasEnded)
	crossings := float64(w.lines[0].Bytes()-before) / float64(batches*size)
	took := w.h.reached(topic, "DRAINING").Sub(w.h.reached(topic, "COPYING"))
	logFigure(t, "%d batches: copied and compared in %.1f s. %d round trips on all connections, %.2f crossings, %d MiB of memory", batches,
		took.Seconds(), w.trips()-trips, crossings, (statusKB(t, w.h.Pid, "VmHWM:")-idle)>>10)
	if crossings > 2.2 || took > time.Duration(batches)*farRoundTrip/20 {
		tier.TooSlow(t, "each byte has crossed %.2f times, in %v", crossings, took)
	}
}
