package protect

import (
	"context"

	"github.com/hawserio/hawser/link/clients"
	"github.com/hawserio/hawser/link/recovery/rewind"
	"github.com/hawserio/hawser/link/state/stored"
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

func (r *Runner) askSinks(ctx context.Context, job Job) (err error) {
	if !stored.IsPair(job.State.Link) {
		job.Facts.Sinks, err = clients.PendingSinks(ctx, r.Broker, job.Topics)
		return err
	}
	shares, err := rewind.SinksOfSource(ctx, r.Broker, r.ID)
	if err == nil {
		job.Facts.Sinks, err = clients.PendingOf(ctx, r.Broker, shares, job.Topics)
	}
	return err
}

func (r *Runner) releaseMembers(ctx context.Context, _ Job) error {
	r.Census.Release(ctx)
	return ctx.Err()
}

func (r *Runner) askConnectors(ctx context.Context, job Job) (err error) {
	ctx, cancel := context.WithTimeout(ctx, aheadMax)
	defer cancel()
	job.Facts.Connectors, err = clients.Connectors(ctx, r.Broker, job.mirrors())
	return err
}
