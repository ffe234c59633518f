package guard

import (
	"cmp"
	"context"
	"maps"
	"reflect"
	"slices"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/loss"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// trimsMax is how many parts of protection.hold.ms a topic tells apart. Records stay at most one such part too long.
const trimsMax = 8

// nextSpared returns the record of the deletions that wait. Each of them gets the whole time.
func nextSpared(old *meta.Spared, starts []meta.Mark, configs map[string]string, v loss.Verdict, nowMs int64, hold time.Duration) *meta.Spared {
	s := *cmp.Or(old, &meta.Spared{SinceMs: nowMs, Starts: starts, Configs: configs})
	if !slices.Equal(s.Starts, starts) {
		beforeMs, partMs := cmp.Or(s.StartsMs, s.SinceMs), hold.Milliseconds()/trimsMax
		if beforeMs/partMs != nowMs/partMs {
			s.Earlier = append(slices.Clone(s.Earlier[max(0, len(s.Earlier)-trimsMax):]), meta.Trim{AtMs: beforeMs, Starts: s.Starts})
		}
		s.StartsMs = nowMs
	}
	if !maps.Equal(s.Configs, configs) {
		s.ConfigsMs = nowMs
	}
	s.Severe = s.Lost()
	switch {
	case v.Emptied:
		s.EmptiedMs = cmp.Or(s.EmptiedMs, nowMs)
	case !s.Severe && nowMs-s.EmptiedMs > loss.Together.Milliseconds():
		s.EmptiedMs = 0
	}
	s.Starts = starts
	s.Records = v.Records
	s.Bytes = v.Bytes
	s.Configs = configs
	if !s.Crowded {
		s.UntilMs = firstMs(s) + hold.Milliseconds()
	}
	return &s
}

// firstMs returns the time of the oldest deletion that waits.
func firstMs(s meta.Spared) int64 {
	ms := cmp.Or(s.StartsMs, s.SinceMs)
	if len(s.Earlier) > 0 {
		ms = s.Earlier[0].AtMs
	}
	if len(s.Configs) > 0 {
		ms = min(ms, cmp.Or(s.ConfigsMs, s.SinceMs))
	}
	return min(ms, cmp.Or(s.CompactedMs, ms))
}

// released is what a mirror topic takes over from its source. rest goes on waiting, and can be nil.
type released struct {
	starts  []meta.Mark
	configs map[string]string
	rest    *meta.Spared
	// savedIn is the quarantine topic that has got the last copy of those records, or zero.
	savedIn kafka.TopicID
}

// expired splits a record whose UntilMs has come.
func expired(s meta.Spared, nowMs int64, hold time.Duration) (r released) {
	due := func(ms int64) bool { return s.Crowded || cmp.Or(ms, s.SinceMs)+hold.Milliseconds() <= nowMs }
	for len(s.Earlier) > 0 && due(s.Earlier[0].AtMs) {
		r.starts = s.Earlier[0].Starts
		s.Earlier = s.Earlier[1:]
	}
	if due(s.CompactedMs) || due(s.ConfigsMs) {
		s.CompactedMs = 0
	}
	if due(s.ConfigsMs) {
		r.configs = s.Configs
		s.Configs = nil
	}
	if due(s.StartsMs) {
		r.starts = s.Starts
		s.StartsMs = nowMs
		if len(s.Configs) == 0 && s.CompactedMs == 0 {
			return r
		}
	}
	s.UntilMs = firstMs(s) + hold.Milliseconds()
	r.rest = &s
	return r
}

func (g *Guard) spared() []stored.Mirror {
	return slices.DeleteFunc(g.mirrors(g.Broker.Metadata.Image()), func(m stored.Mirror) bool { return m.Rec.Spared == nil })
}

// updateSpared stores the records that change alters.
func (g *Guard) updateSpared(ctx context.Context, change func(kafka.TopicID, *meta.Spared)) error {
	apply := func(_ *meta.Image, rec *meta.Mirror) bool {
		old := rec.Spared
		if old != nil {
			rec.Spared = new(*old)
			change(rec.Topic, rec.Spared)
		}
		return !reflect.DeepEqual(old, rec.Spared)
	}
	var ids []kafka.TopicID
	for _, m := range g.spared() {
		if apply(nil, new(*m.Rec)) {
			ids = append(ids, m.Topic.ID)
		}
	}
	return g.Broker.UpdateMirrors(ctx, ids, apply)
}
