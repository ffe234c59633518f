package replay

import (
	"errors"
	"fmt"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/configplan"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// No repair owes the records that an operator has removed on purpose, as with --as-of or truncate-and-restore. Only a replay that names their topic
// writes them.

// laterDebts returns the records that the source has got after a failover to an earlier state. They are often as bad as the removed ones.
func (r *repairRun) laterDebts(name string) []*debt {
	rec := r.img.Mirrors[r.img.TopicIDs[name]]
	if len(r.replay.Topics) == 0 || rec.State != mirror.Stopped.String() || !stored.Recovered(rec) {
		return nil
	}
	d := r.stoppedDebt(name, rec)
	for i, s := range d.spans {
		if int(s.partition) < len(rec.Rewind.Parts) {
			d.spans[i].from = max(s.from, rec.Rewind.Parts[s.partition].End)
			d.spans[i].aborted = false
		}
	}
	d.isNamed = true
	return []*debt{d}
}

// removedDebt returns the records of a quarantine topic. Whoever names it has chosen them, as the owner of held-back records does.
func (r *repairRun) removedDebt(quarantine string) *debt {
	d := &debt{job: &job{Outcome: Outcome{Topic: quarantine}}, kind: heldBack}
	d.Err = d.find(r.img, Command{})
	if d.Err == nil {
		d.Err = d.planQuarantine(r.img, quarantine)
	}
	switch {
	case d.Err != nil:
	case d.link != "" && isRestoredByRepair(d.quarantine):
		d.Err = fmt.Errorf("only a repair restores these records. Run 'hawser link repair %s --topics %s'", d.link, quarantine)
	case d.Topic == config.SchemasTopic:
		d.Err = errOneSchemaID
	case configplan.Compacts(d.topic.Configs[cleanupPolicy]) && !r.replay.OverwriteKeys:
		d.Err = errors.New("the topic is compacted, so these records would replace newer values of their keys. To write them anyway, add --overwrite-keys")
	}
	for _, s := range d.spans {
		r.owe(d, owed{span: s})
	}
	return d
}

// isRestoredByRepair reports whether a quarantine topic has a deleted topic, purged records, or those of a standby. Their repair keeps its own
// progress, so a replay beside it could write them twice.
func isRestoredByRepair(quarantine *meta.Topic) bool {
	a := quarantine.Aside
	return a != nil && (a.Whole != nil || a.Cause == meta.CausePurged || a.Cause == meta.CauseOverlap)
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

// planReleased reports whether the origin has the records of an outage that a release has ended. The source has got most of them, and may have
// deleted those since.
func (j *job) planReleased(img *meta.Image) bool {
	failback := img.FailbackOf(j.topic.ID)
	if failback == nil || failback.Quarantine != j.Origin || failback.Merged().Released == nil {
		return false
	}
	for p := range j.quarantine.Partitions {
		s := span{partition: p, to: noEnd, shared: noEnd, released: true}
		if parts := failback.Merged().Released; int(p) < len(parts) {
			s.from = parts[p].Local
		}
		j.spans = append(j.spans, s)
	}
	return true
}

// planRescue reports whether the origin is the quarantine topic of a rescue. A tail that is still being copied is left to a later command.
func (j *job) planRescue(img *meta.Image) bool {
	if j.mirror == nil {
		return false
	}
	a, _ := stored.AsideOf(img, j.mirror.Link, j.quarantine.ID)
	for _, tail := range a.Tails {
		switch {
		case a.Cause == meta.CauseHeld: // its offsets are its own
			j.spans = append(j.spans, span{partition: tail.Partition, to: noEnd, rescued: true})
		case tail.Saved:
			j.spans = append(j.spans, span{partition: tail.Partition, to: noEnd, shared: noEnd, mirrored: tail.Cut, rescued: true})
		}
	}
	return a.Cause == meta.CauseLostEnd || a.Cause == meta.CauseHeld
}
