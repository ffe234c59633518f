package link

import (
	"cmp"
	"context"
	"math"
	"sync"

	"github.com/hawserio/hawser/link/state/moveplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/rest/api"
)

// targetCopies returns what describes a mirror topic on the target of its link. It asks the target's coordinator once at most.
func (ls *Links) targetCopies(img *meta.Image, link *meta.Link) func(stored.Mirror, MirrorInfo) *api.TargetCopy {
	r, target := ls.runner(link.ID), stored.TargetOf(img, link.ID)
	ask := sync.OnceValue(func() *moveplan.TargetState {
		return cmp.Or(r.targetState(context.Background()), &moveplan.TargetState{})
	})
	return func(m stored.Mirror, info MirrorInfo) *api.TargetCopy {
		isOnItsWay := target != nil && stored.Moves(img, m.Rec, target.ID) && !stored.OnTarget(img, m.Rec)
		if r == nil || !isOnItsWay {
			return nil
		}
		c, out := ask().Topics[m.Topic.Name], &api.TargetCopy{}
		if problem := cmp.Or(ask().Problem, c.Problem); problem.Code != "" {
			out.Problem = &api.CodedError{ErrorCode: problem.Code, ErrorMessage: problem.Text}
			return out // its last figures would look like present ones
		}
		rpo := highestRPO(info, m.Rec, ls.env.Now())
		out.CaughtUp = c.KeepsUp && rpo != nil
		if c.Lag != nil && MaxLag(info.Lags) != LagUnknown {
			lag := *c.Lag
			for _, l := range info.Lags {
				lag += min(l.Records, math.MaxInt64-lag)
			}
			out.Lag = &lag
		}
		if c.Behind != nil && rpo != nil {
			out.RPOMs = new((*c.Behind + *rpo).Milliseconds())
		}
		if c.Left != nil && rpo != nil { // it counts only the records that hawser has, which are not all during the first copy
			out.LeftMs = new(c.Left.Milliseconds())
		}
		return out
	}
}
