package protect

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/plan"
	"github.com/hawserio/hawser/link/state/standing"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/switchover/fence"
	"github.com/hawserio/hawser/link/switchover/push"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/rest/api"
)

const (
	// retryAfter is the time between two tries to begin the failback of a topic that was refused.
	retryAfter = 3 * time.Second
	// A switch is given up after switchMax if it makes no progress, and after drainMax in any case. Producers wait meanwhile.
	switchMax = time.Minute
	drainMax  = 5 * time.Minute
)

// copy keeps a failback running for each topic, also for new ones. It begins the switch when all are ready.
func (r *Runner) copy(ctx context.Context, s meta.Switchover) (wait, error) {
	if err := r.Pushes.Reopen(ctx); err != nil {
		return wait{}, err
	}
	if err := r.dropImpossibleFences(ctx, s); err != nil {
		return wait{}, err
	}
	s, _ = r.record()
	if w, err := r.beginFailbacks(ctx, s); w.text != "" || err != nil {
		return w, err
	}
	topics := r.returningTopics(s)
	if len(topics) == 0 && !s.Return.Finish {
		return wait{}, r.store(ctx, s, plan.StepHere, nil) // commands for single topics have returned them
	}
	if !s.Return.Finish || slices.ContainsFunc(topics, func(t standing.Topic) bool { return !t.Handed && (!t.KeepsUp || t.Problem != "") }) {
		return wait{}, nil
	}
	asking, cancel := context.WithTimeout(ctx, askMax)
	defer cancel()
	readers, err := r.Pushes.Readers(asking)
	var reasons standing.Same
	for _, topic := range slices.Sorted(maps.Keys(readers)) {
		reasons.Add(topic, readers[topic])
	}
	if err != nil || len(readers) > 0 {
		return waitFor(&reasons), err
	}
	options := *s.Return
	options.SwitchMs, s.Return, s.Undone = r.nowMs(), &options, ""
	return wait{}, r.store(ctx, s, plan.StepSwitching, nil)
}

// returningTopics has the facts of the topics that are not mirror topics yet.
func (r *Runner) returningTopics(s meta.Switchover) []standing.Topic {
	return slices.DeleteFunc(r.topics(r.image()), func(t standing.Topic) bool { return t.State.Live() || slices.Contains(s.Return.Leave, t.Name) })
}

// beginFailbacks gives the stored command to the topics that have not got it. A failback that has ended since is not repeated by itself.
func (r *Runner) beginFailbacks(ctx context.Context, s meta.Switchover) (wait, error) {
	img := r.image()
	a := r.away(img, s, s.Return.Leave)
	var ended []string
	topics := slices.DeleteFunc(a.returning(), func(name string) bool {
		switch p := img.FailbackOf(img.TopicIDs[name]); {
		case stored.Running(p):
			return r.issuedMs == s.Return.AtMs || stored.StageOf(p).ReadOnly()
		case p != nil && p.StageMs > s.Return.AtMs && stored.StageOf(p) != plan.Complete:
			ended = append(ended, name)
			return true
		}
		return false
	})
	if len(topics) > 0 {
		if r.Broker.Now().Before(r.retryAt) && r.issuedMs == s.Return.AtMs {
			r.mu.Lock()
			defer r.mu.Unlock()
			return wait{text: cmp.Or(r.waits.text, "A topic has not begun to return."), stuck: r.waits.stuck}, nil
		}
		if w, err := r.issue(ctx, s, topics, a.created); w.text != "" || err != nil {
			return w, err
		}
	}
	if len(ended) > 0 {
		return wait{text: "The failback has ended for " + standing.List(ended) + ", so no topic switches.", stuck: true}, nil
	}
	return wait{}, nil
}

func (r *Runner) issue(ctx context.Context, s meta.Switchover, topics, created []string) (wait, error) {
	outcomes, err := r.Pushes.Command(ctx, pushCommand(*s.Return, topics, created))
	if ctx.Err() != nil {
		return wait{}, ctx.Err()
	}
	var reasons standing.Same
	stuck := false
	for _, out := range outcomes {
		if out.Code != 0 {
			reasons.Add(out.Topic, cmp.Or(withoutOptions(out.Text), out.Text))
			stuck = stuck || out.Found.NeedsMethod || len(out.Missing) > 0
		}
	}
	w := waitFor(&reasons)
	w.stuck, r.issuedMs = stuck, s.Return.AtMs
	if w.text != "" || err != nil {
		r.retryAt = r.Broker.Now().Add(retryAfter)
	}
	return w, err
}

// switchBack makes all topics read-only, and waits until the source has everything. Then it decides that the source is live.
func (r *Runner) switchBack(ctx context.Context, s meta.Switchover) (wait, error) {
	img, took := r.image(), r.Broker.Now().Sub(time.UnixMilli(s.StepMs))
	var draining, copying []string
	for _, t := range r.returningTopics(s) {
		switch p := img.FailbackOf(img.TopicIDs[t.Name]); {
		case p == nil || stored.Handed(p):
		case !stored.Running(p) || stored.StageOf(p) == plan.Copying && p.StageMs > s.StepMs:
			return wait{}, r.giveUp(ctx, s, fmt.Sprintf("Topic '%s' could not finish. %s", t.Name, p.ErrorText), nil)
		case stored.StageOf(p).ReadOnly():
			draining = append(draining, t.Name)
		default:
			copying = append(copying, t.Name)
		}
	}
	if len(copying) > 0 && took > switchMax || len(draining) > 0 && took > drainMax {
		return wait{}, r.giveUp(ctx, s, fmt.Sprintf("%s had not finished after %s.", standing.List(append(copying, draining...)), standing.Duration(&took)), nil)
	}
	if len(copying)+len(draining) > 0 {
		return wait{}, r.Pushes.Finish(ctx)
	}
	settled := false
	err := r.withAdmin(ctx, nil, func(ctx context.Context, a admin) (err error) {
		_, settled, err = r.access().Carry(ctx, a, s.Rebuilt)
		return err
	})
	switch {
	case settled:
		reportCopies(&s, r.image(), r.mirrors(r.image()))
		defer r.Pushes.Wake()
		return wait{}, r.store(ctx, s, plan.StepOpening, nil)
	case ctx.Err() == nil && r.Broker.Now().Sub(time.UnixMilli(s.StepMs)) > switchMax && err != nil, took > drainMax:
		return wait{}, r.giveUp(ctx, s, fmt.Sprintf("The source has not taken the ACLs and quotas: %v.", cmp.Or(err, context.DeadlineExceeded)), nil)
	}
	return wait{text: "Not all brokers of the source have the ACLs yet."}, err
}

// giveUp makes all topics writable again. They keep copying, and the operator decides about the next try.
func (r *Runner) giveUp(ctx context.Context, s meta.Switchover, why string, admin map[string]string) error {
	options := *s.Return
	options.Finish, s.Return, s.Undone = false, &options, why
	if err := r.store(ctx, s, plan.StepCopying, admin); err != nil {
		return err
	}
	return r.Pushes.Reopen(ctx)
}

// open waits until all topics are mirror topics, and removes what is left of the outage.
func (r *Runner) open(ctx context.Context, s meta.Switchover) (wait, error) {
	if err := r.Pushes.Finish(ctx); err != nil { // one may have gone back just before the decision
		return wait{}, err
	}
	img := r.image()
	var deleted []string
	for _, f := range r.Pushes.Fences() {
		if f.Topic == "" && f.State != plan.FenceLifting && img.TopicByName(r.Remote.Settings().Prefix+f.SourceTopic) == nil {
			deleted = append(deleted, f.SourceTopic)
		}
	}
	if len(deleted) > 0 {
		_, err := r.Pushes.Fence(ctx, fence.Command{Lift: true, Topics: deleted})
		return wait{}, err
	}
	topics := r.returningTopics(s)
	if slices.ContainsFunc(topics, func(t standing.Topic) bool { return t.Stage != "" && !t.Stage.Ended() }) {
		return wait{}, nil
	}
	if len(topics) > 0 { // a failover of single topics has ended their failbacks
		s.Return = nil
		return wait{}, r.store(ctx, s, plan.StepHere, nil)
	}
	for _, f := range r.Pushes.Fences() {
		if f.State == plan.FenceLifting {
			return wait{text: fmt.Sprintf("The fence on '%s' is not lifted yet. %s", f.SourceTopic, sentence(f.Problem.Text))}, nil
		}
	}
	var notes []string
	err := r.withAdmin(ctx, nil, func(ctx context.Context, a admin) error {
		// Once more, because removing a lock also removes an equal ACL of the user.
		found, _, err := r.access().Carry(ctx, a, s.Rebuilt)
		if err == nil {
			notes, err = deleteTopics(ctx, a, s.Return.Delete)
		}
		if err != nil {
			return err
		}
		return r.access().Follow(ctx, found)
	})
	if err == nil && s.Rebuilt {
		err = r.dropHidden(ctx)
	}
	if err != nil {
		return wait{}, err
	}
	if late := r.away(r.image(), s, s.Return.Leave).created; len(late) > 0 {
		notes = append(notes, "These topics were created during the switch, and stay on this cluster: "+standing.List(late)+".")
	}
	r.reportReturn(&s, notes)
	return wait{}, r.end(ctx, s)
}

// deleteTopics deletes topics of the source. A refusal does not keep the link from ending its outage.
func deleteTopics(ctx context.Context, a admin, topics map[string]kafka.TopicID) (notes []string, _ error) {
	for _, name := range slices.Sorted(maps.Keys(topics)) {
		switch err := a.DeleteTopic(ctx, name, topics[name]); {
		case err == nil:
		case slices.Contains([]kafka.ErrorCode{kafka.TopicDeletionDisabled, kafka.TopicAuthorizationFailed, kafka.PolicyViolation, kafka.UnsupportedVersion},
			kafka.CodeOf(err)):
			notes = append(notes, fmt.Sprintf("Topic '%s' stays on the source: %v.", name, err))
		default:
			return nil, err
		}
	}
	return notes, nil
}

// dropHidden deletes the link's copies of the internal topics of a source that has lost them. The link then mirrors the new ones.
func (r *Runner) dropHidden(ctx context.Context) error {
	for _, m := range stored.WithHidden(r.image(), r.ID, nil) {
		if err := r.Broker.DeleteTopic(ctx, m.Topic.ID); err != nil {
			return fmt.Errorf("delete the old copy of %s: %w", m.Rec.SourceTopic, err)
		}
	}
	return nil
}

// end lets the link follow its source again.
func (r *Runner) end(ctx context.Context, s meta.Switchover) error {
	amend(&s, func(report *api.OutageReport) { report.Ended = timeText(r.nowMs()) })
	s.Return, s.Missing, s.Undone, s.Unfenced, s.Rebuilt = nil, nil, "", "", false
	if err := r.store(ctx, s, plan.StepEnded, nil); err != nil {
		return err
	}
	r.Tasks.Poke()
	r.Pushes.Wake()
	r.check()
	return nil
}

// cancelReturn ends the failbacks of all topics, which undo their changes of the source.
func (r *Runner) cancelReturn(ctx context.Context, cmd Command, p *planning, s meta.Switchover) error {
	img := r.image()
	var running, incomplete, filled []string
	for _, m := range r.mirrors(img) {
		if rec := img.FailbackOf(m.Topic.ID); stored.Running(rec) && rec.Whole != nil {
			running = append(running, m.Topic.Name)
			if rec.Target.Deleted {
				incomplete = append(incomplete, m.Topic.Name)
			}
			if fill := rec.Merged().Fill; fill != nil && plan.FillStep(fill.Step).MayShow() {
				filled = append(filled, m.Topic.Name)
			}
		}
	}
	if len(running) == 0 && s.Return == nil {
		p.finished("The link has no failback to cancel.")
		return nil
	}
	p.Summary = "The failback is canceled. This cluster stays live."
	p.about("Restore", "the configs and ACLs of %s on the source: %s. The copied records stay there", running)
	p.about("Delete", "the copies of %s instead, because consumers would get their fillers: %s", filled)
	if len(incomplete) > 0 {
		p.warn("The source has only an incomplete copy of %s. The next failback creates these topics again.", standing.List(incomplete))
	}
	if p.stops(cmd) {
		return nil
	}
	s.Return, s.Undone = nil, ""
	if err := r.store(ctx, s, plan.StepHere, cmd.Admin); err != nil {
		return err
	}
	return r.abandon(ctx)
}

// abandon ends the failbacks of the whole link after their command was canceled.
func (r *Runner) abandon(ctx context.Context) error {
	img := r.image()
	running := names(r.mirrors(img), func(m stored.Mirror) bool {
		rec := img.FailbackOf(m.Topic.ID)
		return stored.Running(rec) && rec.Whole != nil && !rec.Stop
	})
	if len(running) == 0 {
		return nil
	}
	_, err := r.Pushes.Command(ctx, push.Command{Verb: push.Abandon, Topics: running})
	return err
}
