package link

import (
	"time"

	"github.com/hawserio/hawser/commitlog/retain"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/configplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/partition"
)

// SourceRetains reports whether the source alone decides which records a mirror topic keeps. This is so when the
// retention configs are synced. The mirror then removes only what lies below the source's log start.
// A mirror whose record or link is not in the image counts as one of these, so that nothing is removed by mistake.
func SourceRetains(img *meta.Image, topic kafka.TopicID) bool {
	if entries := img.Partitions[topic]; entries != nil && !entries.CopyOf.IsZero() {
		topic = entries.CopyOf
	}
	rec := img.Mirrors[topic]
	if rec == nil || img.Links[rec.Link] == nil {
		return true
	}
	return configplan.FollowsLogStart(settings.SyncedConfigs(img.Links[rec.Link]))
}

// GapMax returns up to which size the gaps of a topic are sized. A failover that names another gap than the link gets exactly that one.
func GapMax(img *meta.Image, topic kafka.TopicID) int64 {
	if rec := img.Mirrors[topic]; rec != nil && img.Links[rec.Link] != nil && rec.Gap == settings.OffsetGap(img.Links[rec.Link]) {
		return settings.OffsetGapMax(img.Links[rec.Link])
	}
	return 0
}

// GapRules returns what links ask of the gaps of their topics.
func GapRules(img *meta.Image) map[kafka.TopicID]partition.GapRule {
	rules := make(map[kafka.TopicID]partition.GapRule, len(img.Mirrors))
	for _, link := range img.Links {
		gaps := settings.GapsOf(img, link)
		for id, rec := range img.Mirrors {
			if t := img.Topics[id]; rec.Link == link.ID && t != nil {
				isPushed := rec.Move != nil && rec.Gap > 0 // a push copies only up to the log end
				rules[id] = partition.GapRule{Floor: gaps.Floor, Marked: isPushed || !settings.AwaitsLastOffset(t, rec), Sizes: rec.Gaps}
			}
		}
		for _, name := range gaps.Marked {
			id := img.TopicIDs[name]
			rules[id] = partition.GapRule{Floor: gaps.MarkedFloor, Marked: true, Sizes: rules[id].Sizes}
		}
	}
	return rules
}

// OpensAsTable reports whether a compacted mirror topic has stopped for the target of its link.
func OpensAsTable(img *meta.Image, id kafka.TopicID) bool {
	rec, topic := img.Mirrors[id], img.Topics[id]
	return rec != nil && topic != nil && rec.Move != nil && stored.IsTable(topic)
}

// CompactionHold returns for how long a topic keeps the records uncompacted that it has got since it stopped mirroring.
func CompactionHold(img *meta.Image, topic kafka.TopicID) retain.Hold {
	rec := img.Mirrors[topic]
	if rec == nil || img.Links[rec.Link] == nil {
		return retain.Hold{}
	}
	ms, bytes := settings.CompactionHold(img.Links[rec.Link])
	return retain.Hold{SinceMs: rec.StateMs, Ms: ms, Bytes: bytes}
}

// CaughtUp returns when a mirror partition last held all records of its source. It returns the zero time if that is unknown.
func (ls *Links) CaughtUp(id kafka.PartitionID) time.Time {
	if r, topic := ls.mirroring(id.Topic); r != nil {
		return r.partitions.CaughtUp(topic, id.Partition)
	}
	return time.Time{}
}

// LastComplete is CaughtUp for a partition that is still being fetched.
func (ls *Links) LastComplete(id kafka.PartitionID) time.Time {
	r, topic := ls.mirroring(id.Topic)
	if rec := ls.env.Metadata.Image().Mirrors[id.Topic]; r != nil && rec != nil {
		return r.partitions.Status(stored.NewMirror(rec, topic), id.Partition).CaughtUp
	}
	return time.Time{}
}

// Compared implements partition.Buffers.Compared.
func Compared(img *meta.Image, id kafka.PartitionID) (below kafka.Offset, isBuffer bool) {
	rec := img.Mirrors[id.Topic]
	if rec == nil {
		return 0, false
	}
	below, isBuffer = stored.Compared(img, rec, id.Partition)
	willTranslate := isBuffer && below == 0 && settings.Translates(img.Links[rec.Link], rec.SourceTopic)
	return below, isBuffer && !willTranslate
}

// SourceAt returns the last known end of a mirror partition's source, and its offsets per second then. Each is 0 if it is unknown.
func (ls *Links) SourceAt(id kafka.PartitionID) (end kafka.Offset, rate float32) {
	if r, topic := ls.mirroring(id.Topic); r != nil {
		return r.partitions.SourceAt(topic, id.Partition)
	}
	return 0, 0
}

// mirroring returns the runner of a mirror topic's link, or nil.
func (ls *Links) mirroring(id kafka.TopicID) (*runner, *meta.Topic) {
	img := ls.env.Metadata.Image()
	rec, topic := img.Mirrors[id], img.Topics[id]
	if rec == nil || topic == nil {
		return nil, nil
	}
	return ls.runner(rec.Link), topic
}
