package writer

import (
	"errors"
	"time"

	"github.com/hawserio/hawser/link/local/logins"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// A round that an append has begun does not read its records back, because the next records would wait for that. The coordinator's next call compares
// them instead, about a second later. It works on a copy of the writer, so the writer stays free for appends, and adopts the result in its next round.
//
// Such a read-back can only confirm records. If it finds a difference or fails, the partition writes no more until it has had an ordinary round,
// which compares again, and says what is wrong. If it runs out of time, each round compares its own records, until the target is quick again.

// readBackResult is what a read-back has confirmed.
type readBackResult struct {
	from, to    Position
	truncations int64
	hasFailed   bool
}

// mayReadBack reports whether a push may leave its comparison to read-backs. Staging and translated offsets use what the comparison finds.
func mayReadBack(rec *meta.Push) bool {
	return Follows(rec) && rec.Staging == "" && stored.MethodOf(rec).KeepsOffsets()
}

func (r *round) comparesLater() bool {
	return r.Followed && mayReadBack(r.rec) && !r.report.readsBackSlowly()
}

// readBackOf returns a round that compares what the appends have pushed, or nil if there is nothing to compare. It does not need the writer's lock.
func (r *round) readBackOf() *round {
	if !mayReadBack(r.rec) {
		return nil
	}
	shown, isDue := r.report.beginReadBack()
	if !isDue {
		return nil
	}
	back := *r
	back.writer = &writer{Progress: shown}
	back.bounds = pushplan.Bounds{Start: shown.TargetStart}
	back.reportTo = &r.report
	return &back
}

// readBack runs rounds from readBackOf in a trip.
func (l *Leader) readBack(t *trip, rounds []*round, otherBrokers int) {
	defer l.trips.close(t)
	until := l.Broker.Now().Add(RoundTime)
	defer time.AfterFunc(RoundTime+overrun, t.cancel).Stop()
	waves := l.roundWaves(t.ctx, until, 0)
	waves.SeatsEach = followersEach
	waves.AloneFor = RoundTime / 10 // it leaves the other CPUs to new records
	waves.OtherBrokers = otherBrokers
	inWaves(t.ctx, l, rounds, waves, func(r *round, open dial) struct{} {
		r.ctx, r.until = t.ctx, until
		from := r.Compared
		var err error
		if r.remote, err = open(logins.Login{Name: r.rec.Login}, r.rec.Target, r.partition, false); err == nil {
			r.log = rationed{r.log, r.remote}
			err = r.compareTo(r.Pushed.Target)
		}
		isWhole := err == nil && r.Compared.Target >= r.Pushed.Target
		if isWhole {
			r.Compared = r.Pushed
		}
		isOutOfTime := t.ctx.Err() != nil || errors.Is(err, source.ErrNoTurn)
		hasFailed := errcode.IsFinal(err) || err != nil && !isOutOfTime
		r.reportTo.endReadBack(&readBackResult{from: from, to: r.Compared, truncations: r.Truncations, hasFailed: hasFailed}, isWhole)
		return struct{}{}
	})
}

// applyTo adds the result to the progress of a writer, unless the writer has had to compare by itself meanwhile.
func (found *readBackResult) applyTo(p *Progress) {
	if found == nil {
		return
	}
	if p.Compared == found.from && p.Truncations == found.truncations && found.to.Target <= p.Pushed.Target {
		p.Compared = found.to
	}
	p.Followed = p.Followed && !found.hasFailed
}

// beginReadBack returns the progress to compare from, if a read-back is due. endReadBack must follow then.
func (rp *report) beginReadBack() (_ Progress, isDue bool) {
	rp.mu.Lock()
	defer rp.mu.Unlock()
	p := rp.last
	rp.readBack.applyTo(&p)
	isEarlierCallAtWork := rp.isReadingBack || rp.underway != nil && rp.underway.asked
	hasUnread := p.Known && p.Compared != p.Pushed
	isLeftToRounds := !p.Followed || rp.isReadBackSlow
	if isEarlierCallAtWork || isLeftToRounds || !hasUnread {
		return Progress{}, false
	}
	rp.isReadingBack = true
	return p, true
}

// endReadBack keeps a result until the writer takes it.
func (rp *report) endReadBack(found *readBackResult, isWhole bool) {
	rp.mu.Lock()
	defer rp.mu.Unlock()
	rp.isReadingBack = false
	rp.isReadBackSlow = !isWhole
	if earlier := rp.readBack; earlier != nil && earlier.to == found.from && earlier.truncations == found.truncations {
		found.from = earlier.from
	}
	rp.readBack = found
}

// adoptReadBack gives the writer the result of the last read-back.
func (w *writer) adoptReadBack() {
	rp := &w.report
	rp.mu.Lock()
	defer rp.mu.Unlock()
	rp.readBack.applyTo(&w.Progress)
	rp.readBack.applyTo(&rp.last)
	rp.readBack = nil
}

func (rp *report) readsBackSlowly() bool {
	rp.mu.Lock()
	defer rp.mu.Unlock()
	return rp.isReadBackSlow
}
