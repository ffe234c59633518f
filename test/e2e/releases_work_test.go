//go:build e2e

package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/hawserio/hawser/internal/eventually"
)

// recordedWork is something that a release begins, and that this version finishes.
type recordedWork struct {
	since         int      // the first release that records it. For new work, that is the next release, so that the archives stay
	others        []string // the clusters that it adds
	begin, finish func(*recording)
}

// recordedWorks begin in this order, and finish in the reverse one. The outage is last, because its failback takes each topic that is
// created during it.
var recordedWorks = []recordedWork{
	{1, nil, (*recording).beginOwnTopics, (*recording).finishOwnTopics},
	{1, []string{"east"}, (*recording).beginMirrors, (*recording).finishMirrors},
	{3, nil, (*recording).beginPush, (*recording).finishPush},
	{5, []string{"prod"}, (*recording).beginDamage, (*recording).finishDamage},
	{8, []string{"old", "new"}, (*recording).beginMove, (*recording).finishMove},
	{8, nil, (*recording).beginPendingCommit, (*recording).finishPendingCommit},
	{3, []string{"dr"}, (*recording).beginOutage, (*recording).finishOutage},
}

const (
	// leftOpen is a topic with an open transaction, and the ID of that transaction.
	leftOpen = "left-open"
	// decade is the longest time in ms for which a link keeps deleted data.
	decade = "315360000000"

	quickSync = " --config promote.quiet.ms=300,consumer.offset.sync.ms=1000"
)

// clients returns a client of another cluster, and one of the broker.
func (r *recording) clients(other string) (there, here *kgo.Client) {
	return producerFor(r.t, r.others[other].Kafka), producerFor(r.t, r.h.Kafka)
}

// createWith creates topics with a number of records each.
func (r *recording) createWith(client *kgo.Client, records int, topics ...string) {
	CreateTopics(r.t, client, topics...)
	for _, topic := range topics {
		produce(r.t, client, texts(topic, "old", 0, records)...)
	}
}

// awaitValues waits until a reader of committed records gets these values from a topic.
func (r *recording) awaitValues(h *Hawser, topic, want string) {
	r.t.Helper()
	eventually.Within(r.t, pushPatience, topic+" has "+want, func() (bool, string) {
		have := strings.Trim(fmt.Sprint(valuesOf(visible(r.t, h.Kafka, topic, 0))), "[]")
		return have == want, have
	})
}

func (r *recording) awaitACLs(client *kgo.Client, topic, want string) {
	r.t.Helper()
	eventually.Within(r.t, pushPatience, topic+" has the ACLs "+want, func() (bool, string) {
		have := strings.Join(topicACLs(r.t, client, topic), ", ")
		return have == want, have
	})
}

// beginOwnTopics stores what a broker has without a link: topics of each kind, offsets, a user, an ACL and a quota.
func (r *recording) beginOwnTopics() {
	t, here := r.t, producerFor(r.t, r.h.Kafka)
	admin := kadm.NewClient(here)
	CreateTopic(t, here, "plain", 2, 1, map[string]string{"segment.ms": "123456789"})
	codecs := []kgo.CompressionCodec{kgo.NoCompression(), kgo.GzipCompression(), kgo.SnappyCompression(), kgo.Lz4Compression(), kgo.ZstdCompression()}
	for i, codec := range codecs {
		produce(t, producerFor(t, r.h.Kafka, kgo.ProducerBatchCompression(codec)), &kgo.Record{Topic: "plain", Partition: int32(i % 2),
			Key: fmt.Append(nil, i), Value: []byte(strings.Repeat("value ", 50)), Headers: []kgo.RecordHeader{{Key: "trace", Value: []byte("7")}}})
	}
	commit(t, here, "local", "plain", 2)

	CreateTopic(t, here, "table", 1, 1, map[string]string{"cleanup.policy": "compact", "segment.ms": "100", "min.cleanable.dirty.ratio": "0",
		"delete.retention.ms": "9223372036854"})
	produce(t, here, keyed("table", "first", "a", "b", "c")...)
	produce(t, here, append(keyed("table", "second", "b"), &kgo.Record{Topic: "table", Key: []byte("c")})...)
	eventually.Within(t, pushPatience, "the table is compacted", func() (bool, string) {
		time.Sleep(time.Second)
		produce(t, here, keyed("table", "closes the segment", fmt.Sprint(time.Now().UnixMilli()))...)
		records := visible(t, r.h.Kafka, "table", 0)
		return records[1].Offset == 3, seen(records)
	})

	CreateTopics(t, here, "payments", leftOpen)
	transaction(t, r.h.Kafka, "teller", "payments", "paid", kgo.TryCommit)
	transaction(t, r.h.Kafka, "teller", "payments", "unpaid", kgo.TryAbort)
	openAt(t, r.h.Kafka, leftOpen, leftOpen)

	scramUser(t, admin, "carol", "carol-secret")
	allowOn(t, here, kadm.NewACLs().Topics("plain"), "carol", kadm.OpWrite)
	quotas, err := admin.AlterClientQuotas(testContext(t), []kadm.AlterClientQuotaEntry{{
		Entity: kadm.ClientQuotaEntity{{Type: "user", Name: new("carol")}}, Ops: []kadm.AlterClientQuotaOp{{Key: "producer_byte_rate", Value: 123456}},
	}})
	fatal(t, err)
	fatal(t, quotas[0].Err)
}

func (r *recording) finishOwnTopics() {
	t := r.t
	carol := producerFor(t, r.secured, kgo.SASL(scram.Auth{User: "carol", Pass: "carol-secret"}.AsSha512Mechanism()))
	next := &kgo.Record{Topic: "plain"}
	produce(t, carol, next)
	sameText(t, "3", fmt.Sprint(next.Offset))
	transaction(t, r.h.Kafka, "teller", "payments", "new", kgo.TryCommit)
	r.awaitValues(r.h, "payments", "paid-0 new-0")
	transaction(t, r.h.Kafka, leftOpen, leftOpen, "new", kgo.TryCommit) // aborts the open transaction, unless it has timed out
	r.awaitValues(r.h, leftOpen, "new-0")
}

// beginMirrors creates a link with a stored password, and a mirror topic in each state. From 0.3 on, the stopped one has a fence on its source.
func (r *recording) beginMirrors() {
	t, east := r.t, r.others["east"]
	there, here := r.clients("east")
	r.createWith(there, 2, "active", "paused", "stopped")
	transaction(t, east.Kafka, "seller", "active", "aborted", kgo.TryAbort)
	transaction(t, east.Kafka, "seller", "active", "committed", kgo.TryCommit)
	commit(t, there, "readers", "active", 1)
	allowOn(t, there, kadm.NewACLs().Topics("*").Groups("*").Clusters(), "bob", kadm.OpAll)
	allowOn(t, there, kadm.NewACLs().Topics("stopped"), "dave", kadm.OpWrite)
	if r.minor == 3 { // only this release stores a finding about a share group
		r.joinShareGroup(east, "workers", "active")
	}
	configs := loginConfigs("PLAIN", "bob", "bob-secret")
	configs["bootstrap.servers"] = r.address("east with logins")
	configs["consumer.offset.sync.enable"], configs["consumer.offset.group.filters"] = "true", groupFilters("+readers")
	configs["consumer.offset.sync.ms"] = "1000"
	var list []map[string]string
	for name, value := range configs {
		list = append(list, map[string]string{"name": name, "value": value})
	}
	r.h.Must("POST", r.h.path("/links?link_name=east"), map[string]any{"configs": list})
	for _, topic := range []string{"active", "paused", "stopped"} {
		r.run("mirror create " + topic + " --link east")
		WaitCaughtUp(t, there, here, topic, 1, pushPatience)
	}
	waitCommitted(t, here, "readers", "active", 1)
	r.run("mirror pause paused --link east")
	r.run("mirror promote stopped --link east")
	r.await("mirror describe paused --link east", "PAUSED")
	r.await("mirror list --link east", " STOPPED")
	produce(t, there, texts("paused", "waiting", 0, 1)...)
	produce(t, here, texts("stopped", "here", 0, 1)...)
	if r.minor >= 3 {
		r.run("link fence east stopped --wait")
	}
	if r.minor == 3 {
		r.await("link check east", "SHARE_GROUP")
	}
}

func (r *recording) joinShareGroup(h *Hawser, group, topic string) {
	member := Client(r.t, h.Kafka, kgo.ShareGroup(group), kgo.ConsumeTopics(topic))
	defer member.Close()
	h.waitSays("group list", group)
}

func (r *recording) finishMirrors() {
	t, h := r.t, r.h
	there, here := r.clients("east")
	produce(t, there, texts("active", "new", 0, 1)...)
	commit(t, there, "readers", "active", 7)
	h.says(0, "mirror resume paused --link east")
	r.awaitValues(h, "active", "old-0 old-1 committed-0 new-0")
	r.awaitValues(h, "paused", "old-0 old-1 waiting-0")
	waitCommitted(t, here, "readers", "active", 7)
	h.says(0, "mirror failover active paused --link east --wait")
	for _, topic := range []string{"active", "paused", "stopped"} {
		produce(t, here, texts(topic, "own", 0, 1)...)
	}
	r.awaitValues(h, "stopped", "old-0 old-1 here-0 own-0")
	if r.minor >= 3 {
		h.says(0, "link unfence east --wait")
	}
	r.awaitACLs(there, "stopped", "ALLOW User:dave WRITE")
}

// beginPush leaves a push that has caught up, and has locked its topic on the target.
func (r *recording) beginPush() {
	there, here := r.clients("east")
	r.createWith(here, 2, "pushed")
	commit(r.t, here, "out-readers", "pushed", 1)
	allowOn(r.t, there, kadm.NewACLs().Topics("pushed"), "dave", kadm.OpWrite)
	r.run("link create out --sync-groups out-* --target-bootstrap-server " + r.address("east") + quickSync)
	r.run("push create pushed --link out --wait")
	waitCommitted(r.t, there, "out-readers", "pushed", 1)
}

func (r *recording) finishPush() {
	there, here := r.clients("east")
	produce(r.t, here, texts("pushed", "new", 0, 1)...)
	commit(r.t, here, "out-readers", "pushed", 3)
	r.h.says(0, "push complete pushed --link out --wait")
	r.awaitValues(r.others["east"], "pushed", "old-0 old-1 new-0")
	waitCommitted(r.t, there, "out-readers", "pushed", 3)
	r.awaitACLs(there, "pushed", "ALLOW User:dave WRITE")
}

// beginDamage leaves a protecting link with the last copy of records in three topics:
//
//	lost    has lost its last two records on the source
//	gone    was deleted
//	purged  has lost its records to DeleteRecords, before a group had read them
func (r *recording) beginDamage() {
	t, prod := r.t, r.others["prod"]
	there, here := r.clients("prod")
	r.createWith(there, 3, "lost", "gone", "purged")
	r.createWith(there, 0, "idle-1", "idle-2") // with these, there is no mass deletion
	commit(t, there, "billing", "gone", 2)
	commit(t, there, "audit", "purged", 1)
	backup := filepath.Join(t.TempDir(), "backup.tar.zst")
	fatal(t, prod.Signal(syscall.SIGSTOP)) // after a restart, the lost records and their successors would get the same leader epoch
	pack(t, backup, map[string]string{"prod": prod.data()})
	fatal(t, prod.Signal(syscall.SIGCONT))
	produce(t, there, texts("lost", "last", 0, 2)...)
	r.run("link create prod --protect --source-bootstrap-server " + prod.Kafka + quickLink + ",protection.hold.ms=" + decade)
	for _, topic := range []string{"lost", "gone", "purged"} {
		WaitCaughtUp(t, there, here, topic, 1, pushPatience)
	}
	waitCommitted(t, here, "billing", "gone", 2)
	waitCommitted(t, here, "audit", "purged", 1)

	prod.Stop()
	fatal(t, os.RemoveAll(prod.data()))
	unpack(t, backup, "prod", prod.data())
	prod.Start()
	there = producerFor(t, prod.Kafka)
	produce(t, there, texts("lost", "after", 0, 1)...)
	r.await("topic list", "hawser.cut.lost.")
	WaitCaughtUp(t, there, here, "lost", 1, pushPatience)

	emptyPartition(t, there, "purged")
	r.await("link status prod", "purged")
	prod.says(0, "topic delete gone")
	if r.minor == 5 { // it keeps a deleted topic under its name
		r.await("link status prod", "gone")
	} else {
		r.await("topic list", "hawser.cut.gone.")
	}
}

func (r *recording) finishDamage() {
	prod := r.others["prod"]
	there, _ := r.clients("prod")
	r.h.says(0, "link repair prod --advised --topics lost,gone,purged --yes", "held back 2")
	r.h.says(0, "link repair prod --deliver-all lost --yes")
	r.awaitValues(prod, "lost", "old-0 old-1 old-2 after-0 last-0 last-1")
	r.awaitValues(prod, "gone", "old-0 old-1 old-2")
	waitCommitted(r.t, there, "billing", "gone", 2)
	r.awaitValues(prod, "purged", "old-0 old-1 old-2")
	r.awaitValues(r.h, "lost", "old-0 old-1 old-2 after-0 last-0 last-1")
}

// beginMove leaves a move with a topic in each state:
//
//	moved    is live on the target
//	moving   follows the source.
//	spoiled  has stopped, because another producer has written to it on the target
func (r *recording) beginMove() {
	t, target := r.t, r.others["new"]
	from, _ := r.clients("old")
	to, _ := r.clients("new")
	r.createWith(from, 3, "moved", "moving", "spoiled")
	allowOn(t, from, kadm.NewACLs().Topics("moved", "moving", "spoiled"), "erin", kadm.OpRead, kadm.OpWrite)
	commit(t, from, "movers", "moving", 1)
	r.run("link create move --auto-mirror * --yes --source-bootstrap-server " + r.address("old") + " --target-bootstrap-server " + target.Kafka +
		quickSync)
	for _, topic := range []string{"moved", "moving", "spoiled"} {
		WaitCaughtUp(t, from, to, topic, 1, pushPatience)
	}
	r.run("mirror promote moved --link move --wait")
	produce(t, to, texts("moved", "new", 0, 1)...)
	produce(t, to, texts("spoiled", "foreign", 0, 1)...) // as a super user, whom no lock stops
	produce(t, from, texts("spoiled", "new", 0, 1)...)
	r.await("link status move", "If you delete the topic on the target")

	waitCommitted(t, to, "movers", "moving", 1)
}

// beginPendingCommit leaves a commit that the move has stored, but that the target has refused, because the group has a member there.
func (r *recording) beginPendingCommit() {
	t := r.t
	from, _ := r.clients("old")
	to, _ := r.clients("new")
	commit(t, from, "pending", "moving", 1)
	waitCommitted(t, to, "pending", "moving", 1)
	member := Client(t, r.address("new"), kgo.ConsumerGroup("pending"), kgo.ConsumeTopics("moving"), kgo.DisableAutoCommit())
	fatal(t, member.PollFetches(testContext(t)).Err())
	r.afterStop = append(r.afterStop, member.Close)
	commit(t, from, "pending", "moving", 2)
}

func (r *recording) finishPendingCommit() {
	from, _ := r.clients("old")
	to, _ := r.clients("new")
	waitCommitted(r.t, to, "pending", "moving", committed(r.t, from, "pending", "moving"))
}

func (r *recording) finishMove() {
	t, h, target := r.t, r.h, r.others["new"]
	from, _ := r.clients("old")
	to, _ := r.clients("new")
	produce(t, from, texts("moving", "new", 0, 1)...)
	commit(t, from, "movers", "moving", 4)
	h.waitSays("link status move", "If you delete the topic on the target")
	target.says(0, "topic delete spoiled")
	eventually.Within(t, pushPatience, "the move copies spoiled again", func() (bool, []string) {
		time.Sleep(time.Second) // it takes most of a minute
		names := topicNames(t, to)
		return slices.Contains(names, "spoiled"), names
	})
	h.waitSays("link status move", "Can move now: moving, spoiled")
	h.says(0, "mirror promote moving spoiled --link move --wait")
	h.waitSays("link status move", "Next: hawser link delete move")
	h.says(0, "link delete move")
	for _, topic := range []string{"moved", "moving", "spoiled"} {
		r.awaitValues(target, topic, "old-0 old-1 old-2 new-0")
		r.awaitACLs(to, topic, "ALLOW User:erin READ, ALLOW User:erin WRITE")
	}
	waitCommitted(t, to, "movers", "moving", 4)
}

// beginOutage fails a topic over, and prepares its failback. The source keeps the fence, the lock and their undo.
func (r *recording) beginOutage() {
	t := r.t
	there, here := r.clients("dr")
	r.createWith(there, 2, "orders")
	allowOn(t, there, kadm.NewACLs().Topics("orders"), "frank", kadm.OpWrite)
	commit(t, there, "shop", "orders", 1)
	create, failover, failback := "--protect", "link failover dr --yes", "link failback dr --prepare --yes"
	if r.minor == 3 { // it switches only single topics
		create = "--auto-mirror * --sync-groups *"
		failover, failback = "mirror failover orders --link dr --wait", "mirror failback orders --link dr --prepare --wait"
	}
	r.run("link create dr " + create + " --source-bootstrap-server " + r.address("dr") + quickLink + ",failover.offset.gap=10")
	WaitCaughtUp(t, there, here, "orders", 1, pushPatience)
	waitCommitted(t, here, "shop", "orders", 1)
	r.run(failover)
	written := texts("orders", "outage", 0, 2)
	produce(t, here, written...)
	commit(t, here, "shop", "orders", written[1].Offset)
	r.run(failback)
}

func (r *recording) finishOutage() {
	t, dr := r.t, r.others["dr"]
	there, here := r.clients("dr")
	last := texts("orders", "new", 0, 1)[0]
	produce(t, here, last)
	commit(t, here, "shop", "orders", last.Offset)
	if r.minor == 3 {
		r.h.says(0, "mirror failback orders --link dr --wait")
	} else {
		r.h.says(0, "link failback dr --yes")
	}
	waitCommitted(t, there, "shop", "orders", last.Offset)
	r.awaitACLs(there, "orders", "ALLOW User:frank WRITE")
	produce(t, there, texts("orders", "home", 0, 1)...)
	r.awaitValues(r.h, "orders", "old-0 old-1 outage-0 outage-1 new-0 home-0")
	sameText(t, seen(visible(t, r.h.Kafka, "orders", 0)), seen(visible(t, dr.Kafka, "orders", 0)))
}
