package back

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/pushing/push"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/configplan"
	"github.com/hawserio/hawser/link/state/moveplan"
	"github.com/hawserio/hawser/link/state/obstacle"
	"github.com/hawserio/hawser/link/state/wayback"
)

// The logs of a topic allow its return. This file checks its configs and groups, and says what will change.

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
	if !c.source.Exists || c.isResumed() {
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
	var offsets kafka.Offset
	for _, p := range c.parts {
		if c.ret.Recreate != nil {
			offsets += p.Target.High - p.Target.Start
		} else {
			offsets += p.Target.High - max(p.Source.End, p.Target.Start)
		}
	}
	switch {
	case c.ret.Recreate != nil && !c.source.Exists:
		say("Create the topic with the configs and replicas that it had.")
	case c.ret.Recreate != nil:
		say("Delete the topic, and create it again with its configs and replicas. %s", onNeither(c.neither()))
	case !c.source.Exists:
		say("Create the topic as the target has it.")
	case c.ret.Starts == nil:
		say("Compare the whole topic with the target's. If they differ, change nothing.")
	}
	hasDeleted := func(p wayback.Partition) bool { return p.Source.Start < min(p.Target.Start, p.Source.End) }
	if c.ret.Recreate == nil && slices.ContainsFunc(c.parts, hasDeleted) {
		say("Keep the log start of the source, which has records that the target has deleted. If you have erased those, erase them there too.")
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
		if out.Code != 0 || len(out.Missing) > 0 && !slices.Contains(topics, out.Topic) {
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
	if err := s.compareACLs(ctx, groups); err != nil {
		return err
	}
	for _, c := range s.accepted() {
		if (c.ret.Copied != nil || c.ret.TargetLeads) && c.ret.Recreate == nil { // see carry.Chosen.KeepResets
			c.warnOfRewinds(groups.OnSource[c.name], groups.OnTarget[c.name])
		}
	}
	if !s.cmd.Prepare { // until the switch, the groups are meant to run
		s.plan.Warnings = append(s.plan.Warnings, groups.Warnings()...)
		if groups.HeldByMembers() != "" {
			s.plan.Warnings = append(s.plan.Warnings, "The failback waits up to a minute for those members. If they leave, their offsets do return.")
		}
		s.plan.Changes = append(groups.Changes(), "When the producers have stopped, lock the topics on the target, and make them writable on the source. "+
			"Then copy them to the target again.")
	}
	s.describeKept(groups)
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
