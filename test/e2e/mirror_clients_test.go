//go:build e2e

package e2e

import (
	"encoding/json"
	"fmt"
	"os"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/hawserio/hawser/internal/eventually"
)

// mirrorClient is a row of the manual's table of tested clients.
type mirrorClient struct {
	name, language, version string
	client                  client
}

// Each client writes to a stock Kafka, and reads the mirror topic in a group. After a failover with a gap, it writes to hawser and the group
// continues, also through the failback. A second group stops before the gap, and continues on Kafka.
// The results must match the table in CLIENTS.md. HAWSER_UPDATE=1 writes that table.
func TestMirrorClients_FailOverAndGoOn(t *testing.T) {
	t.Parallel()
	k := SharedKafka(t)
	h := StartHawser(t)
	h.CreateLink("clients", k.Bootstrap(), map[string]string{"failover.offset.gap": "100"})
	versions := clientVersions(t)
	librdkafka := librdkafkaClient()
	librdkafka.ordersByEpoch = true
	rows := []mirrorClient{
		{"Apache Kafka's own (kafka-clients)", "Java", versions["kafka-clients"], javaClient(t)},
		{"confluent-kafka-python (librdkafka)", "Python, C", versions["confluent-kafka"], librdkafka},
		{"kcat (librdkafka)", "C", "Debian's", kcatClient()},
		{"franz-go", "Go", versions["github.com/twmb/franz-go"], franzClient()},
		{"Sarama", "Go", versions["github.com/IBM/sarama"], saramaClient()},
		{"segmentio/kafka-go", "Go", versions["github.com/segmentio/kafka-go"], segmentioClient()},
		{"kafka-python", "Python", versions["kafka-python"], kafkaPythonClient()},
		{"kafkajs", "JavaScript", versions["kafkajs"], kafkaJSClient()},
		{"@platformatic/kafka", "JavaScript", versions["@platformatic/kafka"], platformaticClient()},
	}
	var mu sync.Mutex
	came := map[string]int{} // by client: how many of the columns it got through
	t.Run("each", func(t *testing.T) {
		for i, row := range rows {
			t.Run(strings.NewReplacer("/", "-", " ", "-").Replace(row.name), func(t *testing.T) {
				t.Parallel()
				failOverWith(t, k, h, row.client, fmt.Sprintf("client-%d-%s", i, strings.ToLower(randomClusterID()[:6])), func(step int) {
					mu.Lock()
					defer mu.Unlock()
					came[row.name] = step
				})
			})
		}
	})
	checkClientsPage(t, rows, came)
}

// The manual advises --translate-offsets for the one client that cannot move to Kafka otherwise.
func TestMirrorClients_KafkaGoReturnsWithTranslatedOffsets(t *testing.T) {
	t.Parallel()
	const n = 30
	k, h, c := SharedKafka(t), StartHawser(t), segmentioClient()
	source := k.Address(1)
	topic := "translated-" + strings.ToLower(randomClusterID()[:6])
	want := map[string]bool{}
	send := func(bootstrap, prefix string) {
		c.produce(t, bootstrap, topic, "none", prefix, n)
		for i := range n {
			want[fmt.Sprintf("%s-%d", prefix, i)] = true
		}
	}
	c.create(t, source, topic, matrixPartitions)
	knownToAll(t, Client(t, k.Bootstrap()), topic)
	send(source, "before")
	h.CreateLink("clients", k.Bootstrap(), map[string]string{"failover.offset.gap": "100"})
	h.CreateMirror("clients", topic)
	h.WaitStatus("clients", topic, "ACTIVE", time.Minute)
	member := c.join(t, h.Kafka, topic, topic+"-standby")
	sawAll(t, want, member)
	member.stop()
	h.Command("clients", "failover", topic)
	h.WaitStatus("clients", topic, "STOPPED", time.Minute)
	send(h.Kafka, "after")
	if out, code := h.CLI("mirror", "failback", topic, "--translate-offsets", "--no-lock", "--wait"); code != 0 {
		t.Fatal(out)
	}
	send(source, "back")
	moved := c.join(t, source, topic, topic+"-readers")
	sawAll(t, want, moved)
	moved.stop()
	readOnce(t, want, moved)
}

// A client that takes transaction markers for records delivers these keys.
const abortMarkerKey, commitMarkerKey = "\x00\x00\x00\x00", "\x00\x00\x00\x01"

// failOverWith is one client's disaster. passed is told of each step that it got through, from 1.
func failOverWith(t *testing.T, k *Kafka, h *Hawser, c client, topic string, passed func(step int)) {
	const n = 300
	group := topic + "-readers"
	source := k.Address(1) // one address, as not every client's program takes several
	c.create(t, source, topic, matrixPartitions)
	knownToAll(t, Client(t, k.Bootstrap()), topic)
	want := map[string]bool{}
	send := func(bootstrap, codec, prefix string) {
		t.Helper()
		c.produce(t, bootstrap, topic, codec, prefix, n)
		for i := range n {
			want[fmt.Sprintf("%s-%d", prefix, i)] = true
		}
	}
	send(source, c.codecs[len(c.codecs)-1], "before")
	passed(1)
	h.CreateMirror("clients", topic)
	h.WaitStatus("clients", topic, "ACTIVE", time.Minute)
	member := c.join(t, h.Kafka, topic, group)
	sawAll(t, want, member)
	admin := kadm.NewClient(Client(t, h.Kafka))
	ends, err := admin.ListEndOffsets(testContext(t), topic)
	fatal(t, err)
	send(source, "none", "while")
	sawAll(t, want, member)
	passed(2)

	h.Command("clients", "failover", topic)
	h.WaitStatus("clients", topic, "STOPPED", time.Minute)
	time.Sleep(2 * time.Second) // the member fetches at the quiet gap, which must cause no event to wait for
	member.stop()
	readOnce(t, want, member)
	noLag(t, h, group, topic)

	// A group that has caught up continues behind the gap. This one lags, so it must cross the gap on Kafka.
	var beforeGap kadm.Offsets
	ends.Each(func(end kadm.ListedOffset) { beforeGap.AddOffset(topic, end.Partition, end.Offset, -1) })
	fatal(t, admin.CommitAllOffsets(testContext(t), group+"-moving", beforeGap))

	clear(want)
	send(h.Kafka, c.codecs[len(c.codecs)-1], "after")
	passed(3)
	later := c.join(t, h.Kafka, topic, group)
	sawAll(t, want, later)
	passed(4)

	var before string
	if c.ordersByEpoch {
		awaitCommitsAfterGap(t, h, group, topic)
		before = awaitMemberOtherThan(t, h, group, "")
	}
	if out, code := h.CLI("mirror", "failback", topic, "--no-lock", "--wait"); code != 0 {
		t.Fatal(out)
	}
	if c.ordersByEpoch { // it must join again, and would read twice what it has got until then
		awaitMemberOtherThan(t, h, group, before)
	}
	send(source, "none", "back")
	sawAll(t, want, later)
	later.stop()
	readOnce(t, want, later)
	noLag(t, h, group, topic)
	passed(5)

	for i := range n {
		want[fmt.Sprintf("while-%d", i)] = true
	}
	moved := c.join(t, source, topic, group+"-moving")
	moved.mayGetMarkers = true
	sawAll(t, want, moved)
	moved.stop()
	if moved.keys()[commitMarkerKey] == 0 {
		readOnce(t, want, moved)
		passed(6)
	}
}

// awaitMemberOtherThan waits until a group is stable with one member that has another ID, and returns that.
func awaitMemberOtherThan(t *testing.T, h *Hawser, group, old string) (id string) {
	t.Helper()
	admin := kadm.NewClient(Client(t, h.Kafka))
	eventually.Within(t, 2*time.Minute, "the group has a new member", func() (bool, any) {
		groups, err := admin.DescribeGroups(testContext(t), group)
		if g := groups[group]; g.State == "Stable" && len(g.Members) == 1 {
			id = g.Members[0].MemberID
		}
		return id != "" && id != old, []any{groups, err}
	})
	return id
}

// awaitCommitsAfterGap waits until a group has committed the end of each partition, and so has the leader epoch of the failover.
func awaitCommitsAfterGap(t *testing.T, h *Hawser, group, topic string) {
	t.Helper()
	admin := kadm.NewClient(Client(t, h.Kafka))
	eventually.Within(t, time.Minute, "the group has committed", func() (bool, string) {
		lags, err := admin.Lag(testContext(t), group)
		lag := lags[group].Lag
		return err == nil && len(lag[topic]) == matrixPartitions && lag.Total() == 0, fmt.Sprint(lag, err)
	})
}

// readOnce expects that a member has got no record twice, and no others than these.
func readOnce(t *testing.T, want map[string]bool, m *groupMember) {
	t.Helper()
	for key, times := range m.keys() {
		if !want[key] || times > 1 {
			t.Fatalf("the group was given %s again", key)
		}
	}
}

// clientVersions reads which releases the tests run with.
func clientVersions(t *testing.T) map[string]string {
	t.Helper()
	read := func(file string) string {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		return string(text)
	}
	versions := map[string]string{"kafka-clients": kafkaVersion(t)}
	for _, found := range regexp.MustCompile(`(?m)^\s(\S+) v(\S+)`).FindAllStringSubmatch(read("../../go.mod"), -1) {
		versions[found[1]] = found[2]
	}
	for _, found := range regexp.MustCompile(`(?m)^([a-z-]+)(?:\[.*\])?==(\S+)`).FindAllStringSubmatch(read("testdata/requirements.txt"), -1) {
		versions[found[1]] = found[2]
	}
	var node struct{ Dependencies map[string]string }
	if err := json.Unmarshal([]byte(read("testdata/package.json")), &node); err != nil {
		t.Fatal(err)
	}
	for name, version := range node.Dependencies {
		versions[name] = version
	}
	return versions
}

// kafkaVersion is the version of the jars that the Java client comes from.
func kafkaVersion(t *testing.T) string {
	t.Helper()
	found := regexp.MustCompile(`kafka-(\d+\.\d+\.\d+)`).FindStringSubmatch(tool(t, "HAWSER_KAFKA_LIBS"))
	if found == nil {
		return "4.x"
	}
	return found[1]
}

const (
	clientsPage = "CLIENTS.md"
	tableBegins = "<!-- clients: made by TestMirrorClients_FailOverAndGoOn -->\n"
	tableEnds   = "<!-- clients end -->\n"
)

func checkClientsPage(t *testing.T, rows []mirrorClient, came map[string]int) {
	t.Helper()
	var table strings.Builder
	table.WriteString("| client | language | version | writes to the source | a group reads the mirror | " +
		"writes after the failover | the group continues | stays on hawser in a failback | moves to Kafka |\n|---|---|---|---|---|---|---|---|---|\n")
	for _, row := range rows {
		fmt.Fprintf(&table, "| %s | %s | %s |", row.name, row.language, row.version)
		for step := 1; step <= 6; step++ {
			mark := "no"
			if came[row.name] >= step {
				mark = "yes"
			}
			fmt.Fprintf(&table, " %s |", mark)
		}
		table.WriteString("\n")
	}
	raw, err := os.ReadFile(clientsPage)
	if err != nil {
		t.Fatal(err)
	}
	before, rest, ok := strings.Cut(string(raw), tableBegins)
	kept, after, ok2 := strings.Cut(rest, tableEnds)
	if !ok || !ok2 {
		t.Fatal(clientsPage + " has no place for the table of clients")
	}
	if os.Getenv("HAWSER_UPDATE") != "" {
		if err := os.WriteFile(clientsPage, []byte(before+tableBegins+table.String()+tableEnds+after), 0o644); err != nil {
			t.Fatal(err)
		}
		return
	}
	if kept != table.String() {
		t.Errorf("the table of clients in %s is not what came out; HAWSER_UPDATE=1 writes it:\n%s", clientsPage, table.String())
	}
}
