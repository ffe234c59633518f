package link

import (
	"cmp"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/mirroring/connection"
	"github.com/hawserio/hawser/link/mirroring/progress"
	"github.com/hawserio/hawser/link/mirroring/recopy"
	"github.com/hawserio/hawser/link/remote/fetcher"
	"github.com/hawserio/hawser/link/state/fetchplan"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// view is all that is known of one mirror topic at one moment.
type view struct {
	health   connection.Health
	judged   fetchplan.Judged
	writing  bool // every partition of a mirror topic that is stopping accepts writes already, and that is about to be stored
	parts    []partView
	uncopied string // why it is not copied again
}

type partView struct {
	status fetcher.Status
	open   bool // it accepts writes
	recopy *recopy.Progress
	part   mirror.Part
	fault  fetchplan.Judged

	elsewhere bool   // another broker leads it
	missing   string // why nothing is known of it
	uncopied  string // why its leader does not copy it again
}

// partViews looks at the partitions of a mirror topic. h is what other brokers say of theirs.
func (r *runner) partViews(img *meta.Image, m stored.Mirror, h *heard) []partView {
	states, copies := img.Partitions[m.Topic.ID], r.progress(img, m)
	list := make([]partView, m.Topic.Partitions)
	for p := range m.Topic.Partitions {
		id, one := kafka.PartitionID{Topic: m.Topic.ID, Partition: p}, &list[p]
		if r.ls.isElsewhere(id) {
			*one = h.partView(id)
			continue
		}
		one.status = r.partitions.Status(m, p)
		one.open = states != nil && int(p) < len(states.List) && states.List[p].Role == meta.RoleOpen
		if m.State == mirror.Stopping {
			part := r.ls.env.Partitions.Mirror(id)
			one.open = part != nil && part.Offsets().Role == meta.RoleOpen
		}
		if progress, is := copies[p]; is {
			one.recopy = &progress
		}
	}
	return list
}

// view looks at a mirror topic.
func (r *runner) view(img *meta.Image, m stored.Mirror, h *heard) view {
	v := view{health: r.remote.Health(), writing: m.State == mirror.Stopping, uncopied: r.notes.explained(m.Topic.ID)}
	if v.health.Since.IsZero() && (v.health.State == mirror.LinkUnavailable || v.health.State == mirror.LinkFailed) {
		v.health.Since = r.partitions.LastCaughtUp() // from before the broker started. It is at most a few seconds before the failure
	}
	now, limits := r.ls.env.Now(), r.partitions.Limits()
	var faults []fetchplan.PartitionFault
	v.parts = r.partViews(img, m, h)
	for p := range v.parts {
		one := &v.parts[p]
		if one.status.Fault != fetchplan.NoFault {
			f := progress.PartitionFault(int32(p), one.status)
			one.fault = fetchplan.JudgeFault(f, now, limits)
			faults = append(faults, f)
		}
		v.writing, v.uncopied = v.writing && one.open, cmp.Or(v.uncopied, one.uncopied)
		one.part = mirror.Observe(mirror.PartFacts{
			Topic: m.State, Halted: m.Rec.Paused || v.health.State == mirror.LinkPaused,
			Open:  one.open,
			Fault: one.status.Fault != fetchplan.NoFault || v.health.State == mirror.LinkFailed || v.health.State == mirror.LinkUnavailable,
			Final: one.fault.Judgement == fetchplan.Fail, Contacted: !one.status.LastContact.IsZero(), Lag: one.status.LagRecords,
		})
	}
	v.judged = fetchplan.JudgeFaults(faults, now, limits)
	return v
}

// status is what is shown as mirror_status.
func (v view) status(s mirror.State) string {
	source := mirror.SourceReachable
	if v.judged.Judgement == fetchplan.Unavailable {
		source = mirror.SourceUnavailable
	}
	return mirror.Status(s, v.health.State, source)
}

// sinceMs returns when the shown status began, in Unix ms. A status that is about the link or the source began with their failure. If
// that time is unknown, it is the time of the stored state.
func (v view) sinceMs(status string, storedMs int64) int64 {
	since := v.health.Since
	switch status {
	case mirror.StatusLinkPaused, mirror.StatusLinkFailed, mirror.Active.String():
	case mirror.StatusSourceUnavailable:
		if v.health.State != mirror.LinkUnavailable {
			since = v.faultSince()
		}
	default:
		return storedMs
	}
	if since.IsZero() {
		return storedMs
	}
	return max(since.UnixMilli(), storedMs)
}

// faultSince is when the first partition's fault began.
func (v view) faultSince() time.Time {
	var first time.Time
	for _, one := range v.parts {
		if at := one.status.Since; !at.IsZero() && (first.IsZero() || at.Before(first)) {
			first = at
		}
	}
	return first
}

// lags lists the lag of every partition. A stopped mirror shows what it lacked when it stopped.
func lags(img *meta.Image, m stored.Mirror, v view, now time.Time) []Lag {
	list := make([]Lag, m.Topic.Partitions)
	for p := range list {
		l := &list[p]
		l.Partition, l.Records, l.LastSourceFetch, l.SourceEnd = int32(p), LagUnknown, kafka.NoOffset, kafka.NoOffset
		if p < len(m.Rec.Lost) {
			l.Lost = m.Rec.Lost[p]
		}
		if p < len(v.parts) {
			v.parts[p].fill(l, now)
		}
		if !m.State.Live() {
			lastStop(l, m.Rec, stored.StopOf(img, m.Topic.ID, l.Partition))
		}
	}
	return list
}

// fill sets what is known of a partition now. The lag is known only while the source's end is: a source that is silent may have more.
func (one partView) fill(l *Lag, now time.Time) {
	s := one.status
	l.State, l.Err = one.part.String(), cmp.Or(one.fault.Problem.Text, one.missing)
	l.LastSourceFetch, l.SourceEnd, l.FetchedBytes, l.LastContact = s.LastFetched, s.SourceEnd, s.FetchedBytes, s.LastContact
	if s.Fault == fetchplan.TargetOffline {
		return // the end offset of an offline partition is unknown
	}
	l.CaughtUp, l.Behind, l.Traffic = s.CaughtUp, s.Behind, s.Traffic
	l.Backlog = s.Backlog
	l.Written = s.Written
	l.GrewAfter = s.GrewAfter
	l.LateSince, l.LateAt = s.LateSince, s.LateAt
	l.EndAsOf = cmp.Or(s.EndAsOf, s.LastContact) // it is zero until a response has come in time
	l.AtLeast, l.Unmirrored = max(s.LagRecords, 0), s.Unmirrored
	if s.SourceEnd >= 0 && !s.Silent && s.LagRecords >= 0 {
		l.Records = s.LagRecords
	}
	if !s.CaughtUp.IsZero() {
		rpo := max(now.Sub(s.CaughtUp), 0)
		l.RPO = &rpo
	}
}
