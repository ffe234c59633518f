package link

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/hawserio/hawser/link/pushing/fence"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/explain"
	"github.com/hawserio/hawser/link/state/footprint"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/obstacle"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/state/switching"
	"github.com/hawserio/hawser/meta"
)

// A producer that nobody has moved would still get acknowledgements from the source, for records that no consumer reads. So the promotion or
// failover of single topics fences their source, if the link's applications continue elsewhere (settings.FencesSource).

// fenceAskMax is how long a failover waits for the source to say whether it can be fenced. Without an answer, the fence is stored anyway.
const fenceAskMax = time.Second

// fences reports whether the command fences the source of its topics.
func (e *execution) fences(img *meta.Image) bool {
	return e.stops() && !e.cmd.NoFence && !e.cmd.OfWholeLink && settings.FencesSource(img, e.link)
}

// declinesFence reports whether the command is a promotion that must store --no-fence, because it would set its fence later.
func (e *execution) declinesFence() bool {
	return e.cmd.Verb == Promote && e.cmd.NoFence && settings.PurposeOf(e.link).TakesOver
}

// fenceSource stores the fences of a failover before its topics stop, so that no crash opens a topic without one. The keeper lifts the fence of a
// topic that still mirrors, so it must wait until the caller has stored the command, and calls done.
//
// A promotion only asks here whether it can fence. It sets its fence later, when it has nothing else to wait for.
func (e *execution) fenceSource(ctx context.Context, img *meta.Image) (done func(), _ error) {
	r := e.ls.runner(e.link.ID)
	if r == nil || !e.fences(img) {
		return func() {}, nil
	}
	cmd := fence.Command{OfFailover: true, BeforeStop: true, ValidateOnly: e.cmd.ValidateOnly || e.cmd.Verb == Promote, AskMax: dryAskMax}
	if !cmd.ValidateOnly {
		cmd.AskMax = fenceAskMax
	}
	for _, id := range e.ids {
		if m := stored.NewMirror(img.Mirrors[id], img.Topics[id]); m.State.Live() && !stored.StaysOnSource(img, e.link.ID, m.Rec.SourceTopic) {
			cmd.Topics = append(cmd.Topics, m.Topic.Name)
		}
	}
	keeper := r.pushes.Footprint()
	keeper.Storing.Add(1)
	done = func() {
		keeper.Storing.Add(-1)
		r.pushes.Wake()
	}
	if len(cmd.Topics) == 0 {
		return done, nil
	}
	list, whyNot, err := r.fenceOrSayWhyNot(ctx, cmd)
	if err != nil {
		done()
		return nil, err
	}
	e.willFence = whyNot == ""
	e.tellOfFences(e.outcomes[cmd.Topics[0]], list, whyNot)
	return done, nil
}

func (e *execution) tellOfFences(first *Outcome, list []fence.Info, whyNot string) {
	warning := func(text string) Coded { return Coded{string(mirror.InvalidRequest), text} }
	switch {
	case whyNot != "":
		first.LinkWarnings = append(first.LinkWarnings, warning("The source cannot be fenced, so keep producers away from it yourself. "+whyNot))
	case e.cmd.ValidateOnly:
		first.LinkWarnings = append(first.LinkWarnings, warning("The command fences the source: ACLs there deny writes to these topics. "+
			"To leave the source as it is, add --no-fence."))
	}
	for _, f := range list {
		if f.Problem.Code != "" { // other warnings say that the source is down
			continue
		}
		for _, text := range f.Warnings {
			e.outcomes[f.Topic].Warnings = append(e.outcomes[f.Topic].Warnings, warning(text))
		}
	}
}

// liftUnmoved cancels the promotions that wait behind their fences, before a move is given up. Their producers stay on the source.
func (d deletion) liftUnmoved(ctx context.Context) {
	waiting := func(img *meta.Image) (names []string) {
		for _, m := range stored.Mirrors(img, d.link.ID) {
			if footprint.Mirrors(m.State) && img.Fences[meta.FenceID(d.link.ID, m.Rec.SourceTopic)] != nil {
				names = append(names, m.Topic.Name)
			}
		}
		return names
	}
	names := waiting(d.ls.env.Metadata.Image())
	if len(names) == 0 || stored.TargetName(d.link) == "" || stored.IsPair(d.link) {
		return
	}
	watch, cancel := context.WithTimeout(ctx, undoMax)
	defer cancel()
	if _, err := d.ls.Command(watch, d.link.Name, Command{Verb: Resume, Topics: names}); err != nil {
		return // the deletion warns of each fence that was there
	}
	d.ls.env.Metadata.Watch(watch, func(_, img *meta.Image) {
		if len(waiting(img)) == 0 {
			cancel()
		}
	})
}

// fenceOrSayWhyNot relies on the last check while the source is down, so that no fence waits for a permission that the link never had. It
// returns an error only if this cluster could not store the fence, because the same command can then succeed with it.
func (r *runner) fenceOrSayWhyNot(ctx context.Context, cmd fence.Command) (_ []fence.Info, whyNot string, _ error) {
	if !r.remote.Reachable() {
		if note := switching.WhyNoFence(r.checker.SourceHasAuthorizer(), r.checker.SourceDeniesFence()); note != nil {
			return nil, explain.Note(r.name, *note), nil
		}
		cmd.AskMax = time.Millisecond // an emergency does not wait for a source that is known to be down
	}
	list, err := r.pushes.Fence(ctx, cmd)
	switch {
	case errors.Is(err, meta.ErrClosed):
		return nil, "", fmt.Errorf("fence the source: %w", err)
	case err != nil:
		return nil, cmp.Or(obstacle.Of(err).Reason, err.Error()), nil
	}
	return list, "", nil
}

// refusalsOfFences are the problems that only an administrator can end. A promotion goes on without such a fence, and the status names it.
var refusalsOfFences = []mirror.Reason{mirror.Authentication, mirror.Authorization, mirror.SecurityDisabled, mirror.Misconfiguration,
	mirror.InvalidRequest, mirror.PolicyViolation, mirror.ACLLimitExceeded, mirror.InternalError, mirror.Unknown}

// Fence implements failover.PromoteLink.
func (l procedureLink) Fence(ctx context.Context, mirrors []stored.Mirror) (isUnderway bool) {
	r, img := l.runner, l.runner.ls.env.Metadata.Image()
	cmd, asked := fence.Command{OfFailover: true}, map[string]bool{}
	for _, m := range mirrors {
		asked[m.Topic.Name] = true
		if f := img.Fences[meta.FenceID(r.id, m.Rec.SourceTopic)]; f == nil || footprint.StateOf(f) == aclplan.FenceLifting {
			cmd.Topics = append(cmd.Topics, m.Topic.Name)
		}
	}
	if len(cmd.Topics) == 0 {
		return slices.ContainsFunc(r.pushes.Fences(), func(f fence.Info) bool {
			return asked[f.Topic] && !slices.Contains(refusalsOfFences, mirror.Reason(f.Problem.Code))
		})
	}
	_, err := r.pushes.Fence(ctx, cmd)
	if err != nil {
		r.ls.env.Logger.Info("a promotion cannot fence the source", "link", r.name, "error", err)
	}
	return err == nil || errcode.Of(err) == string(mirror.BrokerUnavailable)
}
