package backend

import (
	"cmp"
	"context"
	"slices"

	"github.com/hawserio/hawser/broker/routing"
	"github.com/hawserio/hawser/event"
	"github.com/hawserio/hawser/rest"
)

// restTimeline has the recent events of all brokers. It implements rest.Timeline.
//
// Each broker counts its own events. With several brokers, the number of an event is therefore its time in Unix µs.
type restTimeline struct{ b *Backend }

// Events implements rest.Timeline.
func (t restTimeline) Events(ctx context.Context, search rest.EventSearch) ([]event.Entry, error) {
	if t.b.Router.View == nil {
		return t.b.ownEvents(search), nil
	}
	asked := map[int32]rest.EventSearch{}
	for _, node := range t.b.Router.Nodes() {
		asked[node] = search
	}
	answers, failed := routing.OnEach(ctx, t.b.Router, asked, callEvents, t.b.eventsHere)
	var list []event.Entry
	for node, entries := range answers {
		for _, e := range entries {
			e.Broker = &node
			list = append(list, e)
		}
	}
	slices.SortStableFunc(list, func(a, b event.Entry) int { return cmp.Or(a.At.Compare(b.At), cmp.Compare(*a.Broker, *b.Broker)) })
	var last int64
	for i := range list {
		list[i].Seq = max(list[i].At.UnixMicro(), last+1)
		last = list[i].Seq
	}
	list = list[max(len(list)-search.Limit, 0):]
	if len(failed) > 0 {
		return list, &rest.Incomplete{Missing: "The events of some brokers are unknown. " + routing.Why(failed).Error()}
	}
	return list, nil
}

func (b *Backend) ownEvents(search rest.EventSearch) []event.Entry {
	if search.Wide {
		return b.Events.WideAfter(search.After, search.Limit)
	}
	return b.Events.After(search.After, search.Limit)
}

// eventsHere returns the newest events of this broker after a time in Unix µs.
func (b *Backend) eventsHere(_ context.Context, search rest.EventSearch) ([]event.Entry, error) {
	all := search
	all.After = 0
	return slices.DeleteFunc(b.ownEvents(all), func(e event.Entry) bool { return e.At.UnixMicro() <= search.After }), nil
}
