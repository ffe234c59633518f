package push

import (
	"context"

	"github.com/hawserio/hawser/link/pushing/carry"
	"github.com/hawserio/hawser/link/remote/source"
)

// hide gives the source the DENYs of the topics that it has lost, before their records (rule L3). It reports whether all brokers have them.
func (r *locker) hide(ctx context.Context, target source.Target, jobs []*job) (done bool, _ error) {
	jobs = where(jobs, func(j *job) bool { return j.policy().Rebuilds && j.method().FillsAnother(false) })
	var names []string
	for _, j := range jobs {
		names = append(names, j.Target.Name)
	}
	if len(names) == 0 || len(r.access.Hiding(names)) == 0 {
		return true, nil
	}
	there, err := target.Describe(ctx, names)
	if err != nil {
		return false, err
	}
	img := r.broker.Metadata.Image()
	var lost []string
	for _, j := range jobs {
		if m := img.Mirrors[j.Topic]; m != nil && j.method().FillsAnother(there[j.Target.Name].ID == m.SourceTopicID) {
			lost = append(lost, j.Target.Name)
		}
	}
	return r.wholeAccess().Hide(ctx, target, lost, jobs[0].Principal)
}

// wholeAccess returns what compares the ACLs and quotas of a whole link.
func (r *tracker) wholeAccess() carry.Access {
	access := r.access
	access.Principal = r.Principal
	return access
}
