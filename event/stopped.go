package event

import (
	"fmt"
	"log/slog"
	"strings"
	"time"
)

// MirrorStopped describes what a mirror topic was missing when it stopped, as far as it is known.
type MirrorStopped struct {
	Link, Topic string
	Partitions  []StoppedPartition
	// TargetLacks is a lower bound in offsets, from the last contact with the source. It is 0 for a link without a target.
	TargetLacks int64
}

// StoppedPartition is a partition of a stopped mirror topic. Unknown values are -1.
type StoppedPartition struct {
	Partition int32 `json:"partition"`
	SourceEnd int64 `json:"source_end_offset"`    // the last known high watermark of the source, exclusive
	MirrorEnd int64 `json:"mirror_end_offset"`    // exclusive
	Lag       int64 `json:"lag"`                  // the number of records that only the source had
	RPOMs     int64 `json:"rpo_ms"`               // how long the source may have had records that the mirror topic was missing
	Gap       int64 `json:"offset_gap,omitempty"` // the offsets after MirrorEnd that stay unused
}

// stoppedShown limits the partitions in a log line. REST and the audit log have all of them.
const stoppedShown = 50

// sum returns the known lag, the number of partitions with an unknown lag, and the largest RPO, which is -1 if it is unknown for any
// partition.
func (e MirrorStopped) sum() (lag int64, unknown int, rpoMs int64) {
	for _, p := range e.Partitions {
		lag += max(p.Lag, 0)
		if p.Lag < 0 {
			unknown++
		}
		if p.RPOMs < 0 || rpoMs < 0 {
			rpoMs = -1
			continue
		}
		rpoMs = max(rpoMs, p.RPOMs)
	}
	return lag, unknown, rpoMs
}

func (e MirrorStopped) String() string {
	lag, unknown, rpoMs := e.sum()
	lacked := fmt.Sprintf("%d records of the source are missing", lag)
	switch {
	case e.TargetLacks > 0:
		lacked = fmt.Sprintf("At least %d offsets of the source are missing", e.TargetLacks)
	case unknown == len(e.Partitions):
		lacked = "It is unknown how many source records are missing"
	case unknown > 0:
		lacked = fmt.Sprintf("At least %d records of the source are missing, and the lag of %d partitions is unknown", lag, unknown)
	case lag == 0:
		lacked = "It has all known records of the source"
	}
	rpo := "unknown"
	if rpoMs >= 0 {
		rpo = (time.Duration(rpoMs) * time.Millisecond).String()
	}
	return fmt.Sprintf("Mirror %s of link %s was stopped. %s. RPO: %s.", e.Topic, e.Link, lacked, rpo)
}

func (e MirrorStopped) Line() Line {
	lag, unknown, rpoMs := e.sum()
	level := slog.LevelInfo
	if lag > 0 || unknown > 0 {
		level = slog.LevelWarn
	}
	var parts []string
	for _, p := range e.Partitions[:min(len(e.Partitions), stoppedShown)] {
		parts = append(parts, fmt.Sprintf("%d: source_end=%d mirror_end=%d lag=%d rpo_ms=%d", p.Partition, p.SourceEnd, p.MirrorEnd, p.Lag, p.RPOMs))
	}
	return line("mirror_stopped", level).of(e.Link, e.Topic).with(slog.Int64("lag", lag), slog.Int("lag_unknown", unknown),
		slog.Int64("rpo_ms", rpoMs), slog.String("partitions", strings.Join(parts, ", ")))
}

// OffsetsReplaced means that a client has set offsets that a link can replace.
type OffsetsReplaced struct {
	Link, Topic, Group string
	Every              time.Duration // the interval of the link's offset sync
}

func (e OffsetsReplaced) String() string {
	return fmt.Sprintf("A client set the position of group %s on mirror topic %s. Link %s syncs this group and will replace this position with the "+
		"one on the source within %v, if the group runs or commits there.", e.Group, e.Topic, e.Link, e.Every)
}

func (e OffsetsReplaced) Line() Line {
	return line("offsets_replaced", slog.LevelWarn).of(e.Link, e.Topic).with(slog.String("group", e.Group))
}
