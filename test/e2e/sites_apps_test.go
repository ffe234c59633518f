//go:build e2e

package e2e

import (
	"fmt"
	"strconv"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// sitesTopics are written by testdata/clients/Shop.java, except for the totals. Kafka Streams adds up the orders into those, exactly once.
var sitesTopics = []string{"orders", "debits", "credits", "mails", "totals"}

const (
	sitesPartitions = 3
	// numbersOfARun is more than one run of the applications uses. Each run begins at the next multiple, so no two write the same value.
	numbersOfARun = 1_000_000
)

// sitesApps are Java applications that run on either Kafka, and the ledger of what those have acknowledged.
type sitesApps struct {
	*sites
	shop, sums *watched
	runs       int
	// acknowledged has the value of each record that an ended run has written.
	acknowledged map[trialPlace]string
	// discarded has the records of A that an emergency has left behind, if the operator has given them up. No application gets them any more.
	discarded map[trialPlace]string
}

// withApplications creates their topics on A.
func (s *sites) withApplications() *sitesApps {
	for _, topic := range sitesTopics {
		CreateTopic(s.t, s.a.root, topic, sitesPartitions, int16(len(s.a.nodes)), nil)
	}
	return &sitesApps{sites: s, acknowledged: map[trialPlace]string{}}
}

// startOn starts the applications without local state, and returns when each of them has results.
func (a *sitesApps) startOn(k *kafkaSite) {
	a.t.Helper()
	a.runs++
	before := len(a.committed(k, "totals"))
	a.shop = startWatched(a.t, javaProgram(a.t, "Shop", k.logins, k.forApps, strconv.Itoa(a.runs*numbersOfARun)))
	a.sums = startWatched(a.t, javaProgram(a.t, "Sums", k.logins, "orders", "totals", a.t.TempDir(), "sums", k.forApps))
	a.until("the applications work on "+k.name, func() error {
		a.expectRunning()
		if len(a.shop.said("wrote credits")) < 5 || len(a.shop.said("wrote mails")) < 5 || len(a.committed(k, "totals")) <= before {
			return fmt.Errorf("the shop: %s\nStreams: %s", a.shop.lastLines(), a.sums.lastLines())
		}
		return nil
	})
	a.note("the applications work on %s", k.name)
}

func (a *sitesApps) expectRunning() {
	a.t.Helper()
	a.shop.mustRun()
	a.sums.mustRun()
	if ended := a.shop.said("ended after"); len(ended) > 0 {
		a.t.Fatalf("an application has %v", ended)
	}
}

// kill ends applications whose Kafka is dead or fenced, because they cannot close without it.
func (a *sitesApps) kill() {
	a.t.Helper()
	for _, app := range []*watched{a.shop, a.sums} {
		fatal(a.t, app.process.end(syscall.SIGKILL, time.Minute))
	}
	a.book()
}

// finishOn stops the shop, and then Kafka Streams when it has added up all orders.
func (a *sitesApps) finishOn(k *kafkaSite) {
	a.t.Helper()
	a.expectRunning()
	a.shop.stop()
	a.book()
	a.until("Kafka Streams has added up the orders", func() error {
		if orders, totals := len(a.notDiscarded(k, "orders")), len(a.notDiscarded(k, "totals")); totals < orders {
			return fmt.Errorf("%d orders have %d totals. Streams: %s", orders, totals, a.sums.lastLines())
		}
		return nil
	})
	a.sums.stop()
}

// book adds a run to the ledger. A Kafka that acknowledges an offset of an earlier run has given it a second meaning.
func (a *sitesApps) book() {
	a.t.Helper()
	for _, line := range a.shop.said("wrote ") {
		var r kgo.Record
		var value string
		_, err := fmt.Sscanf(line, "wrote %s %d %d %s", &r.Topic, &r.Partition, &r.Offset, &value)
		fatal(a.t, err)
		if earlier, isUsed := a.acknowledged[placeOf(&r)]; isUsed {
			a.t.Errorf("the offset %v was acknowledged for %s, and again for %s", placeOf(&r), earlier, value)
		}
		a.acknowledged[placeOf(&r)] = value
	}
}

// awaitCopies returns when a standby has committed records of each topic that were written after the call.
func (a *sitesApps) awaitCopies(standby *kafkaSite) {
	a.t.Helper()
	since := time.Now()
	for _, topic := range sitesTopics {
		a.until(standby.name+" gets new "+topic, func() error {
			a.expectRunning()
			for _, r := range a.committed(standby, topic) {
				if r.Timestamp.After(since) {
					return nil
				}
			}
			_, _ = a.status() // it only adds to the message
			return fmt.Errorf("it has none yet. The status is %s", a.shown)
		})
	}
	a.note("%s has got new records of each topic within %v", standby.name, time.Since(since).Round(time.Second))
}
