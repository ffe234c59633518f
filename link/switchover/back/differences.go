package back

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/hawserio/hawser/internal/brief"
	"github.com/hawserio/hawser/internal/shellword"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/logins"
	"github.com/hawserio/hawser/link/pushing/carry"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/access"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/footprint"
	"github.com/hawserio/hawser/link/state/obstacle"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/state/topicplan"
	"github.com/hawserio/hawser/link/state/wayback"
	"github.com/hawserio/hawser/link/switchover/preview"
	"github.com/hawserio/hawser/meta"
)

// While applications run on the target, their owners create topics there, and change ACLs and quotas. A return copies none of that unasked, because
// the target can have other owners too. So its plan compares the two Kafkas within the link's filters, and names what differs.

// namesShown limits the names in one sentence of a plan.
const namesShown = 20

func (s *survey) warn(format string, args ...any) {
	s.plan.Warnings = append(s.plan.Warnings, fmt.Sprintf(format, args...))
}

// compareTopics names the topics whose records are only on the target, and that the command does not return.
func (s *survey) compareTopics(ctx context.Context) error {
	reader, err := s.leader.Connect(logins.Login{}) // the link's own user sees all topics of the move
	if err != nil {
		return err
	}
	onSource, err := reader.Topics(ctx, nil)
	if err != nil {
		return fmt.Errorf("list the topics of the source: %w", err)
	}
	onTarget, err := s.target.Topics(ctx, nil)
	if err != nil {
		return fmt.Errorf("list the topics of the target: %w", err)
	}
	known := map[string]bool{}
	for _, t := range onSource {
		known[t.Name] = true
	}
	isPushed := map[string]bool{}
	for _, p := range s.img.Pushes {
		if p.Merged().Move == s.id {
			isPushed[p.Target.Name] = true
		}
	}
	var begunThere, declared []string
	for _, t := range onTarget {
		m, ret := s.img.Mirrors[s.img.TopicIDs[t.Name]], stored.ReturnOf(s.img, s.id, t.Name)
		switch {
		case slices.Contains(s.cmd.Topics, t.Name), stored.ReturnRuns(ret):
		case m != nil && m.Link == s.id && m.Move == nil && !isPushed[t.Name]:
			declared = append(declared, t.Name)
		case m != nil, !preview.Selects(s.links.Settings(), t), topicplan.MayChange(t.Name) != nil:
		case !known[t.Name], stored.LivesOnTarget(ret):
			begunThere = append(begunThere, t.Name)
		}
	}
	slices.Sort(begunThere)
	if len(begunThere) > 0 {
		s.warn("These topics have begun on the target, and stay there: %s. To return them too, run '%s'.", brief.List(begunThere, namesShown),
			s.failbackCommand(begunThere[:min(len(begunThere), namesShown)]))
	}
	return s.nameDeclared(ctx, slices.Sorted(slices.Values(declared)))
}

// nameLeftBehind is compareTopics for a failback of the whole link that finds no moved topic. That answer needs neither Kafka, so it is given
// after an error too.
func (s *survey) nameLeftBehind(ctx context.Context) {
	if len(s.cmd.Topics) > 0 || !s.links.SourceAnswers() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, stepMax)
	defer cancel()
	var err error
	if s.target, err = s.Runner.target(s.img); err == nil {
		err = s.compareTopics(ctx)
	}
	if err != nil {
		s.warn("It is unknown whether topics have begun on the target: %v.", err)
	}
}

// nameDeclared is for the topics that were created on both Kafkas, and that hawser does not copy (rule F34). Applications may use them on the target.
func (s *survey) nameDeclared(ctx context.Context, names []string) error {
	found, err := s.target.Describe(ctx, names)
	if err != nil {
		return fmt.Errorf("describe the topics of the target: %w", err)
	}
	var used []string
	for _, name := range names {
		if len(used) == namesShown || found[name].Configs == nil {
			continue
		}
		bounds, err := boundsOf(ctx, s.target, name, found[name])
		if err != nil {
			return fmt.Errorf("read topic '%s' of the target: %w", name, err)
		}
		if slices.ContainsFunc(bounds, func(b pushplan.Bounds) bool { return b.End > 0 }) {
			used = append(used, name)
		}
	}
	if len(used) > 0 {
		s.warn("These topics have not moved, but have records of their own on the target, which stay there: %s. If a returning application uses one, "+
			"promote that topic first, and then name it in the failback.", brief.List(used, namesShown))
	}
	return nil
}

func (s *survey) failbackCommand(topics []string) string {
	words := append(slices.Clone(topics[1:]), "--link", s.name, "--wait")
	if len(s.cmd.Configs) > 0 {
		words = append(words, "--admin-config", "FILE")
	}
	return shellword.Command("hawser mirror failback", topics[0], words...)
}

// sides returns the ACLs of the target, and what they must be compared for. returns has the returning topics.
func (r *Runner) sides(img *meta.Image, onTarget []aclplan.ACL, returns map[string]*meta.TopicReturn, groups wayback.Groups, principal string) access.Sides {
	set, target := r.links.Settings().ACLs, stored.TargetOf(img, r.id)
	topics := slices.Sorted(maps.Keys(returns))
	s := access.Sides{Target: stored.WithoutLocks(img, target.ID, onTarget), Followed: carry.Followed(img, r.id), Copied: footprint.Copied(img, target.ID)}
	s.Select = func(list []aclplan.ACL) []aclplan.ACL {
		return aclplan.ACLFacts{Source: list, Match: set.Match, OfTopics: set.OfTopics()}.Selected()
	}
	s.OwnUsers = append(settings.OwnUsers(img.Links[r.id], target), principal)
	s.Returning = access.Names{access.Topic: topics, access.Group: groupsOf(groups.OnTarget, topics)}
	known := groupsOf(groups.OnSource, slices.Collect(maps.Keys(groups.OnSource)))
	s.New = access.Names{
		access.Topic: slices.DeleteFunc(slices.Clone(topics), func(name string) bool { return !stored.LivesOnTarget(returns[name]) }),
		access.Group: slices.DeleteFunc(groupsOf(groups.OnTarget, topics), func(name string) bool { return slices.Contains(known, name) }),
	}
	return s
}

// undecided returns the topics of the command whose switch no earlier command has asked for.
func (s *survey) undecided() map[string]*meta.TopicReturn {
	returns := map[string]*meta.TopicReturn{}
	for _, c := range s.begun {
		if c.ret != nil {
			returns[c.name] = c.ret
		}
	}
	for _, name := range s.continued {
		if ret := stored.ReturnOf(s.img, s.id, name); !ret.Finish {
			returns[name] = ret
		}
	}
	return returns
}

// compareACLs refuses a return that would give a user access which the target has taken away (rule G17).
func (s *survey) compareACLs(ctx context.Context, groups wayback.Groups) error {
	returns := s.undecided()
	switch {
	case len(returns) == 0, !s.links.Settings().ACLs.Enabled, s.onTarget.isOff:
		return nil
	case s.onSource.isHidden || s.onTarget.isHidden:
		s.warn("The ACLs of the two Kafkas were not compared, because that needs DESCRIBE on both clusters.")
		return nil
	}
	// A lock is stored before it is created, so this image has all that the Kafkas have shown. The earlier one has those that were removed since.
	img := s.broker.Metadata.Image()
	if stored.TargetOf(img, s.id) == nil || stored.TargetOf(s.img, s.id) == nil {
		return errStarting
	}
	sides := s.sides(img, stored.WithoutLocks(s.img, stored.TargetOf(s.img, s.id).ID, s.onTarget.list), returns, groups, s.principal)
	sides.Source = stored.WithoutLocks(img, s.id, stored.WithoutLocks(s.img, s.id, s.onSource.list))
	if sides.DependsOnDefault() {
		var err error
		if sides.TargetIsClosed, err = carry.IsClosed(ctx, s.target, s.onTarget.list); err != nil {
			return err
		}
	}
	d := sides.Compare()
	if len(d.OnlyOnTarget) > 0 {
		s.warn("Only the target has these ACLs, and a failback does not copy them: %s.", access.List(d.OnlyOnTarget))
	}
	if len(d.OnlyOnSource) > 0 {
		s.warn("Only the source has these ACLs, which apply after the failback: %s.", access.List(d.OnlyOnSource))
	}
	block := func(why obstacle.Obstacle) {
		why.Topics = slices.Sorted(maps.Keys(returns))
		s.plan.Obstacles = append(s.plan.Obstacles, why)
	}
	if text := d.Widening("the target"); text != "" && s.cmd.AcceptDifference {
		s.warn("%s", text)
	} else if text != "" {
		block(obstacle.New(obstacle.TopicRefused, "%s Make the same changes on the source.", text).With(obstacle.AcceptDifference))
	}
	revoked := sides.Revoked()
	if err := carry.CheckRevocations(img, s.id, revoked); err != nil {
		block(obstacle.New(obstacle.TopicRefused, "The failback could undo revocations: %v.", err))
	}
	return nil
}

// keepRevocations runs while the target is closed, so it also finds what was revoked since the plan.
func (w work) keepRevocations(ctx context.Context, wave []wayback.Topic, groups wayback.Groups) error {
	if !w.links.Settings().ACLs.Enabled || stored.TargetOf(w.img, w.id) == nil {
		return nil
	}
	target, err := w.target(w.img)
	if err != nil {
		return err
	}
	list, err := target.ACLs(ctx)
	if code := kafka.CodeOf(err); code == kafka.SecurityDisabled || code == kafka.ClusterAuthorizationFailed { // then the link copies no ACLs
		return nil
	}
	if err != nil {
		return fmt.Errorf("list the ACLs of the target: %w", err)
	}
	returns := map[string]*meta.TopicReturn{}
	for _, t := range wave {
		returns[t.Name] = t.TopicReturn
	}
	sides := w.sides(w.img, list, returns, groups, wave[0].Principal)
	if sides.DependsOnDefault() {
		if sides.TargetIsClosed, err = carry.IsClosed(ctx, target, list); err != nil {
			return err
		}
	}
	return carry.StoreRevocations(ctx, w.broker, w.id, sides.Revoked(), nil)
}

// compareQuotas names the quotas that differ. A quota belongs to no topic, so it cannot tell which ones concern the return.
func (s *survey) compareQuotas(ctx context.Context) error {
	set := s.links.Settings().Quotas
	if !set.Enabled || len(s.undecided()) == 0 {
		return nil
	}
	reader, err := s.leader.Connect(logins.Login{})
	if err != nil {
		return err
	}
	var onTarget aclplan.Quotas
	onSource, err := reader.Quotas(ctx)
	if err == nil {
		onTarget, err = s.target.Quotas(ctx)
	}
	if kafka.CodeOf(err) == kafka.ClusterAuthorizationFailed {
		s.warn("The quotas of the two Kafkas were not compared, because that needs DESCRIBE_CONFIGS on both clusters.")
		return nil
	}
	if err != nil {
		return fmt.Errorf("compare the quotas: %w", err)
	}
	all := aclplan.Quotas{}
	maps.Copy(all, onSource)
	maps.Copy(all, onTarget)
	var differing []string
	for _, e := range all.Entities() {
		if !maps.Equal(aclplan.ScaleQuota(onSource[e], set.Factor), aclplan.ScaleQuota(onTarget[e], 1)) {
			differing = append(differing, e.String())
		}
	}
	if len(differing) > 0 {
		s.warn("These quotas differ on the two Kafkas, and a failback does not copy them: %s.", brief.List(differing, namesShown))
	}
	return nil
}
