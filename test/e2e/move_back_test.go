//go:build e2e

package e2e

import (
	"context"
	"crypto/sha256"
	"fmt"
	"hash/crc32"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/hawserio/hawser/internal/shellword"
	"github.com/hawserio/hawser/internal/tier"
	"github.com/hawserio/hawser/rest/api"
)

// moveBulk is the large topic of the wave that returns.
const moveBulk = "sums-bulk"

// The wave of Streams moves, returns by a failback, and moves again. Meanwhile, that of billing stays on the target, and those of shop and web on
// the source. HAWSER_BACK_MB is the size of its large topic.
func TestMove_Back(t *testing.T) {
	tier.Nightly(t, "it takes minutes, and the twins have the same steps")
	t.Parallel()
	m := newMove(t, moveSize{topics: 11, start: 100_000, brokers: 1, hawsers: 1, pause: time.Second, flags: moveQuickly})
	m.startKafkas(KafkaOptions{})
	m.admitHawser()
	allowOn(t, m.new.root, kadm.NewACLs().Topics("*").Groups("*").TransactionalIDs("*"), "mover", kadm.OpDescribe)
	m.admitWayBack()
	m.admitTenant()
	m.admitApplications()
	m.createTopics()
	m.createFed("sums-rows", map[string]string{"cleanup.policy": "compact", "segment.ms": "10000"})
	CreateTopic(t, m.old.root, moveBulk, 1, 1, nil)
	m.size.topics++ // these two, without the late one
	megabytes, bulk := tier.Size("HAWSER_BACK_MB", 20, 1000), &bulkTopic{m: m, name: moveBulk}
	bulk.write(m.old, megabytes-megabytes/10)

	before := m.new.setup(t)
	archive, billing, dashboard := m.archive(), m.service("billing", moveOrders, moveInvoices), m.service("dashboard", moveClicks, "")
	sums, auditor, bills, rows := m.streams(), m.auditor(), m.producer("billing", false), m.producer("sums", false)
	others := []*moveApp{m.producer("web", false), m.producer("web", true), m.producer("shop", false)}
	producers, readers := append([]*moveApp{bills, rows}, others...), []*moveApp{archive, billing, dashboard, sums}
	startOn(m.old, slices.Concat(producers, readers, []*moveApp{auditor}))
	m.startHawser()
	m.awaitWork()
	original := m.old.setup(t)

	m.beginMove(refusesNothing)
	m.awaitCopy(m.size.topics)
	m.wave([]string{"billing"}, nil, archive, billing, bills)
	m.wave([]string{"sums"}, nil, sums, auditor, rows)
	bulk.write(m.new, megabytes/10)
	m.bringBack(sums, auditor, rows)
	bulk.expect(m.old)
	bulk.write(m.old, 1)
	m.expectLocked(m.new, m.topicsOf("web", "shop"))
	m.moveAgain(sums, auditor, rows)
	m.wave([]string{"web", "shop"}, nil, append(others, dashboard)...)

	source := m.finish(producers, readers)
	m.expectUnchanged(source, original)
	m.judgeSetup(source, before)
	m.judgeRecords(source)
	m.judgeResults()
	m.judgeAudit(auditor)
	bulk.expect(m.new)
}

// admitWayBack gives the user returner the permissions for a target.
func (m *realMove) admitWayBack() {
	m.old.grant(m.t, "returner", kadm.NewACLs().Topics("sums-", "hawser.probe."), kadm.OpAll)
	m.old.grant(m.t, "returner", kadm.NewACLs().Groups("sums"), kadm.OpRead)
	m.old.grant(m.t, "returner", kadm.NewACLs().Topics(moveNumbers), kadm.OpRead)
	allowOn(m.t, m.old.root, kadm.NewACLs().Topics("*").TransactionalIDs("*"), "returner", kadm.OpDescribe)
	allowOn(m.t, m.old.root, kadm.NewACLs().TransactionalIDs("*"), "reader", kadm.OpDescribe)
	allowOn(m.t, m.old.root, kadm.NewACLs().Clusters(), "returner", kadm.OpAlter, kadm.OpDescribe, kadm.OpDescribeConfigs)
	m.createUsers(m.old, "returner")
	m.accepted = append(m.accepted, "NO_CREDENTIALS:User:returner")
	m.expected = append(m.expected, "No record of these partitions could be compared") // Streams purges a topic, and the tables have few keys
}

// bringBack returns the wave of Streams, which must include the auditor. Its input has never left the source.
func (m *realMove) bringBack(apps ...*moveApp) {
	names, original := m.topicsOf("sums"), m.old.setup(m.t)
	topics, admin := strings.Join(names, " "), m.loginFile("returner", "")
	m.must("hawser link fence move " + topics + " --wait --admin-config " + admin)

	failback := "hawser mirror failback " + topics + " --link move --wait"
	m.must(failback + " --prepare --admin-config " + admin)
	m.expectLocked(m.old, names)
	m.awaitAudit(3)
	paused := time.Now()
	stopAll(apps)
	m.must(failback)
	m.expectLocked(m.new, names)
	m.expectReturned(names, original)
	startOn(m.old, apps)
	m.note("the wave starts on the source, after a pause of %v", time.Since(paused).Round(time.Second))
	m.awaitAudit(3)
	m.expectUnchanged(m.old.setup(m.t), original)
	m.follow("the other waves have no problem", m.keepsUp)
}

func (m *realMove) moveAgain(apps ...*moveApp) {
	m.wave([]string{"sums"}, nil, apps...)
	m.awaitAudit(3)
}

// awaitOffer returns when a link has all of some topics, and its status offers to continue their copies.
func (m *realMove) awaitOffer(link string, topics []string) {
	m.followLink(link, "the status offers to continue", func(s api.LinkStatus) bool {
		return len(missingIn(s.Migration.Incomplete, topics)) == 0 && strings.Contains(m.shown, "continues it")
	})
}

// installTool gives the operator a script of Kafka.
func (m *realMove) installTool(name, class string) {
	line := shellword.Command("exec", "java", append(javaArgs("256m", tool(m.t, "HAWSER_KAFKA_LIBS")), class)...)
	fatal(m.t, os.WriteFile(filepath.Join(m.shell.dir, "bin", name), []byte("#!/bin/sh\n"+line+` "$@"`), 0o755))
}

// expectReturned compares the results and the tables of a wave while nobody writes them.
func (m *realMove) expectReturned(topics []string, source moveSetup) {
	m.same("the returned totals", recordLines(m.old.records(m.t, moveTotals), true), recordLines(m.onTarget(moveTotals), true))
	for _, topic := range topics {
		if source.configs[topic]["cleanup.policy"] != "compact" {
			continue
		}
		if got, want := lastValues(m.old.records(m.t, topic)), lastValues(m.onTarget(topic)); !maps.Equal(got, want) {
			m.t.Errorf("the table %s has returned as %q, want %q", topic, got, want)
		}
	}
}

func (m *realMove) expectUnchanged(now, original moveSetup) {
	m.t.Helper()
	m.same("the ACLs of the source", now.acls, original.acls)
	if !reflect.DeepEqual(now.configs, original.configs) || now.quotas != original.quotas {
		m.t.Errorf("the source has %v, and had %v", now, original)
	}
}

// auditor stores its own offsets, and goes wherever Streams goes.
func (m *realMove) auditor() *moveApp { return m.ownOffsets("auditor", moveTotals) }

func (m *realMove) judgeAudit(auditor *moveApp) {
	m.awaitAudit(0)
	auditor.stop()
	m.same("the audit", recordLines(m.read["auditor"], true), recordLines(m.onTarget(moveTotals), true))
}

// awaitAudit waits for the totals of the present numbers, and of some more.
func (m *realMove) awaitAudit(more int) {
	totals := len(m.get(m.written, moveNumbers)) + more
	m.until("the auditor has the totals", func() error {
		if got := len(m.get(m.read, "auditor")); got < totals {
			return fmt.Errorf("it has %d of %d. Streams: %s", got, totals, m.sums.lastLines())
		}
		return nil
	})
}

const bulkPerMB = 100

// bulkTopic is the ledger of a topic whose records do not fit into memory.
type bulkTopic struct {
	m       *realMove
	name    string
	records int64
	sum     uint32 // of all values
}

func (b *bulkTopic) write(k moveKafka, megabytes int) {
	client, random := b.m.client(k.logins, "sums"), rand.NewChaCha8(sha256.Sum256(fmt.Append(nil, b.records)))
	defer client.Close()
	for range megabytes {
		records := make([]*kgo.Record, bulkPerMB)
		for i := range records {
			records[i] = &kgo.Record{Topic: b.name, Value: make([]byte, 1e6/bulkPerMB)}
			_, _ = random.Read(records[i].Value) // it never fails
			b.records, b.sum = b.records+1, crc32.Update(b.sum, crc32.IEEETable, records[i].Value)
		}
		fatal(b.m.t, client.ProduceSync(b.m.t.Context(), records...).FirstErr())
	}
}

func (b *bulkTopic) expect(k moveKafka) {
	t, client := b.m.t, b.m.client(k.logins, "sums", kgo.ConsumeTopics(b.name))
	defer client.Close()
	if start, end := Ends(t, k.root, b.name, 0); start != 0 || end != b.records {
		t.Fatalf("%s has the offsets from %d to %d, want %d records", b.name, start, end, b.records)
	}
	ctx, cancel := context.WithTimeout(testContext(t), b.m.patience())
	defer cancel()
	var sum uint32
	for next := int64(0); next < b.records; {
		fetches := client.PollFetches(ctx)
		fatal(t, fetches.Err())
		for _, r := range fetches.Records() {
			sum, next = crc32.Update(sum, crc32.IEEETable, r.Value), r.Offset+1
		}
	}
	if sum != b.sum {
		t.Errorf("%s has the checksum %x, want %x", b.name, sum, b.sum)
	}
	b.m.note("%s has its %d MB", b.name, b.records/bulkPerMB)
}
