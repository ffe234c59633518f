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
