package push

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/pushing/writer"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// Producers keep writing to a topic while it is pushed, so its records are copied in two stages. In COPYING, the copier asks the leaders of the
// partitions for one round after the other, and keeps the target's configs and groups up to date in between. That can go on for weeks. It ends when
// the user has asked to finish, and the target is at most one round behind.
//
// In DRAINING, no more records may come: a failback makes the topic read-only, and a push waits until its producers have stopped. The rounds go on
// until each partition is sealed, which means that the target has all of its records, and no others. Producers wait during this stage, which is why
// COPYING leaves it so little to do.

const (
	// storeEvery is how often the compared offsets are stored. After a restart, the comparison continues there.
	storeEvery = 5 * time.Second
	// readOnlyMax is how long errors and quotas may keep the topic of a failback read-only, while it can still become writable.
	readOnlyMax = time.Minute
)

// copier does the stages COPYING and DRAINING.
type copier struct {
	*tracker
	assessor  *assessor
	filler    *filler
	shaper    *shaper
	stager    *stager
	standby   *standby
	expiresAt time.Time // when oldAfter is read again
	oldAfter  time.Duration
}

// copy has the records pushed while this cluster accepts writes.
func (r *copier) copy(ctx context.Context, target source.Target, jobs []*job) ([]transition, error) {
	if r.link.Settings().Paused {
		for _, j := range jobs {
			r.show(j, mirror.Problem{Code: string(mirror.InvalidRequest), Text: "the link is paused"})
		}
		return nil, nil
	}
	writing := where(jobs, func(j *job) bool { return j.method().Writes() })
	r.shaper.syncShape(ctx, target, writing)
	r.stager.stageEarly(ctx, writing)
	inRound := where(writing, func(j *job) bool { return j.fillStep().Writes() })
	r.noteMirrored(ctx, inRound)
	r.notePartial(inRound)
	caughtUp, err := r.round(ctx, target, inRound, isCaughtUp)
	if err != nil {
		return nil, err
	}
	// A lock or config that lands after OPENING would disturb producers until it is undone. They can still write while this stage waits.
	late := func(j *job) bool { return r.fences.Awaits(j.Target.Name) }
	r.mu.Lock()
	caughtUp = slices.DeleteFunc(caughtUp, func(j *job) bool { return !j.live.pace.Forecast().KeepsUp || j.fillStep().Open() || late(j) })
	r.mu.Unlock()
	if caughtUp, err = r.filler.endFirstCopies(ctx, target, caughtUp); err != nil {
		return nil, err
	}
	r.mu.Lock()
	for _, j := range writing {
		j.live.keepsUp = slices.Contains(caughtUp, j)
		if j.live.keepsUp {
			j.live.currentAt = r.broker.Now()
		}
	}
	r.mu.Unlock()
	r.forgetUnsyncedGroups(writing)
	r.syncGroupsInTime(ctx, target, writing)
	if slices.ContainsFunc(jobs, func(j *job) bool { return j.policy().Standby }) {
		r.standby.syncPoint(ctx, target)
		if r.broker.Now().Sub(r.standby.storedAt) >= undoEvery {
			r.standby.storeUndo(ctx, target, r.standby.shown.At)
		}
	}
	ready := where(jobs, func(j *job) bool {
		shallFinish := j.stage() == pushplan.Copying && j.Finish
		hasRecords := !j.method().Writes() || slices.Contains(caughtUp, j)
		return shallFinish && hasRecords && !late(j)
	})
	if ready, err = r.assessor.withoutReaders(ctx, target, r.withoutBlind(ctx, ready)); err != nil {
		return nil, err
	}
	transitions := on(pushplan.OnDone, ready, func(j *job, rec *meta.Push) {
		j.live.failingSince = time.Time{}
		storeProgress(j, rec)
	})
	return transitions, cmp.Or(r.filler.fill(ctx, target, writing), r.watchUnwritten(ctx, target, jobs))
}

// Under load, a partition never has lag 0. So isCaughtUp also accepts one whose target has all that was here one round ago.
func isCaughtUp(p, before writer.Progress) bool {
	hasAll := p.Current || p.Compared.Local >= p.Due()
	hasLastRound := before.Known && p.Compared.Local >= before.Due()
	return p.Known && (hasAll || hasLastRound)
}

// unwrittenPeriod is long, because each look reads the records that only the source has. The switch looks once more.
const unwrittenPeriod = 30 * time.Second

// watchUnwritten ends the waiting failbacks that copy nothing, if their topics get records here. The link then begins others.
func (r *copier) watchUnwritten(ctx context.Context, target source.Target, jobs []*job) error {
	now := r.broker.Now()
	jobs = where(jobs, func(j *job) bool {
		return !j.method().Writes() && !j.Finish && now.Sub(j.live.syncedAt) >= unwrittenPeriod
	})
	found, err := r.assessor.reassess(ctx, target, jobs)
	for j := range found {
		j.live.syncedAt = now
		r.show(j, mirror.Problem{})
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, j := range jobs {
		j.live.keepsUp = found[j] != nil || j.live.keepsUp && j.live.isSurveyed
	}
	return err
}

// round has the leaders work for a moment. It returns the jobs in which each partition passes a test, which also gets its progress a round ago.
func (r *copier) round(ctx context.Context, target source.Target, jobs []*job, test func(now, before writer.Progress) bool) ([]*job, error) {
	r.holdUnwritable(ctx, jobs)
	jobs = r.filter(ctx, jobs, func(j *job) (bool, error) { return true, j.live.unwritable })
	if len(jobs) == 0 {
		return nil, nil
	}
	now := r.broker.Now()
	if now.After(r.expiresAt) {
		r.oldAfter = target.ProducerExpiration(ctx) / 2 // half, to leave room for clocks that differ
		r.expiresAt = now.Add(time.Minute)
	}
	byTopic, ranges := steps(jobs)
	asked := writer.RoundAsked{Steps: byTopic, OldAfter: r.oldAfter, Time: writer.RoundTime, Passed: r.standby.passed}
	asked.Unfinished = r.unfinished(ctx, jobs)
	extraAfter := lateAfter
	isCopying := jobs[0].stage() == pushplan.Copying
	if isCopying {
		if err := r.awaitTurn(ctx); err != nil {
			return nil, err
		}
		defer func() { r.endTurn(extraAfter) }()
		now = r.broker.Now()
		asked.CatchUp = catchingUp(where(jobs, func(j *job) bool { return !j.isHalted() })) // a halted one has failed over
		asked.Time = r.copyTime(r.movedAt)
		if jobs[0].Failback {
			asked.Rate = r.fetchRate()
		}
	}
	asked.Final = r.finals(jobs)
	if jobs[0].isHalted() { // only copyIntact passes such jobs
		asked.Time = haltedRound
	}
	found, missing := writer.RoundQuery.Ask(ctx, r.leader, ranges, asked)
	var due []*job
	advancing := map[*job]bool{}
	passed := r.filter(ctx, jobs, func(j *job) (bool, error) {
		before, parts := j.live.parts, found[j.Topic]
		r.mu.Lock()
		j.live.parts = parts
		j.live.shown = j.live.shown.next(parts, r.broker.Now())
		r.mu.Unlock()
		all, err := found.Complete(j.topic), error(nil)
		for p := range j.topic.Partitions {
			one, known := parts[p]
			switch {
			case j.isHalted() && (one.Spoiled || j.cannotFit(one, before[p])): // see copyIntact
				continue
			case one.Spoiled:
				return false, errcode.Final(mirror.Reason(one.Problem.Code), r.spoiledText(j, p, one.Problem))
			case !known:
				err = cmp.Or(err, missing)
			case one.Problem.Code != "":
				err = cmp.Or(err, progressError(p, one))
				j.live.syncedAt = time.Time{} // someone may have changed a config
			case advances(one, before[p]):
				advancing[j] = true
			}
			if one.End != before[p].End || before == nil {
				j.live.writtenAt = now
			}
			all = all && test(one, before[p])
		}
		j.live.followed = err == nil && found.Every(j.topic, func(one writer.Progress) bool { return one.Followed && !one.Buffer.IsCrowded })
		needsRoom := !found.Every(j.topic, func(one writer.Progress) bool { return !one.Buffer.IsCrowded }) // only stored offsets free records
		if (needsRoom || now.Sub(j.live.storedAt) >= storeEvery) && !slices.Equal(progressOf(j), j.Parts) {
			due = append(due, j)
			j.live.storedAt = now
		}
		if err == nil {
			r.show(j, cmp.Or(j.live.syncProblem, j.live.groupsRefusal, r.measurePace(j, now, all)))
		}
		return all, err
	})
	tookLong := r.broker.Now().Sub(now) >= retryAfter
	for j := range advancing {
		r.busy = true
		extraAfter = writer.RoundTime
		if tookLong { // the round was pause enough after the problem of one partition, and the others must go on
			j.live.notBefore = time.Time{}
		}
	}
	if isCopying {
		r.allowExtraRounds(jobs, passed, &asked)
	}
	return passed, r.amend(ctx, due, storeProgress)
}

// holdUnwritable takes the permits from the pushes whose records the target would change.
func (r *copier) holdUnwritable(ctx context.Context, jobs []*job) {
	jobs = where(jobs, func(j *job) bool { return j.live.unwritable != nil })
	if len(jobs) == 0 || r.awaitTurn(ctx) != nil {
		return
	}
	defer r.endTurn(lateAfter)
	r.mu.Lock()
	for _, j := range jobs {
		j.live.lastRound = lastRound{}
	}
	r.mu.Unlock()
	held, ranges := steps(jobs)
	_, _ = writer.RoundQuery.Ask(ctx, r.leader, ranges, writer.RoundAsked{Held: held}) // after an error, the next step asks again
}

// advances reports whether a partition needs the next round at once.
func advances(now, before writer.Progress) bool {
	if now.Followed {
		return false
	}
	behind := now.Pushed.Local < now.Due() || now.Compared != now.Pushed || !now.Known
	before.Contact = now.Contact // an answer alone is no progress
	return now.Underway || behind && now != before
}

func (r *tracker) spoiledText(j *job, partition int32, problem mirror.Problem) string {
	next := "Delete the topic on the target, and create the push again."
	if j.Failback {
		next = "This cluster's topic is unchanged and writable. Stop the writers on the source. Then run the failback again, which names its options."
	} else if stored.OfMove(j.Push) {
		return fmt.Sprintf("In partition %d, %s.", partition, problem.Text) // the status adds the advice, with what it costs
	}
	return fmt.Sprintf("In partition %d, %s. %s", partition, problem.Text, next)
}

// progressOf returns the partitions of a push with the offsets that were compared by now.
func progressOf(j *job) []meta.PushPart {
	parts := make([]meta.PushPart, j.topic.Partitions)
	for p := range j.topic.Partitions {
		part := stored.PartOf(j.Push, p)
		if now := j.live.parts[p]; now.Known && now.Compared.Local >= part.Local {
			part.Local = now.Compared.Local
			part.Target = now.Compared.Target
			part.Truncations = now.Truncations
			if now.CleanedTo > part.Cut { // rule T2
				part.Cut = kafka.NoOffset
			}
		}
		parts[p] = meta.PushPart(part)
	}
	return parts
}

// storeProgress puts what the leaders have reported into the record of a push, so that a restart continues there.
func storeProgress(j *job, rec *meta.Push) {
	if j.method().Writes() {
		rec.Parts = progressOf(j)
	}
	if stored.StandsBy(rec) {
		starts := startsThere(rec, len(rec.Parts))
		for p := range starts {
			starts[p] = max(starts[p], j.live.parts[int32(p)].TargetStart)
		}
		if slices.Max(starts) > 0 {
			rec.ChangeMerge(func(m *meta.PushDetails) { m.Starts = starts })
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

// drain makes the topics of failbacks read-only, and has the rest pushed and compared.
func (r *copier) drain(ctx context.Context, target source.Target, jobs []*job) ([]transition, error) {
	writing, others := split(r.freeze(ctx, jobs), func(j *job) bool { return j.method().Writes() })
	for _, j := range writing {
		j.live.lacks = r.link.MirrorLag(ctx, j.Topic) // before the round, which then pushes all that the mirror topic had
	}
	r.shaper.syncShape(ctx, target, writing)
	now := r.broker.Now()
	sealed, err := r.round(ctx, target, writing, func(p, _ writer.Progress) bool { return p.Sealed || plant.On("drained-unsealed") })
	if err != nil {
		return nil, err
	}
	for _, j := range inStage(writing, pushplan.Draining) {
		if !slices.Contains(sealed, j) {
			r.limitThrottled(ctx, j)
		}
	}
	sealed = r.filter(ctx, sealed, func(j *job) (bool, error) {
		if j.live.lacks != "" {
			return false, errcode.New(mirror.LagNotZero, "the topic is a mirror topic that has not caught up: "+j.live.lacks)
		}
		// A push does not make its topic read-only, so a record that came later would never arrive.
		staysWritable := !j.Failback && !stored.OfMove(j.Push)
		quiet := r.link.Settings().PromoteQuiet
		if staysWritable && quiet > 0 && now.Sub(j.live.writtenAt) < quiet {
			return false, errcode.New(mirror.LagNotZero, fmt.Sprintf("the topic has had new records in the last %v (promote.quiet.ms). Stop its producers", quiet))
		}
		return true, nil
	})
	sealed = r.filter(ctx, sealed, func(j *job) (bool, error) { return r.mayMove(ctx, j) })
	for _, j := range others { // the survey can wait for a quota, and that time counts if it fails
		j.live.failingSince = cmp.Or(j.live.failingSince, now)
	}
	found, err := r.assessor.reassess(ctx, target, others)
	others = where(others, func(j *job) bool { return found[j] != nil })
	discard := func(j *job, rec *meta.Push) { r.planDiscard(j, found[j], rec) }
	seal := func(j *job, rec *meta.Push) {
		storeProgress(j, rec)
		storeLastStarts(j, rec)
	}
	return slices.Concat(on(pushplan.OnDone, sealed, seal), on(pushplan.OnDone, others, discard)), err
}

// freeze ends the open transactions of failbacks, and has their partitions store their ends. It returns the jobs that need no more of that.
func (r *copier) freeze(ctx context.Context, jobs []*job) []*job {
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
func (r *copier) endTransactions(ctx context.Context, j *job) (done bool, _ error) {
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
