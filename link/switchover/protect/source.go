package protect

import (
	"cmp"
	"context"
	"time"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/meta"
)

const (
	// askMax limits a small question, and adminMax an action that can read or change all ACLs or groups of the source.
	askMax   = 15 * time.Second
	adminMax = 2 * time.Minute
)

// admin is a connection that may change the source.
type admin = source.Target

// dial connects with credentials of a command, else with the stored ones for this, else with the link's. It accepts only the cluster with this ID,
// or any for "". The caller closes the connection.
func (r *Runner) dial(link *meta.Link, configs map[string]string, cluster string) (admin, error) {
	all, err := settings.ForLogin(link, "", credentials(link, configs))
	if err != nil {
		return nil, err
	}
	set, err := settings.Read(link.Name, all)
	if err != nil {
		return nil, err
	}
	set.Source.Logger, set.Source.ClusterID = r.Broker.Logger, cluster
	return r.Remote.DialTarget(set)
}

func credentials(link *meta.Link, configs map[string]string) map[string]string {
	if len(configs) > 0 {
		return configs
	}
	return settings.Admin(link)
}

// withAdmin calls do with a connection to the link's source.
func (r *Runner) withAdmin(ctx context.Context, configs map[string]string, do func(context.Context, admin) error) error {
	return r.withCluster(ctx, configs, "", do)
}

// withCluster is withAdmin for a cluster that is about to replace the source, unless its ID is empty.
func (r *Runner) withCluster(ctx context.Context, configs map[string]string, cluster string, do func(context.Context, admin) error) error {
	link := r.image().Links[r.ID]
	if link == nil {
		return errDeleted
	}
	a, err := r.dial(link, configs, cmp.Or(cluster, link.RemoteClusterID))
	if err != nil {
		return err
	}
	defer a.Close()
	ctx, cancel := context.WithTimeout(ctx, adminMax)
	defer cancel()
	return do(ctx, a)
}

// asAdmin gives an action such a connection.
func asAdmin(do func(*Runner, context.Context, Job, admin) error) func(*Runner, context.Context, Job) error {
	return func(r *Runner, ctx context.Context, job Job) error {
		return r.withCluster(ctx, job.Admin, job.Facts.Cluster, func(ctx context.Context, a admin) error { return do(r, ctx, job, a) })
	}
}

// probe returns why the source does not answer now. The state of the link would say so only after several checks.
func (r *Runner) probe(ctx context.Context, _ Job) error { return r.Probe(ctx) }

// Probe returns an error unless the other cluster of the link answers before ctx ends.
func (r *Runner) Probe(ctx context.Context) error {
	src, err := r.Remote.KnownSource()
	if err != nil {
		return err
	}
	for {
		_, err = src.Probe(ctx)
		if err == nil || errcode.Of(err) != string(mirror.Timeout) || !backoff.Sleep(ctx, restBusy) { // one request has less time than the action
			return err
		}
	}
}
