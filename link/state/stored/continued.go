package stored

import (
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/configplan"
	"github.com/hawserio/hawser/meta"
)

// After a reversal, or when hawser was replaced, the standby of a pair has its topics already. The link continues them at their ends, so hawser's
// own log can begin in the middle. This file says which topics those are, and where their mirror topics begin (rule B7).

// CopyOn returns the entry of a topic that the standby of a link had before the link began, or nil. link can be nil.
func CopyOn(link *meta.Link, topic string) *meta.StandbyCopy {
	if link == nil || link.Pair == nil {
		return nil
	}
	return link.Pair.Copies[topic]
}

// IsCopyOf reports whether the standby's topic can be a copy of the live topic with some ID. Otherwise, the live Kafka has created its topic again.
func IsCopyOf(c *meta.StandbyCopy, id kafka.TopicID) bool {
	return c.Seam.SourceID.IsZero() || c.Seam.SourceID == id
}

// HasLostOriginal reports whether the live Kafka has deleted or replaced the original of a copy. id and err are its answer about that topic.
func HasLostOriginal(c *meta.StandbyCopy, id kafka.TopicID, err error) bool {
	isReplaced := err == nil && !id.IsZero() && !IsCopyOf(c, id)
	return isReplaced || kafka.CodeOf(err) == kafka.UnknownTopicOrPartition
}

func beginningOfCopy(c *meta.StandbyCopy, id kafka.TopicID) Beginning {
	if !IsCopyOf(c, id) {
		return Beginning{Continues: true}
	}
	b := Beginning{Continues: true, OnlyOnSource: c.OnlyOnSource, OnlyOnTarget: c.OnlyOnTarget, Overlap: c.Overlap}
	if c.Seam.Ends != nil && c.Overlap == nil {
		b.Seam = new(c.Seam)
		b.Seam.SourceID = id
	}
	return b
}

// MayLackTombstones reports whether a table must be compared whole, because its standby was last caught up too long ago. Half of
// delete.retention.ms leaves time for the copy, and room for clocks that differ.
func MayLackTombstones(seam *meta.Seam, configs map[string]string, now time.Time) bool {
	keptMs, err := strconv.ParseInt(configs["delete.retention.ms"], 10, 64)
	if err != nil {
		keptMs = (24 * time.Hour).Milliseconds() // Kafka's default
	}
	return configplan.Compacts(configs[configplan.CleanupPolicy]) && now.UnixMilli()-seam.AtMs > keptMs/2
}

// ContinuesStandby reports whether a push has taken over a topic that the standby of its pair had already. p can be nil.
func ContinuesStandby(p *meta.Push) bool {
	return p != nil && p.Merged().Continued && PolicyOf(p).Final
}

// KeepsConfigs reports whether the target's topic keeps its own configs. On a standby, a continued topic follows the live Kafka instead.
func KeepsConfigs(p *meta.Push) bool {
	return p.Merged().Declared || p.Merged().Continued && !PolicyOf(p).Final
}

// IsBuffer reports whether the standby of a mirror topic can have older records than this cluster ever had.
func IsBuffer(img *meta.Image, rec *meta.Mirror) bool {
	link := img.Links[rec.Link]
	if link == nil || link.Pair == nil {
		return false
	}
	if c := CopyOn(link, rec.SourceTopic); c != nil {
		hasOtherOffsets := c.Overlap != nil && c.Overlap.Why == IsForeignCopy
		return IsCopyOf(c, rec.SourceTopicID) && !hasOtherOffsets
	}
	target := TargetOf(img, rec.Link)
	return target != nil && ContinuesStandby(img.Pushes[meta.PushID(target.ID, rec.Topic)])
}

// Since returns the configs of a new mirror topic whose standby has other ones. The live Kafka may have shortened a retention while nobody
// watched, so the values of the standby count as the replaced ones, and the guard decides when they go (rule B3).
func (c Configs) Since(onStandby map[string]string, atMs int64) Configs {
	before := map[string]string{}
	for name, value := range c.Set {
		if old, isKnown := onStandby[name]; isKnown && configplan.RemovesRecords(name) && configplan.DeletesMore(name, old, value) {
			before[name] = old
		}
	}
	if len(before) > 0 {
		c.Replaced = append([]meta.Replaced{{AtMs: atMs, Before: before}}, c.Replaced...)
	}
	return c
}

// Stranded lists the topics that only the standby of a pair has, because they were created while it was live.
func Stranded(link *meta.Link) []string {
	if link.Pair == nil {
		return nil
	}
	return slices.Sorted(maps.Keys(link.Pair.Stranded))
}

// WithStrandedConfigs lists the topics whose configs were changed on the standby of a pair while it was live, and not on the live Kafka.
func WithStrandedConfigs(link *meta.Link) []string {
	if link.Pair == nil {
		return nil
	}
	return slices.Sorted(maps.Keys(link.Pair.StrandedConfigs))
}

// ForgetStrandedConfigs returns the changes that take some topics off that list. link can be nil.
func ForgetStrandedConfigs(link *meta.Link, topics []string) []meta.Change {
	if link == nil || link.Pair == nil {
		return nil
	}
	next := *link
	next.Pair = new(*link.Pair)
	next.Pair.StrandedConfigs = maps.Clone(link.Pair.StrandedConfigs)
	for _, name := range topics {
		delete(next.Pair.StrandedConfigs, name)
	}
	return []meta.Change{meta.PutLink(&next)}
}
