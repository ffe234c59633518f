package source

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/offsetplan"
	"github.com/hawserio/hawser/share/ranges"
)

// Shares has the states of a share group. A partition that it subscribes to, but has no position on, has offsetplan.NoShare.
type Shares struct {
	Err  error
	List []offsetplan.Share
	// IDs has the IDs that their topics have now.
	IDs map[string]kafka.TopicID
	// StartsOnly says that the principal may not read the state of each record.
	StartsOnly bool
}

// Shares implements Target. It must never send ReadShareGroupState instead: Kafka stores the leader epoch of that request, and then fences the
// real leader.
func (c *Cluster) Shares(ctx context.Context, groups, topics []string) (map[string]Shares, error) {
	all, err := c.shareStarts(ctx, groups, topics)
	named := map[string]bool{}
	for _, g := range all {
		for _, s := range g.List {
			named[s.Topic] = true
		}
	}
	if err != nil || len(named) == 0 {
		return all, err
	}
	found, err := c.Topics(ctx, append(slices.Sorted(maps.Keys(named)), kafka.ShareStateTopic))
	if err != nil {
		return nil, err
	}
	ids, state := map[string]kafka.TopicID{}, Topic{Err: kafka.UnknownTopicError(kafka.ShareStateTopic)}
	for _, t := range found {
		ids[t.Name] = t.ID
		if t.Name == kafka.ShareStateTopic {
			state = t
		}
	}
	leave, err := c.shares.enter(ctx)
	if err != nil {
		return nil, err
	}
	defer leave()
	unread := state.Err
	if unread == nil {
		unread = c.readShareLog(ctx)
	}
	for name, g := range all {
		g.IDs, g.StartsOnly = ids, lacksShareLog(unread)
		for i, s := range g.List {
			if stored, is := c.shares.find(ranges.Key{Group: name, Topic: ids[s.Topic], Partition: s.Partition}); is && !g.StartsOnly {
				g.List[i].Snapshot = stored
			} else if !g.StartsOnly { // the start alone would replace ranges that were synced before
				g.Err = cmp.Or(g.Err, unread)
			}
		}
		all[name] = g
	}
	return all, nil
}

// lacksShareLog reports whether an error of reading the state topic lasts until an operator changes something.
func lacksShareLog(err error) bool {
	code := kafka.CodeOf(err)
	return code == kafka.TopicAuthorizationFailed || code == kafka.UnknownTopicOrPartition
}

// shareStarts returns the start offsets of share groups, for these topics or for all with nil. It leaves out groups that do not exist.
func (c *Cluster) shareStarts(ctx context.Context, groups, topics []string) (map[string]Shares, error) {
	all, wanted := make(map[string]Shares, len(groups)), slices.Sorted(slices.Values(topics))
	wants := func(topic string) bool {
		_, is := slices.BinarySearch(wanted, topic)
		return is || topics == nil
	}
	for some := range slices.Chunk(groups, groupsAsked) {
		rq := kmsg.NewPtrDescribeShareGroupOffsetsRequest()
		for _, name := range some {
			rq.Groups = append(rq.Groups, kmsg.DescribeShareGroupOffsetsRequestGroup{GroupID: name})
			all[name] = Shares{Err: c.errLacking("the start offsets of share group '%s'", name)}
		}
		shards, err := c.askCoordinators(ctx, rq)
		if err != nil {
			return nil, err
		}
		for _, shard := range shards {
			if shard.Err != nil {
				for _, g := range shard.Req.(*kmsg.DescribeShareGroupOffsetsRequest).Groups {
					all[g.GroupID] = Shares{Err: c.classify(shard.Err, "coordinator of "+g.GroupID)}
				}
				continue
			}
			for _, g := range shard.Resp.(*kmsg.DescribeShareGroupOffsetsResponse).Groups {
				delete(all, g.GroupID)
				if kafka.ErrorCode(g.ErrorCode) != kafka.GroupIDNotFound {
					all[g.GroupID] = startsOf(g, wants)
				}
			}
		}
	}
	return all, ctx.Err()
}

func startsOf(group kmsg.DescribeShareGroupOffsetsResponseGroup, wants func(topic string) bool) Shares {
	g := Shares{Err: answered(group.ErrorCode, "the start offsets of share group '%s'", group.GroupID)}
	for _, t := range group.Topics {
		for _, p := range t.Partitions {
			tp := kafka.TopicPartition{Topic: t.Topic, Partition: p.Partition}
			switch code := kafka.ErrorCode(p.ErrorCode); {
			case !wants(t.Topic), code == kafka.UnknownTopicOrPartition, code == kafka.TopicAuthorizationFailed, p.Partition < 0:
			case code != kafka.None:
				g.Err = cmp.Or(g.Err, answered(p.ErrorCode, "the start offset of share group '%s' for %s", group.GroupID, tp))
			default:
				g.List = append(g.List, offsetplan.Share{TopicPartition: tp, Snapshot: ranges.Snapshot{Start: max(kafka.Offset(p.StartOffset), kafka.NoOffset)}})
			}
		}
	}
	return g
}

// ChangedShares reads the new records of the state topic, and returns the share groups whose state has changed since the last call.
func (c *Cluster) ChangedShares(ctx context.Context) ([]string, error) {
	leave, err := c.shares.enter(ctx)
	if err != nil {
		return nil, err
	}
	defer leave()
	err = c.readShareLog(ctx)
	groups := slices.Sorted(maps.Keys(c.shares.changed))
	clear(c.shares.changed)
	c.noteListed(map[string][]string{ShareKind: groups}, false)
	return groups, err
}
