package carry

import (
	"context"
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/configplan"
	"github.com/hawserio/hawser/link/state/offsetplan"
	"github.com/hawserio/hawser/link/state/promoteplan"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// How the groups of a move differ between its source and its target. Nothing in this file changes the target.

// Compare is for topics that are still copied. readers, by topic, has what the source has just answered, and members the groups of the target.
func (r Groups) Compare(ctx context.Context, target source.Target, topics []*Topic, readers map[string]promoteplan.Readers,
	members map[string]offsetplan.TargetGroup) (map[string]offsetplan.TargetGroups, error) {
	d, err := r.decide(ctx, target, topics)
	if err != nil {
		return nil, err
	}
	all := map[string]offsetplan.TargetGroups{}
	for t, p := range d.plans {
		all[t.Local.Name] = d.view.compare(p, readers[t.Local.Name].Positions, members)
	}
	return all, nil
}

func (v groupView) compare(p *GroupPlan, onSource []offsetplan.GroupPosition, members map[string]offsetplan.TargetGroup) offsetplan.TargetGroups {
	found := offsetplan.TargetGroups{Compared: true, Dated: p.dated(), InUse: slices.Concat(p.shareNames, p.otherKind)}
	unmet, subscribed := map[groupPartition]*offsetplan.GroupPosition{}, map[string]bool{}
	for i, one := range onSource {
		unmet[groupPartition{one.Group, one.Partition}], subscribed[one.Group] = &onSource[i], one.Share
	}
	for _, at := range p.places {
		key, runs := groupPartition{at.group, at.Partition}, members[at.group].Active
		now, s := unmet[key], at.sides
		delete(unmet, key)
		isThere := s.There.Start != kafka.NoOffset || at.changes // it is copied again until offset sync has missed it too
		isOnlyThere := now == nil && !subscribed[at.group] && isThere
		mustChange := at.changes && (at.Due || at.Owed)
		// A group can be behind as well, after a commit without an answer. That must not hide this finding from a promotion.
		followsSource := v.syncs(at.group) && !at.groupMoved && !runs
		isSettled := !at.unread && !at.Owed
		isStale := isOnlyThere && followsSource && isSettled
		if isStale {
			found.Stale = append(found.Stale, at.needs(kafka.NoOffset))
		}
		switch {
		case at.Owed && at.Own == nil:
			found.Lost = append(found.Lost, at.group)
		case mustChange && runs:
			found.InUse = append(found.InUse, at.group)
		case v.isBehind(at, now, runs):
			found.Behind = append(found.Behind, at.group)
		case runs, !v.syncs(at.group), isStale:
		case isOnlyThere && at.WasOnSource():
			found.Outlived = append(found.Outlived, at.needs(kafka.NoOffset))
		case at.groupMoved && s.Source != nil && s.There.Progress() != s.Want.Progress():
			found.Own = append(found.Own, at.needs(s.Want.Start))
			if s.There.Start == kafka.NoOffset {
				found.Unplaced = append(found.Unplaced, at.group)
			}
		}
	}
	for key := range unmet {
		found.Behind = append(found.Behind, key.group)
	}
	found.Behind, found.InUse, found.Lost = distinct(slices.Concat(found.Behind, found.InUse)), distinct(found.InUse), distinct(found.Lost)
	return found
}

// dated leaves out a group that has left its position in any partition, because the others may be idle.
func (p *GroupPlan) dated() (groups []string) {
	hasLeft := map[string]bool{}
	for _, at := range p.places {
		if at.Dated && !at.Owed {
			groups = append(groups, at.group)
		}
		hasNewPosition := at.Moved && at.Own != nil && !at.Dated
		hasLeft[at.group] = hasLeft[at.group] || hasNewPosition
	}
	return slices.DeleteFunc(distinct(groups), func(group string) bool { return hasLeft[group] })
}

func (at *place) needs(offset kafka.Offset) offsetplan.GroupOffset {
	return offsetplan.GroupOffset{Group: at.group, Partition: at.Partition, Offset: offset, Share: at.Share}
}

// isBehind reports whether a group must not start on the target yet. now is nil if the source has no position for it. Members on the target need
// none that has only expired there, or that the log start has passed.
func (v groupView) isBehind(at *place, now *offsetplan.GroupPosition, runs bool) bool {
	s := at.sides
	switch {
	case at.unread, at.Owed, v.since(at.UnansweredMs) < CommitQuiet:
		return true
	case now == nil:
		return false
	case s.Source == nil:
		return v.syncs(at.group) || s.There.Start == kafka.NoOffset && !at.groupMoved
	}
	isHeard := s.Source.Commit == now.Commit || s.Source.Raised && now.Commit < s.Source.Commit
	isUndecided := s.Short && (at.Source == nil || at.Unordered)
	isMissing := at.Due || at.changes && !runs
	return !isHeard || isUndecided || isMissing
}

// Late finds the commits that the source has got on topics which have moved (rule G10). It stores those that the target has too, so that they stay
// settled when the group reads on there.
func (r Groups) Late(ctx context.Context, target source.Target, topics []*Topic, readers map[string]promoteplan.Readers) (map[string]offsetplan.TargetGroups, error) {
	v, img := groupView{set: r.Settings()}, r.Broker.Metadata.Image()
	all := map[string]offsetplan.TargetGroups{}
	for _, t := range topics {
		found, there := offsetplan.TargetGroups{SinceMove: true}, readers[t.Local.Name]
		// A return commits the target's offsets on the source. Those are no late commits, and the return itself settles any other.
		isReturning := stored.ReturnRuns(stored.ReturnOf(img, t.Merged().Move, t.Target.Name))
		for _, p := range there.Positions {
			isKnown := func(c meta.CopiedOffset) bool {
				isSame := c.Source != nil && *c.Source == p.Commit
				return c.Partition == p.Partition && isSame && !c.Due
			}
			switch {
			case isReturning, !v.syncs(p.Group), p.State.Start == kafka.NoOffset:
			case there.Recreated || int(p.Partition) >= len(t.Compared):
				found.Late = append(found.Late, offsetplan.GroupOffset{Group: p.Group, Partition: p.Partition, Offset: kafka.NoOffset, Share: p.Share})
			case !slices.ContainsFunc(t.Merged().Copied[p.Group], isKnown):
				t.given = append(t.given, p)
			}
		}
		all[t.Local.Name] = found
	}
	topics = slices.DeleteFunc(slices.Clone(topics), func(t *Topic) bool { return t.given == nil })
	if len(topics) == 0 {
		return all, nil
	}
	d, err := r.prepare(ctx, target, topics)
	if err != nil {
		for _, t := range topics {
			delete(all, t.Local.Name)
		}
		return all, err
	}
	for t, p := range d.plans {
		found := all[t.Local.Name]
		found.SinceMove, found.Late = p.SawAll(), append(found.Late, d.view.late(t, p)...)
		all[t.Local.Name] = found
	}
	return all, r.storeCopied(ctx, d.topics, d.plans)
}

func (v groupView) late(t *Topic, p *GroupPlan) (list []offsetplan.GroupOffset) {
	for _, group := range distinct(slices.Concat(p.shareNames, p.otherKind, p.noShares)) {
		list = append(list, offsetplan.GroupOffset{Group: group, Offset: kafka.NoOffset})
	}
	isTranslated := t.method() == pushplan.TranslateOffsets
	for _, at := range p.places {
		at.groupMoved = true // with its topic
		given := v.sources[t][groupPartition{at.group, at.Partition}]
		if given == nil || at.sides.Source == nil || at.unread {
			continue
		}
		// A translation counts the records of this cluster, which has gone on deleting them.
		isPurged := isTranslated && given.State.Start < at.sides.Start
		switch {
		case !at.OnlyOnSource(at.sides), isPurged && at.Source == nil && at.Offset != kafka.NoOffset:
			at.Source, at.Due = new(given.Commit), false
		case isPurged, isTranslated && configplan.Compacts(t.Local.Configs["cleanup.policy"]):
			list = append(list, at.needs(kafka.NoOffset))
		default:
			late := at.needs(at.sides.Want.Start)
			late.Raises = !at.Share && late.Offset > at.sides.There.Start
			if late.Offset == given.Commit { // metadata can describe its offset
				late.Metadata = given.Metadata
			}
			list = append(list, late)
		}
	}
	return list
}
