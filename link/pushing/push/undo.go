package push

import (
	"context"
	"fmt"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/remote/undo"
	"github.com/hawserio/hawser/link/state/footprint"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// The source has a copy of what this cluster must undo there (rule F15). A failback also works without that copy, and the status then says so.

// undoEvery is how often the undo is updated while the copy reaches no point.
const undoEvery = 2 * pointEvery

// storeUndo updates the undo, also with the ACLs and quotas of the outage. at is the last point that the source has reached.
func (r *standby) storeUndo(ctx context.Context, target source.Target, at time.Time) {
	if r.pairLink() != nil {
		r.storePairUndo(ctx, at)
		return
	}
	r.storedAt = r.broker.Now()
	r.fences.StoreOutage(ctx, at, func() (map[string]any, error) {
		s := r.broker.Metadata.Image().Switchovers[r.id]
		found, err := r.wholeAccess().Compare(ctx, target, s != nil && s.Rebuilt, nil)
		if err != nil {
			return nil, fmt.Errorf("compare the ACLs and quotas: %w", err)
		}
		if found.NoACLs != "" {
			found.ACLs.Changes = nil
		}
		if found.NoQuotas != "" {
			found.Quotas = nil
		}
		return undo.AccessRecords(found.ACLs.Changes, found.Quotas), nil
	})
}

// Carried implements fence.Pushes.
func (r *standby) Carried(rec *meta.Push) map[string]string {
	j := r.jobOf(r.broker.Metadata.Image(), rec)
	if j.policy().Final {
		return r.configsAtRelease(j)
	}
	return j.live.carried
}

// Point implements fence.Pushes.
func (r *standby) Point() time.Time { return r.shown.At }

// dropUndo reports whether failbacks that have restored their source may end.
func (r *finisher) dropUndo(ctx context.Context, ending []*job) bool {
	ends, advice := r.fences.EndUndo(ctx, recordsOf(ending))
	if advice != "" {
		ending[0].live.notes = withNew(ending[0].live.notes, []string{advice})
	}
	return ends
}

// dropPurged deletes the fillers that canceled failbacks have written for deleted records (rule F12).
func (r *finisher) dropPurged(ctx context.Context, target source.Target, jobs []*job) error {
	jobs = where(jobs, func(j *job) bool { return footprint.MayEndWithFillers(j.Push) })
	if len(jobs) == 0 || stored.Released(r.broker.Metadata.Image(), r.id) {
		return nil
	}
	found, err := target.Describe(ctx, targetNames(jobs))
	if err != nil {
		return err
	}
	for _, j := range jobs {
		if found[j.Target.Name].ID != j.Target.ID {
			delete(found, j.Target.Name)
		}
	}
	limits, err := r.fillerLimits(ctx, where(jobs, func(j *job) bool { return j.NoLock }), found)
	if err != nil {
		return err
	}
	return leaders.Change(ctx, r.broker, func() error { return undo.DeleteFillers(ctx, target, found, limits) })
}

// fillerLimits returns the log starts of this cluster, where true fillers end. Without a lock, an application can write what looks like one.
func (r *finisher) fillerLimits(ctx context.Context, jobs []*job, found map[string]pushplan.Target) (map[kafka.TopicPartition]kafka.Offset, error) {
	var ranges []leaders.Range
	for _, j := range jobs {
		if j.topic != nil {
			ranges = append(ranges, leaders.Range{Topic: j.Topic, End: j.topic.Partitions})
		}
	}
	logs, err := leaders.AwaitStates(ctx, r.broker, ranges)
	limits := map[kafka.TopicPartition]kafka.Offset{}
	for _, j := range jobs {
		for p := range found[j.Target.Name].Partitions {
			limits[kafka.TopicPartition{Topic: j.Target.Name, Partition: p}] = logs[j.Topic][p].Start
		}
	}
	return limits, err
}
