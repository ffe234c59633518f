//go:build e2e

package e2e

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// TestRunbook_FailBack runs each way back on Kafka 3.9, one after the other on the same topic. A group goes from Kafka to hawser and back each
// time, and reads each record that hawser has acknowledged exactly once.
func TestRunbook_FailBack(t *testing.T) {
	t.Parallel()
	k := NewKafka(t, KafkaOptions{Brokers: 1, Libs: tool(t, "HAWSER_KAFKA39_LIBS"), Guarded: []plainUser{{"app", "app-secret"}}})
	h, s := StartHawser(t), openShop(t)
	a, b := Client(t, k.Bootstrap()), Client(t, h.Kafka)
	CreateTopic(t, a, "orders", 1, 1, map[string]string{"segment.bytes": "50000000"})
	produce(t, a, texts("orders", "first", 0, 5)...)
	h.says(0, "link create prod --sync-groups * --source-bootstrap-server "+k.Bootstrap())
	h.says(0, "mirror create orders --link prod --wait")
	stop := func(name string) func() { return func() { s.stop[name]() } }
	outages := 0
	// outage fails over, lets A get more records, and moves the clients.
	outage := func(flags string, tail int) {
		WaitCaughtUp(t, a, b, "orders", 1, pushPatience)
		outages++
		if outages > 1 { // before, the group does not exist
			waitCommitted(t, b, "billing", "orders", committed(t, a, "billing", "orders"))
		}
		h.says(0, "mirror failover orders --wait "+flags)
		produce(t, a, texts("orders", "tail"+fmt.Sprint(tail), 0, tail)...)
		s.produce(h.Kafka)
		s.consume(h.Kafka)
		s.reads()
	}
	back := func(method string) string {
		out := walkPage(t, "failback.md", "Fail back single topics", runbookVariables(k.Bootstrap(), h, "METHOD="+method), map[string]func(){
			"Stop the applications on hawser": do(stop("consumers"), stop("producers")),
			"Start the applications on Kafka": func() { s.consume(k.Bootstrap()); s.produce(k.Bootstrap()) },
		})
		s.reads()
		s.stop["producers"]()
		s.settle(1)
		s.stop["consumers"]()
		a = Client(t, k.Bootstrap()) // the topic may have a new ID
		WaitCaughtUp(t, a, b, "orders", 1, pushPatience)
		SameAll(t, a, b, "orders", 1)
		return out
	}
	onA := func(prefix string) (n int) {
		for _, value := range valuesOf(visible(t, k.Bootstrap(), "orders", 0)) {
			if strings.HasPrefix(value, prefix) {
				n++
			}
		}
		return n
	}
	quarantined := func(out string) []string {
		return valuesOf(visible(t, h.Kafka, regexp.MustCompile(`hawser\.cut\.orders\.\S+Z`).FindString(out), 0))
	}

	outage("", 0)
	back("")

	outage("--offset-gap 3000", 4)
	if out := back(""); onA("tail4") != 4 || !strings.Contains(out, "The groups 'billing' continue after") {
		t.Errorf("A has %d of its 4 own records, or the group that has passed them is not reported", onA("tail4"))
	}

	outage("", 5)
	back("--translate-offsets")
	if onA("tail5") != 5 {
		t.Errorf("A has %d of its 5 own records", onA("tail5"))
	}

	outage("", 6)
	commit(t, a, "only-on-a", "orders", 3)
	h.says(0, "link update prod --sync-groups billing")
	if saved := quarantined(back("--recreate --force")); onA("tail6") != 0 || !slices.Equal(saved, valuesOf(texts("", "tail6", 0, 6))) {
		t.Errorf("A has %d of its own records, and the quarantine topic has %v", onA("tail6"), saved)
	}
	sameText(t, "map[segment.bytes:50000000] 3", fmt.Sprint(setConfigs(t, a, "orders"), committed(t, a, "only-on-a", "orders")))

	h.says(0, "mirror failover orders --wait")
	produce(t, a, texts("orders", "tail7", 0, 7)...)
	produce(t, b, texts("orders", "mistake", 0, 2)...)
	undone := walkPage(t, "failover.md", "Undo a failover", runbookVariables(k.Bootstrap(), h), nil)
	if saved := quarantined(undone); !slices.Equal(saved, []string{"mistake-0", "mistake-1"}) {
		t.Errorf("the quarantine topic has %v", saved)
	}
	WaitCaughtUp(t, a, b, "orders", 1, pushPatience)
	SameAll(t, a, b, "orders", 1)
	if acls := topicACLs(t, a, "orders"); len(acls) > 0 {
		t.Errorf("the failbacks have left the ACLs %v", acls)
	}

	t.Run("another Kafka", func(t *testing.T) { moveToAnotherKafka(t, k) })
}

// moveToAnotherKafka takes the topic orders from one Kafka to another one, under load.
func moveToAnotherKafka(t *testing.T, k *Kafka) {
	other, h, s := NewKafka(t, KafkaOptions{Brokers: 1}), StartHawser(t), openShop(t)
	s.produce(k.Bootstrap())
	s.consume(k.Bootstrap())
	s.reads()
	h.says(0, "link create prod --sync-groups * --source-bootstrap-server "+k.Bootstrap())
	h.says(0, "mirror create orders --link prod --wait")
	names := runbookVariables(k.Bootstrap(), h, "C="+other.Bootstrap(), "TOPIC=orders", "TOPICS=*")
	walkPage(t, "switching.md", "Push a topic by hand", names, map[string]func(){
		"Stop the producers":       func() { s.stop["producers"]() },
		"Stop the consumers":       func() { s.stop["consumers"]() },
		"Start the consumers on C": func() { s.consume(other.Bootstrap()) },
		"Start the producers on C": func() {
			sameText(t, seen(visible(t, k.Bootstrap(), "orders", 0)), seen(visible(t, other.Bootstrap(), "orders", 0)))
			s.produce(other.Bootstrap())
		},
	})
	s.reads()
	s.stop["producers"]()
	s.settle(1)
}
