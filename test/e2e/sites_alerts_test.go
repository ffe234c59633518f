//go:build e2e

package e2e

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/hawserio/hawser/internal/tier"
	"github.com/hawserio/hawser/rest/api"
)

// watchedSites are two Kafkas whose hawser is scraped each second, so that an alert without a delay cannot slip between two scrapes.
type watchedSites struct {
	*sites
	metrics *metricsRecording
}

// The shipped alert rules are evaluated over the metrics of a drill, and of a disaster in each direction.
func TestSites_AlertsInADrillAndInDisasters(t *testing.T) {
	tier.Nightly(t, "each Kafka is down for more than a minute, and TestAlertRules_EachFiresAndIsSilent has each rule")
	t.Parallel()
	s := watchedSites{sites: startSites(t, KafkaOptions{})}
	CreateTopic(t, s.a.root, "orders", 2, 1, nil)
	s.write(s.a, 20)
	s.h = StartHawser(t)
	// A line would go on accepting connections for a dead Kafka, so hawser connects directly.
	s.must(fmt.Sprintf("link create prod --protect --yes --source-bootstrap-server %s --config %s --target-bootstrap-server %s --target-config %s",
		s.a.logins, s.a.direct, s.b.logins, s.b.direct))
	s.awaitState(api.Protected)
	s.metrics = recordMetrics(t, s.h, time.Second)

	s.must("link failover prod --yes")
	s.awaitStandby(api.OnTarget)
	s.write(s.b, 20)
	s.expectNoAlert("while a drill lasts") // also those that need minutes to fire
	s.must("link failback prod --yes")
	s.awaitStandby(api.OnSource)
	s.write(s.a, 20)
	s.expectNoAlert("after a drill")

	s.disaster(s.a, s.b, "failover", api.OnTarget)
	s.disaster(s.b, s.a, "failback", api.OnSource)
}

// disaster kills the live Kafka when it has records that hawser lacks, and follows the way to a new standby.
func (s watchedSites) disaster(live, standby *kafkaSite, command, liveOn string) {
	s.t.Helper()
	s.h.Stop()
	s.write(live, 5)
	live.KillAll()
	s.h.Start()
	s.awaitState(api.SourceDown)
	s.expectAlerts("while "+live.name+" is down", "HawserLinkNotActive", "HawserMirrorRPOTooHigh", "HawserNoStandby", "HawserTargetBehind")

	s.must("link " + command + " prod --yes")
	s.awaitState(api.FailedOver)
	s.write(standby, 5)
	s.expectAlerts("while "+standby.name+" has no standby", "HawserLinkNotActive", "HawserNoStandby")

	live.revive(s.t)
	s.follow("the status advises a repair", func(status api.LinkStatus) bool { return status.NextAction == api.ActionRepair })
	s.expectAlerts("while only "+live.name+" has some records", "HawserNoStandby", "HawserRecordsStranded", "HawserTargetLacksRecords")

	s.must("link repair prod --yes") // no group reads the topic, so it cannot tell who lacks the records
	s.expectAlerts("while the repair waits for a choice", "HawserChoiceOpen", "HawserNoStandby", "HawserTargetLacksRecords")
	s.must("link repair prod --deliver-all orders --yes")
	s.awaitStandby(liveOn)
	s.expectAlerts("after the repair")
	report := s.must("link report prod")
	if strings.Contains(report, "discarded") {
		s.t.Error("the report takes delivered records for discarded ones")
	}
	for _, want := range []string{"mode EMERGENCY", "delivered by choice: 5", "Source: " + live.logins,
		"Standby: " + standby.logins, "Now " + standby.logins + " is live"} {
		if !strings.Contains(report, want) {
			s.t.Errorf("the report lacks %q", want)
		}
	}
}

func (s watchedSites) write(k *kafkaSite, n int) {
	s.t.Helper()
	client := Client(s.t, k.logins, asApplication, kgo.RecordPartitioner(kgo.RoundRobinPartitioner()))
	defer client.Close()
	for i := range n {
		fatal(s.t, client.ProduceSync(testContext(s.t), &kgo.Record{Topic: "orders", Value: fmt.Append(nil, k.name, i)}).FirstErr())
	}
}

// awaitStandby waits until the metrics that the dashboard shows say that a Kafka is live, and has a standby.
func (s watchedSites) awaitStandby(liveOn string) {
	s.t.Helper()
	s.awaitState(api.Protected)
	s.until("the metrics agree with the status", func() error {
		now := scrapeAll(s.metrics.urls)
		for _, series := range []string{`hawser_link_live{target="0",link="prod",side="` + liveOn + `"}`,
			`hawser_link_protected{target="0",link="prod",state="PROTECTED"}`} {
			if now[series] != 1 {
				return fmt.Errorf("%s is not 1", series)
			}
		}
		return nil
	})
}

func (s watchedSites) expectNoAlert(when string) {
	s.t.Helper()
	if alerts := s.metrics.alerts(); alerts != "" {
		s.t.Errorf("%s, these alerts fire:\n%s", when, alerts)
	}
}

// expectAlerts waits until exactly these alerts would go on firing if nothing changed any more. The check of the link runs only once a minute, so
// its alert is ignored during an outage.
func (s watchedSites) expectAlerts(when string, want ...string) {
	s.t.Helper()
	s.until(fmt.Sprintf("%s, the alerts are %v", when, want), func() error {
		var lasting []string
		for line := range strings.Lines(s.metrics.alerts()) {
			words := strings.Fields(line)
			name, lasts := words[1], words[2] == "lasts"
			if !slices.Contains(alertsOfADisaster, name) {
				s.t.Fatalf("%s, %s has fired", when, name)
			}
			if lasts && (name != "HawserLinkNotReady" || len(want) == 0) {
				lasting = append(lasting, name)
			}
		}
		slices.Sort(lasting)
		if !slices.Equal(lasting, want) {
			return fmt.Errorf("they are %v", lasting)
		}
		return nil
	})
}

// alertsOfADisaster are all that may fire at any moment. The others would be false alarms.
var alertsOfADisaster = []string{"HawserChoiceOpen", "HawserLinkNotActive", "HawserLinkNotReady", "HawserMirrorRPOTooHigh", "HawserNoStandby",
	"HawserRecordsStranded", "HawserTargetBehind", "HawserTargetLacksRecords"}
