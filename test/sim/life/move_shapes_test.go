package life

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/rest/api"
	"github.com/hawserio/hawser/test/stubtest"
)

// shapesTwin is the story of TestTwinsOfAMove in which all records can arrive, and the move still harms the target or misreads a Kafka. Each
// situation has a topic of its own, and is judged by what the two Kafkas show.
type shapesTwin struct {
	*accessTwin
	situations map[string]situation // by topic
}

// situation has what happens while its topic is copied, and after its promotion. copying can be nil.
type situation struct{ copying, moved func() }

func runShapesTwin(w *world) {
	m := &shapesTwin{&accessTwin{world: w, to: w.startTarget()}, map[string]situation{}}
	m.situations["history"] = m.history("history")
	m.situations["large"] = m.largeRecord("large")
	m.situations["jobs"] = m.queue("jobs")
	m.situations["orders"] = m.groupWithHiddenTopic("orders")
	m.situations["payments"] = m.transactions("payments")
	m.script("move --auto-mirror *,!secret --config acl.sync.ms=1000,promote.quiet.ms=1000 --yes")
	m.do("network faults %d", pick(w, 0, 8, 20))
	m.situations["returns"] = m.newTopic("returns")

	topics := slices.Sorted(maps.Keys(m.situations))
	w.random.Shuffle(len(topics), func(a, b int) { topics[a], topics[b] = topics[b], topics[a] })
	for _, topic := range topics {
		s := m.situations[topic]
		if s.copying != nil {
			s.copying()
		}
		m.awaitMigration(topic+" cannot move", func(now *api.Migration) bool {
			isLeftToOperator := topic == "returns" && slices.ContainsFunc(now.TopicRows, func(row api.TopicRow) bool { // if it was never seen empty
				return row.Topic == topic && slices.Contains(row.WaitsFor, api.WaitsForDecision)
			})
			return isLeftToOperator || slices.Contains(now.CanMove, topic)
		})
		m.Promote(topic)
		if from, to := m.kafka.Topic(topic).Set, m.to.Topic(topic).Set; !maps.Equal(from, to) {
			m.fail("%s has %v on the target, and %v on the source", topic, to, from)
		}
		s.moved()
	}
}

func (m *shapesTwin) awaitMigration(failure string, test func(*api.Migration) bool) {
	m.eventually(func() error {
		m.do("pass 3s")
		if now := m.status().Migration; now == nil || !test(now) {
			return errors.New(failure)
		}
		return nil
	})
}

// history has old records that are further apart than segment.ms. Only the end of the fillers may begin segments (rules F30 and F33).
func (m *shapesTwin) history(topic string) situation {
	policy := pick(m.world, "compact", "delete", "compact,delete")
	configs := fmt.Sprintf("cleanup.policy=%s segment.ms=%d", policy, pick(m.world, 1000, 60_000))
	m.do("kafka create %s 1 %s", topic, configs)
	if m.chance(3) {
		m.do("target create %s 1 %s", topic, configs)
	}
	most := 1
	if policy != "delete" && m.chance(2) {
		m.do("kafka history %s 5x3@9h", topic)
		most += pushplan.RollTries
	}
	m.do("documents kafka %s %d 10m", topic, 10+m.random.IntN(10))
	return situation{moved: func() {
		m.do("target equals %s", topic)
		if segments := m.to.Segments(m.partition(topic)); len(segments) > most {
			m.fail("the copy of %s has segments at %v", topic, segments)
		}
	}}
}

func (m *shapesTwin) largeRecord(topic string) situation {
	m.do("kafka create %s 1", topic)
	for range 3 {
		m.do("kafka write %s a=# --bytes=%d", topic, pick(m.world, 10, 6000, 30_000))
	}
	m.do("kafka set %s max.message.bytes=5000", topic)
	return situation{moved: func() { m.do("target equals %s", topic) }}
}

func (m *shapesTwin) queue(topic string) situation {
	m.do("kafka create %s 1", topic)
	for range 12 {
		m.do("kafka write %s %s", topic, pick(m.world, "a=#", "a=#,b=#"))
	}
	finished := kafka.Offset(m.random.IntN(10))
	m.do("kafka finish %s workers %d", topic, finished)
	return situation{moved: func() {
		copied := batchStarts(m.to.Cluster, m.partition(topic))
		for _, start := range batchStarts(m.kafka, m.partition(topic)) {
			if start >= finished && !slices.Contains(copied, start) {
				m.fail("the unfinished job %d is joined with others: the batches begin at %v", start, copied)
			}
		}
	}}
}

// groupWithHiddenTopic runs until the status has named it. It may read the rest of its topic after the promotion.
func (m *shapesTwin) groupWithHiddenTopic(topic string) situation {
	const group = "billing"
	m.script("kafka create secret 1", "kafka deny hawser ALL TOPIC secret", "kafka create "+topic+" 1", "kafka write "+topic+" a=# b=# c=#")
	m.do("kafka commit %s %s 1", topic, group)
	m.do("kafka %s %s %s secret", pick(m.world, "join", "join-modern", "join-modern"), group, topic)
	return situation{
		copying: func() {
			m.awaitMigration("the running group is not named", func(now *api.Migration) bool {
				if slices.Contains(now.OffsetsArrived, group) || slices.Contains(now.CanMove, topic) {
					m.fail("%s runs on the source, and the status has %+v", group, now)
				}
				return slices.Contains(now.GroupsOnSource, group)
			})
			m.do("kafka leave %s", group)
		},
		moved: func() {
			last := kafka.Offset(1 + m.random.IntN(3))
			m.do("kafka commit %s %s %d", topic, group, last)
			m.eventually(func() error {
				if next := m.status().NextCommand; strings.HasPrefix(next, "hawser link repair") {
					m.try("%s --yes", next)
				}
				if at := m.to.Committed(group)[m.partition(topic)]; at != last {
					return fmt.Errorf("%s is at %d on the target, and at %d on the source", group, at, last)
				}
				return nil
			})
		},
	}
}

// transactions has a service whose team cleans up on the source when it has moved (rule G15).
func (m *shapesTwin) transactions(topic string) situation {
	entry := "pay WRITE TRANSACTIONAL_ID " + pick(m.world, "pay-1", "pay-*", "*")
	m.script("kafka create "+topic+" 1", "kafka grant "+entry, "kafka grant pay WRITE TOPIC "+pick(m.world, topic, "*"))
	pays := func(k *stubtest.Cluster) {
		p := k.Producer("pay", "pay-1")
		_, err := p.Write(m.partition(topic), batch.Record{Value: []byte("paid")})
		m.must(errors.Join(err, p.End(true)))
	}
	pays(m.kafka)
	return situation{moved: func() {
		pays(m.to.Cluster)
		m.script("kafka revoke "+entry, "pass 10s")
		pays(m.to.Cluster)
	}}
}

// newTopic is created on both clusters during the move, and used only on the target (rule F34).
func (m *shapesTwin) newTopic(topic string) situation {
	m.script("target grant local WRITE TOPIC "+topic, "target create "+topic+" 1", "kafka create "+topic+" 1", "kafka grant web READ TOPIC "+topic)
	m.to.Observe(func(stubtest.Request, kmsg.Response) {
		if !m.to.Allows("local", "WRITE", "TOPIC", topic) {
			m.fail("%s is locked under its service", topic)
		}
	})
	return situation{
		copying: func() { m.do("target write %s a=1 --user=local", topic) },
		moved:   func() { m.shows("target allows web READ "+topic, "true") },
	}
}
