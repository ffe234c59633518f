package push

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/footprint"
	"github.com/hawserio/hawser/link/state/plan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// The topic of a move ends with the values that apply on its source, unless they would weaken the replication of the target (rule F24).

func (r *tracker) originalOf(topic *meta.Topic) plan.OriginalConfigs {
	return stored.OriginalOf(topic, r.broker.Metadata.Image().Mirrors[topic.ID])
}

// lasting returns the target's topic as it is without the push.
func (j *job) lasting(t plan.Target) plan.Target {
	lasting := t
	lasting.Configs, lasting.Set = j.lastingConfigs(t), maps.Clone(t.Set)
	for name := range j.Target.Changed {
		delete(lasting.Set, name)
		if was := footprint.ConfigsOf(j.Push).Lasting(t, name); was.Set {
			lasting.Set = with(lasting.Set, name, was.Value)
		}
	}
	return lasting
}

// movedConfigs returns the changes that the lasting configs of a move's topic need, without those that the target has refused.
func (r *shaper) movedConfigs(j *job, t plan.Target) map[string]*string {
	if j.Merged().Continued {
		return nil
	}
	lasting := j.lasting(t)
	for name, value := range lasting.Configs {
		if _, set := lasting.Set[name]; !set {
			r.defaults = with(r.defaults, name, value)
		}
	}
	changes := r.originalOf(j.topic).Changes(lasting, r.defaults)
	maps.DeleteFunc(changes, func(name string, value *string) bool { return value != nil && j.live.refused[name] == *value })
	return changes
}

// readDefaults is for the configs that all topics override, so that none shows the default.
func (r *shaper) readDefaults(ctx context.Context, target source.Target) {
	if r.broker.Now().Sub(r.readAt) < time.Minute {
		return
	}
	r.readAt = r.broker.Now()
	defaults, _ := target.TopicDefaults(ctx) // without them, a topic keeps such a config
	for name, value := range defaults {
		r.defaults = with(r.defaults, name, value)
	}
}

// syncMovedConfigs returns those of movedConfigs that the copy leaves alone. It names the ones that the target refuses.
func (r *shaper) syncMovedConfigs(ctx context.Context, target source.Target, j *job, t plan.Target) (map[string]*string, error) {
	r.readDefaults(ctx, target)
	changes := r.movedConfigs(j, t)
	maps.DeleteFunc(changes, func(name string, _ *string) bool {
		_, isTemporary := j.Target.Changed[name]
		return isTemporary || plan.ChangesCopy(name) || j.fillStep().Open() && plan.ChangesFill(name)
	})
	try := func(some map[string]*string) (refusal, _ error) {
		failed, err := target.TryConfigs(ctx, map[string]map[string]*string{j.Target.Name: some})
		if !refusesConfig(failed[j.Target.Name]) {
			return nil, err // the real change reports any other error
		}
		return failed[j.Target.Name], err
	}
	var notes []string
	if unknown := r.originalOf(j.topic).Unknown(t); len(unknown) > 0 {
		notes = append(notes, "The target does not have these configs of the source topic: "+strings.Join(unknown, ", ")+".")
	}
	for _, name := range slices.Sorted(maps.Keys(changes)) {
		value := changes[name]
		if value == nil {
			continue
		}
		why, err := try(map[string]*string{name: value})
		if err != nil {
			return nil, err
		}
		if (plan.NewTopic{Replicas: t.Replicas, Configs: map[string]string{name: *value}}).MayRefuseWrites() {
			why = fmt.Errorf("the topic has only %d replicas there", t.Replicas)
		}
		if why != nil {
			notes = append(notes, fmt.Sprintf("The target refuses %s=%s, and has %s: %v", name, *value, t.Configs[name], why))
			j.live.refused = with(j.live.refused, name, *value)
			delete(changes, name)
		}
	}
	if len(withNew(j.Warnings, notes)) == len(j.Warnings) {
		return changes, nil
	}
	return changes, r.amend(ctx, []*job{j}, func(_ *job, rec *meta.Push) { rec.Warnings = withNew(rec.Warnings, notes) })
}
