//go:build e2e

package e2e

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/hawserio/hawser/internal/eventually"
	"github.com/hawserio/hawser/internal/tier"
)

// moveReleases are the versions 0.8 to 0.10, and the previous one.
var moveReleases = []string{"d95f3d65", "b403ad2a", returnRelease, previousRelease}

// halfMove is a move to an Apache Kafka, with a topic in each state:
//
//	moved    is live on the target
//	locked   follows the source, and its group early reads on the target
//	shifted  does too, with translated offsets
//	taken    has stopped, because the target has a topic of that name
//	spoiled  has stopped during its copy, because another producer has written to it on the target
//	table    has fillers, and waits for the target's cleaner
type halfMove struct {
	keptData
	target   *Kafka
	from, to *kgo.Client
	written  int // to locked and to shifted
}

// halfMovePurged is the log start of locked and shifted.
const halfMovePurged = 3

func TestLives_UpgradeDuringAMove(t *testing.T) {
	tier.Nightly(t, "builds a released version")
	t.Parallel()
	for _, release := range moveReleases {
		t.Run(release, func(t *testing.T) {
			upgradeFrom(t, release, func(t *testing.T, old string, h *Hawser) upgraded { return leaveHalfMoved(t, old, h) })
		})
	}
}

func leaveHalfMoved(t *testing.T, old string, h *Hawser) *halfMove {
	args, _ := securedArgs(t)
	args = append(args, "--set", "log.cleaner.backoff.ms=100", "--set", "auto.create.topics.enable=false")
	m := &halfMove{keptData: keptData{t: t, old: old, h: h, source: StartHawser(t, args...)}, written: 6}
	m.target = NewKafka(t, KafkaOptions{Brokers: 1, Guarded: []plainUser{{"unused", "secret"}}, Properties: []string{"log.cleaner.backoff.ms=3600000", neverFenced}})
	m.from, m.to = producerFor(t, m.source.Kafka), producerFor(t, m.target.Bootstrap())
	for _, topic := range []string{"moved", "locked", "shifted", "spoiled", "taken"} {
		CreateTopic(t, m.from, topic, 1, 1, nil)
		produce(t, m.from, texts(topic, topic, 0, m.written)...)
	}
	var starts kadm.Offsets
	starts.AddOffset("locked", 0, halfMovePurged, -1)
	starts.AddOffset("shifted", 0, halfMovePurged, -1)
	_, err := kadm.NewClient(m.from).DeleteRecords(testContext(t), starts)
	fatal(t, err)
	CreateTopic(t, m.from, "table", 1, 1, cleanedAtOnce)
	writeSparse(t, m.source.Kafka, "table", 700, 20)
	allowOn(t, m.from, kadm.NewACLs().Topics("moved", "locked", "shifted", "spoiled", "table"), "bob", kadm.OpRead, kadm.OpWrite)
	commit(t, m.from, "early", "locked", 4)
	CreateTopic(t, m.to, "taken", 1, 1, nil)
	produce(t, m.to, texts("taken", "foreign", 0, 1)...)

	runProgram(t, m.released("link create move --auto-mirror * --yes --source-bootstrap-server "+m.source.Kafka+" --target-bootstrap-server "+
		m.target.Bootstrap()+" --config target.translated.topics=shifted,promote.quiet.ms=300,consumer.offset.sync.ms=1000"))
	eventually.Within(t, pushPatience, "the target has the topics", func() (bool, []string) {
		names := topicNames(t, m.to)
		return len(missingIn(names, []string{"locked", "shifted", "table"})) == 0, names
	})
	for _, group := range []string{"early", "slow"} {
		eventually.Within(t, pushPatience, "the target has a coordinator", func() (bool, error) {
			_, err := kadm.NewClient(m.to).FetchOffsets(testContext(t), group)
			return err == nil, err
		})
	}
	waitCommitted(t, m.to, "early", "locked", 4)
	m.releasedSays("link status move", "has a topic with this name already")
	runProgram(t, m.released("mirror promote moved --link move --wait"))
	produce(t, m.to, texts("moved", "new", 0, 1)...)
	commit(t, m.to, "early", "locked", 6)
	eventually.Within(t, pushPatience, "the table waits for the cleaner", func() (bool, map[string]string) {
		set := setConfigs(t, m.to, "table")
		return strings.TrimSuffix(set["min.cleanable.dirty.ratio"], ".0") == "0", set
	})
	m.spoil()
	m.check()
	return m
}

// spoil writes as hawser's own user, which no lock stops.
func (m *halfMove) spoil() {
	eventually.Within(m.t, pushPatience, "the target has the records of spoiled", func() (bool, int) {
		n := len(m.onTarget("spoiled"))
		return n == m.written, n
	})
	produce(m.t, m.to, texts("spoiled", "foreign", 0, 1)...)
	produce(m.t, m.from, texts("spoiled", "spoiled", m.written, m.written+1)...)
	m.releasedSays("link status move", "If you delete the topic on the target")
}

func (m *halfMove) onTarget(topic string) []*kgo.Record {
	return visible(m.t, m.target.Bootstrap(), topic, 0)
}

// check wants another record and another commit to arrive, and all else to stay.
func (m *halfMove) check() {
	t := m.t
	m.written++
	for topic, shift := range map[string]int{"locked": 0, "shifted": halfMovePurged} {
		produce(t, m.from, texts(topic, topic, m.written-1, m.written)...)
		commit(t, m.from, "slow", topic, int64(m.written))
		waitCommitted(t, m.to, "slow", topic, int64(m.written-shift))
		sameText(t, m.values(m.source, topic), fmt.Sprint(valuesOf(m.onTarget(topic))))
		m.wantRefused(topic, "WRITE")
	}
	waitCommitted(t, m.to, "early", "locked", 6)
	sameText(t, "[foreign-0]", fmt.Sprint(valuesOf(m.onTarget("taken"))))
	wantText(t, fmt.Sprint(valuesOf(m.onTarget("spoiled"))), "spoiled-5 foreign-0]")
	m.wantOpen("moved")
	m.wantRefused("table", "READ")
	if keylessOn(t, m.to, 1, "table") == 0 {
		t.Error("the table has no fillers")
	}
}

func (m *halfMove) wantRefused(topic, operation string) {
	acls := topicACLs(m.t, m.to, topic)
	if slices.Contains(acls, "ALLOW User:bob "+operation) && !slices.Contains(acls, "DENY User:bob "+operation) {
		m.t.Errorf("%s allows %s too early: %v", topic, operation, acls)
	}
}

func (m *halfMove) wantOpen(topic string) {
	sameText(m.t, "[ALLOW User:bob READ ALLOW User:bob WRITE]", fmt.Sprint(topicACLs(m.t, m.to, topic)))
}

// wantConfigsOfSource compares the configs that a copy replaces for a while.
func (m *halfMove) wantConfigsOfSource(topic string) {
	values := func(client *kgo.Client) string {
		described, err := kadm.NewClient(client).DescribeTopicConfigs(testContext(m.t), topic)
		fatal(m.t, err)
		found := map[string]string{}
		for _, c := range described[0].Configs {
			if slices.Contains(replacedConfigs, c.Key) {
				found[c.Key] = strings.TrimSuffix(c.MaybeValue(), ".0")
			}
		}
		return topic + ": " + fmt.Sprint(found)
	}
	sameText(m.t, values(m.from), values(m.to))
}

var replacedConfigs = []string{"cleanup.policy", "compression.type", "delete.retention.ms", "message.timestamp.type", "min.cleanable.dirty.ratio",
	"min.compaction.lag.ms", "retention.bytes", "retention.ms", "segment.ms"}

func (m *halfMove) finish() {
	t, h, admin := m.t, m.h, kadm.NewClient(m.to)
	_, err := admin.AlterBrokerConfigs(testContext(t), []kadm.AlterConfig{{Name: "log.cleaner.backoff.ms", Value: new("200")}})
	fatal(t, err)
	h.waitSays("link status move", "spoiled")
	for _, topic := range []string{"spoiled", "taken"} {
		_, err = admin.DeleteTopic(testContext(t), topic)
		fatal(t, err)
	}
	h.waitSays("link status move", "Can move now: locked, shifted, spoiled, table, taken")
	h.says(0, "mirror promote locked shifted spoiled table taken --link move --wait")
	h.waitSays("link status move", "Next: hawser link delete move")
	h.says(0, "link delete move")
	for _, topic := range strings.Fields("locked spoiled table taken") {
		sameText(t, seen(visible(t, m.source.Kafka, topic, 0)), seen(m.onTarget(topic)))
	}
	for _, topic := range strings.Fields("moved locked shifted spoiled table") {
		m.wantOpen(topic)
		m.wantConfigsOfSource(topic)
	}
	sameText(t, "[]", fmt.Sprint(topicACLs(t, m.to, "taken")))
	sameText(t, m.values(m.source, "shifted"), fmt.Sprint(valuesOf(m.onTarget("shifted"))))
	wantText(t, fmt.Sprint(valuesOf(m.onTarget("moved"))), "moved-5 new-0]")
	waitCommitted(t, m.to, "early", "locked", 6)
}
