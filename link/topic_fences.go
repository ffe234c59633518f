package link

import (
	"cmp"
	"context"
	"maps"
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

// fenceSource runs after the command is stored. A promotion sets its fence later, when it has nothing else to wait for.
func (e *execution) fenceSource(ctx context.Context, img *meta.Image) {
	r := e.ls.runner(e.link.ID)
	isDue := e.cmd.ValidateOnly || e.cmd.Verb == Failover
	if r == nil || !isDue || !e.fences(img) {
		return
	}
	cmd := fence.Command{OfFailover: true, ValidateOnly: e.cmd.ValidateOnly, AskMax: fenceAskMax}
	if e.cmd.ValidateOnly {
		cmd.AskMax = dryAskMax
	}
	for _, name := range slices.Sorted(maps.Keys(e.outcomes)) {
		if m, err := mirrorNamed(img, e.link, name); err == nil && e.leavesSource(img, m) {
			cmd.Topics = append(cmd.Topics, name)
		}
	}
	if len(cmd.Topics) == 0 {
		return
	}
	first := e.outcomes[cmd.Topics[0]]
	tell := func(text string) {
		first.LinkWarnings = append(first.LinkWarnings, Coded{string(mirror.InvalidRequest), text})
	}
	switch list, whyNot := r.fenceOrSayWhyNot(ctx, cmd); {
	case whyNot != "":
		tell("The source cannot be fenced, so keep producers away from it yourself. " + whyNot)
	case e.cmd.ValidateOnly:
		tell("The command fences the source: ACLs there deny writes to these topics. To leave the source as it is, add --no-fence.")
		for _, f := range slices.DeleteFunc(list, func(f fence.Info) bool { return f.Problem.Code != "" }) { // other warnings say that it is down
			for _, text := range f.Warnings {
				e.outcomes[f.Topic].Warnings = append(e.outcomes[f.Topic].Warnings, Coded{string(mirror.InvalidRequest), text})
			}
		}
	}
}

// leavesSource reports whether the command stops a topic, or repeats a failover that has no fence, as when a crash has ended the first command.
func (e *execution) leavesSource(img *meta.Image, m stored.Mirror) bool {
	out := e.outcomes[m.Topic.Name]
	isAccepted := (out.Code == 0 || out.Already) && !slices.Contains(e.failbacks, m.Topic.Name)
	lacksFence := img.Fences[meta.FenceID(e.link.ID, m.Rec.SourceTopic)] == nil && !m.Rec.Promoted && !stored.Unfenced(m.Rec)
	isDue := m.State.Live() || e.cmd.Verb == Failover && lacksFence
	return isAccepted && isDue && !stored.StaysOnSource(img, e.link.ID, m.Rec.SourceTopic)
}

// fenceOrSayWhyNot relies on the last check while the source is down, so that no fence waits for a permission that the link never had.
func (r *runner) fenceOrSayWhyNot(ctx context.Context, cmd fence.Command) (_ []fence.Info, whyNot string) {
	if !r.remote.Reachable() {
		if note := switching.WhyNoFence(r.checker.SourceHasAuthorizer(), r.checker.SourceDeniesFence()); note != nil {
			return nil, explain.Note(r.name, *note)
		}
	}
	list, err := r.pushes.Fence(ctx, cmd)
	if err != nil {
		return nil, cmp.Or(obstacle.Of(err).Reason, err.Error())
	}
	return list, ""
}

// refusalsOfFences are the problems that only an administrator can end. A promotion goes on without such a fence, and the status names it.
var refusalsOfFences = []mirror.Reason{mirror.Authentication, mirror.Authorization, mirror.SecurityDisabled, mirror.Misconfiguration,
	mirror.InvalidRequest, mirror.PolicyViolation, mirror.ACLLimitExceeded}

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
