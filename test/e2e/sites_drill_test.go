//go:build e2e

package e2e

import (
	"testing"

	"github.com/hawserio/hawser/rest/api"
)

// Two brokers of hawser share the partitions in a bucket. One of them dies while B stands by, and returns before the switch.
func TestSites_ThroughTwoBrokers(t *testing.T) {
	t.Parallel()
	s := startSites(t, KafkaOptions{}).withApplications()
	brokers := startCluster(t, 2).brokers
	s.h = brokers[0]
	s.startOn(s.a)
	s.protect()
	s.expectClosed(s.b)
	brokers[1].Kill()
	s.awaitCopies(s.b)
	brokers[1].Start()
	s.awaitState(api.Protected)

	s.switchTo(s.b, s.a, "failover")
	s.finishOn(s.b)
	s.judgeSwitch(s.b)
	s.expectExactTotals(s.b)
}

// switchTo makes a planned switch while the applications run, and then restarts them on the live Kafka.
func (a *sitesApps) switchTo(live, old *kafkaSite, verb string) {
	a.t.Helper()
	a.must("link " + verb + " prod --yes")
	a.kill()
	a.expectClosed(old)
	a.judgeSwitch(live)
	a.expectNoLoss(live)
	a.startOn(live)
}
