//go:build e2e

package e2e

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/hawserio/hawser/internal/eventually"
	"github.com/hawserio/hawser/internal/tier"
	"github.com/hawserio/hawser/rest/api"
	restclient "github.com/hawserio/hawser/rest/client"
)

// returnRelease is version 0.10, which has the feature level 9.
const returnRelease = "8ad9055a"

// heldMove is a move of one topic by that release. The test slows the lines to both Kafkas down until the release has stored a stage, and then
// cuts them. They work again once the broker is upgraded.
type heldMove struct {
	keptData
	topic    string
	from, to heldKafka
	// finishes runs after the upgrade.
	finishes func()
}

type heldKafka struct {
	*Kafka
	client *kgo.Client
	line   *Proxy // only hawser uses it
}

// twoKafkas are shared by the cases of a test, each of which has its own topic.
type twoKafkas struct {
	from, to *Kafka
	topics   int
}

func startTwoKafkas(t *testing.T) *twoKafkas {
	options := KafkaOptions{Brokers: 1, Guarded: []plainUser{{"unused", "secret"}}, Properties: []string{"auto.create.topics.enable=false", neverFenced}}
	return &twoKafkas{from: NewKafka(t, options), to: NewKafka(t, options)}
}

// beginMove returns when the target has a copy of three records.
func (k *twoKafkas) beginMove(t *testing.T, release string, h *Hawser) *heldMove {
	m := k.newTopic(t, release, h)
	m.run("link create move --yes --auto-mirror " + m.topic + " --sync-groups " + m.topic + " --config promote.quiet.ms=300,consumer.offset.sync.ms=1000" +
		m.connections())
	m.releasedSays("link status move", "Can move now: "+m.topic)
	return m
}

func (k *twoKafkas) newTopic(t *testing.T, release string, h *Hawser) *heldMove {
	k.topics++
	hold := func(k *Kafka) heldKafka {
		return heldKafka{Kafka: k, client: producerFor(t, k.Bootstrap()), line: NewProxy(t, k.Bootstrap())}
	}
	m := &heldMove{keptData: keptData{t: t, old: release, h: h}, topic: fmt.Sprint("orders-", k.topics), from: hold(k.from), to: hold(k.to)}
	CreateTopics(t, m.from.client, m.topic)
	allowOn(t, m.from.client, kadm.NewACLs().Topics(m.topic), "bob", kadm.OpRead, kadm.OpWrite)
	produce(t, m.from.client, texts(m.topic, "old", 0, 3)...)
	return m
}

func (m *heldMove) connections() string {
	return " --source-bootstrap-server " + m.from.Bootstrap() + " --config " + m.from.viaLine() +
		" --target-bootstrap-server " + m.to.Bootstrap() + " --target-config " + m.to.viaLine()
}

func (k heldKafka) viaLine() string {
	return "bootstrap.address.map=" + k.Bootstrap() + "=" + k.line.Addr()
}

func (m *heldMove) run(line string) { runProgram(m.t, m.released(line)) }

func (m *heldMove) delayLines(delay time.Duration) {
	m.from.line.delay.Store(int64(delay))
	m.to.line.delay.Store(int64(delay))
}

func (m *heldMove) check() { m.allowLines("move") }

func (m *heldMove) allowLines(link string) {
	m.delayLines(0)
	m.from.line.Allow()
	m.to.line.Allow()
	m.h.waitSays("link list", link)
}

func (m *heldMove) finish() { m.finishes() }

func (m *heldMove) isWritable(k heldKafka) bool {
	acls := fmt.Sprint(topicACLs(m.t, k.client, m.topic))
	return strings.Contains(acls, "ALLOW User:bob WRITE") && !strings.Contains(acls, "DENY")
}

// returnState is the state of the topic's failback, as the REST API shows a stage of its return. It is empty while there is none.
func (m *heldMove) returnState() string {
	c, err := restclient.New(m.h.HTTP, restclient.Options{Token: m.h.Token()})
	fatal(m.t, err)
	pushes, _ := c.Pushes(m.t.Context(), "move") // the caller asks again
	if i := slices.IndexFunc(pushes, func(p api.Push) bool { return p.TopicName == m.topic }); i >= 0 {
		return pushes[i].State
	}
	return ""
}

func (m *heldMove) awaitReturn(state string) {
	m.t.Helper()
	eventually.Within(m.t, pushPatience, "the failback is "+state, func() (bool, string) {
		now := m.returnState()
		return now == state, now
	})
}

// cutIn cuts the lines to some Kafkas as soon as the failback has a state.
func (m *heldMove) cutIn(state string, kafkas ...heldKafka) {
	m.t.Helper()
	m.awaitReturn(state)
	for _, k := range kafkas {
		k.line.Refuse()
	}
}

// TestLives_UpgradeInEachStageOfAReturn lets the release begin the failback of a moved topic. This version must end it.
func TestLives_UpgradeInEachStageOfAReturn(t *testing.T) {
	tier.Nightly(t, "builds a released version")
	t.Parallel()
	// Each case waits for about a minute, so two pairs of Kafkas share the stages.
	for name, stages := range map[string]string{"early": "SAVING RECREATING COPYING LOCKING", "late": "OPENING RELEASING REJOINING CANCELING ABANDONING"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			kafkas := startTwoKafkas(t)
			for _, stage := range strings.Fields(stages) {
				t.Run(stage, func(t *testing.T) { kafkas.upgradeIn(t, returnRelease, stage) })
			}
		})
	}
}

func (k *twoKafkas) upgradeIn(t *testing.T, release, stage string) {
	upgradeFrom(t, release, func(t *testing.T, old string, h *Hawser) upgraded {
		m := k.beginMove(t, old, h)
		m.holdReturnIn(stage)
		return m
	})
}

func (m *heldMove) holdReturnIn(stage string) {
	t, failback := m.t, "mirror failback "+m.topic+" --link move"
	m.run("mirror promote " + m.topic + " --link move --wait")
	produce(t, m.to.client, texts(m.topic, "new", 0, 2)...)
	commit(t, m.to.client, m.topic, m.topic, 4)
	m.finishes = m.awaitReturned
	flags := ""
	switch stage {
	case "SAVING", "RECREATING":
		produce(t, m.from.client, texts(m.topic, "forgotten", 0, 1)...)
		m.giveUpStranded()
		flags = " --recreate --force"
		m.finishes = func() {
			m.awaitReturned()
			m.h.waitSays("topic list", "hawser.cut."+m.topic+".")
		}
	case "CANCELING":
		flags = " --prepare --wait"
	}
	m.run("link fence move " + m.topic + " --wait")
	m.delayLines(150 * time.Millisecond)
	m.run(failback + flags)

	// The REST API has its own names for the stages, and calls a return complete once the source is open.
	shown := map[string]string{"RECREATING": "DELETING", "LOCKING": "DRAINING", "RELEASING": api.PushComplete, "REJOINING": api.PushComplete}
	switch stage {
	case "REJOINING":
		m.cutIn(api.PushComplete, m.to)
		m.releasedSays("mirror list --link move", "ACTIVE")
	case "CANCELING":
		m.cutIn("COPYING", m.from, m.to)
		m.releasedSays(failback+" --cancel", m.topic)
		m.finishes = m.awaitCanceled
	case "ABANDONING":
		m.cutIn(api.PushComplete, m.from, m.to)
		eventually.Within(t, pushPatience, "the release believes that the source is lost", func() (bool, string) {
			out, err := m.released(failback + " --cancel --accept-difference").CombinedOutput()
			return err == nil, string(out)
		})
		shown[stage], m.finishes = "CANCELING", m.awaitAbandoned
	default:
		m.cutIn(cmp.Or(shown[stage], stage), m.from, m.to)
	}
	now := m.returnState()
	// The release lists no failback while it has no push.
	isUnlisted := now == "" && slices.Contains([]string{"RELEASING", "REJOINING", "ABANDONING"}, stage)
	if now != cmp.Or(shown[stage], stage) && !isUnlisted {
		t.Fatalf("the return has gone on to %s", now)
	}
	if mirrors, _ := m.released("mirror list --link move").CombinedOutput(); stage == "RELEASING" && strings.Contains(string(mirrors), "ACTIVE") {
		t.Fatalf("the return has gone on to mirror the source:\n%s", mirrors)
	}
}

// giveUpStranded does what the release demands before it replaces a topic with a record that only the source has.
func (m *heldMove) giveUpStranded() {
	finding := "RECORDS_STRANDED"
	m.releasedSays("link check move", finding)
	m.releasedSays("link check move --acknowledge "+finding+":"+m.topic, "Acknowledged findings: 1")
}

// awaitReturned wants the source to be live with all records and the group's offset, and the topic to be a part of the move again.
func (m *heldMove) awaitReturned() {
	t := m.t
	m.awaitReturn(api.PushComplete)
	m.h.waitSays("link status move", "Back on the source: "+m.topic)
	if !m.isWritable(m.from) || m.isWritable(m.to) {
		t.Errorf("the source has the ACLs %v, and the target %v", topicACLs(t, m.from.client, m.topic), topicACLs(t, m.to.client, m.topic))
	}
	waitCommitted(t, m.from.client, m.topic, m.topic, 4)
	// The first client refuses a topic that was recreated, because it remembers the old ID.
	produce(t, producerFor(t, m.from.Bootstrap()), texts(m.topic, "home", 0, 1)...)
	m.h.says(0, "mirror promote "+m.topic+" --link move --wait")
	onTarget := visible(t, m.to.Bootstrap(), m.topic, 0)
	sameText(t, "[old-0 old-1 old-2 new-0 new-1 home-0]", fmt.Sprint(valuesOf(onTarget)))
	sameText(t, seen(onTarget), seen(visible(t, m.from.Bootstrap(), m.topic, 0)))
}

// awaitCanceled wants the target to be live as before the return, and the source to have its fence again.
func (m *heldMove) awaitCanceled() {
	m.awaitReturn(api.PushCanceled)
	m.awaitLiveTarget()
}

// awaitAbandoned cannot wait for the state CANCELED, because hawser forgets the return as soon as auto-mirroring takes the topic again.
func (m *heldMove) awaitAbandoned() {
	m.h.waitSays("link status move", "leave it out of the link")
	m.awaitLiveTarget()
}

func (m *heldMove) awaitLiveTarget() {
	eventually.Within(m.t, pushPatience, "only the target is writable", func() (bool, []string) {
		return m.isWritable(m.to) && !m.isWritable(m.from), topicACLs(m.t, m.from.client, m.topic)
	})
	sameText(m.t, "[old-0 old-1 old-2 new-0 new-1]", fmt.Sprint(valuesOf(visible(m.t, m.to.Bootstrap(), m.topic, 0))))
}

// TestLives_UpgradeWhileAGapIsFilled lets the release fail a move over. This version must write the rest of the markers, and no more.
func TestLives_UpgradeWhileAGapIsFilled(t *testing.T) {
	tier.Nightly(t, "builds a released version")
	t.Parallel()
	const records, gap = 3, 200_000
	kafkas := startTwoKafkas(t)
	upgradeFrom(t, returnRelease, func(t *testing.T, old string, h *Hawser) upgraded {
		m := kafkas.beginMove(t, old, h)
		end := func() int64 {
			_, end := Ends(t, m.to.client, m.topic, 0)
			return end
		}
		m.from.line.Refuse()
		m.delayLines(150 * time.Millisecond)
		m.run(fmt.Sprintf("mirror failover %s --link move --offset-gap %d", m.topic, gap))
		eventually.Within(t, pushPatience, "the target has markers", func() (bool, int64) { return end() > records, end() })
		m.to.line.Refuse()
		if end() >= records+gap || m.isWritable(m.to) {
			t.Fatalf("the release has filled the gap up to offset %d", end())
		}
		m.finishes = func() {
			eventually.Within(t, pushPatience, "the target is writable", func() (bool, int64) { return m.isWritable(m.to), end() })
			first := texts(m.topic, "new", 0, 1)[0]
			produce(t, m.to.client, first)
			if first.Offset != records+gap {
				t.Errorf("the first new record has the offset %d, and not %d", first.Offset, records+gap)
			}
			sameText(t, "[old-0 old-1 old-2 new-0]", fmt.Sprint(valuesOf(visible(t, m.to.Bootstrap(), m.topic, 0))))
		}
		return m
	})
}
