package push

import (
	"context"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/local/logins"
	"github.com/hawserio/hawser/link/local/quarantine"
	"github.com/hawserio/hawser/link/pushing/writer"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/meta"
)

// fetchInto copies the ranges of the target's topic into a quarantine topic, byte for byte. It works for a round, and reports whether all is
// durable.
func (r *stager) fetchInto(ctx context.Context, j *job, name string, ranges []meta.OffsetRange) (done bool, _ error) {
	into, err := r.openCopy(ctx, j, name, ranges)
	if err != nil {
		return false, err
	}
	asked := writer.FetchAsked{Login: logins.Login{Name: j.Login}, Target: j.Target, Ranges: ranges}
	found, err := writer.FetchQuery.Await(ctx, r.leader, leaders.Whole(into), asked)
	return allFetched(into, found, err)
}

func (r *stager) openCopy(ctx context.Context, j *job, name string, ranges []meta.OffsetRange) (*meta.Topic, error) {
	starts := make([]kafka.Offset, len(ranges))
	for p, one := range ranges {
		starts[p] = one.From
	}
	return quarantine.Open(ctx, r.broker, name, j.topic, starts)
}

func allFetched(into *meta.Topic, found leaders.Parts[writer.Fetched], missing error) (done bool, _ error) {
	for p := range into.Partitions {
		if one, known := found[into.ID][p]; !known {
			return false, missing
		} else if one.Problem.Code != "" {
			return false, partitionError(p, one.Problem)
		}
	}
	return found.Every(into, func(f writer.Fetched) bool { return f.Done }), nil
}

// stageAll is fetchInto for the staging topics of failbacks, which share their round trips. It returns those that are done.
func (r *stager) stageAll(ctx context.Context, jobs []*job) []*job {
	topics, errs := make([]*meta.Topic, len(jobs)), make([]error, len(jobs))
	leaders.AtOnce(r.broker, len(jobs), writer.RolesAtOnce, func(i int) { topics[i], errs[i] = r.openStaging(ctx, jobs[i]) })
	asked, into := writer.StageAsked{Topics: map[kafka.TopicID]writer.FetchAsked{}, Time: r.copyTime(r.frozenAt)}, map[*job]*meta.Topic{}
	asked.Rate = r.fetchRate()
	var ranges []leaders.Range
	for i, j := range jobs {
		r.failed(ctx, j, errs[i])
		if errs[i] == nil {
			into[j], ranges = topics[i], append(ranges, leaders.Whole(topics[i])...)
			asked.Topics[topics[i].ID] = writer.FetchAsked{Login: logins.Login{Name: j.Login}, Target: j.Target, Ranges: j.Ranges, Replaces: j.Topic,
				Step: writer.StepOf(j.Push)}
		}
	}
	found, missing := writer.StageQuery.Await(ctx, r.leader, ranges, asked)
	return r.filter(ctx, jobs, func(j *job) (bool, error) {
		if into[j] == nil {
			return false, nil
		}
		done, err := allFetched(into[j], found, missing)
		r.busy = r.busy || err == nil
		return done, err
	})
}

func (r *stager) openStaging(ctx context.Context, j *job) (*meta.Topic, error) {
	into, err := r.openCopy(ctx, j, j.Staging, j.Ranges)
	if err != nil || r.broker.Cluster == nil {
		return into, err
	}
	if err := r.broker.Cluster.PlaceBeside(ctx, into.ID, j.Topic); err != nil {
		return nil, errcode.Local(err)
	}
	return into, nil
}
