package topics

import (
	"context"
	"slices"
	"sync"

	"github.com/hawserio/hawser/cluster/moves"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/partition"
)

// released has the partitions that were closed for a move. Their entries show that only later, or never if the move is canceled. Only the
// mover may open them again, because it first makes their files writable.
type released struct {
	mu      sync.Mutex
	numbers map[kafka.TopicID]map[int32]bool
}

func (r *released) add(id kafka.PartitionID) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.numbers == nil {
		r.numbers = map[kafka.TopicID]map[int32]bool{}
	}
	if r.numbers[id.Topic] == nil {
		r.numbers[id.Topic] = map[int32]bool{}
	}
	r.numbers[id.Topic][id.Partition] = true
}

func (r *released) forget(topic kafka.TopicID) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.numbers, topic)
}

// hide returns states in which this broker does not hold the released partitions.
func (r *released) hide(states *meta.Partitions) *meta.Partitions {
	r.mu.Lock()
	defer r.mu.Unlock()
	numbers := r.numbers[states.Topic]
	if len(numbers) == 0 {
		return states
	}
	hidden := *states
	hidden.List = slices.Clone(states.List)
	for n := range hidden.List {
		if numbers[int32(n)] {
			hidden.List[n].Life = 0
		}
	}
	return &hidden
}

// Forget drops what is remembered about the released partitions of a deleted topic.
func (t *Topics) Forget(id kafka.TopicID) { t.released.forget(id) }

// Moving returns the partitions as the mover uses them.
func (t *Topics) Moving() moves.Partitions { return moving{t.env.Partitions, t} }

// moving implements moves.Partitions.
type moving struct {
	*partition.Owner
	t *Topics
}

// Release closes partitions for a move. It waits for commands that are opening their topics.
func (m moving) Release(ids []kafka.PartitionID) ([]kafka.PartitionID, error) {
	for _, id := range ids {
		unlock := m.t.Opening.Lock(id.Topic)
		m.t.released.add(id)
		unlock()
	}
	return m.Owner.Release(ids)
}

// OpenReleased is Open for the mover.
func (t *Topics) OpenReleased(_ context.Context, id kafka.TopicID) error {
	defer t.Opening.Lock(id)()
	t.released.forget(id)
	return t.openFrom(t.env.Metadata.Image(), id)
}
