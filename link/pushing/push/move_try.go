package push

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/hawserio/hawser/internal/parallel"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/configplan"
	"github.com/hawserio/hawser/link/state/moveplan"
	"github.com/hawserio/hawser/link/state/obstacle"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// The configs of a move are tried by the same code in its plan, at the beginning of each push, and before each change (rule F29).

// topicChanges has changes of configs by topic. nil removes a config.
type topicChanges = map[string]map[string]*string

// configTrials is source.Target.TryConfigs.
type configTrials func(context.Context, topicChanges) (map[string]error, error)

// fitting replaces changes of a topic that the target has refused together.
type fitting func(topic string, want map[string]*string, try moveplan.ConfigTrial) (map[string]*string, error)

// fittedAtOnce limits the topics that try their configs one by one at the same time.
const fittedAtOnce = 16

// fitAll tries all changes in one request, and has those of the refused topics replaced. It returns the refusals that are left.
func (ask configTrials) fitAll(ctx context.Context, changes topicChanges, fit fitting) (map[string]error, error) {
	isEmpty := func(_ string, some map[string]*string) bool { return len(some) == 0 }
	maps.DeleteFunc(changes, isEmpty)
	failed, err := ask(ctx, changes)
	if err != nil {
		return nil, err
	}
	names := slices.DeleteFunc(slices.Sorted(maps.Keys(failed)), func(name string) bool { return !refusesConfig(failed[name]) })
	got, left := make([]map[string]*string, len(names)), make([]error, len(names))
	err = parallel.All(fittedAtOnce, names, func(i int, name string) (lost error) {
		got[i], left[i] = fit(name, changes[name], func(some map[string]*string) error {
			if lost != nil {
				return lost
			}
			one, err := ask(ctx, topicChanges{name: some})
			err = cmp.Or(err, one[name])
			if !refusesConfig(err) {
				lost = err
			}
			return err
		})
		return lost
	})
	if err != nil {
		return nil, err
	}
	for i, name := range names {
		changes[name], failed[name] = got[i], left[i]
	}
	maps.DeleteFunc(changes, isEmpty)
	return failed, nil
}

// checking adds the refusal of a min.insync.replicas for which a topic has too few replicas.
func (ask configTrials) checking(found map[string]pushplan.Target) configTrials {
	return func(ctx context.Context, changes topicChanges) (map[string]error, error) {
		failed, err := ask(ctx, changes)
		for name, some := range changes {
			if why := moveplan.CheckReplicas(some, found[name].Replicas); why != nil {
				failed = with(failed, name, why)
			}
		}
		return failed, err
	}
}

// fitCopies replaces the temporary configs of moves by those that the target accepts.
func fitCopies(ctx context.Context, ask configTrials, jobs []*job, found map[string]pushplan.Target, changes topicChanges) (map[string]error, error) {
	return ask.fitAll(ctx, changes, func(name string, want map[string]*string, try moveplan.ConfigTrial) (map[string]*string, error) {
		j := jobs[slices.IndexFunc(jobs, func(j *job) bool { return j.Target.Name == name })]
		terms := moveplan.CopyTerms{There: found[name].Configs, Own: j.ownConfigs(found[name]), Declared: j.Merged().Declared, Settled: j.Merged().Settled}
		terms.MayExpire = j.mayExpire()
		terms.Ahead = j.fillsAhead()
		return terms.Fit(want, try)
	})
}

func (j *job) mayExpire() bool {
	return j.method().KeepsOffsets() && !configplan.Compacts(j.topic.Configs["cleanup.policy"]) && !j.fillStep().Open()
}

// asIfCreated tries the changes of a topic that does not exist yet by validating its creation with them. Kafka has no other way.
func asIfCreated(target source.Target, designs map[string]configplan.NewTopic) configTrials {
	return func(ctx context.Context, changes topicChanges) (map[string]error, error) {
		existing, created := topicChanges{}, map[string]configplan.NewTopic{}
		for name, some := range changes {
			if t, isNew := designs[name]; isNew {
				t.Configs = pushplan.Target{Set: t.Configs}.With(some).Set
				created[name] = t
			} else {
				existing[name] = some
			}
		}
		failed, err := target.TryConfigs(ctx, existing)
		if err != nil {
			return nil, err
		}
		more, err := source.TopicTrial(target.TryTopics).ForConfigs(ctx, created)
		maps.Copy(failed, more)
		return failed, err
	}
}

// forecast is what the trials of a move have found about a topic.
type forecast struct {
	differences []string
	untried     bool   // the target does not say which configs it would get
	noCleaning  string // why the target would not remove fillers
}

// tryMoves tries the temporary and the lasting configs of topics that move, and says how these will differ from their originals.
func (v review) tryMoves(ctx context.Context, target source.Target, list []candidate) error {
	designs := map[string]configplan.NewTopic{}
	for _, c := range list {
		if t := c.rec.Target; !c.target.Exists {
			designs[t.Name] = configplan.NewTopic{Partitions: c.topic.Partitions, Replicas: t.Replicas, Configs: t.Configs}
		}
	}
	found, err := target.PreviewTopics(ctx, designs)
	if err != nil {
		return err
	}
	var jobs []*job
	temporary, lasting, cleaning := topicChanges{}, topicChanges{}, topicChanges{}
	for _, c := range list {
		j, name := c.planned(), c.rec.Target.Name
		if c.target.Exists {
			found = with(found, name, c.target)
		}
		jobs, temporary[name] = append(jobs, j), settingAll(j.copyConfigs(found[name]))
		if !c.keepsConfigs() {
			lasting[name] = c.original.Changes(found[name], nil)
		}
		if j.fillStep().Open() {
			cleaning[name] = settingAll(j.cleaningConfigs(found[name]))
		}
	}
	ask := asIfCreated(target, designs)
	noCopy, errCopy := fitCopies(ctx, ask, jobs, found, temporary)
	noCleaning, errCleaning := ask(ctx, cleaning)
	unknown, errLasting := ask.checking(found).fitAll(ctx, lasting, func(_ string, want map[string]*string, try moveplan.ConfigTrial) (map[string]*string, error) {
		got, _ := moveplan.FitLasting(want, try)
		return got, nil
	})
	if err := cmp.Or(errCopy, errCleaning, errLasting); err != nil {
		return err
	}
	hasCleaner := len(cleaning) == 0 || target.HasCleaner(ctx)
	for i, c := range list {
		name := c.rec.Target.Name
		if why := noCleaning[name]; why != nil {
			c.noCleaning = strings.TrimSuffix(why.Error(), ".")
		} else if jobs[i].fillStep().Open() {
			c.noCleaning = jobs[i].cannotClean(found[name], hasCleaner, v.nowMs)
		}
		c.foresee(found[name], found[name].With(lasting[name]))
		c.nameFutureLimit(found[name].With(temporary[name]))
		if why := cmp.Or(noCopy[name], unknown[name]); refusesConfig(why) {
			c.out.refuse(c.refusedOnTarget(why.Error()))
		} else if why != nil {
			c.out.refuse(changeRefused(c.rec, why.Error()))
		}
	}
	return nameSizeLimits(ctx, ask, accepted(list), found)
}

func (c candidate) keepsConfigs() bool { return c.rec.Merge.Declared || c.rec.Merge.Continued }

func settingAll(values map[string]string) (changes map[string]*string) {
	for name, value := range values {
		changes = with(changes, name, &value)
	}
	return changes
}

// foresee compares a topic with its original, as it begins and ends on the target.
func (c candidate) foresee(begins, ends pushplan.Target) {
	c.untried = begins.Configs == nil
	if c.untried {
		ends = pushplan.Target{Configs: c.rec.Target.Configs}
	}
	c.differences = c.original.Differences(ends)
	if tiered := "remote.storage.enable"; ends.Configs[tiered] == "true" && c.original.Values[tiered] == "" {
		c.differences = append(c.differences, "It has "+tiered+"=true (source: false).")
	}
	if ends.Replicas > 0 && ends.Replicas < c.replicas {
		c.differences = append(c.differences, fmt.Sprintf("Its replication factor is %d (source: %d).", ends.Replicas, c.replicas))
	}
	if ends.Replicas > 0 && (configplan.NewTopic{Replicas: ends.Replicas, Configs: ends.Configs}).MayRefuseWrites() { // Kafka 4 counts at most the replicas
		const text = "It has fewer replicas than its min.insync.replicas. If the target refuses the copy (NOT_ENOUGH_REPLICAS), lower that there."
		c.differences = append(c.differences, text)
		c.out.warn(text)
	}
	if text := c.original.Weakens(begins, ends); text != "" {
		c.differences = append(c.differences, text)
		c.out.warn(text)
	}
	if names := c.original.Losing(ends.Configs); len(names) > 0 && !c.keepsConfigs() {
		c.out.refuse(c.refusedOnTarget(fmt.Sprintf("it needs %s=%s to keep its records, which the target refuses", names[0], c.original.Values[names[0]])))
	}
}

// nameFutureLimit is for a target that keeps its limit during the copy. Only all records could show whether that matters.
func (c candidate) nameFutureLimit(during pushplan.Target) {
	const name, year = "message.timestamp.after.max.ms", 365 * 86_400_000
	limit, unknown := strconv.ParseInt(during.Configs[name], 10, 64)
	if unknown == nil && limit < year {
		text := fmt.Sprintf("The target refuses to raise %s, so a record further in the future stops the copy (INVALID_TIMESTAMP) until you allow that.", name)
		c.differences = append(c.differences, text)
		c.out.warn(text)
	}
}

func (c candidate) refusedOnTarget(why string) obstacle.Obstacle {
	remedy := "Allow that on the target, or leave the topic out of the link."
	if !c.target.Exists {
		remedy += " If the target refuses it only for new topics, create the topic there yourself."
	}
	return obstacle.New(obstacle.ChangeRefused, "It cannot be copied: %s. %s", strings.TrimSuffix(why, "."), remedy)
}

// tryTemporary replaces the temporary configs that the target refuses. The real change reports a refusal that is left.
func (r *shaper) tryTemporary(ctx context.Context, target source.Target, jobs []*job, found map[string]pushplan.Target, changes topicChanges) error {
	moving, moved := where(jobs, func(j *job) bool { return stored.OfMove(j.Push) && len(changes[j.Target.Name]) > 0 }), topicChanges{}
	for _, name := range targetNames(moving) {
		moved[name] = changes[name]
		delete(changes, name)
	}
	if err := r.fitHolding(ctx, target, jobs, found, changes); err != nil {
		return err
	}
	if _, err := tryCopyConfigs(ctx, target, changes); err != nil || len(moving) == 0 {
		return err
	}
	if _, err := fitCopies(ctx, target.TryConfigs, moving, found, moved); err != nil {
		return err
	}
	maps.Copy(changes, moved)
	expiring := where(moving, func(j *job) bool {
		return !stored.Removes(j.Push) && j.mayExpire() && moveplan.Expires(found[j.Target.Name].With(moved[j.Target.Name]).Configs)
	})
	return r.amend(ctx, expiring, func(_ *job, rec *meta.Push) { rec.ChangeMerge(func(m *meta.PushDetails) { m.Expires = true }) })
}

// withRemedy completes the refusal of a change for which a move has found no substitute.
func (j *job) withRemedy(err error) error {
	if !stored.OfMove(j.Push) || !refusesConfig(err) {
		return err
	}
	return fmt.Errorf("%w. The copy needs that change. Allow it on the target, or leave the topic out of the link", err)
}
