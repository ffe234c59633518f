package fetcher

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/state/fetchplan"
)

// report is what a partition shows to the link: its fault, the offsets of its source, and when it was last caught up. The owner of the
// partition writes it, and any goroutine reads it.
type report struct {
	begun   time.Time
	omitted atomic.Int64 // Unix ns of the last response that omitted the partition as unchanged
	quiet   atomic.Int64 // Unix ns until which such responses prove that
	// answered is set once a response has had the partition, also with an error.
	answered atomic.Bool

	mu     sync.Mutex // guards the following fields
	status Status
	fresh  freshness
	// refilledMs is that of the mirror when fresh was last read. A buffer that begins again has not had all records yet.
	refilledMs int64
	lateBegan  time.Time // when status.LateSince was set
	meter      trafficMeter
	asOf       time.Time // of the last response with the end of the source
	moved      time.Time // when records were last appended, or mirroring began
}

func (r *report) begin(now time.Time) {
	r.begun, r.moved = now, now
	r.status = Status{SourceEnd: -1, SourceStart: -1, LastFetched: -1, LagRecords: -1, Written: now}
}

// last returns the status as it was written.
func (r *report) last() Status {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.status
}

// read returns the status with the current lag of the mirror. The source counts as silent if it has not responded for longer than patience.
func (r *report) read(patience time.Duration, mirror Target) Status {
	r.mu.Lock()
	s := r.status
	s.LastContact = r.lastHeard()
	s.EndAsOf = r.knownUntil()
	s.Traffic, s.OffsetRate = r.meter.until(s.LastContact), r.meter.offsetRate(s.LastContact)
	r.mu.Unlock()
	heard := s.LastContact
	if heard.IsZero() {
		heard = r.begun
	}
	s.Silent = time.Since(heard) > patience
	if s.SourceEnd >= 0 {
		at := mirror.Offsets()
		synced := at.HighWatermark
		s.LagRecords = max(0, int64(s.SourceEnd-synced))
		r.mu.Lock()
		s.Backlog = r.meter.backlog(s, at, time.Now())
		if at.RefilledMs != r.refilledMs {
			r.refilledMs, r.fresh.caught = at.RefilledMs, time.Time{}
		}
		r.fresh.applied(synced, r.knownUntil())
		s.CaughtUp, s.Behind = r.fresh.caught, r.fresh.behind(synced)
		r.mu.Unlock()
	}
	return s
}

func (r *report) endHeard() time.Time {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.status.SourceEnd < 0 {
		return time.Time{}
	}
	return r.knownUntil()
}

// lastHeard returns the time of the last response that showed the end of the source. It needs mu.
func (r *report) lastHeard() time.Time { return extended(r.status.LastContact, r.omitted.Load()) }

// knownUntil returns the last time at which the source is known to have had no more than its last end. It needs mu.
func (r *report) knownUntil() time.Time { return extended(r.asOf, r.quiet.Load()) }

// extended returns the later of two times. An omission counts only after a response that has stated something.
func extended(stated time.Time, omittedNs int64) time.Time {
	if !stated.IsZero() && omittedNs > stated.UnixNano() {
		return time.Unix(0, omittedNs)
	}
	return stated
}

// setFault returns the previous fault.
func (r *report) setFault(fault fetchplan.Fault, err error) (was fetchplan.Fault) {
	r.mu.Lock()
	defer r.mu.Unlock()
	was = r.status.Fault
	switch {
	case fault == fetchplan.NoFault:
		r.status.Since = time.Time{}
	case fault != was:
		r.status.Since = time.Now()
	}
	r.status.Fault, r.status.Err = fault, err
	return was
}

func (r *report) noteResponse(f *Fetched) {
	r.mu.Lock()
	defer r.mu.Unlock()
	now := time.Now()
	if f.HighWatermark >= 0 {
		if r.status.SourceEnd >= 0 && f.HighWatermark > r.status.SourceEnd {
			r.status.GrewAfter = r.knownUntil()
		}
		r.status.SourceEnd = f.HighWatermark
		r.fresh.saw(f.HighWatermark, r.knownUntil(), f.asOf, now)
		r.asOf = f.asOf
		r.meter.sawEnd(f.HighWatermark, now)
	}
	r.status.LastContact = now
	if f.LogStart >= 0 {
		r.status.SourceStart = f.LogStart
	}
}

// lateAfter is how long records can need from a source that does not hold them back, even if it is far away.
const lateAfter = 2 * time.Second

// noteAppend counts appended batches. last is the offset of their last record.
func (r *report) noteAppend(last kafka.Offset, all batch.Batches, produced bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.moved = time.Now()
	if produced {
		r.status.Written = r.moved
	}
	if since := r.fresh.lackedSince(r.status.LastFetched + 1); !since.IsZero() && r.moved.Sub(since) > lateAfter {
		if r.moved.Sub(r.lateBegan) > lateAfter { // otherwise, the target may not have the records of the last fetch yet, which are older
			r.status.LateSince, r.lateBegan = since, r.moved
		}
		r.status.LateAt = r.moved
	}
	r.status.LastFetched = last
	r.status.FetchedBytes += int64(len(all))
	r.meter.fetched(all)
}

// noteLost counts records that the source deleted before they were mirrored.
func (r *report) noteLost(records int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.status.LostRecords += records
}

// stalledSince returns since when a mirror that ends at synced is behind without receiving records. It is zero if the mirror is not behind,
// or shows a fault.
func (r *report) stalledSince(synced kafka.Offset) time.Time {
	r.mu.Lock()
	defer r.mu.Unlock()
	switch since := r.fresh.behind(synced); {
	case r.status.Fault != fetchplan.NoFault || since.IsZero():
		return time.Time{}
	case r.moved.After(since):
		return r.moved
	default:
		return since
	}
}
