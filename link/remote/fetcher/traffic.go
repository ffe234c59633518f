package fetcher

import (
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
)

const (
	// Traffic is an average over one to two trafficSpan. It is unknown for the first trafficLeast.
	trafficSpan  = time.Minute
	trafficLeast = 5 * time.Second
	// quietRate is the offset rate of a partition that was watched and did not grow, because 0 means unknown. rateMost limits rates, because
	// the end comes from outside.
	quietRate, rateMost = 1e-9, 1 << 40
)

// Traffic is what producers write to a source partition. It is zero if nothing was measured.
type Traffic struct {
	BytesPerSecond   int64
	BatchBytes       int64 // the average
	OffsetsPerSecond int64
	CommitsPerSecond float64 // markers that follow each other count once
}

// trafficMeter takes the rate from the growth of the source's end, and only the sizes from fetched batches. Otherwise, a backlog would
// look like busy producers.
type trafficMeter struct{ oldest, middle, latest trafficMark }

type trafficMark struct {
	at                      time.Time
	end                     kafka.Offset // of the source
	bytes, batches, offsets int64        // fetched so far
	commits                 int64
	marker                  bool // the last batch is one
}

func (m *trafficMeter) sawEnd(end kafka.Offset, now time.Time) {
	m.latest.at, m.latest.end = now, end
	if m.oldest.at.IsZero() {
		m.oldest, m.middle = m.latest, m.latest
	} else if now.Sub(m.middle.at) >= trafficSpan {
		m.oldest, m.middle = m.middle, m.latest
	}
}

func (m *trafficMeter) fetched(all batch.Batches) {
	for b, err := range all.All() {
		if err != nil {
			return
		}
		m.latest.bytes += int64(len(b))
		m.latest.offsets += int64(b.NextOffset() - b.BaseOffset())
		if !b.IsControl() {
			m.latest.batches++
		} else if !m.latest.marker {
			m.latest.commits++
		}
		m.latest.marker = b.IsControl()
	}
}

// until returns the traffic up to a time at which the source still had its last known end.
func (m *trafficMeter) until(heard time.Time) Traffic {
	from, to := m.oldest, m.latest
	span, bytes := heard.Sub(from.at), to.bytes-from.bytes
	if span < trafficLeast || to.end <= from.end || to.batches == from.batches || to.offsets <= from.offsets {
		return Traffic{}
	}
	rate := float64(to.end-from.end) * float64(bytes) / float64(to.offsets-from.offsets) / span.Seconds()
	offsets := float64(to.end-from.end) / span.Seconds()
	return Traffic{BytesPerSecond: int64(min(rate, rateMost)), BatchBytes: bytes / (to.batches - from.batches), OffsetsPerSecond: int64(min(offsets, rateMost)),
		CommitsPerSecond: min(offsets, rateMost) * float64(to.commits-from.commits) / float64(to.offsets-from.offsets)}
}

// offsetRate is Status.OffsetRate at such a time.
func (m *trafficMeter) offsetRate(heard time.Time) float32 {
	if m.oldest.at.IsZero() || heard.Sub(m.oldest.at) < trafficLeast {
		return 0
	}
	since := func(from trafficMark, least time.Duration) float64 {
		return float64(m.latest.end-from.end) / max(heard.Sub(from.at), least).Seconds()
	}
	// Responses omit a quiet partition, so the oldest mark of one that has just become busy can be days old.
	return float32(min(max(since(m.oldest, 0), since(m.middle, 2*trafficLeast), quietRate), rateMost))
}
