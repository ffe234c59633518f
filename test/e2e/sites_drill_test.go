//go:build e2e

package e2e

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/internal/distance"
	"github.com/hawserio/hawser/internal/ports"
	"github.com/hawserio/hawser/internal/tier"
	"github.com/hawserio/hawser/rest/api"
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

// Hawser is 50 ms from both Kafkas, so by itself it copies fewer than 10 commits a second into a partition. Kafka Streams makes more. An agent runs
// beside each Kafka from the beginning, and neither is restarted.
func TestSites_DrillBetweenRegions(t *testing.T) {
	tier.Nightly(t, "it watches each direction for half a minute")
	s := startSites(t, KafkaOptions{}).withApplications()
	near, far := ports.Address(t), ports.Address(t)
	toHawser, err := distance.New(far, farRoundTrip, farWindow)
	fatal(t, err)
	t.Cleanup(toHawser.Close)
	s.h = StartHawser(t, "--set", fmt.Sprintf("listeners=PLAINTEXT://%s,FAR://%s", near, far),
		"--set", fmt.Sprintf("advertised.listeners=PLAINTEXT://%s,FAR://%s", near, toHawser.Addr()),
		"--set", "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,FAR:PLAINTEXT")
	for _, k := range s.both() {
		k.setRoundTrip(farRoundTrip)
		usual, err := os.ReadFile(k.forApps)
		fatal(t, err)
		k.forApps = saved(t, t.TempDir(), "busy.properties", string(usual)+
			"shop.order.ms=10\ncommit.interval.ms=10\npoll.ms=10\nproducer.linger.ms=0\nrepartition.purge.interval.ms=30000\n")
	}
	s.create()
	for _, k := range s.both() {
		startAgent(t, "--link", "prod", "--allow-writes", "--source-bootstrap-server", k.logins, "--source-config", k.direct,
			"--destination-bootstrap-server", toHawser.Addr()).logs(serving)
	}
	s.startOn(s.a)
	s.awaitProtected(s.a)
	s.expectToKeepUp(s.b)
	s.drill(s.expectToKeepUp)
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

// expectToKeepUp watches a standby for half a minute. Its busiest partition must get more commits than two round trips for each would allow.
//
// With such short transactions, Kafka Streams can purge a marker before hawser has fetched it. The cuts then wait 10 s for that marker, so the
// standby gets some time to be close again. One that is too slow would only fall further behind.
func (a *sitesApps) expectToKeepUp(standby *kafkaSite) {
	a.t.Helper()
	const period, withoutAgent = 30 * time.Second, float64(time.Second / (2 * farRoundTrip))
	a.awaitCopies(standby)
	before, began := a.markersOfTotals(standby), time.Now()
	backoff.Sleep(a.t.Context(), period)
	status := a.follow(standby.name+" keeps up", func(status api.LinkStatus) bool {
		a.expectRunning()
		return status.State == api.Protected && status.RPOMs != nil && *status.RPOMs < 5000
	})
	var most int64
	for p, n := range a.markersOfTotals(standby) {
		most = max(most, n-before[p])
	}
	rate := float64(most) / time.Since(began).Seconds()
	a.note("%s has got %.1f commits a second in one partition, and is %d ms behind", standby.name, rate, *status.RPOMs)
	if rate <= withoutAgent {
		tier.TooSlow(a.t, "Kafka Streams has committed only %.1f times a second, which needs no agent", rate)
	}
}

// markersOfTotals counts the offsets without a record in each partition of the results of Kafka Streams.
func (a *sitesApps) markersOfTotals(k *kafkaSite) map[int32]int64 {
	markers, records := map[int32]int64{}, map[int32]int64{}
	for _, r := range a.committed(k, "totals") {
		markers[r.Partition] = r.Offset - records[r.Partition]
		records[r.Partition]++
	}
	return markers
}
