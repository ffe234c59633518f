package links

import (
	"strings"
	"testing"

	"github.com/hawserio/hawser/internal/tier"
	"github.com/hawserio/hawser/link/state/plan"
)

func TestLinkSchedules(t *testing.T) {
	crashes := map[plan.Step]int{}
	first := uint64(tier.Seed(t))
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
