package link

import (
	"context"
	"maps"
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/repair/replay"
	"github.com/hawserio/hawser/link/state/offsetplan"
	"github.com/hawserio/hawser/link/state/promoteplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/state/topicplan"
	"github.com/hawserio/hawser/meta"
)

// lateCommits implements replay.Replayer.Late. It leaves out the commits that the operator has given up.
func (ls *Links) lateCommits(ctx context.Context, link *meta.Link, topics []string) (list []replay.LateCommits, _ error) {
	r := ls.runner(link.ID)
	if r == nil || r.readableSource() == nil { // the repair says that the source is down
		return nil, nil
	}
	img := ls.env.Metadata.Image()
	moved := slices.DeleteFunc(r.movedTopics(img), func(m stored.Mirror) bool { return len(topics) > 0 && !slices.Contains(topics, m.Topic.Name) })
	if len(moved) == 0 {
		return nil, nil
	}
	readers, err := r.comparedReaders(ctx, moved)
	if err != nil {
		return nil, err
	}
	acknowledged := settings.Acknowledged(link)
	for _, m := range moved {
		push := stored.MovePush(img, m.Rec)
		byGroup := map[string][]offsetplan.Commit{}
		for _, o := range readers[m.Topic.Name].Repairable() {
			tp := kafka.TopicPartition{Topic: push.Target.Name, Partition: o.Partition}
			byGroup[o.Group] = append(byGroup[o.Group], offsetplan.Commit{TopicPartition: tp, Offset: o.Offset, Metadata: o.Metadata})
		}
		for _, group := range slices.Sorted(maps.Keys(byGroup)) {
			if !topicplan.Acknowledges(acknowledged, promoteplan.OffsetsStranded, m.Topic.Name+"/"+group) {
				list = append(list, replay.LateCommits{Group: group, Push: push, Offsets: byGroup[group]})
			}
		}
	}
	return list, nil
}
