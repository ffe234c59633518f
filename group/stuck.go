package group

import (
	"context"
	"time"

	"github.com/hawserio/hawser/coordinator"
	"github.com/hawserio/hawser/group/rebalance"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
)

// After a failback, records have the lower leader epochs of their source. librdkafka remembers the epoch of its last commit, and commits no
// position with a lower one. It forgets that only when it gets the partition again (rule F9). franz-go does the same with marked
// records, when a failover begins to hide their epochs.

// noteFresh is called before a member joins the locked group.
func (g *group) noteFresh() {
	if g.empty() {
		g.freshMs = time.Now().UnixMilli()
		g.releasing = nil
	}
}

// restartStuck removes all members of a locked group if one of them uses such a library, and may have committed an epoch that is gone.
// They join again, and continue at the committed offsets. A rebalance would not do, because cooperative members keep their partitions.
func (c *Coordinator) restartStuck(ctx context.Context, g *group, from Client, member string) {
	var records []batch.Record
	switch {
	case from.Librdkafka && c.env.Image != nil:
		records = c.withoutReplacedEpochs(g)
	case from.FranzGo:
		records = c.withoutHiddenEpochs(g)
	}
	if len(records) == 0 || !g.has(member) {
		return
	}
	_, err := c.takeOut(ctx, g, g.leavers())
	if err == nil {
		err = c.write(ctx, g, coordinator.Producer{}, records) // so the next coordinator does not repeat this
	}
	if err != nil {
		c.log.Error("cannot restart the members of a group after a switch", "group", g.ID, "error", err)
		return
	}
	g.freshMs = time.Now().UnixMilli()
	c.log.Info("the members of a group join again, because their library would stop committing after a switch", "group", g.ID)
}

// withoutReplacedEpochs returns the commits again whose epochs were replaced while the group had its members.
func (c *Coordinator) withoutReplacedEpochs(g *group) (records []batch.Record) {
	img := c.env.Image()
	for topic, partitions := range g.offsets {
		if img.FailbackOf(img.TopicIDs[topic]) == nil {
			continue
		}
		for p, found := range partitions {
			tp := kafka.TopicPartition{Topic: topic, Partition: p}
			cut, is := removalOf(img, tp, found)
			// A rewritten commit would be newer than one in an open transaction.
			if is && cut.Replaced && found.offset <= cut.Same && cut.AtMs > g.freshMs && !g.undecided(tp) {
				found.epoch = kafka.NoEpoch
				records = append(records, offsetRecord(g.ID, tp, found))
			}
		}
	}
	return records
}

// withoutHiddenEpochs returns the commits again whose epochs were hidden while the group had its members.
func (c *Coordinator) withoutHiddenEpochs(g *group) (records []batch.Record) {
	for topic, partitions := range g.offsets {
		if c.epochsHiddenSince(topic) <= g.freshMs {
			continue
		}
		for p, found := range partitions {
			if tp := (kafka.TopicPartition{Topic: topic, Partition: p}); found.epoch != kafka.NoEpoch && !g.undecided(tp) {
				found.epoch = kafka.NoEpoch
				records = append(records, offsetRecord(g.ID, tp, found))
			}
		}
	}
	return records
}

func (c *Coordinator) epochsHiddenSince(topic string) int64 {
	if c.env.EpochsHiddenSince == nil {
		return 0
	}
	return c.env.EpochsHiddenSince(topic)
}

func (g *group) leavers() (list []rebalance.Leaver) {
	if g.consumer != nil {
		for _, m := range g.consumer.Members() {
			list = append(list, rebalance.Leaver{MemberID: m.ID})
		}
		return list
	}
	for _, m := range g.core.Members() {
		list = append(list, rebalance.Leaver{MemberID: m.ID})
	}
	return list
}
