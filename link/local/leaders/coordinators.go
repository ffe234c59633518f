package leaders

import (
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/hawserio/hawser/group"
	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/state/offsetplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/txn"
)

// coordinated is a call about all groups, or about all transactions.
type coordinated[In, Out any] struct {
	Call[*local.Broker, In, share[Out]]
	topic string // its leaders are the coordinators
}

// share is the result of one coordinator.
type share[Out any] struct {
	Served []int32 // partitions of the internal topic that it had during the whole call
	Value  Out
}

func onCoordinators[In, Out any](name, topic string, here func(context.Context, *local.Broker, In) (Out, error)) coordinated[In, Out] {
	answer := func(ctx context.Context, b *local.Broker, in In) (s share[Out], err error) {
		if b.Cluster == nil {
			s.Value, err = here(ctx, b, in)
			return s, err
		}
		before := b.Cluster.Served(topic)
		s.Value, err = here(ctx, b, in)
		s.Served = slices.DeleteFunc(b.Cluster.Served(topic), func(p int32) bool { return !slices.Contains(before, p) })
		return s, err
	}
	return coordinated[In, Out]{Call[*local.Broker, In, share[Out]]{name, answer}, topic}
}

// ask returns the results of the coordinators, and an error if they have not covered the whole internal topic.
func (c coordinated[In, Out]) ask(ctx context.Context, b *local.Broker, in In) (values []Out, _ error) {
	shares, err := c.All(ctx, b, in)
	served := map[int32]bool{}
	for _, s := range shares {
		values = append(values, s.Value)
		for _, p := range s.Served {
			served[p] = true
		}
	}
	if err != nil || b.Cluster == nil {
		return values, err
	}
	img := b.Metadata.Image()
	if topic := img.Topics[img.TopicIDs[c.topic]]; topic != nil {
		for p := range topic.Partitions {
			if !served[p] && !plant.On("moving-coordinator-skipped") {
				return values, errNoLeader(c.topic, p)
			}
		}
	}
	return values, nil
}

// await is ask, but waits a short time for coordinators that move.
func (c coordinated[In, Out]) await(ctx context.Context, b *local.Broker, in In) (values []Out, err error) {
	err = whileMoving(ctx, b, func() error {
		values, err = c.ask(ctx, b, in)
		return err
	})
	return values, err
}

func sum(counts []int, err error) (total int, _ error) {
	for _, n := range counts {
		total += n
	}
	return total, err
}

var committedCall = onCoordinators("groups.committed", kafka.ConsumerOffsetsTopic,
	func(_ context.Context, b *local.Broker, topic string) (map[string][]group.Synced, error) {
		return b.Groups.Committed(topic), nil
	})

// Committed returns the offsets of all groups on a topic. The error says why some are missing.
func Committed(ctx context.Context, b *local.Broker, topic string) (map[string][]group.Synced, error) {
	return byGroup(committedCall.ask(ctx, b, topic))
}

// AwaitCommitted is Committed, but waits a short time for groups that move.
func AwaitCommitted(ctx context.Context, b *local.Broker, topic string) (map[string][]group.Synced, error) {
	return byGroup(committedCall.await(ctx, b, topic))
}

// groupReader is what the sync of offsets uses of group.Coordinator.
type groupReader interface {
	CommittedBy(group string) ([]group.Synced, kafka.ErrorCode)
}

var _ groupReader = (*group.Coordinator)(nil)

var committedByCall = onCoordinators("groups.committed-by", kafka.ConsumerOffsetsTopic,
	func(_ context.Context, b *local.Broker, names []string) (map[string][]group.Synced, error) {
		groups, is := b.Groups.(groupReader)
		if !is {
			return nil, errors.ErrUnsupported
		}
		found := map[string][]group.Synced{}
		for _, name := range names {
			if list, _ := groups.CommittedBy(name); len(list) > 0 { // the code says that another broker has the group
				found[name] = list
			}
		}
		return found, nil
	})

// CommittedBy returns all offsets of some groups. The error says why some are missing.
func CommittedBy(ctx context.Context, b *local.Broker, groups []string) (map[string][]group.Synced, error) {
	if len(groups) == 0 {
		return nil, nil
	}
	return byGroup(committedByCall.ask(ctx, b, groups))
}

func byGroup(shares []map[string][]group.Synced, err error) (map[string][]group.Synced, error) {
	all := map[string][]group.Synced{}
	for _, some := range shares {
		maps.Copy(all, some)
	}
	return all, err
}

var undecidedCall = onCoordinators("groups.undecided", kafka.ConsumerOffsetsTopic,
	func(_ context.Context, b *local.Broker, topic string) ([]string, error) {
		return b.Groups.Undecided(topic), nil
	})

// Undecided returns the groups whose offsets on a topic can still change although it refuses commits, because they are in open transactions.
func Undecided(ctx context.Context, b *local.Broker, topic string) ([]string, error) {
	shares, err := undecidedCall.await(ctx, b, topic)
	return slices.Concat(shares...), err
}

// Sync has the offsets of one group that a link has read on the other cluster.
type Sync struct {
	Link  kafka.TopicID
	Group string
	// Role is the role that the partitions must still have: mirrors of the link, or writable partitions that the other cluster mirrors.
	Role   meta.Role
	Copies []group.Synced     // to be written
	Bounds []offsetplan.Bound // of their partitions when the sync began
	Kept   []group.Synced     // equal on both clusters, so they must not expire
	// Streams says that it is a streams group there. Shares replaces Copies for a share group.
	Streams bool               `json:",omitempty"`
	Shares  []offsetplan.Share `json:",omitempty"`
	Rebased []group.Own        `json:",omitempty"` // see group.Coordinator.Rebase
	Dropped []group.Synced     `json:",omitempty"` // see group.Coordinator.DropSynced
}

var commitCall = Call[*local.Broker, Sync, int]{"groups.sync", func(ctx context.Context, b *local.Broker, in Sync) (int, error) {
	if in.Streams && b.Streams != nil {
		// The offsets matter more. The first member converts an empty classic group.
		_ = b.Streams.Ensure(ctx, in.Group, group.KindStreams)
	}
	if len(in.Kept) > 0 {
		b.Groups.Renew(in.Group, in.Kept)
	}
	if len(in.Rebased) > 0 {
		if err := b.Streams.Rebase(ctx, in.Group, in.Rebased, in.liveOn(b)); err != nil {
			return 0, err
		}
	}
	if len(in.Dropped) > 0 {
		if err := b.Streams.DropSynced(ctx, in.Group, in.Dropped, in.liveOn(b)); err != nil {
			return 0, err
		}
	}
	if len(in.Copies) == 0 {
		return 0, nil
	}
	return b.Groups.CommitSynced(ctx, in.Group, in.Copies, in.liveOn(b))
}}

func (s Sync) liveOn(b *local.Broker) func(kafka.TopicPartition) bool {
	planned := make(map[kafka.TopicPartition]offsetplan.Bound, len(s.Bounds))
	for _, bound := range s.Bounds {
		planned[bound.Mirror] = bound
	}
	return func(tp kafka.TopicPartition) bool { return s.live(b, planned[tp]) }
}

// live is called under the group's lock (rule G1). It reports whether a partition has the role and the generation that the offset was planned
// for. Stops and truncations are stored before they lower offsets, and the call that lowers them brings this broker's metadata up to date. So an
// offset that was planned before is not written after that.
func (s Sync) live(b *local.Broker, planned offsetplan.Bound) bool {
	img := b.Metadata.Image()
	id := kafka.PartitionID{Topic: img.TopicIDs[planned.Mirror.Topic], Partition: planned.Mirror.Partition}
	entries := img.Partitions[id.Topic]
	if entries == nil || id.Partition < 0 || int(id.Partition) >= len(entries.List) {
		return false
	}
	now := State{Role: entries.List[id.Partition].Role, Generation: entries.List[id.Partition].Generation}
	if part := b.Partitions.Mirror(id); part != nil {
		now = stateOf(part, false)
	}
	follows := s.Role == meta.RoleOpen || stored.Follows(img, s.Link, id.Topic)
	return now.Offline == "" && now.Role == s.Role && offsetplan.StillCopied(planned, offsetplan.Bound{Generation: now.Generation}, follows)
}

// Commit has the coordinator of a group write synced offsets; see group.Coordinator.CommitSynced.
func Commit(ctx context.Context, b *local.Broker, s Sync) (written int, err error) {
	if b.Cluster == nil {
		return commitCall.Here(ctx, b, s)
	}
	err = whileMoving(ctx, b, func() error {
		partition, node := b.Cluster.Coordinator(s.Group)
		if node < 0 {
			return errNoLeader(kafka.ConsumerOffsetsTopic, partition)
		}
		written, err = commitCall.On(ctx, b, node, s)
		return err
	})
	return written, err
}

var transactionsCall = onCoordinators("transactions.open", kafka.TransactionStateTopic,
	func(_ context.Context, b *local.Broker, topic string) ([]txn.Open, error) {
		if b.Transactions == nil {
			return nil, nil
		}
		return b.Transactions.Holding(topic), nil
	})

// Transactions lists the transactions of this cluster that contain a topic. When it returns, all coordinators know what the caller has stored
// before, so they reject new transactions on a topic that is becoming read-only (rule R5).
func Transactions(ctx context.Context, b *local.Broker, topic string) ([]txn.Open, error) {
	shares, err := transactionsCall.await(ctx, b, topic)
	return slices.Concat(shares...), err
}

type abort struct {
	Topic  string
	Stages stages
}

var abortCall = onCoordinators("transactions.abort", kafka.TransactionStateTopic, func(ctx context.Context, b *local.Broker, in abort) (int, error) {
	leave, err := in.Stages.enter(b)
	if err != nil {
		return 0, err
	}
	defer leave()
	return b.Transactions.AbortOn(ctx, in.Topic)
})

// Abort aborts the transactions of this cluster that contain a topic, and waits for their markers.
func Abort(ctx context.Context, b *local.Broker, m stored.Mirror) (aborted int, err error) {
	return sum(abortCall.await(ctx, b, abort{m.Topic.Name, stages{m.Topic.ID: stageOf(m.Rec)}}))
}

var dismissCall = onCoordinators("groups.dismiss", kafka.ConsumerOffsetsTopic, func(_ context.Context, b *local.Broker, link kafka.TopicID) (int, error) {
	return b.Streams.Dismiss(link), nil
})

// DismissThreads asks the threads of the streams groups that read mirror topics of a link to leave. It returns how many have not left yet.
func DismissThreads(ctx context.Context, b *local.Broker, link kafka.TopicID) (int, error) {
	if b.Streams == nil {
		return 0, nil
	}
	return sum(dismissCall.ask(ctx, b, link))
}
