package protect

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/obstacle"
	"github.com/hawserio/hawser/link/state/plan"
	"github.com/hawserio/hawser/link/state/standing"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/switchover/fence"
	"github.com/hawserio/hawser/meta"
)

const (
	// nearRPO is how far a topic may be behind when a planned failover takes the source from its producers.
	nearRPO = 10 * time.Second
	// An emergency failover stores its fences when all topics accept writes, or after lateFence.
	lateFence = 10 * time.Second
	// followMax is how long a reversal waits for the other cluster to mirror the topics.
	followMax = 10 * time.Second
)

// fence lets the topics catch up, fences the source, and waits for its last records. Until it is done, a cancel undoes everything.
func (r *Runner) fence(ctx context.Context, s meta.Switchover) (wait, error) {
	missing, coming, err := r.sourceOnly(ctx)
	if err != nil {
		return wait{}, fmt.Errorf("list the topics of the source: %w", err)
	}
	for _, name := range coming {
		if err := r.Mirrors.CreateMirror(ctx, name); err == nil {
			missing = slices.DeleteFunc(missing, func(one string) bool { return one == r.Remote.Settings().Prefix+name })
		}
	}
	img := r.image()
	link, following := img.Links[r.ID], slices.DeleteFunc(r.mirrors(img), func(m stored.Mirror) bool { return !m.State.Fetches() })
	if link == nil {
		return wait{}, errDeleted
	}
	behind := standing.Names(r.topics(img), func(t standing.Topic) bool {
		return t.State.Follows() && (t.RPO == nil || *t.RPO > nearRPO)
	})
	if len(behind) > 0 {
		return wait{text: fmt.Sprintf("%s catching up: %s.", standing.Counted(len(behind), "topic is", "topics are"), standing.List(behind))}, nil
	}
	if s.Fence && !settings.Forwards(link) { // a fence would also deny the forwarded writes
		if w, err := r.fenceAll(ctx, s); w.text != "" || err != nil {
			return w, err
		}
	}
	if !settings.Bidirectional(link) && !settings.Forwards(link) { // a reversal and a forwarding promotion stop the producers themselves
		if w, err := r.awaitLastRecords(ctx, following); w.text != "" || err != nil {
			return w, err
		}
	}
	r.Tasks.Poke()
	s.Missing, s.Fence = missing[:min(len(missing), missingMax)], s.Fence && settings.Forwards(link)
	return wait{}, r.store(ctx, s, plan.StepPromoting, nil)
}

// fenceAll waits until the source of each topic is fenced.
func (r *Runner) fenceAll(ctx context.Context, s meta.Switchover) (wait, error) {
	if refusal, err := r.storeFences(ctx); err != nil || refusal != "" {
		s.Fence, s.Unfenced = false, refusal
		return wait{text: "The source cannot be fenced."}, errors.Join(err, r.storeIf(ctx, err == nil, s))
	}
	var pending standing.Same
	for _, f := range r.Pushes.Fences() {
		if f.State != plan.Fenced && f.Topic != "" {
			pending.Add(f.Topic, "The fence is not in effect yet. "+sentence(f.Problem.Text))
		}
	}
	return waitFor(&pending), nil
}

func (r *Runner) storeIf(ctx context.Context, do bool, s meta.Switchover) error {
	if !do {
		return nil
	}
	return r.store(ctx, s, plan.Step(s.Step), nil)
}

// storeFences gives each topic a fence that has none. It does not need the source. refusal says why that cannot be fenced.
func (r *Runner) storeFences(ctx context.Context) (refusal string, _ error) {
	img := r.image()
	unfenced := names(r.mirrors(img), func(m stored.Mirror) bool {
		return m.State != mirror.Failed && img.Fences[meta.FenceID(r.ID, m.Rec.SourceTopic)] == nil && !stored.Running(img.FailbackOf(m.Topic.ID))
	})
	if len(unfenced) == 0 {
		return "", nil
	}
	_, err := r.Pushes.Fence(ctx, fence.Command{Topics: unfenced})
	if obstacle.Of(err).Blocks() {
		return err.Error(), nil
	}
	return "", err
}

// awaitLastRecords waits until a promotion would end at once, and would abort no transaction that can still commit on the source.
func (r *Runner) awaitLastRecords(ctx context.Context, following []stored.Mirror) (wait, error) {
	if len(following) == 0 {
		return wait{}, nil
	}
	all := names(following, func(stored.Mirror) bool { return true })
	outcomes, err := r.Mirrors.Command(ctx, TopicCommand{Event: mirror.PromoteAsked, Topics: all, ValidateOnly: true})
	if err != nil {
		return wait{}, err
	}
	var reasons standing.Same
	for _, out := range outcomes {
		if out.Waits != "" {
			reasons.Add(out.Topic, sentence(out.Waits))
		}
	}
	states, err := leaders.AwaitTransactions(ctx, r.Broker, leaders.Of(following...))
	for _, m := range following {
		if !states.Every(m.Topic, func(s leaders.State) bool { return len(s.Transactions) == 0 }) {
			reasons.Add(m.Topic.Name, "A transaction is open on the source. It ends when its producer stops, or at its timeout.")
		}
	}
	return waitFor(&reasons), err
}

// promote promotes or reverses all topics.
func (r *Runner) promote(ctx context.Context, s meta.Switchover) (wait, error) {
	img := r.image()
	mirrors, e := r.mirrors(img), mirror.PromoteAsked
	if link := img.Links[r.ID]; link != nil && settings.Bidirectional(link) {
		e = mirror.ReverseAsked
	}
	if w, err := r.command(ctx, e, names(mirrors, func(m stored.Mirror) bool { return m.State == mirror.Active || m.State == mirror.Paused })); w.text != "" || err != nil {
		return w, err
	}
	if w, err := r.command(ctx, mirror.FailoverAsked, names(mirrors, func(m stored.Mirror) bool { return m.State == mirror.Failed })); w.text != "" || err != nil {
		return w, err
	}
	if e == mirror.ReverseAsked {
		mirrored := r.mirroredThere(ctx, true)
		if slices.ContainsFunc(mirrors, func(m stored.Mirror) bool {
			return !mirrored[m.Topic.Name] && r.nowMs()-m.Rec.StateMs < followMax.Milliseconds()
		}) {
			return wait{}, nil
		}
	}
	return wait{}, r.arrive(ctx, s)
}

// stop finishes an emergency failover. Its command has begun that, unless the broker crashed.
func (r *Runner) stop(ctx context.Context, s meta.Switchover) (wait, error) {
	untouched := !slices.ContainsFunc(r.mirrors(r.image()), func(m stored.Mirror) bool { return m.Rec.StateMs >= s.FailoverMs && !m.State.Steady() })
	if w, err := r.stopTopics(ctx, s.Consistent && untouched); w.text != "" || err != nil {
		return w, err
	}
	if s.Fence && r.Broker.Now().Sub(time.UnixMilli(s.StepMs)) > lateFence { // one topic that cannot stop must not leave the others unfenced
		if _, err := r.storeFences(ctx); err != nil {
			r.Broker.Logger.Warn("cannot store the fences of a link yet", "link", r.Name, "error", err)
		}
	}
	return wait{}, r.arrive(ctx, s)
}

// stopTopics fails over the topics that do not accept writes here, and ends their failbacks.
func (r *Runner) stopTopics(ctx context.Context, whole bool) (wait, error) {
	if some := names(wholeable(r.mirrors(r.image())), func(stored.Mirror) bool { return true }); whole && len(some) > 0 {
		_, err := r.Mirrors.Command(ctx, TopicCommand{Event: mirror.FailoverAsked, Topics: some, Recovery: &wholeTransactions})
		if ctx.Err() != nil {
			return wait{}, ctx.Err()
		}
		if err != nil {
			r.mayTear(ctx, err)
		}
	}
	img := r.image()
	mirrors := r.mirrors(img)
	// A failover that removes records stops its other topics itself, also after a crash.
	rewinding := slices.ContainsFunc(mirrors, func(m stored.Mirror) bool { return stored.Rewinding(m.Rec) && !m.Rec.Rewind.Done })
	return r.command(ctx, mirror.FailoverAsked, names(mirrors, func(m stored.Mirror) bool {
		if p := img.FailbackOf(m.Topic.ID); stored.Running(p) {
			return !p.Stop
		}
		return m.State.Live() && m.State != mirror.Stopping && (!rewinding || !m.State.Steady() || m.State == mirror.Failed)
	}))
}

// arrive ends a failover once all topics accept writes.
func (r *Runner) arrive(ctx context.Context, s meta.Switchover) error {
	img := r.image()
	mirrors := r.mirrors(img)
	if slices.ContainsFunc(mirrors, func(m stored.Mirror) bool { return m.State.Live() || stored.FailingBack(img, m.Topic.ID) }) {
		return nil
	}
	reportStops(&s, mirrors, r.nowMs())
	return r.store(ctx, s, plan.StepHere, nil)
}

// stayHere looks after the fences while this cluster is live, and notices if commands for single topics have returned all of them.
func (r *Runner) stayHere(ctx context.Context, s meta.Switchover) (wait, error) {
	img := r.image()
	mirrors := r.mirrors(img)
	if len(mirrors) > 0 && !slices.ContainsFunc(mirrors, func(m stored.Mirror) bool { return !m.State.Follows() && m.State != mirror.Failed }) {
		return wait{}, r.end(ctx, s)
	}
	if err := r.abandon(ctx); err != nil { // a crash has interrupted the cancel
		return wait{}, err
	}
	if s.Fence {
		refusal, err := r.storeFences(ctx)
		s.Fence, s.Unfenced = false, refusal
		return wait{}, errors.Join(err, r.storeIf(ctx, err == nil, s))
	}
	if link := img.Links[r.ID]; link != nil && settings.Bidirectional(link) {
		if err := r.unfenceFollowers(ctx); err != nil {
			return wait{}, err
		}
	}
	return wait{}, r.dropImpossibleFences(ctx, s)
}

// dropImpossibleFences forgets fences that were stored while the source was down, if that has turned out to have no authorizer.
func (r *Runner) dropImpossibleFences(ctx context.Context, s meta.Switchover) error {
	empty := func(img *meta.Image) (changes []meta.Change) {
		for _, f := range img.Fences {
			if f.Link == r.ID && len(f.ACLs) == 0 && plan.FenceState(f.State) == plan.FencePending && len(changes) < stored.BatchMax {
				changes = append(changes, meta.DeleteFence(f))
			}
		}
		return changes
	}
	if len(empty(r.image())) == 0 || !r.Remote.Reachable() || r.Remote.Health().Problem.Code != "" {
		return nil
	}
	var why string
	_ = r.withAdmin(ctx, nil, func(ctx context.Context, a admin) (err error) { // the fences show an error
		why, err = whyNoFence(ctx, a)
		return err
	})
	if why != noAuthorizer {
		return nil
	}
	s.Unfenced = why
	err := r.storeIf(ctx, true, s)
	for err == nil && len(empty(r.image())) > 0 {
		err = r.Broker.Metadata.Update(ctx, func(img *meta.Image) ([]meta.Change, error) { return empty(img), ctx.Err() })
	}
	return err
}

// cancel ends a planned failover or a failback that has not switched yet.
func (r *Runner) cancel(ctx context.Context, cmd Command, p *planning) error {
	s, step := r.record()
	switch step {
	case plan.StepFencing:
		p.Summary = "The failover is canceled. The source stays live, and its fences are lifted."
		if p.stops(cmd) {
			return nil
		}
		defer r.Pushes.Wake()
		s.Fence = false
		if arrived(s) { // other topics have failed over before
			return r.store(ctx, s, plan.StepHere, nil)
		}
		s.Report = nil
		return r.store(ctx, s, plan.StepEnded, nil)
	case plan.StepCopying, plan.StepSwitching, plan.StepHere:
		return r.cancelReturn(ctx, cmd, p, s)
	case plan.StepRestoring:
		p.Summary = "The topics stay mirror topics of the other cluster."
		if p.stops(cmd) {
			return nil
		}
		return r.store(ctx, s, plan.StepEnded, nil)
	case "", plan.StepEnded:
		p.finished("The link has no failover or failback to cancel.")
	default:
		p.block("SWITCHED", nil, "It is too late to cancel, because topics may accept writes on their new cluster. Let the switch finish. If "+
			"the source is gone, run 'hawser link failover --accept-loss'.")
	}
	return nil
}
