//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/hawserio/hawser/internal/eventually"
	"github.com/hawserio/hawser/internal/ports"
	"github.com/hawserio/hawser/internal/tier"
)

// burst is more than the gap that the rate of a quiet partition would give.
const burst = 3000

// frameworks has three applications. Flink copies in to out, Spark reads clicks and quiet, and Connect sends the changes of a table to rows.
type frameworks struct {
	t    *testing.T
	k    *Kafka
	h    *Hawser
	live string // the address of the live cluster

	flink, spark, connect *watched
	sinkUID, worker       string

	sent          map[string][]string // values by topic
	output        []*kgo.Record       // of Flink, as a reader gets it that follows hawser back to Kafka
	checkpoint    int64               // how far Spark had read clicks on Kafka when that was lost
	again         []string            // the values that Spark then gets a second time
	table         map[string]string
	changes, file string // the log of the table
}

// The operator does only what hawser prints. The results must match the table in the docs, which HAWSER_UPDATE=1 writes.
func TestClients_FlinkSparkAndConnect(t *testing.T) {
	tier.Nightly(t, "it starts Flink, Spark and Connect")
	t.Parallel()
	f := &frameworks{t: t, k: NewKafka(t, KafkaOptions{Brokers: 1}), h: StartHawser(t), sinkUID: "first", worker: "http://" + ports.Address(t),
		sent: map[string][]string{}, table: map[string]string{}, file: filepath.Join(t.TempDir(), "changes")}
	f.protect()
	f.drill()
	f.loseKafka()
	f.repairAndReturn()
	f.compare()
}

func (f *frameworks) protect() {
	for _, topic := range []string{"in", "out", "clicks", "quiet", "rows"} {
		CreateTopic(f.t, Client(f.t, f.k.Bootstrap()), topic, 1, 1, nil)
	}
	f.flink = startFramework(f.t, "HAWSER_FLINK_LIBS", "testdata/FlinkCopy.java")
	f.spark = startFramework(f.t, "HAWSER_SPARK_LIBS", "testdata/SparkCollect.java")
	f.change("created", 100)
	f.start(f.k.Bootstrap())
	f.connect.putConnector(f.worker+"/connectors/rows/config", fmt.Sprintf(`{"connector.class": "Changes", "topic": "rows", "file": %q}`, f.file))
	f.send("quiet", "early", 5)
	f.work("before", 20, 10)
	f.h.says(0, "link create prod --protect --source-bootstrap-server "+f.live)
	f.awaitProtection()
}

func (f *frameworks) awaitProtection() {
	f.h.waitSays("link status prod", "PROTECTED. The source is live. This cluster mirrors")
}

func (f *frameworks) drill() {
	f.stop("savepoint")
	f.h.says(0, "link failover prod --yes", "no record is lost")
	f.start(f.h.Kafka)
	f.work("drill", 20, 10)
	f.stop("savepoint")
	f.h.says(1, "link failback prod --yes", "of this cluster: enrich.", "add --new-sink-uids", "Run 'hawser link repair prod' first")
	f.h.says(0, "link repair prod --yes") // without a fence, the commit of the savepoint was not proven
	f.h.says(0, "link repair prod --yes --deliver-all .*")
	f.h.says(0, "link failback prod --yes --new-sink-uids")
	f.sinkUID = "second"
	f.start(f.k.Bootstrap())
	f.work("returned", 20, 10)
	f.flink.do("savepoint")
}

// loseKafka leaves Flink with mirrored input whose output is lost, with input and output that are both lost, and with lost input that it has not read.
func (f *frameworks) loseKafka() {
	f.send("in", "mirrored", 10)
	f.awaitProtection()
	for _, topic := range []string{"in", "out", "clicks", "rows"} {
		f.await(topic+" is mirrored", func() bool { return len(visible(f.t, f.h.Kafka, topic, 0)) == len(visible(f.t, f.live, topic, 0)) })
	}
	f.h.Stop()
	f.startFlink()
	f.work("lost", burst, 30)
	f.flink.do("checkpoint")
	f.await("Flink has committed", func() bool { return len(visible(f.t, f.live, "out", 0)) == len(f.sent["in"]) })
	f.await("Flink has committed its offsets", f.groupIsAtEnd)
	f.stop("cancel")
	clicks := visible(f.t, f.live, "clicks", 0)
	f.checkpoint = clicks[len(clicks)-1].Offset + 1
	f.send("in", "unread", 10)
	f.send("clicks", "unread", 10)
	f.k.KillAll()

	f.h.Start()
	f.h.waitSays("link status prod", "Next: hawser link failover prod")
	f.h.says(0, "link failover prod --yes")
	f.start(f.h.Kafka)
	f.work("outage", burst, 20)
	f.flink.do("checkpoint")
	f.h.waitSays("link status prod", "has lost the last transaction of enrich-0-")
}

func (f *frameworks) groupIsAtEnd() bool {
	client := Client(f.t, f.live)
	defer client.Close()
	offsets, err := kadm.NewClient(client).FetchOffsets(testContext(f.t), "enrich")
	_, end := Ends(f.t, client, "in", 0)
	return err == nil && offsets["in"][0].At == end
}

func (f *frameworks) repairAndReturn() {
	f.k.Start(f.t, 1)
	f.h.waitSays("link status prod", "Next: hawser link repair prod")
	f.noteReadAlready()
	f.h.says(0, "link repair prod --yes", "Hold back")
	f.h.says(0, "link repair prod --yes --deliver-all clicks|out --discard rows|connect-.*") // those keys have newer values
	f.work("repaired", 20, 5)
	f.h.says(1, "link failback prod --yes", "Stop the input of each job, wait for a checkpoint")
	f.flink.do("checkpoint")
	f.await("Flink has committed", func() bool { return slices.Contains(valuesOf(visible(f.t, f.live, "out", 0)), "repaired-0") })
	f.stop("savepoint")
	f.output = visible(f.t, f.live, "out", 0)
	f.h.says(0, "link failback prod --yes")
	f.start(f.k.Bootstrap())
	f.send("quiet", "late", 5)
	f.work("after", 20, 2)
	f.stop("savepoint")
	last := f.output[len(f.output)-1].Offset
	f.output = append(f.output, slices.DeleteFunc(visible(f.t, f.live, "out", 0), func(r *kgo.Record) bool { return r.Offset <= last })...)
}

// noteReadAlready lists the unmirrored records that Spark's checkpoint covers. Spark has no group, so it gets them again if the operator delivers
// all. The repair skips those that Flink's group has read.
func (f *frameworks) noteReadAlready() {
	mirrored := valuesOf(visible(f.t, f.live, "clicks", 0))
	f.again = valuesOf(slices.DeleteFunc(visible(f.t, f.k.Bootstrap(), "clicks", 0), func(r *kgo.Record) bool {
		return slices.Contains(mirrored, string(r.Value)) || r.Offset >= f.checkpoint
	}))
}

// start moves the applications to a cluster, before any producer.
func (f *frameworks) start(address string) {
	f.live = address
	f.connect = startWorker(f.t, "bootstrap.servers="+address+"\nlisteners="+f.worker+`
config.storage.replication.factor=1
offset.storage.replication.factor=1
status.storage.replication.factor=1
offset.flush.interval.ms=1000
`)
	f.startFlink()
	f.spark.do("read " + address)
}

func (f *frameworks) startFlink() { f.flink.do("run " + f.live + " " + f.sinkUID) }

func (f *frameworks) stop(flink string) {
	f.flink.do(flink)
	f.connect.stop()
}

func (f *frameworks) send(topic, word string, n int) {
	records := texts(topic, word, 0, n)
	client := producerFor(f.t, f.live)
	defer client.Close()
	produce(f.t, client, records...)
	f.sent[topic] = append(f.sent[topic], valuesOf(records)...)
}

// change gives the first rows a new value. The connector must not read half a line.
func (f *frameworks) change(value string, rows int) {
	for n := range rows {
		f.table[fmt.Sprint(n)] = value
		f.changes += fmt.Sprintf("%d=%s\n", n, value)
	}
	fatal(f.t, os.WriteFile(f.file+".new", []byte(f.changes), 0o644))
	fatal(f.t, os.Rename(f.file+".new", f.file))
}

// work gives each application input, and waits for its output. That of Flink stays uncommitted.
func (f *frameworks) work(word string, clicks, rows int) {
	f.send("in", word, 10)
	f.send("clicks", word, clicks)
	f.change(word, rows)
	f.spark.do("read " + f.live)
	f.await("all rows are right", func() bool { return maps.Equal(f.table, lastValues(visible(f.t, f.live, "rows", 0))) })
	consumer := Client(f.t, f.live, kgo.ConsumeTopics("out"))
	defer consumer.Close()
	ctx, cancel := context.WithTimeout(testContext(f.t), frameworkPatience)
	defer cancel()
	for !slices.Contains(valuesOf(consumer.PollFetches(ctx).Records()), word+"-9") {
		if ctx.Err() != nil {
			f.t.Fatalf("Flink does not copy the records %q: %s", word, f.flink.lastLines())
		}
	}
}

func (f *frameworks) await(what string, done func() bool) {
	f.t.Helper()
	eventually.Within(f.t, frameworkPatience, what, func() (bool, string) { return done(), f.flink.lastLines() + f.connect.lastLines() })
}

// tally wants each sent value once, those in again once more, and no others.
func (f *frameworks) tally(sent, again, got []string) string {
	surplus := map[string]int{}
	for _, value := range got {
		surplus[strings.TrimPrefix(value, "value ")]++
	}
	for _, value := range slices.Concat(sent, again) {
		surplus[value]--
	}
	for value, n := range surplus {
		if n != 0 {
			f.t.Fatalf("the output has %+d copies of %s", n, value)
		}
	}
	if len(again) == 0 {
		return fmt.Sprintf("all %d records | none", len(sent))
	}
	return fmt.Sprintf("all %d records | the %d unmirrored ones that it had read on Kafka", len(sent), len(again))
}

func (f *frameworks) compare() {
	const begins = "<!-- made by TestClients_FlinkSparkAndConnect -->\n"
	table := "| Application | Final output | Twice, as the repair's plan says |\n|---|---|---|\n" +
		"| Flink 1.20.2, source and exactly-once sink | " + f.tally(f.sent["in"], nil, valuesOf(f.output)) + " |\n" +
		"| Spark 4.3.0, Structured Streaming | " + f.tally(slices.Concat(f.sent["clicks"], f.sent["quiet"]), f.again, f.spark.said("value ")) + " |\n" +
		fmt.Sprintf("| Kafka Connect %s, source of keyed changes | all %d rows have their last value | none |\n", kafkaVersion(f.t), len(f.table))
	page, err := os.ReadFile(clientsPage)
	fatal(f.t, err)
	before, rest, _ := strings.Cut(string(page), begins)
	old, after, found := strings.Cut(rest, runningEnds)
	if found && os.Getenv("HAWSER_UPDATE") != "" {
		fatal(f.t, os.WriteFile(clientsPage, []byte(before+begins+table+runningEnds+after), 0o644))
	} else if old != table {
		f.t.Errorf("%s lacks this table, which HAWSER_UPDATE=1 writes:\n%s", clientsPage, table)
	}
}
