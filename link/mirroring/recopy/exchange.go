package recopy

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"time"

	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/recovery/window"
	"github.com/hawserio/hawser/link/state/compare"
	"github.com/hawserio/hawser/link/state/configplan"
	"github.com/hawserio/hawser/link/state/fetchplan"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/partition"
)

// compared is what a comparison of a copy with its mirror has found.
type compared struct{ different string }

// takePlaces compares copies that have caught up, and replaces their mirror partitions. It reports whether any made progress.
func (c *Runner) takePlaces(ctx context.Context, m stored.Mirror) (busy bool) {
	img := c.broker.Metadata.Image()
	if rec := img.Mirrors[m.Topic.ID]; rec == nil || rec.Recopy == nil || rec.Recopy.ID != m.Rec.Recopy.ID {
		return false
	}
	pairs := pairs(c.broker, img, m)
	left := 0
	for _, one := range pairs {
		if one.left {
			continue
		}
		if one.moved {
			c.drop(ctx, m, fmt.Sprintf("partition %d has moved to another broker, so copying begins again", one.id.Partition))
			return true
		}
		if !one.taken {
			left++
		}
		if ctx.Err() != nil {
			return false
		}
		switch facts := c.facts(m, one); fetchplan.CopyNext(facts) {
		case fetchplan.CopyCompare:
			c.compare(ctx, m, one)
			busy = true
		case fetchplan.CopySwap:
			if err := c.swap(ctx, m, one); err != nil {
				busy = busy || errors.Is(err, partition.ErrCopyNotReady)
				continue
			}
			busy = true
			left--
		case fetchplan.CopyGiveUp:
			why := "the disk is full"
			if facts.Different {
				why = c.compared[one.copied].different
			} else if facts.Diverged {
				why = "the source has lost records that were copied"
			}
			c.drop(ctx, m, fmt.Sprintf("the copy of partition %d was given up: %s", one.id.Partition, why))
			return true
		}
	}
	if len(pairs) > 0 && (left == 0 || plant.On("recopy-ends-early")) && c.decides(m) {
		c.finish(ctx, m)
	}
	return busy
}

func (c *Runner) facts(m stored.Mirror, one pair) fetchplan.CopyFacts {
	f := fetchplan.CopyFacts{Taken: one.taken}
	if one.taken || one.copy == nil || one.mirror == nil || c.pool == nil {
		return f
	}
	s := c.pool.Status(copyName(m.Topic.Name, one.id.Partition))
	found, is := c.compared[one.copied]
	f.Copied = s.Fault == fetchplan.NoFault && !s.LastContact.IsZero()
	// A copy that is longer than its source has records that the source has lost. It is truncated first.
	f.CaughtUp = s.Compared && one.copy.Offsets().LogEnd == s.SourceEnd && !c.lacksKept(m, one)
	f.Full = s.Fault == fetchplan.TargetFull
	f.Diverged = s.Fault == fetchplan.Truncated || s.Fault == fetchplan.EpochWentBack || s.Fault == fetchplan.AppendEpochBack
	f.CopyEnd, f.MirrorEnd = one.copy.Offsets().HighWatermark, one.mirror.Offsets().HighWatermark
	f.Compared, f.Different = is || one.damaged, found.different != ""
	return f
}

// lacksKept reports whether the mirror has records that its source has lost or deleted, and that were not given up yet (rule L2).
func (c *Runner) lacksKept(m stored.Mirror, one pair) bool {
	p, is := one.mirror.(*partition.Partition)
	if !is || one.damaged || !window.Guarded(c.broker.Metadata.Image(), m.Topic.ID) {
		return false
	}
	return m.Rec.Spared != nil || len(m.Rec.Halted) > 0 || p.SourceStart() > max(p.Offsets().LogStart, p.Released())
}

// compare reads the offsets that the copy and the mirror share. Compaction explains records that only one has. A record that differs means
// that they have different histories.
func (c *Runner) compare(ctx context.Context, m stored.Mirror, one pair) {
	ours, theirs := one.mirror.Offsets(), one.copy.Offsets()
	from, to := max(ours.BufferStart(), theirs.LogStart), min(ours.HighWatermark, theirs.HighWatermark)
	work := compare.New(compare.Spec{From: from, To: max(from, to), Compacted: true, Alone: compare.Counted})
	for ctx.Err() == nil {
		side, at, done := work.Next()
		if done {
			break
		}
		part := one.copy
		if side == compare.Mirror {
			part = one.mirror
		}
		read, err := part.Batches(at)
		if start := part.Offsets().LogStart; kafka.CodeOf(err) == kafka.OffsetOutOfRange && start > at {
			work.Jump(start)
			continue
		}
		if err == nil {
			err = work.Add(side, read)
		}
		if err != nil {
			c.failed(ctx, m, fmt.Sprintf("compare the copy of partition %d", one.id.Partition), err)
			return // tried again
		}
	}
	if ctx.Err() != nil {
		return
	}
	found := work.Result()
	var out compared
	if found.Differences > 0 {
		out.different = fmt.Sprintf("%d records differ from the mirror's, the first at offset %d: %s", found.Differences,
			found.First[0].Offset, found.First[0].Why)
	}
	c.compared[one.copied] = out
	c.broker.Logger.Info("a mirror's new copy was compared with it", "link", c.name, "topic", m.Topic.Name,
		"partition", one.id.Partition, "from", from, "to", to,
		"batches_alike", found.Batches, "records_alike", found.Records, "only_mirror", found.Alone[compare.Mirror],
		"only_copy", found.Alone[compare.Source], "different", found.Differences)
}

func (c *Runner) swap(ctx context.Context, m stored.Mirror, one pair) error {
	end := one.copy.Offsets().LogEnd
	err := c.broker.Partitions.SwapCopy(ctx, one.id, one.copied.Topic)
	if err == nil && one.damaged {
		c.link.Truncated(kafka.TopicPartition{Topic: m.Topic.Name, Partition: one.id.Partition}, end)
	}
	if err != nil && !errors.Is(err, partition.ErrCopyNotReady) && !errors.Is(err, partition.ErrStale) {
		c.failed(ctx, m, fmt.Sprintf("put the copy of partition %d in its place", one.id.Partition), err)
	}
	return err
}

// finish removes the warning once all partitions are new.
func (c *Runner) finish(ctx context.Context, m stored.Mirror) {
	if m.Rec.Recopy.Damaged {
		if states, _ := leaders.States(ctx, c.broker, leaders.Of(m)); !states.Every(m.Topic, func(s leaders.State) bool { return !s.Damaged }) {
			return // another broker may still be copying
		}
		c.broker.Logger.Info("the damaged partitions of a mirror were copied from its source again", "link", c.name, "topic", m.Topic.Name)
		c.drop(ctx, m, "") // the other partitions have copies that were never begun
		return
	}
	id, begun := m.Rec.Recopy.ID, time.UnixMilli(m.Rec.Recopy.SinceMs)
	problem, missed := fetchplan.Recopied(begun, c.broker.Now(), keptAtLeast(m.Topic.Configs, true))
	missed = missed && (m.Rec.Seam == nil || configplan.Compacts(m.Topic.Configs["cleanup.policy"]))
	err := c.broker.Metadata.Update(ctx, func(img *meta.Image) ([]meta.Change, error) {
		old := img.Mirrors[m.Topic.ID]
		if old == nil || old.Recopy == nil || old.Recopy.ID != id {
			return nil, nil
		}
		rec := *old
		rec.Recopy, rec.Missed = nil, ""
		rec.Seam = nil
		switch {
		case missed:
			rec.Error, rec.ErrorText = problem.Code, problem.Text
		case rec.Error == string(mirror.DeletionsMissed):
			rec.Error, rec.ErrorText = "", ""
		}
		changes := []meta.Change{meta.PutMirror(&rec)}
		if img.Partitions[id] != nil {
			changes = append(changes, meta.DeletePartitions(id))
		}
		return changes, nil
	})
	if err != nil {
		c.failed(ctx, m, "store that the mirror was copied again", err)
		return
	}
	if missed {
		// Another copy would take just as long.
		c.resting[m.Topic.ID] = c.broker.Now().Add(recopyRest)
	}
	c.link.Explain(m.Topic.ID, "")
	maps.DeleteFunc(c.compared, func(at kafka.PartitionID, _ compared) bool { return at.Topic == id })
	c.broker.Logger.Info("a mirror was copied from its source again", "link", c.name, "topic", m.Topic.Name,
		"took", c.broker.Now().Sub(begun), "deletions_missed", missed)
}

// recopyRest is the wait before the next copy, if copying took longer than the source keeps tombstones.
const recopyRest = 24 * time.Hour
