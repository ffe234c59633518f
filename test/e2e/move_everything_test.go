//go:build e2e

package e2e

import (
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/hawserio/hawser/internal/eventually"
	"github.com/hawserio/hawser/internal/tier"
)

// ownedMove has a target with an owner: it has a policy, declared topics and an application, and is open without ACLs.
type ownedMove struct {
	*realMove
	declared  map[string]map[string]string // the configs of each definition
	continued string                       // what the command has printed that has continued the copies of the lost hawser
}

// The source has a history. The target has an owner, and gets a rolling restart. Hawser is lost for good, its successor is killed, and a wave returns.
// HAWSER_MOVE_TOPICS and HAWSER_MOVE_START make it fit a busy machine. HAWSER_PICTURES names a directory for screenshots of the console.
func TestMove_WithEverything(t *testing.T) {
	tier.Nightly(t, "it takes minutes, and the twins have the same steps")
	t.Parallel()
	m := &ownedMove{realMove: newMove(t, moveSize{topics: tier.Size("HAWSER_MOVE_TOPICS", 11, 50),
		start: int64(tier.Size("HAWSER_MOVE_START", 200_000, 100_000_000)), brokers: 3, hawsers: 1, pause: 2 * time.Second})}
	history := realHistory("shop-", 1)
	m.prepare(history)
	before := m.new.setup(t)
	archive, billing, dashboard := m.archive(), m.service("billing", moveOrders, moveInvoices), m.service("dashboard", moveClicks, "")
	sums, auditor := m.streams(), m.auditor()
	bills, web, payments, shop := m.producer("billing", false), m.producer("web", false), m.producer("web", true), m.producer("shop", false)
	producers, readers := []*moveApp{bills, web, payments, shop}, []*moveApp{archive, billing, dashboard, sums}
	ownProducer, ownReader := m.producer("tenant", true), m.service("tenant", moveOwn, "")
	startOn(m.old, slices.Concat(producers, readers, []*moveApp{auditor}))
	startOn(m.new, []*moveApp{ownProducer, ownReader})
	m.startHawser()
	m.awaitWork()

	m.beginMove("without its scratch topic", "Use ")
	m.photograph("move-first-copy", "It lacks")
	m.awaitCopy(m.size.topics - 1)
	m.wave([]string{"billing"}, nil, archive, billing, bills)
	before.configs[moveLate] = m.declareLate()
	m.restartTarget()
	m.loseHawser("billing")
	m.wave([]string{"sums", "web"}, m.killHawser, sums, auditor, dashboard, web, payments)
	m.removeLeftovers("sums", "web")
	m.bringBack(sums, auditor)
	m.moveAgain(sums, auditor)
	m.wave([]string{"shop"}, nil, shop)
	m.removeLeftovers("shop")
	m.restoreDefinitions(moveLate, moveOrders, "shop-table")

	source := m.finish(append(producers, ownProducer), readers)
	m.judgeTenant(ownReader)
	m.judgeAudit(auditor)
	m.judgeOwnedSetup(source, before)
	m.judgeRecords(source)
	m.judgeResults()
	history.checkOn(t, m.new.Bootstrap())
}

func (m *ownedMove) prepare(history oldTopics) {
	m.startKafkas(KafkaOptions{Libs: libsWithPolicy(m.t, tool(m.t, "HAWSER_KAFKA44_LIBS"), "OwnerPolicy"), Properties: []string{"min.insync.replicas=2",
		"allow.everyone.if.no.acl.found=true", "create.topic.policy.class.name=OwnerPolicy", "alter.config.policy.class.name=OwnerPolicy"}})
	history.storeOn(m.t, m.old.Kafka)
	m.admitReader()
	m.admitWayBack()
	m.admitApplications()
	// Only these resources have ACLs already.
	m.new.grant(m.t, "mover", kadm.NewACLs().Topics("shop-"), kadm.OpAll)
	m.new.grant(m.t, "mover", kadm.NewACLs().Groups("dashboard"), kadm.OpRead)
	m.createUsers(m.new, "mover", "tenant")
	m.createTopics()
	m.size.topics += len(history)
	m.feed(moveOwn)
	m.declared = map[string]map[string]string{}
	m.declare(moveInvoices, movePartitions, map[string]string{"retention.ms": "7776000000"})
	m.declare(moveOrders, movePartitions, map[string]string{"retention.ms": "7776000000", "max.message.bytes": "20000000"})
	m.declare("shop-table", 1, map[string]string{"cleanup.policy": "compact"})
	m.accepted = append(m.accepted, "NO_CREDENTIALS:User:tenant")
	m.expected = append(m.expected, "keeps its definition", "keeps these configs", "may have left the configs", "Other messages are about")
}

func (m *ownedMove) declare(topic string, partitions int32, configs map[string]string) {
	CreateTopic(m.t, m.new.root, topic, partitions, -1, configs)
	m.declared[topic] = configs
}

// declareLate has a topic stop until its owner has corrected its definition. It returns the configs that follow from that.
func (m *ownedMove) declareLate() map[string]string {
	const needed = "2592000000"
	m.declare(moveLate, movePartitions, nil)
	configs := m.new.setup(m.t).configs[moveLate]
	m.createFed(moveLate, nil)
	m.awaitText("move", "Its definition needs retention.ms="+needed)
	m.photograph("move-stopped-topic", "Its definition needs")
	m.installTool("kafka-configs.sh", "kafka.admin.ConfigCommand")
	m.must("kafka-configs.sh --bootstrap-server " + m.new.Bootstrap() + " --alter --topic " + moveLate + " --add-config retention.ms=" + needed)
	configs["retention.ms"], m.declared[moveLate] = needed, map[string]string{"retention.ms": needed}
	return configs
}

// photograph saves the page of the link as soon as it has a text.
func (m *ownedMove) photograph(name, text string) {
	if os.Getenv("HAWSER_PICTURES") == "" {
		return
	}
	m.t.Run(name, func(t *testing.T) { // which ends the browser
		p := atPage(t, m.hawsers[0].HTTP+"/#link/move")
		p.sees(text)
		p.photographs(name)
	})
}

// loseHawser has the steps of "Go on with a new hawser", after the wave of one user.
func (m *ownedMove) loseHawser(moved string) {
	m.follow("the target has caught up", m.keepsUp)
	m.note("hawser is lost")
	m.hawsers[0].Kill()
	m.startHawser()
	m.filter += ",!" + moved + "-*"
	m.createLink()
	topics := missingIn(m.topicsOf(moved), m.topicsOf(moveWriters...))
	m.awaitOffer("move", topics)
	m.continued = m.must("hawser push create --pattern '.*' --link move-target --wait")
	skipped := slices.DeleteFunc(m.topicsOf(moveWriters...), func(topic string) bool { // the source has purged or compacted all that the target has
		return !strings.Contains(m.continued, topic+": Skipped, because none of its records could be compared")
	})
	if len(skipped) > 0 {
		m.continued += m.must("hawser push create " + strings.Join(skipped, " ") + " --link move-target --wait")
	}
	m.awaitText("move", "A translated copy cannot be continued")
	m.revoke(kadm.NewACLs().Topics(moveClicks).ResourcePatternType(kadm.ACLPatternLiteral).Deny().DenyHosts())
	_, err := m.new.admin.DeleteTopic(testContext(m.t), moveClicks)
	fatal(m.t, err)
	m.awaitCopy(len(topics))
	m.awaitWork()
}

// revoke deletes ACLs on the target.
func (m *ownedMove) revoke(filter *kadm.ACLBuilder) {
	results, err := m.new.admin.DeleteACLs(testContext(m.t), filter.Operations())
	fatal(m.t, err)
	for _, r := range results {
		fatal(m.t, r.Err)
	}
}

// removeLeftovers runs the printed commands for the topics of some users.
func (m *ownedMove) removeLeftovers(users ...string) {
	fatal(m.t, os.Rename(m.loginFile("mover", ""), filepath.Join(m.shell.dir, "admin.properties")))
	command := regexp.MustCompile(`kafka-configs.sh .* --entity-name (` + strings.Join(users, "|") + `)-.*`)
	for _, line := range command.FindAllString(m.continued, -1) {
		m.must(line)
	}
}

// restoreDefinitions removes the configs that the definitions lack, as the guide says for those that a lost hawser was copying into.
func (m *ownedMove) restoreDefinitions(topics ...string) {
	for _, topic := range topics {
		for name, value := range setConfigs(m.t, m.new.root, topic) {
			if m.declared[topic][name] == "" {
				m.note("the owner removes %s=%s from %s", name, value, topic)
				_, err := m.new.admin.AlterTopicConfigs(testContext(m.t), []kadm.AlterConfig{{Op: kadm.DeleteConfig, Name: name}}, topic)
				fatal(m.t, err)
			}
		}
	}
}

// judgeTenant expects each of its records once. An error of its clients has failed the test already.
func (m *ownedMove) judgeTenant(reader *moveApp) {
	written := m.get(m.written, moveOwn)
	eventually.Within(m.t, pushPatience, "the tenant has read its records", func() (bool, int) {
		read := len(m.get(m.read, "tenant"))
		return read >= len(written), read
	})
	reader.stop()
	m.same("what the tenant has read", recordLines(m.get(m.read, "tenant"), true), recordLines(written, true))
}

// judgeOwnedSetup expects that what the owner has chosen stays. It first removes hawser's user, as the guide says.
func (m *ownedMove) judgeOwnedSetup(source, before moveSetup) {
	ofMover := func(acl string) bool { return strings.HasPrefix(acl, "User:mover ") }
	m.revoke(kadm.NewACLs().AnyResource().ResourcePatternType(kadm.ACLPatternAny).Allow("User:mover").AllowHosts())
	m.createUsers(m.new, "judge") // each broker has the deletion then
	before.acls = slices.DeleteFunc(before.acls, ofMover)
	source.configs = maps.Clone(source.configs)
	for _, configs := range source.configs {
		configs["min.insync.replicas"] = "2"
	}
	for topic := range m.declared {
		source.configs[topic] = before.configs[topic]
	}
	m.judgeSetup(source, before)
	topics, err := m.new.admin.ListTopics(testContext(m.t))
	fatal(m.t, err)
	topics.EachPartition(func(p kadm.PartitionDetail) {
		if len(p.Replicas) != m.size.brokers {
			m.t.Errorf("%s-%d has the replicas %v", p.Topic, p.Partition, p.Replicas)
		}
	})
}
