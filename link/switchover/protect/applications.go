package protect

import (
	"context"

	"github.com/hawserio/hawser/link/state/switching"
)

func (r *Runner) addApplications(o *switching.Observed) {
	o.LastGroups = r.Census.LastOnSource()
	if facts, known := r.Census.Facts(); known {
		o.Census = &facts
	}
}

func (r *Runner) askApplications(ctx context.Context, job Job) error {
	job.Facts.Running = r.Census.Count(ctx)
	return nil
}

func (r *Runner) releaseMembers(ctx context.Context, _ Job) error {
	r.Census.Release(ctx)
	return ctx.Err()
}
