package commitlog_test

import (
	"testing"
	"time"

	"github.com/hawserio/hawser/commitlog"
	"github.com/hawserio/hawser/commitlog/retain"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
)

// As in Kafka, a segment without timestamps is as old as its last append.
func TestRetentionKeepsNewRecordsWithoutTimestamps(t *testing.T) {
	f, _ := inMemory(t)
	cfg := commitlog.Config{SegmentBytes: 150, SegmentAge: 100 * time.Minute} // two batches
	at := func(minute time.Duration) time.Time { return now.Add(minute * time.Minute) }
	appendAt := func(minute time.Duration) {
		f.ok(f.log.Append(batch.Batches(build(f, f.log.EndOffset(), 1, 1, -1, 1)), at(minute)))
	}
	startAt := func(minute time.Duration, want kafka.Offset) {
		t.Helper()
		var segments []retain.Segment
		for _, s := range f.log.Segments() {
			segments = append(segments, retain.Segment{Base: s.Base, Next: s.Next, MaxTimestamp: s.MaxTimestamp, Created: s.Created})
		}
		policy := retain.Policy{Delete: true, RetentionMs: time.Hour.Milliseconds(), RetentionBytes: -1}
		if got := policy.Start(segments, retain.Limits{HighWatermark: f.log.EndOffset()}, at(minute).UnixMilli()); got != want {
			t.Errorf("after %d minutes, the log starts at %d, want %d", minute, got, want)
		}
	}
	f.open(cfg)
	appendAt(0)
	appendAt(59)
	startAt(61, 0)
	startAt(120, 2)
	appendAt(70)
	appendAt(90)
	// The time of the last append is not stored. It was before the next segment began, and within the age of a segment.
	f.reopen(cfg)
	startAt(61, 0)
	startAt(131, 2)
	startAt(149, 2)
	startAt(231, 4)
}
