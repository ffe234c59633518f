package link

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/hawserio/hawser/internal/shellword"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/local/logins"
	"github.com/hawserio/hawser/link/pushing/fence"
	"github.com/hawserio/hawser/link/recovery/rewind"
	"github.com/hawserio/hawser/link/remote/failure"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/switchover/protect"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/rest/api"
)

// The switch of a pair is the failover of a protecting link whose topics open on the target. This file connects it with the pushes to that
// target, and with the reversal that follows.

var errTargetStarts = errors.New("the link to the target is starting")

// standbyEnds returns the log ends on the target, by topic and partition.
func (w linkMirrors) standbyEnds(ctx context.Context, mirrors []stored.Mirror, afterLastWrites bool) (map[kafka.TopicID][]kafka.Offset, error) {
	target := w.targetRunner(w.ls.env.Metadata.Image())
	if target == nil {
		return nil, errTargetStarts
	}
	if afterLastWrites {
		if err := target.pushes.AwaitLastWrites(ctx, mirrors); err != nil {
			return nil, err
		}
	}
	return target.pushes.EndsOnTarget(ctx, mirrors)
}

// AskStandby implements protect.Mirrors.
func (w linkMirrors) AskStandby(ctx context.Context, job protect.Job) error {
	mirrors := mirrorsOfJob(job)
	here, err := leaders.AwaitStates(ctx, w.ls.broker, leaders.Of(mirrors...))
	if err != nil {
		return err
	}
	job.Facts.Pushed, err = w.standbyEnds(ctx, mirrors, job.Last)
	for _, m := range mirrors {
		ends, hasCopy := job.Facts.Pushed[m.Topic.ID]
		for p, s := range here[m.Topic.ID] {
			if s.End > 0 && (!hasCopy || ends[p] < s.End) {
				job.Facts.Lacking = append(job.Facts.Lacking, m.Topic.Name)
				break
			}
		}
	}
	return err
}

// checkPair refuses the commands for single topics that would take a topic from the live Kafka. Its transactions and groups belong together with
// the other topics. After a failover, a topic that has stayed closed can follow them.
func (e *execution) checkPair(step pushplan.Step) error {
	joinsFailover := e.cmd.Verb == Failover && step == pushplan.StepHere
	if !stored.IsPair(e.link) || !e.stops() || e.cmd.OfWholeLink || joinsFailover {
		return nil
	}
	return failure.OfRequest("The target of cluster link '%s' is a standby, which becomes live with all topics at once. To do that, run '%s'.", e.link.Name,
		shellword.Command("hawser link "+map[bool]string{false: "failover", true: "failback"}[e.link.Swapped], e.link.Name))
}

// refuseReturn is for the failback of single topics.
func refuseReturn(pair *meta.Link) error {
	return failure.OfRequest("The standby of cluster link '%s' is a Kafka, and all topics return together. To do that, run '%s'.", pair.Name,
		shellword.Command("hawser link failback", pair.Name))
}

// checkFailbackOptions refuses the options that only the failback of a pair has. rq can be nil.
func checkFailbackOptions(link *meta.Link, rq *api.FailbackRequest) error {
	if rq == nil || stored.IsPair(link) {
		return nil
	}
	hasOptionOfSwitch := rq.Mode == api.Emergency || rq.MaxRPOMs != nil || rq.MaxPauseMs != 0 || rq.NoFence || rq.KeepTails
	if !hasOptionOfSwitch {
		return nil
	}
	return failure.OfRequest("Cluster link '%s' has no Kafka as its standby, so its failback copies first, and loses nothing. Leave out --accept-loss, "+
		"--keep-tails, --max-rpo, --max-pause and --no-fence.", link.Name)
}

// onPresentLink repeats a request if a reversal has replaced its link meanwhile. The old link has then stored nothing.
func onPresentLink[T any](ctx context.Context, ls *Links, name string, request func() (T, error)) (answer T, err error) {
	const tries = 3
	for range tries {
		ls.AwaitStart(ctx, name)
		before := ls.env.Metadata.Image().LinkIDs[name]
		answer, err = request()
		now, exists := ls.env.Metadata.Image().LinkIDs[name]
		if err == nil || !exists || now == before {
			break
		}
	}
	return answer, switchError(err)
}

// The credentials of --admin-config are always for the Kafka that was typed as the source. In a swapped pair, the other link leads there.

func (ls *Links) protectSwapped(ctx context.Context, link *meta.Link, rq protect.Request) (api.Protection, error) {
	standby := settings.Connecting(ls.env.Metadata.Image(), link)
	r := ls.runner(standby.ID)
	if r == nil || standby == link {
		return api.Protection{}, failure.NotRunning(link.Name)
	}
	if err := ls.checkCredentials(standby, rq.Admin); err != nil {
		return api.Protection{}, err
	}
	onlyAdmin := protect.Request{ProtectRequest: api.ProtectRequest{OnlyAdmin: true, RemoveAdmin: rq.RemoveAdmin}, Admin: rq.Admin, ValidateOnly: rq.ValidateOnly}
	admin, err := r.whole.Protect(ctx, onlyAdmin)
	if err != nil {
		return admin, switchError(err)
	}
	rq.Admin, rq.RemoveAdmin = nil, false
	done, err := ls.Protect(ctx, link.Name, rq)
	done.Set, done.Warnings = append(done.Set, admin.Set...), append(done.Warnings, admin.Warnings...)
	return done, err
}

// storeAdminOfStandby keeps the credentials of a switch until the typed source is live again, unless some were stored before.
func (ls *Links) storeAdminOfStandby(ctx context.Context, link *meta.Link, cmd protect.Command) error {
	if err := ls.checkCredentials(settings.Connecting(ls.env.Metadata.Image(), link), cmd.Admin); err != nil || cmd.ValidateOnly {
		return err
	}
	return ls.env.Metadata.Update(ctx, func(img *meta.Image) ([]meta.Change, error) {
		standby := stored.TargetOf(img, link.ID)
		if standby == nil || stored.IsHidden(standby) {
			return nil, protect.ErrReplaced
		}
		next, err := settings.WithAdmin(standby, cmd.Admin)
		changes := []meta.Change{meta.PutLink(next)}
		if old := img.Switchovers[link.ID]; old != nil && settings.Admin(standby) == nil {
			s := *old
			s.ForgetAdmin = true
			changes = append(changes, meta.PutSwitchover(s))
		}
		return changes, err
	})
}

// ProbeTarget implements protect.Mirrors.
func (w linkMirrors) ProbeTarget(ctx context.Context) error {
	target := w.targetRunner(w.ls.env.Metadata.Image())
	if target == nil {
		return errTargetStarts
	}
	return target.whole.Probe(ctx)
}

// CountStranded implements protect.Mirrors.
func (w linkMirrors) CountStranded(ctx context.Context, job protect.Job) error {
	if err := w.stranded.Look(ctx); err != nil {
		return err
	}
	for _, t := range job.State.Topics {
		n, isKnown := w.stranded.Count(t.Rec)
		outside := w.stranded.Outside(t.Rec)
		switch {
		case n > 0:
			job.Refuse(t.Name, "the source has later records")
		case !isKnown || outside.Unknown != "" || outside.Uncounted:
			return fmt.Errorf("it is unknown whether it has later records of topic '%s'", t.Name)
		}
	}
	return nil
}

// reversingLink is a link as its reversal uses it.
type reversingLink struct{ *runner }

func (l reversingLink) Follow()         { l.ls.follow(l.ls.env.Metadata.Image()) }
func (l reversingLink) NewUndo() string { return l.pushes.Footprint().NewUndo() }
func (l reversingLink) Check()          { l.checker.Hurry() }

func (l reversingLink) Kafkas(isSwitched bool) (old source.Client, live source.Target, err error) {
	var other *runner
	if target := stored.TargetOf(l.ls.env.Metadata.Image(), l.id); target != nil {
		other = l.ls.runner(target.ID)
	}
	if other == nil {
		return nil, nil, errors.New("the link to the other Kafka is starting")
	}
	toOld, toLive := other, l.runner
	if isSwitched {
		toOld, toLive = toLive, toOld
	}
	if old, err = toOld.remote.Source(); err == nil {
		live, err = toLive.pushes.Connect(logins.Login{})
	}
	return old, live, err
}

func (l reversingLink) WakeFences(link kafka.TopicID) {
	if r := l.ls.runner(link); r != nil {
		r.pushes.CheckFences()
	}
}

// whileInCharge returns one piece of work for some that only the present links of a pair may do. A new link rests until the old one has given up its
// topics, and a replaced one stops.
func (r *runner) whileInCharge(list []func(context.Context)) func(context.Context) {
	return func(ctx context.Context) {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		defer context.AfterFunc(r.inCharge, cancel)()
		if stored.Clears(r.ls.env.Metadata.Image(), r.id) {
			watch, done := context.WithCancel(ctx)
			r.ls.env.Metadata.Watch(watch, func(_, img *meta.Image) {
				if !stored.Clears(img, r.id) {
					done()
				}
			})
			done()
			r.hurry()
		}
		if ctx.Err() != nil || r.inCharge.Err() != nil {
			return
		}
		var all sync.WaitGroup
		for _, run := range list {
			all.Go(func() { run(ctx) })
		}
		all.Wait()
	}
}

// warnOfTwoLive adds a warning to the fences that a command lifts after the standby of a pair has become live.
func warnOfTwoLive(img *meta.Image, link *meta.Link, lifted []fence.Info) []fence.Info {
	if step := stored.StepOf(img, link.ID); !stored.IsPair(link) || !step.Open() || step == pushplan.StepFencing {
		return lifted
	}
	for i := range lifted {
		lifted[i].Warnings = append(lifted[i].Warnings, fmt.Sprintf("The target is live, so both Kafkas accept writes without this fence. Hawser "+
			"copies nothing between them. To fence the source again, run '%s'.", shellword.Command("hawser link fence", link.Name)))
	}
	return lifted
}

// addGaps gives each topic of a cut its own gap, which also covers what the cut removes.
func (e *execution) addGaps(ctx context.Context, p *rewind.Plan, mirrors []stored.Mirror) error {
	e.removed = p.Removed(mirrors)
	gaps, err := e.planGaps(ctx, mirrors, e.askTarget(ctx))
	if err != nil {
		return err
	}
	for i, m := range mirrors {
		e.gaps[m.Topic.Name] = gaps[i]
		t := p.Topics[m.Topic.ID]
		t.Gap, t.Gaps = e.gapOf(m)
		e.outcomes[m.Topic.Name].Gap = t.Gap
	}
	return nil
}
