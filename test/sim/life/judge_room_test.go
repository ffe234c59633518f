package life

import (
	"errors"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/partition"
)

// fullMax is how long a full buffer may stand still while the status tells the operator only to wait.
const fullMax = 3 * time.Minute

// roomJudge watches the partitions that have a limit.
type roomJudge struct {
	w      *world
	parts  map[kafka.PartitionID]watchedBuffer
	fullAt map[string]time.Time // when each topic was last seen without room
}

type watchedBuffer struct {
	of      *partition.Partition // a restart makes a new one
	at      partition.Offsets
	movedAt time.Time
	// base is its size when all buffers last were within the limit, or when it got its limit.
	base int64
	// isCompared says that a comparison with the standby can lift the limit for a moment, between two looks of this judge.
	isCompared bool
}

func isBeingCompared(img *meta.Image, rec *meta.Mirror) bool {
	target := stored.TargetOf(img, rec.Link)
	if target == nil {
		return false
	}
	push := img.Pushes[meta.PushID(target.ID, rec.Topic)]
	isChecked := stored.ContinuesStandby(push) && stored.StageOf(push) == pushplan.Checking
	return rec.Overlap == nil && (isChecked || stored.CopyOn(img.Links[rec.Link], rec.SourceTopic) != nil)
}

func (j *roomJudge) look(limit int64) {
	before, img := j.parts, j.w.image()
	j.parts = map[kafka.PartitionID]watchedBuffer{}
	var bytes int64
	for id, rec := range img.Mirrors {
		for n := int32(0); img.Topics[id] != nil && n < img.Topics[id].Partitions; n++ {
			id, tp := kafka.PartitionID{Topic: id, Partition: n}, kafka.TopicPartition{Topic: rec.SourceTopic, Partition: n}
			p := j.w.hawser.broker.Partition(id)
			if p == nil || p.Err() != nil || !p.Offsets().Buffer.IsLimited {
				continue
			}
			old, isKnown := before[id]
			now := watchedBuffer{of: p, at: p.Offsets(), movedAt: time.Now(), base: old.base, isCompared: isBeingCompared(img, rec)}
			if !isKnown || old.isCompared || now.isCompared {
				now.base = now.at.Size
			}
			if now.at.Buffer.IsFull {
				j.fullAt[tp.Topic] = time.Now()
			}
			j.judgeRead(tp, old, now)
			j.parts[id] = j.judgeWait(tp, old, now)
			bytes += now.at.Size
		}
	}
	for id, b := range j.parts {
		// Beyond the limit, a partition may get only the response that was under way. That has at most half of the limit.
		if excess := b.at.Size - b.base - limit/2; bytes <= limit {
			b.base = b.at.Size
			j.parts[id] = b
		} else if excess > 0 && excess > b.twoBatches() {
			j.w.fail("the buffers have %d bytes, although their limit is %d. %s-%d has grown from %d to %d bytes", bytes, limit,
				img.Topics[id.Topic].Name, id.Partition, b.base, b.at.Size)
		}
	}
}

func (j *roomJudge) fullSince(then time.Time) map[string]bool {
	names := map[string]bool{}
	for name, at := range j.fullAt {
		names[name] = !at.Before(then)
	}
	return names
}

// judgeRead wants freed records to look like neither a hole nor a deletion.
func (j *roomJudge) judgeRead(tp kafka.TopicPartition, old, now watchedBuffer) {
	if isUnchanged := old.of == now.of && old.at.FreedTo == now.at.FreedTo; isUnchanged || now.at.FreedTo <= now.at.LogStart {
		return
	}
	for _, from := range []kafka.Offset{now.at.LogStart, now.at.FreedTo - 1} {
		if _, _, err := now.of.Committed(from, 1, nil); !errors.Is(err, partition.ErrFreed) && now.of.Offsets() == now.at {
			j.w.fail("a read of the freed offset %d of %s has the error %v", from, tp, err)
		}
	}
}

// judgeWait wants a full partition to go on, unless the status names a failure or a command.
func (j *roomJudge) judgeWait(tp kafka.TopicPartition, old, now watchedBuffer) watchedBuffer {
	standsStill := old.of == now.of && now.at.Buffer.IsFull && now.of.Entry().Role == meta.RoleMirror &&
		old.at.LogEnd == now.at.LogEnd && old.at.Buffer.Compared == now.at.Buffer.Compared
	if !standsStill {
		return now
	}
	if time.Since(old.movedAt) < fullMax {
		now.movedAt = old.movedAt
	} else if status := j.w.glance(); status.LinkName != "" && status.NextAction == "" && status.NextCommand == "" {
		j.w.fail("%s has waited for room for %v, and the status has no advice: %s %+v", tp, fullMax, status.Summary, status.Causes)
	}
	return now
}

// twoBatches returns a further allowance. Kafka sends a whole batch, however little room is left, and the last compared batch stays.
func (b watchedBuffer) twoBatches() int64 {
	largest := 0
	_ = b.of.ScanHeaders(b.at.BufferStart(), b.at.LogEnd, func(header batch.Batch) error { // an error leaves less allowance
		size, err := batch.SizeOf(header)
		largest = max(largest, size)
		return err
	})
	return 2 * int64(largest)
}
