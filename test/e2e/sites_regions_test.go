//go:build e2e

package e2e

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/internal/distance"
	"github.com/hawserio/hawser/internal/ports"
	"github.com/hawserio/hawser/internal/tier"
	"github.com/hawserio/hawser/rest/api"
)

// busyApplications makes Kafka Streams commit as often as it can. It then also purges records that hawser has not fetched yet.
const busyApplications = `shop.order.ms=15
commit.interval.ms=25
poll.ms=10
producer.linger.ms=0
producer.retry.backoff.ms=2
repartition.purge.interval.ms=5000
`

// Hawser is 50 ms from both Kafkas, so by itself it copies fewer than 10 commits a second into a partition. Kafka Streams makes more. An agent runs
// beside each Kafka from the beginning, and neither is restarted.
func TestSites_DrillBetweenRegions(t *testing.T) {
	tier.Nightly(t, "it watches the standby three times for 20 s")
	s := startSites(t, KafkaOptions{Properties: []string{"add.partitions.to.txn.retry.backoff.ms=2"}}).withApplications()
	near, far := ports.Address(t), ports.Address(t)
	toHawser, err := distance.New(far, farRoundTrip, farWindow)
	fatal(t, err)
	t.Cleanup(toHawser.Close)
	s.h = StartHawser(t, "--set", fmt.Sprintf("listeners=PLAINTEXT://%s,FAR://%s", near, far),
		"--set", fmt.Sprintf("advertised.listeners=PLAINTEXT://%s,FAR://%s", near, toHawser.Addr()),
		"--set", "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,FAR:PLAINTEXT",
		"--set", "hawser.log.level=debug") // the log then has a line for each cut
	for _, k := range s.both() {
		k.setRoundTrip(farRoundTrip)
		usual, err := os.ReadFile(k.forApps)
		fatal(t, err)
		k.forApps = saved(t, t.TempDir(), "busy.properties", string(usual)+busyApplications)
	}
	s.startOn(s.a)
	s.create()
	s.must("link update prod --config agent.principals=User:ANONYMOUS")
	for _, k := range s.both() {
		startAgent(t, "--link", "prod", "--allow-writes", "--source-bootstrap-server", k.logins, "--source-config", k.direct,
			"--destination-bootstrap-server", toHawser.Addr()).logs(serving)
	}
	s.awaitProtected(s.a)
	s.expectToKeepUp(s.b)
	s.drill(s.expectToKeepUp)
}

// expectToKeepUp watches a standby, whose busiest partition must get more commits than two round trips for each would allow. The standby must be
// close all the time, both by its own offsets and by the status. The status can show up to twice the true lag.
func (a *sitesApps) expectToKeepUp(standby *kafkaSite) {
	a.t.Helper()
	const period, lagMax, withoutAgent = 20 * time.Second, 5 * time.Second, float64(time.Second / (2 * farRoundTrip))
	live, logged := a.otherThan(standby), len(a.hawserLog())
	before, began := a.markersOfTotals(live), time.Now()
	watch := lagWatch{sites: a.sites, live: live, standby: standby}
	var lags, rpos []time.Duration
	for n := 0; time.Since(began) < period && backoff.Sleep(a.t.Context(), 250*time.Millisecond); n++ {
		lag, slowest := watch.measure()
		lags = append(lags, lag)
		if n%4 == 0 {
			rpos = append(rpos, a.protectedRPO())
			a.note("%s is %v behind with %v, and the status says %v", standby.name, lag, slowest, rpos[len(rpos)-1])
		}
	}
	var most int64
	for p, n := range a.markersOfTotals(live) {
		most = max(most, n-before[p])
	}
	rate := float64(most) / time.Since(began).Seconds()
	a.expectRunning()
	slices.Sort(lags)
	worst, worstRPO := lags[len(lags)-1], slices.Max(rpos)
	a.note("at %.1f commits a second in one partition, %s was %v behind in the median, and at most %v. The status said at most %v. %s", rate,
		standby.name, lags[len(lags)/2], worst, worstRPO, causesOfLag(a.hawserLog()[logged:]))
	if worst > lagMax || worstRPO > 2*lagMax {
		a.t.Errorf("%s has not kept up", standby.name)
	}
	if rate <= withoutAgent {
		a.t.Errorf("Kafka Streams has committed only %.1f times a second, which needs no agent. This test needs a machine with more time", rate)
	}
}

// protectedRPO asks over REST, because a command each second would take CPU time from the applications.
func (s *sites) protectedRPO() time.Duration {
	s.t.Helper()
	var status api.LinkStatus
	s.h.decode(s.h.Must("GET", s.h.path("/links/prod/status"), nil), &status)
	if status.State != api.Protected || status.RPOMs == nil {
		s.t.Errorf("%s. %s\n%+v\n%+v", status.State, status.Summary, status.Causes, status.Standby)
		return 0
	}
	return time.Duration(*status.RPOMs) * time.Millisecond
}

func (s *sites) hawserLog() []byte {
	text, err := os.ReadFile(s.h.logPath())
	fatal(s.t, err)
	return text
}

// causesOfLag sums up a part of hawser's log. The link rests after a slow cut, and a purge that overtakes hawser interrupts its partition.
func causesOfLag(log []byte) string {
	var took []string
	for _, found := range regexp.MustCompile(`made a cut for a standby.*took\W+([^\s"}]+)`).FindAllSubmatch(log, -1) {
		if d, err := time.ParseDuration(string(found[1])); err == nil {
			took = append(took, d.Round(time.Millisecond).String())
		}
	}
	return fmt.Sprintf("%d purges have overtaken hawser, and its cuts took %v", bytes.Count(log, []byte("transactions_ended")), took)
}

// lagWatch measures the lag of a standby by the offsets of both Kafkas.
type lagWatch struct {
	*sites
	live, standby *kafkaSite
	// unreached has the last stable offsets of the live Kafka that the standby has not reached yet, the oldest first.
	unreached []stableOffsets
}

type stableOffsets struct {
	at     time.Time
	listed kadm.ListedOffsets
}

// measure returns for how long the standby has lacked a committed record, and a partition that lacks it.
func (w *lagWatch) measure() (lag time.Duration, slowest string) {
	w.t.Helper()
	const ofStreams = "sums-KSTREAM-REDUCE-STATE-STORE-0000000003-"
	topics := append([]string{ofStreams + "repartition", ofStreams + "changelog"}, sitesTopics...)
	at := time.Now()
	stable, err := w.live.admin.ListCommittedOffsets(testContext(w.t), topics...)
	fatal(w.t, errors.Join(err, stable.Error()))
	ends, err := w.standby.admin.ListEndOffsets(testContext(w.t), topics...)
	fatal(w.t, errors.Join(err, ends.Error()))
	for w.unreached = append(w.unreached, stableOffsets{at, stable}); len(w.unreached) > 0; w.unreached = w.unreached[1:] {
		w.unreached[0].listed.Each(func(then kadm.ListedOffset) {
			if end, _ := ends.Lookup(then.Topic, then.Partition); end.Offset < then.Offset {
				slowest = max(slowest, fmt.Sprint(then.Topic, "/", then.Partition))
			}
		})
		if slowest != "" {
			return time.Since(w.unreached[0].at).Round(100 * time.Millisecond), slowest
		}
	}
	return 0, "no partition"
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
