package life

import (
	"sync/atomic"
	"testing"

	"github.com/hawserio/hawser/internal/tier"
	"github.com/hawserio/hawser/test/market"
)

// TestTheAdviceHarmsNoApplication runs each seed without a repair, with each Next: line, and with all choices delivered.
func TestTheAdviceHarmsNoApplication(t *testing.T) {
	t.Parallel()
	var seeds, chosen atomic.Int64
	tier.Search(t, tier.Seeds(t, "HAWSER_ADVICE", 3*market.Mishaps, 2000), func(t *testing.T, seed uint64) {
		t.Logf("HAWSER_SEED=%d HAWSER_ADVICE=1 go test ./test/sim/life -run TestTheAdvice", seed)
		seeds.Add(1)
		var without market.Outcome
		simulate(t, seed, func(w *world) { without = market.WithoutRepair(seed, simulatedMarket{w}) })
		simulate(t, seed, func(w *world) {
			if market.WithAdvice(seed, simulatedMarket{w}, without) {
				chosen.Add(1)
			}
		})
	})
	t.Logf("%d of %d seeds end in a choice", chosen.Load(), seeds.Load())
}

func TestARepairLeavesNothingOnKafkaWhereverItIsInterrupted(t *testing.T) {
	tier.Long(t, "it repeats a repair for each of its writes")
	for at, crashed := 1, true; crashed && !t.Failed(); at++ {
		simulate(t, 1, func(w *world) {
			w.script("kafka super-users hawser link app", "kafka revoke hawser ALL TOPIC *", "kafka revoke link READ,DESCRIBE_CONFIGS TOPIC *",
				"kafka revoke app READ,WRITE TOPIC *", "kafka create pay 1 message.timestamp.before.max.ms=60000", "kafka create u 1", "kafka create v 1",
				"kafka grant team READ TOPIC pay", "kafka write pay a=1", "protect", "pass 70s", "kafka delete pay", "kafka revoke team READ TOPIC pay", "pass 20s")
			w.do("crash in %d", at)
			_, done := w.try("hawser link repair prod --yes --topics pay")
			crashed = !done
			w.hawser.planCrash(0)
			w.script("pass 2s", "hawser link repair prod --yes --topics pay")
			w.shows("kafka read pay", "[a=1]")
			w.shows("kafka configs pay", "map[message.timestamp.before.max.ms:60000]")
			if added := w.addedACLs(); len(added) != 1 || added[0].Principal != "User:team" {
				w.fail("Kafka has got the ACLs %v", added)
			}
		})
	}
}
