package fetcher

import (
	"testing"
	"time"

	"github.com/hawserio/hawser/kafka"
)

func TestTrafficIsThatOfProducersAndNotOfTheCopy(t *testing.T) {
	var m trafficMeter
	now, end := time.Unix(1e9, 0), kafka.Offset(1e9)
	// The link copies 1 MB/s of a backlog, with 10 records of 100 bytes in a batch.
	after := func(seconds int, recordsPerSecond kafka.Offset, want Traffic) {
		t.Helper()
		for range seconds {
			now, end = now.Add(time.Second), end+recordsPerSecond
			m.sawEnd(end, now)
			m.latest.bytes, m.latest.batches, m.latest.offsets = m.latest.bytes+1e6, m.latest.batches+1e3, m.latest.offsets+1e4
			m.latest.commits += 100
		}
		if got := m.until(now); got != want {
			t.Errorf("after %d s with %d records/s: %+v, want %+v", seconds, recordsPerSecond, got, want)
		}
	}
	after(2, 50, Traffic{})
	after(10, 50, Traffic{5000, 1000, 50, 0.5})
	after(120, 50_000, Traffic{5e6, 1000, 50_000, 500})
	after(120, 0, Traffic{})
}

func TestAnOffsetRateIsZeroOnlyIfItIsUnknown(t *testing.T) {
	var m trafficMeter
	now := time.Unix(1e9, 0)
	for _, c := range []struct {
		name  string
		after time.Duration
		end   kafka.Offset // -1: the response omits the partition
		want  float32
	}{
		{"not heard", time.Hour, -1, 0},
		{"just heard", 0, 100, 0},
		{"quiet", 10 * time.Second, -1, quietRate},
		{"slow", 10 * time.Second, 110, 0.5},
		{"quiet for days", 100*time.Hour - 20*time.Second, 136, 0.0001},
		{"busy since", 20 * time.Second, 2136, 100},
	} {
		now = now.Add(c.after)
		if c.end >= 0 {
			m.sawEnd(c.end, now)
		}
		if got := m.offsetRate(now); got != c.want {
			t.Errorf("%s: %v, want %v", c.name, got, c.want)
		}
	}
}
