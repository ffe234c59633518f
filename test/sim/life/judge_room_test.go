package life

import (
	"errors"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/partition"
)

// fullMax is how long a full buffer may stand still while the status tells the operator only to wait.
const fullMax = 3 * time.Minute

// roomJudge watches the partitions that have a limit.
type roomJudge struct {
	w     *world
	parts map[kafka.PartitionID]watchedBuffer
	// excess is what the buffers had beyond the limit when a partition last got one. They must not grow beyond that.
	excess int64
}

type watchedBuffer struct {
	of      *partition.Partition // a restart makes a new one
	at      partition.Offsets
	movedAt time.Time
}

func (j *roomJudge) look(limit int64) {
	before, img := j.parts, j.w.image()
	j.parts = map[kafka.PartitionID]watchedBuffer{}
	var bytes int64
	hasNew := false
	for id, rec := range img.Mirrors {
		for n := int32(0); img.Topics[id] != nil && n < img.Topics[id].Partitions; n++ {
			id, tp := kafka.PartitionID{Topic: id, Partition: n}, kafka.TopicPartition{Topic: rec.SourceTopic, Partition: n}
			p := j.w.hawser.broker.Partition(id)
			if p == nil || p.Err() != nil || !p.Offsets().Buffer.IsLimited {
				continue
			}
			old, isKnown := before[id]
			now := watchedBuffer{p, p.Offsets(), time.Now()}
			j.judgeRead(tp, old, now)
			j.parts[id] = j.judgeWait(tp, old, now)
			bytes, hasNew = bytes+now.at.Size, hasNew || !isKnown
		}
	}
	if hasNew || bytes-limit < j.excess {
		j.excess = max(bytes-limit, 0)
	}
	if over := bytes - limit - j.excess; over > 0 && over > j.underWay() {
		j.w.fail("the buffers have %d bytes, although their limit is %d", bytes, limit)
	}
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
	standsStill := old.of == now.of && now.at.Buffer.IsFull && old.at.LogEnd == now.at.LogEnd && old.at.Buffer.Compared == now.at.Buffer.Compared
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

// underWay returns the allowance for responses. Kafka sends a whole batch, however little room is left, and the last compared batch stays.
func (j *roomJudge) underWay() (bytes int64) {
	for _, b := range j.parts {
		largest := 0
		_ = b.of.ScanHeaders(b.at.BufferStart(), b.at.LogEnd, func(header batch.Batch) error { // an error leaves less allowance
			size, err := batch.SizeOf(header)
			largest = max(largest, size)
			return err
		})
		bytes += 2 * int64(largest)
	}
	return bytes
}
