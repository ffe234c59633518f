package push

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/hawserio/hawser/internal/brief"
	"github.com/hawserio/hawser/link/local/logins"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/footprint"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/obstacle"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// An operator, or a move, has asked for new pushes or failbacks. Kafka cannot take a record back, so whatever can go wrong must be found before
// the first write. This file runs those checks in order: it compares each topic with the other cluster, chooses how to copy it, looks at its
// groups, and tries the permissions.
//
// A check that fails refuses only its own topic, and says why in that topic's Outcome. No check changes the other cluster, so a dry run has all
// of them.

// begin checks new pushes. For each push that can begin, it adds a record to e.changes, which the caller stores. outcomes[i] belongs to list[i].
// It returns the progress if the request must be repeated, and otherwise "".
func (e *execution) begin(ctx context.Context, list []*assessment, outcomes []*Outcome) (progress string, _ error) {
	if len(list) == 0 {
		return "", nil
	}
	target, err := e.leader.Connect(logins.Login{Configs: e.login.Configs})
	if err != nil {
		return "", err
	}
	if list, outcomes, err = e.skipComplete(ctx, target, list, outcomes); err != nil || len(list) == 0 {
		return "", err
	}
	if err := e.assessNew(ctx, target, list); err != nil {
		return "", err
	}
	if progress := e.keepSlowSurveys(list); progress != "" {
		return progress, nil
	}
	return "", e.checkAssessed(ctx, target, list, outcomes)
}

// checkAssessed runs the checks that follow the comparison.
func (e *execution) checkAssessed(ctx context.Context, target source.Target, list []*assessment, outcomes []*Outcome) error {
	checks, err := e.startReview(ctx, target, list)
	if err != nil {
		return err
	}
	planned, err := e.chooseCandidates(ctx, target, checks, list, outcomes)
	if err != nil {
		return err
	}
	rereadInputs(planned)
	e.remember(planned)
	if err := e.chooseStandby(ctx, planned); err != nil {
		return err
	}
	if err := e.designTopics(ctx, target, planned); err != nil {
		return err
	}
	for _, c := range planned {
		reviewFence(c.assessment, c.out)
		checks.describe(c.assessment, c.out)
		e.planFirstCopy(c)
		warnOfLostTopic(c)
		c.rec.Merge.WasComplete = stored.HasOpened(c.old) && c.target.Exists
	}
	e.assessor.warnOfLeftovers(ctx, target, checks, planned)
	if err := cmp.Or(e.refuseBlind(ctx, planned), e.spareReaders(ctx, target, planned)); err != nil {
		return err
	}
	if err := e.checkGroups(ctx, target, planned); err != nil {
		return err
	}
	if err := checks.tryAll(ctx, e.broker.Metadata.Image(), target, planned); err != nil {
		return err
	}
	for _, c := range accepted(planned) {
		e.limitMarkers(checks, c)
	}
	for _, c := range accepted(planned) {
		e.changes[c.out] = e.newRecord(c.assessment, c.out)
	}
	return nil
}

// startReview reads what the checks of all topics need to know about the other cluster, and about the move that the topics may belong to.
func (e *execution) startReview(ctx context.Context, target source.Target, list []*assessment) (review, error) {
	writes := func(a *assessment) bool { return a.err == nil && a.plan.Method.Writes() }
	checks, err := e.assessor.newReview(ctx, target, slices.ContainsFunc(list, writes))
	if err != nil {
		return checks, err
	}
	checks.noClients = e.cmd.NoLock && (e.cmd.Whole == nil || e.cmd.Whole.NoClients)
	checks.move = e.moveTerms()
	checks.move.byOperator = !e.cmd.ofMove
	if e.cmd.ofMove {
		checks.unlocked = checks.move.unlocked
	}
	err = checks.move.findOwners(ctx, target, list)
	return checks, err
}

// chooseCandidates refuses the topics whose comparison has found an obstacle, and returns the others.
//
// A transaction can span topics that fail back at different times. It is torn if one topic keeps its records and another drops them, so each topic
// is also compared with the topics that have returned earlier, and with those that will return later.
func (e *execution) chooseCandidates(ctx context.Context, target source.Target, checks review, list []*assessment,
	outcomes []*Outcome) (planned []candidate, err error) {
	var later []pushplan.Returning // read only if a topic needs it
	for i, a := range list {
		a.rec.Method = string(a.plan.Method)
		earlier := e.returnedBefore(a)
		a.chooseSides()
		if later == nil && returning(a.topic, a.rec).MayTear(earlier) {
			if later, err = e.returningLater(ctx, target, a.img); err != nil {
				return nil, err
			}
		}
		tears := obstacle.First(returning(a.topic, a.rec).Tears(earlier, later), e.skippedInputs(a))
		a.rec.Merge.Settled = a.rec.Merge.Settled && a.facts.Known
		if why := obstacle.First(checks.move.refuseTaken(a), refusalOf(a, tears)); why.Blocks() {
			outcomes[i].refuse(why)
			continue
		}
		if why := e.awaitFreed(ctx, a, e.cmd.ValidateOnly); why.Blocks() {
			outcomes[i].refuse(why)
			continue
		}
		if a.lacksFreed() {
			a.rec.Warnings = withNew(a.rec.Warnings, []string{lacksHistory})
			outcomes[i].warn(lacksHistory)
		}
		if tears.Blocks() { // the operator has accepted a difference, but may have meant another one
			outcomes[i].Warnings = append(outcomes[i].Warnings, "This failback tears transactions. "+tears.Reason)
		}
		planned = append(planned, candidate{a, outcomes[i]})
	}
	return planned, nil
}

// candidate is a new push that has a plan.
type candidate struct {
	*assessment
	out *Outcome
}

// planned returns the push as it would be after the stage CHECKING.
func (c candidate) planned() *job {
	rec := *c.rec
	c.applyTo(&rec)
	return &job{Push: &rec, topic: c.topic}
}

// accepted returns the candidates that no check has refused so far.
func accepted(list []candidate) []candidate {
	return slices.DeleteFunc(slices.Clone(list), func(c candidate) bool { return c.out.Code != 0 })
}

// assessNew compares each topic with the other cluster. A fence can close a topic there to everybody but the link's own user, so such a topic is
// read with the link's login, and not with the command's.
func (e *execution) assessNew(ctx context.Context, target source.Target, list []*assessment) error {
	began := e.broker.Now()
	var open, closed []*assessment
	for _, a := range list {
		a.rec.Principal = e.principal
		if footprint.Excludes(footprint.FenceOf(e.broker.Metadata.Image(), a.rec), e.principal) {
			closed = append(closed, a)
		} else {
			open = append(open, a)
		}
	}
	if err := e.assessor.assess(ctx, target, logins.Login{Configs: e.login.Configs}, open, e.surveyPatience(began)); err != nil || len(closed) == 0 {
		return err
	}
	reader, err := e.leader.Connect(logins.Login{})
	if err != nil {
		return err
	}
	return e.assessor.assess(ctx, reader, logins.Login{}, closed, e.surveyPatience(began))
}

// refusalOf says why the push of a topic cannot begin. The obstacle is zero if the push can.
func refusalOf(a *assessment, tears obstacle.Obstacle) obstacle.Obstacle {
	isTarget := func(one meta.Ancestor) bool { return one.Topic == a.target.ID }
	switch {
	case a.err != nil && errcode.Of(a.err) == string(mirror.Authorization):
		return obstacle.New(obstacle.LacksPermissions, "Cannot compare topic '%s' with the other cluster: %v", a.topic.Name, a.err).With(obstacle.AdminLogin)
	case a.err != nil && a.rec.Failback && errcode.Of(a.err) == string(mirror.TargetDiffers):
		return obstacle.New(obstacle.WouldDuplicate, "Cannot compare topic '%s' with the other cluster: %v", a.topic.Name, a.err).With(obstacle.Recreate)
	case a.err != nil:
		return obstacle.New(obstacle.NotCompared, "Cannot compare topic '%s' with the other cluster: %v", a.topic.Name, a.err)
	case !a.rec.Failback && slices.ContainsFunc(stored.Ancestors(a.img, a.topic), isTarget):
		return obstacle.New(obstacle.TopicRefused, "Topic '%s' was mirrored from this target, so a push would write its records there again. Use 'hawser mirror failback' "+
			"with a link that has this cluster as its source. That can be a new link.", a.topic.Name)
	case a.divergedSinceComplete():
		return a.inUseOnTarget()
	case tears.Blocks() && !a.rec.AcceptDifference:
		return tears
	}
	return a.plan.Obstacle
}

// lacking refuses a push for the permissions that its user lacks on the other cluster.
func lacking(principal string, missing []Permission) obstacle.Obstacle {
	var list []string
	for _, p := range missing {
		list = append(list, fmt.Sprintf("%s on %s '%s'", p.Operation, strings.ToLower(p.ResourceType), p.Resource))
	}
	return obstacle.New(obstacle.LacksPermissions, "The principal %s lacks permissions on the other cluster: %s.",
		cmp.Or(principal, "of the link"), strings.Join(list, ", ")).With(obstacle.AdminLogin)
}

// checkGroups adds the group offsets that a failback would change to its outcome. It refuses a failback that would write while groups read the
// topic on the source, or whose offsets cannot be committed there.
func (e *execution) checkGroups(ctx context.Context, target source.Target, list []candidate) error {
	if e.cmd.Verb != Failback || len(list) == 0 {
		return nil
	}
	jobs := make([]*job, len(list))
	for i, c := range list {
		jobs[i] = c.planned()
	}
	found, err := e.groups.Preview(ctx, list[0].img, target, e.carried(jobs))
	for i, groups := range found {
		out := list[i].out
		list[i].input = groups.Input
		if err := e.groups.TryConfigs(ctx, target, groups.GroupPlan); err != nil {
			return err
		}
		out.Missing = append(out.Missing, groups.Needed...)
		out.Changes = append(out.Changes, groups.Changes()...)
		out.Warnings = append(out.Warnings, groups.Warnings()...)
		deletesTopic := jobs[i].method() == pushplan.Recreate && list[i].facts.Known
		if groups.Unreadable && deletesTopic { // Kafka deletes the offsets with the topic, so they must be read first
			out.lacks("DESCRIBE", "GROUP", "*")
		} else if len(groups.Hidden) > 0 {
			out.warn(fmt.Sprintf("The principal may not describe the groups %s on the source. Make sure that they do not read the topic there.",
				brief.Quoted(groups.Hidden)))
		}
		if groups.Waits() {
			out.Found.Expired = groups.Expired
			out.Changes = append(out.Changes, "Remove the old members of the groups "+brief.Quoted(groups.Expired)+". If they join again, wait until they stop.")
		} else if why := groups.Problem(jobs[i].Target.Name); why != "" {
			out.refuse(obstacle.New(obstacle.GroupsInUse, "%s", why).With(obstacle.Wait))
			out.Found.Passing = true
		}
		out.Found.Groups, out.Found.Configured, out.Found.Streams = groups.Names()
	}
	return err
}
