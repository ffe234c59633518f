package group

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/hawserio/hawser/coordinator"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
)

// CommitSynced writes offsets of a source for a group without members on this cluster. With members, it returns kafka.NonEmptyGroup.
// It writes an offset only if live, which is called while the group is locked, reports that the mirror topic still belongs to the
// link at the generation that the task read (rule G1). Offsets are limited to the bounds of the partition. Equal offsets are only
// renewed. written is the number of written offsets. Leader epochs are stored as -1 (rule E4).
func (c *Coordinator) CommitSynced(ctx context.Context, group string, offsets []Synced,
	live func(kafka.TopicPartition) bool) (written int, err error) {
	if len(group) > nameMax {
		return 0, kafka.InvalidGroupID
	}
	g, code := c.table.Enter(group)
	if code != kafka.None {
		return 0, code
	}
	if g.kind() == KindShare {
		c.leave(g)
		return 0, kafka.Errorf(kafka.GroupIDNotFound, "group %q is a share group on this cluster, so it cannot have committed offsets", group)
	}
	if !g.idle() {
		c.leave(g)
		return 0, kafka.Errorf(kafka.NonEmptyGroup, "group %q has members on this cluster, so its offsets are not synced from the source",
			group)
	}
	var records []batch.Record
	for _, want := range offsets {
		if r, ok := c.syncedRecord(g, want, live); ok {
			records = append(records, r)
		}
	}
	err = c.write(ctx, g, coordinator.Producer{}, records)
	end := g.End
	c.leave(g)
	if err != nil {
		return 0, fmt.Errorf("commit synced offsets of group %q: %w", group, err)
	}
	if len(records) == 0 {
		return 0, nil
	}
	if err := g.shard.Synced(ctx, end); err != nil {
		return 0, fmt.Errorf("commit synced offsets of group %q: %w", group, err)
	}
	return len(records), nil
}

func (c *Coordinator) syncedRecord(g *group, want Synced, live func(kafka.TopicPartition) bool) (batch.Record, bool) {
	tp := want.TopicPartition
	if want.Offset < 0 || len(want.Metadata) > 1<<15-1 || !live(tp) {
		return batch.Record{}, false
	}
	start, end, ok := c.env.Bounds(tp)
	if !ok {
		return batch.Record{}, false
	}
	if end != kafka.NoOffset { // otherwise another broker leads it, and the caller has limited the offset
		want.Offset = min(max(want.Offset, start), end)
	}
	id, _ := c.env.TopicID(tp.Topic)
	now := time.Now()
	next := commit{offset: want.Offset, epoch: kafka.NoEpoch, metadata: want.Metadata,
		at: now.UnixMilli(), expires: -1, topic: id}
	if had, ok := c.committed(g, tp); ok && !had.own && had.offset == next.offset && had.metadata == next.metadata && had.epoch == kafka.NoEpoch {
		had.seen = next.at
		g.put(tp, had)
		return batch.Record{}, false
	}
	return offsetRecord(g.ID, tp, next), true
}

// Renew notes that a source still has these offsets of a group. They expire offsets.retention.minutes after the last call. Offsets
// that have changed on this cluster are skipped. It writes nothing, so a link can call it at each sync.
func (c *Coordinator) Renew(group string, offsets []Synced) {
	g, _ := c.table.Find(group)
	if g == nil {
		return
	}
	defer c.leave(g)
	now := time.Now().UnixMilli()
	for _, still := range offsets {
		if had, ok := c.committed(g, still.TopicPartition); ok && had.offset == still.Offset && had.metadata == still.Metadata {
			had.seen = now
			g.put(still.TopicPartition, had)
		}
	}
}

// Clamp lowers the committed offsets of all groups on the topic to end (by partition, exclusive), durably, and also those in open
// transactions (rule T8). It returns how many it lowered.
func (c *Coordinator) Clamp(ctx context.Context, topic string, ends []kafka.Offset) (lowered int, err error) {
	if code := c.table.Listable(); code != kafka.None {
		return 0, code
	}
	return c.clampGroups(ctx, c.table.All(), topic, ends)
}

// ClampMany returns a Clamp for many topics, which looks through all groups only once. It misses groups that first commit on a topic after
// this call.
func (c *Coordinator) ClampMany() func(ctx context.Context, topic string, ends []kafka.Offset) (lowered int, err error) {
	if c.table.Listable() != kafka.None {
		return c.Clamp
	}
	byTopic := map[string][]*group{}
	for _, g := range c.table.All() {
		add := func(topic string) {
			if list := byTopic[topic]; len(list) == 0 || list[len(list)-1] != g {
				byTopic[topic] = append(list, g)
			}
		}
		g.Lock()
		for topic := range g.offsets {
			add(topic)
		}
		for _, held := range g.pending {
			for tp := range held {
				add(tp.Topic)
			}
		}
		g.Unlock()
	}
	return func(ctx context.Context, topic string, ends []kafka.Offset) (int, error) {
		if code := c.table.Listable(); code != kafka.None {
			return 0, code
		}
		return c.clampGroups(ctx, byTopic[topic], topic, ends)
	}
}

func (c *Coordinator) clampGroups(ctx context.Context, groups []*group, topic string, ends []kafka.Offset) (lowered int, err error) {
	for _, g := range groups {
		n, err := c.clampGroup(ctx, g, topic, ends)
		if err != nil {
			return lowered, fmt.Errorf("clamp the offsets of group %q on topic %q: %w", g.ID, topic, err)
		}
		lowered += n
	}
	for _, s := range c.table.Shards() { // also after an error, so that several failed logs delay only one caller
		if failed := awaitLowered(ctx, s, topic); failed != nil && err == nil {
			err = fmt.Errorf("clamp the offsets on topic %q in partition %d of %s: %w", topic, s.N, kafka.ConsumerOffsetsTopic, failed)
		}
	}
	return lowered, err
}

// clampGroup lowers the offsets of one group. It does not wait until they are durable.
func (c *Coordinator) clampGroup(ctx context.Context, g *group, topic string, ends []kafka.Offset) (lowered int, err error) {
	g.shard.X.deciding.RLock()
	defer g.shard.X.deciding.RUnlock()
	g.Lock()
	defer c.leave(g)
	if g.Gone || len(g.offsets[topic]) == 0 && len(g.pending) == 0 {
		return 0, nil
	}
	lowered, err = c.lower(ctx, g, topic, ends)
	if lowered > 0 {
		g.noteLowered(topic)
	}
	return lowered, err
}

// lower writes the offsets of a locked group again that are above the ends.
func (c *Coordinator) lower(ctx context.Context, g *group, topic string, ends []kafka.Offset) (lowered int, err error) {
	var plain []batch.Record
	for p, end := range ends {
		tp := kafka.TopicPartition{Topic: topic, Partition: int32(p)}
		claims := g.claims(tp)
		first := slices.IndexFunc(claims, func(one claim) bool { return one.offset > end })
		if first < 0 {
			continue
		}
		// A record that is written again becomes the newest one. So all newer records must be written again too, in the same order.
		for _, one := range claims[first:] {
			if one.offset > end {
				one.offset, one.epoch = end, kafka.NoEpoch
				lowered++
			}
			if len(claims) == 1 && !one.by.Transactional {
				plain = append(plain, offsetRecord(g.ID, tp, one.commit))
				continue
			}
			if err := c.write(ctx, g, one.by, []batch.Record{offsetRecord(g.ID, tp, one.commit)}); err != nil {
				return lowered, err
			}
		}
	}
	return lowered, c.write(ctx, g, coordinator.Producer{}, plain)
}

// claim is an offset committed on a partition, possibly in an open transaction.
type claim struct {
	commit
	by coordinator.Producer
}

// claims returns all offsets committed on the partition, oldest first.
func (g *group) claims(tp kafka.TopicPartition) []claim {
	var list []claim
	if found, ok := g.offsets[tp.Topic][tp.Partition]; ok {
		list = append(list, claim{found, coordinator.Producer{}})
	}
	for id, held := range g.pending {
		if found, ok := held[tp]; ok {
			list = append(list, claim{found, coordinator.Producer{Transactional: true, ID: id, Epoch: g.epochs[id]}})
		}
	}
	slices.SortFunc(list, func(a, b claim) int { return cmp.Compare(a.position, b.position) })
	return list
}

// Committed returns the offsets of all groups on one topic.
func (c *Coordinator) Committed(topic string) map[string][]Synced {
	all := map[string][]Synced{}
	for _, g := range c.table.All() {
		g.Lock()
		for p := range g.offsets[topic] {
			tp := kafka.TopicPartition{Topic: topic, Partition: p}
			if found, ok := c.committed(g, tp); ok && !g.Gone {
				all[g.ID] = append(all[g.ID], Synced{TopicPartition: tp, Offset: found.offset, Metadata: found.metadata})
			}
		}
		g.Unlock()
	}
	return all
}

// Undecided returns the groups for which an open transaction has committed offsets on a topic.
func (c *Coordinator) Undecided(topic string) (groups []string) {
	for _, g := range c.table.All() {
		g.Lock()
		if !g.Gone && g.undecidedOn(topic) {
			groups = append(groups, g.ID)
		}
		g.Unlock()
	}
	return groups
}

func (g *group) undecidedOn(topic string) bool {
	for _, held := range g.pending {
		for tp := range held {
			if tp.Topic == topic {
				return true
			}
		}
	}
	return false
}

// CommittedBy returns the committed offsets of one group, in any order, or why this broker does not know them.
func (c *Coordinator) CommittedBy(id string) ([]Synced, kafka.ErrorCode) {
	g, code := c.table.Find(id)
	if g == nil {
		return nil, code
	}
	defer c.leave(g)
	var list []Synced
	for topic, partitions := range g.offsets {
		for p := range partitions {
			tp := kafka.TopicPartition{Topic: topic, Partition: p}
			if found, ok := c.committed(g, tp); ok {
				list = append(list, Synced{TopicPartition: tp, Offset: found.offset, Metadata: found.metadata})
			}
		}
	}
	return list, kafka.None
}

// IDs lists all groups by name.
func (c *Coordinator) IDs() []string {
	var ids []string
	for _, g := range c.table.All() {
		ids = append(ids, g.ID)
	}
	return ids
}

// Served lists the partitions of the offsets topic whose groups this broker has.
func (c *Coordinator) Served() []int32 { return c.table.Served() }
