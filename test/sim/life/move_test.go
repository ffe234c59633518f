package life

import (
	"maps"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/internal/tier"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/rest/api"
	"github.com/hawserio/hawser/test/market"
	"github.com/hawserio/hawser/test/stubtest"
)

func TestTwinsOfAMove(t *testing.T) {
	t.Parallel()
	t.Cleanup(func() { logPlanCounts(t) })
	tier.Search(t, tier.Seeds(t, "HAWSER_MOVES", 6, 1000), func(t *testing.T, seed uint64) {
		t.Logf("HAWSER_SEED=%d HAWSER_MOVES=1 go test ./test/sim/life -run TestTwinsOfAMove", seed)
		if hasPart("access") {
			t.Run("access", func(t *testing.T) { simulate(t, seed, runAccessTwin) })
		}
		if hasPart("shapes") {
			t.Run("shapes", func(t *testing.T) { simulate(t, seed, runShapesTwin) })
		}
		if hasPart("back") {
			t.Run("back", func(t *testing.T) { twinsOfAWayBack(t, seed, (*detour).followGuide) })
		}
		if hasPart("return") {
			t.Run("return", func(t *testing.T) { twinsOfAWayBack(t, seed, (*detour).returnToSource) })
		}
		if hasPart("brokers") {
			t.Run("brokers", func(t *testing.T) { simulate(t, seed, moveWithSlowBrokers) })
		}
		if hasPart("screens") {
			t.Run("screens", func(t *testing.T) { simulate(t, seed, moveWithScreens) })
		}
		if hasPart("weeks") {
			t.Run("weeks", func(t *testing.T) { simulate(t, seed, func(w *world) { t.Log(moveForWeeks(w)) }) })
		}
		if !hasPart("applications") {
			return
		}
		plot := market.Plot{Seed: seed, Compacts: true, OtherDefaults: seed%3 > 0}
		var stayed market.Seen
		simulate(t, seed, func(w *world) { stayed = market.Staying(plot, newMove(w, plot)) })
		simulate(t, seed, func(w *world) {
			m := newMove(w, plot)
			market.Migrating(plot, m, stayed)
			t.Logf("%d topics, %d crashes, %d disturbed requests to the source, %d to the target", len(w.kafka.Topics()), m.crashes,
				m.disturbed[0].Load(), m.disturbed[1].Load())
		})
	})
}

const (
	// stormMax is how long accidents go on. Afterwards, the move must end.
	stormMax = 5 * time.Minute
	// lateMax is the longest delay of a request.
	lateMax = 8 * time.Second
)

// moveTwin is a market.Clusters whose destination is a second Kafka. Hawser runs only while the link exists.
type moveTwin struct {
	*migrationTwin
	plot   market.Plot
	to     *target
	judge  *moveJudge
	parts  movePartList
	joined map[string]bool // the groups with members on the target

	calmAt    atomic.Int64 // in Unix milliseconds
	last      *process     // that was seen running
	crashes   int
	disturbed [2]atomic.Int64 // requests to the source, and to the target
}

func newMove(w *world, plot market.Plot) *moveTwin {
	w.do("stop")
	return &moveTwin{migrationTwin: newMigration(w), plot: plot, joined: map[string]bool{}}
}

func (m *moveTwin) Kafka() market.Cluster       { return sourceTools{toolsOf(m.kafka), m} }
func (m *moveTwin) Destination() market.Cluster { return targetTools{toolsOf(m.to.Cluster), m} }

func (m *moveTwin) Skip(d time.Duration) {
	time.Sleep(d)
	m.maintain()
}

func (m *moveTwin) Migrate() {
	m.script("start", "target start")
	m.to = m.target.Load()
	m.furnish()
	m.parts = newMoveParts(m)
	flags := m.parts.furnish()
	var translated []string
	for _, name := range []string{"t0", "t1", "t3", "t6", "t7", "rows", "prices"} {
		if m.chance(5) {
			translated = append(translated, name)
		}
	}
	m.judge = newMoveJudge(m.world, translated)
	m.beginStorm()
	command := strings.Join(append([]string{"move --auto-mirror * --yes"}, flags...), " ")
	if len(translated) > 0 {
		command += " --config target.translated.topics=" + strings.Join(translated, ",")
	}
	m.parts.created(m.insist(command, m.hasLink))
}

// furnish gives both clusters defaults, ACLs and quotas of their own.
func (m *moveTwin) furnish() {
	defaults := market.BrokerDefaults(m.seed)
	if m.plot.OtherDefaults {
		defaults = market.BrokerDefaults(^m.seed)
		maps.Copy(defaults, pairs([]string{pick(m.world, "log.retention.hours=1", "log.cleanup.policy=compact", "log.message.timestamp.type=LogAppendTime",
			"log.message.timestamp.before.max.ms=60000", "compression.type=gzip", "log.roll.ms=1000", "log.segment.bytes=2000000")}))
	}
	for _, name := range slices.Sorted(maps.Keys(defaults)) {
		m.do("target broker-config %s %s", name, defaults[name])
	}
	m.script("kafka quota web 1000", "kafka quota both 1000", "target quota both 5", "target quota local 7", "target grant local READ TOPIC local")
	for _, line := range []string{"kafka grant web WRITE TOPIC t*", "kafka grant web ALL TOPIC rows", "kafka deny web WRITE TOPIC t1", "kafka grant * WRITE TOPIC t*",
		"kafka grant * READ TOPIC prices", "target grant local WRITE TOPIC t*", "target grant app READ,WRITE TOPIC *"} {
		if m.chance(3) {
			m.do("%s", line)
		}
	}
}

func (m *moveTwin) hasLink() bool { return m.image().Links[m.image().LinkIDs[linkName]] != nil }

// beginStorm disturbs requests to both clusters. To the usual weather, it adds late and refused requests of the other kinds that change a Kafka.
func (m *moveTwin) beginStorm() {
	m.calmAt.Store(time.Now().Add(stormMax).UnixMilli())
	m.last = m.hawser.process
	m.afterLine = append(m.afterLine, func() {
		if p := m.hawser.process; p != nil && p != m.last {
			m.last = p
			m.crashes++
		}
	})
	oneIn := pick(m.world, 4, 8, 20)
	m.do("network faults %d", oneIn)
	for i, k := range []*stubtest.Cluster{m.kafka, m.to.Cluster} {
		var sent [1 << 8]atomic.Uint64
		k.Intercept(func(r stubtest.Request) stubtest.Fate {
			fate := m.fateOf(r)
			usual := stubtest.Fate{Delay: fate.Delay}
			if fate == usual && m.storms() {
				dice := rand.New(rand.NewPCG(m.seed, uint64(r.Key())<<32|sent[r.Key()].Add(1)<<1|uint64(i)))
				if rare := drawRareFate(dice, kmsg.Key(r.Key()), oneIn); rare != (stubtest.Fate{}) {
					m.note("%s to broker %d: %+v", kmsg.NameForKey(r.Key()), r.Broker, rare)
					fate = rare
				}
			}
			if fate != (stubtest.Fate{Delay: fate.Delay}) {
				m.disturbed[i].Add(1)
			}
			if fate.Late { // an old batch that arrives after Kafka has forgotten its producer stops its topic, which a scenario shows
				k.KeepProducers(fate.Delay + 2*time.Second)
			}
			return fate
		})
	}
}

func drawRareFate(dice *rand.Rand, key kmsg.Key, oneIn int) stubtest.Fate {
	late := stubtest.Fate{Late: true, Delay: time.Duration(dice.Int64N(int64(lateMax) >> dice.IntN(8)))}
	refused := stubtest.Fate{Refuse: kafka.RequestTimedOut}
	switch key {
	case kmsg.CreateTopics, kmsg.CreatePartitions, kmsg.DeleteTopics, kmsg.AlterClientQuotas:
		if dice.IntN(oneIn) == 0 {
			return []stubtest.Fate{late, refused, {LoseResponse: true}}[dice.IntN(3)]
		}
	case kmsg.CreateACLs, kmsg.DeleteACLs, kmsg.IncrementalAlterConfigs:
		if dice.IntN(4*oneIn) == 0 {
			return refused
		}
	case kmsg.OffsetCommit, kmsg.DeleteRecords:
		if dice.IntN(oneIn) == 0 {
			return late
		}
	case kmsg.Fetch, kmsg.OffsetFetch, kmsg.Metadata:
		if dice.IntN(50*oneIn) == 0 {
			return late
		}
	}
	return stubtest.Fate{}
}

// Pause has the accidents.
func (m *moveTwin) Pause() {
	switch tp := m.somePartition(); {
	case !m.storms():
		m.do("network faults 0")
	case m.chance(25):
		m.do("crash")
	case m.chance(12):
		m.do("crash in %d", 1+m.random.IntN(30))
	case m.chance(25):
		side := pick(m.world, "kafka", "target")
		m.script(side+" down", "pass 4s", side+" up")
	case m.chance(20):
		m.do("kafka elect %s/%d %d", tp.Topic, tp.Partition, 1+m.random.IntN(2))
	case m.chance(20) && tp.Partition < m.to.Topic(tp.Topic).Partitions:
		m.do("target elect %s/%d %d", tp.Topic, tp.Partition, 1+m.random.IntN(2))
	case m.chance(10) && !m.judge.hasBegun():
		m.do("kafka grant late WRITE TOPIC %s", pick(m.world, tp.Topic, "t*", "*"))
	}
	m.parts.pause()
	m.do("pass 3s")
	m.judge.meanwhile()
}

func (m *moveTwin) somePartition() kafka.TopicPartition {
	name := pick(m.world, m.kafka.Topics()...)
	return kafka.TopicPartition{Topic: name, Partition: m.random.Int32N(m.kafka.Topic(name).Partitions)}
}

// Status gets the screen only when the operator needs it. If the two answers differ, the operator looks again.
func (m *moveTwin) Status() (s api.LinkStatus, screen string) {
	s = m.status()
	m.look()
	m.note("%s %+v %v Next: %s", s.State, s.Migration, s.Causes, s.NextCommand)
	m.copyUnlocked(s)
	isBusy := m.parts.status(s)
	if isBusy {
		s.Migration = nil
	}
	if s.Migration == nil || len(s.Migration.OffsetsArrived) == 0 {
		return s, ""
	}
	screen, _ = m.try("hawser link status prod")
	if !strings.Contains(screen, "groups whose offsets are copied") {
		s.Migration = nil
	}
	return s, screen
}

var unlockedAdvice = regexp.MustCompile(`lets everybody write.*'(hawser push create (\S+) --link prod-target --no-lock)'`)

// copyUnlocked follows the remedy for a topic that was created after all others had moved. The target has got an ALLOW for everybody by then.
func (m *moveTwin) copyUnlocked(s api.LinkStatus) {
	for _, cause := range s.Causes {
		if advice := unlockedAdvice.FindStringSubmatch(cause.Message); advice != nil {
			m.judge.unlocking(advice[2])
			m.try("%s", advice[1]) // after an accident, the status repeats its advice
		}
	}
}

func (m *moveTwin) Type(command string) (screen string) {
	m.parts.typing(command)
	defer func() { m.parts.typed(command, screen) }()
	words := strings.Fields(command)
	switch words[2] {
	case "promote":
		topics := words[3:slices.Index(words, "--link")]
		m.judge.promoting(topics)
		defer m.judge.promoted(topics)
	case "delete":
		m.judge.meanwhile()
		return m.deleteLinks(command)
	}
	return m.insist(command, func() bool { return false })
}

// deleteLinks also deletes the target's link, if a crash has come between the two.
func (m *moveTwin) deleteLinks(command string) string {
	crashes := m.crashes
	shown := m.insist(command, func() bool { return !m.hasLink() })
	isDone := func() bool { return len(m.image().Links) == 0 }
	if !isDone() && m.crashes > crashes {
		m.do("pass 12s")
		m.insist(command+"-target", isDone)
	}
	if !isDone() {
		m.fail("the target's link is left")
	}
	return shown
}

// insist types a command, during which hawser may crash. After an accident, it types it again, unless it has had its effect.
func (m *moveTwin) insist(command string, done func() bool) string {
	if m.storms() && m.chance(3) {
		m.do("crash in %d", 1+m.random.IntN(1<<(1+m.random.IntN(6))))
	}
	for tries := 1; ; tries++ {
		accidents := m.accidents()
		shown, ok := m.try("%s", command)
		if ok || done() {
			return shown
		}
		awaitsTask := strings.Contains(shown, "TASK_IN_ERROR") // an earlier accident, or a lagging broker, fails a check until the task's next run
		if m.accidents() == accidents && !awaitsTask || tries == 10 {
			m.t.Fatalf("%s has failed:\n%s", command, shown)
		}
		if tries == 5 {
			m.calm()
		}
		m.do("pass 3s")
	}
}

func (m *moveTwin) accidents() int64 {
	return int64(m.crashes) + m.disturbed[0].Load() + m.disturbed[1].Load()
}

func (m *moveTwin) calm() {
	m.calmAt.Store(0)
	m.script("network faults 0", "crash in 0", "metadata late 0")
}

func (m *moveTwin) storms() bool { return time.Now().UnixMilli() < m.calmAt.Load() }

// TurnOffKafka turns off hawser too, and judges the target once the last late request has arrived.
func (m *moveTwin) TurnOffKafka() {
	m.script("stop", "pass "+lateMax.String())
	for name, configs := range m.judge.undone() {
		m.must(toolsOf(m.to.Cluster).Define(name, configs))
	}
	m.parts.atTheEnd()
	m.judge.atTheEnd()
	m.do("kafka down")
}

// sourceTools add what applications cannot see: logs that start high, and aborted transactions.
type sourceTools struct {
	kafkaTools
	m *moveTwin
}

func (s sourceTools) Create(topic string, partitions int32, configs map[string]string) error {
	err := s.kafkaTools.Create(topic, partitions, configs)
	for p := int32(0); err == nil && p < partitions; p++ {
		if s.m.chance(4) {
			s.m.do("kafka trim %s/%d %d", topic, p, 1+s.m.random.IntN(pick(s.m.world, 5, 1000, 30_000)))
		}
	}
	return err
}

func (s sourceTools) Write(to kafka.TopicPartition, r market.Record, age time.Duration) error {
	if age == 0 && s.m.chance(12) {
		p := s.side.producer(app, "hesitant")
		if _, err := p.Write(to, stamped(market.Record{Key: r.Key, Value: "aborted"})); err == nil {
			s.m.must(p.End(false))
		}
	}
	defer s.wrote(to)
	return s.kafkaTools.Write(to, r, age)
}

func (s sourceTools) Transact(group string, at kafka.TopicPartition, next kafka.Offset, to kafka.TopicPartition, records []market.Record) error {
	defer s.wrote(to)
	return s.kafkaTools.Transact(group, at, next, to, records)
}

func (s sourceTools) wrote(tp kafka.TopicPartition) {
	if s.m.judge != nil {
		s.m.judge.remember(tp)
	}
}

// targetTools are applications that obey the ACLs of the target, and are members of their groups there.
type targetTools struct {
	kafkaTools
	m *moveTwin
}

func (t targetTools) Read(from kafka.TopicPartition) []market.Record {
	if !t.kafka.Allows(app, "READ", "TOPIC", from.Topic) {
		return nil
	}
	return t.kafkaTools.Read(from)
}

func (t targetTools) Committed(group string, at kafka.TopicPartition) kafka.Offset {
	if !t.m.joined[group] {
		t.m.joined[group] = true
		t.m.do("target join %s %s", group, at.Topic)
	}
	return t.kafkaTools.Committed(group, at)
}

// Define also names the values for which the target has other defaults, as an operator must who has accepted those.
func (t targetTools) Define(topic string, configs map[string]string) error {
	t.m.judge.watch(func() { t.m.judge.altered[topic] = true })
	return t.kafkaTools.Define(topic, t.m.judge.redefine(topic, configs))
}
