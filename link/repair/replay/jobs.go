package replay

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/configplan"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// This file decides from the metadata which records only the old side has.

const noEnd = kafka.Offset(math.MaxInt64)

// job is the replay of one origin into one topic.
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
	refusal   string // why its records are only counted
	inTopic   bool   // the topic of this cluster has a copy of the source's records
	keyed     bool   // some of the records have keys
	hasSink   bool   // the topic has records of a lost commit
	spans     []span
	held      []Part                  // were only counted, because of their transactions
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

func planJobs(img *meta.Image, cmd Command) (jobs []*job) {
	names := slices.Compact(slices.Sorted(slices.Values(cmd.Topics)))
	if len(cmd.Topics) == 0 {
		for _, m := range stored.Mirrors(img, img.LinkIDs[cmd.Link]) {
			if m.State == mirror.Stopped || returned(img, m.Rec) != nil {
				names = append(names, m.Topic.Name)
			}
		}
	}
	earlier := replaysByPartition(img)
	seen := map[[2]string]bool{}
	for _, name := range withRescued(img, cmd, names) {
		j := &job{Outcome: Outcome{Topic: name}}
		if err := j.plan(img, cmd, name); err != nil {
			j.fail(err)
		} else {
			j.earlier = earlier[j.topic.ID]
		}
		if key := [2]string{j.Topic, j.Origin}; !seen[key] { // a topic can stand for its quarantine topic
			seen[key], jobs = true, append(jobs, j)
		}
	}
	return jobs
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

func (j *job) plan(img *meta.Image, cmd Command, name string) error {
	if meta.IsQuarantine(name) {
		j.Origin = name
		j.Topic, _ = img.OriginalOf(name)
	}
	if cmd.Permit != nil {
		if err := cmd.Permit(name, j.Topic); err != nil {
			return err
		}
	}
	j.topic = img.TopicByName(j.Topic)
	if j.topic == nil || img.TopicByName(name) == nil {
		return fmt.Errorf("topic '%s' does not exist", map[bool]string{true: name, false: j.Topic}[img.TopicByName(name) == nil])
	}
	j.mirror = img.Mirrors[j.topic.ID]
	if j.mirror != nil && img.Links[j.mirror.Link] != nil {
		j.link, j.OnSource = img.Links[j.mirror.Link].Name, stored.NewMirror(j.mirror, nil).State.Live()
	}
	if err := j.checkState(img, cmd); err != nil {
		return err
	}
	switch {
	case j.Topic == config.SchemasTopic:
		j.refusal = "a replay could give one schema ID to two schemas. Register the missing schemas again"
	case configplan.Compacts(j.topic.Configs["cleanup.policy"]) && !cmd.OverwriteKeys:
		j.refusal = "the topic is compacted, so these records would replace newer values of their keys. 'hawser link repair' writes only those that " +
			"do not. --overwrite-keys writes all"
	}
	switch {
	case j.Origin != "":
		return j.planQuarantine(img, j.Origin)
	case j.OnSource:
		return j.planReturned(img, cmd)
	}
	j.planStopped(img)
	j.skipRecovered(cmd)
	return nil
}

func (j *job) checkState(img *meta.Image, cmd Command) error {
	failback := img.FailbackOf(j.topic.ID)
	switch {
	case cmd.Link != "" && j.link != cmd.Link:
		return fmt.Errorf("the topic does not belong to link '%s'", cmd.Link)
	case j.link == "" && j.Origin == "":
		return errors.New("it is neither a quarantine topic nor a topic of a link")
	case j.link == "":
		return nil
	case stored.Running(failback) && (stored.StageOf(failback).ReadOnly() || failback.Method == string(pushplan.Recreate) ||
		!pushplan.Method(failback.Method).Writes() || j.Origin != "" && (j.Origin == failback.Staging || j.Origin == failback.Quarantine ||
		j.Origin == failback.Merged().Overwritten)):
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
		switch stop := entry.Stop; {
		case entry.Role != meta.RoleOpen || stop == nil:
		case isReplaced:
			j.spans = append(j.spans, span{partition: int32(p), from: from, to: noEnd, mirrored: from})
		default:
			j.spans = append(j.spans, span{partition: int32(p), from: stop.Offset, to: noEnd, shared: stop.Offset, mirrored: stop.Offset,
				aborted: true, untilPush: pushing && stop.Returned == 0, unpushed: stored.NoPushAfterStop(img, j.mirror, int32(p))})
		}
	}
}

// planReturned finds the records that groups have stepped over. In a partition to which the failback has written nothing, they read them anyway,
// unless it has moved them.
func (j *job) planReturned(img *meta.Image, cmd Command) error {
	failback := returned(img, j.mirror)
	switch {
	case failback == nil:
		return errors.New("the topic has not failed over, or has not returned with a failback. To replay a quarantine topic, name that")
	case failback.Method == string(pushplan.Recreate) && img.TopicByName(failback.Quarantine) != nil:
		err := j.planQuarantine(img, failback.Quarantine)
		j.skipRecovered(cmd)
		return err
	}
	j.origin = j.mirror.SourceTopicID
	if saved := img.TopicByName(failback.Merged().Overwritten); saved != nil {
		j.Origin = saved.Name
		j.quarantine = saved
		j.origin = saved.ID
	}
	j.planTails(failback)
	j.skipRecovered(cmd)
	return nil
}

// planTails adds the records that the source has kept through a failback.
func (j *job) planTails(failback *meta.Push) {
	j.offsetsOf = &j.mirror.SourceTopicID
	merge := failback.Merged()
	parts := failback.Parts
	if merge.Released != nil {
		parts = merge.Released
	}
	for p, part := range parts {
		if part.Tail == kafka.NoOffset {
			continue
		}
		s := span{partition: int32(p), from: part.Tail, to: part.Target, mirrored: part.Kept, undecided: true, untilPush: true}
		s.needsPush = p >= len(merge.Passes) || merge.Passes[p].To == 0
		if merge.Contested && s.needsPush {
			s.to++ // the first value that the failback has written again
		}
		j.spans = append(j.spans, s)
	}
}

// skipRecovered leaves out what an operator has removed with --as-of or --at-offset. The source's later records are often as bad.
func (j *job) skipRecovered(cmd Command) {
	w := j.mirror.Rewind
	if !stored.Recovered(j.mirror) {
		return
	}
	for i, s := range j.spans {
		if int(s.partition) < len(w.Parts) {
			j.spans[i].from, j.spans[i].aborted = max(s.from, w.Parts[s.partition].End), false
		}
	}
	if len(cmd.Topics) == 0 {
		j.refusal = cmp.Or(j.refusal, "its failover has returned to an earlier state, so later records may be bad. To replay them, name the topic")
	}
}

func (j *job) planQuarantine(img *meta.Image, name string) error {
	j.Origin, j.quarantine = name, img.TopicByName(name)
	j.origin = j.quarantine.ID
	if j.quarantine.Partitions > j.topic.Partitions {
		return fmt.Errorf("the quarantine topic has %d partitions, but the topic only %d. Add the others first", j.quarantine.Partitions, j.topic.Partitions)
	}
	if j.planRescue(img) || j.planReleased(img) {
		return nil
	}
	if p := img.FailbackOf(j.topic.ID); p != nil && p.Merged().Overwritten == name {
		j.planTails(p)
		return nil
	}
	var stops []kafka.Offset // both kinds can begin with records that the topic has kept
	if m := j.mirror; m != nil && m.Rewind != nil && m.Rewind.Quarantine == name {
		j.offsetsOf = &m.SourceTopicID
		for _, part := range m.Rewind.Parts {
			stops = append(stops, part.To)
		}
	} else if p := img.FailbackOf(j.topic.ID); p != nil && p.Quarantine == name && p.Method == string(pushplan.Recreate) {
		for _, last := range m.LastSourceFetchOffset {
			stops = append(stops, last+1)
		}
	}
	for p := range j.quarantine.Partitions {
		s := span{partition: p, to: noEnd, shared: noEnd}
		if int(p) < len(stops) {
			s.mirrored = stops[p]
		}
		j.spans = append(j.spans, s)
	}
	return nil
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
