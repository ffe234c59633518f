package backend

import (
	"context"
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/rest"
	"github.com/hawserio/hawser/share"
	"github.com/hawserio/hawser/share/ranges"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// REST shows the start offsets of a share group as its committed offsets.

// shareGroup describes a share group that this broker coordinates.
func (b *Backend) shareGroup(ctx context.Context, id string) (rest.Group, error) {
	d := b.Groups.ShareGroupDescribe(ctx, &kmsg.ShareGroupDescribeRequest{GroupIDs: []string{id}}).Groups[0]
	if code := kafka.ErrorCode(d.ErrorCode); code != kafka.None {
		return rest.Group{}, notDescribed(id, code)
	}
	group := rest.Group{ID: id, State: d.GroupState, Type: rest.ShareGroup, Assignor: d.Assignor, Coordinator: b.Router.Self}
	for _, m := range d.Members {
		member := rest.Member{ID: m.MemberID, ClientID: m.ClientID}
		for _, topic := range m.Assignment.TopicPartitions {
			member.Owns = appendOwned(member.Owns, topic.Topic, topic.Partitions)
		}
		group.Members = append(group.Members, member)
	}
	return group, nil
}

func appendOwned(list []rest.Owned, topic string, partitions []int32) []rest.Owned {
	for _, p := range partitions {
		list = append(list, rest.Owned{Topic: topic, Partition: p})
	}
	return list
}

// addShares adds the states of a share group to its report.
func (b *Backend) addShares(ctx context.Context, report *groupReport) error {
	list, err := b.Shares.Of(ctx, report.ID)
	for _, p := range list {
		if p.Start >= 0 {
			report.Offsets = append(report.Offsets, rest.PartitionOffset{Topic: p.Topic, Partition: p.Partition, Offset: int64(p.Start)})
			report.Shares = append(report.Shares, p)
		}
	}
	return err
}

// finished counts the offsets between the start of a share group and an end that it does not get anymore, including the gap of a failover.
func (b *Backend) finished(p share.Position, end kafka.Offset) int64 {
	s := p.Cut(end)
	img := b.Metadata.Image()
	n := s.Finished() + stored.Unused(img, p.TopicPartition, s.Start, end)
	for _, r := range s.Ranges {
		if r.State.Finished() {
			n -= stored.Unused(img, p.TopicPartition, r.First, r.Last+1)
		}
	}
	return n
}

// ShareLags implements handler.Shares.Lags.
func (b *Backend) ShareLags(ctx context.Context, list []share.Position) []int64 {
	partitions, lags := make([]kafka.TopicPartition, len(list)), make([]int64, len(list))
	for i, p := range list {
		partitions[i] = p.TopicPartition
	}
	ends, _ := b.endsOf(ctx, partitions)
	for i, p := range list {
		lags[i] = -1
		if end, is := ends[p.TopicPartition]; is && end >= 0 {
			lags[i] = rest.GroupLag{Committed: int64(p.Start), End: int64(end), Unused: b.finished(p, end)}.Records()
		}
	}
	return lags
}

// resetShares sets start offsets, and notes with each whether that failed.
func (g *restGroups) resetShares(ctx context.Context, id string, changes []rest.OffsetChange) {
	var list []share.Position
	var topics []string
	for _, c := range changes {
		list = append(list, share.Position{TopicPartition: kafka.TopicPartition{Topic: c.Topic, Partition: c.Partition},
			Snapshot: ranges.Snapshot{Start: kafka.Offset(c.New)}})
		if !slices.Contains(topics, c.Topic) {
			topics = append(topics, c.Topic)
		}
	}
	if _, err := g.b.Shares.Replace(ctx, id, list); err != nil {
		for i := range changes {
			changes[i].New, changes[i].Err = changes[i].Old, err
		}
	}
	g.b.Links.OffsetsSet(id, topics)
}

// deleteShares deletes the states of a share group on topics. changes has the partitions that the user has named.
func (g *restGroups) deleteShares(ctx context.Context, found groupReport, changes []rest.OffsetChange, validateOnly bool) error {
	if len(found.Members) > 0 {
		return kafka.Errorf(kafka.NonEmptyGroup, "Share group '%s' has members. Stop its consumers first.", found.ID)
	}
	left := map[string]int{}
	for _, o := range found.Offsets {
		left[o.Topic]++
	}
	var topics []string
	for _, c := range changes {
		left[c.Topic]--
		if !slices.Contains(topics, c.Topic) {
			topics = append(topics, c.Topic)
		}
	}
	for _, topic := range topics {
		if left[topic] > 0 {
			return kafka.Errorf(kafka.InvalidRequest, "The offsets of share group '%s' can only be deleted for whole topics. Name topic '%s' without "+
				"partitions, or reset their offsets.", found.ID, topic)
		}
	}
	if validateOnly || len(topics) == 0 {
		return nil
	}
	return g.b.Shares.Remove(ctx, found.ID, topics)
}
