//go:build e2e

package e2e

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/hawserio/hawser/internal/eventually"
)

func wantValues(t *testing.T, bootstrap, topic, want string) {
	t.Helper()
	if got := strings.Join(valuesOf(visible(t, bootstrap, topic, 0)), " "); got != want {
		t.Errorf("%s has %s\nwant %s", topic, got, want)
	}
}

// The source has plain, committed and aborted records after the failover, and commits a transaction that the failover has aborted.
func TestReplay_BeforeAndAfterAFailback(t *testing.T) {
	t.Parallel()
	w := newPairTo(t, SharedKafka(t), map[string]string{"failover.offset.gap": "50"})
	kafka, name := w.k.Bootstrap(), fmt.Sprint("replay", time.Now().UnixNano()%1e6)
	torn, gap, quiet, table := name+"-torn", name+"-gap", name+"-quiet", name+"-table"
	all := strings.Join([]string{torn, gap, quiet, table}, " ")
	for _, topic := range []string{torn, gap, quiet} {
		CreateTopic(t, w.source, topic, 1, 1, nil)
		produce(t, w.source, texts(topic, "mirrored", 0, 1)...)
	}
	CreateTopic(t, w.source, table, 1, 1, map[string]string{"cleanup.policy": "compact"})
	open := producerFor(t, kafka, kgo.TransactionalID(name), kgo.TransactionTimeout(10*time.Minute))
	transact(t, open, nil, texts(torn, "head", 0, 1)...)
	produce(t, w.source, texts(torn, "between", 0, 1)...)
	w.h.says(0, "mirror create --link east --wait "+all, "Created 4 of 4 mirror topics", "4 mirror topics have caught up")
	waitEnd(t, w.mirror, torn, 3)
	w.h.says(1, "mirror create --link east "+gap+" "+name+"-none", "2 of 2 topics failed")
	w.h.says(0, "mirror verify "+gap+" "+quiet, "2 mirror topics: 2 IDENTICAL")
	w.h.says(1, "mirror replay "+gap, "has not failed over")
	w.h.says(0, "mirror failover --wait "+all, "4 of 4 topics have accepted the failover")
	w.h.says(0, "mirror replay --link east", "Replayed 0 records")

	fatal(t, open.ProduceSync(testContext(t), texts(torn, "tail", 0, 1)...).FirstErr())
	fatal(t, open.EndTransaction(testContext(t), kgo.TryCommit))
	transact(t, open, new(kgo.TryAbort), texts(torn, "aborted", 0, 1)...)
	waitStable(t, w.source, torn)
	first := &kgo.Record{Topic: gap, Key: []byte("k"), Value: []byte("first"), Headers: []kgo.RecordHeader{{Key: "h", Value: []byte("v")}}}
	produce(t, w.source, first, &kgo.Record{Topic: table, Key: []byte("k"), Value: []byte("old")})
	for _, topic := range []string{torn, gap} {
		produce(t, w.mirror, texts(topic, "live", 0, 1)...)
	}
	produce(t, w.mirror, &kgo.Record{Topic: table, Key: []byte("k"), Value: []byte("new")})
	w.h.waitSays("link check east", "RECORDS_STRANDED")
	commit(t, w.source, name, gap, 2)
	w.h.says(0, "mirror replay --link east --dry-run", "Would replay 0 records", "head-0", "tail-0", "a group has read them", "their keys have newer records")
	w.h.says(0, "mirror replay --link east", "Replayed 0 records", "run 'hawser link repair east'")
	wantValues(t, w.h.Kafka, gap, "mirrored-0 live-0")
	w.h.says(0, "link repair east --yes --deliver-all "+torn+"|"+gap, "Wrote 3 records")
	w.restart()
	w.h.waitSays("mirror replay --link east", "Replayed 0 records")
	wantValues(t, w.h.Kafka, torn, "mirrored-0 between-0 live-0 head-0 tail-0")
	if got := visible(t, w.h.Kafka, gap, 0)[2]; string(got.Key) != "k" || string(got.Headers[0].Value) != "v" || got.Timestamp.UnixMilli() != first.Timestamp.UnixMilli() {
		t.Errorf("the replayed record is %+v", got)
	}
	wantValues(t, w.h.Kafka, table, "new")
	w.h.says(0, "mirror replay "+table, "An earlier command has held records back")
	w.h.says(0, "link repair east --yes --discard "+table)
	eventually.Within(t, time.Minute, "no record is stranded", func() (bool, string) {
		out, _ := w.h.CLI("link", "check", "east")
		n, known := w.h.Metric("hawser_mirror_stranded_records", `topic="`+gap+`"`)
		return known && n == 0 && !strings.Contains(out, "RECORDS_STRANDED"), out
	})

	// Only these are replayed after the failback. The source keeps those of two topics, so a second copy needs a choice.
	for _, topic := range []string{torn, gap, quiet} {
		produce(t, w.source, texts(topic, "late", 0, 1)...)
	}
	w.h.says(0, "mirror failback --no-lock --wait "+gap+" "+quiet)
	_, err := kadm.NewClient(w.source).AlterTopicConfigs(testContext(t), []kadm.AlterConfig{{Name: "message.timestamp.type", Value: new("LogAppendTime")}}, gap)
	fatal(t, err) // a new timestamp is no failure of a replay
	out := w.h.says(0, "mirror failback --no-lock --wait --recreate --force "+torn)
	quarantine := regexp.MustCompile(`hawser\.cut\.\S+Z`).FindString(out)
	w.h.says(0, "mirror replay --dry-run "+quarantine, "late-0")
	w.h.says(0, "mirror replay --link east", "Replayed 0 records", "holds back")
	w.h.says(0, "link repair east --yes --deliver-all "+torn+"|"+gap, "Wrote 2 records")
	w.h.says(0, "mirror replay "+quarantine+" "+gap+" "+torn, "Replayed 0 records")
	wantValues(t, kafka, gap, "mirrored-0 first late-0 live-0 first late-0")
	wantValues(t, kafka, quiet, "mirrored-0 late-0")
	wantValues(t, kafka, torn, "mirrored-0 between-0 live-0 head-0 tail-0 late-0")
}

// Hawser is killed during a replay of many batches, and two commands run at once afterwards.
func TestReplay_IsOnceThroughACrash(t *testing.T) {
	t.Parallel()
	a, h := StartHawser(t), StartHawser(t)
	source := Client(t, a.Kafka)
	CreateTopic(t, source, "orders", 1, 1, map[string]string{"max.message.bytes": "2000"})
	h.CreateLink("east", a.Kafka, nil)
	h.says(0, "mirror create orders --link east --wait")
	h.says(0, "mirror failover orders --wait")
	var records []*kgo.Record
	for i := range 60 {
		records = append(records, &kgo.Record{Topic: "orders", Value: fmt.Appendf(nil, "%0900d", i)})
	}
	produce(t, Client(t, a.Kafka, kgo.ProducerBatchMaxBytes(1500)), records...)
	h.says(0, "mirror replay orders", "holds back 60 records")
	held := regexp.MustCompile(`hawser\.cut\.\S+Z`).FindString(h.says(0, "topic list"))
	reader, ended := Client(t, h.Kafka, kgo.ConsumeTopics("orders")), make(chan struct{}, 2)
	replay := func() {
		out, _ := h.CLI("mirror", "replay", held)
		t.Log(out)
		ended <- struct{}{}
	}
	go replay()
	fatal(t, reader.PollFetches(testContext(t)).Err0())
	h.Kill()
	<-ended
	h.Start()
	go replay()
	replay()
	<-ended
	<-ended
	h.waitSays("mirror replay "+held, "Replayed 0 records")
	if got := valuesOf(visible(t, h.Kafka, "orders", 0)); !slices.Equal(got, valuesOf(records)) {
		t.Errorf("the topic has %d records, want each of %d once and in order", len(got), len(records))
	}
}

// A recovery has removed two records, and the source has one more. Only their names bring them back.
func TestReplay_LeavesARecoveryAloneUnlessItIsNamed(t *testing.T) {
	t.Parallel()
	a, h := StartHawser(t), StartHawser(t)
	source := Client(t, a.Kafka)
	CreateTopic(t, source, "orders", 1, 1, nil)
	produce(t, source, texts("orders", "good", 0, 1)...)
	produce(t, source, texts("orders", "removed", 0, 2)...)
	h.CreateLink("east", a.Kafka, nil)
	h.says(0, "mirror create orders --link east --wait")
	quarantine := regexp.MustCompile(`hawser\.cut\.\S+Z`).FindString(h.says(0, "mirror failover orders --wait --at-offset 0=1"))
	produce(t, source, texts("orders", "later", 0, 1)...)
	h.says(0, "mirror replay --link east", "Replayed 0 records")
	h.says(0, "mirror replay orders", "Replayed 1 record ")
	h.says(0, "mirror replay "+quarantine, "Replayed 2 records")
	h.says(0, "link delete east --force")
	h.says(0, "mirror replay "+quarantine, "Replayed 0 records")
	wantValues(t, h.Kafka, "orders", "good-0 later-0 removed-0 removed-1")
}
