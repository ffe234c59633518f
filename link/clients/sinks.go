package clients

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/state/apps"
)

// SinksCall asks the transaction coordinator of a broker for Flink's sinks.
var SinksCall = leaders.Call[*local.Broker, leaders.None, apps.Sinks]{Name: "clients.sinks",
	Here: func(_ context.Context, b *local.Broker, _ leaders.None) (apps.Sinks, error) {
		if b.Sinks == nil {
			return nil, nil
		}
		return b.Sinks()
	}}

// PendingSinks returns the prefixes of the Flink sinks whose last checkpoint has a transaction in these topics, sorted. With an error, some can
// be missing.
func PendingSinks(ctx context.Context, b *local.Broker, topics []string) ([]string, error) {
	shares, incomplete := SinksCall.All(ctx, b, leaders.None{})
	names, err := PendingOf(ctx, b, shares, topics)
	return names, cmp.Or(incomplete, err)
}

// PendingOf is PendingSinks for what some transaction coordinators know, which can be those of another cluster.
func PendingOf(ctx context.Context, b *local.Broker, shares []apps.Sinks, topics []string) ([]string, error) {
	all := apps.Sinks{}
	for _, share := range shares {
		for prefix, subtasks := range share {
			for number, one := range subtasks {
				all.Add(prefix, number, one)
			}
		}
	}
	pending := all.Pending()
	writers, err := leaders.Writers(ctx, b, topics, slices.Collect(maps.Keys(pending)))
	var names []string
	for _, w := range writers {
		names = append(names, printable(pending[w.Producer]))
	}
	slices.Sort(names)
	return slices.Compact(names), err
}
