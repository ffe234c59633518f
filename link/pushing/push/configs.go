package push

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"time"

	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/pushing/carry"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/configplan"
	"github.com/hawserio/hawser/link/state/footprint"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/moveplan"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// shaper owns the partitions and configs of the target's topics.
type shaper struct {
	*tracker
	defaults map[string]string // of the target's brokers, as far as they or its topics have shown them
	readAt   time.Time         // when the brokers were asked for them
}

// copyConfigs returns the changes that the target's topic needs for the copy.
func (j *job) copyConfigs(t pushplan.Target) map[string]string {
	if !j.method().Writes() {
		return nil
	}
	own := j.ownConfigs(t)
	if largest := j.Merged().Largest; largest > configplan.BatchMax(own) {
		own = with(maps.Clone(own), configplan.MaxMessageBytes, strconv.Itoa(largest))
	}
	needed := configsFor(j.Push)(t.Configs, own, j.Target.Created)
	if j.Merged().Settled && j.live != nil && (!j.Merged().Continued || j.policy().Final) {
		needed = moveplan.SettledConfigs(t.Configs, own, j.live.keepsUp)
	}
	j.addHolding(t, needed)
	if largest := j.Merged().Largest; largest > pushplan.SegmentSize(t.Configs) {
		needed[pushplan.SegmentBytes] = strconv.Itoa(largest)
	}
	if step := j.fillStep(); step.Open() && t.Configs != nil {
		for name, value := range j.fillConfigs(t) {
			needed[name] = value
			if now, known := t.Configs[name]; !known || configplan.SameValue(now, value) {
				delete(needed, name)
			}
		}
	}
	return needed
}

// storeCopyConfigs stores the present values of the configs that must change, and returns the changes.
func (r *shaper) storeCopyConfigs(ctx context.Context, target source.Target, jobs []*job,
	found map[string]pushplan.Target) (map[string]map[string]*string, error) {
	if err := r.storeOversized(ctx, jobs); err != nil {
		return nil, err
	}
	r.noteKeptConfigs(ctx, jobs, found)
	if err := r.storeRefusedConfigs(ctx, jobs, found); err != nil {
		return nil, err
	}
	changes, targets := map[string]map[string]*string{}, map[*job]meta.PushTarget{}
	for _, j := range jobs {
		for name, value := range j.copyConfigs(found[j.Target.Name]) {
			changes[j.Target.Name] = with(changes[j.Target.Name], name, &value)
			if j.inherits(found[j.Target.Name], name, value) {
				changes[j.Target.Name][name] = nil
			}
		}
	}
	if err := r.tryTemporary(ctx, target, jobs, found, changes); err != nil {
		return nil, err
	}
	var changed []*job
	for _, j := range jobs {
		t, next, fresh := found[j.Target.Name], j.Target, false
		next.ID = t.ID
		next.Changed = maps.Clone(next.Changed)
		next.BatchMax = min(max(configplan.BatchMax(t.Configs), configplan.BatchMax(j.topic.Configs)), pushplan.SegmentSize(t.Configs))
		for name, value := range changes[next.Name] {
			next.Changed = with(next.Changed, name, footprint.ConfigsOf(j.Push).Lasting(t, name))
			isStored := j.Merge != nil && value != nil
			fresh = fresh || isStored && !slices.Contains(j.Merge.Temporary[name], *value)
		}
		targets[j] = next
		if fresh || next.ID != j.Target.ID || !maps.Equal(next.Changed, j.Target.Changed) || next.BatchMax != j.Target.BatchMax {
			changed = append(changed, j)
		}
	}
	if plant.On("configs-changed-before-stored") {
		defer func() { _ = r.amend(ctx, changed, func(_ *job, rec *meta.Push) { rec.Target.Changed = nil }) }()
	}
	err := r.amend(ctx, changed, func(j *job, rec *meta.Push) {
		lock := rec.Target.Lock // a narrower fence of the link may have added to it
		rec.Target = targets[j]
		rec.Target.Lock = lock
		addTemporary(rec, changes[j.Target.Name])
	})
	if err == nil && footprint.UndoOf(recordsOf(changed)) != "" {
		r.fences.StoreUndo(ctx)
	}
	return changes, err
}

func addTemporary(rec *meta.Push, values map[string]*string) {
	rec.ChangeMerge(func(m *meta.PushDetails) {
		m.Temporary = maps.Clone(m.Temporary)
		for name, value := range values {
			if value != nil && !slices.Contains(m.Temporary[name], *value) {
				m.Temporary = with(m.Temporary, name, append(slices.Clip(m.Temporary[name]), *value))
			}
		}
	})
}

// tryCopyConfigs is Target.TryConfigs for the configs of a copy. Where the target refuses them, it removes the precautions from changes.
func tryCopyConfigs(ctx context.Context, target source.Target, changes map[string]map[string]*string) (map[string]error, error) {
	failed, err := target.TryConfigs(ctx, changes)
	fewer := map[string]map[string]*string{}
	for topic, why := range failed {
		if refusesConfig(why) {
			maps.DeleteFunc(changes[topic], func(name string, _ *string) bool { return pushplan.Precaution(name) })
			delete(failed, topic)
			fewer[topic] = changes[topic]
		}
	}
	for _, m := range []map[string]map[string]*string{changes, fewer} {
		maps.DeleteFunc(m, func(_ string, configs map[string]*string) bool { return len(configs) == 0 })
	}
	if err != nil || len(fewer) == 0 {
		return failed, err
	}
	still, err := target.TryConfigs(ctx, fewer)
	maps.Copy(failed, still)
	return failed, err
}

// refusesConfig reports whether an error is about the values, so that the same request will fail again.
func refusesConfig(err error) bool {
	return err != nil && slices.Contains([]kafka.ErrorCode{kafka.PolicyViolation, kafka.InvalidConfig, kafka.InvalidRequest}, kafka.CodeOf(err))
}

var errRestamps = kafka.Errorf(kafka.InvalidConfig, "the topic has LogAppendTime again on the other cluster, and hawser is changing that")

// warnOfReset names the configs for the copy that someone has changed back.
func (r *shaper) warnOfReset(ctx context.Context, j *job, t pushplan.Target) error {
	if !j.fillStep().Writes() && j.live.settledAt.IsZero() { // the push itself is changing them
		return nil
	}
	var texts []string
	needed := j.copyConfigs(t)
	for _, name := range slices.Sorted(maps.Keys(needed)) {
		mayBeReleased := stored.Removes(j.Push) && !j.fillStep().Open() && pushplan.IsHolding(name, new(needed[name]))
		if !slices.Contains(j.Merged().Temporary[name], needed[name]) || mayBeReleased || j.Merged().Settled && moveplan.FollowsOriginal(name) {
			continue
		}
		if text := resetWarning(j.Push, name); !slices.Contains(j.Warnings, text) {
			texts = append(texts, text)
		}
	}
	if texts == nil {
		return nil
	}
	return r.amend(ctx, []*job{j}, func(_ *job, rec *meta.Push) { rec.Warnings = withNew(rec.Warnings, texts) })
}

func resetWarning(rec *meta.Push, name string) string {
	text := fmt.Sprintf("Someone has changed %s on the other cluster, and hawser sets it again for the copy.", name) + aboutTools(rec, "the topic")
	if name == configplan.TimestampType {
		text += " Records that were copied in between have the time of the copy as their timestamp."
	}
	return text
}

// finalConfigs returns the changes that give the target's topic the configs that it has after a push.
func (r *shaper) finalConfigs(j *job, t pushplan.Target, carries bool) map[string]*string {
	final := footprint.ConfigsOf(j.Push).Restored(t)
	if carries && stored.OfMove(j.Push) && !plant.On("moved-topic-gets-defaults") {
		maps.Copy(final, r.movedConfigs(j, t))
	} else if carries && !stored.OfMove(j.Push) {
		carried, notes := carry.Configs(r.broker.Metadata.Image(), j.Push, j.topic, j.lastingConfigs(t), r.link.Settings().Configs.Include)
		j.live.notes = withNew(j.live.notes, notes)
		for name, value := range carried {
			final[name] = &value
		}
	}
	r.spareRecords(j, t, final)
	r.fences.Restored(j.Target.Name, final)
	maps.DeleteFunc(final, func(name string, want *string) bool {
		if asked, is := j.live.awaited[name]; is && !reflect.DeepEqual(asked, want) {
			return false // that change may have failed, or this broker may not show it yet
		}
		return footprint.Has(t, name, want)
	})
	return final
}

// withNew returns a copy of a list with those of more that it lacks.
func withNew[V comparable](list, more []V) []V {
	list = slices.Clone(list)
	for _, one := range more {
		if !slices.Contains(list, one) {
			list = append(list, one)
		}
	}
	return list
}

func with[V any](m map[string]V, name string, value V) map[string]V {
	if m == nil {
		m = map[string]V{}
	}
	m[name] = value
	return m
}

// configure changes topic configs, and returns the jobs whose configs all brokers of the target have.
func (r *shaper) configure(ctx context.Context, target source.Target, jobs []*job, changes map[string]map[string]*string) ([]*job, error) {
	failed, err := r.fences.Configure(ctx, target, recordsOf(jobs), changes)
	if err != nil {
		return nil, err
	}
	want := map[string]map[string]*string{}
	jobs = r.filter(ctx, jobs, func(j *job) (bool, error) {
		set, err := changes[j.Target.Name], failed[j.Target.Name]
		if r.goesOnWithout(j, err) {
			set, err = r.setSingly(ctx, target, j, set)
			j.live.awaited = nil
		}
		if len(set) > 0 && (err == nil || kafka.CodeOf(err) == kafka.RequestTimedOut) {
			j.live.awaited = set
		}
		if err != nil {
			return false, fmt.Errorf("set %v: %w", slices.Sorted(maps.Keys(changes[j.Target.Name])), j.withRemedy(err))
		}
		if len(j.live.awaited) > 0 {
			want[j.Target.Name] = j.live.awaited
		}
		return true, nil
	})
	settled, err := target.Settled(ctx, want, nil)
	if !settled && cmp.Or(err, ctx.Err()) == nil {
		return r.outwait(ctx, target, jobs), nil
	}
	if !settled {
		return nil, cmp.Or(err, ctx.Err())
	}
	for _, j := range jobs {
		j.live.awaited, j.live.awaitedSince = nil, time.Time{}
	}
	return jobs, nil
}

// goesOnWithout reports whether a push leaves out a last change of configs that has this error. Producers wait for the end of a failback,
// and of an emergency.
func (r *shaper) goesOnWithout(j *job, err error) bool {
	if j.stage() == pushplan.Opening && kafka.CodeOf(err) == kafka.TopicAuthorizationFailed {
		return r.isEmergency(j) || j.Failback && r.broker.Now().Sub(time.UnixMilli(j.StageMs)) >= readOnlyMax
	}
	return refusesConfig(err) && (j.stage() == pushplan.Opening || j.stage() == pushplan.Canceling)
}

// setSingly sets those configs that the target accepts, and returns them. It notes the others for the warnings at the end.
func (r *shaper) setSingly(ctx context.Context, target source.Target, j *job, want map[string]*string) (set map[string]*string, lost error) {
	const policy, byWayOf = "cleanup.policy", "compact"
	was, changed := j.Target.Changed[policy]
	if want[policy] != nil {
		was.Value = *want[policy]
	}
	if changed && was.Value != byWayOf && !slices.Contains(j.Merged().Temporary[policy], byWayOf) { // or it would count as someone else's change
		err := r.amend(ctx, []*job{j}, func(_ *job, rec *meta.Push) { addTemporary(rec, map[string]*string{policy: new(byWayOf)}) })
		if err != nil {
			return nil, err
		}
	}
	refusals := pushplan.SetSingly(want, was.Value, func(some map[string]*string) error {
		if lost != nil {
			return lost
		}
		failed, err := r.fences.Configure(ctx, target, []*meta.Push{j.Push}, map[string]map[string]*string{j.Target.Name: some})
		err = cmp.Or(err, failed[j.Target.Name])
		if !r.goesOnWithout(j, err) {
			lost = err
		}
		return err
	})
	if lost != nil {
		return nil, lost
	}
	set = maps.Clone(want)
	for _, name := range slices.Sorted(maps.Keys(refusals)) {
		what := "remove " + name
		if want[name] != nil {
			what = "set " + name + "=" + *want[name]
		}
		j.live.notes = withNew(j.live.notes, []string{fmt.Sprintf("Hawser could not %s on the other cluster. Do that yourself. The error was: %v",
			what, refusals[name])})
		delete(set, name)
	}
	if stored.OfMove(j.Push) && refusals[policy] == nil {
		return set, r.restoreRefused(ctx, target, j, refusals, set)
	}
	return set, nil
}

// syncShape gives the target the partitions that were added since. For a push, it also syncs the configs that the copy leaves alone.
func (r *shaper) syncShape(ctx context.Context, target source.Target, jobs []*job) {
	now, set := r.broker.Now(), r.link.Settings()
	for _, j := range jobs {
		j.noteCurrency(now)
	}
	jobs = where(jobs, func(j *job) bool {
		isLastLook := j.Finish && j.Merged().Declared // the promotion can have brought other configs
		return isLastLook || now.Sub(j.live.syncedAt) >= set.Configs.Period || j.live.shape.stateMs != r.stateMs(j)
	})
	states := map[*job]int64{}
	for _, j := range jobs {
		states[j] = r.stateMs(j)
	}
	if len(jobs) == 0 {
		return
	}
	r.noteLaggingMirrors(ctx, jobs)
	found, err := source.DescribeEach(ctx, target, targetNames(jobs))
	failures := map[*job]error{}
	if err == nil {
		failures = r.syncConfigs(ctx, target, jobs, found)
	}
	for _, j := range jobs {
		j.live.syncedAt, j.live.syncProblem = now, mirror.Problem{}
		r.noteShape(j, found[j.Target.Name], states[j])
		failure := cmp.Or(err, failures[j])
		if failure != nil {
			j.live.syncProblem = errcode.Problem(failure)
		}
		if t := found[j.Target.Name]; err == nil && t.Unread == nil {
			j.live.unwritable = nil
			if t.Configs[configplan.TimestampType] == "LogAppendTime" {
				j.live.unwritable = cmp.Or(failure, errRestamps)
			} else if j.Finish && errors.As(failure, new(definitionError)) { // until then, its readers on the target get their records
				j.live.unwritable = failure
			}
		}
		if j.live.unwritable != nil {
			j.live.syncedAt = time.Time{}
		}
	}
}

// syncConfigs returns the errors of the jobs. They share their requests, because no round runs meanwhile, and a move changes all its topics at once.
func (r *shaper) syncConfigs(ctx context.Context, target source.Target, jobs []*job, found map[string]pushplan.Target) map[*job]error {
	failures := map[*job]error{}
	keep := func(step func(*job) error) {
		for _, j := range jobs {
			failures[j] = step(j)
		}
		jobs = where(jobs, func(j *job) bool { return failures[j] == nil })
	}
	keep(func(j *job) error {
		if _, err := r.shape(ctx, target, j, found[j.Target.Name]); err != nil {
			return err
		}
		if err := r.checkDefinition(ctx, target, j, found[j.Target.Name]); err != nil {
			return err
		}
		// The configs for the copy are checked too: a tool that manages the target's topics may have changed them back.
		return r.warnOfReset(ctx, j, found[j.Target.Name])
	})
	changes, err := r.storeCopyConfigs(ctx, target, jobs, found)
	if err == nil {
		err = r.releaseSegments(ctx, target, jobs, found, changes)
	}
	keep(func(j *job) error {
		if err != nil {
			return err
		}
		return r.addCarried(ctx, target, j, found[j.Target.Name], changes)
	})
	r.withholdUnconfirmed(ctx, jobs, found, changes)
	sent := map[string]map[string]*string{}
	for _, j := range jobs {
		name := j.Target.Name
		r.noteUndoneRetention(ctx, j, found[name], changes[name])
		if len(changes[name]) > 0 {
			sent[name] = changes[name]
		}
	}
	failed, err := r.fences.Configure(ctx, target, recordsOf(jobs), sent)
	keep(func(j *job) error {
		if sent[j.Target.Name] == nil {
			return nil
		}
		return cmp.Or(err, j.withRemedy(failed[j.Target.Name]))
	})
	return failures
}

// addCarried adds the configs of the topic that the target gets during the copy to changes.
func (r *shaper) addCarried(ctx context.Context, target source.Target, j *job, t pushplan.Target, changes map[string]map[string]*string) error {
	switch {
	case j.Failback:
		j.live.carried, _ = carry.Configs(r.broker.Metadata.Image(), j.Push, j.topic, j.lastingConfigs(t), r.link.Settings().Configs.Include)
	case j.Merged().Declared:
	case stored.OfMove(j.Push):
		moved, err := r.syncMovedConfigs(ctx, target, j, t, changes[j.Target.Name])
		if err != nil {
			return err
		}
		r.noteFinalConfigs(j, t)
		for name, value := range moved {
			changes[j.Target.Name] = with(changes[j.Target.Name], name, value)
		}
	default:
		carried := configplan.CarriedConfigs(t.Configs, j.topic.Configs, r.link.Settings().Configs.Include)
		for name, value := range carried {
			isHeld := name == pushplan.SegmentMs && j.holdsSegments(t) || name == pushplan.SegmentBytes && j.Merged().Largest > 0
			if !pushplan.ChangesCopy(name) && !isHeld && !(j.fillStep().Open() && pushplan.ChangesFill(name)) {
				changes[j.Target.Name] = with(changes[j.Target.Name], name, &value)
			}
		}
	}
	return nil
}
