package writer

import (
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/compare"
	"github.com/hawserio/hawser/link/state/configplan"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// A standby deletes and compacts records while it gets them. What the comparison reads of it is staged at once, so that it is read only once.

func (l *Leader) stagingOf(rec *meta.Push, partition int32) *leaders.Led {
	topic := l.Broker.Metadata.Image().TopicByName(rec.Staging)
	if topic == nil {
		return nil
	}
	id := kafka.PartitionID{Topic: topic.ID, Partition: partition}
	part := l.Broker.Partitions.Mirror(id)
	if part == nil || part.Err() != nil || part.Offsets().Role != meta.RoleMirror {
		return nil
	}
	return &leaders.Led{ID: id, MirrorPartition: part}
}

// deletedOnBoth returns the offset below which neither cluster has records.
func (r *round) deletedOnBoth() kafka.Offset { return min(r.log.Offsets().LogStart, r.bounds.Start) }

// stageCompared stages what no comparison will read: the source's own records, and those that a crash has lost.
func (r *round) stageCompared() error {
	if r.staging == nil {
		return nil
	}
	at := r.staging.Offsets()
	if at.LogEnd > r.bounds.End {
		return errcode.Differs("the target ends at offset %d, but had records up to offset %d. It has lost them", r.bounds.End, at.LogEnd)
	}
	if stored.StageOf(r.rec) != pushplan.Copying {
		return nil // producers wait
	}
	if err := r.staging.FollowLogStart(r.ctx, at.Generation, r.deletedOnBoth()); err != nil {
		return errcode.Local(err)
	}
	own := r.leader.originalIn(r.rec, r.partition, r.log)
	own.part.Local = r.Compared.Local // the log start of the source can be inside a later batch
	_, err := stage(r.ctx, *r.staging, r.remote, own, r.bounds.Start, r.Compared.Target, r.enough)
	return err
}

// readBack is the partition of a standby during a comparison.
type readBack struct {
	source.Partition
	round *round // nil in a survey
	// taken has the offsets that were read, and belong to no batch of pushed records. It is sorted.
	taken []meta.OffsetRange
}

// withStandby returns the comparison of the offsets from the standby's log start on. The cleaner explains a missing record, unless something else
// has its offset. A record that has landed at a wrong offset is found there.
func (r *round) withStandby(from, end kafka.Offset) compare.Visible {
	from = min(max(from, r.bounds.Start), end)
	back := &readBack{Partition: r.remote, round: r}
	v := compare.Visible{Ours: ours(r.ctx, r.log, from, end), Theirs: theirs(back, r.bounds.Start, from, end), Enough: r.enough}
	topic := r.leader.Broker.Metadata.Image().Topics[r.rec.Topic]
	if topic != nil && configplan.Compacts(topic.Configs["cleanup.policy"]) {
		v.Accept = back.compacted
	}
	return v
}

// afterStandby is withStandby for the next failback.
func (s *surveyor) afterStandby(from kafka.Offset) compare.Visible {
	there := s.found.Target
	from = max(from, there.Start, min(s.found.Start, s.Earlier[s.partition].Local, there.Stable))
	back := &readBack{Partition: s.remote}
	v := s.both(from, max(from, there.Stable))
	v.Theirs = theirs(back, there.Start, from, v.Ours.To)
	if s.Compacted {
		v.Accept = back.compacted
	}
	return v
}

// compacted reports whether the cleaner explains a mismatch. It must be called with rising offsets.
func (b *readBack) compacted(kind compare.Mismatch, at kafka.Offset) bool {
	for len(b.taken) > 0 && b.taken[0].To <= at {
		b.taken = b.taken[1:]
	}
	return kind == compare.OnlyOurs && (len(b.taken) == 0 || at < b.taken[0].From)
}

func (b *readBack) Fetch(from kafka.Offset, isolation kafka.Isolation) (batch.Batches, []kafka.Aborted, error) {
	read, aborted, err := b.Partition.Fetch(from, isolation)
	if err != nil {
		return nil, nil, err
	}
	read = wholeBatches(read)
	for one, err := range read.All() {
		switch last := len(b.taken) - 1; {
		case err != nil:
			return nil, nil, err
		case one.ProducerID() == pushplan.PushProducer:
		case last >= 0 && b.taken[last].To == one.BaseOffset():
			b.taken[last].To = one.NextOffset()
		default:
			b.taken = append(b.taken, meta.OffsetRange{From: one.BaseOffset(), To: one.NextOffset()})
		}
	}
	if r := b.round; r != nil && r.staging != nil && from <= max(r.staging.Offsets().LogEnd, r.deletedOnBoth()) {
		err = storeFetched(r.ctx, *r.staging, read)
	}
	return read, aborted, err
}
