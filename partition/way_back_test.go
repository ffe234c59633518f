package partition

import (
	"testing"
	"time"

	"github.com/hawserio/hawser/commitlog/retain"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/meta"
)

func TestAGapIsSizedFromRateAndRPO(t *testing.T) {
	for _, c := range []struct {
		name            string
		perSecond, most int
		quiet, away     time.Duration // before the source was lost, and since
		unknown         bool          // the RPO
		measured        float32
		lag             kafka.Offset
		want            kafka.Offset
	}{
		{name: "busy", perSecond: 20, most: 100_000, away: 50 * time.Second, want: 2 * 20 * 60},
		{name: "a longer outage", perSecond: 20, most: 100_000, away: 290 * time.Second, want: 2 * 20 * 300},
		{name: "after a restart", perSecond: 20, most: 100_000, away: 50 * time.Second, unknown: true, want: 2 * 20 * 60},
		{name: "limited", perSecond: 20, most: 1000, away: time.Hour, want: 1000},
		{name: "not sized", perSecond: 20, away: time.Hour, want: 100},
		{name: "old timestamps, and no measured rate", perSecond: 20, most: 100_000, quiet: time.Hour, away: 50 * time.Second, want: 2 * 20 * 60},
		{name: "a measured rate, and no RPO", perSecond: 1, measured: 20, most: 100_000, away: 50 * time.Second, unknown: true, want: 2 * 20 * 60},
		{name: "slow", perSecond: 1, measured: 0.5, most: 100_000, quiet: time.Hour, away: 3590 * time.Second, want: 3600},
		{name: "quiet for long", perSecond: 20, measured: 1e-9, most: 100_000, quiet: time.Hour, away: time.Hour, want: 100},
		{name: "old timestamps", perSecond: 20, measured: 20, most: 100_000, quiet: time.Hour, away: 50 * time.Second, want: 2 * 20 * 60},
		{name: "behind", lag: 5000, most: 100_000, away: time.Hour, want: 5100},
		{name: "empty", most: 100_000, away: time.Hour, want: 100},
	} {
		t.Run(c.name, func(t *testing.T) {
			b := newBed(t, meta.RoleMirror, 1)
			var caughtUp time.Time
			b.Gap, b.GapMax = func(kafka.TopicID) int64 { return 100 }, func(kafka.TopicID) int64 { return int64(c.most) }
			b.CaughtUp = func(kafka.PartitionID) time.Time { return caughtUp }
			b.Source = func(kafka.PartitionID) (kafka.Offset, float32) { return c.lag, c.measured }
			b.reopen()
			for range min(c.perSecond, 15) {
				b.put(batch.Spec{}, make([]kv, c.perSecond)...)
				b.nowMs += 1000
			}
			b.nowMs += c.quiet.Milliseconds()
			if !c.unknown {
				caughtUp = time.UnixMilli(b.nowMs)
			}
			b.nowMs += c.away.Milliseconds()
			b.must(b.stop())
			stop := b.p(0).Entry().Stop
			if got := stop.GapEnd - stop.Offset; got < c.want || got > c.want*9/8 {
				t.Errorf("the gap is %d, want %d", got, c.want)
			}
		})
	}
}

func TestCompactionWaitsAfterAFailoverWithinItsBudget(t *testing.T) {
	for name, end := range map[string]func(*bed, *retain.Hold){
		"time":  func(b *bed, h *retain.Hold) { b.nowMs += h.Ms },
		"bytes": func(_ *bed, h *retain.Hold) { h.Bytes = 100 },
		"retention.bytes": func(b *bed, _ *retain.Hold) {
			b.cfg.Retain.Delete, b.cfg.Retain.RetentionMs, b.cfg.Retain.RetentionBytes = true, -1, 600
			b.Configure(b.topic.ID, b.cfg)
		},
		"max.compaction.lag.ms": func(b *bed, _ *retain.Hold) {
			b.cfg.Retain.MaxLagMs, b.nowMs = 1000, b.nowMs+1000
			b.Configure(b.topic.ID, b.cfg)
		},
	} {
		t.Run(name, func(t *testing.T) {
			b := newBed(t, meta.RoleMirror, 1)
			hold := retain.Hold{SinceMs: b.nowMs, Ms: 60_000, Bytes: 1 << 20}
			b.Hold = func(kafka.TopicID) retain.Hold { return hold }
			b.reopen()
			b.compacting(100)
			for range 3 {
				b.put(batch.Spec{}, kv{"k", "mirrored"})
			}
			b.must(b.stop())
			for range 4 {
				b.put(batch.Spec{}, kv{"k", "own"})
			}
			b.compact()
			if got := b.records(); len(got) != 5 || got[0].offset != 2 || b.p(0).CleanedTo() > 3 {
				t.Fatalf("the log has %v during the hold, and is cleaned up to %d", got, b.p(0).CleanedTo())
			}
			end(b, &hold)
			b.compact()
			if got := b.records(); len(got) != 2 {
				t.Errorf("the log has %v after the hold", got)
			}
		})
	}
}
