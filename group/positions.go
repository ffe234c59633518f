package group

import (
	"context"
	"fmt"

	"github.com/hawserio/hawser/coordinator"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
)

// Position is a committed offset with its group.
type Position struct {
	Group string
	Synced
	Members bool `json:",omitempty"` // the group has members on this cluster
}

// Positions returns the offsets of all groups on some topics.
func (c *Coordinator) Positions(topics []string) (list []Position) {
	wanted := setOf(topics)
	for _, g := range c.table.All() {
		g.Lock()
		for _, tp := range g.partitionsOn(wanted) {
			if found, ok := c.committed(g, tp); ok {
				list = append(list, Position{g.ID, Synced{tp, found.offset, found.metadata}, !g.idle()})
			}
		}
		g.Unlock()
	}
	return list
}

// InUse returns those of some groups that have members on this broker.
func (c *Coordinator) InUse(names []string) (used []string) {
	wanted := setOf(names)
	for _, g := range c.table.All() {
		g.Lock()
		if wanted[g.ID] && !g.Gone && !g.idle() {
			used = append(used, g.ID)
		}
		g.Unlock()
	}
	return used
}

func setOf(names []string) map[string]bool {
	set := make(map[string]bool, len(names))
	for _, name := range names {
		set[name] = true
	}
	return set
}

// partitionsOn lists the partitions of these topics on which a locked group has offsets.
func (g *group) partitionsOn(topics map[string]bool) (list []kafka.TopicPartition) {
	for topic, partitions := range g.offsets {
		if topics[topic] && !g.Gone {
			for p := range partitions {
				list = append(list, kafka.TopicPartition{Topic: topic, Partition: p})
			}
		}
	}
	return list
}

// SetPositions makes these the only offsets on some topics, durably. It skips the groups of other coordinators, and can be repeated.
func (c *Coordinator) SetPositions(ctx context.Context, topics []string, positions []Position) error {
	if code := c.table.Listable(); code != kafka.None {
		return code
	}
	byGroup := map[string][]Synced{}
	for _, p := range c.Positions(topics) {
		byGroup[p.Group] = nil
	}
	for _, p := range positions {
		byGroup[p.Group] = append(byGroup[p.Group], p.Synced)
	}
	wanted := setOf(topics)
	var written []Written
	for id, offsets := range byGroup {
		g, code := c.table.Enter(id)
		if code == kafka.NotCoordinator {
			continue
		}
		if code != kafka.None {
			return fmt.Errorf("set the offsets of group %q: %w", id, code)
		}
		if g.kind() == KindShare { // the name was free, and has been used again
			c.leave(g)
			continue
		}
		err := c.write(ctx, g, coordinator.Producer{}, c.replacing(g, wanted, offsets))
		written = append(written, Written{g, g.End})
		c.leave(g)
		if err != nil {
			return fmt.Errorf("set the offsets of group %q: %w", id, err)
		}
	}
	for _, w := range written { // they share a sync or an upload
		if code := w.wait(ctx); code != kafka.None {
			return fmt.Errorf("sync the offsets of groups: %w", code)
		}
	}
	return nil
}

// replacing returns the records that leave a locked group with only these offsets on the topics.
func (c *Coordinator) replacing(g *group, topics map[string]bool, offsets []Synced) (records []batch.Record) {
	stays := make(map[kafka.TopicPartition]bool, len(offsets))
	for _, want := range offsets {
		stays[want.TopicPartition] = true
		if r, ok := c.syncedRecord(g, want, func(kafka.TopicPartition) bool { return true }); ok {
			records = append(records, r)
		}
	}
	for _, tp := range g.partitionsOn(topics) {
		if !stays[tp] {
			records = append(records, offsetTombstone(g.ID, tp))
		}
	}
	return records
}
