package push

import (
	"context"

	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// opensMove reports whether the next stage of a push takes its topic from this cluster for good.
func (j *job) opensMove() bool { return stored.OfMove(j.Push) && j.stage() == pushplan.HandingOver }

// halts reports whether a final error leaves a push where it is. Its lock then keeps applications from a copy that cannot be completed.
func (j *job) halts() bool {
	return stored.OfMove(j.Push) && (j.stage().Writes() || j.stage() == pushplan.HandingOver) && !j.fillStep().MayShow()
}

func (j *job) isHalted() bool { return j.Error != "" && j.halts() }

func (r *tracker) halt(ctx context.Context, j *job, problem mirror.Problem) {
	r.show(j, problem)
	_ = r.amend(ctx, []*job{j}, func(_ *job, rec *meta.Push) { // after an error, the next round finds the same problem
		rec.Error, rec.ErrorText = problem.Code, problem.Text
	})
}
