package life

import (
	"strings"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/internal/tier"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/rest/api"
	"github.com/hawserio/hawser/test/stubtest"
)

// nextMax is how many Next: lines may lead from an accident to a protected link.
const nextMax = 5

// obey types Next: lines until there is none, or until it has typed as many as asked. A command that a crash interrupts does not count.
func (s *shop) obey(lines int) {
	typed := 0
	for range 60 {
		status := s.status()
		switch next := status.NextCommand; {
		case next == "" && status.State == api.Protected && !status.Switching && lines == 0:
			s.lines = 0
			return
		case next != "" && !status.Switching && !strings.Contains(next, "link check"): // the status has begun that check itself
			s.note("the status is %s %v", status.State, status.Causes)
			s.typeLine(next)
			typed++
		}
		s.do("pass 6s")
		if lines > 0 && typed == lines {
			return
		}
	}
	s.fail("the operator does not get on: %+v", s.status())
}

func (s *shop) typeLine(command string) {
	before := s.hawser.process
	if strings.Contains(command, "link repair") && s.chance(3) {
		s.do("crash in %d", 1+s.random.IntN(20))
	}
	shown, ok := s.run(confirmed(command))
	s.hawser.planCrash(0)
	if s.hawser.process == before {
		s.lines++
	}
	if s.lines > nextMax {
		s.fail("%s is Next: line number %d", command, s.lines)
	} else if next := nextLine.FindStringSubmatch(shown); next != nil && !ok {
		s.typeLine(next[1])
	}
}

func (w *world) perhaps(lines ...string) {
	if w.chance(2) {
		w.script(lines...)
	}
}

// accidents each end with a Kafka that answers.
var accidents = []func(*world){
	func(w *world) { // one broker loses its power
		w.script("kafka flush", "shop work", "kafka power-cut")
		w.perhaps("shop work")
		w.perhaps("kafka flush", "shop work", "kafka power-cut")
	},
	func(w *world) { // unclean elections, whose commits survive
		w.script("kafka flush", "shop work")
		w.perhaps("shop write", "pass 3s")
		w.do("kafka power-cut %s %s", pick(w, shopTopics...), pick(w, shopTopics...))
		w.perhaps("shop write", "pass 3s")
		w.perhaps("shop work")
	},
	func(w *world) { // a second loss cuts deeper than the first
		end := w.kafka.Partition(onlyPartition("rows")).Bounds().End
		w.script("shop work", "kafka flush", "shop work", "kafka power-cut rows", "shop work")
		w.do("kafka lose rows %d", end)
		w.do("pass 5s")
	},
	func(w *world) { // an outage
		w.perhaps("kafka flush", "shop work", "kafka power-cut")
		w.do("network down")
		w.perhaps("kafka flush", "shop work")
		w.script("kafka down", "network up", "pass 40s", "shop obey 1")
		w.perhaps("shop work")
		w.script("kafka up", "pass 40s")
		w.perhaps("shop work", "shop fail-back") // the repair comes later then
	},
	func(w *world) { // a lost hawser
		w.script("hawser link failover prod --yes", "shop work")
		w.perhaps("hawser link failback prod --prepare --yes", "shop work", "pass 20s")
		w.script("network down", "shop work", "stop", "network up", "release")
		w.perhaps("shop work")
		w.script("start", "pass 30s")
	},
	func(w *world) { // hawser finds a loss late
		w.script("kafka flush", "shop work", "stop", "kafka power-cut "+pick(w, "", "events rows", "orders", "invoices"))
		w.script("shop "+pick(w, "write", "work"), "start", "pass 20s")
	},
	func(w *world) { // Kafka loses records, and then fails for some time
		w.script("kafka flush", "shop work", "kafka power-cut "+pick(w, shopTopics...), "shop write", "pass 3s", "network down", "shop write")
		w.script("kafka down", "network up", "pass 40s", "shop obey 2", "shop work", "kafka up", "pass 40s")
	},
	func(w *world) { // a mass deletion
		w.perhaps("kafka flush", "shop work", "kafka power-cut rows")
		w.perhaps("shop write", "pass 3s")
		for _, topic := range shopTopics {
			w.do("kafka delete %s", topic)
		}
		w.do("pass 90s")
	},
	func(w *world) { // most topics are emptied
		w.perhaps("shop write", "pass 3s")
		for _, topic := range shopTopics {
			w.do(pick(w, "kafka trim %s 100%%", "kafka trim %s 100%%", "kafka delete %s"), topic)
		}
		w.do("pass 90s")
	},
	func(w *world) { // the output survives its input and its commit
		w.script("kafka flush", "shop work", "kafka power-cut orders __consumer_offsets")
		w.perhaps("shop work")
	},
	func(w *world) { // the groups lag through an outage
		w.script("shop write", "pass 3s", "network down", "shop write", "kafka down", "network up", "pass 40s", "shop obey 1", "kafka up", "pass 40s")
		w.perhaps("shop write")
	},
	func(w *world) { // Kafka dies before a repair is mirrored
		topic := pick(w, shopTopics...)
		w.script("kafka flush", "shop work", "kafka power-cut "+topic, "hawser mirror pause "+topic, "hawser link repair prod --yes")
		w.script("kafka down", "pass 40s", "shop obey 1")
		w.perhaps("hawser link repair prod --yes")
		w.script("shop work", "kafka up", "pass 40s")
	},
}

// TestTheObedientOperator types only Next: lines after random accidents.
func TestTheObedientOperator(t *testing.T) {
	tier.Search(t, tier.Seeds(t, "HAWSER_OBEDIENT_SEEDS", 16, 2000), func(t *testing.T, seed uint64) {
		simulate(t, seed, func(w *world) {
			w.do("shop open cleanup.policy=%s", pick(w, "compact", "delete"))
			if w.chance(4) {
				w.do("shop hide-commits")
			}
			w.script("protect --config failover.offset.gap=100", "pass 5s")
			for _, accident := range []func(*world){accidents[seed%uint64(len(accidents))], pick(w, accidents...)} {
				w.do("shop work")
				accident(w)
				w.script("shop obey", "shop judge", "pass 10s")
			}
		})
	})
}

// lostTable leaves a table whose Kafka has lost changes of all keys, in several batches of a repair. b and d have changed again.
func (w *world) lostTable() {
	w.script("kafka create t 1 max.message.bytes=220", "kafka write t a=1", "kafka commit t g 1", "protect", "kafka write t a=2 b=2 c=2 d=2 e=2 f=2", "pass 3s",
		"kafka lose t 1", "pass 5s", "kafka write t b=3 d", "pass 2s")
}

func TestARepairIsOnceWhereverItIsInterrupted(t *testing.T) {
	for at, crashed := 1, true; crashed && !t.Failed(); at++ {
		simulate(t, 1, func(w *world) {
			w.lostTable()
			w.do("crash in %d", at)
			_, done := w.try("hawser link repair prod --yes")
			crashed = !done
			w.hawser.planCrash(0)
			w.script("pass 2s", "hawser link repair prod --yes")
			w.shows("hawser link status prod", "held back 2 records")
			w.do("hawser link repair prod --deliver-all t --yes")
			w.shows("kafka read t", "[a=1 b=3 d a=2 c=2 e=2 f=2 b=2 d=2]")
		})
	}
}

func TestARecordThatRacesARepairStaysTheLast(t *testing.T) {
	for _, fate := range []stubtest.Fate{{}, {LoseResponse: true}} {
		simulate(t, 1, func(w *world) {
			w.lostTable()
			var raced atomic.Bool
			w.kafka.Intercept(func(r stubtest.Request) stubtest.Fate {
				if kmsg.Key(r.Key()) != kmsg.Produce || raced.Swap(true) {
					return stubtest.Fate{}
				}
				w.kafka.Write(app, onlyPartition("t"), batch.Record{Key: []byte("a"), Value: []byte("3")})
				w.kafka.Write(app, onlyPartition("t"), batch.Record{Key: []byte("e"), Value: []byte("3")})
				return fate
			})
			w.script("try hawser link repair prod --yes", "hawser link repair prod --yes")
			w.shows("kafka read t", "[a=1 b=3 d a=3 e=3 a=2 a=3 c=2 f=2]")
		})
	}
}

func TestARepairReadsALongLogInSeveralRequests(t *testing.T) {
	simulate(t, 1, func(w *world) {
		w.script("kafka create t 1", "kafka write t a=1", "kafka commit t g 1", "protect", "kafka write t a=2 b=2", "pass 3s", "kafka lose t 1", "pass 5s",
			"kafka write t k#=1 --bytes=900000 --batches=50", "kafka write t b=3", "pass 5s", "network slow Fetch 8s")
		w.shows("hawser link repair prod --yes", "Records written so far: 0", "Wrote 1 record, and held back 1.")
	})
}
