package push

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/pushing/carry"
	"github.com/hawserio/hawser/link/pushing/writer"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/configplan"
	"github.com/hawserio/hawser/link/state/footprint"
	"github.com/hawserio/hawser/link/state/obstacle"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// Kafka cannot undo a deletion or an append. So the target is asked first whether it would accept all that follows (rule F8).

// designTopics chooses the replicas and configs of the topics that the target lacks. They are those of the original, as far as it accepts them.
func (e *execution) designTopics(ctx context.Context, target source.Target, list []candidate) error {
	var pushed []*meta.Topic
	for _, c := range list {
		if !c.rec.Failback && c.shape() == nil {
			pushed = append(pushed, c.topic)
		}
	}
	return designLike(ctx, target, list, e.link.Originals(ctx, pushed))
}

// designLike gets the originals of the topics that have no stored shape.
func designLike(ctx context.Context, target source.Target, list []candidate, originals map[kafka.TopicID]pushplan.Target) error {
	wanted := map[string]configplan.NewTopic{}
	safe, err := safeReplicas(ctx, target, list)
	if err != nil {
		return err
	}
	for _, c := range list {
		original := originals[c.topic.ID]
		if was := c.shape(); was != nil {
			original = pushplan.Target{Exists: true, Replicas: was.Replicas, Set: was.Set}
		}
		if t := c.design(original, safe); t.Partitions > 0 {
			wanted[c.rec.Target.Name] = t
		}
	}
	trials, err := newTopicTrials(ctx, target, wanted)
	if err != nil {
		return err
	}
	for _, c := range list {
		name := c.rec.Target.Name
		t, is := wanted[name]
		if !is {
			continue
		}
		if trials.doubts(name, t) {
			t = c.fit(t, c.rec.Target.Replicas > 0, trials.of(name))
		}
		c.rec.Target.Replicas, c.rec.Target.Configs = t.Replicas, t.Configs
	}
	return trials.lost
}

// topicTrials asks a target about the topics that it is to create.
type topicTrials struct {
	ask     func(map[string]configplan.NewTopic) (map[string]error, error)
	failed  map[string]error // as they were wanted
	answers map[string]error // many topics ask the same
	lost    error            // of a request
}

func newTopicTrials(ctx context.Context, target source.Target, wanted map[string]configplan.NewTopic) (_ *topicTrials, err error) {
	t := &topicTrials{answers: map[string]error{}}
	t.ask = func(topics map[string]configplan.NewTopic) (map[string]error, error) {
		return target.TryTopics(ctx, topics)
	}
	t.failed, err = t.ask(wanted)
	return t, err
}

func (t *topicTrials) doubts(name string, topic configplan.NewTopic) bool {
	return t.failed[name] != nil || topic.MayRefuseWrites()
}

// of returns the trial that configplan.Fit needs for one topic.
func (t *topicTrials) of(name string) func(configplan.NewTopic) error {
	return func(topic configplan.NewTopic) error {
		key := fmt.Sprint(kafka.CodeOf(t.failed[name]), topic)
		if kafka.CodeOf(t.failed[name]) == kafka.PolicyViolation { // a policy can look at the name
			key += name
		}
		if _, known := t.answers[key]; !known {
			one, lost := t.ask(map[string]configplan.NewTopic{name: topic})
			t.answers[key], t.lost = one[name], cmp.Or(t.lost, lost)
		}
		return t.answers[key]
	}
}

// shape returns what the link has kept of a topic that a failback creates because the source has lost it, or of the topic of a move. It can be nil.
func (c candidate) shape() *meta.Shape {
	if m := c.img.Mirrors[c.topic.ID]; m != nil && (c.rec.Failback && !c.target.Exists || stored.OfMove(c.rec)) {
		return m.Shape
	}
	return nil
}

// lostReplicas reports whether the failback of a whole link creates a topic that the source has lost, and that does not say how many replicas it had.
func (c candidate) lostReplicas() bool {
	return stored.PolicyOf(c.rec).Rebuilds && !c.target.Exists && c.rec.Target.Configs == nil && c.shape() == nil &&
		c.topic.ReplicationFactor < 2 && len(stored.Ancestors(c.img, c.topic)) > 0
}

// safeReplicas returns how many replicas such topics get, or 0 for the default.
func safeReplicas(ctx context.Context, target source.Target, list []candidate) (int16, error) {
	i := slices.IndexFunc(list, candidate.lostReplicas)
	if i < 0 {
		return 0, nil
	}
	configs, _ := configplan.CopyOf(nil, list[i].topic.Configs)
	fitted, _, err := source.FitTopic(ctx, target, list[i].rec.Target.Name, configplan.NewTopic{Partitions: 1, Replicas: source.SafeReplicas, Configs: configs})
	if err != nil || fitted.Replicas < 2 { // the topic's own trial names a refusal
		return 0, ctx.Err()
	}
	return fitted.Replicas, nil
}

// design returns the topic to create, or none. It names what the target will not have of the original.
func (c candidate) design(original pushplan.Target, safe int16) (t configplan.NewTopic) {
	if c.rec.Failback && (c.target.Exists || c.rec.Target.Configs != nil) {
		return t
	}
	if old := recreationOf(c.img, c.rec); old != nil {
		return configplan.NewTopic{Partitions: c.topic.Partitions, Replicas: old.Replicas, Configs: old.Configs}
	}
	warn := func(format string, args ...any) {
		c.out.warn(fmt.Sprintf(format, args...))
	}
	configs, left := configplan.CopyOf(original.Set, c.topic.Configs)
	if stored.OfMove(c.rec) { // an existing topic keeps its configs, or gets them during the copy
		configs, left, c.replicas = maps.Clone(c.carried), c.original.Left, original.Replicas
	}
	if c.rec.Failback && c.shape() != nil { // it returns to its own cluster. The trial names what that refuses by now
		left = slices.DeleteFunc(left, func(name string) bool {
			value, own := original.Set[name]
			if own {
				configs[name] = value
			}
			return own
		})
	}
	replicas := cmp.Or(original.Replicas, c.topic.ReplicationFactor)
	if safe > 0 && c.lostReplicas() {
		replicas = safe
		warn("The replication factor of this topic and the configs that were not synced are lost. It gets %d replicas. Check its configs on the source, "+
			"above all min.insync.replicas.", safe)
	} else if !original.Exists && len(stored.Ancestors(c.img, c.topic)) > 0 {
		warn("The original of this topic cannot be read, so its replication factor and the configs that were not synced are unknown. Check them " +
			"on the other cluster, above all min.insync.replicas.")
	}
	if len(left) > 0 {
		warn("These configs depend on the cluster, and are left out: %s.", strings.Join(left, ", "))
	}
	if !c.target.Exists {
		return configplan.NewTopic{Partitions: c.topic.Partitions, Replicas: cmp.Or(c.rec.Target.Replicas, configplan.ReplicasFor(replicas)), Configs: configs}
	}
	maps.DeleteFunc(configs, func(name, value string) bool {
		return c.carried[name] != "" || configplan.SameValue(c.target.Configs[name], value)
	})
	if len(configs) > 0 {
		warn("The topic exists on the other cluster, and does not get%s.", listed(" ", configs))
	}
	if c.target.Replicas < replicas {
		warn("The topic has %d replicas on the other cluster, but its original has %d.", c.target.Replicas, replicas)
	}
	return t
}

func (c candidate) fit(want configplan.NewTopic, askedReplicas bool, try func(configplan.NewTopic) error) configplan.NewTopic {
	got, left, err := configplan.Fit(want, askedReplicas, try)
	switch {
	case kafka.CodeOf(err) == kafka.TopicAuthorizationFailed:
		c.out.lacks("CREATE", "TOPIC", c.rec.Target.Name)
	case err != nil && stored.OfMove(c.rec):
		c.out.refuse(c.refusedOnTarget(*kafka.MessageOf(err)))
	case err != nil:
		c.out.refuse(changeRefused(c.rec, *kafka.MessageOf(err)))
	case len(left) > 0:
		c.out.warn("The topic gets less than its original, because the other cluster cannot give it " + strings.Join(left, ", ") + ".")
	}
	return got
}

func changeRefused(rec *meta.Push, why string) obstacle.Obstacle {
	if stored.OfMove(rec) { // it tries again by itself
		return obstacle.New(obstacle.ChangeRefused, "Its records cannot be copied: %s. Allow that on the target.", strings.TrimSuffix(why, "."))
	}
	return obstacle.New(obstacle.ChangeRefused, "Topic '%s' cannot be copied, and keeps its records on both clusters: %s. Allow that on the other cluster, and run the "+
		"command again.", rec.Target.Name, strings.TrimSuffix(why, "."))
}

// trial is a push whose changes are tried on the target.
type trial struct {
	*job
	there   pushplan.Target
	markers bool
}

func (t trial) deletes() bool { return t.method() == pushplan.Recreate && t.there.Exists }

// deletesTopics asks for the deletion of an ID that no topic has. Kafka cannot validate a deletion, but checks its config before it looks for the
// topic. The config itself is that of the controller, which clients cannot read.
func deletesTopics(ctx context.Context, target source.Target) (bool, error) {
	err := target.DeleteTopic(ctx, "hawser.probe.none", kafka.TopicID([]byte("hawser.probe.non")))
	if code := kafka.CodeOf(err); code == kafka.TopicDeletionDisabled || code == kafka.TopicAuthorizationFailed {
		return code != kafka.TopicDeletionDisabled, nil
	}
	return true, err
}

// tryAll refuses the pushes that lack a permission, or of which the target would refuse a step.
func (v review) tryAll(ctx context.Context, img *meta.Image, target source.Target, list []candidate) error {
	for _, c := range list {
		if len(c.out.Missing) > 0 {
			c.out.refuse(lacking(c.rec.Principal, c.out.Missing))
		}
	}
	list = slices.DeleteFunc(accepted(list), func(c candidate) bool {
		closed := footprint.Excludes(footprint.FenceOf(img, c.rec), c.rec.Principal) // the principal gets its permissions in the stage LOCKING
		return !c.plan.Method.Writes() || closed
	})
	if len(list) == 0 {
		return nil
	}
	trials := make([]trial, len(list))
	for i, c := range list {
		trials[i] = trial{c.planned(), c.target, c.plan.Markers > 0 || stored.OfMove(c.rec) && c.plan.Method.KeepsOffsets()}
	}
	refusals, err := tryPushes(ctx, list[0].img, target, v.include, trials)
	for i, why := range refusals {
		if why != "" {
			list[i].out.refuse(changeRefused(list[i].rec, why))
		}
	}
	moving := slices.DeleteFunc(accepted(list), func(c candidate) bool { return !stored.OfMove(c.rec) })
	if err != nil || len(moving) == 0 {
		return err
	}
	return v.tryMoves(ctx, target, moving)
}

// tryPushes returns for each push what the target would refuse, or "".
func tryPushes(ctx context.Context, img *meta.Image, target source.Target, include []string, list []trial) (refusals []string, err error) {
	during, after, topics := map[string]map[string]*string{}, map[string]map[string]*string{}, map[string]configplan.NewTopic{}
	writes := map[bool]string{}
	// Kafka does not look at the rest of a request for a topic that exists. The same prefix has the same ACLs and policies.
	beside := func(t trial) string { return t.Target.Name + "0" }
	deletes := true
	if slices.ContainsFunc(list, trial.deletes) {
		if deletes, err = deletesTopics(ctx, target); err != nil {
			return nil, err
		}
	}
	for _, t := range list {
		markers := t.markers || t.method() == pushplan.Recreate
		if _, asked := writes[markers]; !asked {
			if writes[markers], err = target.TryWrites(ctx, markers); err != nil {
				return nil, err
			}
		}
		refusals = append(refusals, writes[markers])
		if !t.there.Exists || stored.OfMove(t.Push) {
			continue
		}
		for name, value := range t.copyConfigs(t.there) {
			if name != pushplan.SegmentMs { // see fitHolding
				during[t.Target.Name] = with(during[t.Target.Name], name, &value)
			}
		}
		carried, _ := carry.Configs(img, t.Push, t.topic, t.there.Configs, include)
		for name, value := range carried {
			after[t.Target.Name] = with(after[t.Target.Name], name, &value)
		}
		if t.method() == pushplan.Recreate {
			topics[beside(t)] = configplan.NewTopic{Partitions: max(t.topic.Partitions, t.there.Partitions), Replicas: t.Target.Replicas, Configs: t.Target.Configs}
		}
	}
	notDuring, errDuring := tryCopyConfigs(ctx, target, during)
	notAfter, errAfter := target.TryConfigs(ctx, after)
	notCreated, errCreated := target.TryTopics(ctx, topics)
	maps.DeleteFunc(notCreated, func(_ string, err error) bool { // these are about the other name
		return kafka.CodeOf(err) == kafka.TopicAuthorizationFailed || kafka.CodeOf(err) == kafka.InvalidTopicException
	})
	for i, t := range list {
		if refusals[i] != "" {
			refusals[i] = "the other cluster cannot take them, because " + refusals[i]
		} else if t.deletes() && !deletes {
			refusals[i] = "the other cluster deletes no topics, because it has delete.topic.enable=false"
		} else if why := cmp.Or(notDuring[t.Target.Name], notAfter[t.Target.Name], notCreated[beside(t)]); why != nil {
			refusals[i] = strings.ReplaceAll(*kafka.MessageOf(why), "'"+beside(t)+"'", "'"+t.Target.Name+"'")
		}
	}
	return refusals, cmp.Or(errDuring, errAfter, errCreated)
}

// mayDelete returns the failbacks for which the source would accept everything after the deletion of its topic. The command has asked too, but
// without the sizes of the records, and saving can take long.
func (r *preparer) mayDelete(ctx context.Context, target source.Target, jobs []*job) ([]*job, error) {
	jobs, err := r.assessor.withoutReaders(ctx, target, r.filter(ctx, jobs, func(j *job) (bool, error) { return r.measure(ctx, j) }))
	if err != nil || len(jobs) == 0 {
		return nil, err
	}
	found, err := target.Describe(ctx, targetNames(jobs))
	if err != nil {
		return nil, err
	}
	trials := make([]trial, len(jobs))
	for i, j := range jobs {
		trials[i] = trial{job: j, there: found[j.Target.Name]}
	}
	refusals, err := tryPushes(ctx, r.broker.Metadata.Image(), target, r.link.Settings().Configs.Include, trials)
	if err != nil {
		return nil, err
	}
	return r.filter(ctx, jobs, func(j *job) (bool, error) {
		if why := refusals[slices.Index(jobs, j)]; why != "" {
			return false, blocked(changeRefused(j.Push, why))
		}
		return true, nil
	}), nil
}

// measure stores the size of the largest record, if max.message.bytes was lowered after that was written. It works for a round.
func (r *preparer) measure(ctx context.Context, j *job) (done bool, _ error) {
	if j.Merge == nil {
		return true, nil
	}
	found, err := writer.LargestQuery.Ask(ctx, r.leader, leaders.Whole(j.topic), writer.LargestAsked{Limit: configplan.BatchMax(j.topic.Configs), Before: j.live.measured})
	if err != nil {
		return false, err
	}
	j.live.measured = found[j.Topic]
	largest := 0
	for _, m := range j.live.measured {
		if !m.Done {
			r.busy = true
			return false, nil
		}
		largest = max(largest, m.Largest)
	}
	if largest == j.Merge.Largest {
		return true, nil
	}
	return true, r.amend(ctx, []*job{j}, func(_ *job, rec *meta.Push) {
		rec.ChangeMerge(func(m *meta.PushDetails) { m.Largest = largest })
	})
}
