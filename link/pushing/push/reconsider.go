package push

import (
	"context"
	"fmt"
	"time"

	"github.com/hawserio/hawser/link/pushing/writer"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// Repeating a stage does not help if the target has lost the topic, or if a service of that cluster keeps writing to it.

const (
	// reconsiderEvery is how often a push that has a problem looks for these causes.
	reconsiderEvery = 5 * time.Second
	// missingMax is how long the target may lack a topic. A broker that has just started can be behind.
	missingMax = 30 * time.Second
)

const copiedAgain = "the topic no longer exists there, so it is copied again"

// Somebody who frees the disk of a standby must learn why the topic is back. So its new push has this warning, for lostTopicShown.
const (
	lostTopicWarning = "The topic was deleted on the standby, and hawser has created it again. If it needs no standby, exclude it in " +
		"--auto-mirror of 'hawser link update', and then delete its mirror topic."
	lostTopicShown = 3 * 24 * time.Hour
)

func warnOfLostTopic(c candidate) {
	if c.old != nil && c.old.ErrorText == copiedAgain && stored.PolicyOf(c.rec).Final {
		c.out.warn(lostTopicWarning)
	}
}

// reconsider returns the jobs that go on with their stage.
func (r *Runner) reconsider(ctx context.Context, target source.Target, stage pushplan.Stage, jobs []*job) ([]*job, error) {
	if stage.After(pushplan.OnLost) == "" && stage.After(pushplan.OnYielded) == "" {
		return jobs, nil
	}
	now := r.broker.Now()
	troubled := where(jobs, func(j *job) bool {
		waits := j.live.problem.Code != "" || j.live.topicLost || j.isHalted()
		return j.live.spoiled != nil || waits && now.Sub(j.live.reconsideredAt) >= reconsiderEvery
	})
	if err := r.findLostTopics(ctx, target, troubled); err != nil {
		return nil, err
	}
	if err := r.yieldToWriters(ctx, target, where(troubled, r.mayYield)); err != nil {
		return nil, err
	}
	for _, j := range troubled {
		j.live.reconsideredAt = now
		if j.live.spoiled != nil && !r.mayYield(j) && stored.Running(j.Push) {
			r.end(ctx, pushplan.OnError, j, errcode.Problem(j.live.spoiled))
		}
	}
	return where(jobs, func(j *job) bool { return j.stage() == stage && j.live.spoiled == nil && !j.live.topicLost }), nil
}

// findLostTopics ends the pushes whose topics the target has lost. The next command creates them again. A failback that may have opened its source
// waits instead, because both clusters would accept writes.
func (r *Runner) findLostTopics(ctx context.Context, target source.Target, jobs []*job) error {
	jobs = where(jobs, func(j *job) bool { return !j.Target.ID.IsZero() && j.stage().After(pushplan.OnLost) != "" })
	if len(jobs) == 0 {
		return nil
	}
	found, err := source.DescribeEach(ctx, target, targetNames(jobs))
	if err != nil {
		return err
	}
	for _, j := range jobs {
		j.live.topicLost = isLost(j, found[j.Target.Name], r.broker.Now())
		if err := r.datePositions(ctx, j); err != nil {
			return err
		}
		gone := errcode.Problem(errcode.Differs("topic '%s' no longer exists on the other cluster. Run the command again", j.Target.Name))
		if stored.OfMove(j.Push) {
			gone.Text = copiedAgain
		}
		switch {
		case !j.live.topicLost:
		case j.stage().After(pushplan.OnLost) != j.stage():
			r.end(ctx, pushplan.OnLost, j, gone)
		case j.Failback:
			r.show(j, errcode.Problem(errcode.Differs("the source has lost the topic, so this cluster keeps its records. %s", writer.FailBackAgain)))
		default:
			r.end(ctx, pushplan.OnPushLost, j, gone)
		}
	}
	return nil
}

func isLost(j *job, t pushplan.Target, now time.Time) bool {
	if t.Exists || checkVisible(j, t) != nil {
		j.live.missingSince = time.Time{}
		isAnother := t.Exists && !t.ID.IsZero() && t.ID != j.Target.ID
		return isAnother && !stored.AwaitsCommand(j.Push)
	}
	if j.live.missingSince.IsZero() {
		j.live.missingSince = now
	}
	return now.Sub(j.live.missingSince) >= missingMax
}

// mayYield reports whether a failback of the whole link is locking a topic for which it seems to have no records.
func (r *tracker) mayYield(j *job) bool {
	const markers = 64 // of the transactions that the failover has aborted
	states := r.broker.Metadata.Image().Partitions[j.Topic]
	if !j.policy().Leads || j.method() != pushplan.SameOffsets || j.stage().After(pushplan.OnYielded) == "" || states == nil || j.live.written {
		return false
	}
	for p, entry := range states.List {
		if entry.Stop == nil || j.live.parts[int32(p)].End > max(entry.Stop.GapEnd, entry.Stop.Offset+markers) {
			return false
		}
	}
	return true
}

// yieldToWriters lets topics mirror the source as it is, if their only writer has passed the lock there (rule L4). The other spoiled ones fail.
func (r *Runner) yieldToWriters(ctx context.Context, target source.Target, jobs []*job) error {
	jobs = where(jobs, func(j *job) bool { return j.live.spoiled != nil || j.stage() != pushplan.Checking })
	if len(jobs) == 0 {
		return nil
	}
	list := make([]*assessment, len(jobs))
	for i, j := range jobs {
		list[i] = &assessment{rec: j.Push, topic: j.topic, prepare: true, earlier: j.Parts, img: r.broker.Metadata.Image()}
	}
	if err := r.assessor.assessStored(ctx, target, list); err != nil {
		return err
	}
	for i, j := range jobs {
		a := list[i]
		for p, s := range a.facts.Parts {
			j.live.written = j.live.written || s.Written
			a.facts.PassedLock = a.facts.PassedLock || s.Unmirrored.End > stored.PartOf(j.Push, int32(p)).Base
		}
		if a.err == nil {
			a.plan = pushplan.PlanPush(a.facts)
		}
		switch {
		case a.err != nil && !errcode.IsFinal(a.err):
			r.failed(ctx, j, a.err)
		case a.facts.PassedLock && a.plan.Method == pushplan.MirrorAgain && !a.plan.Obstacle.Blocks():
			r.failed(ctx, j, r.yield(ctx, j, a))
		case j.live.spoiled != nil:
			r.end(ctx, pushplan.OnError, j, errcode.Problem(j.live.spoiled))
		}
	}
	return nil
}

// yield changes the method of a running failback. Its lock and its temporary configs go at the end, as those of the other topics.
func (r *Runner) yield(ctx context.Context, j *job, a *assessment) error {
	if err := r.stager.dropStaging(ctx, []*job{j}); err != nil {
		return err
	}
	warning := fmt.Sprintf("A writer that the lock does not stop is the only one of topic '%s'. So the topic is mirrored as the source has it.", j.Target.Name)
	if saved := j.Merged().Overwritten; saved != "" {
		warning += fmt.Sprintf(" Some keys may have got the values of this cluster before. Topic '%s' has their earlier values.", saved)
	}
	err := r.interject(ctx, pushplan.OnYielded, []*job{j}, func(_ *job, rec *meta.Push) {
		a.applyTo(rec)
		rec.Warnings = withNew(rec.Warnings, []string{warning})
	})
	if err != nil {
		return err
	}
	j.live.spoiled = nil
	j.live.syncedAt = time.Time{}
	r.mu.Lock()
	defer r.mu.Unlock()
	j.live.parts = nil
	j.live.shown = reading{}
	j.live.problem = mirror.Problem{}
	return nil
}
