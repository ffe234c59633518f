package back

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hawserio/hawser/internal/brief"
	"github.com/hawserio/hawser/internal/shellword"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/logins"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/configplan"
	"github.com/hawserio/hawser/link/state/footprint"
	"github.com/hawserio/hawser/link/state/moveplan"
	"github.com/hawserio/hawser/link/state/obstacle"
	"github.com/hawserio/hawser/link/state/offsetplan"
	"github.com/hawserio/hawser/link/state/promoteplan"
	"github.com/hawserio/hawser/link/switchover/carry"
	"github.com/hawserio/hawser/link/switchover/push"
)

// The logs of a topic allow its return. This file checks that both Kafkas allow it too, and says what will change.

// authorizer is what a Kafka tells of its ACLs.
type authorizer struct {
	isOff  bool
	denied []string // operations on the cluster
	acls   aclplan.ACLIndex
}

func readAuthorizer(ctx context.Context, cluster source.Target) (a authorizer, err error) {
	if a.denied, err = cluster.Denied(ctx); err != nil {
		return a, fmt.Errorf("read the permissions, which needs Kafka 2.8 or later: %w", err)
	}
	acls, err := cluster.ACLs(ctx)
	a.acls = aclplan.IndexACLs(acls)
	switch kafka.CodeOf(err) {
	case kafka.SecurityDisabled:
		a.isOff = true
	case kafka.ClusterAuthorizationFailed:
		a.denied = append(a.denied, string(source.Alter))
	default:
		return a, err
	}
	return a, nil
}

func (a authorizer) mayAlter() bool { return !slices.Contains(a.denied, string(source.Alter)) }

func lacks(out *push.Outcome, operation, resourceType, resource string) {
	out.Missing = append(out.Missing, push.Permission{Operation: operation, ResourceType: resourceType, Resource: resource})
}

// checkAccess decides which Kafkas get a lock, and finds the missing permissions.
func (s *survey) checkAccess(ctx context.Context) error {
	onSource, err := readAuthorizer(ctx, s.source)
	if err != nil {
		return fmt.Errorf("the source: %w", err)
	}
	onTarget, err := readAuthorizer(ctx, s.target)
	if err != nil {
		return fmt.Errorf("the target: %w", err)
	}
	for _, c := range s.accepted() {
		c.ret.LocksSource = !onSource.isOff && !s.cmd.NoLock
		movedUnlocked := c.forward != nil && c.forward.NoLock
		c.ret.LocksTarget = !onTarget.isOff && onTarget.mayAlter() && !(s.cmd.NoLock && movedUnlocked)
		c.checkPermissions(onSource)
		switch _, whyNot := aclplan.Lock(onSource.acls.Of(c.name), c.name, s.principal); {
		case !c.ret.LocksSource:
			c.out.Warnings = append(c.out.Warnings, "The source is not locked. One record of a producer there ends the failback.")
		case whyNot != "" && s.principal == "":
			refuse(c.out, footprint.CannotLock(c.name, whyNot, obstacle.NamePrincipal))
		case whyNot != "":
			refuse(c.out, footprint.CannotLock(c.name, whyNot))
		}
		if !c.ret.LocksTarget {
			c.out.Warnings = append(c.out.Warnings, "The target cannot be locked. Stop its producers for good, because later records do not return.")
		}
	}
	return nil
}

func (c *candidate) checkPermissions(cluster authorizer) {
	needs := []string{"ALTER_CONFIGS"}
	if c.ret.Fence == nil { // a fence denies it to everybody
		needs = append(needs, "WRITE")
	}
	if c.ret.Recreate != nil {
		needs = append(needs, "DELETE")
	} else if c.source.Exists && c.source.Partitions < c.target.Partitions {
		needs = append(needs, "ALTER")
	}
	if (c.ret.Recreate != nil || !c.source.Exists) && slices.Contains(cluster.denied, "CREATE") {
		needs = append(needs, "CREATE")
	}
	for _, operation := range needs {
		if slices.Contains(c.source.Denied, operation) || slices.Contains(c.source.DeniedIfCreated, operation) {
			lacks(c.out, operation, "TOPIC", c.name)
		}
	}
	mayMark := cluster.mayAlter() || !slices.Contains(cluster.denied, "CLUSTER_ACTION")
	if !mayMark || c.ret.LocksSource && !cluster.mayAlter() {
		lacks(c.out, "ALTER", "CLUSTER", "kafka-cluster")
	}
}

// checkDeletions is for the topics that are created again. Kafka deletes the offsets of all groups with a topic.
func (s *survey) checkDeletions(ctx context.Context) error {
	list := slices.DeleteFunc(s.accepted(), func(c *candidate) bool { return c.ret.Recreate == nil || len(c.out.Missing) > 0 })
	if len(list) == 0 {
		return nil
	}
	whyNot, err := s.source.TryWrites(ctx, true)
	if err != nil {
		return err
	}
	reader, err := s.leader.Connect(logins.Login{})
	if err != nil {
		return err
	}
	onSource, err := carry.ReadPositions(ctx, reader, namesOf(list), func(string) bool { return true })
	if err != nil {
		return err
	}
	sync := s.links.Settings().Offsets
	onTarget, err := carry.ReadPositions(ctx, s.target, namesOf(list), func(group string) bool { return sync.Wanted() && sync.Filters.Match(group) })
	if err != nil {
		return err
	}
	late, err := s.links.LateGroups(ctx, namesOf(list))
	if err != nil {
		return err
	}
	members, err := push.MembersOf(ctx, reader, groupsOf(onSource, namesOf(list)))
	for _, c := range list {
		groups, returning := groupsOf(onSource, []string{c.name}), groupsOf(onTarget, []string{c.name})
		active := slices.DeleteFunc(slices.Clone(groups), func(group string) bool { return !members[group].Active })
		lost := slices.DeleteFunc(groups, func(group string) bool { return slices.Contains(returning, group) })
		switch {
		case whyNot != "":
			refuse(c.out, obstacle.New(obstacle.ChangeRefused, "The source would refuse the new copy: %s.", whyNot))
		case len(active) > 0:
			refuse(c.out, obstacle.New(obstacle.GroupsInUse, "These groups run on the source, and would lose their offsets with its topic: %s. Stop them.",
				brief.Quoted(active)).With(obstacle.Wait))
		case len(late[c.name]) > 0:
			accept := promoteplan.OffsetsStranded + ":" + c.name + "/" + late[c.name][0]
			refuse(c.out, obstacle.New(obstacle.TopicRefused, "These groups have newer offsets on the source, and would lose them with its topic: %s. "+
				"'%s' copies them. To give up those of a group, run '%s'.", brief.Quoted(late[c.name]),
				shellword.Command("hawser link repair", s.name, "--advised"), shellword.Command("hawser link check", s.name, "--acknowledge", accept)))
		case len(lost) > 0:
			c.out.Warnings = append(c.out.Warnings, "These groups lose their offsets with the source's topic, and get none from the target: "+brief.Quoted(lost)+".")
		}
		c.warnOfRewinds(onSource[c.name], onTarget[c.name])
	}
	return err
}

// warnOfRewinds is for a topic whose groups get the target's offsets even where the source has higher ones.
func (c *candidate) warnOfRewinds(onSource, onTarget []offsetplan.GroupPosition) {
	type place struct {
		group     string
		partition int32
	}
	before := map[place]kafka.Offset{}
	for _, p := range onSource {
		before[place{p.Group, p.Partition}] = p.Commit
	}
	groups := map[string]bool{}
	for _, p := range onTarget {
		if p.Commit < before[place{p.Group, p.Partition}] {
			groups[p.Group] = true
		}
	}
	if len(groups) > 0 {
		c.out.Warnings = append(c.out.Warnings, "These groups get the target's offsets in place of higher ones on the source, and can read records "+
			"again: "+brief.Quoted(slices.Sorted(maps.Keys(groups)))+".")
	}
}

// warnOfExpired names the records that the target's retention has deleted before they could return.
func (c *candidate) warnOfExpired() {
	var expired kafka.Offset
	for _, p := range c.parts {
		expired += max(p.Target.Start-p.Source.End, 0)
	}
	if expired > 0 {
		c.out.Warnings = append(c.out.Warnings, fmt.Sprintf("The target has already deleted records that the source never had (up to %d). Their "+
			"offsets stay unused on the source, so its readers do not get them.", expired))
	}
}

// checkConfigs names the configs that differ, because the source keeps its own.
func (s *survey) checkConfigs(c *candidate) {
	if !c.source.Exists {
		return
	}
	var differing, losing []string
	for _, name := range slices.Sorted(slices.Values(configplan.Portable())) {
		here, there := c.source.Configs[name], c.target.Configs[name]
		if here != "" && there != "" && !configplan.SameValue(here, there) {
			differing = append(differing, fmt.Sprintf("%s=%s (the target has %s)", name, here, there))
		}
	}
	if len(differing) > 0 {
		c.out.Warnings = append(c.out.Warnings, "The source keeps these configs: "+strings.Join(differing, ", ")+".")
	}
	needs := moveplan.OriginalConfigs{Values: c.target.Configs, Set: c.target.Set}.Needs(c.source.Configs)
	for _, name := range slices.Sorted(maps.Keys(needs)) {
		losing = append(losing, name+"="+needs[name])
	}
	if len(losing) > 0 && !s.cmd.AcceptDifference {
		refuse(c.out, obstacle.New(obstacle.TopicRefused, "The source would delete or refuse records of '%s' that the target keeps. Set %s on the source.",
			c.name, strings.Join(losing, ", ")).With(obstacle.AcceptDifference))
	}
}

func (c *candidate) describeChanges() {
	say := func(format string, args ...any) { c.out.Changes = append(c.out.Changes, fmt.Sprintf(format, args...)) }
	var offsets, saved kafka.Offset
	for _, p := range c.parts {
		if c.ret.Recreate != nil {
			offsets += p.Target.High - p.Target.Start
			saved += p.OnlyOnSource().To - p.OnlyOnSource().From
		} else {
			offsets += p.Target.High - max(p.Source.End, p.Target.Start)
		}
	}
	switch {
	case c.ret.Recreate != nil:
		say("Save the records that only the source may have (up to %d) in a quarantine topic on this cluster. Then delete the topic, and create it again.", saved)
	case !c.source.Exists:
		say("Create the topic as the target has it.")
	case c.ret.Starts == nil:
		say("Compare the whole topic with the target's. If they differ, change nothing.")
	}
	if c.ret.LocksSource {
		say("Lock the topic until the copy is complete.")
	}
	if c.ret.Fence != nil {
		say("Lift the fence of this topic.")
	}
	if c.source.Exists && c.source.Partitions < c.target.Partitions {
		say("Add partitions: from %d to %d.", c.source.Partitions, c.target.Partitions)
	}
	say("Append the records of about %d offsets, and commit the offsets of their groups. Until then, turn off the topic's retention, compaction, "+
		"recompression and timestamp checks.", offsets)
}

// checkGroups adds the groups of the whole wave to the plan.
func (s *survey) checkGroups(ctx context.Context) error {
	topics := append(namesOf(s.accepted()), s.continued...)
	// A refused topic returns with the others once its obstacle is gone, so the plan must not say that its offsets stay on the target.
	for _, out := range s.plan.Topics {
		if out.Code != 0 {
			topics = append(topics, out.Topic)
		}
	}
	if len(topics) == 0 {
		return nil
	}
	groups, err := s.planGroups(ctx, topics)
	if err != nil {
		return err
	}
	for _, c := range s.accepted() {
		if c.ret.Copied != nil && c.ret.Recreate == nil { // see carry.Chosen.KeepResets
			c.warnOfRewinds(groups.OnSource[c.name], groups.OnTarget[c.name])
		}
	}
	if !s.cmd.Prepare { // until the switch, the groups are meant to run
		s.plan.Warnings = groups.Warnings()
		if groups.HeldByMembers() != "" {
			s.plan.Warnings = append(s.plan.Warnings, "The failback waits up to a minute for those members. If they leave, their offsets do return.")
		}
		s.plan.Changes = append(groups.Changes(), "When the producers have stopped, lock the topics on the target, and make them writable on the source. "+
			"Then copy them to the target again.")
	}
	first := &s.plan.Topics[slices.Index(s.cmd.Topics, topics[0])]
	synced := slices.DeleteFunc(groupsOf(groups.OnTarget, topics), func(group string) bool { return slices.Contains(groups.Unsynced, group) })
	described, err := push.MembersOf(ctx, s.source, synced)
	for _, group := range synced {
		if described[group].Denied {
			lacks(first, "READ", "GROUP", group)
		}
	}
	others := slices.Sorted(maps.Keys(groups.Carried))
	if err != nil || len(others) == 0 {
		return err
	}
	found, err := s.source.Describe(ctx, others)
	for _, name := range others {
		if slices.Contains(found[name].Denied, string(source.Read)) {
			lacks(first, "READ", "TOPIC", name)
		}
	}
	return err
}

func (s *survey) refuseMissing() {
	for i, out := range s.plan.Topics {
		var list []string
		for _, p := range out.Missing {
			list = append(list, fmt.Sprintf("%s on %s '%s'", p.Operation, strings.ToLower(p.ResourceType), p.Resource))
		}
		if len(list) > 0 {
			refuse(&s.plan.Topics[i], obstacle.New(obstacle.LacksPermissions, "%s lacks permissions on the source: %s.",
				cmp.Or(s.principal, "The user"), strings.Join(list, ", ")).With(obstacle.AdminLogin))
		}
	}
}
