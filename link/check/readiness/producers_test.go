package readiness

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hawserio/hawser/link/remote/fetcher"
)

func partitionsWith(n int, rate, batch int64) []fetcher.Traffic {
	return slices.Repeat([]fetcher.Traffic{{BytesPerSecond: rate, BatchBytes: batch}}, n)
}

func TestProducersThatABucketWouldSlowDown(t *testing.T) {
	fast := Broker{FlushInterval: 250 * time.Millisecond, FastAcksMax: func() int64 { return 12e6 }}
	faster := fast
	faster.FastBucket = true
	slow := Broker{FlushInterval: fast.FlushInterval, SlowAcks: true}
	for name, c := range map[string]struct {
		broker     Broker
		partitions []fetcher.Traffic
		want       string
	}{
		"on a disk":               {Broker{OneDisk: true}, partitionsWith(20, 1e6, 16e3), ""},
		"below the ceiling":       {fast, partitionsWith(11, 1e6, 16e3), ""},
		"above it":                {fast, partitionsWith(7, 2e6, 16e3), "FAST_ACKS_EXCEEDED PRODUCERS_SLOWED"},
		"with a fast bucket":      {faster, partitionsWith(70, 2e6, 16e3), ""},
		"too much even for that":  {faster, partitionsWith(2, 8e6, 16e3), "PRODUCERS_SLOWED"},
		"above it, spread thinly": {fast, partitionsWith(130, 1e5, 500), "FAST_ACKS_EXCEEDED"},
		"large batches":           {fast, partitionsWith(10, 1e7, 9e5), ""},
		"one very busy partition": {fast, partitionsWith(1, 3e7, 6e5), "PRODUCERS_SLOWED"},
		"slow, batches can grow":  {slow, partitionsWith(1, 3e5, 500), ""},
		"slow, batches are full":  {slow, partitionsWith(1, 4e5, 16e3), "PRODUCERS_SLOWED"},
	} {
		var f findings
		f.producers(Here{Broker: c.broker}, There{Traffic: Traffic{"orders": c.partitions}})
		var codes []string
		for _, one := range f {
			codes = append(codes, one.Code)
		}
		if strings.Join(codes, " ") != c.want {
			t.Errorf("%s: got %v, want %q", name, f, c.want)
		}
	}
}

func TestACheckAtNightKnowsTheDay(t *testing.T) {
	var b busiest
	for _, c := range []struct{ hour, rate, want int64 }{{0, 5, 5}, {12, 90, 90}, {26, 1, 90}, {36, 70, 70}} {
		here := Here{Now: time.Unix(c.hour*3600, 0), Mirrors: map[string]Mirror{"o": {Topic: "o", Traffic: partitionsWith(1, c.rate, 1)}}}
		if got, _ := rateOf(b.with(here)["o"]); got != c.want {
			t.Errorf("%+v: got %d", c, got)
		}
	}
}
