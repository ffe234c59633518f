//go:build e2e

package e2e

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/hawserio/hawser/internal/tier"
)

// protected is a hawser that protects the topics NAME.orders and NAME.prices of a Kafka, over a connection that the test can cut.
type protected struct {
	*Hawser
	source         string
	there, here    *kgo.Client
	wire           *Proxy
	orders, prices string
}

func newProtected(t *testing.T, k *Kafka, options string) *protected {
	_, name, _ := strings.Cut(t.Name(), "/")
	mapping, bootstrap, proxies := ProxyAll(t, k)
	p := &protected{Hawser: StartHawser(t), source: k.Bootstrap(), there: producerFor(t, k.Bootstrap()), wire: proxies[0], orders: name + ".orders",
		prices: name + ".prices"}
	p.here = producerFor(t, p.Kafka)
	CreateTopic(t, p.there, p.orders, 1, 1, nil)
	CreateTopic(t, p.there, p.prices, 1, 1, map[string]string{"cleanup.policy": "compact"})
	produce(t, p.there, append(texts(p.orders, "before", 0, 2), p.price("tea", "1"))...)
	commit(t, p.there, p.orders, p.orders, 1)
	p.says(0, fmt.Sprintf("link create east --protect --source-bootstrap-server %s --auto-mirror %s.* --config check.acknowledged=TOPIC_NOT_MIRRORED --config bootstrap.address.map=%s%s %s",
		bootstrap, name, mapping, quickLink, options))

	p.waitSays("link status east", "mirrors 2 topics, with an RPO")
	return p
}

func (p *protected) price(key, value string) *kgo.Record {
	return &kgo.Record{Topic: p.prices, Key: []byte(key), Value: []byte(value)}
}

// follow runs the command that another one has suggested.
func (p *protected) follow(out, options string) {
	p.t.Helper()
	_, next, _ := strings.Cut(out, "Next: hawser ")
	p.says(0, strings.ReplaceAll(next, "'", "")+options)
}

func (p *protected) sourceHas(topic, values string) {
	p.t.Helper()
	sameText(p.t, values, fmt.Sprint(valuesOf(visible(p.t, p.source, topic, 0))))
}

// The commands for a whole link meet the other features. Each case has its own topics.
func TestTrial_WithOtherFeatures(t *testing.T) {
	tier.Nightly(t, "it starts a Kafka")
	t.Parallel()
	k := NewKafka(t, KafkaOptions{Brokers: 1})
	for name, test := range map[string]func(*testing.T, *Kafka){"alarm": falseAlarm, "prefix": linkWithPrefix, "earlier": failbackOfARecovery,
		"replay": replayAfterFailback, "rehearsal": failoverDuringRehearsal, "members": oldMembers} {
		t.Run(name, func(t *testing.T) { test(t, k) })
	}
}

// Applications never leave Kafka. The failback must not undo their work.
func falseAlarm(t *testing.T, k *Kafka) {
	p := newProtected(t, k, "")
	p.says(0, "link failover east --yes --accept-loss", "FAILED OVER")
	produce(t, p.there, append(texts(p.orders, "meanwhile", 0, 1500), p.price("tea", "2"), p.price("cake", "3"))...)
	commit(t, p.there, p.orders, p.orders, 1400)
	p.says(0, "link failback east --dry-run --accept-difference", "Repair   2 keys", p.orders+": Only the source has got records")
	p.follow(p.says(1, "link failback east --yes", "No record was written on this cluster", "Next: hawser link failback east --false-alarm"), " --yes")
	p.waitSays("link status east", "mirrors 2 topics, with an RPO")
	WaitCaughtUp(t, p.there, p.here, p.orders, 1, time.Minute)
	sameText(t, "map[cake:3 tea:2]", fmt.Sprint(lastValues(visible(t, p.source, p.prices, 0))))
	waitCommitted(t, p.here, p.orders, p.orders, 1400)
	sameText(t, seen(visible(t, p.source, p.orders, 0)), seen(visible(t, p.Kafka, p.orders, 0)))
	sameText(t, "1502", fmt.Sprint(len(visible(t, p.source, p.orders, 0))))
}

func linkWithPrefix(t *testing.T, k *Kafka) {
	p := newProtected(t, k, "--config cluster.link.prefix=eu.")
	p.says(0, "link failover east --yes --timeout 2m", "no record is lost", "FAILED OVER")
	for _, topic := range []string{"eu.prefix.new", "local"} {
		CreateTopic(t, p.here, topic, 1, 1, nil)
	}
	produce(t, p.here, append(texts("eu."+p.orders, "here", 0, 1), texts("eu.prefix.new", "here", 0, 1)...)...)
	_, end := Ends(t, p.here, "eu."+p.orders, 0)
	commit(t, p.here, p.orders, "eu."+p.orders, end)
	p.says(0, "topic delete eu."+p.prices+" --force")
	p.says(0, "link failback east --yes --timeout 2m --delete eu."+p.prices, "Leave    1 topic on this cluster: local", "PROTECTED")
	p.sourceHas(p.orders, "[before-0 before-1 here-0]")
	p.sourceHas("prefix.new", "[here-0]")
	waitCommitted(t, p.there, p.orders, p.orders, end)
	if names := fmt.Sprint(topicNames(t, Client(t, p.source))); strings.Contains(names, p.prices) || strings.Contains(names, "eu.") {
		t.Errorf("Kafka has the topics %s", names)
	}
}

// A command for single topics has undone bad records. They must not return without a question.
func failbackOfARecovery(t *testing.T, k *Kafka) {
	p := newProtected(t, k, "")
	asOf := p.checkpointed("east")
	produce(t, p.there, append(texts(p.orders, "bad", 0, 2), p.price("tea", "0"))...)
	for _, topic := range []string{p.orders, p.prices} {
		WaitCaughtUp(t, p.there, p.here, topic, 1, time.Minute)
	}
	p.says(0, "mirror failover --pattern .* --link east --wait --as-of "+asOf)
	p.says(1, "link status east", "FAILED OVER")
	p.says(0, "link failover east --yes", "all topics already")
	produce(t, p.here, texts(p.orders, "here", 0, 1)...)
	p.says(0, "link failback east --yes --timeout 2m"+offeredFlags(p.says(1, "link failback east --yes", "--recreate")))
	p.sourceHas(p.orders, "[before-0 before-1 here-0]")
	p.sourceHas(p.prices, "[1]")
	p.says(0, "link report east", "Transactions: unknown")
	p.says(0, "mirror replay --link east")
	p.sourceHas(p.orders, "[before-0 before-1 here-0]")
}

// Each client starts at the bootstrap address.
func replayAfterFailback(t *testing.T, k *Kafka) {
	ports, err := freePorts(1)
	fatal(t, err)
	front := fmt.Sprint("127.0.0.1:", ports[0])
	p := newProtected(t, k, "--config client.bootstrap.listener="+front)
	p.wire.Refuse()
	produce(t, p.there, append(texts(p.orders, "unmirrored", 0, 2), p.price("tea", "2"))...)
	p.says(0, "link failover east --yes", "FAILED OVER")
	produce(t, producerFor(t, front), texts(p.orders, "here", 0, 1)...)
	p.wire.Allow()
	p.says(0, "link failback east --yes --timeout 2m --accept-difference", "PROTECTED")
	produce(t, producerFor(t, front), texts(p.orders, "after", 0, 1)...)
	p.says(0, "mirror replay --link east --dry-run", "unmirrored-1")
	for range 2 {
		p.says(0, "mirror replay --link east")
		p.says(0, "link repair east --yes --deliver-all "+p.orders)
		p.sourceHas(p.orders, "[before-0 before-1 unmirrored-0 unmirrored-1 here-0 after-0 unmirrored-0 unmirrored-1]")
	}
	sameText(t, "map[tea:1]", fmt.Sprint(lastValues(visible(t, p.source, p.prices, 0))))
}

func failoverDuringRehearsal(t *testing.T, k *Kafka) {
	p := newProtected(t, k, "")
	d := p.rehearse()
	produce(t, producerFor(t, d.kafka), texts(p.orders, "drill", 0, 1)...)
	p.wire.Refuse()
	p.says(0, "link failover east --yes --timeout 2m", "FAILED OVER")
	produce(t, p.here, texts(p.orders, "here", 0, 1)...)
	p.wire.Allow()
	p.says(0, "link failback east --yes --timeout 2m", "PROTECTED")
	p.sourceHas(p.orders, "[before-0 before-1 here-0]")
	d.finish(p.Hawser)
}

// A static member does not leave its group, so Kafka keeps it for its session timeout.
func oldMembers(t *testing.T, k *Kafka) {
	p := newProtected(t, k, "")
	member, err := kgo.NewClient(kgo.SeedBrokers(p.source), kgo.ConsumerGroup(p.orders), kgo.ConsumeTopics(p.orders), kgo.InstanceID("old"),
		kgo.SessionTimeout(20*time.Minute), kgo.DisableAutoCommit())
	fatal(t, err)
	fatal(t, member.PollFetches(testContext(t)).Err())
	member.Close()
	p.says(0, "link failover east --yes --accept-loss", "FAILED OVER")
	produce(t, p.here, texts(p.orders, "here", 0, 1)...)
	p.says(1, "link failback east --dry-run", "is being read on the source")
	commit(t, p.here, p.orders, p.orders, 2)
	shown := committed(t, p.here, p.orders, p.orders) // the end of the gap
	p.says(0, "link failback east --yes --timeout 2m", "the old members of 1 group")
	waitCommitted(t, p.there, p.orders, p.orders, shown)
}
