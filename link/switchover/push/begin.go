package push

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/hawserio/hawser/internal/brief"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/remote/logins"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/footprint"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/obstacle"
	"github.com/hawserio/hawser/link/state/plan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/switchover/outage"
	"github.com/hawserio/hawser/meta"
)

// The checks of a command that begins pushes or failbacks. They change nothing on the other cluster, so a dry run has all of them.

// begin assesses new pushes, and prepares the records of those that can begin.
func (e *execution) begin(ctx context.Context, list []*assessment, outcomes []*Outcome) error {
	if len(list) == 0 {
		return nil
	}
	target, err := e.leader.Connect(logins.Login{Configs: e.login.Configs})
	if err != nil {
		return err
	}
	if list, outcomes, err = e.skipComplete(ctx, target, list, outcomes); err != nil || len(list) == 0 {
		return err
	}
	if err := e.assessNew(ctx, target, list); err != nil {
		return err
	}
	v, err := e.assessor.newReview(ctx, target, slices.ContainsFunc(list, func(a *assessment) bool { return a.err == nil && a.plan.Method.Writes() }))
	if err != nil {
		return err
	}
	v.noClients = e.cmd.NoLock && (e.cmd.Whole == nil || e.cmd.Whole.NoClients)
	v.move = e.moveTerms(ctx, e.cmd.ValidateOnly)
	v.move.byOperator = !e.cmd.ofMove
	if e.cmd.ofMove {
		v.unlocked = v.move.unlocked
	}
	if err := v.move.findOwners(ctx, target, list); err != nil {
		return err
	}
	var planned []candidate
	var later []plan.Returning
	for i, a := range list {
		a.rec.Method = string(a.plan.Method)
		earlier := e.returnedBefore(a)
		a.chooseSides()
		if later == nil && returning(a.topic, a.rec).MayTear(earlier) {
			if later, err = e.returningLater(ctx, target, a.img); err != nil {
				return err
			}
		}
		tears := obstacle.First(returning(a.topic, a.rec).Tears(earlier, later), e.skippedInputs(a))
		a.rec.Merge.Settled = a.rec.Merge.Settled && a.facts.Known
		if why := obstacle.First(v.move.refuseTaken(a), refusalOf(a, tears)); why.Blocks() {
			outcomes[i].refuse(why)
			continue
		}
		if tears.Blocks() { // the operator may have meant another difference
			outcomes[i].Warnings = append(outcomes[i].Warnings, "This failback tears transactions. "+tears.Reason)
		}
		planned = append(planned, candidate{a, outcomes[i]})
	}
	rereadInputs(planned)
	e.remember(ctx, planned)
	if err := e.chooseStandby(ctx, planned); err != nil {
		return err
	}
	if err := e.designTopics(ctx, target, planned); err != nil {
		return err
	}
	for _, c := range planned {
		reviewFence(c.assessment, c.out)
		v.describe(c.assessment, c.out)
		e.planFirstCopy(ctx, c)
		c.rec.Merge.WasComplete = stored.HasOpened(c.old) && c.target.Exists && e.knowsWaves(ctx)
	}
	e.assessor.warnOfLeftovers(ctx, target, v, planned)
	if err := cmp.Or(e.refuseBlind(ctx, planned), e.spareReaders(ctx, target, planned)); err != nil {
		return err
	}
	if err := e.checkGroups(ctx, target, planned); err != nil {
		return err
	}
	if err := v.tryAll(ctx, e.broker.Metadata.Image(), target, planned); err != nil {
		return err
	}
	for _, c := range accepted(planned) {
		e.limitMarkers(ctx, v, c)
	}
	for _, c := range accepted(planned) {
		e.changes[c.out] = e.newRecord(c.assessment, c.out)
	}
	return nil
}

// candidate is a new push that has a plan.
type candidate struct {
	*assessment
	out *Outcome
}

// planned returns the push as it would be after its check.
func (c candidate) planned() *job {
	rec := *c.rec
	c.applyTo(&rec)
	return &job{Push: &rec, topic: c.topic}
}

func accepted(list []candidate) []candidate {
	return slices.DeleteFunc(slices.Clone(list), func(c candidate) bool { return c.out.Code != 0 })
}

// assessNew uses the link's own credentials for topics that a fence has closed to everybody else.
func (e *execution) assessNew(ctx context.Context, target source.Target, list []*assessment) error {
	var open, closed []*assessment
	for _, a := range list {
		a.rec.Principal = e.principal
		if footprint.Excludes(footprint.FenceOf(e.broker.Metadata.Image(), a.rec), e.principal) {
			closed = append(closed, a)
		} else {
			open = append(open, a)
		}
	}
	if err := e.assessor.assess(ctx, target, logins.Login{Configs: e.login.Configs}, open); err != nil || len(closed) == 0 {
		return err
	}
	reader, err := e.leader.Connect(logins.Login{})
	if err != nil {
		return err
	}
	return e.assessor.assess(ctx, reader, logins.Login{}, closed)
}

func refusalOf(a *assessment, tears obstacle.Obstacle) obstacle.Obstacle {
	switch {
	case a.err != nil && errcode.Of(a.err) == string(mirror.Authorization):
		return obstacle.New(obstacle.LacksPermissions, "Cannot compare topic '%s' with the other cluster: %v", a.topic.Name, a.err).With(obstacle.AdminLogin)
	case a.err != nil && a.rec.Failback && errcode.Of(a.err) == string(mirror.TargetDiffers):
		return obstacle.New(obstacle.WouldDuplicate, "Cannot compare topic '%s' with the other cluster: %v", a.topic.Name, a.err).With(obstacle.Recreate)
	case a.err != nil:
		return obstacle.New(obstacle.NotCompared, "Cannot compare topic '%s' with the other cluster: %v", a.topic.Name, a.err)
	case !a.rec.Failback && slices.ContainsFunc(stored.Ancestors(a.img, a.topic), func(one meta.Ancestor) bool { return one.Topic == a.target.ID }):
		return obstacle.New(obstacle.TopicRefused, "Topic '%s' was mirrored from this target, so a push would write its records there again. Use 'hawser mirror failback' "+
			"with a link that has this cluster as its source. That can be a new link.", a.topic.Name)
	case a.divergedSinceComplete():
		return a.inUseOnTarget()
	case tears.Blocks() && !a.rec.AcceptDifference:
		return tears
	}
	return a.plan.Obstacle
}

// nameLeftovers adds to the first failback that is accepted what stays on this cluster.
func (e *execution) nameLeftovers(ctx context.Context, img *meta.Image, outcomes []Outcome) {
	first := slices.IndexFunc(outcomes, func(out Outcome) bool { return out.Code == 0 })
	if first < 0 {
		return
	}
	returns := map[string]bool{}
	for _, out := range outcomes {
		returns[out.Topic] = out.Code == 0
	}
	left := outage.LeftBehind(img, e.id, returns, e.sourceACLs(ctx, img))
	outcomes[first].Warnings = slices.Concat(outcomes[first].Warnings, left.Warnings())
}

// sourceACLs returns the ACLs of the source, or nil if they cannot be compared with those of this cluster.
func (e *execution) sourceACLs(ctx context.Context, img *meta.Image) map[plan.ACL]bool {
	if set := e.link.Settings(); set.Prefix != "" || len(img.ACLs) == 0 && !set.ACLs.Enabled {
		return nil
	}
	target, err := e.leader.Connect(logins.Login{Configs: e.login.Configs})
	if err != nil {
		return nil
	}
	const askMax = 4 * time.Second // it is only for a warning
	ctx, cancel := context.WithTimeout(ctx, askMax)
	defer cancel()
	list, err := target.ACLs(ctx)
	if err != nil {
		return nil
	}
	return plan.ACLSet(list, true)
}

func lacking(principal string, missing []Permission) obstacle.Obstacle {
	var list []string
	for _, p := range missing {
		list = append(list, fmt.Sprintf("%s on %s '%s'", p.Operation, strings.ToLower(p.ResourceType), p.Resource))
	}
	return obstacle.New(obstacle.LacksPermissions, "The principal %s lacks permissions on the other cluster: %s.",
		cmp.Or(principal, "of the link"), strings.Join(list, ", ")).With(obstacle.AdminLogin)
}

// checkGroups says which offsets failbacks change. It refuses those that would write while groups read the topic on the source, or whose offsets
// cannot be committed.
func (e *execution) checkGroups(ctx context.Context, target source.Target, list []candidate) error {
	if e.cmd.Verb != Failback || len(list) == 0 {
		return nil
	}
	jobs := make([]*job, len(list))
	for i, c := range list {
		jobs[i] = c.planned()
	}
	found, err := e.groups.Preview(ctx, list[0].img, target, e.carried(jobs))
	for i, b := range found {
		out := list[i].out
		list[i].input = b.Input
		if err := e.groups.TryConfigs(ctx, target, b.GroupPlan); err != nil {
			return err
		}
		out.Missing = append(out.Missing, b.Needed...)
		out.Changes = append(out.Changes, b.Changes()...)
		out.Warnings = append(out.Warnings, b.Warnings()...)
		if b.Unreadable && jobs[i].method() == plan.Recreate && list[i].facts.Known { // their offsets would be deleted with the topic
			out.lacks("DESCRIBE", "GROUP", "*")
		} else if len(b.Hidden) > 0 {
			out.warn(fmt.Sprintf("The principal may not describe the groups %s on the source. Make sure that they do not read the topic there.",
				brief.Quoted(b.Hidden)))
		}
		if b.Waits() {
			out.Found.Expired = b.Expired
			out.Changes = append(out.Changes, "Remove the old members of the groups "+brief.Quoted(b.Expired)+". If they join again, wait until they stop.")
		} else if why := b.Problem(jobs[i].Target.Name); why != "" {
			out.refuse(obstacle.New(obstacle.GroupsInUse, "%s", why).With(obstacle.Wait))
			out.Found.Passing = true
		}
		out.Found.Groups, out.Found.Configured, out.Found.Streams = b.Names()
	}
	return err
}
