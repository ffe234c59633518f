package links

import (
	"strings"
	"testing"
	"time"

	"github.com/hawserio/hawser/internal/tier"
	"github.com/hawserio/hawser/link/state/plan"
	"github.com/hawserio/hawser/link/switchover/protect"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/rest/api"
)

// A script for version 0.4 confirms no risks, and relies on the mode.
func TestTheModePlannedAloneLosesNothing(t *testing.T) {
	w := newWorld("orders")
	w.topic("orders").is["offline"] = true
	p, err := w.leader.Command(t.Context(), protect.Command{Failover: &api.FailoverRequest{Mode: api.Planned}})
	if err != nil || len(p.Obstacles) == 0 || w.step().Open() {
		t.Fatalf("got %+v, %v", p, err)
	}
}

// A command interrupts the running look, but etcd can still store the change of that look.
func TestACommandSurvivesALateChangeOfTheRecord(t *testing.T) {
	w := newWorld("orders")
	if _, err := w.leader.Command(t.Context(), protect.Command{Failover: &api.FailoverRequest{}}); err != nil {
		t.Fatal(err)
	}
	w.pass(time.Minute)
	w.meanwhile = func(*broker) {
		w.meanwhile = nil
		late := *w.img.Switchovers[linkID]
		late.StepMs++
		w.put(meta.PutSwitchover(late))
	}
	p, err := w.leader.Command(t.Context(), protect.Command{Failback: &api.FailbackRequest{}})
	if err != nil || w.meanwhile != nil || w.img.Switchovers[linkID].Return == nil {
		t.Fatalf("got %+v, %v", p, err)
	}
}

func TestLinkSchedules(t *testing.T) {
	crashes := map[plan.Step]int{}
	first := tier.Seed(t)
	for n := range uint64(tier.Size("HAWSER_LINK_RUNS", 100, 10_000)) {
		r := Run(first + n)
		if r.Failure != "" {
			t.Fatalf("%s\n%s\nRepeat it with HAWSER_SEED=%d HAWSER_LINK_RUNS=1", strings.Join(r.Trace[max(len(r.Trace)-30, 0):], "\n"), r.Failure, first+n)
		}
		for step, count := range r.Crashes {
			crashes[step] += count
		}
		if n == 99 && len(crashes) < 8 {
			t.Errorf("some steps have seen no crash: %v", crashes)
		}
	}
	t.Logf("crashes by stored step: %v", crashes)
}
