//go:build e2e

package e2e

import (
	"errors"
	"fmt"
	"maps"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/hawserio/hawser/schema/schematest"
)

// Two brokers of hawser share the partitions in a bucket. One of them is killed and restarted while B stands by, and then follows a drill. Each
// Kafka has its own schema registry.
func TestSites_ThroughTwoBrokers(t *testing.T) {
	t.Parallel()
	s := startSites(t, KafkaOptions{}).withApplications()
	brokers := startCluster(t, 2).brokers
	s.h = brokers[0]
	s.startOn(s.a)
	r := startRegistries(t)
	s.protect(strings.Replace(r.flags(), "schema.sync.ms=200", "schema.sync.ms=2000", 1))
	s.expectClosed(s.b)
	brokers[1].Kill()
	brokers[1].Start()
	s.awaitCopies(s.b)
	s.awaitProtected(s.a)
	registryOf := map[*kafkaSite]*schematest.Server{s.a: r.source, s.b: r.target}
	s.drill(func(standby *kafkaSite) {
		s.expectNewSchemaToArrive(registryOf[s.otherThan(standby)], registryOf[standby], "for-"+standby.name)
		s.awaitCopies(standby)
	})
	r.waitModes(r.target, "map[:IMPORT]")
}

// expectNewSchemaToArrive registers a schema as a producer does.
func (s *sites) expectNewSchemaToArrive(live, standby *schematest.Server, subject string) {
	s.t.Helper()
	code, answer := live.Call("POST", "/subjects/"+subject+"/versions", fmt.Sprintf(`{"schema":%q}`, subject))
	var id int
	if _, err := fmt.Sscanf(answer, `{"id":%d}`, &id); err != nil {
		s.t.Fatalf("the live registry answers %d: %s", code, answer)
	}
	s.until("the other registry has the schema", func() error {
		if _, answer := standby.Call("GET", fmt.Sprint("/schemas/ids/", id), ""); !strings.Contains(answer, subject) {
			return errors.New(answer)
		}
		return nil
	})
}

// drill takes the running applications from A to B and back. watch gets the standby of each time, while they write.
func (a *sitesApps) drill(watch func(standby *kafkaSite)) {
	a.t.Helper()
	before := topicIDs(a.t, a.a.root)
	a.switchTo(a.b, "failover")
	a.awaitProtected(a.b)
	watch(a.a)
	a.switchTo(a.a, "failback")
	a.awaitProtected(a.a)
	watch(a.b)
	a.finishOn(a.a)
	a.awaitEqual()
	a.judgeSwitch(a.a)
	a.expectNoLoss(a.a)
	a.expectExactTotals(a.a)
	after := topicIDs(a.t, a.a.root)
	maps.DeleteFunc(before, func(name string, id kadm.TopicID) bool {
		return after[name] == id || strings.HasPrefix(name, "hawser.")
	})
	if len(before) > 0 {
		a.t.Errorf("the drill has deleted these topics of A: %v", before)
	}
}

// switchTo makes a planned switch while the applications run, and then restarts them on the live Kafka.
func (a *sitesApps) switchTo(live *kafkaSite, verb string) {
	a.t.Helper()
	old := a.otherThan(live)
	lacked := a.expectOneMeaning(live) // a disaster may have left records on the other Kafka
	a.must("link " + verb + " prod --yes")
	a.kill()
	a.expectClosed(old)
	a.judgeSwitch(live)
	if lacks := a.expectOneMeaning(live); lacks > lacked {
		a.t.Errorf("the switch has lost %d acknowledged records", lacks-lacked)
	}
	a.startOn(live)
}
