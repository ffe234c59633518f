//go:build e2e

package e2e

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/hawserio/hawser/internal/eventually"
	"github.com/hawserio/hawser/internal/tier"
)

// halfWayBack is a move whose operator is bringing a topic back by a second move, as version 0.9 required:
//
//	orders   is live on the target. The link back continues it on the source, where it is locked
//	clicks   has not moved, and the link move copies it
type halfWayBack struct {
	keptData
	from, to       *Kafka
	onOld, onNew   *kgo.Client
	orders, clicks int // how many were written
}

func TestLives_UpgradeDuringAWayBack(t *testing.T) {
	tier.Nightly(t, "builds a released version")
	t.Parallel()
	upgradeFrom(t, "b403ad2a", func(t *testing.T, old string, h *Hawser) upgraded { return leaveHalfWayBack(t, old, h) })
}

func leaveHalfWayBack(t *testing.T, release string, h *Hawser) *halfWayBack {
	options := KafkaOptions{Brokers: 1, Guarded: []plainUser{{"unused", "secret"}}, Properties: []string{"auto.create.topics.enable=false", neverFenced}}
	b := &halfWayBack{keptData: keptData{t: t, old: release, h: h}, from: NewKafka(t, options), to: NewKafka(t, options), orders: 3}
	b.onOld, b.onNew = producerFor(t, b.from.Bootstrap()), producerFor(t, b.to.Bootstrap())
	CreateTopics(t, b.onOld, "orders", "clicks")
	produce(t, b.onOld, texts("orders", "order", 0, b.orders)...)
	commit(t, b.onOld, "billing", "orders", 2)
	allowOn(t, b.onOld, kadm.NewACLs().Topics("orders", "clicks"), "bob", kadm.OpRead, kadm.OpWrite)
	run := func(line string) { runProgram(t, b.released(line)) }
	const quickly = " --yes --config promote.quiet.ms=300,consumer.offset.sync.ms=1000"

	run("link create move --auto-mirror * --source-bootstrap-server " + b.from.Bootstrap() + " --target-bootstrap-server " + b.to.Bootstrap() + quickly)
	b.releasedSays("link status move", "Can move now: clicks, orders")
	run("mirror promote orders --link move --wait")
	run("link fence move orders --wait")
	b.writeOrder(b.onNew)

	run("link update move --auto-mirror *,!orders")
	run("topic delete orders --force")
	run("link create back --auto-mirror orders --source-bootstrap-server " + b.to.Bootstrap() + " --target-bootstrap-server " + b.from.Bootstrap() +
		quickly + ",acl.sync.enable=false,quota.sync.enable=false,check.acknowledged=ACLS_NOT_SYNCED")
	b.releasedSays("link status back", "continues it")
	run("link unfence move orders --wait")
	run("push create orders --link back-target --wait")
	b.check()
	return b
}

func (b *halfWayBack) writeOrder(to *kgo.Client) {
	produce(b.t, to, texts("orders", "order", b.orders, b.orders+1)...)
	b.orders++
}

// awaitEqual waits until both Kafkas have a number of records of a topic, at the same offsets.
func (b *halfWayBack) awaitEqual(topic string, records int) {
	eventually.Within(b.t, pushPatience, "both Kafkas have "+topic, func() (bool, string) {
		onOld, onNew := visible(b.t, b.from.Bootstrap(), topic, 0), visible(b.t, b.to.Bootstrap(), topic, 0)
		return len(onOld) == records && seen(onOld) == seen(onNew), seen(onOld) + " and " + seen(onNew)
	})
}

func (b *halfWayBack) wantWritable(kafka *kgo.Client, topic string, want bool) {
	acls := fmt.Sprint(topicACLs(b.t, kafka, topic))
	if is := strings.Contains(acls, "ALLOW User:bob WRITE") && !strings.Contains(acls, "DENY"); is != want {
		b.t.Errorf("%s has the ACLs %s. Want that bob may write: %v", topic, acls, want)
	}
}

// check wants both links to carry another record, and each topic to be writable on one Kafka.
func (b *halfWayBack) check() {
	b.writeOrder(b.onNew)
	commit(b.t, b.onNew, "billing", "orders", int64(b.orders))
	produce(b.t, b.onOld, texts("clicks", "click", b.clicks, b.clicks+1)...)
	b.clicks++
	b.awaitEqual("orders", b.orders)
	b.awaitEqual("clicks", b.clicks)
	waitCommitted(b.t, b.onOld, "billing", "orders", int64(b.orders))
	b.wantWritable(b.onOld, "orders", false)
	b.wantWritable(b.onNew, "orders", true)
	b.wantWritable(b.onNew, "clicks", false)
}

// finish takes the remaining steps of the guide, and then moves both topics.
func (b *halfWayBack) finish() {
	h := b.h
	h.waitSays("link status back", "Can move now: orders")
	h.says(0, "mirror promote orders --link back --wait")
	b.wantWritable(b.onOld, "orders", true)
	b.writeOrder(b.onOld)
	h.waitSays("link status back", "Next: hawser link delete back")
	h.says(0, "link unfence back orders --wait") // the fence of the promotion would outlive its link
	h.says(0, "link delete back")
	h.says(0, "topic delete orders --force")

	h.says(0, "link update move --auto-mirror *")
	h.waitSays("link status move", "continues it")
	h.says(0, "push create orders --link move-target --wait")
	h.says(0, "mirror promote orders clicks --link move --wait")
	b.awaitEqual("orders", b.orders)
	b.awaitEqual("clicks", b.clicks)
	b.wantWritable(b.onNew, "orders", true)
	b.wantWritable(b.onNew, "clicks", true)
}
