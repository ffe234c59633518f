//go:build e2e

package e2e

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/internal/tier"
	"github.com/hawserio/hawser/rest/api"
)

// One broker of A dies, and two minutes later the rest. The two versions of Kafka have different protocols for transactions.
func TestSites_BrokersDieOneAfterTheOther(t *testing.T) {
	tier.Nightly(t, "it needs six brokers for five minutes, and TestTwinsOfAPair has the same ledger")
	for _, version := range []string{"39", "44"} {
		t.Run("kafka"+version, func(t *testing.T) {
			s := startSites(t, KafkaOptions{Brokers: 3, Libs: tool(t, "HAWSER_KAFKA"+version+"_LIBS")}).withApplications()
			// One partition of this topic loses its only replica, so the cuts must go on without it.
			CreateTopic(t, s.a.root, "clicks", 3, 1, nil)
			s.h = StartHawser(t)
			s.startOn(s.a)
			s.protect()
			s.awaitCopies(s.b)
			s.expectClosed(s.b)

			s.note("broker 3 of A dies")
			s.a.Kill(t, 3)
			restDies := time.Now().Add(2 * time.Minute)
			s.follow("the status names the topic without a leader", func(status api.LinkStatus) bool {
				return status.State != api.Protected && strings.Contains(s.shown, "clicks")
			})
			backoff.Sleep(t.Context(), time.Until(restDies)-20*time.Second)
			s.awaitCopies(s.b)
			backoff.Sleep(t.Context(), time.Until(restDies))
			s.a.lines[0].Close()
			s.loseA()
		})
	}
}

// Hawser has nothing but a bucket, and loses its disk before the disaster. When A is back, the status leads home.
func TestSites_DisasterWithHawserOnABucket(t *testing.T) {
	tier.Nightly(t, "TestSites_ThroughTwoBrokers has a bucket too")
	s := startSites(t, KafkaOptions{}).withApplications()
	s.h = StartHawser(t, onlyBucketArgs(startS3(t))...)
	s.startOn(s.a)
	s.protect()
	s.h.LoseDisk()
	s.awaitState(api.Protected)
	s.awaitCopies(s.b)
	s.a.setRoundTrip(20 * time.Second)
	s.loseA()

	s.a.setRoundTrip(0)
	s.a.revive(t)
	s.obeyUntilProtected()
	s.discarded = s.valuesByPlace(s.a)
	for place := range s.valuesByPlace(s.b) {
		delete(s.discarded, place)
	}
	s.expectClosed(s.a)
	s.startOn(s.b)
	s.awaitCopies(s.a)
	s.switchTo(s.a, "failback")
	s.finishOn(s.a)
	s.awaitProtected(s.a)
	s.expectOneMeaning(s.b)
}

// obeyUntilProtected types what the status advises, and discards the records that a repair holds back. A transaction that was open when A died
// ends only with its timeout, and can need a second repair with a second choice.
func (s *sites) obeyUntilProtected() {
	s.t.Helper()
	const typedMax = 4
	for typed := 0; ; typed++ {
		var line string
		status := s.follow("the status asks for a command, or the link is protected", func(status api.LinkStatus) bool {
			has := func(code string) bool {
				return slices.ContainsFunc(status.Causes, func(c api.Cause) bool { return c.Code == code })
			}
			if has("RECORDS_HELD_BACK") && !has("RECORDS_STRANDED") { // the repair then only shows the choices
				line = "link repair prod --discard .* --yes"
			} else if strings.HasPrefix(status.NextCommand, "hawser link repair prod") {
				line = "link repair prod --yes"
			}
			return status.State == api.Protected || line != ""
		})
		if status.State == api.Protected {
			return
		} else if typed == typedMax {
			s.t.Fatalf("after %d commands, the status is %s", typed, s.shown)
		}
		s.must(line)
	}
}

// loseA kills A some seconds after hawser has begun to lag. If only some partitions lag, hawser then has parts of transactions, and commits without
// their output.
func (a *sitesApps) loseA() {
	a.t.Helper()
	backoff.Sleep(a.t.Context(), 5*time.Second)
	a.expectRunning()
	a.note("A dies")
	a.a.KillAll()
	a.kill()
	a.awaitState(api.SourceDown)
	a.must("link failover prod --yes")
	if status := a.awaitState(api.FailedOver); status.LiveOn != api.OnTarget {
		a.t.Errorf("%s is live, and the status is %s", status.LiveOn, a.shown)
	}
	a.judgeSwitch(a.b)
	if a.expectOneMeaning(a.b) == 0 {
		a.t.Error("B lacks no record, so the disaster has shown nothing")
	}
	a.startOn(a.b)
	a.finishOn(a.b)
	a.judgeSwitch(a.b)
	a.expectExactTotals(a.b)
}
