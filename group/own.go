package group

import (
	"context"
	"encoding/binary"

	"github.com/hawserio/hawser/coordinator"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
)

// tagOwn is a tagged field of a committed offset, which Kafka's tools skip. It also has the time of expiry, because the version of the value
// with that field has no tags.
const tagOwn = 10000

// Own is an offset that a client has committed on this cluster, on a topic whose offsets a link copies (rule G6).
type Own struct {
	kafka.TopicPartition
	Offset kafka.Offset
	// Base is the copied offset that the first such commit has replaced, or NoOffset.
	Base kafka.Offset
}

// Use is what a group does on this cluster.
type Use struct {
	Topics  []string // on which it has offsets
	Own     []Own
	Members bool
}

func (c *commit) mark() []byte {
	return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(nil, uint64(c.base)), uint64(c.expires))
}

func (c *commit) readMark(tag uint32, field []byte) {
	if tag == tagOwn && len(field) >= 16 {
		c.own = true
		c.base = kafka.Offset(binary.BigEndian.Uint64(field))
		c.expires = int64(binary.BigEndian.Uint64(field[8:]))
	}
}

// marked returns the commit of a client as it is stored. Each record has the base, because compaction removes the earlier ones.
func (c *Coordinator) marked(g *group, tp kafka.TopicPartition, next commit) commit {
	if c.env.Marks == nil || !c.env.Marks(tp.Topic) {
		return next
	}
	next.own = true
	switch had, is := c.committed(g, tp); {
	case !is:
		next.base = kafka.NoOffset
	case had.own:
		next.base = had.base
	default:
		next.base = had.offset
	}
	return next
}

// Uses describes those of some groups that this broker coordinates, also if they do not exist. nil means all that exist.
func (c *Coordinator) Uses(names []string) map[string]Use {
	if names == nil {
		names = c.IDs()
	}
	all := make(map[string]Use, len(names))
	for _, name := range names {
		if g, code := c.table.Find(name); g != nil {
			all[name] = c.useOf(g)
			c.leave(g)
		} else if code == kafka.None {
			all[name] = Use{}
		}
	}
	return all
}

func (c *Coordinator) useOf(g *group) Use {
	use := Use{Members: !g.idle()}
	for topic, partitions := range g.offsets {
		use.Topics = append(use.Topics, topic)
		for p, found := range partitions {
			if found.own && c.current(topic, found) {
				use.Own = append(use.Own, Own{kafka.TopicPartition{Topic: topic, Partition: p}, found.offset, found.base})
			}
		}
	}
	return use
}

// Rebase gives own offsets of a group other bases, durably. The base NoOffset deletes the offset of a group without members. live is as in
// CommitSynced.
func (c *Coordinator) Rebase(ctx context.Context, id string, list []Own, live func(kafka.TopicPartition) bool) error {
	return c.changeOffsets(ctx, id, func(g *group) (records []batch.Record) {
		for _, one := range list {
			tp := one.TopicPartition
			switch had, is := c.committed(g, tp); {
			case !is || !had.own || !live(tp):
			case g.undecided(tp): // a later record would overrule the open transaction
			case one.Base != kafka.NoOffset:
				had.base = one.Base
				records = append(records, offsetRecord(g.ID, tp, had))
			case g.idle():
				records = append(records, offsetTombstone(g.ID, tp))
			}
		}
		return records
	})
}

// DropSynced deletes offsets that a link has copied, durably. It leaves those that have changed since, and all of a group with members. live
// is as in CommitSynced.
func (c *Coordinator) DropSynced(ctx context.Context, id string, list []Synced, live func(kafka.TopicPartition) bool) error {
	return c.changeOffsets(ctx, id, func(g *group) (records []batch.Record) {
		for _, one := range list {
			tp := one.TopicPartition
			if had, is := c.committed(g, tp); is && !had.own && had.offset == one.Offset && g.idle() && !g.undecided(tp) && live(tp) {
				records = append(records, offsetTombstone(g.ID, tp))
			}
		}
		return records
	})
}

// changeOffsets stores the records that decide returns under the lock of a group, and waits until they are durable.
func (c *Coordinator) changeOffsets(ctx context.Context, id string, decide func(*group) []batch.Record) error {
	g, code := c.table.Enter(id)
	if code != kafka.None {
		return code
	}
	records := decide(g)
	err := c.write(ctx, g, coordinator.Producer{}, records)
	end := g.End
	c.leave(g)
	if err != nil || len(records) == 0 {
		return err
	}
	return g.shard.Synced(ctx, end)
}
