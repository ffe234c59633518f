package link

import (
	"cmp"
	"context"
	"math"
	"sync"
	"time"

	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/board"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/moveplan"
	"github.com/hawserio/hawser/link/state/promoteplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/state/topicplan"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/rest/api"
)

// mirrorFacts adds up the partitions of a mirror topic for package board.
func mirrorFacts(info MirrorInfo, rec *meta.Mirror, now time.Time) board.Mirror {
	m := board.Mirror{At: now, QuietFor: math.MaxInt64, RPO: highestRPO(info, rec, now)}
	for _, l := range info.Lags {
		if l.EndAsOf.Before(m.At) {
			m.At = l.EndAsOf
		}
		if l.GrewAfter.After(m.GrewAfter) {
			m.GrewAfter = l.GrewAfter
		}
		m.Late = m.Late.With(l.LateSince, l.LateAt, now)
		m.Overdue = m.Overdue || l.Records == LagUnknown
		m.Failing = m.Failing || l.Err != ""
		m.Lag += min(l.AtLeast, lagMost)
		m.Fetched += min(int64(l.LastSourceFetch), lagMost) + 1
		if l.SourceEnd != 0 { // otherwise, it has never got a record, however new it is
			m.QuietFor = min(m.QuietFor, max(l.EndAsOf.Sub(l.Written), 0)) // a broker that hangs sends no records either
		}
	}
	return m
}

// targetFigures returns what adds to a mirror topic the figures of its row in the status, if its link has a target. It asks the target's
// coordinator once at most.
func (ls *Links) targetFigures(img *meta.Image, link *meta.Link) func(stored.Mirror, *MirrorInfo) {
	r := ls.runner(link.ID)
	if r == nil || stored.TargetOf(img, link.ID) == nil {
		return func(stored.Mirror, *MirrorInfo) {}
	}
	ask := sync.OnceValue(func() *moveplan.TargetState {
		return cmp.Or(r.targetState(context.Background()), &moveplan.TargetState{})
	})
	acknowledged := settings.Acknowledged(link)
	accepts := func(code string) func(string) bool {
		return func(topic string) bool { return topicplan.Acknowledges(acknowledged, code, topic) }
	}
	losses := board.NewLosses(img, link.ID, accepts(promoteplan.RecordsStranded), accepts(promoteplan.RecordsMayBeMissing))
	return func(m stored.Mirror, info *MirrorInfo) {
		place := stored.PlaceOf(img, link.ID, m.Topic.Name)
		topic := board.Topic{Name: m.Topic.Name, Place: place, Stage: board.StageOf(place, m.State, stored.Target)}
		if place.Copy == stored.Source {
			topic.Stage = board.Returning
		}
		isOnItsWay := place.Copy == stored.Target && topic.Stage != board.Astray
		state := &moveplan.TargetState{}
		if isOnItsWay {
			state = ask()
		}
		now, health := ls.env.Now(), r.remote.Health()
		topic.Mirror, topic.Loss = mirrorFacts(*info, m.Rec, now), losses.Of(m, info.Stranded)
		sourceAnswers := health.State == mirror.LinkActive && health.Problem.Code == ""
		row := board.Figures(board.Facts{Now: now, Topics: []board.Topic{topic}, SourceAnswers: sourceAnswers, Target: state}).Topics[topic.Name]
		info.Missing = row.Missing
		if !isOnItsWay {
			return
		}
		info.OnTarget = &api.TargetCopy{CaughtUp: row.CaughtUp && row.Lag != nil, Lag: row.Lag, RPOMs: row.RPOMs, LeftMs: row.LeftMs}
		if problem := cmp.Or(state.Problem, state.Topics[topic.Name].Problem); problem.Code != "" {
			info.OnTarget.Problem = &api.CodedError{ErrorCode: problem.Code, ErrorMessage: problem.Text}
		}
	}
}
