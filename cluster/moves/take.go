package moves

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/store/object"
	"github.com/hawserio/hawser/store/object/layout"
)

// claim takes over what earlier lives of this broker had, and opens it. The journal has gone on with the files.
func (m *Mover) claim(ctx context.Context, ids []kafka.PartitionID) error {
	if len(ids) == 0 {
		return nil
	}
	there, err := m.directories()
	if err != nil {
		return err
	}
	return m.lead(ctx, ids, func(id kafka.PartitionID, e *meta.Partition) bool {
		if e.Life == 0 {
			return there[e.LogID(id)]
		}
		return e.Leader == m.env.View.Self() && e.Life < m.env.Life || plant.On("claim-unchecked")
	})
}

// directories are those in this broker's journal.
func (m *Mover) directories() (map[kafka.PartitionID]bool, error) {
	found, err := m.env.Journal.Partitions()
	if err != nil {
		return nil, fmt.Errorf("list the partitions in the journal: %w", err)
	}
	there := make(map[kafka.PartitionID]bool, len(found))
	for _, id := range found {
		there[id] = true
	}
	return there, nil
}

// lead stores that this broker leads partitions, if their entries are still as expected, and opens them.
func (m *Mover) lead(ctx context.Context, ids []kafka.PartitionID, expected func(kafka.PartitionID, *meta.Partition) bool) error {
	if len(ids) == 0 {
		return nil
	}
	there, err := m.directories()
	if err != nil {
		return err
	}
	decide := func(id kafka.PartitionID, e *meta.Partition) bool {
		if !expected(id, e) {
			return false
		}
		e.Leader, e.Life = m.env.View.Self(), m.env.Life
		if !plant.On("move-keeps-epoch") {
			e.Epoch++
		}
		e.New = e.New && !there[e.LogID(id)]
		e.Handover = nil
		if e.Target != nil && *e.Target == e.Leader {
			e.Target = nil
		}
		return true
	}
	var led []kafka.PartitionID
	err = m.surely(ctx, func(ctx context.Context) error {
		changed, err := m.change(ctx, ids, decide)
		if err != nil {
			return fmt.Errorf("store the new leader of partitions: %w", err)
		}
		// Only the image tells which partitions this broker leads. An attempt whose response was lost may have stored that.
		img := m.env.Metadata.Image()
		if plant.On("lost-response-is-refusal") {
			_ = m.env.Journal.Drop(ctx, dirs(img, without(ids, changed)))
		}
		led = slices.DeleteFunc(slices.Clone(ids), func(id kafka.PartitionID) bool { return !m.holds(img, id) })
		for _, id := range led {
			if e := entry(img, id); !e.New && !there[e.LogID(id)] {
				m.env.Partitions.Withhold(id, errMissing)
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	return m.open(ctx, topicsOf(led))
}

var errMissing = errors.New("its files are missing in the bucket's journal. Restore etcd and the bucket from one backup, or delete the topic")

// holds reports whether this life may open a partition.
func (m *Mover) holds(img *meta.Image, id kafka.PartitionID) bool {
	e := entry(img, id)
	return e != nil && e.HeldBy(m.env.Life)
}

// takeOver takes over partitions of a broker that is gone. revision is one at which it was not registered.
func (m *Mover) takeOver(ctx context.Context, node int32, revision int64, ids []kafka.PartitionID) error {
	m.log.Info("taking over partitions of a broker that is gone", "broker", node, "partitions", len(ids))
	left, err := m.env.Journal.Sealed(ctx, stream(node), layout.Life(revision))
	if errors.Is(err, layout.ErrLaterLife) {
		return nil // it has returned, and has its partitions
	}
	if err != nil {
		return err
	}
	return m.receive(ctx, left, ids, func(e *meta.Partition) bool {
		return e.Leader == node && (e.Life < revision || plant.On("takeover-from-later-life")) // only these lives were ended
	})
}

// adopt takes over partitions that a live broker has handed over.
func (m *Mover) adopt(ctx context.Context, left string, ids []kafka.PartitionID) error {
	from, err := decodeHandover(left)
	if err != nil {
		return err
	}
	return m.receive(ctx, from, ids, func(e *meta.Partition) bool { return string(e.Handover) == left || plant.On("handover-unchecked") })
}

// receive makes partitions of another journal this broker's, and opens them. The next step drops those that it did not get.
func (m *Mover) receive(ctx context.Context, from object.Handover, ids []kafka.PartitionID, expected func(*meta.Partition) bool) error {
	begun := time.Now()
	err := m.env.Journal.Adopt(ctx, from, m.markSpare(ids))
	if errors.Is(err, layout.ErrLaterLife) {
		return nil // the other broker has begun a new life, and has them
	}
	if err != nil && !plant.On("lead-without-files") {
		return err
	}
	err = m.lead(ctx, ids, func(_ kafka.PartitionID, e *meta.Partition) bool {
		return e.Life != m.env.Life && e.Target != nil && *e.Target == m.env.View.Self() && expected(e)
	})
	if err == nil {
		m.log.Info("received partitions", "from", from.Stream, "partitions", len(ids), "took", time.Since(begun))
	}
	return err
}

// takeBack opens partitions again whose hand-over was canceled.
func (m *Mover) takeBack(ctx context.Context, ids []kafka.PartitionID) error {
	return m.lead(ctx, ids, func(_ kafka.PartitionID, e *meta.Partition) bool {
		return e.Life == m.env.Life && e.Handover != nil && (e.Target == nil || *e.Target == e.Leader)
	})
}

// reclaim makes the spare directories writable whose partitions this life holds.
func (m *Mover) reclaim(ctx context.Context) error {
	img := m.env.Metadata.Image()
	held := slices.DeleteFunc(slices.Collect(maps.Keys(m.spare)), func(id kafka.PartitionID) bool { return !m.holds(img, id) })
	if len(held) == 0 || plant.On("handover-not-undone") {
		return nil
	}
	own := object.Handover{Writer: layout.Writer{Stream: stream(m.env.View.Self())}}
	if err := m.env.Journal.Adopt(ctx, own, dirs(img, held)); err != nil {
		return err
	}
	for _, id := range held {
		delete(m.spare, id)
	}
	return nil
}

func topicsOf(ids []kafka.PartitionID) []kafka.TopicID {
	var list []kafka.TopicID
	seen := map[kafka.TopicID]bool{}
	for _, id := range ids {
		if !seen[id.Topic] {
			seen[id.Topic] = true
			list = append(list, id.Topic)
		}
	}
	return list
}

// without is a list less the elements of another one.
func without(all, less []kafka.PartitionID) []kafka.PartitionID {
	drop := map[kafka.PartitionID]bool{}
	for _, id := range less {
		drop[id] = true
	}
	var left []kafka.PartitionID
	for _, id := range all {
		if !drop[id] {
			left = append(left, id)
		}
	}
	return left
}
