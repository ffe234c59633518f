package carry

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/offsetplan"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/state/topicplan"
	"github.com/hawserio/hawser/meta"
)

// commitsAtOnce is how many groups are committed at the same time.
const commitsAtOnce = 64

// SourceGroups has the offsets of consumer groups and share groups that the source would lose with its topics, by topic.
type SourceGroups struct{ Commits, Shares map[string][]meta.PushCommit }

// ReadSourceGroups reads the groups of some topics.
func ReadSourceGroups(ctx context.Context, target source.Target, topics []string) (SourceGroups, error) {
	if len(topics) == 0 {
		return SourceGroups{}, nil
	}
	groups, err := target.Groups(ctx)
	if err != nil {
		return SourceGroups{}, err
	}
	groups = slices.DeleteFunc(groups, topicplan.ServiceGroup)
	found, err := target.GroupOffsets(ctx, groups, topics)
	for _, group := range groups {
		err = cmp.Or(err, found[group].Err)
	}
	if err != nil {
		return SourceGroups{}, err
	}
	others, err := target.OtherGroups(ctx)
	if err != nil {
		return SourceGroups{}, err
	}
	shares, err := readShares(ctx, target, others, topics)
	return SourceGroups{byTopic(found, func(g source.GroupOffsets) []offsetplan.Commit { return g.List }), byTopic(shares, startsOf)}, err
}

// onTarget returns offsets of this cluster as those of the target. None is above the compared records.
func (t *Topic) onTarget(ctx context.Context, list []meta.PushCommit) ([]meta.PushCommit, error) {
	parts := t.Compared
	list = slices.DeleteFunc(slices.Clone(list), func(c meta.PushCommit) bool { return int(c.Partition) >= len(parts) })
	for i, c := range list {
		list[i].Offset = min(c.Offset, parts[c.Partition].Local)
		if t.method() == pushplan.MirrorAgain {
			list[i].Offset = min(c.Offset, parts[c.Partition].Kept)
		}
	}
	if t.method() == pushplan.TranslateOffsets && !plant.On("offsets-not-translated") {
		return list, t.Translate(ctx, list)
	}
	return list, nil
}

func (t *Topic) commit(c meta.PushCommit) offsetplan.Commit {
	return offsetplan.Commit{TopicPartition: kafka.TopicPartition{Topic: t.Target.Name, Partition: c.Partition}, Offset: c.Offset, Metadata: c.Metadata}
}

// decision is what some pushes do with their groups.
type decision struct {
	view   groupView
	topics []*Topic // that the target still has
	plans  map[*Topic]*GroupPlan
}

// prepare reads the groups, and gives their positions the offsets of the target.
func (r Groups) prepare(ctx context.Context, target source.Target, topics []*Topic) (d decision, err error) {
	if d.view, err = r.viewGroups(ctx, r.Broker.Metadata.Image(), target, topics, false); err != nil {
		return d, err
	}
	if d.topics, err = withoutLost(ctx, target, d.view, topics); err != nil {
		return d, err
	}
	d.plans = map[*Topic]*GroupPlan{}
	for _, t := range d.topics {
		if d.plans[t], err = d.view.planOnTarget(ctx, t); err != nil {
			return d, err
		}
	}
	return d, nil
}

// decide is prepare without the positions that stay.
func (r Groups) decide(ctx context.Context, target source.Target, topics []*Topic) (decision, error) {
	d, err := r.prepare(ctx, target, topics)
	if err == nil {
		d.view.spareMoved(r.ID, d.plans)
	}
	return d, err
}

func (v groupView) planOnTarget(ctx context.Context, t *Topic) (_ *GroupPlan, err error) {
	p := v.plan(t)
	if t.Failback && t.stage() == pushplan.Copying { // only the hand-over decides about groups that may be two applications
		p.carried = slices.DeleteFunc(p.carried, func(c meta.PushCommit) bool { return v.separate(t, v.set.Offsets.GroupPrefix+c.Group) })
	}
	if t.Failback && t.method() == pushplan.TranslateOffsets {
		if p.Translated, err = t.onTarget(ctx, v.own[t]); err != nil {
			return nil, err
		}
	}
	edges := p.shareEdges()
	moved, err := t.onTarget(ctx, slices.Concat(p.carried, edges)) // together, because a translation remembers only its last offsets
	if err != nil {
		return nil, err
	}
	p.carried = moved[:len(moved)-len(edges)]
	p.moveEdges(moved[len(p.carried):])
	v.mergeShares(t, p)
	if t.hasPlaces() {
		p.places = v.placesOf(t, p)
	}
	return p, nil
}

// Sync gives the groups of the target what differs there. The error of a group is only in the plans of its topics, so that it holds up no other
// topic. A push that has lost its topic while it copies has no plan.
func (r Groups) Sync(ctx context.Context, target source.Target, topics []*Topic) (map[kafka.TopicID]*GroupPlan, error) {
	d, err := r.decide(ctx, target, topics)
	if err != nil {
		return nil, err
	}
	v, topics, plans := d.view, d.topics, d.plans
	byID, byGroup := map[kafka.TopicID]*GroupPlan{}, map[string][]offsetplan.Commit{}
	for _, t := range topics {
		p := plans[t]
		byID[t.Topic] = p
		for _, c := range slices.Concat(p.carried, p.kept) {
			c.Offset = max(c.Offset, t.startThere(c.Partition))
			key := groupPartition{c.Group, c.Partition}
			if p.renewed[key] || !slices.Contains(v.present[c.Group].List, t.commit(c)) {
				byGroup[c.Group] = append(byGroup[c.Group], t.commit(c))
			} else if t.Failback && v.epochThere(t, key) != kafka.NoEpoch {
				p.spared = append(p.spared, key)
			}
			if tail := stored.PartOf(t.Push, c.Partition).Tail; tail != kafka.NoOffset && c.Offset > tail {
				p.passed = append(p.passed, c.Group)
			}
		}
		if err := r.carryGroupConfigs(ctx, target, v, t, p); err != nil {
			return nil, err
		}
		if err := r.createStreamsGroups(ctx, target, p); err != nil {
			return nil, err
		}
	}
	if err := r.forgetStops(ctx, plans); err != nil {
		return nil, err
	}
	answered, unanswered := noteSent(plans, r.Broker.Now()), target.Unanswered()
	if err := r.storeCopied(ctx, topics, plans); err != nil {
		return nil, err
	}
	err = cmp.Or(r.commitAll(ctx, target, byGroup, v.present, plans), r.setShares(ctx, target, v, topics, plans))
	if target.Unanswered() == unanswered && ctx.Err() == nil {
		answered()
	}
	for _, p := range plans {
		p.noteAnswers()
	}
	return byID, cmp.Or(err, r.storeCopied(ctx, topics, plans))
}

// commitAll adds the groups that were left out to the plans. Only a failback that has written records insists on all of them.
func (r Groups) commitAll(ctx context.Context, target source.Target, byGroup map[string][]offsetplan.Commit, present map[string]source.GroupOffsets,
	plans map[*Topic]*GroupPlan) error {
	ids, byName := map[string]kafka.TopicID{}, map[string]*Topic{}
	for t := range plans {
		ids[t.Target.Name], byName[t.Target.Name] = t.Target.ID, t
	}
	groups := slices.Sorted(maps.Keys(byGroup))
	errs := make([]error, len(groups))
	leaders.AtOnce(r.Broker, len(groups), commitsAtOnce, func(i int) {
		group := groups[i]
		errs[i] = present[group].Err // without the present offsets, it is unknown which ones to carry
		if errs[i] == nil {
			errs[i] = leaders.Change(ctx, r.Broker, func() error { return target.Commit(ctx, group, byGroup[group], ids) })
		}
	})
	for i, group := range groups {
		code := kafka.CodeOf(errs[i])
		inUse := code == kafka.UnknownMemberID || code == kafka.RebalanceInProgress || code == kafka.IllegalGeneration
		for _, c := range byGroup[group] {
			switch t := byName[c.TopicPartition.Topic]; {
			case errs[i] == nil:
				plans[t].written = append(plans[t].written, group)
			case inUse && (!t.Failback || !t.method().Writes()), code == kafka.GroupAuthorizationFailed && !t.method().Writes():
				plans[t].inUse = append(plans[t].inUse, group)
			case inUse:
				return errcode.New(mirror.ConsumerGroupInUse, Blockers{active: []string{group}}.Problem(t.Target.Name))
			default:
				plans[t].fail(group, fmt.Errorf("commit the offsets of group '%s': %w", group, errs[i]))
			}
		}
	}
	return nil
}
