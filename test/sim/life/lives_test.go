package life

import (
	"fmt"
	"strings"
	"testing"

	"github.com/hawserio/hawser/internal/tier"
	"github.com/hawserio/hawser/kafka"
)

// generators each tell one kind of life. They draw from world.random, and never by what a cluster has answered. So a seed gives the same lines.
var generators = []func(*world){drills, outages, singleTopics, damagedFailback, restlessOperator, damagedStandby, pushes, sparsePushes}

// live runs the life of a seed.
func live(w *world) { generators[w.seed%uint64(len(generators))](w) }

func TestLives(t *testing.T) {
	t.Parallel()
	n := countPositions(t)
	tier.Search(t, tier.Seeds(t, "HAWSER_SIM_LIVES", 2*len(generators), 10_000), func(t *testing.T, seed uint64) {
		t.Logf("HAWSER_SEED=%d HAWSER_SIM_LIVES=1 go test ./test/sim/life -run TestLives", seed)
		simulate(t, seed, func(w *world) { liveWithLosses(w, n) })
	})
}

// liveWithLosses also lets Kafka lose log ends, and judges the positions of groups.
func liveWithLosses(w *world, n *positionCounts) {
	w.restful = w.seed/uint64(len(generators))%2 == 1
	w.pickEvidence()
	w.shaker = newShaker(w, n)
	live(w)
}

// These faults need an exact moment, which their seeds hit.
func TestLivesThatHaveFailed(t *testing.T) {
	t.Parallel()
	for name, seed := range map[string]uint64{
		"a canceled failback waits for the operator": 9300107,
		"a marker is lost during the copy":           9300251,
		"a failover waits for a sync":                9302755,
		"a cancel follows the deletion of a topic":   31120121,
		"a topic with stranded records is recreated": 179620771,
		"a record follows one whose marker is lost":  179619275,
		"a tombstone of a repair arrives late":       401613833,
	} {
		t.Run(name, func(t *testing.T) { simulate(t, seed, live) })
	}
	n := countPositions(t)
	for name, seed := range map[string]uint64{
		"a tombstone arrives late beside a loss": 401613833,
		"a failover follows a failback at once":  401615300,
		"a failover follows a restart at once":   401615804,
	} {
		t.Run(name, func(t *testing.T) { simulate(t, seed, func(w *world) { liveWithLosses(w, n) }) })
	}
}

// populate gives Kafka topics that share transactions. The one named table is compacted.
func (w *world) populate(names ...string) (all []kafka.TopicPartition) {
	for _, name := range names {
		configs := pick(w, "", "retention.ms=86400000", "message.timestamp.type=LogAppendTime")
		if name == "table" {
			configs = "cleanup.policy=compact segment.ms=10000 min.cleanable.dirty.ratio=0"
		}
		w.do("kafka create %s %d %s", name, 1+w.random.IntN(2), configs)
	}
	all = w.partitions()
	w.work("kafka", all, 8)
	return all
}

// work has the applications take up to so many actions on a side, which may refuse them.
func (w *world) work(where string, all []kafka.TopicPartition, most int) {
	for range w.random.IntN(most + 1) {
		tp := pick(w, all...)
		place := placeOf(tp)
		records := pick(w, "a=#", "b=#", "c=#,d=#", "a=#,e=#,f=#")
		if tp.Topic == "table" && w.chance(5) {
			records = pick(w, "a", "b")
		}
		if w.age != 0 {
			records += fmt.Sprint(" --age=", w.age)
		}
		switch w.random.IntN(8) {
		case 0, 1:
			w.try("live consume %s %s %d", place, w.groupName(pick(w, 1, 2)), 1+w.random.IntN(5))
		case 2, 3:
			w.try("%s write %s %s --in=%s", where, place, records, where)
		case 4:
			w.try("%s %s", pick(w, "commit", "commit", "abort"), where)
		default:
			w.try("%s write %s %s", where, place, records)
		}
	}
}

// storm lets time pass while the applications work, requests get lost or arrive late, and hawser crashes. more runs in each round.
func (w *world) storm(all []kafka.TopicPartition, rounds int, more func()) {
	w.do("network faults %d", pick(w, 0, 3, 8))
	for range rounds {
		if w.chance(4) {
			w.do("crash in %d", 1+w.random.IntN(pick(w, 6, 40)))
		}
		more()
		w.do("pass %s", pick(w, "10ms", "100ms", "500ms", "1s", "2s"))
		w.work("live", all, min(3, 3*len(all)))
	}
	w.do("network faults 0")
	w.do("crash in 0")
}

func (w *world) endTransactions() {
	w.try("commit kafka")
	w.try("commit live")
}

// settle brings the link back to its standby, and judges.
func (w *world) settle() {
	w.endTransactions()
	w.mayRest()
	w.do("obey")
	w.kafka.Maintain() // writes the markers of commits that have waited for a broker
	w.do("pass 2s")
	w.do("judge")
}

// loseKafka fails over while Kafka cannot be reached. Its applications go on for a moment.
func (w *world) loseKafka(all []kafka.TopicPartition, command string) {
	w.shake(all)
	w.do("pass 2s")
	w.do("network down")
	w.work("kafka", all, pick(w, 0, 6))
	w.endTransactions()
	if w.shaker != nil && strings.HasPrefix(command, "hawser mirror") { // which shows no plan by itself
		w.do("%s --dry-run", strings.Replace(command, " --wait", "", 1))
	}
	w.do("%s", command)
	w.do("here write %s z=#", all[0].Topic)
	w.work("live", all, 12)
	w.do("network up")
	w.do("pass 3s")
	w.mayRest()
}

const emergency = "hawser link failover prod --accept-loss --yes"

// drills is a planned failover and its failback.
func drills(w *world) {
	all := w.populate("orders", "table")
	w.do("protect")
	w.shake(all)
	w.endTransactions()
	w.do("hawser link failover prod --yes --no-wait")
	w.storm(all, 3, func() {})
	w.endTransactions()
	w.do("until link:HERE")
	w.mayRest()
	w.work("live", all, 12)
	w.do("hawser link failback prod --yes --no-wait %s", pick(w, "", "--prepare"))
	w.storm(all, 6, func() {})
	w.settle()
}

// outages has two emergency failovers. Both sides change configs, and the operator cancels failbacks.
func outages(w *world) {
	all := w.populate("orders", "payments", "table")
	w.do("protect --config failover.offset.gap=%d", pick(w, 4, 30, 300))
	for n := range 2 {
		w.work("kafka", all, 6)
		w.loseKafka(all, emergency)
		w.do("kafka set orders retention.ms=%d", 100_000_000+n)
		w.do("here set %s retention.bytes=%d", pick(w, "orders", "payments"), 100_000_000+n)
		w.storm(all, 10, func() {
			if w.chance(3) {
				w.try("hawser link failback prod --yes --no-wait %s", pick(w, "", "", "--prepare", "--prepare", "--cancel", "--recreate=orders"))
			}
		})
		w.settle()
	}
}

// singleTopics returns topics alone or together, with each method. An application can get past a missing lock, and a tool resets configs.
func singleTopics(w *world) {
	all := w.populate("orders", "payments")
	w.do("mirror")
	w.loseKafka(all, fmt.Sprint("hawser mirror failover orders payments --wait --offset-gap ", pick(w, 0, 4, 30, 30)))
	method := pick(w, "", "", "--translate-offsets", "--recreate", "--discard-writes")
	lock := pick(w, "", "", "", "--no-lock")
	w.storm(all, 16, func() {
		topics := pick(w, "orders", "payments", "orders payments", "orders payments")
		switch w.random.IntN(10) {
		case 0, 1, 2, 3:
			w.try("hawser mirror failback %s --yes %s %s %s", topics, pick(w, "", method), lock, pick(w, "", "--prepare"))
		case 4:
			w.try("hawser mirror failback %s --cancel", topics)
		case 5:
			w.try("in orders:COPYING kafka write orders x=#")
		case 6:
			w.try("in orders:COPYING kafka reset-configs orders")
		}
	})
	w.endTransactions()
	w.mayRest()
	for _, topic := range []string{"orders", "payments"} {
		w.try("in %[1]s:CANCELING until %[1]s:CANCELED,%[1]s:FAILED", topic)
	}
	for _, flags := range []string{method, "", "--translate-offsets", "--translate-offsets --accept-difference", "--recreate --accept-difference"} {
		for _, topic := range []string{"orders", "payments"} {
			w.try("in %s:STOPPED hawser mirror failback %s --yes --wait %s", topic, topic, flags)
		}
	}
	w.do("until orders:ACTIVE")
	w.do("until payments:ACTIVE")
	w.do("pass 9s") // for late requests
	w.do("judge")
}

// pushes copies a topic of hawser, whose first records may be gone, to a Kafka that lacks it.
func pushes(w *world) {
	all := []kafka.TopicPartition{{Topic: "orders"}, {Topic: "orders", Partition: 1}}
	w.do("target orders 2")
	w.do("here write orders a=# --batches=4")
	w.do("here trim orders %d", w.random.IntN(5))
	w.work("live", all, 30)
	w.do("hawser push create orders --link prod %s", pick(w, "", "", "--translate-offsets"))
	w.storm(all, 20, func() { w.work("live", all, 4) })
	w.endTransactions()
	w.mayRest()
	w.do("hawser push complete orders --link prod --wait")
	w.do("pass 9s")
	w.do("judge")
}

// harm does one kind of damage to a topic of Kafka.
func (w *world) harm(tp kafka.TopicPartition) {
	place := placeOf(tp)
	switch w.random.IntN(6) {
	case 0, 1:
		w.try("kafka lose %s %s", place, pick(w, "0", "30%", "60%", "90%"))
	case 2:
		w.try("kafka trim %s %s", place, pick(w, "50%", "100%"))
	case 3:
		w.do("kafka delete %s", tp.Topic)
	case 4:
		w.do("kafka delete %s", tp.Topic)
		w.do("kafka create %s 2", tp.Topic)
	case 5:
		w.do("kafka reset-acls")
	}
}

// damagedFailback damages Kafka once, in any stage.
func damagedFailback(w *world) {
	all := w.populate("orders", "payments")
	w.do("protect --config failover.offset.gap=30")
	w.loseKafka(all, emergency)
	stage := pick(w, "STOPPED", "LOCKING", "CHECKING", "SAVING", "DELETING", "PREPARING", "COPYING", "DRAINING", "HANDING_OVER", "OPENING", "FETCHING")
	switch stage {
	case "STOPPED":
	case "SAVING", "DELETING":
		w.try("hawser link failback prod --yes --no-wait --recreate=orders,payments")
	default:
		w.try("hawser link failback prod --yes --no-wait")
	}
	w.try("until %s %d 20s", stage, w.random.IntN(8))
	if w.chance(8) {
		w.do("kafka rebuild")
	} else {
		w.harm(all[0])
	}
	w.storm(all, 4, func() {})
	w.settle()
}

// damagedStandby damages Kafka again and again, whatever the state of the mirror topics is. No record that hawser has had may be lost.
func damagedStandby(w *world) {
	all := w.populate("orders", "payments")
	w.do("protect")
	for range 8 {
		w.work("kafka", all, 6)
		w.do("pass %s", pick(w, "1ms", "1s"))
		w.do("crash in %d", pick(w, 0, 0, 1+w.random.IntN(30)))
		w.try("%s", pick(w, "network down", "network up", "network up", "disk full", "disk free", "disk free", "kafka elect orders 2",
			"hawser mirror pause orders", "hawser mirror resume orders", "hawser mirror promote payments", "hawser link failover prod --no-fence --yes --no-wait"))
		w.harm(pick(w, all...))
		w.do("pass %s", pick(w, "1ms", "1s", "7s", "12s"))
		w.do("judge copies")
	}
}

// restlessOperator gives commands at any moment, while parts of both clusters fail.
func restlessOperator(w *world) {
	all := w.populate("orders", "payments")
	w.do("protect --config failover.offset.gap=100")
	w.shake(all)
	heal := func() {
		w.script("network up", "kafka up", "kafka controller up", "kafka elect orders 1", "disk free")
	}
	w.storm(all, 14, func() {
		switch w.random.IntN(7) {
		case 0:
			w.do("%s", pick(w, "network down", "kafka down", "kafka broker-down 2", "kafka controller down", "kafka elect orders -1", "disk full"))
		case 1:
			heal()
		case 2:
			w.do("pass %s", pick(w, "4s", "10s"))
		case 3, 4:
			w.try("hawser link failover prod --yes --no-wait %s", pick(w, "", "", "--accept-loss", "--no-fence", "--cancel"))
		default:
			w.try("hawser link failback prod --yes --no-wait %s", pick(w, "", "", "--prepare", "--cancel"))
		}
	})
	heal()
	w.settle()
}
