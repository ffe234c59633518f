package push

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/local/logins"
	"github.com/hawserio/hawser/link/pushing/writer"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// A switch must know what the standby of a pair has. The stored progress is some seconds old, and a restart forgets the rest, so this file asks the
// standby itself. Any broker can do that.

// EndsOnTarget returns the log ends of the copies of some topics, by partition. It lacks the topics that have no copy yet.
func (r *Runner) EndsOnTarget(ctx context.Context, mirrors []stored.Mirror) (map[kafka.TopicID][]kafka.Offset, error) {
	if problem, blocked := r.link.Blocked(); blocked {
		return nil, errors.New(problem.Text)
	}
	if err := r.LookInTime(ctx); err != nil {
		return nil, err
	}
	target, err := r.leader.Connect(logins.Login{})
	if err != nil {
		return nil, err
	}
	type part struct {
		*job
		index int32
	}
	var parts []part
	ends := map[kafka.TopicID][]kafka.Offset{}
	hasCopy := func(p *meta.Push) bool {
		return mayHaveWritten(p) || stored.Running(p) && stored.ContinuesStandby(p) && !stored.StageOf(p).HoldsCommits()
	}
	for _, j := range r.pushesOf(mirrors, hasCopy) {
		ends[j.Topic] = make([]kafka.Offset, j.topic.Partitions)
		for p := range j.topic.Partitions {
			parts = append(parts, part{j, p})
		}
	}
	errs := make([]error, len(parts))
	source.Waves{}.Run(ctx, len(parts), func(i int, open source.Open) {
		one := parts[i]
		remote, err := open(target, kafka.TopicPartition{Topic: one.Target.Name, Partition: one.index}, one.Target.ID, true)
		if err == nil {
			bounds, failed := remote.Bounds()
			ends[one.Topic][one.index], err = bounds.End, failed
		}
		isNew := kafka.CodeOf(err) == kafka.UnknownTopicOrPartition && stored.PartOf(one.Push, one.index).Target == 0
		if err != nil && !isNew {
			errs[i] = fmt.Errorf("read the end of partition %d of topic '%s' on the target: %w", one.index, one.Target.Name, err)
		}
	})
	return ends, cmp.Or(errs...)
}

// AwaitLastWrites returns nil if no writer of some topics can send anything until the last cut of a failover has stopped its topic (rule B1).
func (r *Runner) AwaitLastWrites(ctx context.Context, mirrors []stored.Mirror) error {
	jobs := r.pushesOf(mirrors, mayHaveWritten)
	_, ranges := steps(jobs)
	found, err := writer.RestsQuery.Await(ctx, r.leader, ranges, leaders.None{})
	for _, j := range jobs {
		if err == nil && !found.Every(j.topic, func(rests bool) bool { return rests }) {
			err = fmt.Errorf("hawser is still writing to topic '%s' on the target", j.Target.Name)
		}
	}
	return err
}

func mayHaveWritten(p *meta.Push) bool { return stored.StageOf(p).Writes() }

// pushesOf returns the pushes of some topics that pass a test, which can get nil. The jobs have only their stored state.
func (r *Runner) pushesOf(mirrors []stored.Mirror, test func(*meta.Push) bool) (jobs []*job) {
	img := r.broker.Metadata.Image()
	for _, m := range mirrors {
		if rec := img.Pushes[meta.PushID(r.id, m.Topic.ID)]; test(rec) {
			jobs = append(jobs, &job{Push: rec, topic: m.Topic})
		}
	}
	return jobs
}
