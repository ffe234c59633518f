package writer

import (
	"context"
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/meta"
)

// With translated offsets, the target has this cluster's visible records one after the other. So the target's offset for a group is the
// target's end minus the number of records that the group has not read. Counting from the end needs no record that the group has passed.

// translation is some offsets of a partition, and where its pushed records end.
type translation struct {
	End     Position
	Offsets []kafka.Offset // rising
}

var translateQuery = leaders.Query[*Leader, map[int32]translation, []kafka.Offset]{Name: "push.translate",
	Here: func(ctx context.Context, _ *Leader, led []leaders.Led, in map[int32]translation) ([][]kafka.Offset, error) {
		results := make([][]kafka.Offset, len(led))
		for i, part := range led {
			log, err := logOf(part.MirrorPartition)
			if err == nil {
				results[i], err = in[part.ID.Partition].count(ctx, log)
			}
			if err != nil {
				return nil, errcode.Local(err)
			}
		}
		return results, nil
	}}

func (t translation) count(ctx context.Context, l log) ([]kafka.Offset, error) {
	results, end := make([]kafka.Offset, len(t.Offsets)), t.End
	for i, offset := range slices.Backward(t.Offsets) {
		err := ours(ctx, l, offset, end.Local).Offsets(func(from, to kafka.Offset) bool {
			end.Target -= to - from
			return true
		})
		if err != nil {
			return nil, err
		}
		end.Local, results[i] = offset, end.Target
	}
	return results, nil
}

// Translated remembers the last translated offsets of a topic, by partition.
type Translated map[int32]map[kafka.Offset]kafka.Offset

// Translate replaces the offsets in a list by the target's, and remembers them in last.
func (l *Leader) Translate(ctx context.Context, topic *meta.Topic, parts []meta.PushPart, list []meta.PushCommit, last *Translated) error {
	asked, known := map[int32]translation{}, map[int32]map[kafka.Offset]kafka.Offset{}
	for _, c := range list {
		part := parts[c.Partition]
		if known[c.Partition] == nil {
			known[c.Partition] = map[kafka.Offset]kafka.Offset{}
		}
		if before, is := (*last)[c.Partition][c.Offset]; is {
			known[c.Partition][c.Offset] = before
		} else if c.Offset >= part.From {
			asked[c.Partition] = translation{Position{part.Local, part.Target}, append(asked[c.Partition].Offsets, c.Offset)}
		}
	}
	for p, t := range asked {
		asked[p] = translation{t.End, slices.Compact(slices.Sorted(slices.Values(t.Offsets)))}
	}
	found, err := translateQuery.Await(ctx, l, leaders.Whole(topic), asked)
	if err != nil {
		return err
	}
	for p, t := range asked {
		for i, offset := range t.Offsets {
			known[p][offset] = found[topic.ID][p][i]
		}
	}
	*last = known
	for i, c := range list {
		list[i].Offset = pushplan.PushPart(parts[c.Partition]).Translate(c.Offset, known[c.Partition][c.Offset])
	}
	return nil
}
