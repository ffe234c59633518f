package moves

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/meta"
)

// release closes partitions and leaves their file lists for the brokers that they move to.
func (m *Mover) release(ctx context.Context, ids []kafka.PartitionID) error {
	if len(ids) == 0 {
		return nil
	}
	begun := time.Now()
	m.env.Leaves(ids)
	closed, failed := ids, error(nil)
	if !plant.On("handover-while-open") {
		closed, failed = m.env.Partitions.Release(ids)
	}
	if len(closed) == 0 {
		return failed
	}
	left, err := m.env.Journal.HandOver(ctx, m.markSpare(closed)) // the directories are read-only even if this fails
	if err != nil {
		return errors.Join(failed, err)
	}
	value, err := json.Marshal(left)
	if err != nil {
		return err
	}
	decide := func(_ kafka.PartitionID, e *meta.Partition) bool {
		if !e.HeldBy(m.env.Life) || e.Target == nil {
			return false
		}
		e.Handover = value
		return true
	}
	return errors.Join(failed, m.surely(ctx, func(ctx context.Context) error {
		if _, err := m.change(ctx, closed, decide); err != nil {
			return fmt.Errorf("store what was handed over: %w", err)
		}
		m.log.Info("handed partitions over", "partitions", len(closed), "took", time.Since(begun))
		return nil
	}))
}

// markSpare notes that the entries of closed partitions decide what happens to their directories, and returns the directories.
func (m *Mover) markSpare(ids []kafka.PartitionID) (all []kafka.PartitionID) {
	img := m.env.Metadata.Image()
	for _, id := range ids {
		m.spare[id] = []kafka.PartitionID{id}
		if e := entry(img, id); e != nil {
			m.spare[id] = e.Dirs(id)
		}
		all = append(all, m.spare[id]...)
	}
	return all
}

// giveUp closes partitions that another life leads now, and drops the spare directories of those that are elsewhere or deleted.
func (m *Mover) giveUp(ctx context.Context, img *meta.Image, opened map[kafka.PartitionID]bool) error {
	var closing, lost, gone []kafka.PartitionID
	for id := range opened {
		if e := entry(img, id); e != nil && e.Life != m.env.Life {
			closing = append(closing, id)
		}
	}
	if len(closing) > 0 {
		m.env.Leaves(closing)
		m.env.Partitions.Forget(closing)
		m.markSpare(closing)
	}
	for id, all := range m.spare {
		if e := entry(img, id); e == nil || m.isElsewhere(e) {
			lost, gone = append(lost, id), append(gone, all...)
		}
	}
	if len(lost) == 0 || plant.On("drop-skipped") {
		return nil
	}
	if err := m.env.Journal.Drop(ctx, without(gone, m.homes(img))); err != nil {
		return fmt.Errorf("forget partitions that other brokers lead: %w", err)
	}
	for _, id := range lost {
		delete(m.spare, id)
	}
	return nil
}

// isElsewhere reports whether the journal of another broker counts for a partition.
func (m *Mover) isElsewhere(e *meta.Partition) bool {
	return e.Life != 0 && e.Leader != m.env.View.Self() || plant.On("drop-before-new-leader") && e.Handover != nil
}

// homes lists the directories of copies that have replaced partitions of this broker. The entry of such a copy no longer counts.
func (m *Mover) homes(img *meta.Image) (list []kafka.PartitionID) {
	for _, states := range img.Partitions {
		for n := range states.List {
			if e := &states.List[n]; !e.Home.IsZero() && !m.isElsewhere(e) {
				list = append(list, kafka.PartitionID{Topic: e.Home, Partition: int32(n)})
			}
		}
	}
	return list
}
