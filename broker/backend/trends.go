package backend

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/hawserio/hawser/broker/routing"
	"github.com/hawserio/hawser/rest"
	"github.com/hawserio/hawser/trend"
)

// restTrends has the graphs of all brokers. It implements rest.Trends.
type restTrends struct{ b *Backend }

// graphsAsked has the time of the broker that asks, so that all brokers draw the same intervals.
type graphsAsked struct {
	Now    time.Time
	Length time.Duration
}

// Graphs implements rest.Trends.
func (t restTrends) Graphs(ctx context.Context, now time.Time, length time.Duration) (trend.Graphs, error) {
	if t.b.Router.View == nil {
		return t.b.graphsHere(ctx, graphsAsked{now, length})
	}
	asked := map[int32]graphsAsked{}
	for _, node := range t.b.Router.Nodes() {
		asked[node] = graphsAsked{now, length}
	}
	answers, failed := routing.OnEach(ctx, t.b.Router, asked, callGraphs, t.b.graphsHere)
	sum := trend.Draw(nil, now, length)
	for _, node := range slices.Sorted(maps.Keys(answers)) {
		sum.Add(answers[node])
	}
	if len(failed) > 0 {
		return sum, &rest.Incomplete{Missing: "The graphs of some brokers are unknown. " + routing.Why(failed).Error()}
	}
	return sum, nil
}

func (b *Backend) graphsHere(_ context.Context, asked graphsAsked) (trend.Graphs, error) {
	samples, err := b.Samples(asked.Now)
	return trend.Draw(samples, asked.Now, asked.Length), err
}
