//go:build e2e

package e2e

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/internal/eventually"
	"github.com/hawserio/hawser/internal/tier"
	"github.com/hawserio/hawser/rest/api"
)

// outageRelease is the last release that kept no record of an outage.
const outageRelease = "00b0b3b0"

// TestLives_UpgradeDuringAnOutage lets a released version fail over, and kills it at some point of the way back. This version must finish that.
func TestLives_UpgradeDuringAnOutage(t *testing.T) {
	tier.Nightly(t, "builds a released version")
	t.Parallel()
	old, shared := releasedBinary(t, outageRelease), newLifeServices(t)
	for _, point := range []string{"failover", "fence", "LOCKING", "CHECKING", "SAVING --recreate", "DELETING --recreate", "PREPARING",
		"PREPARING --recreate", "COPYING --prepare", "COPYING --prepare --translate-offsets", "DRAINING", "DRAINING --discard-writes", "HANDING_OVER",
		"OPENING", "FETCHING", "FETCHING --translate-offsets", "REPLACING", "CANCELING --prepare", "CANCELED --prepare"} {
		t.Run(point, func(t *testing.T) {
			t.Parallel()
			l := newLife(t, shared, shared.kafka, 1, point == "REPLACING") // only a bucket makes that stage slow enough
			l.window, l.ownLimits, l.gap, l.prefixes = false, false, 50, lifePrefixes{}
			for _, b := range l.h.brokers() {
				b.wrap = []string{"sh", "-c", "exec '" + old + `' "$@"`}
			}
			l.begin()
			l.read(5)
			l.catchUp()
			l.proxy.Refuse()
			l.write()
			if point == "failover" {
				backoff.Sleep(t.Context(), 6*time.Second) // only the RPO shows that the source was lost
			}
			l.insist("mirror failover %s --wait", everyTopic)
			l.arriveAway()
			l.write()
			l.read(10)
			l.proxy.Allow()
			l.killAt(strings.Fields(point))
			for _, b := range l.h.brokers() {
				b.wrap = nil
			}
			l.h.Start()
			if out, _ := l.try("link describe dr"); point == "failover" && !strings.Contains(out, "resume-sync") {
				t.Error("ACL sync does not wait for the failback")
			}
			l.finishFailback()
			l.arriveHome()
			l.write()
			l.readAll()
			l.catchUp()
		})
	}
}

// killAt kills hawser when a topic has got to a point, which the flags of its failback follow.
func (l *life) killAt(point []string) {
	defer l.proxy.delay.Store(0)
	defer l.h.Kill()
	stage, flags := point[0], strings.Join(point[1:], " ")
	if stage == "failover" {
		return
	}
	l.insist("link fence dr %s %s --config admin.properties --wait", l.plain, l.debits)
	if stage == "fence" {
		return
	}
	l.proxy.delay.Store(int64(100 * time.Millisecond)) // so that each stage lasts
	l.trip.flags = strings.Fields(strings.ReplaceAll(flags, "--prepare", ""))
	l.insist("mirror failback %s --config admin.properties --force %s", everyTopic, strings.ReplaceAll(flags, "--prepare", "--prepare --wait"))
	if strings.HasPrefix(stage, "CANCEL") {
		l.insist("mirror failback %s --cancel", everyTopic)
	}
	eventually.Within(l.t, lifePatience, "a failback is "+stage, func() (bool, any) {
		list := l.failbacks()
		return slices.ContainsFunc(list, func(p api.Push) bool { return p.State == stage }), list
	})
}
