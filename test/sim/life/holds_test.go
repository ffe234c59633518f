package life

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hawserio/hawser/internal/tier"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/meta"
)

// Kafka removes records of topic t early. What hawser has mirrored must come back on day 6, or be gone on day 8.

// removal is one way in which Kafka removes records.
type removal struct {
	table  bool
	config string   // that is set by mistake
	lines  []string // otherwise
	stays  bool     // it never expires
}

var removals = []removal{
	{config: "retention.ms=25200000"},
	{config: "retention.ms=1000"},
	{config: "retention.bytes=150"},
	{config: "cleanup.policy=compact"},
	{config: "cleanup.policy=compact,delete"},
	{config: "cleanup.policy=delete", table: true},
	{config: "cleanup.policy=compact,delete", table: true},
	{config: "cleanup.policy=delete", table: true},
	{lines: []string{"kafka trim t 50%"}},
	{lines: []string{"kafka trim t 100%"}},
	{lines: []string{"kafka delete t"}},
	{lines: []string{"kafka lose t 50%"}, stays: true},
	{lines: []string{"kafka trim t 100%", "kafka trim u 100%"}, stays: true},
}

// holdLife is one life of the topic.
type holdLife struct {
	*world
	removal
	old     map[string]string // the right configs
	began   time.Time
	repairs bool
	kept    []string // the mirrored records that the right configs keep
}

func TestHolds(t *testing.T) {
	t.Parallel()
	tier.Search(t, tier.Seeds(t, "HAWSER_HOLDS", len(removals), 1000), func(t *testing.T, seed uint64) {
		t.Logf("HAWSER_SEED=%d HAWSER_HOLDS=1 go test ./test/sim/life -run 'TestHolds$'", seed)
		simulate(t, seed, liveHold)
	})
}

// The table of these seeds is deleted before hawser reads its config, or is repaired on hawser before a failback.
func TestHoldsOfTables(t *testing.T) {
	t.Parallel()
	for _, seed := range []uint64{5, 18} {
		t.Run(fmt.Sprint(seed), func(t *testing.T) { simulate(t, seed, liveHold) })
	}
}

func liveHold(w *world) {
	h := &holdLife{world: w, removal: removals[w.seed%uint64(len(removals))], repairs: !w.chance(4)}
	h.begin()
	removed := h.remove()
	for n := range w.random.IntN(3) {
		h.until(time.Duration(2*n+w.random.IntN(3)) * day)
		h.event()
	}
	if h.repairs || h.stays {
		h.until(6 * day)
		h.repair()
		h.checkKept()
		return
	}
	h.until(8 * day)
	h.checkFree(removed)
}

func (h *holdLife) begin() {
	h.old = map[string]string{"cleanup.policy": "delete", "retention.ms": "2592000000", "retention.bytes": "100000"}
	if h.table {
		h.old["cleanup.policy"], h.old["retention.ms"] = "compact", "86400000"
	}
	configs := "segment.ms=3600000 min.cleanable.dirty.ratio=0 delete.retention.ms=8640000000" // hawser is stopped on most days
	for name, value := range h.old {
		configs += " " + name + "=" + value
	}
	h.do("kafka create t %d %s", 1+h.random.IntN(2), configs)
	h.script("kafka create u 1 retention.ms=-1", "kafka create v 1 retention.ms=-1", "kafka write u a=#", "kafka write v a=#")
	for _, age := range []string{"96h", "72h", "48h", "1h"} {
		for n := range h.kafka.Topic("t").Partitions {
			h.do("kafka write t/%d %s #=# --age=%s", n, h.record(), age)
		}
	}
	if h.chance(2) {
		h.do("kafka commit t g %d", h.random.IntN(9))
	}
	h.do("protect --config failover.offset.gap=20,topic.config.sync.ms=%d", pick(h.world, 1000, 20_000))
	h.do("pass %dms", 1+h.random.IntN(5000))
	h.began = time.Now()
	h.noteMirrored()
}

func (h *holdLife) record() string {
	if h.table && h.chance(5) {
		return pick(h.world, "a", "b")
	}
	return pick(h.world, "a=#", "b=#", "a=#,c=#")
}

// noteMirrored follows the ledger, all of whose records hawser has had. A table needs only the last record of each key.
func (h *holdLife) noteMirrored() {
	h.kept = nil
	newer := map[string]bool{}
	for _, e := range slices.Backward(h.entries) {
		key := e.tp.String() + e.key
		if e.tp.Topic == "t" && e.text != e.key && !(h.table && newer[key]) {
			h.kept = append(h.kept, e.text)
		}
		newer[key] = true
	}
}

// remove returns the records that Kafka has removed.
func (h *holdLife) remove() []string {
	h.damage("t", true)
	away := h.chance(4)
	if away {
		h.do("stop")
	}
	h.script(h.lines...)
	if h.config != "" {
		h.do("kafka set t %s", h.config)
		h.do("pass 6s")
	}
	if h.table && h.chance(4) { // hawser may never see it
		h.correct()
	}
	if away {
		h.do("start")
	}
	h.do("pass 26s")
	has := h.onKafka()
	return slices.DeleteFunc(slices.Clone(h.kept), func(text string) bool { return has[text] })
}

func (h *holdLife) until(since time.Duration) {
	if rest := time.Until(h.began.Add(since)); rest > 0 {
		h.do("skip %v", rest.Round(time.Second))
		h.do("pass 8s")
	}
}

func (h *holdLife) exists() bool { return h.kafka.Topic("t").Partitions > 0 }

func (h *holdLife) event() {
	h.damage("t", true) // the wrong config goes on removing records
	switch n := h.random.IntN(6); {
	case n == 0:
		h.script("crash", "pass 5s")
		return
	case n == 1 && h.exists():
		h.do("kafka write t %s #=#", h.record())
		h.do("pass 3s")
		h.noteMirrored()
		return
	case n == 2:
		h.script("network down", emergency, "network up")
	default:
		h.do("hawser link failover prod --yes")
	}
	h.do("here write v a=#")
	if h.repairs && h.chance(2) {
		h.do("hawser link repair prod --topics t --yes")
	}
	if h.chance(3) {
		h.do("crash")
	}
	if _, done := h.try("hawser link failback prod --yes"); !done { // it would undo a recovery
		h.do("hawser link failback prod --yes %s", pick(h.world, "--accept-difference", "--accept-difference --recreate=t"))
	}
	h.do("obey")
}

func (h *holdLife) correct() {
	if name, _, is := strings.Cut(h.config, "="); is && h.exists() {
		h.do("kafka set t %s=%s", name, h.old[name])
	}
}

var printedRepair = regexp.MustCompile(`hawser link repair prod( --topics \w+)?`)

func (h *holdLife) repair() {
	h.correct()
	h.do("pass %s", pick(h.world, "1ms", "22s"))
	shown, _ := h.try("hawser link status prod")
	for _, command := range slices.Compact(slices.Sorted(slices.Values(printedRepair.FindAllString(shown, -1)))) {
		h.do("%s --yes", strings.Replace(command, "TOPIC", "t", 1))
	}
	h.do("pass 6s") // Kafka would remove them again
}

// checkKept wants each kept record in Kafka's topic or in an open choice, and each key of a table with its last value.
func (h *holdLife) checkKept() {
	has, held := h.onKafka(), map[string]bool{}
	for _, a := range h.setAside() {
		if a.Cause == meta.CauseHeld && a.Held(h.image()) > 0 {
			maps.Copy(held, h.onHawser(a.Topic.Name, kafka.ReadCommitted))
		}
	}
	for _, text := range h.kept {
		if !has[text] && !held[text] {
			h.fail("L2: after the repair, %s is neither in the live topic nor in a choice", text)
		}
	}
	for _, tp := range h.partitions() {
		if !h.table || tp.Topic != "t" {
			continue
		}
		for key, value := range table(read(h.there(), tp)) {
			if value != key && !slices.Contains(h.kept, value) {
				h.fail("H1: the repair has given the key %s of %s its old value %s", key, tp, value)
			}
		}
	}
}

// checkFree wants nothing to be left of the first day. After a compaction, hawser's own cleaner must be free to follow.
func (h *holdLife) checkFree(removed []string) {
	h.do("pass 12s")
	if rec := h.image().Mirrors[h.image().TopicIDs["t"]]; !h.table && strings.Contains(h.config, "compact") {
		if rec.Spared != nil || len(rec.Replaced) > 0 {
			h.fail("L2: on day 8, the topic still holds %+v and %+v", rec.Spared, rec.Replaced)
		}
		return
	}
	has := h.onHawser("", kafka.ReadUncommitted)
	for _, text := range removed {
		if has[text] {
			h.fail("L2: on day 8, hawser still has %s", text)
		}
	}
}
