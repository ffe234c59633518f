package carry

import (
	"context"
	"maps"
	"slices"

	"github.com/hawserio/hawser/group"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/state/offsetplan"
	"github.com/hawserio/hawser/link/state/stored"
)

// Positions has the groups of this cluster at one moment.
type Positions struct {
	commits map[string]map[string][]group.Synced // by topic and group
	shares  map[string][]offsetplan.Share        // by group
}

// Positions reads the groups of some topics.
func (r Groups) Positions(ctx context.Context, topics []stored.Mirror) (*Positions, error) {
	list, err := leaders.Positions(ctx, r.Broker, topics)
	if err != nil {
		return nil, err
	}
	shares, err := leaders.SharesOn(ctx, r.Broker, topics)
	return PositionsOf(list, shares), err
}

// PositionsOf returns the groups of a cut. shares has the states of share groups by their names.
func PositionsOf(commits []group.Position, shares map[string][]offsetplan.Share) *Positions {
	p := &Positions{commits: map[string]map[string][]group.Synced{}, shares: shares}
	for _, one := range commits {
		topic := one.TopicPartition.Topic
		if p.commits[topic] == nil {
			p.commits[topic] = map[string][]group.Synced{}
		}
		p.commits[topic][one.Group] = append(p.commits[topic][one.Group], one.Synced)
	}
	return p
}

func (r Groups) commitsOn(ctx context.Context, t *Topic) (map[string][]group.Synced, error) {
	if t.Earlier != nil {
		return t.Earlier.commits[t.Local.Name], nil
	}
	return leaders.AwaitCommitted(ctx, r.Broker, t.Local.Name)
}

// sharesOn needs topics that all have the same Earlier.
func (r Groups) sharesOn(ctx context.Context, topics map[string]*Topic) (map[string][]offsetplan.Share, error) {
	names := slices.Sorted(maps.Keys(topics))
	if len(names) > 0 && topics[names[0]].Earlier != nil {
		return topics[names[0]].Earlier.shares, nil
	}
	return leaders.Shares(ctx, r.Broker, names...)
}
