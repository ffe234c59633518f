//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/internal/tier"
)

// These tests follow docs/mirrormaker.md from the file of a running MirrorMaker to a drill. They type the command that the import prints, and log
// for how long the first records of a topic were only on A.

// takenOrders is how many orders A has before MirrorMaker starts.
const takenOrders = 1000

func TestMirrorMaker_PrefixedCopiesProtectUntilTheStandbyDoes(t *testing.T) {
	m := startMirrorMaker(t, "Default", "prod.orders")
	m.typeAsPrinted(0, m.standbyCommand()+" --yes")
	m.awaitProtected(m.a)
	m.stop()
	if alone := m.timeAlone(); alone > 0 {
		t.Errorf("the orders were only on A for %v, although MirrorMaker's copy is not in the way", alone)
	}
	m.drill()
}

func TestMirrorMaker_CopiesWithTheSameNameAreReplaced(t *testing.T) {
	m := startMirrorMaker(t, "Identity", "orders")
	create := m.standbyCommand() + " --yes"
	m.typeAsPrinted(1, create, "MirrorMaker's copies: orders.", "add --replace-copies")
	m.typeAsPrinted(1, create+" --replace-copies", "somebody still writes to these topics on the standby: orders")
	m.stop()
	m.typeAsPrinted(0, create+" --replace-copies", "they have no records that the source lacks")
	m.awaitProtected(m.a)
	m.timeAlone()
	m.drill()
}

// mirrorMakerSites have a MirrorMaker that copies the topic orders from A to B, and an application that keeps writing to A.
type mirrorMakerSites struct {
	*sites
	dir        string // has the files that the commands name
	stop       func()
	endWriting func()
	// timeAlone ends the watch of B, and returns for how long it has lacked the first orders, under whatever name.
	timeAlone func() time.Duration
}

func startMirrorMaker(t *testing.T, policy, copyName string) *mirrorMakerSites {
	tier.Nightly(t, "it needs two Kafkas and MirrorMaker's Connect workers")
	t.Parallel()
	m := &mirrorMakerSites{sites: startSites(t, KafkaOptions{}), dir: t.TempDir()}
	m.h = StartHawser(t)
	for _, site := range m.both() {
		scramUser(t, site.admin, "maker", "secret")
		allowOn(t, site.root, kadm.NewACLs().Topics("*").Groups("*").Clusters(), "maker", kadm.OpAll)
	}
	CreateTopic(t, m.a.root, "orders", 1, 1, nil)
	m.writeOrders()
	saved(t, m.dir, "source.properties", sitesLogin(sitesHawserUser))
	saved(t, m.dir, "target.properties", sitesLogin(sitesHawserUser))
	file := saved(t, m.dir, "mm2.properties", m.mirrorMakerFile(policy))
	maker, err := startProcess(exec.Command("java", append(javaArgs("512m", tool(t, "HAWSER_KAFKA_LIBS")), "org.apache.kafka.connect.mirror.MirrorMaker",
		file)...), filepath.Join(t.ArtifactDir(), "mirror-maker.log"))
	fatal(t, err)
	m.stop = func() {
		m.note("MirrorMaker stops")
		_ = maker.end(syscall.SIGTERM, time.Minute)
	}
	t.Cleanup(func() { _ = maker.end(syscall.SIGKILL, time.Minute) })
	m.until("MirrorMaker has copied the orders, a checkpoint and a heartbeat", func() error {
		ends := m.endsOnB()
		if ends[copyName] < takenOrders || ends["prod.heartbeats"] == 0 || ends["prod.checkpoints.internal"] == 0 {
			return fmt.Errorf("B has %v", ends)
		}
		return nil
	})
	m.watchCopies()
	return m
}

func (m *mirrorMakerSites) mirrorMakerFile(policy string) string {
	text := fmt.Sprintf(`clusters=prod,dr
prod.bootstrap.servers=%s
dr.bootstrap.servers=%s
prod->dr.enabled=true
replication.policy.class=org.apache.kafka.connect.mirror.%sReplicationPolicy
sync.group.offsets.enabled=true
sync.group.offsets.interval.seconds=5
emit.checkpoints.interval.seconds=5
refresh.topics.interval.seconds=5
refresh.groups.interval.seconds=5
offset.storage.partitions=1
status.storage.partitions=1
`, m.a.logins, m.b.logins, policy)
	for _, key := range []string{"", "offset-syncs.topic.", "checkpoints.topic.", "heartbeats.topic.", "config.storage.", "offset.storage.", "status.storage."} {
		text += key + "replication.factor=1\n"
	}
	return text + sitesLogin("maker")
}

// writeOrders begins with a transaction, whose marker gives MirrorMaker's copy other offsets. The group billing has read half of it.
func (m *mirrorMakerSites) writeOrders() {
	t := m.t
	payer := producerFor(t, m.a.logins, asApplication, kgo.TransactionalID("payer"))
	fatal(t, payer.BeginTransaction())
	produce(t, payer, texts("orders", "taken", 0, takenOrders)...)
	fatal(t, payer.EndTransaction(testContext(t), kgo.TryCommit))
	fatal(t, m.a.admin.CommitAllOffsets(testContext(t), "billing", kadm.Offsets{"orders": {0: {Topic: "orders", At: takenOrders / 2, LeaderEpoch: -1}}}))
	shop := producerFor(t, m.a.logins, asApplication)
	m.endWriting = m.repeat(func() { shop.ProduceSync(t.Context(), texts("orders", time.Now().Format(time.StampMilli), 0, 1)...) })
}

// repeat runs something ten times a second, until the returned function is called.
func (m *mirrorMakerSites) repeat(do func()) (end func()) {
	ctx, cancel := context.WithCancel(m.t.Context())
	var running sync.WaitGroup
	running.Go(func() {
		for backoff.Sleep(ctx, 100*time.Millisecond) {
			do()
		}
	})
	m.t.Cleanup(running.Wait)
	return func() {
		cancel()
		running.Wait()
	}
}

// endsOnB returns where the first partition of each topic ends. It lacks those that it cannot read.
func (m *mirrorMakerSites) endsOnB(topics ...string) map[string]int64 {
	ctx, cancel := context.WithTimeout(m.t.Context(), 5*time.Second)
	defer cancel()
	ends := map[string]int64{}
	listed, _ := m.b.admin.ListEndOffsets(ctx, topics...)
	for name, partitions := range listed {
		ends[name] = partitions[0].Offset
	}
	return ends
}

func (m *mirrorMakerSites) watchCopies() {
	var alone time.Duration
	last := time.Now()
	end := m.repeat(func() {
		ends := m.endsOnB()
		if max(ends["orders"], ends["prod.orders"]) < takenOrders {
			alone += time.Since(last)
		}
		last = time.Now()
	})
	m.timeAlone = func() time.Duration {
		end()
		m.note("no other Kafka than A has had the first orders for %v", alone.Round(100*time.Millisecond))
		return alone
	}
}

func (m *mirrorMakerSites) standbyCommand() string {
	return regexp.MustCompile(`hawser link create prod --protect .*`).FindString(m.typeAsPrinted(0, "hawser link import mm2.properties"))
}

// typeAsPrinted gives a command to a shell, because it can have quotes.
func (m *mirrorMakerSites) typeAsPrinted(code int, command string, parts ...string) string {
	m.t.Helper()
	m.note("$ %s", command)
	cmd := exec.CommandContext(testContext(m.t), "sh", "-c", `"$0"`+strings.TrimPrefix(command, "hawser"), binary)
	cmd.Dir, cmd.Env = m.dir, append(os.Environ(), "HAWSER_REST_URL="+m.h.HTTP)
	out, err := cmd.CombinedOutput()
	m.note("%s", out)
	if cmd.ProcessState.ExitCode() != code || slices.ContainsFunc(parts, func(part string) bool { return !saysText(string(out), part) }) {
		m.t.Fatalf("want the exit code %d and the texts %q, but the command ends with %v", code, parts, err)
	}
	return string(out)
}

// drill wants the application to work on B and then on A again, with all records and its group at the same offsets.
func (m *mirrorMakerSites) drill() {
	t := m.t
	m.endWriting()
	ordersOn := func(k *kafkaSite) (list []string) {
		for _, r := range visible(t, k.Bootstrap(), "orders", 0) {
			list = append(list, fmt.Sprint(r.Offset, " ", string(r.Value)))
		}
		offsets, err := k.admin.FetchOffsets(testContext(t), "billing")
		fatal(t, err)
		return append(list, fmt.Sprint("billing ", offsets["orders"][0].At))
	}
	for _, step := range []struct {
		command string
		to      *kafkaSite
	}{{"failover", m.b}, {"failback", m.a}} {
		before := ordersOn(m.otherThan(step.to))
		m.typeAsPrinted(0, "hawser link "+step.command+" prod --yes")
		sameText(t, strings.Join(before, "\n"), strings.Join(ordersOn(step.to), "\n"))
		produce(t, producerFor(t, step.to.logins, asApplication), texts("orders", step.command, 0, 10)...)
		m.awaitProtected(step.to)
	}
	topics, err := m.a.admin.ListTopics(testContext(t))
	fatal(t, err)
	if i := slices.IndexFunc(topics.Names(), func(name string) bool { return strings.HasPrefix(name, "prod.") }); i >= 0 {
		t.Errorf("the drill has copied MirrorMaker's topic %s to A", topics.Names()[i])
	}
}
