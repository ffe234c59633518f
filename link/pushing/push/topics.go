package push

import (
	"cmp"
	"context"
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/configplan"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
)

// This file gives the target the topics and partitions of the pushes. Kafka needs about as long to create one topic as a hundred, so the pushes
// share their requests.

// createdAtOnce is how many topics are created after one check that this broker may still change the target.
const createdAtOnce = 100

// shapeAll creates the topics that are missing, and returns the jobs whose topics need no change.
func (r *shaper) shapeAll(ctx context.Context, target source.Target, jobs []*job, found map[string]pushplan.Target) []*job {
	missing, jobs := split(jobs, func(j *job) bool {
		t := found[j.Target.Name]
		return j.createsTopic() && !t.Exists && checkVisible(j, t) == nil
	})
	for some := range slices.Chunk(missing, createdAtOnce) {
		if err := r.create(ctx, target, some); err != nil { // the next step tries the others
			break
		}
	}
	isUsed := r.findUsed(ctx, target, jobs, found)
	return r.filter(ctx, jobs, func(j *job) (bool, error) {
		if err := isUsed[j]; err != nil {
			return false, err
		}
		return r.shape(ctx, target, j, found[j.Target.Name])
	})
}

// createsTopic reports whether the push is to create its topic, and has not stored its ID yet.
func (j *job) createsTopic() bool { return j.Target.Created && j.Target.ID.IsZero() }

func (j *job) partitionsThere() int32 { return max(j.topic.Partitions, j.Target.Partitions) }

// create gives each job its error, and returns that of the whole request.
func (r *shaper) create(ctx context.Context, target source.Target, jobs []*job) error {
	topics := map[string]configplan.NewTopic{}
	for _, j := range jobs {
		topics[j.Target.Name] = configplan.NewTopic{Partitions: j.partitionsThere(), Replicas: j.Target.Replicas, Configs: j.Target.Configs}
	}
	var refused map[string]error
	err := leaders.Change(ctx, r.broker, func() (err error) {
		refused, err = target.CreateTopics(ctx, topics)
		return err
	})
	for _, j := range jobs {
		r.failed(ctx, j, cmp.Or(err, refused[j.Target.Name]))
	}
	return err
}

// findUsed returns an error for each new topic that has records, or whose offsets cannot be read.
func (r *shaper) findUsed(ctx context.Context, target source.Target, jobs []*job, found map[string]pushplan.Target) map[*job]error {
	type place struct {
		*job
		partition int32
	}
	var all []place
	for _, j := range jobs {
		t := found[j.Target.Name]
		looksNew := j.createsTopic() && t.Exists && checkVisible(j, t) == nil
		if !looksNew || r.createsAgain(j) || checkNew(j, t) != nil {
			continue
		}
		for p := range t.Partitions {
			all = append(all, place{j, p})
		}
	}
	errs := make([]error, len(all))
	source.Waves{}.Run(ctx, len(all), func(i int, open source.Open) {
		name := all[i].Target.Name
		remote, err := open(target, kafka.TopicPartition{Topic: name, Partition: all[i].partition}, found[name].ID, true)
		var at pushplan.Bounds
		if err == nil {
			at, err = remote.Bounds()
		}
		if err == nil && at.End > 0 {
			err = errCreatedByOthers(name)
		}
		errs[i] = err
	})
	byJob := map[*job]error{}
	for i, at := range all {
		byJob[at.job] = cmp.Or(byJob[at.job], errs[i])
	}
	return byJob
}

// shape checks the target's topic, and adds partitions. It reports whether it had all.
func (r *shaper) shape(ctx context.Context, target source.Target, j *job, t pushplan.Target) (done bool, _ error) {
	partitions := j.partitionsThere()
	switch {
	case checkVisible(j, t) != nil:
		return false, checkVisible(j, t)
	case !t.Exists:
		return false, kafka.Errorf(kafka.UnknownTopicOrPartition, "topic '%s' does not exist on the other cluster", j.Target.Name)
	case !j.Target.ID.IsZero() && t.ID != j.Target.ID:
		return false, errcode.Differs("topic '%s' was deleted and created again on the other cluster", j.Target.Name)
	case r.createsAgain(j):
		if isUsable, err := r.replaceStray(ctx, target, j, t); !isUsable {
			return false, err
		}
	case j.createsTopic():
		if err := checkNew(j, t); err != nil {
			return false, err
		}
	}
	if t.Partitions < partitions {
		return false, leaders.Change(ctx, r.broker, func() error { return target.Widen(ctx, j.Target.Name, partitions) })
	}
	return true, nil
}

// checkVisible returns an error if the target hides a topic or its configs, which must not be taken for a deletion.
func checkVisible(j *job, t pushplan.Target) error {
	if t.Configs != nil || !slices.Contains(t.Denied, string(source.DescribeConfigs)) {
		return t.Unread
	}
	return kafka.Errorf(kafka.TopicAuthorizationFailed, "the principal may not describe topic '%s' and its configs on the other cluster. Grant that, "+
		"or use other credentials", j.Target.Name)
}

// checkNew returns an error if the definition of a topic shows that a client has created it, and not the push.
func checkNew(j *job, t pushplan.Target) error {
	foreign := j.Target.Replicas > 0 && t.Replicas != j.Target.Replicas
	for name, value := range j.Target.Configs {
		foreign = foreign || !configplan.SameValue(t.Set[name], value)
	}
	if stored.OfMove(j.Push) && j.hasOwnDefinition(t) {
		return errcode.Invalid(ownerHasChanged)
	}
	if foreign {
		return errCreatedByOthers(j.Target.Name)
	}
	return nil
}

// errCreatedByOthers ends a push, because the records of such a topic would be deleted as fillers.
func errCreatedByOthers(topic string) error {
	return errcode.Differs("someone else has created topic '%s' on the other cluster meanwhile. Stop its clients, or turn off "+
		"auto.create.topics.enable there", topic)
}
