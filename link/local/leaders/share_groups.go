package leaders

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/state/offsetplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/partition"
	shares "github.com/hawserio/hawser/share"
)

// hasShares reports whether the cluster has ever had a share group. Only then do all of its brokers know the calls in this file.
func hasShares(b *local.Broker) bool {
	return b.Shares != nil && b.Metadata.Image().TopicByName(kafka.ShareStateTopic) != nil
}

var sharesCall = onCoordinators("shares.positions", kafka.ShareStateTopic,
	func(_ context.Context, b *local.Broker, topics []string) (map[string][]shares.Position, error) {
		return b.Shares.OnTopics(topics), nil
	})

// Shares returns the states of all share groups on some topics, by group. It leaves out partitions without a position.
func Shares(ctx context.Context, b *local.Broker, topics ...string) (map[string][]offsetplan.Share, error) {
	if !hasShares(b) || len(topics) == 0 {
		return nil, nil
	}
	found, err := sharesCall.await(ctx, b, topics)
	all := map[string][]offsetplan.Share{}
	for _, some := range found {
		for name, list := range some {
			for _, p := range list {
				if p.Start != kafka.NoOffset {
					all[name] = append(all[name], offsetplan.Share(p))
				}
			}
		}
	}
	return all, err
}

// SharesOn is Shares for mirror topics.
func SharesOn(ctx context.Context, b *local.Broker, mirrors []stored.Mirror) (map[string][]offsetplan.Share, error) {
	return Shares(ctx, b, namesOf(mirrors)...)
}

var inUseCall = onCoordinators("groups.in-use", kafka.ConsumerOffsetsTopic, func(_ context.Context, b *local.Broker, names []string) ([]string, error) {
	return b.Streams.InUse(names), nil
})

// InUse returns those of some share groups that have members.
func InUse(ctx context.Context, b *local.Broker, names []string) ([]string, error) {
	if len(names) == 0 {
		return nil, nil
	}
	found, err := inUseCall.await(ctx, b, names)
	return slices.Concat(found...), err
}

// SharePositions returns states as the store takes them.
func SharePositions(list []offsetplan.Share) []shares.Position {
	positions := make([]shares.Position, len(list))
	for i, s := range list {
		positions[i] = shares.Position(s)
	}
	return positions
}

var syncSharesCall = Call[*local.Broker, Sync, int]{"shares.sync", func(ctx context.Context, b *local.Broker, in Sync) (int, error) {
	return b.Shares.Put(ctx, in.Group, SharePositions(in.Shares), in.liveOn(b))
}}

// SyncShares is Commit for a share group, which it creates if it is missing.
func SyncShares(ctx context.Context, b *local.Broker, s Sync) (written int, err error) {
	if err := b.Shares.Claim(ctx, s.Group); err != nil {
		return 0, err
	}
	return onShareHome(ctx, b, s.Group, syncSharesCall, s)
}

// onShareHome runs a call on the broker that has the states of a group.
func onShareHome[In, Out any](ctx context.Context, b *local.Broker, group string, call Call[*local.Broker, In, Out], in In) (out Out, err error) {
	if b.Cluster == nil {
		return call.Here(ctx, b, in)
	}
	err = whileMoving(ctx, b, func() error {
		home := b.Shares.Home(group)
		node, led := b.Cluster.Leader(kafka.PartitionID{Topic: b.Metadata.Image().TopicIDs[home.Topic], Partition: home.Partition})
		if !led {
			return errNoLeader(home.Topic, home.Partition)
		}
		out, err = call.On(ctx, b, node, in)
		return err
	})
	return out, err
}

var clampSharesCall = onCoordinators("shares.clamp", kafka.ShareStateTopic, func(ctx context.Context, b *local.Broker, list []clamp) ([]int, error) {
	return clampEach(ctx, b, list, b.Shares.Clamp)
})

// clampShares cuts the states of share groups at the ends of topics, and adds to their results.
func clampShares(ctx context.Context, b *local.Broker, list []*Clamping) {
	if !hasShares(b) {
		return
	}
	found, err := clampSharesCall.ask(ctx, b, clampsOf(list))
	addLowered(list, found)
	for _, c := range list {
		if err != nil && len(list) > 1 { // one topic must not delay the others
			clampShares(ctx, b, []*Clamping{c})
		} else {
			c.Err = cmp.Or(c.Err, err)
		}
	}
}

// ClampShares is Clamp for share groups alone.
func ClampShares(ctx context.Context, b *local.Broker, m stored.Mirror, ends []kafka.Offset) error {
	c := &Clamping{Mirror: m, Ends: ends}
	clampShares(ctx, b, []*Clamping{c})
	return c.Err
}

type newShares struct {
	Stages   stages
	Group    string
	List     []offsetplan.Share
	Failback bool `json:",omitempty"` // the topics are in a failback, and not in a rewind
}

var setSharesCall = Call[*local.Broker, newShares, int]{"shares.set", func(ctx context.Context, b *local.Broker, in newShares) (int, error) {
	enter := in.Stages.enterRewind
	if in.Failback {
		enter = in.Stages.enter
	}
	leave, err := enter(b)
	if err != nil {
		return 0, err
	}
	defer leave()
	return b.Shares.Put(partition.UseReserve(ctx), in.Group, SharePositions(in.List), nil)
}}

// SetShares gives share groups earlier states on mirror topics that a failover truncates.
func SetShares(ctx context.Context, b *local.Broker, mirrors []stored.Mirror, byGroup map[string][]offsetplan.Share) error {
	for _, name := range slices.Sorted(maps.Keys(byGroup)) {
		// A group that has members keeps them, and they get the records again. One that was deleted since must not come back as another kind.
		if err := b.Shares.Claim(ctx, name); kafka.CodeOf(err) == kafka.GroupIDNotFound {
			continue
		} else if err != nil && kafka.CodeOf(err) != kafka.NonEmptyGroup {
			return err
		}
		if _, err := onShareHome(ctx, b, name, setSharesCall, newShares{stagesOf(mirrors), name, byGroup[name], false}); err != nil {
			return err
		}
	}
	return nil
}

// ReopenShares gives a share group other states on a topic that its failback has made read-only.
func ReopenShares(ctx context.Context, b *local.Broker, m stored.Mirror, group string, list []offsetplan.Share) error {
	_, err := onShareHome(ctx, b, group, setSharesCall, newShares{stages{m.Topic.ID: stageOf(m.Rec)}, group, list, true})
	return err
}

// Topology is what the members of a streams group have joined with.
type Topology = kmsg.StreamsGroupHeartbeatRequestTopology

var topologiesCall = onCoordinators("groups.topologies", kafka.ConsumerOffsetsTopic,
	func(_ context.Context, b *local.Broker, groups []string) (map[string]*Topology, error) {
		found := map[string]*Topology{}
		for _, name := range groups {
			if t := b.Streams.Topology(name); t != nil {
				found[name] = t
			}
		}
		return found, nil
	})

// Topologies returns those of the groups that are streams groups, and have had members on this cluster.
func Topologies(ctx context.Context, b *local.Broker, groups []string) (map[string]*Topology, error) {
	if b.Streams == nil || len(groups) == 0 {
		return nil, nil
	}
	found, err := topologiesCall.await(ctx, b, groups)
	all := map[string]*Topology{}
	for _, some := range found {
		maps.Copy(all, some)
	}
	return all, err
}
