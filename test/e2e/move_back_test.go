//go:build e2e

package e2e

import (
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/hawserio/hawser/internal/tier"
	"github.com/hawserio/hawser/rest/api"
)

// moveBulk is the large topic of the wave that returns.
const moveBulk = "sums-bulk"

// The wave of Streams moves, returns by docs/move-back.md, and moves again. Meanwhile, that of billing stays on the target, and those of shop and web on
// the source. HAWSER_BACK_MB is the size of its large topic.
func TestMove_Back(t *testing.T) {
	tier.Nightly(t, "it takes minutes, and the twins have the same steps")
	t.Parallel()
	m := &realMove{t: t, began: time.Now(), shell: newShell(t), size: moveSize{topics: 11, start: 1000, brokers: 1, hawsers: 1, pause: time.Second,
		flags: " --config promote.quiet.ms=3000,consumer.offset.sync.ms=1000,auto.create.mirror.topics.interval.ms=1000"}}
	m.written, m.read = map[string][]*kgo.Record{}, map[string][]*kgo.Record{}
	m.startKafkas()
	m.admitHawser()
	m.admitWayBack()
	m.admitApplications()
	m.createTopics()
	m.createFed("sums-rows", map[string]string{"cleanup.policy": "compact", "segment.ms": "10000"})
	CreateTopic(t, m.old.root, moveBulk, 1, 1, nil)
	m.size.topics += 2
	megabytes := tier.Size("HAWSER_BACK_MB", 20, 1000)
	sum := m.writeBulk(m.old, megabytes-megabytes/10, 0)

	before := m.new.setup(t)
	billing := []*moveApp{m.archive(), m.service("billing", moveOrders, moveInvoices), m.producer("billing", false)}
	sums := []*moveApp{m.streams(), m.auditor(), m.producer("sums", false)}
	others := []*moveApp{m.service("dashboard", moveClicks, ""), m.producer("web", false), m.producer("web", true), m.producer("shop", false)}
	startOn(m.old, slices.Concat(billing, sums, others))
	m.startHawser()
	m.awaitWork()
	source := m.old.setup(t)

	m.createLink()
	m.wave([]string{"billing"}, nil, billing...)
	m.wave([]string{"sums"}, nil, sums...)
	sum = m.writeBulk(m.new, megabytes/10, sum)
	m.bringBack(sums)
	m.expectBulk(m.old, megabytes, sum)
	m.wave([]string{"sums"}, nil, sums...)
	m.wave([]string{"web", "shop"}, nil, others...)
	m.follow("the link can be deleted", func(s api.LinkStatus) bool { return s.NextCommand == "hawser link delete move" })
	m.must("hawser link delete move")

	stopAll(slices.Concat(billing[2:], sums[2:], others[1:]))
	m.awaitResults()
	m.awaitAudit(len(m.get(m.written, moveNumbers)))
	stopAll(slices.Concat(billing[:2], sums[:2], others[:1]))
	after := m.old.setup(t)
	slices.Sort(after.acls)
	slices.Sort(source.acls)
	if !reflect.DeepEqual(after, source) {
		t.Errorf("the source ends with %v, and began with %v", after, source)
	}
	// The target has a tenant, so it gets no ACL of the cluster.
	source.acls = slices.DeleteFunc(source.acls, func(acl string) bool { return strings.Contains(acl, "returner") && strings.Contains(acl, "CLUSTER") })
	m.judgeSetup(source, before)
	m.judgeRecords(source)
	m.judgeResults()
	m.same("the audit", recordLines(m.read["auditor"], true), recordLines(m.onTarget(moveTotals), true))
	m.expectBulk(m.new, megabytes, sum)
}

func startOn(k moveKafka, apps []*moveApp) {
	for _, app := range apps {
		app.stop = app.start(k.logins)
	}
}

func stopAll(apps []*moveApp) {
	for _, app := range apps {
		app.stop()
	}
}

// admitWayBack gives the user returner the permissions for a target, and mover those for a source.
func (m *realMove) admitWayBack() {
	m.old.grant(m.t, "returner", kadm.NewACLs().Topics("sums-", "hawser.probe."), kadm.OpAll)
	m.old.grant(m.t, "returner", kadm.NewACLs().Groups("sums"), kadm.OpRead)
	allowOn(m.t, m.old.root, kadm.NewACLs().Clusters(), "returner", kadm.OpAlter, kadm.OpDescribe, kadm.OpDescribeConfigs)
	allowOn(m.t, m.new.root, kadm.NewACLs().Groups("*"), "mover", kadm.OpDescribe)
	m.createUsers(m.old, "returner", "mover") // the check of each link wants all users on its target
	m.createUsers(m.new, "returner")
}

// bringBack ends when the wave runs on the source, and is being copied again.
func (m *realMove) bringBack(apps []*moveApp) {
	names := slices.DeleteFunc(topicNames(m.t, m.old.root), func(topic string) bool { return userOf(topic) != "sums" })
	topics, admin := strings.Join(names, " "), m.loginFile("returner", "")
	shows := func(link, text string) {
		m.until("the status says "+text, func() error {
			if out, _ := m.command("hawser link status " + link).CombinedOutput(); !strings.Contains(string(out), text) {
				return fmt.Errorf("%s", out)
			}
			return nil
		})
	}
	m.must("hawser link fence move " + topics + " --wait --admin-config " + admin)
	m.must("hawser link update move --auto-mirror '*,!sums-*'")
	m.must("hawser topic delete --force " + topics)
	m.must(fmt.Sprintf("hawser link create back --source-bootstrap-server %s --config %s --target-bootstrap-server %s --target-config %s --auto-mirror 'sums-*' "+
		"--config acl.sync.enable=false,quota.sync.enable=false,check.acknowledged=ACLS_NOT_SYNCED --yes%s", m.new.logins, m.loginFile("mover", ""),
		m.old.logins, admin, m.size.flags))
	shows("back", "continues it")
	m.must("hawser link unfence move " + topics + " --wait")
	m.must("hawser push create " + topics + " --link back-target --wait")
	m.awaitWork()
	stopAll(apps)
	shows("back", "offsets have arrived: sums")
	m.must("hawser mirror promote " + topics + " --link back --wait")
	m.returnOffsets("sums", moveNumbers)
	m.stopped = slices.DeleteFunc(m.stopped, func(user string) bool { return user == "sums" })
	startOn(m.old, apps)
	m.awaitAudit(len(m.get(m.written, moveNumbers)) + 3)
	_, _ = m.try("hawser link status back") // for the log
	m.must("hawser link delete back")
	m.must("hawser topic delete --force " + topics)
	m.must("hawser link update move --auto-mirror '*'")
	shows("move", "continues it")
	m.must("hawser push create " + topics + " --link move-target --wait")
}

// returnOffsets is the guide's step for an input that has never left the source.
func (m *realMove) returnOffsets(group, topic string) {
	found, err := m.new.admin.FetchOffsets(testContext(m.t), group)
	fatal(m.t, err)
	var offsets kadm.Offsets
	for p, o := range found[topic] {
		offsets.AddOffset(topic, p, o.At, -1)
	}
	fatal(m.t, m.old.admin.CommitAllOffsets(testContext(m.t), group, offsets))
}

// auditor stores its own offsets, and goes wherever Streams goes.
func (m *realMove) auditor() *moveApp { return m.ownOffsets("auditor", moveTotals) }

func (m *realMove) awaitAudit(totals int) {
	m.until("the auditor has the totals", func() error {
		if got := len(m.get(m.read, "auditor")); got < totals {
			return fmt.Errorf("it has %d of %d. Streams: %s", got, totals, m.sums.lastLines())
		}
		return nil
	})
}

const bulkPerMB = 100

// writeBulk continues the checksum of all values.
func (m *realMove) writeBulk(k moveKafka, megabytes int, sum uint32) uint32 {
	client, random := m.client(k.logins, "sums"), rand.NewChaCha8([32]byte{byte(megabytes)})
	defer client.Close()
	for range megabytes {
		records := make([]*kgo.Record, bulkPerMB)
		for i := range records {
			records[i] = &kgo.Record{Topic: moveBulk, Value: make([]byte, 1e6/bulkPerMB)}
			_, _ = random.Read(records[i].Value) // it never fails
			sum = crc32.Update(sum, crc32.IEEETable, records[i].Value)
		}
		fatal(m.t, client.ProduceSync(m.t.Context(), records...).FirstErr())
	}
	return sum
}

func (m *realMove) expectBulk(k moveKafka, megabytes int, want uint32) {
	client := m.client(k.logins, "sums", kgo.ConsumeTopics(moveBulk))
	defer client.Close()
	var sum uint32
	var records, end int64
	for end < int64(megabytes*bulkPerMB) {
		fetches := client.PollFetches(testContext(m.t))
		fatal(m.t, fetches.Err())
		for _, r := range fetches.Records() {
			sum, records, end = crc32.Update(sum, crc32.IEEETable, r.Value), records+1, r.Offset+1
		}
	}
	if sum != want || records != end {
		m.t.Errorf("%s has %d records up to offset %d, with the checksum %x instead of %x", moveBulk, records, end, sum, want)
	}
}
