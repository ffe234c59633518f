package link

import (
	"time"

	"github.com/hawserio/hawser/event"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// lastStop fills in the lag and RPO that were stored for a partition when mirroring stopped. end is where its log ended then, or NoOffset.
func lastStop(l *Lag, rec *meta.Mirror, end kafka.Offset) {
	p := int(l.Partition)
	if p < len(rec.LastSourceFetchOffset) {
		l.LastSourceFetch = rec.LastSourceFetchOffset[p]
	}
	l.Records, l.AtLeast, l.SourceEnd, l.RPO, l.LastContact = LagUnknown, 0, kafka.NoOffset, nil, time.Time{}
	stop := rec.LastStop
	if stop == nil || p >= min(len(stop.SourceEnds), len(stop.Lags), len(stop.RPOMs)) {
		return // an older version stopped it, or the topic has grown since
	}
	l.Records, l.SourceEnd = stop.Lags[p], stop.SourceEnds[p]
	// A log whose records have all expired has no last fetched offset, although it lacks nothing.
	l.AtLeast = max(l.Records, int64(l.SourceEnd-max(end, l.LastSourceFetch+1)), 0)
	if stop.RPOMs[p] >= 0 {
		rpo := time.Duration(stop.RPOMs[p]) * time.Millisecond
		l.RPO = &rpo
	}
}

// reportStops emits the lag that mirror topics had when they were stopped.
func (r *runner) reportStops(stopped []stored.Mirror, stops map[kafka.TopicID]*meta.LastStop) {
	img := r.ls.env.Metadata.Image()
	var all []event.AuditEntry
	for _, m := range stopped {
		stop, rec := stops[m.Topic.ID], img.Mirrors[m.Topic.ID]
		if stop == nil || rec == nil {
			continue
		}
		e := event.MirrorStopped{Link: r.name, Topic: m.Topic.Name}
		for p := range stop.SourceEnds {
			l := Lag{Partition: int32(p)}
			end := stored.StopOf(img, rec.Topic, l.Partition)
			lastStop(&l, rec, end)
			if stored.TargetOf(img, r.id) != nil {
				e.TargetLacks += min(l.AtLeast, lagMost)
			}
			var gap int64
			if end != kafka.NoOffset {
				gap = int64(max(img.Partitions[rec.Topic].List[p].GapEnd()-end, 0))
			}
			e.Partitions = append(e.Partitions, event.StoppedPartition{Partition: l.Partition, SourceEnd: int64(l.SourceEnd),
				MirrorEnd: int64(max(end, l.LastSourceFetch+1)), Lag: l.Records, RPOMs: stop.RPOMs[p], Gap: gap})
		}
		r.ls.env.Events.Emit(e)
		all = append(all, event.AuditEntry{Verb: event.VerbStopped, Link: e.Link, Topics: []string{e.Topic}, Stopped: e.Partitions})
	}
	if r.ls.env.Audit != nil {
		r.ls.env.Audit(all...)
	}
}
