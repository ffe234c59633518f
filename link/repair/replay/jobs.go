package replay

import (
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// This file decides from the metadata which records only the old side has.

const noEnd = kafka.Offset(math.MaxInt64)

// job is the way of records from one origin into one topic.
type job struct {
	Outcome
	topic      *meta.Topic
	mirror     *meta.Mirror // nil for a topic without a link
	moved      *meta.Push   // has opened the live topic on the target of that link, or nil
	link       string
	quarantine *meta.Topic   // nil if the source has the records
	origin     kafka.TopicID // of that topic, or of the source topic
	// offsetsOf is a source topic whose offsets the origin is known to share, so that each of its replays counts.
	offsetsOf *kafka.TopicID
	inTopic   bool // the topic of this cluster has a copy of the source's records
	hasSink   bool // the topic has records of a lost commit
	spans     []span
	earlier   map[int32][]meta.Replay // the topic's, of all origins
}

// span is where the records of one partition are in the origin. Ends are exclusive.
type span struct {
	partition int32
	from, to  kafka.Offset
	// Below shared, the topic of this cluster can have a record too. It has had those below mirrored that it has deleted.
	shared, mirrored kafka.Offset
	// aborted adds the transactions that were open at from, which the failover has aborted here.
	aborted bool
	// rescued says that the source has kept the records below mirrored, but may have lost the ends of their transactions.
	rescued bool
	// released says that the source may have got the records from a failback that a release has ended.
	released bool
	// undecided takes below mirrored only the transactions that were open there. The topic has them too by now, so it cannot tell.
	undecided bool
	// untilPush ends the span at the first batch of a failback. With needsPush, it is empty without one.
	untilPush, needsPush bool
	// unpushed says that no batch is from a failback, whatever its producer ID.
	unpushed bool
	// ofStandby says that the origin has the standby's own records of an overlap. displaced says that none of those is from a push.
	ofStandby, displaced bool
	// purged says that the origin has the first records of the live topic, which may still have some of them at the same offsets.
	purged bool
}

// fail ends a job before it begins. err can be nil.
func (j *job) fail(err error) { j.Err, j.spans = err, nil }

func (j *job) warn(format string, args ...any) {
	j.Warnings = append(j.Warnings, fmt.Sprintf(format, args...))
}

func replaysByPartition(img *meta.Image) map[kafka.TopicID]map[int32][]meta.Replay {
	earlier := map[kafka.TopicID]map[int32][]meta.Replay{}
	for _, rec := range img.Replays {
		if earlier[rec.Topic] == nil {
			earlier[rec.Topic] = map[int32][]meta.Replay{}
		}
		earlier[rec.Topic][rec.Partition] = append(earlier[rec.Topic][rec.Partition], *rec)
	}
	return earlier
}

// returned returns the failback that has ended the last outage of a mirror topic, or nil.
func returned(img *meta.Image, m *meta.Mirror) *meta.Push {
	p := img.FailbackOf(m.Topic)
	if p == nil || stored.StageOf(p) != pushplan.Complete || m.LastStop == nil || p.SinceMs < m.LastStop.AtMs || !stored.NewMirror(m, nil).State.Live() {
		return nil
	}
	return p
}

func (j *job) checkState(img *meta.Image) error {
	failback := img.FailbackOf(j.topic.ID)
	if failback != nil && j.waitsFor(failback) {
		return errors.New("a failback of the topic is running. Run the command when it is complete")
	}
	if state := stored.NewMirror(j.mirror, nil).State; state != mirror.Stopped && state != mirror.Active && state != mirror.Paused {
		return fmt.Errorf("the topic is %s. Run the command when it is STOPPED or ACTIVE", mirror.Status(state, mirror.LinkUnknown, mirror.SourceReachable))
	}
	return j.findTarget(img)
}

func (j *job) planStopped(img *meta.Image) {
	j.mirror = stored.WithPresentSource(img, j.mirror)
	j.origin = j.mirror.SourceTopicID
	pushing := stored.Running(img.FailbackOf(j.topic.ID))
	for p, entry := range img.Partitions[j.topic.ID].List {
		from, isReplaced := stored.ReplacedFrom(img, j.mirror, int32(p))
		unfetched, lacksFreed := stored.UnfetchedFrom(j.mirror, int32(p))
		switch stop := entry.Stop; {
		case entry.Role != meta.RoleOpen || stop == nil:
		case isReplaced:
			j.spans = append(j.spans, span{partition: int32(p), from: from, to: noEnd, mirrored: from})
		case lacksFreed:
			j.spans = append(j.spans, span{partition: int32(p), from: unfetched, to: noEnd, shared: stop.Offset, mirrored: unfetched, unpushed: true})
		default:
			j.spans = append(j.spans, span{partition: int32(p), from: stop.Offset, to: noEnd, shared: stop.Offset, mirrored: stop.Offset,
				aborted: true, untilPush: pushing && stop.Returned == 0, unpushed: stored.NoPushAfterStop(img, j.mirror, int32(p))})
		}
	}
}

// narrow keeps the spans in which the source has offsets that were not replayed. ends has one more, of the next partition.
func (j *job) narrow(ends []source.End) {
	if next := ends[len(j.spans)]; next.Err == nil && next.Offset > 0 {
		j.warn("The source has records in partitions from %d on, which were not mirrored. They are not replayed.", next.TopicPartition.Partition)
	}
	var kept []span
	for i, s := range j.spans {
		own := meta.Replay{Topic: j.topic.ID, Partition: s.partition, Origin: j.origin, From: s.from}
		done := s.from
		if at := slices.IndexFunc(j.earlier[s.partition], func(r meta.Replay) bool { return r.ID() == own.ID() }); at >= 0 {
			done = j.earlier[s.partition][at].Done.Next
		}
		switch end := ends[i]; {
		case kafka.CodeOf(end.Err) == kafka.UnknownTopicOrPartition:
		case end.Err != nil:
			j.fail(end.Err)
			return
		case !j.origin.IsZero() && end.TopicID != j.origin:
			j.fail(nil)
			j.warn("The topic was deleted and created again on the source. Its records there are not replayed.")
			return
		case end.Offset > done, j.hasSink && end.Offset == done:
			kept = append(kept, s)
		}
	}
	j.spans = kept
}

// waitsFor reports whether a failback keeps the live topic from taking records, or is still writing their origin.
func (j *job) waitsFor(failback *meta.Push) bool {
	method := pushplan.Method(failback.Method)
	isClosed := stored.StageOf(failback).ReadOnly() || method == pushplan.Recreate || !method.Writes()
	writesOrigin := j.Origin != "" && slices.Contains([]string{failback.Staging, failback.Quarantine, failback.Merged().Overwritten}, j.Origin)
	return stored.Running(failback) && (isClosed || writesOrigin)
}
