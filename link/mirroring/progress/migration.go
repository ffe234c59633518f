package progress

import (
	"context"
	"maps"
	"sync"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/state/promoteplan"
	"github.com/hawserio/hawser/link/state/stored"
)

// What the leaders know about a migration.

// refusedFor is how long a refused write counts.
const refusedFor = time.Minute

// refusals has when a producer was last refused, by mirror topic.
type refusals struct {
	mu   sync.Mutex
	last map[kafka.TopicID]time.Time
}

// NoteRefusedWrite is called when a producer has tried to write to a mirror topic.
func (f *Partitions) NoteRefusedWrite(topic kafka.TopicID) {
	r, now := &f.refusals, f.broker.Now()
	r.mu.Lock()
	defer r.mu.Unlock()
	if _, known := r.last[topic]; !known {
		maps.DeleteFunc(r.last, func(_ kafka.TopicID, at time.Time) bool { return now.Sub(at) >= refusedFor })
	}
	r.last[topic] = now
}

var refusedQuery = leaders.Query[*Partitions, leaders.None, bool]{Name: "fetching.refused",
	Here: func(_ context.Context, f *Partitions, led []leaders.Led, _ leaders.None) ([]bool, error) {
		r, now := &f.refusals, f.broker.Now()
		r.mu.Lock()
		defer r.mu.Unlock()
		return leaders.Each(led, func(l leaders.Led) bool { return now.Sub(r.last[l.ID.Topic]) < refusedFor }), nil
	}}

// Refusing returns the mirror topics that have lately refused a producer.
func (f *Partitions) Refusing(ctx context.Context, mirrors []stored.Mirror) map[kafka.TopicID]bool {
	all, _ := refusedQuery.Ask(ctx, f, leaders.Of(mirrors...), leaders.None{})
	found := map[kafka.TopicID]bool{}
	for topic, partitions := range all {
		for _, refused := range partitions {
			found[topic] = found[topic] || refused
		}
	}
	return found
}

var startsQuery = leaders.Query[*Partitions, leaders.None, promoteplan.LaterStart]{Name: "fetching.starts",
	Here: func(_ context.Context, f *Partitions, led []leaders.Led, _ leaders.None) ([]promoteplan.LaterStart, error) {
		pool, img := f.current(), f.broker.Metadata.Image()
		return leaders.Each(led, func(l leaders.Led) (none promoteplan.LaterStart) {
			topic, p := img.Topics[l.ID.Topic], f.broker.Partitions.Mirror(l.ID)
			if pool == nil || topic == nil || p == nil {
				return none
			}
			there := pool.Status(kafka.TopicPartition{Topic: topic.Name, Partition: l.ID.Partition}).SourceStart
			if here := p.Offsets().LogStart; there >= 0 && there < here {
				return promoteplan.LaterStart{Partition: l.ID.Partition, There: there, Here: here}
			}
			return none
		}), nil
	}}

// LaterStarts returns, for each mirror topic that begins later than its source, the partition that lacks most. It does not ask the source.
func (f *Partitions) LaterStarts(ctx context.Context, mirrors []stored.Mirror) map[kafka.TopicID]promoteplan.LaterStart {
	all, _ := startsQuery.Ask(ctx, f, leaders.Of(mirrors...), leaders.None{})
	found := map[kafka.TopicID]promoteplan.LaterStart{}
	for topic, partitions := range all {
		for _, one := range partitions {
			if most := found[topic]; one.Here-one.There > most.Here-most.There {
				found[topic] = one
			}
		}
	}
	return found
}
