// Package retain decides which segments, batches and records of a log are removed by retention and compaction, with the same rules
// as Kafka. commitlog and partition call it and do the work. It has no I/O, clock or locks: facts and time are arguments.
package retain

import (
	"github.com/hawserio/hawser/kafka"
)

// Policy has the topic configs about old records. Times and sizes are as in Kafka, and -1 means no limit.
type Policy struct {
	Delete            bool    // cleanup.policy has delete
	Compact           bool    // cleanup.policy has compact
	RetentionMs       int64   // retention.ms
	RetentionBytes    int64   // retention.bytes, of one partition
	DeleteRetentionMs int64   // delete.retention.ms: time that a tombstone stays after its first compaction
	MinLagMs          int64   // min.compaction.lag.ms: younger records are not compacted
	MaxLagMs          int64   // max.compaction.lag.ms: older records are compacted at any dirty ratio
	DirtyRatio        float64 // min.cleanable.dirty.ratio
}

// Segment describes a segment of the log.
type Segment struct {
	Base         kafka.Offset // first offset that it can have
	Next         kafka.Offset // exclusive end
	Bytes        int64
	MaxTimestamp int64 // Unix ms; the time of the last append if no batch has one; -1 if unknown
	Created      int64 // Unix ms of its first append; 0 if unknown
}

// time returns the age of the segment in Unix ms: the newest timestamp of its batches, otherwise the time when it was written. known
// is false if neither exists.
func (s Segment) time() (ms int64, known bool) {
	switch {
	case s.MaxTimestamp >= 0:
		return s.MaxTimestamp, true
	case s.Created > 0:
		return s.Created, true
	}
	return 0, false
}

// Limits says what can be removed.
type Limits struct {
	LogStart      kafka.Offset
	HighWatermark kafka.Offset // exclusive end of what consumers can see; nothing above it is removed
	// Segments that begin below Mirrored count as younger by AwayMs, because their source was disconnected for this time.
	Mirrored kafka.Offset
	AwayMs   int64
}

// Start returns the new log start, at least the current one: after the oldest segments that are too old or too large in total (as in
// UnifiedLog.deleteOldSegments). Only complete segments below the high watermark are removed, even the newest one. A segment of
// unknown age is as old as the next one. segments has all segments of the log, oldest first.
func (p Policy) Start(segments []Segment, limits Limits, nowMs int64) kafka.Offset {
	start := limits.LogStart
	if !p.Delete {
		return start
	}
	var size int64
	for _, s := range segments {
		size += s.Bytes
	}
	for i, s := range segments {
		if s.Next > limits.HighWatermark {
			break
		}
		tooMuch := p.RetentionBytes >= 0 && size-s.Bytes >= p.RetentionBytes
		at := nowMs
		if s.Base < limits.Mirrored {
			at -= limits.AwayMs
		}
		if !tooMuch && !p.expired(segments[i:], at) {
			break
		}
		size -= s.Bytes
		start = max(start, s.Next)
	}
	return start
}

// expired reports whether the first of the segments is older than retention.ms.
func (p Policy) expired(segments []Segment, nowMs int64) bool {
	if p.RetentionMs < 0 {
		return false
	}
	for _, s := range segments {
		if ms, known := s.time(); known {
			return nowMs-ms > p.RetentionMs
		}
	}
	return false
}
