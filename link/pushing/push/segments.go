package push

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/footprint"
	"github.com/hawserio/hawser/link/state/moveplan"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// Old timestamps must not begin segments on the target while a copy catches up (rule F33). This file adds that to the temporary configs, and takes
// it back as soon as the copy is current, because retention and compaction work only on closed segments.

// currency is when a copy last had all records of its source, as of the last step.
type currency struct {
	at     time.Time     // zero if this broker has not seen that
	behind time.Duration // since then, or else since the push has begun
	// mirrorLags says that a backlog may wait on the source, although the target has all that is here. mirrorBackAt is when that has last ended.
	mirrorLags   bool
	mirrorBackAt time.Time
}

// backlogShows is the time after which the rounds have seen a backlog that has reached the mirror topic.
const backlogShows = 5 * time.Second

// noteLaggingMirrors finds the copies whose source is away, or whose mirror topic is paused.
func (r *shaper) noteLaggingMirrors(ctx context.Context, jobs []*job) {
	lags := map[kafka.TopicID]bool{}
	for link, mirrors := range r.mirrorsByLink(where(jobs, func(j *job) bool { return j.live.first.mirrored })) {
		for _, m := range r.link.LaggingOver(ctx, link, mirrors) {
			lags[m.Topic.ID] = true
		}
	}
	for _, j := range jobs {
		c := &j.live.shape.currency
		if c.mirrorLags && !lags[j.Topic] {
			c.mirrorBackAt = r.broker.Now()
		}
		c.mirrorLags = lags[j.Topic]
	}
}

// noteCurrency has the configs synced at once if a copy that held its segments has just caught up.
func (j *job) noteCurrency(now time.Time) {
	c := &j.live.shape.currency
	hasBacklog := c.mirrorLags || j.live.currentAt.Sub(c.mirrorBackAt) < backlogShows
	if j.live.keepsUp && j.live.first.mirrored && !hasBacklog {
		if _, isHeld := j.Target.Changed[pushplan.SegmentMs]; isHeld && c.at.IsZero() {
			j.live.syncedAt = time.Time{}
		}
		c.at = j.live.currentAt
	}
	c.behind = now.Sub(cmp.Or(c.at, time.UnixMilli(j.SinceMs)))
}

func (j *job) holdsSegments(t pushplan.Target) bool {
	if t.Configs == nil || j.stage() == pushplan.Draining || slices.Contains(t.Denied, string(source.AlterConfigs)) {
		return false
	}
	f := pushplan.SegmentFacts{Lasting: j.lastingConfigs(t), Step: j.fillStep(), OnlyOutage: j.Failback && !j.Target.Created}
	if j.live != nil && stored.Removes(j.Push) {
		f.HasCaughtUp = j.Merged().Settled || !j.live.shape.currency.at.IsZero()
		f.Behind = j.live.shape.currency.behind
	}
	return f.Holds()
}

// addHolding adds the configs that hold the segments to those that a copy needs anyway.
func (j *job) addHolding(t pushplan.Target, needed map[string]string) {
	if !j.holdsSegments(t) {
		return
	}
	for name, value := range pushplan.HoldingConfigs(t.With(settingAll(needed)).Configs) {
		needed[name] = value
		if now, known := t.Configs[name]; !known || now == value {
			delete(needed, name)
		}
	}
}

const manySegments = "The other cluster refuses a longer segment.ms or max.compaction.lag.ms, so old records can begin many segments there. " +
	"Allow that, or watch the open files of its brokers."

// fitHolding replaces or removes those configs where the target of a failback or a push by hand refuses them. A move has moveplan.CopyTerms for that.
func (r *shaper) fitHolding(ctx context.Context, target source.Target, jobs []*job, found map[string]pushplan.Target, changes topicChanges) error {
	holding := topicChanges{}
	jobs = where(jobs, func(j *job) bool { return len(changes[j.Target.Name]) > 0 && !j.fillsAhead() })
	for _, topic := range targetNames(jobs) {
		for name, value := range changes[topic] {
			if pushplan.IsHolding(name, value) {
				holding[topic] = with(holding[topic], name, value)
				delete(changes[topic], name)
			}
		}
	}
	jobs = where(jobs, func(j *job) bool { return holding[j.Target.Name] != nil })
	_, err := configTrials(target.TryConfigs).fitAll(ctx, holding, func(topic string, want map[string]*string, try moveplan.ConfigTrial) (map[string]*string, error) {
		return moveplan.CopyTerms{There: found[topic].Configs, Settled: true}.Fit(want, try)
	})
	if err != nil {
		return err
	}
	for topic, accepted := range holding {
		maps.Copy(changes[topic], accepted)
	}
	maps.DeleteFunc(changes, func(_ string, some map[string]*string) bool { return len(some) == 0 })
	exposed := where(jobs, func(j *job) bool {
		return pushplan.RollsOften(found[j.Target.Name].With(changes[j.Target.Name]).Configs) && !slices.Contains(j.Warnings, manySegments)
	})
	return r.amend(ctx, exposed, func(_ *job, rec *meta.Push) { rec.Warnings = withNew(rec.Warnings, []string{manySegments}) })
}

// heldConfigs returns the lasting values of the configs that a push has changed only to hold its segments.
func (j *job) heldConfigs(t pushplan.Target) map[string]*string {
	_, delaysCleaner := j.Target.Changed["min.compaction.lag.ms"]
	followsOriginal := j.Merged().Settled && (!j.Merged().Continued || j.policy().Final)
	lasting := footprint.ConfigsOf(j.Push).Restored(t)
	maps.DeleteFunc(lasting, func(name string, _ *string) bool {
		isHeldLag := name == pushplan.MaxCompactionLag && !delaysCleaner && !followsOriginal
		return name != pushplan.SegmentMs && !isHeldLag
	})
	return lasting
}

// releaseSegments adds the lasting values of the copies that are current to changes. Once all brokers show a value, the push forgets that it has
// changed it. The config then follows its original or its owner like any other.
func (r *shaper) releaseSegments(ctx context.Context, target source.Target, jobs []*job, found map[string]pushplan.Target, changes topicChanges) error {
	restored := topicChanges{}
	for _, j := range jobs {
		topic := j.Target.Name
		if j.Finish || j.fillStep().Open() || j.holdsSegments(found[topic]) {
			continue
		}
		for name, value := range j.heldConfigs(found[topic]) {
			if !footprint.Has(found[topic], name, value) {
				changes[topic] = with(changes[topic], name, value)
			} else if !r.fences.DoubtsConfigs(topic) {
				restored[topic] = with(restored[topic], name, value)
			}
		}
	}
	if shown, _ := target.Settled(ctx, restored, nil); !shown { // the next sync asks again
		return nil
	}
	jobs = where(jobs, func(j *job) bool { return restored[j.Target.Name] != nil })
	return r.amend(ctx, jobs, func(j *job, rec *meta.Push) { forgetChanged(rec, restored[j.Target.Name]) })
}

// forgetChanged removes some configs from those that a push must restore.
func forgetChanged(rec *meta.Push, configs map[string]*string) {
	rec.Target.Changed = maps.Clone(rec.Target.Changed)
	rec.ChangeMerge(func(m *meta.PushDetails) {
		m.Temporary = maps.Clone(m.Temporary)
		for name := range configs {
			delete(rec.Target.Changed, name)
			delete(m.Temporary, name)
		}
	})
}
