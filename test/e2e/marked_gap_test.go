//go:build e2e

package e2e

import (
	"fmt"
	"testing"
	"time"

	"github.com/hawserio/hawser/internal/tier"
)

// Each client waits at the marker of a quiet gap, and then reads on. None takes it for a record.
func TestClients_AtAMarkedGap(t *testing.T) {
	t.Parallel()
	source, h := StartHawser(t), StartHawser(t)
	h.CreateLink("dr", source.Kafka, map[string]string{"failover.offset.gap": "100"})
	for topic, c := range map[string]client{"java": javaClient(t), "librdkafka": librdkafkaClient(), "kcat": kcatClient(), "franz-go": franzClient(),
		"sarama": saramaClient(), "kafka-go": segmentioClient(), "kafka-python": kafkaPythonClient(), "kafkajs": kafkaJSClient(),
		"platformatic": platformaticClient()} {
		t.Run(topic, func(t *testing.T) {
			if topic != "kafka-go" { // the only one that needs a rule of its own
				tier.Nightly(t, "it starts all clients")
			}
			want := map[string]bool{}
			send := func(address, prefix string) {
				franzClient().produce(t, address, topic, "none", prefix, 5)
				for n := range 5 {
					want[fmt.Sprint(prefix, "-", n)] = true
				}
			}
			franzClient().create(t, source.Kafka, topic, 1)
			send(source.Kafka, "before")
			h.CreateMirror("dr", topic)
			member := c.join(t, h.Kafka, topic, topic)
			sawAll(t, want, member)
			h.Command("dr", "failover", topic)
			h.WaitStatus("dr", topic, "STOPPED", time.Minute)
			before, _ := h.Metric("hawser_kafka_fetch_seconds_count")
			time.Sleep(3 * time.Second) // a client that waits causes no event
			after, _ := h.Metric("hawser_kafka_fetch_seconds_count")
			if after-before > 500 { // thousands if it repeats its fetch at once, and otherwise at most 20
				t.Errorf("the client has sent %.0f fetches at the quiet gap", after-before)
			}
			send(h.Kafka, "after")
			sawAll(t, want, member)
			member.stop()
			readOnce(t, want, member)
		})
	}
}
