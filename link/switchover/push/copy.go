package push

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/plan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/switchover/carry"
	"github.com/hawserio/hawser/link/switchover/writer"
	"github.com/hawserio/hawser/meta"
)

const (
	// storeEvery is how often the compared offsets are stored. After a restart, the comparison continues there.
	storeEvery = 5 * time.Second
	// readOnlyMax is how long errors may keep the topic of a failback read-only, while it can still become writable.
	readOnlyMax = time.Minute
)

// copy has the records pushed while this cluster accepts writes.
func (r *Runner) copy(ctx context.Context, target source.Target, jobs []*job) error {
	if r.link.Settings().Paused {
		for _, j := range jobs {
			r.show(j, plan.Problem{Code: string(mirror.InvalidRequest), Text: "the link is paused"})
		}
		return nil
	}
	writing := slices.DeleteFunc(slices.Clone(jobs), func(j *job) bool { return !j.method().Writes() })
	r.syncShape(ctx, target, writing)
	r.stageEarly(ctx, writing)
	inRound := slices.DeleteFunc(slices.Clone(writing), func(j *job) bool { return !j.fillStep().Writes() })
	caughtUp, err := r.round(ctx, target, inRound, func(p writer.Progress, before writer.Progress) bool {
		// Under load, a topic never has lag 0. It is close enough if it has all that was there one round ago.
		return p.Known && (p.Compared.Local >= p.Stable || before.Known && p.Compared.Local >= before.Stable)
	})
	if err != nil {
		return err
	}
	r.mu.Lock()
	caughtUp = slices.DeleteFunc(caughtUp, func(j *job) bool { return !j.live.pace.Forecast().KeepsUp || j.fillStep().Open() })
	for _, j := range writing {
		j.live.keepsUp = slices.Contains(caughtUp, j)
	}
	r.mu.Unlock()
	r.syncGroupsInTime(ctx, target, writing)
	if slices.ContainsFunc(jobs, func(j *job) bool { return j.Whole != nil }) {
		r.syncPoint(ctx, target)
		if r.broker.Now().Sub(r.standby.storedAt) >= undoEvery {
			r.storeUndo(ctx, target, r.Standby().At)
		}
	}
	ready := slices.DeleteFunc(slices.Clone(jobs), func(j *job) bool {
		return j.stage() != plan.Copying || !j.Finish || j.method().Writes() && !slices.Contains(caughtUp, j)
	})
	if ready, err = r.withoutReaders(ctx, target, ready); err != nil {
		return err
	}
	err = r.advance(ctx, ready, plan.Draining, func(j *job, rec *meta.Push) {
		j.live.failingSince = time.Time{}
		storeProgress(j, rec)
	})
	return cmp.Or(err, r.fill(ctx, target, writing), r.watchUnwritten(ctx, target, jobs))
}

// unwrittenPeriod is long, because each look reads the records that only the source has. The switch looks once more.
const unwrittenPeriod = 30 * time.Second

// watchUnwritten ends the waiting failbacks that copy nothing, if their topics get records here. The link then begins others.
func (r *Runner) watchUnwritten(ctx context.Context, target source.Target, jobs []*job) error {
	now := r.broker.Now()
	jobs = where(jobs, func(j *job) bool {
		return !j.method().Writes() && !j.Finish && now.Sub(j.live.syncedAt) >= unwrittenPeriod
	})
	if len(jobs) == 0 {
		return nil
	}
	found, err := r.reassess(ctx, target, jobs)
	for j := range found {
		j.live.syncedAt = now
		r.show(j, plan.Problem{})
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, j := range jobs {
		j.live.keepsUp = found[j] != nil
	}
	return err
}

// round has the leaders work for a moment. It returns the jobs in which each partition passes a test, which also gets its progress a round ago.
func (r *Runner) round(ctx context.Context, target source.Target, jobs []*job, test func(now, before writer.Progress) bool) ([]*job, error) {
	jobs = r.filter(ctx, jobs, func(j *job) (bool, error) { return true, j.live.unwritable })
	if len(jobs) == 0 {
		return nil, nil
	}
	now := r.broker.Now()
	if now.After(r.expiresAt) {
		// Half of it leaves room for clocks that differ.
		r.oldAfter, r.expiresAt = target.ProducerExpiration(ctx)/2, now.Add(time.Minute)
	}
	byTopic, ranges := steps(jobs)
	asked := writer.RoundAsked{Steps: byTopic, OldAfter: r.oldAfter, Time: writer.RoundTime, Passed: r.standby.passed}
	if jobs[0].stage() == plan.Copying {
		asked.Time = r.copyTime(r.movedAt)
		if jobs[0].Failback {
			asked.Rate = r.fetchRate()
		}
	}
	found, missing := writer.RoundQuery.Ask(ctx, r.leader, ranges, asked)
	var due []*job
	passed := r.filter(ctx, jobs, func(j *job) (bool, error) {
		before, parts := j.live.parts, found[j.Topic]
		r.mu.Lock()
		j.live.parts = parts
		r.mu.Unlock()
		all, err := found.Complete(j.topic), error(nil)
		for p := range j.topic.Partitions {
			one, known := parts[p]
			switch {
			case one.Spoiled:
				return false, errcode.Final(mirror.Reason(one.Problem.Code), spoiledText(j, p, one.Problem))
			case !known:
				err = cmp.Or(err, missing)
			case one.Problem.Code != "":
				err = cmp.Or(err, partitionError(p, one.Problem))
				j.live.syncedAt = time.Time{} // someone may have changed a config
			case one.Pushed.Local < one.Stable || one.Compared != one.Pushed || !one.Known:
				r.busy = r.busy || one != before[p]
			}
			if one.End != before[p].End || before == nil {
				j.live.writtenAt = now
			}
			all = all && test(one, before[p])
		}
		if now.Sub(j.live.storedAt) >= storeEvery && !slices.Equal(progressOf(j), j.Parts) {
			due, j.live.storedAt = append(due, j), now
		}
		if err == nil {
			r.show(j, cmp.Or(j.live.syncProblem, r.measurePace(j, now, all)))
		}
		return all, err
	})
	return passed, r.advance(ctx, due, "", storeProgress)
}

func spoiledText(j *job, partition int32, problem plan.Problem) string {
	next := "Delete the topic on the target, and create the push again."
	if j.Failback {
		next = "This cluster's topic is unchanged and writable. Stop the writers on the source. Then run the failback again, which names its options."
	}
	return fmt.Sprintf("In partition %d, %s. %s", partition, problem.Text, next)
}

// progressOf returns the partitions of a push with the offsets that were compared by now.
func progressOf(j *job) []meta.PushPart {
	parts := make([]meta.PushPart, j.topic.Partitions)
	for p := range j.topic.Partitions {
		part := stored.PartOf(j.Push, p)
		if now := j.live.parts[p]; now.Known && now.Compared.Local >= part.Local {
			part.Local, part.Target, part.Truncations = now.Compared.Local, now.Compared.Target, now.Truncations
			if now.CleanedTo > part.Cut { // rule T2
				part.Cut = kafka.NoOffset
			}
		}
		parts[p] = meta.PushPart(part)
	}
	return parts
}

func storeProgress(j *job, rec *meta.Push) {
	if j.method().Writes() {
		rec.Parts = progressOf(j)
	}
	if stored.StandsBy(rec) {
		starts := make([]kafka.Offset, len(rec.Parts))
		copy(starts, rec.Merged().Starts)
		for p := range starts {
			starts[p] = max(starts[p], j.live.parts[int32(p)].TargetStart)
		}
		if slices.Max(starts) > 0 {
			rec.ChangeMerge(func(m *meta.PushMerge) { m.Starts = starts })
		}
	}
	if stored.FillStep(rec).Open() {
		changeFill(rec, func(fill *meta.PushFill) {
			for p := range fill.Parts {
				fill.Parts[p].Filled = max(fill.Parts[p].Filled, j.live.parts[int32(p)].Filled)
			}
		})
	}
}

// syncShape gives the target the partitions that were added since. For a push, it also syncs the configs that the copy leaves alone.
func (r *Runner) syncShape(ctx context.Context, target source.Target, jobs []*job) {
	now, set := r.broker.Now(), r.link.Settings()
	jobs = slices.DeleteFunc(slices.Clone(jobs), func(j *job) bool { return now.Sub(j.live.syncedAt) < set.Configs.Period })
	if len(jobs) == 0 {
		return
	}
	found, err := target.Describe(ctx, targetNames(jobs))
	for _, j := range jobs {
		j.live.syncedAt, j.live.syncProblem = now, plan.Problem{}
		failure := err
		if t := found[j.Target.Name]; err == nil {
			_, failure = r.shape(ctx, target, j, t)
			if failure == nil {
				failure = r.syncConfigs(ctx, target, j, t)
			}
		}
		if failure != nil {
			j.live.syncProblem = errcode.Problem(failure)
		}
		if t := found[j.Target.Name]; err == nil {
			j.live.unwritable = nil
			if t.Configs[plan.TimestampType] == "LogAppendTime" {
				j.live.unwritable = cmp.Or(failure, errRestamps)
			}
		}
		if j.live.unwritable != nil {
			j.live.syncedAt = time.Time{}
		}
	}
}

func (r *Runner) syncConfigs(ctx context.Context, target source.Target, j *job, t plan.Target) error {
	// The configs for the copy are checked too: a tool that manages the target's topics may have changed them back.
	if err := r.warnOfReset(ctx, j, t); err != nil {
		return err
	}
	changes, err := r.storeCopyConfigs(ctx, target, []*job{j}, map[string]plan.Target{j.Target.Name: t})
	if err != nil {
		return err
	}
	if j.Failback {
		j.live.carried, _ = carry.Configs(r.broker.Metadata.Image(), j.Push, j.topic, j.lastingConfigs(t), r.link.Settings().Configs.Include)
	} else {
		carried := plan.CarriedConfigs(t.Configs, j.topic.Configs, r.link.Settings().Configs.Include)
		for name, value := range carried {
			if !plan.ChangesCopy(name) && !(j.fillStep().Open() && plan.ChangesFill(name)) {
				changes[j.Target.Name] = with(changes[j.Target.Name], name, &value)
			}
		}
	}
	return leaders.Change(ctx, r.broker, func() error {
		failed, err := target.Configure(ctx, changes)
		return cmp.Or(err, failed[j.Target.Name])
	})
}

// drain makes the topics of failbacks read-only, and has the rest pushed and compared.
func (r *Runner) drain(ctx context.Context, target source.Target, jobs []*job) error {
	var writing, others []*job
	for _, j := range r.freeze(ctx, jobs) {
		if j.method().Writes() {
			writing = append(writing, j)
		} else {
			others = append(others, j)
		}
	}
	for _, j := range writing {
		j.live.lacks = r.link.MirrorLag(ctx, j.Topic) // before the round, which then pushes all that the mirror topic had
	}
	r.syncShape(ctx, target, writing)
	now := r.broker.Now()
	sealed, err := r.round(ctx, target, writing, func(p, _ writer.Progress) bool { return p.Sealed || plant.On("drained-unsealed") })
	if err != nil {
		return err
	}
	sealed = r.filter(ctx, sealed, func(j *job) (bool, error) {
		if j.live.lacks != "" {
			return false, errcode.New(mirror.LagNotZero, "the topic is a mirror topic that has not caught up: "+j.live.lacks)
		}
		// A push does not make its topic read-only, so a record that came later would never arrive.
		if quiet := r.link.Settings().PromoteQuiet; !j.Failback && quiet > 0 && now.Sub(j.live.writtenAt) < quiet {
			return false, errcode.New(mirror.LagNotZero, fmt.Sprintf("the topic has had new records in the last %v (promote.quiet.ms). Stop its producers", quiet))
		}
		return true, nil
	})
	if err := r.advance(ctx, sealed, plan.HandingOver, storeProgress); err != nil || len(others) == 0 {
		return err
	}
	found, err := r.reassess(ctx, target, others)
	if err != nil {
		return err
	}
	return r.advance(ctx, slices.DeleteFunc(others, func(j *job) bool { return found[j] == nil }), plan.HandingOver,
		func(j *job, rec *meta.Push) { r.planDiscard(j, found[j], rec) })
}

// freeze ends the open transactions of failbacks, and has their partitions store their ends. It returns the jobs that need no more of that.
func (r *Runner) freeze(ctx context.Context, jobs []*job) []*job {
	frozen := func(j *job) (bool, error) {
		img := r.broker.Metadata.Image()
		return !j.Failback || stored.FrozenEnds(img, img.Topics[j.Topic], j.Run.String()) != nil, nil
	}
	r.changeRoles(ctx, r.filter(ctx, jobs, func(j *job) (bool, error) {
		if done, _ := frozen(j); done {
			return false, nil
		}
		return r.endTransactions(ctx, j)
	}), writer.RoleAsked{})
	return r.filter(ctx, jobs, frozen)
}

// endTransactions gives open transactions time to end, and then aborts them. No new one can begin (rule R5).
func (r *Runner) endTransactions(ctx context.Context, j *job) (done bool, _ error) {
	open, err := leaders.Transactions(ctx, r.broker, j.topic.Name)
	if err != nil || len(open) == 0 {
		return err == nil, err
	}
	if r.broker.Now().Sub(time.UnixMilli(j.StageMs)) < transactionGrace {
		return false, nil
	}
	aborted, err := leaders.Abort(ctx, r.broker, stored.NewMirror(r.broker.Metadata.Image().Mirrors[j.Topic], j.topic))
	if err != nil {
		return false, errcode.Local(fmt.Errorf("abort open transactions: %w", err))
	}
	r.broker.Logger.Warn("open transactions were aborted for a failback", "link", r.name, "topic", j.topic.Name, "transactions", aborted)
	return true, nil
}

// transactionGrace is short, because a transaction that wants to write more cannot end.
const transactionGrace = time.Second

// changeRoles has the leaders change the roles of partitions, and returns the jobs for which all have done so.
func (r *Runner) changeRoles(ctx context.Context, jobs []*job, asked writer.RoleAsked) []*job {
	if len(jobs) == 0 {
		return nil
	}
	var ranges []leaders.Range
	asked.Steps, ranges = steps(jobs)
	failed, missing := writer.RoleQuery.Ask(ctx, r.leader, ranges, asked)
	return r.filter(ctx, jobs, func(j *job) (bool, error) {
		for p := range j.topic.Partitions {
			if why, known := failed[j.Topic][p]; !known || why != "" {
				return false, cmp.Or(missing, errcode.Local(errors.New(why)))
			}
		}
		return true, nil
	})
}

// limitReadOnly makes the topic of a failback writable again if errors keep it from finishing. Producers wait meanwhile.
func (r *Runner) limitReadOnly(ctx context.Context, j *job) {
	if !j.Failback || j.stage() != plan.Draining && j.stage() != plan.HandingOver || j.Whole != nil && stored.MayOpen(r.broker.Metadata.Image(), j.Push) {
		return
	}
	now := r.broker.Now()
	if j.live.failingSince.IsZero() {
		j.live.failingSince = now
	}
	if now.Sub(j.live.failingSince) < readOnlyMax {
		return
	}
	problem := j.live.problem
	problem.Text = fmt.Sprintf("The failback could not finish within %v, so the topic is writable again: %s. Correct that, and run the "+
		"command again.", readOnlyMax, problem.Text)
	if !j.method().Writes() {
		r.fail(ctx, j, problem)
		return
	}
	// After an error, the next failure comes here again.
	_ = r.advance(ctx, []*job{j}, plan.Copying, func(_ *job, rec *meta.Push) {
		rec.Finish, rec.Error, rec.ErrorText = false, problem.Code, problem.Text
	})
}
