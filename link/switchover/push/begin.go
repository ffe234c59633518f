package push

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hawserio/hawser/internal/brief"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/obstacle"
	"github.com/hawserio/hawser/link/state/plan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/switchover/outage"
	"github.com/hawserio/hawser/meta"
)

// The checks of a command that begins pushes or failbacks. They change nothing on the other cluster, so a dry run has all of them.

// adopt gives the link what deleted links and pushes have left in the histories of the topics. It returns the image with those records. A dry run
// does not store them.
func (e *execution) adopt(ctx context.Context) (*meta.Image, error) {
	of := func(img *meta.Image, topics []string) (changes []meta.Change) {
		for _, name := range topics {
			if topic, link := img.TopicByName(name), img.Links[e.id]; topic != nil && link != nil {
				changes = append(changes, outage.Adopt(img, link, topic, e.cmd.Verb != Create, e.login)...)
			}
		}
		return changes
	}
	img := e.broker.Metadata.Image()
	if e.cmd.Verb != Failback && e.cmd.Verb != Create || len(of(img, e.cmd.Topics)) == 0 {
		return img, nil
	}
	if e.cmd.ValidateOnly {
		return img.With(of(img, e.cmd.Topics))
	}
	defer e.Wake()
	for rest := e.cmd.Topics; len(rest) > 0; {
		some := rest[:outage.Fitting(rest, stored.BatchMax/5, func(name string) any { return outage.Records(img, img.Links[e.id], img.TopicIDs[name]) })]
		rest = rest[len(some):]
		err := e.broker.Metadata.Update(ctx, func(img *meta.Image) ([]meta.Change, error) { return e.withLink(img, of(img, some)) })
		if err != nil {
			return nil, &localError{fmt.Errorf("take over the records of a deleted link: %w", err)}
		}
	}
	return e.broker.Metadata.Image(), nil
}

// principal is the name of the command's credentials on the other cluster, or empty.
func (e *execution) principal() string {
	return cmp.Or(e.cmd.Principal, settings.Principal(e.broker.Metadata.Image().Links[e.id], e.cmd.Configs))
}

// begin assesses new pushes, and prepares the records of those that can begin.
func (e *execution) begin(ctx context.Context, list []*assessment, outcomes []*Outcome) error {
	if len(list) == 0 {
		return nil
	}
	target, err := e.leader.Connect(Login{Configs: e.cmd.Configs})
	if err != nil {
		return err
	}
	if err := e.assessNew(ctx, target, list); err != nil {
		return err
	}
	v, err := e.newReview(ctx, target, slices.ContainsFunc(list, func(a *assessment) bool { return a.err == nil && a.plan.Method.Writes() }))
	if err != nil {
		return err
	}
	v.noClients = e.cmd.NoLock && (e.cmd.Whole == nil || e.cmd.Whole.NoClients)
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
		if why := refusalOf(a, tears); why.Blocks() {
			outcomes[i].refuse(why)
			continue
		}
		if tears.Blocks() { // the operator may have meant another difference
			outcomes[i].Warnings = append(outcomes[i].Warnings, "This failback tears transactions. "+tears.Reason)
		}
		planned = append(planned, candidate{a, outcomes[i]})
	}
	rereadInputs(planned)
	if err := e.designTopics(ctx, target, planned); err != nil {
		return err
	}
	for _, c := range planned {
		e.reviewFence(c.assessment, c.out)
		v.describe(c.assessment, c.out)
	}
	e.warnOfLeftovers(ctx, target, v, planned)
	if err := e.checkGroups(ctx, target, planned); err != nil {
		return err
	}
	for _, c := range planned {
		if len(c.out.Missing) > 0 {
			c.out.refuse(lacking(c.rec.Principal, c.out.Missing))
		}
	}
	if err := e.tryAll(ctx, target, accepted(planned)); err != nil {
		return err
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
	principal := e.principal()
	for _, a := range list {
		a.rec.Principal = principal
		if _, is := passFor(e.fenceOf(a.rec), principal); is {
			closed = append(closed, a)
		} else {
			open = append(open, a)
		}
	}
	if err := e.assess(ctx, target, Login{Configs: e.cmd.Configs}, open); err != nil || len(closed) == 0 {
		return err
	}
	reader, err := e.leader.Connect(Login{})
	if err != nil {
		return err
	}
	return e.assess(ctx, reader, Login{}, closed)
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
	case tears.Blocks() && !a.rec.AcceptDifference:
		return tears
	}
	return a.plan.Obstacle
}

func returning(topic *meta.Topic, rec *meta.Push) plan.Returning {
	return plan.Returning{Topic: topic.Name, Producers: rec.Merged().Producers, Drops: methodOf(rec) == plan.Recreate}
}

// counts reports whether a failback has decided about the unmirrored records of its topic.
func counts(rec *meta.Push) bool {
	return stored.Running(rec) || stored.StageOf(rec) == plan.Complete || rec.Target.Deleted
}

// returnedBefore lists the topics with unmirrored transactions whose failback has begun since a topic stopped.
func (e *execution) returnedBefore(a *assessment) (list []plan.Returning) {
	m := a.img.Mirrors[a.topic.ID]
	if !a.rec.Failback {
		return nil
	}
	for _, rec := range a.img.Pushes {
		if topic := a.img.Topics[rec.Topic]; rec.Link == e.id && len(rec.Merged().Producers) > 0 && counts(rec) && topic != nil && rec.SinceMs >= m.StateMs {
			list = append(list, returning(topic, rec))
		}
	}
	slices.SortFunc(list, func(a, b plan.Returning) int { return cmp.Compare(a.Topic, b.Topic) })
	return list
}

// returningLater lists the STOPPED topics of the link that are in no failback, with the producers of their unmirrored transactions.
func (e *execution) returningLater(ctx context.Context, target source.Target, img *meta.Image) (later []plan.Returning, _ error) {
	var list []*assessment
	for _, m := range stored.Mirrors(img, e.id) {
		if !m.State.Live() && !stored.Running(img.FailbackOf(m.Topic.ID)) {
			rec := &meta.Push{Link: e.id, Topic: m.Topic.ID, Failback: true, Target: meta.PushTarget{Name: m.Rec.SourceTopic, ID: m.Rec.SourceTopicID}}
			list = append(list, &assessment{rec: rec, topic: m.Topic, asked: plan.Recreate, img: img})
		}
	}
	err := e.assessNew(ctx, target, list)
	for _, a := range list {
		if !isSpoiled(a.err) { // a topic that the principal may never read must not block the others
			err = cmp.Or(err, a.err)
		}
		later = append(later, plan.Returning{Topic: a.topic.Name, Producers: a.facts.Unmirrored().Producers})
	}
	return later, err
}

// decideTogether refuses the failbacks that must not begin or finish without a refused one.
func (e *execution) decideTogether(img *meta.Image, begun []*assessment, outcomes []Outcome) {
	producers, inputs := map[string][]kafka.ProducerID{}, map[string]bool{}
	for _, a := range begun {
		producers[a.topic.Name], inputs[a.topic.Name] = a.rec.Merge.Producers, a.input
	}
	var list []plan.Returning
	for _, out := range outcomes {
		if m := img.Mirrors[img.TopicIDs[out.Topic]]; m != nil && m.Link == e.id && !stored.NewMirror(m, nil).State.Live() {
			list = append(list, plan.Returning{Topic: out.Topic, Producers: producers[out.Topic], Refused: out.Code != 0, Input: inputs[out.Topic]})
		}
	}
	movesClients := img.Links[e.id] != nil && settings.ClientsOf(img.Links[e.id].Configs).Moves() && !e.cmd.Prepare
	tied, all := plan.RefuseTogether(list, false), plan.RefuseTogether(list, movesClients)
	for i := range outcomes {
		switch out := &outcomes[i]; {
		case tied[out.Topic] != "" && len(producers[out.Topic]) == 0:
			out.refuse(obstacle.New(obstacle.AwaitsTopic, "Topic '%s' waits for topic '%s', which was refused. Groups have read further on the source, and must go back if "+
				"'%[2]s' loses their transactions. Fail that topic back first, with the option that it needs.", out.Topic, tied[out.Topic]))
		case tied[out.Topic] != "":
			out.refuse(obstacle.New(obstacle.AwaitsTopic, "Topic '%s' shares unmirrored transactions with topic '%s', which was refused. Fail both back with the option "+
				"that '%[2]s' needs.", out.Topic, tied[out.Topic]))
		case all[out.Topic] != "":
			out.refuse(obstacle.New(obstacle.AwaitsTopic, "Topic '%s' waits for topic '%s', which was refused. Clients move only when all topics have returned, so they "+
				"could not write to it. Prepare the failback of '%[2]s' with the option that it needs, then repeat this command.", out.Topic, all[out.Topic]))
		default:
			continue
		}
		delete(e.changes, &outcomes[i])
	}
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
	target, err := e.leader.Connect(Login{Configs: e.cmd.Configs})
	if err != nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, previewMax)
	defer cancel()
	list, err := target.ACLs(ctx)
	if err != nil {
		return nil
	}
	return setOf(list, true)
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
	found, err := e.findBlockers(ctx, list[0].img, target, jobs)
	for i, b := range found {
		out := list[i].out
		list[i].input = b.input
		if err := e.configureGroups(ctx, target, b.groupPlan, true); err != nil {
			return err
		}
		out.Missing = append(out.Missing, b.needed...)
		out.Changes, out.Warnings = append(out.Changes, b.changes()...), append(out.Warnings, b.warnings()...)
		for _, group := range b.denied {
			out.Missing = append(out.Missing, Permission{"READ", "GROUP", group})
		}
		if b.unreadable && jobs[i].method() == plan.Recreate && list[i].facts.Known { // their offsets would be deleted with the topic
			out.Missing = append(out.Missing, Permission{"DESCRIBE", "GROUP", "*"})
		} else if len(b.hidden) > 0 {
			out.warn(fmt.Sprintf("The principal may not describe the groups %s on the source. Make sure that they do "+
				"not read the topic there.", brief.Quoted(b.hidden)))
		}
		if why := b.problem(jobs[i].Target.Name); why != "" {
			out.refuse(obstacle.New(obstacle.GroupsInUse, "%s", why).With(obstacle.Wait))
			out.Found.Passing = true
		}
		for _, c := range b.carried {
			out.Found.Groups = append(out.Found.Groups, c.Group)
		}
		out.Found.Groups = append(out.Found.Groups, slices.Collect(maps.Keys(b.shares))...)
		out.Found.Groups, out.Found.Configured = distinct(out.Found.Groups), slices.Collect(maps.Keys(b.configs))
		out.Found.Streams = slices.Collect(maps.Keys(b.streams))
	}
	return err
}
