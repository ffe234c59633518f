package push

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/hawserio/hawser/internal/brief"
	"github.com/hawserio/hawser/link/pushing/carry"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/configplan"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/obstacle"
	"github.com/hawserio/hawser/link/state/offsetplan"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/state/topicplan"
)

// The target of a move can have a topic already. One that nobody has used is a declared topic, and needs no command (rule F28). On a standby,
// it belongs to the link instead, and gets the configs of the source.

func (a *assessment) ofPair() bool { return stored.PolicyOf(a.rec).Final }

func (a *assessment) hasEarlierCopy() bool {
	return a.target.Exists && a.old != nil && a.target.ID == a.old.Target.ID
}

// findOwners notes which topics of a move the target's owner has created, and which groups use them.
func (m MoveTerms) findOwners(ctx context.Context, target source.Target, list []*assessment) error {
	var empty []string
	for _, a := range list {
		switch {
		case recreationOf(a.img, a.rec) != nil: // the new topic keeps the definition of the old one
			a.rec.Merge.Declared = true
			continue
		case !stored.OfMove(a.rec) || !a.target.Exists || a.err != nil, a.rec.Merge.Continued:
			continue
		case a.ofPair():
		case a.hasEarlierCopy() && !stored.HasOpened(a.old): // after that, its configs are those of the target's owner
			a.rec.Merge.Declared = a.old.Merged().Declared
		default:
			a.rec.Merge.Declared = true
		}
		if a.isNew() && !a.plan.Obstacle.Blocks() {
			a.facts.KeepsPolicy = false
			a.plan, empty = pushplan.PlanPush(a.facts), append(empty, a.topic.Name)
		}
	}
	if len(empty) == 0 || m.byOperator {
		return nil
	}
	users, hidden, err := groupsOn(ctx, target, empty)
	for _, a := range list {
		a.usedBy, a.hiddenGroups = users[a.topic.Name], hidden
	}
	return err
}

// groupsOn lists the groups that have members or offsets, by topic. If hawser may not describe some groups, it returns only those.
func groupsOn(ctx context.Context, target source.Target, topics []string) (users map[string][]string, hidden []string, _ error) {
	others, errOthers := target.OtherGroups(ctx)
	names, errNames := target.Groups(ctx)
	described, err := target.DescribeGroups(ctx, slices.DeleteFunc(names, topicplan.ServiceGroup))
	users = map[string][]string{}
	for _, groups := range []map[string]offsetplan.TargetGroup{described, others} {
		for name, g := range groups {
			if g.Hidden && (g.Denied || g.Active) {
				hidden = append(hidden, name)
			}
			for _, topic := range g.Topics {
				users[topic] = withNew(users[topic], []string{name})
			}
		}
	}
	if err = cmp.Or(errOthers, errNames, err); err != nil || len(hidden) > 0 {
		return nil, slices.Compact(slices.Sorted(slices.Values(hidden))), err
	}
	offsets, err := carry.ReadSourceGroups(ctx, target, topics)
	for _, topic := range topics {
		for _, c := range slices.Concat(offsets.Commits[topic], offsets.Shares[topic]) {
			users[topic] = withNew(users[topic], []string{c.Group})
		}
		slices.Sort(users[topic])
	}
	return users, nil, err
}

// refuseTaken stops a topic of a move whose name the target uses for something else, or whose definition there would lose records.
func (m MoveTerms) refuseTaken(a *assessment) (none obstacle.Obstacle) {
	if !stored.OfMove(a.rec) || a.err != nil {
		return none
	}
	if why := m.whyTaken(a); why.Blocks() {
		return why
	}
	if !a.rec.Merge.Declared && !a.rec.Merge.Continued || !a.target.Exists {
		return none
	}
	if why := m.refuseDefinition(a.topic.Name, a.original.Needs(a.target.Configs)); why != "" {
		return topicRefused(why).InvitingDeletion()
	}
	return none
}

func topicRefused(why string) obstacle.Obstacle {
	return obstacle.New(obstacle.TopicRefused, "%s", why)
}

// refusalFor words the refusal of a command for the status of a move.
func refusalFor(out Outcome, now time.Time) refusal {
	why := out.Obstacle
	r := refusal{Problem: mirror.Problem{Code: string(mirror.InvalidRequest), Text: out.Text}, at: now, invitesDeletion: why.InvitesDeletion}
	if why.Offers(obstacle.DeleteOnTarget) {
		r.offersDeletion = true
		r.invitesDeletion = true
	}
	return r
}

func (a *assessment) isTranslatedCopy() bool {
	return a.asked == pushplan.TranslateOffsets && a.plan.Obstacle.Blocks() && a.beginsAsCopy()
}

// beginsAsCopy reports whether the target's topic begins with records of the source, at any offsets.
func (a *assessment) beginsAsCopy() bool {
	return slices.ContainsFunc(a.facts.Parts, func(s pushplan.Survey) bool { return s.Copy })
}

// whyTaken is for the cases in which only the operator knows whose topic it is.
func (m MoveTerms) whyTaken(a *assessment) (none obstacle.Obstacle) {
	const taken = "The target has a topic with this name already, "
	switch name := a.topic.Name; {
	case m.byOperator && a.isTranslatedCopy():
		return topicRefused(taken + "with its records. A translated copy cannot be continued. The status of the link says what else you can do.")
	case m.byOperator:
	case a.isTranslatedCopy():
		return topicRefused(taken + "with its records. A translated copy cannot be continued. If applications use it, leave the topic out of the link.").
			With(obstacle.DeleteOnTarget)
	case !a.target.Exists && a.old != nil && a.old.Merged().Declared:
		return topicRefused("The topic was deleted on the target. Create it there again from its definition. To have hawser create it, run " + m.create(name) + ".")
	case a.hasEarlierCopy() && a.plan.Obstacle.Blocks():
		return topicRefused("Its earlier copy there cannot be continued. No new copy can begin while the target has that topic.").InvitingDeletion()
	case !a.target.Exists, a.hasEarlierCopy():
	case !a.isEmpty() && a.ofPair():
		return topicRefused("The standby has a topic of its own with this name, with records. If the standby needs it, leave the topic out of the link.").
			With(obstacle.DeleteOnTarget)
	case !a.isEmpty() && a.asked == "" && a.beginsAsCopy(): // to append would write those records twice, and is refused
		return topicRefused(taken + "with records. " + m.continueOffer(name) + " That needs the same offsets, which MirrorMaker does not keep. If " +
			"applications use it, leave the topic out of the link.").With(obstacle.DeleteOnTarget)
	case !a.isEmpty():
		return topicRefused(taken + "with records." + map[bool]string{true: " " + m.continueOffer(name)}[a.asked == ""] +
			" If applications use it, leave the topic out of the link, or append to it with " +
			m.create(name, "--translate-offsets") + ".").
			With(obstacle.DeleteOnTarget)
	case a.target.Partitions > a.topic.Partitions, a.target.Partitions < a.topic.Partitions && !a.ofPair():
		return topicRefused(fmt.Sprintf(taken+"and its number of partitions is %d. Its definition needs %d, as on the source, or keys would get to other partitions.",
			a.target.Partitions, a.topic.Partitions))
	case len(a.usedBy) > 0:
		return topicRefused(taken + "without records, and these groups use it: " + brief.Quoted(a.usedBy) + ". Stop them, and delete their offsets there. To let " +
			"them read all copied records instead, run " + m.create(name) + ".").InvitingDeletion()
	case len(a.hiddenGroups) > 0:
		return topicRefused(taken + "without records. Hawser may not see whether these groups use it: " + brief.Quoted(a.hiddenGroups) + ". Give its user " +
			"DESCRIBE on them, and on the topics that they read. If none does, you can also run " + m.create(name) + ".")
	}
	return none
}

// refuseChangedOwner ends a push whose topic was created or deleted on the target since its command. The move begins another.
func (a *assessment) refuseChangedOwner() string {
	wasMissing := a.rec.Target.Configs != nil || a.rec.Target.Replicas != 0
	hasAppeared := a.target.Exists && wasMissing && !a.rec.Merged().Declared && !a.facts.Known
	hasVanished := !a.target.Exists && a.rec.Merged().Declared && recreationOf(a.img, a.rec) == nil
	if stored.OfMove(a.rec) && a.rec.Stage != "" && (hasAppeared || hasVanished) {
		return ownerHasChanged
	}
	return ""
}

const ownerHasChanged = "Someone has created or deleted the topic on the target meanwhile. Hawser looks at it again in a moment."

// hasOwnDefinition reports whether a topic that the push was about to create has more than it would have given it.
func (j *job) hasOwnDefinition(t pushplan.Target) bool {
	return t.Partitions > j.topic.Partitions || slices.ContainsFunc(configplan.Portable(), func(name string) bool {
		return t.Set[name] != "" && j.Target.Configs[name] == ""
	})
}
