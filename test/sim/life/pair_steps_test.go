package life

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/hawserio/hawser/internal/tier"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/rest/api"
	"github.com/hawserio/hawser/test/stubtest"
)

// These tests interrupt a switch and its reversal at each step: by a crash, by the death of the Kafka that becomes live, and by the deletion of
// the link.

var reversedTopics = []string{"debits", "orders", "stock"}

// standBy gives a Kafka with a log, a table and a transaction its standby.
func (w *world) standBy() {
	w.script("target start", "kafka create orders 1", "kafka create stock 1 cleanup.policy=compact", "kafka create debits 1", "kafka write orders o=1 o=2",
		"kafka write stock s=1", "kafka write debits a=1 --in=first", "commit first", "kafka commit orders mail 1", "move --protect --yes", "pass 12s")
}

func (w *world) expectOpen(k *stubtest.Cluster, want bool) {
	w.t.Helper()
	for _, topic := range reversedTopics {
		if k.Allows(app, "WRITE", "TOPIC", topic) != want {
			w.t.Fatalf("a Kafka accepts writes to %s: %v\n%s", topic, !want, w.do("try hawser link status prod"))
		}
	}
}

// expectReversed waits for the end of a reversal. The standby must then be locked and equal, and hawser must have kept nothing of the old links.
func (w *world) expectReversed(live string) {
	w.t.Helper()
	w.do("obey")
	for waited := 0; len(w.image().Links) > 2 || len(stored.Overlapping(w.image(), w.image().LinkIDs[linkName])) > 0; waited += 5 {
		if waited > 600 {
			w.t.Fatalf("the reversal does not end:\n%s", w.do("try hawser link status prod"))
		}
		w.do("pass 5s")
	}
	if got := w.status().Live; got != live {
		w.t.Fatalf("%s is live", got)
	}
	w.expectOpen(w.kafka, live == api.LiveSource)
	w.expectOpen(w.target.Load().Cluster, live == api.LiveTarget)
	w.script(map[string]string{api.LiveSource: "kafka", api.LiveTarget: "target"}[live]+" write orders last=1", "pass 3s")
	for _, topic := range reversedTopics {
		onTarget := w.do("target read %s", topic)
		if strings.Count(onTarget, "lost=1") == 2 { // it has kept the original inside the gap
			onTarget = strings.Replace(onTarget, "lost=1 ", "", 1)
		}
		w.shows("kafka read "+topic, onTarget)
	}
	if img := w.image(); len(img.Fences)+len(img.Outages)+len(img.Histories) > 0 || len(img.Switchovers) > 1 || len(img.Pushes) != len(reversedTopics) {
		w.fail("hawser keeps %d fences, %d outages, %d histories, %d switchovers and %d pushes", len(img.Fences), len(img.Outages), len(img.Histories),
			len(img.Switchovers), len(img.Pushes))
	}
}

func TestADrillSurvivesACrashAtEachWrite(t *testing.T) {
	t.Parallel()
	stride := tier.Size("HAWSER_CRASH_STRIDE", 7, 1)
	for writes, crashed := 1, true; crashed && !t.Failed(); writes += stride {
		crashed = false
		t.Run(fmt.Sprint(writes), func(t *testing.T) {
			simulate(t, uint64(writes), func(w *world) {
				w.standBy()
				ids := w.kafka.Topic("stock").ID
				w.script("never-both debits orders stock", "hawser link failover prod --yes --no-wait", fmt.Sprint("crash in ", writes), "pass 15s")
				crashed = w.hawser.planCrash(0) == 0
				w.expectReversed(api.LiveTarget)
				w.do("hawser link failback prod --yes")
				w.expectReversed(api.LiveSource)
				w.shows("target offset orders mail", "1")
				if w.kafka.Topic("stock").ID != ids {
					w.fail("the drill has replaced a topic")
				}
			})
		})
	}
}

// momentsOfAReversal has arguments of "until", in their order.
var momentsOfAReversal = []string{"link:FENCING", "link:FENCING 20", "link:PROMOTING", "link:PROMOTING 10", "link:HERE", "OPENING", "COMPLETE",
	"link:CLEARING", "link:CONTINUING", "orders:ACTIVE", "orders:LOCKING", "orders:LOCKING 15", "orders:CHECKING", "orders:CHECKING 20", "orders:COPYING"}

// atEachMoment begins a planned failover, and continues the story at each moment of it.
func atEachMoment(t *testing.T, story func(w *world)) {
	for i, moment := range momentsOfAReversal {
		t.Run(moment, func(t *testing.T) {
			simulate(t, uint64(i), func(w *world) {
				w.standBy()
				w.do("hawser link failover prod --yes --no-wait")
				if i > slices.Index(momentsOfAReversal, "link:CONTINUING") { // the old link has these states too
					w.do("until link:CONTINUING")
				}
				w.do("until %s", moment)
				story(w)
			})
		})
	}
}

func TestOneCommandOpensTheOldKafkaAtEachStep(t *testing.T) {
	t.Parallel()
	atEachMoment(t, func(w *world) {
		w.do("stop")
		_, wasLive := w.try("target write orders lost=1")
		w.script("target down", "start", "pass 1s")
		plan := w.do("hawser link failback prod --yes")
		if wasLive && (!strings.Contains(plan, "What you can lose:") || strings.Contains(plan, "What you can lose: nothing")) {
			w.fail("the plan does not say what the old Kafka lacks")
		}
		w.expectOpen(w.kafka, true)
		w.shows("hawser link failback prod --yes", "is live already")
		w.script("kafka write orders o=3", "kafka write stock s=2", "pass 5s", "target up", "pass 20s")
		w.expectReversed(api.LiveSource)
		w.shows("kafka read orders", "o=1 o=2 o=3")
		if wasLive {
			w.shows("kafka read orders", "lost=1")
		}
	})
}

func TestAPairCanBeDeletedAtEachStep(t *testing.T) {
	t.Parallel()
	atEachMoment(t, func(w *world) {
		w.promised = false // the plan was about the standby, and not about hawser's own copies
		for {
			shown, isDeleted := w.try("hawser link delete prod --with-live-mirrors")
			if isDeleted {
				break
			} else if !strings.Contains(shown, "during its failover") && !strings.Contains(shown, "still reversing") {
				w.t.Fatalf("the deletion has failed:\n%s", shown)
			}
			w.do("pass 100ms")
		}
		w.do("pass 5s")
		w.expectOpen(w.target.Load().Cluster, true)
		if img := w.image(); len(img.Links)+len(img.Mirrors)+len(img.Pushes)+len(img.Fences)+len(img.Switchovers) > 0 {
			w.fail("hawser keeps %d links, and %v", len(img.Links), states(img))
		}
	})
}

func TestNobodySeesTheOldLinks(t *testing.T) {
	t.Parallel()
	simulate(t, 0, func(w *world) {
		w.standBy()
		w.script("hawser link failover prod --yes --no-wait", "until link:CONTINUING", "kafka down", "pass 1s")
		for range 2 {
			old := stored.Predecessors(w.image(), w.image().LinkIDs[linkName])
			for _, rt := range w.routes(func(_, path string) bool { return strings.Contains(path, "{link_name}") }) {
				if got := w.rest(rt[0], strings.Replace(rt[1], "{link_name}", old[0].Name, 1), "{}"); !strings.Contains(got, "404 Not Found") {
					t.Errorf("a hidden link answers %s", got)
				}
			}
			w.expectNoHiddenNames()
			w.script("crash", "pass 20s")
		}
		w.do("kafka up")
		w.expectReversed(api.LiveTarget)
		w.expectNoHiddenNames()
	})
}
