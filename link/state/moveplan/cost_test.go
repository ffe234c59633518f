package moveplan

import (
	"math"
	"testing"
	"time"

	"github.com/hawserio/hawser/link/state/pushplan"
)

func TestTheCostOfAMove(t *testing.T) {
	part, far := pushplan.Bounds{Stable: 1000, End: 1000}, MoveSetting{RoundTrip: time.Second}
	topic := MoveTopic{Parts: []pushplan.Bounds{part, part}, Sample: HoleSample{Offsets: 100, HoleCount: pushplan.HoleCount{Runs: 10, Empty: 20}}}
	if cost := topic.Cost(far); cost.TargetBytes() != 400*pushplan.MarkerBytes || cost.OffsetTime(far).Round(time.Second) != 200*time.Second {
		t.Errorf("markers cost %+v", cost)
	}
	topic.Compacted = true
	if cost := topic.Cost(far); cost.Fillers != 400 || cost.Markers != 0 {
		t.Errorf("a table costs %+v", cost)
	}
	topic.Translated = true
	if got := topic.Cost(far); got != (MoveCost{}) {
		t.Errorf("a translated topic costs %+v", got)
	}
	huge := MoveTopic{Parts: []pushplan.Bounds{{Start: math.MaxInt64 - 1}, {Stable: math.MaxInt64, End: math.MaxInt64}}, Bytes: 1 << 60,
		Sample: HoleSample{Offsets: 1, HoleCount: pushplan.HoleCount{Runs: 1, Empty: 1}}}.Cost(far)
	for range 100 {
		huge = huge.Plus(huge)
	}
	if huge.Time(far) < 24*time.Hour || huge.TargetBytes() < 0 {
		t.Errorf("absurd offsets cost only %v and %d bytes", huge.Time(far), huge.TargetBytes())
	}
}

func TestMarkersMustExceedBothLimits(t *testing.T) {
	for _, c := range []struct {
		holes, bytes int64
		exceeds      bool
	}{{12e6, 1, false}, {13e6, 1e8, true}, {13e6, 2e8, false}} {
		if got := pushplan.ExcessMarkers([]pushplan.Survey{{Empty: c.holes, Bytes: c.bytes}}, false); got > 0 != c.exceeds {
			t.Errorf("%+v: %d", c, got)
		}
	}
}

func TestAHighStartSharesItsBrokerWithOtherReplicas(t *testing.T) {
	in := MoveSetting{Brokers: 3}
	high := MoveTopic{Parts: []pushplan.Bounds{{Start: 2e9, Stable: 2e9}}, Replicas: 3}.Cost(in)
	beside := func(replicas int16) time.Duration {
		return high.Plus(MoveTopic{Parts: []pushplan.Bounds{{Stable: 1e6}}, Bytes: 30e9, Replicas: replicas}.Cost(in)).Time(in)
	}
	if beside(1) < high.Time(in)+time.Minute || beside(3) < beside(1)+time.Minute {
		t.Errorf("alone %v, beside one replica %v, and beside three %v", high.Time(in), beside(1), beside(3))
	}
}
