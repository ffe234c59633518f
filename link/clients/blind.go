package clients

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/leaders"
)

// A consumer that has got no leader epochs cannot notice a truncation. So a failback that changes offsets waits until it has left (rule F21).

// Blind is a connection that has fetched topics without leader epochs. Its zero value has fetched none.
type Blind struct {
	arrivals *Arrivals
	name     string
	topics   map[kafka.TopicID]bool // only its connection changes it, and holds Arrivals.mu then
}

// Reads notes such a fetch.
func (b *Blind) Reads(a *Arrivals, c Consumer, topic kafka.TopicID) {
	if b.topics[topic] {
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.blind == nil {
		a.blind = map[*Blind]bool{}
	}
	if b.topics == nil {
		*b = Blind{arrivals: a, name: fmt.Sprintf("'%s' at %s", printable(c.ClientID), c.Host), topics: map[kafka.TopicID]bool{}}
		a.blind[b] = true
	}
	b.topics[topic] = true
}

// Close notes that the connection has ended.
func (b *Blind) Close() {
	if a := b.arrivals; a != nil {
		a.mu.Lock()
		defer a.mu.Unlock()
		delete(a.blind, b)
	}
}

// BlindCall asks a broker for one such consumer of each topic.
var BlindCall = leaders.Call[*Arrivals, leaders.None, map[kafka.TopicID]string]{Name: "clients.blind",
	Here: func(_ context.Context, a *Arrivals, _ leaders.None) (map[kafka.TopicID]string, error) {
		a.mu.Lock()
		defer a.mu.Unlock()
		found := map[kafka.TopicID]string{}
		for b := range a.blind {
			for topic := range b.topics {
				found[topic] = max(found[topic], b.name)
			}
		}
		return found, nil
	}}

// Blind names a consumer for each of some topics that one reads without leader epochs. A member of a group counts also while it is
// disconnected, because it keeps its position until its session ends. Other topics with hidden epochs get an empty name.
func (a *Arrivals) Blind(ctx context.Context, topics []kafka.TopicID) (map[kafka.TopicID]string, error) {
	img := a.Broker.Metadata.Image()
	topics = slices.DeleteFunc(topics, func(id kafka.TopicID) bool { return EpochsHiddenSince(img, id) == 0 })
	if len(topics) == 0 {
		return nil, nil
	}
	ctx, cancel := context.WithTimeout(ctx, askMax)
	defer cancel()
	shares, err := BlindCall.All(ctx, a, leaders.None{})
	found := map[kafka.TopicID]string{}
	for _, share := range shares {
		for _, id := range topics {
			found[id] = max(found[id], share[id])
		}
	}
	groups, unasked := leaders.Uses(ctx, a.Broker, nil)
	for _, name := range slices.Sorted(maps.Keys(groups)) {
		for _, topic := range groups[name].Topics {
			if id := img.TopicIDs[topic]; groups[name].Members && found[id] == "" && slices.Contains(topics, id) {
				found[id] = fmt.Sprintf("group '%s'", printable(name))
			}
		}
	}
	return found, cmp.Or(err, unasked)
}
