package guard

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/agreement"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// A user whom the live Kafka of a pair has deleted must not read the standby (rule B11). This file stores who that is, and ACL sync then denies them.

// usersRarely is the pause between two looks at a pair whose Kafkas share no SCRAM user.
const usersRarely = 30 * time.Second

func (g *Guard) watchUsers(ctx context.Context) time.Duration {
	err := g.followUsers(ctx)
	if err != nil {
		g.Broker.Logger.Debug("cannot compare the users of both Kafkas", "link", g.Name, "error", err)
	}
	switch {
	case kafka.CodeOf(err) == kafka.ClusterAuthorizationFailed: // the check reports that
		return controllerRefused
	case g.sharesUsers() || g.Link.Standby() == nil:
		return lookLeast
	}
	return usersRarely
}

// FollowUsersLast is for a planned switch, which must not come before the next look. A login that may not list users does not hold it up.
func (g *Guard) FollowUsersLast(ctx context.Context) error {
	if !g.sharesUsers() {
		return nil
	}
	if err := g.followUsers(ctx); err != nil && kafka.CodeOf(err) != kafka.ClusterAuthorizationFailed {
		return fmt.Errorf("compare the SCRAM users of both Kafkas: %w", err)
	}
	return nil
}

func (g *Guard) sharesUsers() bool {
	return len(stored.OwnersOf(g.Broker.Metadata.Image(), g.ID).Users) > 0
}

// followsUsers is false once a switch opens the standby, because the source is then no longer the live Kafka.
func (g *Guard) followsUsers(img *meta.Image) bool {
	link := img.Links[g.ID]
	return stored.IsPair(link) && !stored.IsHidden(link) && stored.PairEnd(link) == "" && stored.TargetOf(img, g.ID) != nil && !g.opening(img)
}

func (g *Guard) followUsers(ctx context.Context) error {
	img, live, standby := g.Broker.Metadata.Image(), g.Link.Live(), g.Link.Standby()
	hasBothKafkas := live != nil && standby != nil
	if !g.followsUsers(img) || stored.OwnersOf(img, g.ID).StandbyWasLive || !hasBothKafkas {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, askMax)
	defer cancel()
	known := stored.OwnersOf(img, g.ID).Users
	onLive, err := live.ScramUsers(ctx)
	if err != nil || len(known)+len(onLive) == 0 {
		return err
	}
	onStandby, err := standby.ScramUsers(ctx)
	if err != nil {
		return err
	}
	next := stored.FollowUsers(known, onLive, onStandby, stored.TargetOf(img, g.ID).RemoteClusterID, g.Broker.Now().UnixMilli())
	if slices.Equal(known, next) || !allBrokersHave(ctx, live, onLive) || !allBrokersHave(ctx, standby, onStandby) {
		return nil
	}
	if err := g.Broker.Metadata.RequireUpgraded(ctx); err != nil {
		return fmt.Errorf("store the users: %w", err)
	}
	return g.Broker.Metadata.Update(ctx, func(img *meta.Image) ([]meta.Change, error) {
		owners := stored.OwnersOf(img, g.ID)
		if !g.followsUsers(img) || !slices.Equal(owners.Users, known) {
			return nil, nil
		}
		owners.Users = next
		return stored.PutOwners(img, g.ID, owners), nil
	})
}

// allBrokersHave is false while a broker is behind with its metadata (rule L6).
func allBrokersHave(ctx context.Context, cluster source.Client, users map[string][]string) bool {
	answers, err := source.OfEachBroker(ctx, cluster, cluster.ScramUsers)
	return err == nil && !slices.ContainsFunc(answers, func(a agreement.Answer[map[string][]string]) bool {
		return !maps.EqualFunc(users, a.Value, slices.Equal)
	})
}
