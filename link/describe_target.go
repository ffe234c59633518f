package link

import (
	"cmp"
	"context"
	"math"
	"sync"
	"time"

	"github.com/hawserio/hawser/link/state/board"
	"github.com/hawserio/hawser/link/state/moveplan"
	"github.com/hawserio/hawser/link/state/stored"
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
		m.Late = m.Late.With(l.GrewAfter, l.Written, now)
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

// targetCopies returns what describes a mirror topic on the target of its link, with the figures of its row in the status. It asks the target's
// coordinator once at most.
func (ls *Links) targetCopies(img *meta.Image, link *meta.Link) func(stored.Mirror, MirrorInfo) *api.TargetCopy {
	r, target := ls.runner(link.ID), stored.TargetOf(img, link.ID)
	ask := sync.OnceValue(func() *moveplan.TargetState {
		return cmp.Or(r.targetState(context.Background()), &moveplan.TargetState{})
	})
	return func(m stored.Mirror, info MirrorInfo) *api.TargetCopy {
		place := stored.PlaceOf(img, link.ID, m.Topic.Name)
		stage := board.StageOf(place, m.State, stored.Target)
		isOnItsWay := target != nil && place.Copy == stored.Target && stage != board.Astray
		if r == nil || !isOnItsWay {
			return nil
		}
		state := ask()
		now := ls.env.Now()
		topic := board.Topic{Name: m.Topic.Name, Place: place, Stage: stage, Mirror: mirrorFacts(info, m.Rec, now)}
		row := board.Figures(board.Facts{Now: now, Topics: []board.Topic{topic}, Target: state}).Topics[topic.Name]
		out := &api.TargetCopy{CaughtUp: row.CaughtUp && row.Lag != nil, Lag: row.Lag, RPOMs: row.RPOMs, LeftMs: row.LeftMs}
		if problem := cmp.Or(state.Problem, state.Topics[topic.Name].Problem); problem.Code != "" {
			out.Problem = &api.CodedError{ErrorCode: problem.Code, ErrorMessage: problem.Text}
		}
		return out
	}
}
