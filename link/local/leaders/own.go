package leaders

import (
	"context"

	"github.com/hawserio/hawser/group"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/state/offsetplan"
	shares "github.com/hawserio/hawser/share"
)

var usesCall = onCoordinators("groups.uses", kafka.ConsumerOffsetsTopic,
	func(_ context.Context, b *local.Broker, names []string) (map[string]group.Use, error) {
		return b.Streams.Uses(names), nil
	})

var shareUsesCall = onCoordinators("shares.uses", kafka.ShareStateTopic, func(_ context.Context, b *local.Broker, _ None) (map[string]shares.Use, error) {
	return b.Shares.Uses(), nil
})

// Uses says what some groups do on this cluster, or all groups for nil. It lacks the states of share groups. With an error, it has the groups
// of the other coordinators.
func Uses(ctx context.Context, b *local.Broker, names []string) (map[string]offsetplan.GroupUse, error) {
	all := map[string]offsetplan.GroupUse{}
	if b.Streams == nil {
		return all, nil
	}
	found, err := usesCall.await(ctx, b, names)
	for _, some := range found {
		for name, g := range some {
			use := offsetplan.GroupUse{Topics: g.Topics, Members: g.Members}
			for _, one := range g.Own {
				use.Own = append(use.Own, offsetplan.OwnPosition(one))
			}
			all[name] = use
		}
	}
	return all, err
}

// UsesWithShares is Uses with the states of share groups.
func UsesWithShares(ctx context.Context, b *local.Broker, names []string) (map[string]offsetplan.GroupUse, error) {
	all, err := Uses(ctx, b, names)
	if err != nil || !hasShares(b) {
		return all, err
	}
	found, err := shareUsesCall.await(ctx, b, None{})
	for _, some := range found {
		for name, g := range some {
			use := all[name]
			use.Topics = append(use.Topics, g.Topics...)
			for _, one := range g.Own {
				use.Own = append(use.Own, offsetplan.OwnPosition(one))
			}
			all[name] = use
		}
	}
	return all, err
}

var rebaseSharesCall = Call[*local.Broker, Sync, None]{"shares.rebase", func(ctx context.Context, b *local.Broker, in Sync) (None, error) {
	list := make([]shares.Own, len(in.Rebased))
	for i, one := range in.Rebased {
		list[i] = shares.Own(one)
	}
	return None{}, b.Shares.Rebase(ctx, in.Group, list)
}}

// RebaseShares stores Sync.Rebased of a share group.
func RebaseShares(ctx context.Context, b *local.Broker, s Sync) error {
	_, err := onShareHome(ctx, b, s.Group, rebaseSharesCall, s)
	return err
}
