package push

import (
	"context"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/pushing/fence"
	"github.com/hawserio/hawser/link/pushing/writer"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// Between two rounds, a step syncs groups and ACLs, with many requests in a row. If one broker of the target needs 2 s for each, that takes a minute,
// and the partitions of all other brokers would stop. So when a step is late for its round, another goroutine repeats the last one until the step
// is back. These extra rounds only copy records: no stage decides anything by their results.
//
// A failback gets none, because it must not write between the runner's checks (rule F15). Nor does a push that a whole step has left out.

const (
	// lateAfter is how long pushes wait for the round of a step while their partitions follow their topics. One with a backlog waits writer.RoundTime.
	lateAfter = 2 * restFollowed
	// pauseMax and silenceMax end the extra rounds if this broker was suspended, or the target has stopped answering. Their permits then end before
	// hawser counts as having been away (rule F26). A partition without new records asks the target only every 30 s.
	pauseMax, silenceMax = fence.AwayAfter / 3, fence.AwayAfter * 2 / 3
)

// lastRound is what an extra round needs to know of the last one. It is zero for a push that gets none.
type lastRound struct {
	asked *writer.RoundAsked
	fill  pushplan.FillStep
	// decides says that the step may end a part of the first copy because of that round. No filler may be sent after it (rule F12).
	decides bool
	at      time.Time // of any round, by the wall clock, because the monotonic one stops with a suspended machine
	nextDue time.Time // a step that begins after this time must give the push a round
}

// allowExtraRounds is called after the round of a step.
func (r *tracker) allowExtraRounds(jobs, caughtUp []*job, asked *writer.RoundAsked) {
	now := r.broker.Now()
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, j := range jobs {
		last := lastRound{asked: asked, fill: j.fillStep(), at: now.Round(0), nextDue: now}
		if last.fill.Open() {
			last.decides = last.fill != pushplan.Filling || j.atLimit()
		}
		if j.live.notBefore.After(now) {
			last.nextDue = j.live.notBefore
		}
		j.live.lastRound = last
	}
	for _, j := range caughtUp {
		j.live.lastRound.decides = j.live.lastRound.decides || j.live.first.mirrored
	}
}

// awaitTurn waits until no extra round is under way, and keeps further ones from beginning until endTurn. It fails if ctx ends.
func (r *tracker) awaitTurn(ctx context.Context) error {
	select {
	case r.turn <- struct{}{}:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// endTurn lets an extra round begin after some time, unless a step comes first.
func (r *tracker) endTurn(after time.Duration) {
	if r.hasNewCut.Load() {
		after = min(after, restIdle)
	}
	r.late.Reset(after)
	<-r.turn
}

// extraRounds runs until ctx ends.
func (r *Runner) extraRounds(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-r.late.C:
		}
		select {
		case r.turn <- struct{}{}:
			r.extraRound(ctx)
		default: // the step has its round now
		}
	}
}

// extraRound needs the turn, and ends it.
func (r *Runner) extraRound(ctx context.Context) {
	now := r.broker.Now()
	jobs, asked := r.awaitingRound(now)
	if len(jobs) == 0 {
		<-r.turn
		return
	}
	byTopic, ranges := steps(jobs)
	asked.Steps = byTopic
	asked.Final = r.finals(jobs)
	bounded, cancel := context.WithTimeout(ctx, pauseMax)
	defer cancel()
	found, _ := writer.RoundQuery.Ask(bounded, r.leader, ranges, asked) // the next round of a step finds the same error
	rest := restFollowed
	r.mu.Lock()
	for _, j := range jobs {
		for p, one := range found[j.Topic] {
			if one.Problem.Code == "" && advances(one, j.live.shown.parts[p]) {
				rest = 0
			}
		}
		j.live.lastRound.at = now.Round(0)
		j.showProgress(found[j.Topic], r.broker.Now())
	}
	r.mu.Unlock()
	r.endTurn(max(rest, restIdle-r.broker.Now().Sub(now)))
}

// awaitingRound returns the pushes that may have an extra round, and its request without their steps.
func (r *Runner) awaitingRound(now time.Time) (jobs []*job, asked writer.RoundAsked) {
	img := r.broker.Metadata.Image()
	if link := img.Links[r.id]; link == nil || link.PausedMs != 0 {
		return nil, asked
	}
	asked = writer.RoundAsked{Extra: true, CatchUp: map[kafka.TopicID]bool{}, Unfinished: map[kafka.TopicID]map[int32]kafka.Offset{}}
	var answeredMs int64
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, rec := range img.Pushes {
		l, topic := r.lives[rec.Run], stored.PushedTopic(img, rec)
		if l == nil || topic == nil || !l.lastRound.mayRepeat(rec, now, r.endedStepBegan) {
			continue
		}
		jobs = append(jobs, &job{Push: rec, topic: topic, live: l})
		last := l.lastRound.asked
		asked.OldAfter = last.OldAfter
		asked.CatchUp[rec.Topic] = last.CatchUp[rec.Topic]
		asked.Unfinished[rec.Topic] = last.Unfinished[rec.Topic]
		for _, p := range l.shown.parts {
			answeredMs = max(answeredMs, p.Contact.AnsweredMs)
		}
	}
	if now.Sub(time.UnixMilli(answeredMs)) >= silenceMax {
		return nil, asked
	}
	return jobs, asked
}

// mayRepeat reports whether a push may have an extra round. endedStepBegan is the start of the last step that has ended.
func (last lastRound) mayRepeat(rec *meta.Push, now, endedStepBegan time.Time) bool {
	if last.asked == nil || rec.Failback {
		return false
	}
	isUnchanged := stored.StageOf(rec) == pushplan.Copying && rec.Error == "" && stored.FillStep(rec) == last.fill
	wasLeftOut := endedStepBegan.After(last.nextDue)
	wasSuspended := now.Sub(last.at) >= pauseMax
	mayWrite := !last.decides || writer.Follows(rec)
	return isUnchanged && mayWrite && !wasLeftOut && !wasSuspended
}
