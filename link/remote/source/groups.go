package source

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/internal/parallel"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/offsetplan"
)

// groupsAsked is the maximum number of groups in one offset request.
const groupsAsked = 500

// GroupsAtOnce is how many groups GroupOffsets reads in one round trip.
const GroupsAtOnce = 8 * groupsAsked

// The protocol types of the groups of Kafka 4.
const (
	ShareKind   = "share"
	StreamsKind = "streams"
)

// offsetKinds are the protocol types of groups that commit offsets. A group without members has the type "".
var offsetKinds = []string{"", "consumer", StreamsKind}

// GroupOffsets has the committed offsets of a group.
type GroupOffsets struct {
	Err    error // of the group or of some partitions; List has the others
	List   []offsetplan.Commit
	epochs map[kafka.TopicPartition]kafka.LeaderEpoch
}

// EpochOf returns the leader epoch that was committed with an offset, or kafka.NoEpoch.
func (g GroupOffsets) EpochOf(tp kafka.TopicPartition) kafka.LeaderEpoch {
	if epoch, is := g.epochs[tp]; is {
		return epoch
	}
	return kafka.NoEpoch
}

// Groups returns the ids of all consumer groups, sorted. If some coordinators are unavailable, it returns an error and
// the groups of the others.
func (c *Cluster) Groups(ctx context.Context) ([]string, error) {
	byKind, err := c.groupsByKind(ctx)
	var ids []string
	for _, kind := range offsetKinds {
		ids = append(ids, byKind[kind]...)
	}
	slices.Sort(ids)
	return ids, err
}

// groupsByKind lists all groups by their protocol type.
func (c *Cluster) groupsByKind(ctx context.Context) (map[string][]string, error) {
	var listed kadm.ListedGroups
	var failure error
	if err := c.route(ctx, func(ctx context.Context, client *kgo.Client) (_ bool, all error) {
		listed, failure = kadm.NewClient(client).ListGroups(ctx)
		if shards := (*kadm.ShardErrors)(nil); errors.As(failure, &shards) {
			for _, shard := range shards.Errs {
				all = errors.Join(all, shard.Err)
			}
		}
		return false, errors.Join(all, failure) // it asks every broker
	}); err != nil {
		return nil, err
	}
	var shards *kadm.ShardErrors
	if failure != nil && !errors.As(failure, &shards) {
		return nil, c.classify(failure, "")
	}
	ids := map[string][]string{}
	for id, group := range listed {
		ids[group.ProtocolType] = append(ids[group.ProtocolType], id)
	}
	var failures []error
	if shards != nil {
		for _, shard := range shards.Errs {
			address := fmt.Sprintf("broker %d", shard.Broker.NodeID)
			failures = append(failures, c.classify(shard.Err, address))
		}
	}
	c.noteListed(ids, len(failures) == 0)
	return ids, errors.Join(failures...)
}

// GroupOffsets returns the committed offsets of groups, for these topics or for all with nil. An unavailable
// coordinator causes errors only for its own groups.
func (c *Cluster) GroupOffsets(ctx context.Context, groups []string, topics []string) (map[string]GroupOffsets, error) {
	wanted := make(map[string]bool, len(topics))
	for _, topic := range topics {
		wanted[topic] = true
	}
	// A topic has no name if the library could not find it by its id. It may be a wanted one, so its errors count.
	wants := func(topic string) bool { return topics == nil || topic == "" || wanted[topic] }
	all := make(map[string]GroupOffsets, len(groups))
	var mu sync.Mutex // guards all
	parts := slices.Collect(slices.Chunk(groups, groupsAsked))
	return all, parallel.All(GroupsAtOnce/groupsAsked, parts, func(_ int, some []string) error {
		found, err := c.fetchOffsets(ctx, some, wants)
		mu.Lock()
		defer mu.Unlock()
		maps.Copy(all, found)
		return err
	})
}

func (c *Cluster) fetchOffsets(ctx context.Context, groups []string, wants func(topic string) bool) (map[string]GroupOffsets, error) {
	rq := kmsg.NewPtrOffsetFetchRequest()
	for _, id := range groups {
		g := kmsg.NewOffsetFetchRequestGroup()
		g.Group = id
		rq.Groups = append(rq.Groups, g)
	}
	shards, err := c.askCoordinators(ctx, rq)
	if err != nil {
		return nil, err
	}
	found := make(map[string]GroupOffsets, len(groups))
	for _, shard := range shards {
		if shard.Err != nil {
			for _, id := range groupsOf(shard.Req.(*kmsg.OffsetFetchRequest)) {
				found[id] = GroupOffsets{Err: c.classify(shard.Err, "coordinator of "+id)}
			}
			continue
		}
		resp := shard.Resp.(*kmsg.OffsetFetchResponse)
		for _, g := range resp.Groups {
			offsets := c.offsetsOf(g, wants)
			if mayLackGroup(resp) {
				offsets.Err = c.checkMentioned(ctx, shard.Meta.NodeID, g.Group)
			}
			found[g.Group] = offsets
		}
	}
	for _, id := range groups {
		if _, is := found[id]; !is {
			found[id] = GroupOffsets{Err: c.errLacking("the offsets of group '%s'", id)}
		}
	}
	return found, ctx.Err()
}

// groupsOf returns the groups of a request. Before version 8, it has only one, in another field.
func groupsOf(rq *kmsg.OffsetFetchRequest) []string {
	if len(rq.Groups) == 0 {
		return []string{rq.Group}
	}
	ids := make([]string, len(rq.Groups))
	for i, g := range rq.Groups {
		ids[i] = g.Group
	}
	return ids
}

func (c *Cluster) offsetsOf(group kmsg.OffsetFetchResponseGroup, wants func(topic string) bool) GroupOffsets {
	g := GroupOffsets{Err: c.classify(kerr.ErrorForCode(group.ErrorCode), "coordinator of "+group.Group),
		epochs: map[kafka.TopicPartition]kafka.LeaderEpoch{}}
	for _, t := range group.Topics {
		if !wants(t.Topic) {
			continue
		}
		for _, p := range t.Partitions {
			if p.ErrorCode != 0 {
				name := cmp.Or(t.Topic, kafka.TopicID(t.TopicID).String())
				g.Err = errors.Join(g.Err, answered(p.ErrorCode, "offset of group %s for %s-%d", group.Group, name, p.Partition))
			} else if p.Offset >= 0 {
				g.epochs[kafka.TopicPartition{Topic: t.Topic, Partition: p.Partition}] = kafka.LeaderEpoch(p.LeaderEpoch)
				g.List = append(g.List, offsetplan.Commit{
					TopicPartition: kafka.TopicPartition{Topic: t.Topic, Partition: p.Partition},
					Offset:         kafka.Offset(p.Offset),
					Metadata:       kafka.OrEmpty(p.Metadata),
				})
			}
		}
	}
	return g
}
