package share

import (
	"context"
	"fmt"
	"maps"

	"github.com/hawserio/hawser/cluster/peers"
	"github.com/hawserio/hawser/kafka"
)

// Router finds the brokers of the cluster; see routing.Router.
type Router interface {
	LeaderOf(kafka.TopicPartition) (node int32, err error)
	OffsetsPartitionOf(group string) kafka.TopicPartition
	WhileMoving(ctx context.Context, do func() error) error
}

// StatesEnv is what States uses of its broker.
type StatesEnv struct {
	Self   int32
	Router Router
	// Call has another broker answer a method; see peers.Peers.
	Call func(ctx context.Context, node int32, method string, in, out any) error
	// Prepare creates the state topic, and the topic of the groups' coordinators, if they are missing.
	Prepare func(ctx context.Context) error
	// Members counts the members of a share group that this broker coordinates. WhileEmpty is that of group.Coordinator.
	Members    func(group string) (int, error)
	WhileEmpty func(ctx context.Context, group string, create bool, do func(context.Context) error) error
}

// States reads and changes the states of all share groups of the cluster. It waits a short time for those that move to another broker.
type States struct {
	env    StatesEnv
	store  *Store
	queues queues
}

// NewStates returns the states of a cluster in which this broker has the store.
func NewStates(store *Store, env StatesEnv) *States { return &States{env: env, store: store} }

// The methods that brokers call. A name always keeps its meaning.
const (
	callOpen    = "shares.open"
	callSave    = "shares.save"
	callOf      = "shares.of"
	callPut     = "shares.store"
	callDelete  = "shares.delete"
	callMembers = "shares.members"
	callAlter   = "shares.alter"
	callCopied  = "shares.copied"
)

// AddTo lets other brokers call this one.
func (s *States) AddTo(methods peers.Methods) {
	maps.Copy(methods, peers.Methods{
		callOpen: peers.On(s.store.open), callSave: peers.On(s.store.save), callOf: peers.On(s.ofHere), callPut: peers.On(s.putHere),
		callDelete: peers.On(s.deleteHere), callMembers: peers.On(s.membersHere), callAlter: peers.On(s.alterHere), callCopied: peers.On(s.copiedHere),
	})
}

// asked has the arguments of a call of a user or a link.
type asked struct {
	Group     string     `json:",omitempty"`
	Topics    []string   // nil: all
	Positions []Position `json:",omitempty"`
	Delete    bool       `json:",omitempty"`
}

// Home returns the partition of the state topic whose leader has the states of a group.
func (s *States) Home(group string) kafka.TopicPartition {
	return kafka.TopicPartition{Topic: kafka.ShareStateTopic, Partition: s.store.table.PartitionOf(group)}
}

func onBroker[In, Out any](ctx context.Context, s *States, node int32, method string, in In, here func(context.Context, In) (Out, error)) (
	out Out, err error) {
	if node == s.env.Self {
		return here(ctx, in)
	}
	err = s.env.Call(ctx, node, method, in, &out)
	return out, err
}

func onLeader[In, Out any](ctx context.Context, s *States, tp kafka.TopicPartition, method string, in In,
	here func(context.Context, In) (Out, error)) (out Out, err error) {
	err = s.env.Router.WhileMoving(ctx, func() error {
		node, err := s.env.Router.LeaderOf(tp)
		if err == nil {
			out, err = onBroker(ctx, s, node, method, in, here)
		}
		return err
	})
	return out, err
}

// Of returns the states of a group, in the order of topics and partitions.
func (s *States) Of(ctx context.Context, group string) ([]Position, error) {
	if !s.store.exists() {
		return nil, nil
	}
	return onLeader(ctx, s, s.Home(group), callOf, asked{Group: group}, s.ofHere)
}

func (s *States) ofHere(_ context.Context, in asked) ([]Position, error) { return s.store.Of(in.Group) }

// Copied returns the topics on which a group has a state, and for each whether a link has written the first one.
func (s *States) Copied(ctx context.Context, group string) (map[string]bool, error) {
	if !s.store.exists() {
		return nil, nil
	}
	return onLeader(ctx, s, s.Home(group), callCopied, asked{Group: group}, s.copiedHere)
}

func (s *States) copiedHere(_ context.Context, in asked) (map[string]bool, error) {
	return s.store.copied(in.Group)
}

// Claim creates a share group if it is missing. It returns NON_EMPTY_GROUP if the group has members, and GROUP_ID_NOT_FOUND if it is of
// another kind.
func (s *States) Claim(ctx context.Context, group string) error {
	_, err := s.Replace(ctx, group, nil)
	return err
}

// Replace is Claim, and then Store.Put while no member can join.
func (s *States) Replace(ctx context.Context, group string, list []Position) (written int, err error) {
	if err := s.env.Prepare(ctx); err != nil {
		return 0, fmt.Errorf("prepare share group '%s': %w", group, err)
	}
	return onLeader(ctx, s, s.env.Router.OffsetsPartitionOf(group), callAlter, asked{Group: group, Positions: list}, s.alterHere)
}

// Remove is Delete for a share group that exists and has no members.
func (s *States) Remove(ctx context.Context, group string, topics []string) error {
	_, err := onLeader(ctx, s, s.env.Router.OffsetsPartitionOf(group), callAlter, asked{Group: group, Topics: topics, Delete: true}, s.alterHere)
	return err
}

func (s *States) alterHere(ctx context.Context, in asked) (written int, err error) {
	err = s.env.WhileEmpty(ctx, in.Group, !in.Delete, func(ctx context.Context) (err error) {
		if in.Delete {
			return s.Delete(ctx, in.Group, in.Topics)
		}
		if len(in.Positions) > 0 {
			written, err = onLeader(ctx, s, s.Home(in.Group), callPut, in, s.putHere)
		}
		return err
	})
	return written, err
}

func (s *States) putHere(ctx context.Context, in asked) (int, error) {
	img := s.store.env.Image()
	for _, p := range in.Positions { // Put would skip a partition that this broker has not heard of yet
		if entryOf(img, kafka.PartitionID{Topic: img.TopicIDs[p.Topic], Partition: p.Partition}) == nil {
			return 0, kafka.Errorf(kafka.LeaderNotAvailable, "Partition %s is new, or was deleted. Try again.", p.TopicPartition)
		}
	}
	return s.store.Put(ctx, in.Group, in.Positions, nil)
}

// Delete removes the states of a group on some topics, whether it has members or not. nil means all topics.
func (s *States) Delete(ctx context.Context, group string, topics []string) error {
	if !s.store.exists() {
		return nil
	}
	_, err := onLeader(ctx, s, s.Home(group), callDelete, asked{Group: group, Topics: topics}, s.deleteHere)
	return err
}

func (s *States) deleteHere(ctx context.Context, in asked) (struct{}, error) {
	return struct{}{}, s.store.Delete(ctx, in.Group, in.Topics)
}

func (s *States) membersHere(_ context.Context, in asked) (int, error) {
	return s.env.Members(in.Group)
}
