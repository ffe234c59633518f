package push

import (
	"fmt"
	"time"

	"github.com/hawserio/hawser/link/pushing/writer"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/meta"
)

// The stages take turns. So a push that is on its way waits for each round of a long copy, and these must be short then.

// precedence is how long a push that has just moved comes before others. It ends, because such a push may wait for long.
const precedence = 2 * time.Second

// shortRound is the time for a round of a long copy meanwhile.
const shortRound = 150 * time.Millisecond

func (r *tracker) noteMove(rec *meta.Push) {
	r.movedAt = r.broker.Now()
	if stage := pushplan.Stage(rec.Stage); rec.Failback && (stage == pushplan.Draining || stage == pushplan.HandingOver || stage == pushplan.Opening) {
		r.frozenAt = r.movedAt
	}
}

// noteCommand notices that a command has begun a push, or lets it finish.
func (r *tracker) noteCommand(j *job) {
	if !j.live.seen || j.Finish && !j.live.finishes {
		r.movedAt = r.broker.Now()
	}
	j.live.seen, j.live.finishes = true, j.Finish
}

// copyTime returns the time for a round that must yield to what has moved at a time.
func (r *tracker) copyTime(moved time.Time) time.Duration {
	if r.broker.Now().Sub(moved) < precedence {
		return shortRound
	}
	return writer.RoundTime
}

// fetchRate returns the bytes per second at which failbacks read their records back. It is no limit while producers wait for a read-only topic.
func (r *tracker) fetchRate() int64 {
	if len(r.jobs(pushplan.Draining))+len(r.jobs(pushplan.HandingOver))+len(r.jobs(pushplan.Opening)) > 0 {
		return 0
	}
	return r.link.Settings().Fetch.RateMax
}

// postponed reports whether a push must wait for read-only topics, because its stage does not work in short rounds.
func (r *tracker) postponed(j *job) bool {
	return (j.stage() == pushplan.Checking || j.stage() == pushplan.Saving) && r.broker.Now().Sub(r.frozenAt) < precedence
}

// measurePace adds a round without errors to the pace of a push, and returns its problem if it loses ground. current is the result of its test.
func (r *copier) measurePace(j *job, began time.Time, current bool) mirror.Problem {
	now := r.broker.Now()
	s := pushplan.Sample{At: now, Took: now.Sub(began), Current: current}
	for _, p := range j.live.parts {
		if !p.Known { // it has not had its turn
			return mirror.Problem{}
		}
		s.Compared, s.Pushed = s.Compared+int64(p.Compared.Local), s.Pushed+int64(p.Pushed.Local)
		s.Took = max(s.Took, p.LastTook) // a slow round spans several calls
		s.Bytes += pushedBytes(p)
		s.Stable += int64(max(p.Due(), p.Pushed.Local)) // a quiet partition can end below its pushed gap
	}
	r.mu.Lock()
	if j.waits() { // that says nothing about its rate
		j.live.pace = pushplan.Pace{}
	}
	j.live.pace.Add(s)
	f := j.live.pace.Forecast()
	r.mu.Unlock()
	if !f.LosesGround || j.stage() != pushplan.Copying {
		return mirror.Problem{}
	}
	remedy := "Stop or slow down its producers"
	if f.Drain != pushplan.TimeUnknown {
		remedy += fmt.Sprintf(": without them, the rest takes about %v", f.Drain.Round(time.Second))
	}
	if text := throttleText(j.live.parts, j.Failback); text != "" {
		remedy = text
	} else if j.method().KeepsOffsets() {
		remedy += ". " + r.markerRemedy(j)
	}
	return mirror.Problem{Code: string(mirror.LagNotZero), Text: fmt.Sprintf("the copy loses ground. The topic gets %.1f offsets per second, and "+
		"%.1f are copied. It stays writable. %s", f.Written, f.Copied, remedy)}
}

// pushedBytes takes all offsets of a partition for equally large.
func pushedBytes(p writer.Progress) int64 {
	if p.Pushed.Local >= p.End {
		return p.Bytes
	}
	return int64(float64(p.Bytes) * float64(max(p.Pushed.Local-p.Start, 0)) / float64(max(p.End-p.Start, 1)))
}

// progress returns Info.Progress.
func (l *live) progress() *pushplan.CopyProgress {
	if len(l.parts) == 0 {
		return nil
	}
	sum := pushplan.CopyProgress{}
	for _, p := range l.parts {
		p.Pushed.Local = max(p.Pushed.Local, p.Landed)
		sum.Bytes, sum.Copied = sum.Bytes+p.Bytes, sum.Copied+pushedBytes(p)
	}
	if f := l.pace.Forecast(); l.problem.Code == "" || f.LosesGround {
		sum.Rate = f.ByteRate
	}
	return &sum
}

// markerRemedy says what helps a copy at the same offsets that is too slow.
func (r *copier) markerRemedy(j *job) string {
	const limit = "At the same offsets, each transaction costs two round trips"
	if !r.link.HasAgent() {
		return limit + ", so it also helps to commit less often"
	}
	for p := range j.topic.Partitions {
		if why := j.live.parts[p].AgentError; why != "" {
			return limit + ", because the agent of the link fails: " + why
		}
	}
	return "The agent of the link writes its transactions. It also helps to commit less often"
}
