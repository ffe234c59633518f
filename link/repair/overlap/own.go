package overlap

import (
	"context"
	"hash/maphash"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/pushing/writer"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/compare"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/meta"
)

// The standby's own records are those after the last record that both Kafkas have at the same offset. A log can only be read forward, so this file
// compares ever longer pieces, from the standby's end on. It reads little more than those records, however long the logs are.

// The number of offsets in the first piece, and in the longest one. The search keeps about 50 bytes for each.
const firstPiece, longestPiece = 64, 1 << 16

// search finds the own records of one partition.
type search struct {
	// standby and live have the committed records of both logs. The search ends at standby.From.
	standby, live compare.Range
	// repaired is the offset below which a repair has decided about the standby's records.
	repaired kafka.Offset
	// rescued has the log ends that the live Kafka has lost. Hawser has saved those, so their copies on the standby do not count.
	rescued []meta.OffsetRange
}

// ownRecords is what a search has found. An offset is the standby's end if there is no such record.
type ownRecords struct {
	first kafka.Offset
	// firstOwed and owed are about those that need a repair.
	firstOwed kafka.Offset
	owed      int64
	// parted is the offset after the last record that both Kafkas have. From there on, the live Kafka can have newer values of a key.
	parted kafka.Offset
}

// seen is a record of the standby.
type seen struct {
	offset   kafka.Offset
	content  uint64
	isPushed bool
}

var contentSeed = maphash.MakeSeed()

func contentOf(r batch.Record) uint64 {
	return maphash.Comparable(contentSeed, [3]uint64{maphash.Bytes(contentSeed, r.Key), maphash.Bytes(contentSeed, r.Value), uint64(r.Timestamp)})
}

// eachRecord calls found with the records of a log between two offsets.
func eachRecord(log compare.Range, from, to kafka.Offset, found func(batch.Batch, batch.Record)) error {
	log.From, log.To = max(log.From, from), min(log.To, to)
	return log.Batches(func(b batch.Batch) (bool, error) {
		return true, log.Records(b, func(r batch.Record) { found(b, r) })
	})
}

func (s search) run() (ownRecords, error) {
	own := ownRecords{first: s.standby.To, firstOwed: s.standby.To, parted: s.standby.From}
	for to, length := s.standby.To, kafka.Offset(firstPiece); to > s.standby.From; length = min(8*length, longestPiece) {
		from := max(to-length, s.standby.From)
		records, lastCommon, err := s.comparePiece(from, to)
		if err != nil {
			return own, err
		}
		for _, r := range records {
			if r.offset <= lastCommon || s.isCopy(r) {
				continue
			}
			own.first = min(own.first, r.offset)
			if r.offset >= s.repaired {
				own.firstOwed = min(own.firstOwed, r.offset)
				own.owed++
			}
		}
		if lastCommon != kafka.NoOffset {
			own.parted = lastCommon + 1
			break
		}
		to = from
	}
	return own, nil
}

// comparePiece returns the standby's records between two offsets, and the offset of the last one that the live Kafka has too.
func (s search) comparePiece(from, to kafka.Offset) (records []seen, lastCommon kafka.Offset, err error) {
	lastCommon = kafka.NoOffset
	err = eachRecord(s.standby, from, to, func(b batch.Batch, r batch.Record) {
		records = append(records, seen{r.Offset, contentOf(r), pushplan.Pushed(b)})
	})
	if err != nil || len(records) == 0 {
		return nil, lastCommon, err
	}
	rest := records
	err = eachRecord(s.live, records[0].offset, to, func(_ batch.Batch, r batch.Record) {
		for len(rest) > 0 && rest[0].offset < r.Offset {
			rest = rest[1:]
		}
		if len(rest) > 0 && rest[0].offset == r.Offset && rest[0].content == contentOf(r) {
			lastCommon = r.Offset
		}
	})
	return records, lastCommon, err
}

// isCopy reports whether hawser has written a record that the live Kafka has deleted since, or whose loss is repaired from another quarantine topic.
func (s search) isCopy(r seen) bool {
	for _, lost := range s.rescued {
		if r.isPushed && lost.From <= r.offset && r.offset < lost.To {
			return true
		}
	}
	return r.isPushed && r.offset < s.live.From
}

// findOwn completes a search with the logs of one partition, and runs it. from is where the standby's own records begin at the earliest.
func (w work) findOwn(ctx context.Context, s search, t standbyTopic, of *meta.Mirror, livePartitions, p int32, from kafka.Offset) (ownRecords, error) {
	at := t.bounds[p]
	from = max(from, at.Start)
	if from >= at.End {
		return ownRecords{first: at.End, firstOwed: at.End}, nil
	}
	onStandby, err := w.standby.Partition(ctx, kafka.TopicPartition{Topic: t.name, Partition: p}, t.ID, true)
	if err != nil {
		return ownRecords{}, err
	}
	defer onStandby.Close()
	s.standby = source.CommittedRange(onStandby, from, at.End)
	if p >= livePartitions {
		return s.run()
	}
	live, err := w.Link.KnownSource()
	if err != nil {
		return ownRecords{}, err
	}
	onLive, err := live.Partition(ctx, kafka.TopicPartition{Topic: of.SourceTopic, Partition: p}, of.SourceTopicID, true)
	if err != nil {
		return ownRecords{}, err
	}
	defer onLive.Close()
	bounds, err := onLive.Bounds()
	if err != nil {
		return ownRecords{}, err
	}
	s.live = source.CommittedRange(onLive, bounds.Start, bounds.Stable)
	return s.run()
}

// endsInForeignBatch reports whether someone else has written the last batch of a partition, after the last one that a push has compared.
func (w work) endsInForeignBatch(ctx context.Context, push *meta.Push) (bool, error) {
	t, err := w.describe(ctx, push.Target.Name, push.Target.ID)
	if err != nil {
		return false, err
	}
	ctx, cancel := context.WithTimeout(ctx, stepMax)
	defer cancel()
	for p, at := range t.bounds {
		if at.High <= at.Start || p < len(push.Parts) && at.High <= push.Parts[p].Target {
			continue
		}
		var remote source.Partition
		if remote, err = w.standby.Partition(ctx, kafka.TopicPartition{Topic: t.name, Partition: int32(p)}, t.ID, false); err != nil {
			return false, err
		}
		end, err := writer.PushedEnd(remote, at.High-1, at.High)
		remote.Close()
		if err != nil || end < at.High {
			return err == nil, err
		}
	}
	return false, nil
}
