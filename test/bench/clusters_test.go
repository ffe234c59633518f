//go:build bench

package bench

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/hawserio/hawser/internal/distance"
	"github.com/hawserio/hawser/internal/servers"
)

const startWithin = 3 * time.Minute

// kafkaBroker is a stock Apache Kafka of one node.
type kafkaBroker struct {
	*process
	bootstrap string
	client    *kgo.Client
	logins    string // the address for asApplication, if its place has one
}

// place is where a broker runs.
type place struct {
	host    string
	buffers int      // of its sockets, in bytes
	within  []string // the command that runs it there, empty for none
	dialer  func(ctx context.Context, network, address string) (net.Conn, error)
	line    *distance.Line // through which clients reach it; nil for none
	tap     *tap           // a second way to it; nil for none
	logins  bool           // it has a second listener, on which applications log in. That excludes a tap
	more    string         // further lines of its properties
}

// here has buffers that do not hold up a reader on the same machine.
var here = place{host: "127.0.0.1", buffers: 4 << 20, dialer: (&net.Dialer{Timeout: 10 * time.Second}).DialContext}

func startKafka(t *testing.T, name string) *kafkaBroker {
	t.Helper()
	return startKafkaAt(t, name, here)
}

func startKafkaAt(t *testing.T, name string, at place) *kafkaBroker {
	t.Helper()
	dir, ports := filepath.Join(t.TempDir(), name), freePorts(t, 3)
	if err := os.MkdirAll(dir, 0o755); err != nil {
		t.Fatal(err)
	}
	advertised := fmt.Sprintf("%s:%d", at.host, ports[0])
	if at.line != nil {
		at.line.To(advertised)
		advertised = at.line.Addr()
	}
	text := fmt.Sprintf(`process.roles=broker,controller
node.id=1
controller.quorum.voters=1@127.0.0.1:%[2]d
listeners=PLAINTEXT://%[4]s:%[1]d,CONTROLLER://127.0.0.1:%[2]d
advertised.listeners=PLAINTEXT://%[6]s
controller.listener.names=CONTROLLER
listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT
log.dirs=%[3]s
offsets.topic.replication.factor=1
transaction.state.log.replication.factor=1
transaction.state.log.min.isr=1
share.coordinator.state.topic.replication.factor=1
share.coordinator.state.topic.min.isr=1
group.share.min.heartbeat.interval.ms=500
group.share.heartbeat.interval.ms=500
message.max.bytes=16777216
group.initial.rebalance.delay.ms=0
auto.create.topics.enable=false
log.segment.delete.delay.ms=1000
socket.send.buffer.bytes=%[5]d
socket.receive.buffer.bytes=%[5]d
`, ports[0], ports[1], filepath.Join(dir, "data"), at.host, at.buffers, advertised) + at.more
	if at.tap != nil {
		text += at.tap.serve(t, advertised, ports[1], ports[2])
	}
	k := &kafkaBroker{bootstrap: advertised}
	if at.logins {
		k.logins = fmt.Sprint("127.0.0.1:", ports[2])
		text += loginListener(advertised, ports[1], k.logins)
	}
	properties := filepath.Join(dir, "server.properties")
	if err := os.WriteFile(properties, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
	format := exec.CommandContext(t.Context(), "java", "-cp", libs(t), "kafka.tools.StorageTool", "format", "-t", servers.KafkaClusterID(), "-c", properties)
	if out, err := format.CombinedOutput(); err != nil {
		t.Fatalf("format %s: %v\n%s", name, err, out)
	}
	command := append(append(append(at.within, "java"), jvm...), "-Xms1G", "-Xmx1G", "-cp", libs(t), "kafka.Kafka", properties)
	k.process = startProcess(t, filepath.Join(dir, "log"), command[0], command[1:]...)
	k.client = client(t, k.bootstrap, kgo.Dialer(at.dialer))
	eventuallyAsked(t, startWithin, name+" serves", func(ctx context.Context) (bool, string) {
		if k.ended() {
			t.Fatalf("%s ended:\n%s", name, k.tail())
		}
		brokers, err := kadm.NewClient(k.client).ListBrokers(ctx)
		return err == nil && len(brokers) == 1, fmt.Sprint(err)
	})
	return k
}

func client(t *testing.T, bootstrap string, options ...kgo.Opt) *kgo.Client {
	t.Helper()
	c, err := kgo.NewClient(append([]kgo.Opt{kgo.SeedBrokers(bootstrap), kgo.MetadataMinAge(50 * time.Millisecond)}, options...)...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c
}

func createTopic(t *testing.T, c *kgo.Client, topic string, partitions int32, configs map[string]*string) {
	t.Helper()
	rs, err := kadm.NewClient(c).CreateTopic(t.Context(), partitions, 1, configs, topic)
	if err == nil {
		err = rs.Err
	}
	if err != nil {
		t.Fatalf("create topic %s: %v", topic, err)
	}
	eventuallyAsked(t, time.Minute, topic+" has leaders", func(ctx context.Context) (bool, string) {
		n, err := landed(ctx, c, topic, partitions)
		return err == nil && n == 0, fmt.Sprint(err)
	})
}

func deleteTopic(t *testing.T, c *kgo.Client, topic string) {
	t.Helper()
	if _, err := kadm.NewClient(c).DeleteTopics(t.Context(), topic); err != nil {
		t.Fatalf("delete topic %s: %v", topic, err)
	}
}

// landed is how many records a topic holds below the high watermarks of all its partitions.
func landed(ctx context.Context, c *kgo.Client, topic string, partitions int32) (int64, error) {
	list, err := kadm.NewClient(c).ListEndOffsets(ctx, topic)
	if err == nil {
		err = list.Error()
	}
	if err != nil {
		return 0, err
	}
	if n := len(list[topic]); n != int(partitions) {
		return 0, fmt.Errorf("%d of %d partitions answer", n, partitions)
	}
	var n int64
	for _, o := range list[topic] {
		n += o.Offset
	}
	return n, nil
}

// hawser is one broker process of ours on an empty directory.
type hawser struct {
	*process
	dir     string
	cluster string // base URL of the cluster's REST paths
	client  *kgo.Client
	kafka   string
	web     http.Client // reaches it
	options []kgo.Opt   // that clients need to reach it
}

var readyLine = regexp.MustCompile(`hawser ready kafka=(\S+) http=(\S+) cluster=(\S+)`)

// unsynced is the argument that makes hawser as careless as Kafka is by default.
const unsynced = "hawser.sync.enable=false"

// startHawser starts one with a link, named east, to the bootstrap address, or without a link where that is empty.
func startHawser(t *testing.T, bootstrap string, settings ...string) *hawser {
	t.Helper()
	return startBinary(t, hawserBinary(t), bootstrap, settings...)
}

func hawserBinary(t *testing.T) string {
	t.Helper()
	binary := os.Getenv("HAWSER_BIN")
	if binary == "" {
		t.Fatal("HAWSER_BIN is not set: run this with make bench")
	}
	return binary
}

// startBinary is startHawser of another binary.
func startBinary(t *testing.T, binary, bootstrap string, settings ...string) *hawser {
	t.Helper()
	h := startIn(t, t.TempDir(), binary, settings...)
	if bootstrap != "" {
		h.link(t, bootstrap)
	}
	return h
}

// startIn starts a binary without a link in a directory.
func startIn(t *testing.T, dir, binary string, settings ...string) *hawser {
	t.Helper()
	h := &hawser{dir: dir}
	args := []string{"serve", "--data", filepath.Join(h.dir, "data"), "--kafka", "127.0.0.1:0", "--http", "127.0.0.1:0"}
	for _, setting := range settings {
		args = append(args, "--set", setting)
	}
	h.process = startProcess(t, filepath.Join(h.dir, "log"), binary, args...)
	h.ready(t)
	h.client = client(t, h.kafka)
	return h
}

// ready waits until the broker serves, and finds its Kafka address.
func (h *hawser) ready(t *testing.T) string {
	t.Helper()
	eventuallyAsked(t, startWithin, "hawser is ready", func(context.Context) (bool, string) {
		if h.ended() {
			t.Fatalf("hawser ended:\n%s", h.tail())
		}
		text, _ := os.ReadFile(h.log)
		found := readyLine.FindSubmatch(text)
		if found == nil {
			return false, string(text)
		}
		h.kafka, h.cluster = string(found[1]), fmt.Sprintf("http://%s/kafka/v3/clusters/%s", found[2], found[3])
		return true, ""
	})
	return h.kafka
}

const mirrorsPath = "/links/east/mirrors"

func mirrorOf(topic string) any { return map[string]any{"source_topic_name": topic} }

// mirror orders a mirror of a topic.
func (h *hawser) mirror(t *testing.T, topic string) {
	t.Helper()
	h.post(t, mirrorsPath, mirrorOf(topic))
}

func (h *hawser) post(t *testing.T, path string, body any) {
	t.Helper()
	if err := h.order(path, body); err != nil {
		t.Fatal(err)
	}
}

// order is like post, for use in goroutines.
func (h *hawser) order(path string, body any) error {
	text, err := json.Marshal(body)
	if err != nil {
		return err
	}
	rs, err := h.web.Post(h.cluster+path, "application/json", bytes.NewReader(text))
	if err != nil {
		return err
	}
	defer rs.Body.Close()
	answer, err := io.ReadAll(rs.Body)
	if err != nil || rs.StatusCode/100 != 2 {
		return fmt.Errorf("POST %s: status %d, %v: %s", path, rs.StatusCode, err, answer)
	}
	return nil
}

// remove ends it and takes its data off the disk.
func (h *hawser) remove() {
	h.kill()
	os.RemoveAll(filepath.Join(h.dir, "data"))
}

// startMirrorMaker starts MirrorMaker 2 with the source named by the alias; the
// topic is then alias.topic at the destination.
func startMirrorMaker(t *testing.T, alias string, source, destination *kafkaBroker, topic, lingerMs string, more ...string) *process {
	t.Helper()
	text, err := os.ReadFile("mm2.properties")
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	properties := filepath.Join(dir, "mm2.properties")
	filled := strings.NewReplacer("@SOURCE@", alias, "@TOPIC@", topic, "@SOURCE_BOOTSTRAP@", source.bootstrap,
		"@DESTINATION_BOOTSTRAP@", destination.bootstrap, "@LINGER_MS@", lingerMs).Replace(string(text)) + strings.Join(more, "\n")
	if err := os.WriteFile(properties, []byte(filled), 0o644); err != nil {
		t.Fatal(err)
	}
	return startJava(t, filepath.Join(dir, "log"), []string{"-Xms256M", "-Xmx2G"}, "org.apache.kafka.connect.mirror.MirrorMaker", properties)
}
