//go:build e2e

package e2e

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/hawserio/hawser/internal/distance"
	"github.com/hawserio/hawser/internal/eventually"
	"github.com/hawserio/hawser/internal/ports"
)

// farRoundTrip is that between two regions.
const farRoundTrip = 50 * time.Millisecond

// farPair is a hawser whose link "east" reaches Kafka over long lines. So do agents reach hawser. The test's own clients are near to both.
type farPair struct {
	*pair
	lines     []*distance.Line // to Kafka's brokers, and then to hawser
	toKafka   string           // the flags of a link
	bootstrap string
}

func newFarPair(t *testing.T, k *Kafka, args ...string) *farPair {
	t.Helper()
	w := &farPair{pair: &pair{t: t, k: k, source: Client(t, k.Bootstrap())}}
	var mapping []string
	for _, node := range k.nodes {
		w.bootstrap = w.line(k.Address(node.id))
		mapping = append(mapping, k.Address(node.id)+"="+w.bootstrap)
	}
	w.toKafka = strings.Join(mapping, ",")
	near, far := ports.Address(t), ports.Address(t)
	w.h = StartHawser(t, append(args, "--set", fmt.Sprintf("listeners=PLAINTEXT://%s,FAR://%s", near, far),
		"--set", fmt.Sprintf("advertised.listeners=PLAINTEXT://%s,FAR://%s", near, w.line(far)),
		"--set", "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,FAR:PLAINTEXT")...)
	w.link("east", "DESTINATION")
	w.mirror = Client(t, w.h.Kafka)
	return w
}

func (w *farPair) link(name, mode string) {
	w.t.Helper()
	w.h.Must("POST", w.h.path("/links?link_name=%s", name), map[string]any{"configs": []map[string]string{{"name": "link.mode", "value": mode},
		{"name": "bootstrap.servers", "value": w.bootstrap}, {"name": "bootstrap.address.map", "value": w.toKafka}}})
}

func (w *farPair) line(to string) string {
	line, err := distance.New(to, 0, farWindow)
	fatal(w.t, err)
	w.t.Cleanup(line.Close)
	w.lines = append(w.lines, line)
	return line.Addr()
}

const farWindow = 4 << 20

func (w *farPair) setRoundTrip(d time.Duration) {
	for _, line := range w.lines {
		line.Set(d, farWindow)
	}
}

// trips adds up the round trips of all connections to Kafka.
func (w *farPair) trips() (n int) {
	for _, line := range w.lines[:len(w.lines)-1] {
		n += line.Trips()
	}
	return n
}

func (w *farPair) startAgent(link string) agent {
	w.t.Helper()
	return startAgent(w.t, "--link", link, "--allow-writes", "--source-bootstrap-server", w.k.Bootstrap(),
		"--destination-bootstrap-server", w.lines[len(w.lines)-1].Addr())
}

// awaitAgent waits until all brokers have the offers of an agent.
func (h *Hawser) awaitAgent() {
	h.t.Helper()
	for _, b := range h.brokers() {
		eventually.Within(h.t, pushPatience, "an agent is connected", func() (bool, float64) {
			n, _ := b.ownMetric("hawser_link_lent_connections", []string{`use="waiting"`})
			return n > 0, n
		})
	}
}

// failedOver creates a topic on Kafka that hawser has taken over.
func (w *farPair) failedOver(name string, partitions int32, replicas int16) (topic string) {
	w.t.Helper()
	topic = again(name)
	CreateTopic(w.t, w.source, topic, partitions, replicas, map[string]string{"retention.ms": "-1", "min.insync.replicas": fmt.Sprint(min(replicas, 2))})
	w.h.says(0, "mirror create --link east --wait "+topic)
	w.h.says(0, "mirror failover --wait "+topic)
	return topic
}

// reached returns when the last push of a topic got to a stage. Asking for that all the time would slow it down.
func (h *Hawser) reached(topic, stage string) time.Time {
	h.t.Helper()
	log, err := os.ReadFile(h.logPath())
	fatal(h.t, err)
	found := regexp.MustCompile(`time=(\S+) .*push_stage_changed.* topic=`+regexp.QuoteMeta(topic)+` .* to=`+stage).FindAllSubmatch(log, -1)
	if found == nil {
		h.t.Fatalf("the log does not show the stage %s of topic %s", stage, topic)
	}
	at, err := time.Parse(time.RFC3339Nano, string(found[len(found)-1][1]))
	fatal(h.t, err)
	return at
}

// toEach returns a record for each partition.
func toEach(topic string, partitions int32, value []byte) (records []*kgo.Record) {
	for p := range partitions {
		records = append(records, &kgo.Record{Topic: topic, Partition: p, Value: value})
	}
	return records
}

// commitMany writes transactions to all partitions, and aborts each tenth.
func commitMany(t *testing.T, bootstrap, topic string, partitions int32, n int) {
	t.Helper()
	app := producerFor(t, bootstrap, kgo.TransactionalID(topic), kgo.ProducerLinger(0))
	defer app.Close()
	for i := range n {
		transact(t, app, new(kgo.TransactionEndTry(i%10 != 9)), toEach(topic, partitions, fmt.Append(nil, i))...)
	}
	waitStable(t, app, topic)
}
