package broker

import (
	"context"
	"fmt"

	coordinated "github.com/hawserio/hawser/coordinator"
	"github.com/hawserio/hawser/group"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/clients"
	"github.com/hawserio/hawser/share"
)

// shares are the parts that deliver records to share groups.
type shares struct {
	Store  *share.Store
	States *share.States
	Leader *share.Leader
}

// openShares runs before the groups are loaded, because their coordinator deletes states.
func (b *Broker) openShares(ctx context.Context) error {
	refuse := func(tp kafka.TopicPartition) error { return b.topics.RefuseCommit(tp, false) }
	store := share.NewStore(share.StoreEnv{
		Marks:      clients.Marks(b.meta),
		Image:      b.meta.Image,
		Partitions: b.topics.SharePartitions,
		Open: func(ctx context.Context, n int32) (coordinated.Log, error) {
			p, err := b.topics.SharePartition(ctx, n)
			if err != nil {
				return nil, err
			}
			return coordinated.LogOf(p), nil
		},
		Refuse: refuse,
		Alive:  b.alive(),
		Logger: b.log,
	})
	states := share.NewStates(store, share.StatesEnv{
		Self:    b.cfg.NodeID,
		Router:  b.router,
		Call:    b.peers.Call,
		Prepare: b.prepareShares,
		Members: b.shareMembers,
		WhileEmpty: func(ctx context.Context, id string, create bool, do func(context.Context) error) error {
			return b.groups.WhileEmpty(ctx, id, create, do)
		},
	})
	leader := share.NewLeader(states, share.LeaderEnv{Image: b.meta.Image, Configs: b.groupConfigs, Refuse: refuse,
		SessionsMost: int(b.values.Int("group.share.max.share.sessions")), Logger: b.log})
	b.shares = shares{store, states, leader}
	b.onClose(func() error { leader.Close(); store.Close(); return nil })
	if b.view != nil {
		states.AddTo(b.calls)
	}
	load := store.Load
	if b.mover != nil {
		load = func(ctx context.Context) error { return b.coordinate(ctx, kafka.ShareStateTopic, store) }
	}
	if err := load(ctx); err != nil {
		return fmt.Errorf("load the state of share groups: %w", err)
	}
	return nil
}

// prepareShares creates the internal topics that a share group needs.
func (b *Broker) prepareShares(ctx context.Context) error {
	if b.topics.ByName(kafka.ShareStateTopic) != nil && b.topics.ByName(kafka.ConsumerOffsetsTopic) != nil {
		return nil
	}
	if _, err := b.topics.Group(ctx, ""); err != nil {
		return err
	}
	return b.topics.CreateShareTopic(ctx)
}

func (b *Broker) shareMembers(id string) (int, error) {
	found, code := b.groups.Summary(id)
	if code == kafka.None && found.Kind != group.KindShare {
		code = kafka.GroupIDNotFound
	}
	if code != kafka.None {
		return 0, code
	}
	return len(found.Members), nil
}
