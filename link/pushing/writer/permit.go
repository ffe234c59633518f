package writer

import (
	"errors"
	"sync/atomic"
	"time"

	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// The coordinator checks a push before it asks for a round. But a round can write much later, because an append has begun it, or because its broker
// is slow. So each write needs a permit from a recent call of the coordinator (rule F37).
//
// Most pushes can use a permit for 10 s. A failback can use it only until the call returns, because the coordinator then looks whether someone has
// released the source (rule F15). If its broker is too slow for that, the round waits for the next call, and writes during that one.

// permitTime is how long a permit lasts, unless the next call holds the push. A coordinator that works calls every few seconds.
const permitTime = 10 * time.Second

// permit is the last round that the coordinator has asked for.
type permit struct {
	asked    RoundAsked
	until    time.Time
	returned atomic.Bool            // the call has ended
	laterCut atomic.Pointer[Finals] // from CutQuery; nil for none
}

// These errors end a round, but are no problem of its partition.
var (
	errNoPermit  = errors.New("the coordinator has not asked for a round")
	errOldAnswer = errors.New("the round has waited too long since the last answer of the target")
	errWithdrawn = errors.New("the push has changed during the round")
)

// Follows reports whether a push may write between the calls of the coordinator. A failback may not. No filler may be under way when readers are
// let in. A move that an error has halted stays in its stage.
func Follows(rec *meta.Push) bool {
	return !rec.Failback && rec.Error == "" && stored.StageOf(rec) == pushplan.Copying && !stored.LockedOf(rec).Unread
}

// allow gives pushes a permit. nil takes it back.
func (l *Leader) allow(steps map[kafka.TopicID]Step, allowed *permit) {
	for topic, step := range steps {
		if rec, err := l.current(topic, step); err == nil {
			l.runOf(rec).permit.Store(allowed)
		}
	}
	l.permitsChange.send()
}

// writesAlike reports whether a round that has begun with one record of a push would write the same with another (rule F12).
func writesAlike(a, b *meta.Push) bool {
	return a == b || a.Error == b.Error && stored.FillStep(a) == stored.FillStep(b) && stored.FillsStart(a) == stored.FillsStart(b)
}

// checkPermit returns an error unless the coordinator allows the round to write now.
func (r *round) checkPermit() error {
	b := r.leader.Broker
	rec, err := r.current()
	if err != nil || !writesAlike(r.rec, rec) {
		return errWithdrawn
	}
	allowed := r.leader.runOf(rec).permit.Load()
	hasLeft := b.Partitions.Mirror(kafka.PartitionID{Topic: rec.Topic, Partition: r.partition}) == nil
	switch link := b.Metadata.Image().Links[rec.Link]; {
	case allowed == nil, hasLeft, link == nil:
		return errWithdrawn
	case b.Now().After(allowed.until):
		return errNoPermit
	case !allowed.returned.Load(), plant.On("write-between-checks"):
		return nil
	case link.PausedMs != 0, !Follows(rec):
		return errNoPermit
	}
	return nil
}

// awaitPermit waits for the coordinator's next call, if only that is missing. It gives up when the answer to the round's question gets old.
func (r *round) awaitPermit() {
	if r.byAppend || r.refused != nil {
		return
	}
	answered, _ := r.report.running().lane.Last()
	for {
		changed := r.leader.permitsChange.next()
		if !errors.Is(r.checkPermit(), errNoPermit) {
			return
		}
		select {
		case <-changed:
		case <-time.After(permitTime - time.Since(answered)):
			return
		case <-r.ctx.Done():
			return
		}
	}
}

// maySend is the last check before a wave leaves. After one refusal, it refuses all, or later batches could overtake those that were not sent.
func (r *round) maySend() error {
	if answered, throttle := r.report.running().lane.Last(); throttle.Until.Sub(answered) > permitTime {
		r.refused = errOldAnswer // someone else may have written during the throttle, so the next round asks again
	}
	if r.refused == nil {
		r.refused = r.checkPermit()
	}
	if r.refused == nil {
		r.refused = r.mayWrite()
	}
	return r.refused
}

// isCalledOff reports whether a round has failed only because it was not allowed to go on.
func (r *round) isCalledOff(err error) bool {
	if r.ctx.Err() != nil || errors.Is(err, errNoPermit) || errors.Is(err, errWithdrawn) || errors.Is(err, errOldAnswer) {
		return true
	}
	return kafka.CodeOf(err) == kafka.FencedStateEpoch && errors.Is(r.checkPermit(), errWithdrawn)
}
