package carry

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/hawserio/hawser/internal/shellword"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/offsetplan"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/share/ranges"
)

// The groups of a topic that a move continues can have positions on both clusters, and no record says which is the newer one.

// Sides has the groups of one cluster, by topic.
type Sides map[string]map[groupPartition]offsetplan.GroupSide

// ReadSides reads the positions and members of the synced groups on some topics. It changes nothing.
// The target is asked only for groups that the source has on them, because hawser needs no permission for its others.
func (r Groups) ReadSides(ctx context.Context, from, to source.Target, topics []string) (onSource, onTarget Sides, err error) {
	if onSource, err = readSide(ctx, from, topics, groupView{set: r.Settings()}.syncs); err != nil {
		return nil, nil, err
	}
	groups := map[string]bool{}
	for _, ofTopic := range onSource {
		for key := range ofTopic {
			groups[key.group] = true
		}
	}
	onTarget, err = readSide(ctx, to, topics, func(name string) bool { return groups[name] })
	return onSource, onTarget, err
}

func readSide(ctx context.Context, from source.Target, topics []string, wants func(group string) bool) (Sides, error) {
	groups, err := from.Groups(ctx)
	if err != nil {
		return nil, err
	}
	commits, err := from.GroupOffsets(ctx, slices.DeleteFunc(groups, func(name string) bool { return !wants(name) }), topics)
	var readers []string
	for name, g := range commits {
		if err = cmp.Or(err, g.Err); len(g.List) > 0 {
			readers = append(readers, name)
		}
	}
	if err != nil {
		return nil, err
	}
	described, err := from.DescribeGroups(ctx, distinct(readers))
	if err != nil {
		return nil, err
	}
	others, err := from.OtherGroups(ctx)
	if err != nil {
		return nil, err
	}
	maps.DeleteFunc(others, func(name string, _ offsetplan.TargetGroup) bool { return !wants(name) })
	maps.Copy(described, others)
	shares, err := readShares(ctx, from, others, topics)
	all := Sides{}
	for name, g := range commits {
		for _, c := range g.List {
			all.add(name, c.TopicPartition, offsetplan.GroupSide{State: ranges.Snapshot{Start: c.Offset}, Group: described[name]})
		}
	}
	for name, g := range shares {
		for _, s := range g.List {
			all.add(name, s.TopicPartition, offsetplan.GroupSide{State: offsetplan.Settled(s.Snapshot), Group: described[name]})
		}
	}
	return all, err
}

func (s Sides) add(group string, tp kafka.TopicPartition, side offsetplan.GroupSide) {
	if s[tp.Topic] == nil {
		s[tp.Topic] = map[groupPartition]offsetplan.GroupSide{}
	}
	if side.State.Start != kafka.NoOffset {
		s[tp.Topic][groupPartition{group, tp.Partition}] = side
	}
}

// Chosen is where the groups of one topic continue.
type Chosen struct {
	Copied  map[string][]meta.CopiedOffset
	Lines   []string // of the plan
	Refusal string
}

// ChooseSides compares the groups of a topic. starts has the log starts of its source.
func ChooseSides(topic string, starts map[int32]kafka.Offset, onSource, onTarget Sides) (c Chosen) {
	c.Copied = map[string][]meta.CopiedOffset{}
	keys := slices.SortedFunc(maps.Keys(onSource[topic]), func(a, b groupPartition) int {
		return cmp.Or(cmp.Compare(a.group, b.group), cmp.Compare(a.partition, b.partition))
	})
	var example string
	seeds := 0
	for _, key := range keys {
		from, tp := onSource[topic][key], kafka.TopicPartition{Topic: topic, Partition: key.partition}
		there, hasBoth := onTarget[topic][key]
		if !hasBoth {
			continue
		}
		winner, seed := offsetplan.ChooseSide(tp, starts[key.partition], from, there)
		line := fmt.Sprintf("Group '%s' has offset %d of partition %d on the source, and %d on the target. %s.", key.group, from.State.Start,
			key.partition, there.State.Start, winnerTexts[winner])
		switch {
		case winner == offsetplan.BothAreRead, winner == offsetplan.ReadersUnknown:
			return Chosen{Refusal: line}
		case seeds == copiedMax:
			return Chosen{Refusal: "Too many running groups are behind their offsets on the other cluster. Delete those offsets."}
		case seed != nil:
			c.Copied[key.group], seeds = append(c.Copied[key.group], meta.CopiedOffset(*seed)), seeds+1
		}
		if !from.State.Equal(there.State) {
			c.Lines, example = append(c.Lines, line), cmp.Or(example, otherChoice(key.group, tp, winner, from, there))
		}
	}
	if example != "" {
		c.Lines = append(c.Lines, example)
	}
	return c
}

var winnerTexts = map[offsetplan.Winner]string{
	offsetplan.SourceIsRead:   "The source wins, because the group reads there",
	offsetplan.TargetIsRead:   "The target wins, because the group reads there",
	offsetplan.SourceIsAhead:  "The source wins, because it is ahead",
	offsetplan.TargetIsAhead:  "The target wins, because it is ahead",
	offsetplan.BothAreRead:    "It reads that partition on both. Stop it on one cluster",
	offsetplan.ReadersUnknown: "Its members are rebalancing, or hawser may not describe them. Try again, or stop the group",
}

func otherChoice(group string, tp kafka.TopicPartition, winner offsetplan.Winner, from, there offsetplan.GroupSide) string {
	side, other := "source", there
	if winner == offsetplan.TargetIsRead || winner == offsetplan.TargetIsAhead {
		side, other = "target", from
	}
	text := "To choose the other offset, stop the group, and set that offset on the cluster that wins"
	if from.Group.Share {
		return text + ", with kafka-share-groups.sh."
	}
	return fmt.Sprintf("%s. For example, on the %s: kafka-consumer-groups.sh --reset-offsets --group %s --topic %s:%d --to-offset %d --execute",
		text, side, shellword.Quote(group), tp.Topic, tp.Partition, other.State.Start)
}
