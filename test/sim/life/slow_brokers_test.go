package life

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/test/stubtest"
)

var quotaNames = map[string]string{"read": "consumer_byte_rate", "write": "producer_byte_rate", "request": "request_percentage"}

// slowBrokerVerbs let single brokers of either Kafka hang, be far away, or throttle.
func slowBrokerVerbs(w *world) {
	sides := map[string]func() *stubtest.Cluster{
		"kafka":  func() *stubtest.Cluster { return w.kafka },
		"target": func() *stubtest.Cluster { return w.target.Load().Cluster },
	}
	for side, cluster := range sides {
		broker := func(args []string) *stubtest.Broker { return cluster().Broker(int32(w.number(args, 0))) }
		w.act(side+" hang", func(args []string) { broker(args).Hang() })
		w.act(side+" resume", func(args []string) { broker(args).Resume() })
		w.act(side+" delay", func(args []string) { broker(args).Delay(w.duration(args[1])) })
		w.act(side+" throttle", func(args []string) { // USER read|write|request RATE
			cluster().SetQuota(aclplan.QuotaEntity{User: args[0]}, quotaNames[args[1]], float64(w.number(args, 2)))
		})
	}
}

// slowBrokersPart adds such accidents to the storm of a move. Each is over before the operator's next command.
func slowBrokersPart(m *moveTwin, dice *rand.Rand) movePart {
	return movePart{pause: func() {
		if !m.storms() || dice.IntN(8) > 0 {
			return
		}
		m.disturbed[1].Add(1)
		lasts := time.Duration(1+dice.IntN(20)) * time.Second
		m.to.KeepProducers(lasts + lateMax) // as for other late requests
		if dice.IntN(2) == 0 {
			broker := 1 + dice.IntN(2)
			m.do("target hang %d", broker)
			m.do("pass %v", lasts)
			m.do("target resume %d", broker)
			return
		}
		way := []string{"read", "write"}[dice.IntN(2)]
		m.do("target throttle carrier %s %d", way, 200<<dice.IntN(5))
		m.do("pass %v", lasts)
		m.do("target throttle carrier %s 0", way)
	}}
}

// slowBrokersStory is a move under steady traffic, in which one broker of the target after the other has trouble. Nothing else goes wrong, so the
// partitions on the other broker must keep up all the time.
type slowBrokersStory struct {
	*world
	led map[int][]string // partitions, by broker of the target
	// lastTransactions has the transactions of the last transactionWait, by partition, the oldest first.
	lastTransactions map[string][]writtenTransaction
}

// transactionWait is how long a transaction, and the records behind it, may take. It waits up to a second for a cut that keeps it, and a round that
// a slow broker prolongs can delay that cut by another one.
const transactionWait = 3 * time.Second

type writtenTransaction struct {
	first kafka.Offset
	at    time.Time
}

func moveWithSlowBrokers(w *world) {
	s := beginSlowBrokers(w)
	for range 3 {
		pick(w, s.hang, s.hang, s.throttle, s.throttle, s.delay, s.crawl)(1 + w.random.IntN(2))
		s.recover()
	}
	s.finish()
}

func beginSlowBrokers(w *world) slowBrokersStory {
	s := slowBrokersStory{w, map[int][]string{1: {"one/0", "both/0"}, 2: {"two/0", "both/1"}}, map[string][]writtenTransaction{}}
	w.do("target start")
	for _, topic := range []string{"one 1", "two 1", "both 2"} {
		w.do("kafka create %s max.message.bytes=30000", topic) // a joined batch must fit into the small quotas
	}
	s.writeAll()
	w.script("move --auto-mirror * --yes", "pass 20s")
	for broker := 1; broker <= 2; broker++ {
		for _, p := range s.led[broker] {
			w.do("target elect %s %d", p, broker)
		}
	}
	s.recover()
	return s
}

func (s slowBrokersStory) finish() {
	s.script("pass 10s", "hawser mirror promote one two both --link prod --wait")
	for _, p := range append(s.led[1], s.led[2]...) {
		s.do("target equals %s", p)
	}
}

func (s slowBrokersStory) writeAll() {
	for i, p := range append(s.led[1], s.led[2]...) {
		if s.chance(5) {
			s.lastTransactions[p] = append(s.lastTransactions[p], writtenTransaction{s.end(s.kafka, p), time.Now()})
			s.do("kafka write %s a=# --in=p", p)
			s.do("%s p", pick(s.world, "commit", "abort"))
		}
		s.do("kafka write %s a=#", p)
		s.do("kafka commit %s g%d %d", p, i, s.end(s.kafka, p))
	}
}

func (s slowBrokersStory) end(k *stubtest.Cluster, p string) kafka.Offset {
	return k.Partition(s.partition(p)).Bounds().End
}

// due returns the offset below which the target must have a partition a second after its last write.
func (s slowBrokersStory) due(p string) kafka.Offset {
	s.lastTransactions[p] = slices.DeleteFunc(s.lastTransactions[p], func(t writtenTransaction) bool { return time.Since(t.at) >= transactionWait })
	if waiting := s.lastTransactions[p]; len(waiting) > 0 {
		return waiting[0].first
	}
	return s.end(s.kafka, p)
}

// lacking returns a partition of a broker whose due records are not all on the target, or "".
func (s slowBrokersStory) lacking(broker int) string {
	for _, p := range s.led[broker] {
		if s.end(s.target.Load().Cluster, p) < s.due(p) {
			return p
		}
	}
	return ""
}

// endure writes for some seconds, and wants each record on the healthy broker within one.
func (s slowBrokersStory) endure(troubled, seconds int) {
	for range seconds {
		s.writeAll()
		s.do("pass 1s")
		if p := s.lacking(3 - troubled); p != "" {
			s.t.Fatalf("%s waits for broker %d of the target, which does not lead it", p, troubled)
		}
	}
}

func (s slowBrokersStory) recover() {
	for calm, seconds := 0, 0; calm < 5; seconds++ {
		s.writeAll()
		s.do("pass 1s")
		calm++
		if s.lacking(1)+s.lacking(2) != "" {
			calm = 0
		}
		if seconds > 120 {
			s.t.Fatal("the target does not catch up")
		}
	}
}

func (s slowBrokersStory) statusNames(want string) {
	if screen, _ := s.try("hawser link status prod"); !strings.Contains(strings.Join(strings.Fields(screen), " "), want) {
		s.t.Fatalf("the status does not name %q:\n%s", want, screen)
	}
}

func (s slowBrokersStory) hang(broker int) {
	s.writeAll()
	s.do("pass %dms", s.random.IntN(30)) // so that any request of a round can be the one that hangs
	s.do("target hang %d", broker)
	seconds := pick(s.world, 2, 4, 15, 70)
	s.endure(broker, seconds)
	if seconds >= 15 {
		s.statusNames(fmt.Sprint("broker ", broker))
	}
	s.do("target resume %d", broker)
}

// throttle exceeds the quota on one broker with a burst.
func (s slowBrokersStory) throttle(broker int) {
	way := pick(s.world, "read", "write")
	s.do("target throttle carrier %s 10000", way)
	s.do("kafka write %s a=# --bytes=10000 --batches=40", pick(s.world, s.led[broker]...))
	s.endure(broker, 10)
	s.statusNames(quotaNames[way])
	s.endure(broker, 10)
	s.recover()
	s.do("target throttle carrier %s 0", way)
}

func (s slowBrokersStory) delay(broker int) {
	s.do("target delay %d %dms", broker, 50+s.random.IntN(450))
	s.endure(broker, 20)
	s.do("target delay %d 0s", broker)
}

// crawl makes a broker so slow that one step of the runner takes longer than a permit lasts.
func (s slowBrokersStory) crawl(broker int) {
	s.do("target delay %d %dms", broker, pick(s.world, 1000, 2000, 2500))
	s.endure(broker, 100)
	s.do("target delay %d 0s", broker)
}

func TestRecordsPassABrokerThatNeedsSecondsForEachResponse(t *testing.T) {
	simulate(t, 1, func(w *world) {
		s := beginSlowBrokers(w)
		s.do("target delay 2 2s")
		s.endure(2, 200)
		s.do("target delay 2 0s")
		s.recover()
		s.finish()
	})
}

func TestAThrottledAgentLeavesTheWaitingToHawser(t *testing.T) {
	far(t, 4, func(w *world) {
		w.script("agent", "kafka throttle <default> write 500")
		w.commits("t", 100)
		w.script("hawser mirror failback t", "until COPYING", "pass 10s")
		if screen := w.do("hawser push list"); !strings.Contains(screen, "producer_byte_rate") || strings.Contains(screen, "ERROR") {
			w.fail("the list shows:\n%s", screen)
		}
		w.script("until COMPLETE", "judge records")
	})
}
