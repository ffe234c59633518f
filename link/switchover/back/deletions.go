package back

import (
	"context"
	"maps"
	"slices"

	"github.com/hawserio/hawser/internal/brief"
	"github.com/hawserio/hawser/internal/shellword"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/logins"
	"github.com/hawserio/hawser/link/pushing/carry"
	"github.com/hawserio/hawser/link/pushing/push"
	"github.com/hawserio/hawser/link/state/access"
	"github.com/hawserio/hawser/link/state/explain"
	"github.com/hawserio/hawser/link/state/obstacle"
	"github.com/hawserio/hawser/link/state/offsetplan"
	"github.com/hawserio/hawser/link/state/promoteplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// Kafka cannot undo a deletion. This file has the part of the plan for the topics that a return replaces: whether the source would accept the new
// topic, and what goes with the old one.

func (s *survey) replaced() []*candidate {
	return slices.DeleteFunc(s.accepted(), func(c *candidate) bool { return c.ret.Recreate == nil || len(c.out.Missing) > 0 })
}

// nameSpared says which topics stay as they are, although the operator has allowed their deletion.
func (s *survey) nameSpared() {
	spared := slices.DeleteFunc(s.accepted(), func(c *candidate) bool {
		return c.ret.Recreate != nil || !c.source.Exists || !slices.Contains(s.cmd.Recreate, c.name)
	})
	if len(spared) > 0 {
		s.warn("Hawser can continue these topics on the source, so it does not delete them in spite of --recreate: %s.", brief.Quoted(namesOf(spared)))
	}
}

// tryReplacements leaves out a topic whose fence shuts the principal out until the return has begun. The return tries each topic again before it
// deletes it. It also leaves out a topic that an earlier return has deleted already.
func (s *survey) tryReplacements(ctx context.Context) error {
	list := slices.DeleteFunc(s.replaced(), func(c *candidate) bool { return c.reader != s.source || c.isResumed() })
	if len(list) == 0 {
		return nil
	}
	topics := map[string]push.Replacement{}
	for _, c := range list {
		topics[c.name] = push.Replacement{Old: c.source, Live: &meta.Topic{Partitions: c.target.Partitions, Configs: c.target.Configs}}
	}
	trials, err := push.TryReplacing(ctx, s.source, topics)
	if err != nil {
		return err
	}
	for _, c := range list {
		if trial := trials[c.name]; trial.Refusal != "" {
			refuse(c.out, obstacle.New(obstacle.ChangeRefused, "%s", notReplaceable(trial)))
		} else if trial.Untried != "" {
			lacks(c.out, "CREATE", access.Topic, trial.Untried)
			c.out.Warnings = append(c.out.Warnings, notReplaceable(trial))
		}
	}
	return nil
}

func notReplaceable(trial push.ReplacementTrial) string {
	if trial.Refusal == "" {
		return "Before hawser deletes a topic, it tries its creation under another name. That needs CREATE on topic '" + trial.Untried + "' of the " +
			"source, which is not created."
	}
	return "The source would refuse the new copy, so hawser does not delete its topic: " + trial.Refusal + ". Allow that on the source, or change the " +
		"old topic, whose configs and replicas the new one gets."
}

// neither returns how many records at most will be on neither Kafka once the source's topic is deleted.
func (c *candidate) neither() (n int64) {
	delivered := c.delivered()
	for p, part := range c.parts[:c.source.Partitions] {
		own := part.OnlyOnSource()
		if c.isTranslated() && c.source.ID == c.moved.SourceTopicID { // the target has the records below the stop, at other offsets
			own.From = max(own.From, stored.StopOf(c.img, c.moved.Topic, int32(p)))
		}
		count := own.To - own.From
		if part.Stop != kafka.NoOffset && own.From < part.Stop && !part.Differs && part.Target.High >= part.Stop {
			count -= max(part.Stop-max(own.From, part.Target.Start), 0) // these are saved only because the target has lost older ones
		}
		if c.moved != nil { // a canceled return has copied these from the target
			count -= max(min(c.copiedUntil(int32(p)), own.To)-max(own.From, part.Stop, part.Target.Start), 0)
		}
		n += max(int64(count)-delivered[int32(p)], 0)
	}
	return n
}

func onNeither(records int64) string {
	if records == 0 {
		return "The target has all of its records."
	}
	return "Up to " + explain.Count(int(records), "record") + " will then be on neither Kafka, and only in a quarantine topic on hawser."
}

// delivered counts the source's records that repairs have written to the target, by partition.
func (c *candidate) delivered() map[int32]int64 {
	counts := map[int32]int64{}
	if c.moved == nil {
		return counts
	}
	for _, r := range c.img.Replays {
		origin := c.img.Topics[r.Origin]
		wasHeld := origin != nil && origin.Aside != nil && origin.Aside.Cause == meta.CauseHeld
		if r.Topic == c.moved.Topic && (r.Origin == c.source.ID || wasHeld) {
			counts[r.Partition] += r.Done.Records
		}
	}
	return counts
}

// checkDeletions is for the topics that are created again. Kafka deletes the offsets of all groups with a topic.
func (s *survey) checkDeletions(ctx context.Context) error {
	list := s.replaced()
	if len(list) == 0 {
		return nil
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
		case len(active) > 0:
			refuse(c.out, obstacle.New(obstacle.GroupsInUse, "These groups run on the source, and would lose their offsets with its topic: %s. Stop them.",
				brief.Quoted(active)).With(obstacle.Wait))
		case len(late[c.name]) > 0:
			accept := promoteplan.OffsetsStranded + ":" + c.name + "/" + late[c.name][0]
			refuse(c.out, obstacle.New(obstacle.TopicRefused, "These groups have newer offsets on the source, and would lose them with its topic: %s. "+
				"'%s' copies them. To give up those of a group, run '%s'.", brief.Quoted(late[c.name]),
				shellword.Command("hawser link repair", s.name), shellword.Command("hawser link check", s.name, "--acknowledge", accept)))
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
		if stored.PassKept(stored.KeptIn(c.ret.Kept, p.Partition), p.Commit) < before[place{p.Group, p.Partition}] {
			groups[p.Group] = true
		}
	}
	if len(groups) > 0 {
		c.out.Warnings = append(c.out.Warnings, "These groups get the target's offsets in place of higher ones on the source, and can read records "+
			"again: "+brief.Quoted(slices.Sorted(maps.Keys(groups)))+".")
	}
}
