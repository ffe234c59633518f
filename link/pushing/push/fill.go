package push

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/footprint"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// The steps of a push with fillers. No consumer may get one, so they are gone before the topic can be read, or the topic is (rule F12).

// filler owns the steps of pushes with fillers.
type filler struct {
	*tracker
	locker *locker
	shaper *shaper
}

func (j *job) fillStep() pushplan.FillStep { return stored.FillStep(j.Push) }

const fillersShow = "Without a lock, a consumer that reads the topic on the other cluster during the copy gets records without key and value. " +
	"Start consumers there only when the copy has caught up."

func withoutFillers(why string) string {
	return "The offsets that compaction has left without a record get markers, which are much slower than fillers: " + why + "."
}

// applyFill puts the offsets of the fillers into the record, or removes them if the push no longer creates the topic.
func (a *assessment) applyFill(m *meta.PushDetails) {
	if m.Fill == nil || !a.isNew() {
		m.Fill = nil
		return
	}
	m.Fill = &meta.PushFill{Step: string(pushplan.FillPlanned), Saves: m.Fill.Saves, Rises: a.beginsEarly()}
	for _, s := range a.facts.Parts {
		m.Fill.Parts = append(m.Fill.Parts, meta.FillPart(s.Fill))
	}
}

// changeFill replaces the fill of a record by a changed copy.
func changeFill(rec *meta.Push, change func(*meta.PushFill)) {
	if fill := rec.Merged().Fill; fill != nil {
		next := &meta.PushFill{Step: fill.Step, Parts: slices.Clone(fill.Parts), Saves: fill.Saves, Rises: fill.Rises}
		change(next)
		rec.ChangeMerge(func(m *meta.PushDetails) { m.Fill = next })
	}
}

// lastingConfigs returns the configs that the target's topic has without the push.
func (j *job) lastingConfigs(t pushplan.Target) map[string]string {
	configs := maps.Clone(t.Configs)
	for name := range j.Target.Changed {
		configs[name] = footprint.ConfigsOf(j.Push).Lasting(t, name).Value
	}
	return configs
}

// admitFillers returns the jobs that may begin to copy. Those with fillers lock consumers out first, or do without fillers.
func (r *filler) admitFillers(ctx context.Context, target source.Target, jobs []*job, found map[string]pushplan.Target) ([]*job, error) {
	filling := slices.DeleteFunc(slices.Clone(jobs), func(j *job) bool { return j.fillStep() != pushplan.FillPlanned })
	if len(filling) == 0 {
		return jobs, nil
	}
	changes := map[string]map[string]*string{}
	for _, j := range filling {
		for name, value := range j.cleaningConfigs(found[j.Target.Name]) {
			changes[j.Target.Name] = with(changes[j.Target.Name], name, &value)
		}
	}
	refusals, err := target.TryConfigs(ctx, changes)
	var existing []aclplan.ACL
	if err == nil && slices.ContainsFunc(filling, func(j *job) bool { return !j.NoLock }) {
		existing, err = target.ACLs(ctx)
	}
	if err != nil {
		return nil, err
	}
	deletes, _ := deletesTopics(ctx, target) // it is true if that is unknown
	reasons, hasCleaner := map[*job]string{}, target.HasCleaner(ctx)
	for _, j := range filling {
		why := refusals[j.Target.Name]
		if why != nil && !refusesConfig(why) {
			return nil, why
		}
		if !j.NoLock {
			_, reasons[j] = aclplan.ReadLock(aclplan.WithoutACLs(existing, stored.PlanACLs(j.Target.Lock)), j.Target.Name, j.Principal)
		}
		if why != nil {
			reasons[j] = why.Error()
		}
		if !deletes || !j.Merged().Declared && slices.Contains(found[j.Target.Name].Denied, "DELETE") { // it would stay locked for good
			reasons[j] = cannotDelete
		}
		reasons[j] = cmp.Or(j.cannotClean(found[j.Target.Name], hasCleaner, r.broker.Now().UnixMilli()), reasons[j])
	}
	held, filling := split(filling, func(j *job) bool { return r.awaitsMarkers(j, reasons[j]) })
	jobs = where(jobs, func(j *job) bool { return !slices.Contains(held, j) })
	dropped := slices.DeleteFunc(slices.Clone(filling), func(j *job) bool { return reasons[j] == "" })
	err = r.amend(ctx, dropped, func(j *job, rec *meta.Push) {
		rec.ChangeMerge(func(m *meta.PushDetails) { m.Fill = nil })
		rec.Warnings = withNew(rec.Warnings, []string{withoutFillers(reasons[j])})
	})
	if err != nil {
		return nil, err
	}
	if locked, err := r.locker.applyLocks(ctx, filling); !locked {
		return slices.DeleteFunc(jobs, func(j *job) bool { return slices.Contains(filling, j) }), err
	}
	return slices.DeleteFunc(jobs, func(j *job) bool { return j.stage() != pushplan.Preparing }), nil
}

// fill takes the pushes with fillers to their next step, if they are ready for it. Those that write have just had their round.
func (r *filler) fill(ctx context.Context, target source.Target, jobs []*job) error {
	if err := r.noteMarkers(ctx, jobs); err != nil {
		return err
	}
	var done, waiting []*job
	for _, j := range jobs {
		switch step := j.fillStep(); {
		case !step.Open() || j.stage() != pushplan.Copying:
		case !step.Writes():
			waiting = append(waiting, j)
		case j.atLimit():
			done = append(done, j)
		}
	}
	done, err := r.raiseFills(ctx, done)
	if err == nil {
		done, err = r.checkRolls(ctx, target, done)
	}
	if err != nil {
		return err
	}
	configured, err := r.configureStep(ctx, target, waiting)
	if err != nil {
		return err
	}
	done = append(done, r.filter(ctx, configured, func(j *job) (bool, error) {
		if !r.settled(j) || j.fillStep() != pushplan.Cleaning {
			return r.settled(j), nil
		}
		return r.isClean(ctx, target, j)
	})...)
	from := map[*job]pushplan.FillStep{}
	for _, j := range done {
		from[j], r.busy, j.live.settledAt, j.live.lockedAt = j.fillStep(), true, time.Time{}, time.Time{}
		r.show(j, mirror.Problem{})
		r.mu.Lock()
		j.live.pace = pushplan.Pace{} // the steps have different rates
		r.mu.Unlock()
	}
	return r.amend(ctx, done, func(j *job, rec *meta.Push) {
		if stored.FillStep(rec) == from[j] {
			storeProgress(j, rec)
			changeFill(rec, func(fill *meta.PushFill) { fill.Step = string(from[j].Next()) })
		}
		if !stored.FillStep(rec).Open() {
			rec.Warnings = slices.DeleteFunc(slices.Clone(rec.Warnings), func(text string) bool { return text == fillersShow })
		}
	})
}

// atLimit reports whether all partitions were compared up to where the step ends.
func (j *job) atLimit() bool {
	for p, part := range progressOf(j) {
		if part.Local < stored.FillPart(j.Push, int32(p)).Limit(j.fillStep()) {
			return false
		}
	}
	return true
}

// configureStep returns the jobs for which all brokers of the target have the configs of their step.
func (r *filler) configureStep(ctx context.Context, target source.Target, jobs []*job) ([]*job, error) {
	if len(jobs) == 0 {
		return nil, nil
	}
	found, err := source.DescribeEach(ctx, target, targetNames(jobs))
	if err != nil {
		return nil, err
	}
	jobs = r.shaper.shapeAll(ctx, target, jobs, found)
	changes, err := r.shaper.storeCopyConfigs(ctx, target, jobs, found)
	if err != nil {
		return nil, err
	}
	for _, j := range jobs {
		if len(changes[j.Target.Name]) > 0 {
			j.live.settledAt = time.Time{}
		} else if j.live.settledAt.IsZero() { // before a restart, only one broker may have got them
			for name := range pushplan.FillConfigs(j.fillStep(), nil) {
				if value, set := found[j.Target.Name].Set[name]; set {
					j.live.awaited = with(j.live.awaited, name, &value)
				}
			}
		}
	}
	return r.shaper.configure(ctx, target, jobs, changes)
}

// dropFilled deletes the topics that may still have fillers or are to be discarded, and returns the other jobs. Their lock stays until then.
func (r *filler) dropFilled(ctx context.Context, target source.Target, jobs []*job) ([]*job, error) {
	filled := slices.DeleteFunc(slices.Clone(jobs), func(j *job) bool {
		return !j.fillStep().MayShow() && !j.Merged().Discards || plant.On("fillers-left-by-cancel")
	})
	if len(filled) == 0 {
		return jobs, nil
	}
	found, err := target.Describe(ctx, targetNames(filled))
	if err != nil {
		return nil, err
	}
	return r.filter(ctx, jobs, func(j *job) (bool, error) {
		t := found[j.Target.Name]
		if !slices.Contains(filled, j) || !t.Exists || t.ID != j.Target.ID {
			return true, checkVisible(j, t)
		}
		repeatsDeletion := j.policy().Final && j.Merged().Discards // a topic of a standby follows the live Kafka, whoever has created it
		if j.Merged().Declared && !repeatsDeletion {
			return false, errDeclaredFillers
		}
		var err error
		if j.fillStep().MayShow() {
			err = r.leader.CheckOnlyCopy(ctx, target, j.Push, t)
		}
		if err == nil {
			err = leaders.Change(ctx, r.broker, func() error { return target.DeleteTopic(ctx, j.Target.Name, j.Target.ID) })
		}
		if err != nil && !j.fillStep().MayShow() {
			return false, fmt.Errorf("delete the incomplete copy of topic '%s' on the other cluster: %w", j.Target.Name, err)
		}
		if err != nil {
			return false, fmt.Errorf("topic '%s' has fillers on the other cluster, so it must be deleted there before it can be unlocked: %w", j.Target.Name, err)
		}
		r.busy = true
		return false, nil
	}), nil
}
