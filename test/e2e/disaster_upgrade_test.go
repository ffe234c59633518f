//go:build e2e

package e2e

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hawserio/hawser/internal/eventually"
	"github.com/hawserio/hawser/internal/tier"
)

// heldDisaster is a pair of the previous release that has lost its line to the live Kafka. That Kafka has two records that the standby lacks.
type heldDisaster struct {
	heldReversal
	// failsOverAfter is the number of brokers that are upgraded before the failover. It is 0 if the release has begun the failover.
	failsOverAfter, upgraded int
	hasNewRecords            bool
}

// TestLives_UpgradeInEachStageOfADisaster wants this version to finish the failover and the repair, and to fail back. In the stages "dead", the
// failover runs between the upgrades of two brokers.
func TestLives_UpgradeInEachStageOfADisaster(t *testing.T) {
	tier.Nightly(t, "builds a released version")
	t.Parallel()
	for _, stage := range []string{"dead-1", "dead-2", "opening", "opened", "back", "repairing", "repaired"} {
		t.Run(stage, func(t *testing.T) {
			upgradeFrom(t, previousRelease, func(t *testing.T, old string, h *Hawser) upgraded {
				d := &heldDisaster{heldReversal: startTwoKafkas(t).beginPair(t, old, h)}
				d.loseLiveKafka()
				d.holdIn(stage)
				return d
			})
		})
	}
}

func (d *heldDisaster) loseLiveKafka() {
	waitCommitted(d.t, d.to.client, d.topic, d.topic, pairOffset)
	d.from.line.Refuse()
	produce(d.t, d.from.client, texts(d.topic, "late", 0, 2)...)
	d.releasedSays("link status prod", "SOURCE DOWN")
}

func (d *heldDisaster) holdIn(stage string) {
	if _, err := fmt.Sscanf(stage, "dead-%d", &d.failsOverAfter); err == nil {
		return
	}
	if stage == "opening" {
		d.delayLines(150 * time.Millisecond)
		d.run("link failover prod --yes --no-wait")
		d.to.line.Refuse()
		return
	}
	d.run("link failover prod --yes")
	d.writeNewRecords()
	if stage == "opened" {
		return
	}
	d.from.line.Allow()
	d.releasedSays("link status prod", "hawser link repair prod")
	switch stage {
	case "repairing":
		d.interruptRepair()
	case "repaired":
		d.run("link repair prod --yes")
		d.from.line.Refuse()
	}
}

// interruptRepair cuts both lines when the standby has the late records, but hawser has not heard that yet.
func (d *heldDisaster) interruptRepair() {
	d.delayLines(300 * time.Millisecond)
	repair := d.released("link repair prod --yes")
	fatal(d.t, repair.Start())
	eventually.Within(d.t, pushPatience, "the repair writes", func() (bool, []string) {
		values := d.valuesOn(d.to)
		return slices.Contains(values, "late-0"), values
	})
	d.from.line.Refuse()
	d.to.line.Refuse()
	_ = repair.Process.Kill() // it may have ended
	_ = repair.Wait()
}

func (d *heldDisaster) writeNewRecords() {
	if d.hasNewRecords {
		return
	}
	d.hasNewRecords = true
	eventually.Within(d.t, pushPatience, "the standby is live", func() (bool, string) { return d.isWritable(d.to), "" })
	d.wantGroupOn(d.to)
	produce(d.t, d.to.client, texts(d.topic, "new", 0, 2)...)
}

func (d *heldDisaster) valuesOn(k heldKafka) []string {
	return valuesOf(visible(d.t, k.Bootstrap(), d.topic, 0))
}

func (d *heldDisaster) check() {
	d.delayLines(0)
	d.to.line.Allow()
	d.h.waitSays("link list", "prod")
	d.upgraded++
	if d.upgraded == d.failsOverAfter {
		d.failOver()
	}
}

func (d *heldDisaster) failOver() {
	d.h.waitSays("link status prod", "SOURCE DOWN")
	d.h.says(0, "link failover prod --yes")
	d.writeNewRecords()
}

func (d *heldDisaster) finish() {
	if d.upgraded < d.failsOverAfter { // there is only one broker
		d.failOver()
	}
	d.writeNewRecords()
	d.from.line.Allow()
	eventually.Within(d.t, pushPatience, "the old Kafka stands by", func() (bool, string) {
		status, _ := d.h.CLI("link", "status", "prod")
		if strings.Contains(status, "Next: hawser link repair prod") {
			said, _ := d.h.CLI("link", "repair", "prod", "--yes")
			d.t.Log(said)
		}
		return strings.HasPrefix(status, "PROTECTED. "+d.to.Bootstrap()+" is live"), status
	})
	d.wantGroupOn(d.to)
	d.h.says(0, "link failback prod --yes")
	d.awaitLive(d.from)
	for _, k := range []heldKafka{d.from, d.to} {
		sameText(d.t, "[old-0 old-1 old-2 new-0 new-1 late-0 late-1]", fmt.Sprint(d.valuesOn(k)))
	}
	d.wantGroupOn(d.from)
}

func (d *heldDisaster) wantGroupOn(k heldKafka) {
	d.t.Helper()
	if offset := committed(d.t, k.client, d.topic, d.topic); offset != pairOffset {
		d.t.Fatalf("the group is at %d on %s, and not at %d", offset, k.Bootstrap(), pairOffset)
	}
}
