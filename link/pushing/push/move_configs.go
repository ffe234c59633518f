package push

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/footprint"
	"github.com/hawserio/hawser/link/state/moveplan"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// The topic of a move ends with the values that apply on its source, unless they would weaken the replication of the target (rule F24).

func (r *tracker) originalOf(topic *meta.Topic) moveplan.OriginalConfigs {
	return stored.OriginalOf(topic, r.broker.Metadata.Image().Mirrors[topic.ID])
}

// lasting returns the target's topic as it is without the push.
func (j *job) lasting(t pushplan.Target) pushplan.Target {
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
func (r *shaper) movedConfigs(j *job, t pushplan.Target) map[string]*string {
	if stored.KeepsConfigs(j.Push) {
		return nil
	}
	lasting := j.lasting(t)
	for name, value := range lasting.Configs {
		if _, set := lasting.Set[name]; !set {
			r.defaults = with(r.defaults, name, value)
		}
	}
	changes := r.originalOf(j.topic).Changes(lasting, r.defaults)
	maps.DeleteFunc(changes, func(name string, value *string) bool {
		return value != nil && j.live.refused[name] == *value || slices.Contains(j.live.keptConfigs, name)
	})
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
func (r *shaper) syncMovedConfigs(ctx context.Context, target source.Target, j *job, t pushplan.Target, temporary map[string]*string) (map[string]*string, error) {
	r.readDefaults(ctx, target)
	changes := r.movedConfigs(j, t)
	maps.DeleteFunc(changes, func(name string, _ *string) bool {
		_, isTemporary := j.Target.Changed[name]
		awaitsFillers := j.fillStep().Open() && pushplan.ChangesFill(name) || moveplan.IsTiering(name) && j.mayHaveFillers()
		isHeld := name == pushplan.SegmentMs && j.holdsSegments(t)
		return isTemporary || isHeld || pushplan.ChangesCopy(name) || awaitsFillers
	})
	asked := topicChanges{j.Target.Name: changes}
	var refused map[string]error
	ask := configTrials(target.TryConfigs).checking(map[string]pushplan.Target{j.Target.Name: t})
	_, err := ask.fitAll(ctx, asked, func(_ string, want map[string]*string, try moveplan.ConfigTrial) (got map[string]*string, _ error) {
		got, refused = moveplan.FitLasting(want, try)
		return got, nil
	})
	if err != nil {
		return nil, err
	}
	if len(temporary) > 0 { // a value can become valid with those, as local.retention.ms with retention.ms
		refused = nil
	}
	var notes []string
	if unknown := r.originalOf(j.topic).Unknown(t); len(unknown) > 0 {
		notes = append(notes, "The target does not have these configs of the source topic: "+strings.Join(unknown, ", ")+".")
	}
	for _, name := range slices.Sorted(maps.Keys(refused)) {
		if value := changes[name]; value != nil {
			notes = append(notes, fmt.Sprintf("The target refuses %s=%s, and has %s: %v", name, *value, t.Configs[name], refused[name]))
			j.live.refused = with(j.live.refused, name, *value)
		}
	}
	changes = asked[j.Target.Name]
	if len(withNew(j.Warnings, notes)) == len(j.Warnings) {
		return changes, nil
	}
	return changes, r.amend(ctx, []*job{j}, func(_ *job, rec *meta.Push) { rec.Warnings = withNew(rec.Warnings, notes) })
}

// mayHaveFillers is false as soon as the target has deleted those below the log starts. A tiered topic may not fit on its disks until the copy ends.
func (j *job) mayHaveFillers() bool {
	if j.Merged().Settled || !j.method().KeepsOffsets() {
		return false
	}
	for p := range j.topic.Partitions {
		if part := j.live.parts[p]; !part.Known || part.TargetStart < part.Start {
			return true
		}
	}
	return j.fillStep().Open()
}

// restoreRefused removes the temporary configs whose lasting values the target refuses, unless its defaults would lose records. It adds them to set.
func (r *shaper) restoreRefused(ctx context.Context, target source.Target, j *job, refusals map[string]error, set map[string]*string) error {
	removals := map[string]*string{}
	for name, was := range j.Target.Changed {
		isInherited := refusals[name] != nil && !was.Set
		if isInherited && j.topic != nil && !r.originalOf(j.topic).LosesWith(name, was.Value) {
			removals[name] = nil
		}
	}
	if len(removals) == 0 {
		return nil
	}
	r.fences.Restored(j.Target.Name, removals)
	failed, err := r.fences.Configure(ctx, target, []*meta.Push{j.Push}, topicChanges{j.Target.Name: removals})
	if r.goesOnWithout(j, failed[j.Target.Name]) {
		return nil
	}
	maps.Copy(set, removals)
	return cmp.Or(err, failed[j.Target.Name])
}
