package task

import (
	"context"
	"slices"

	"github.com/hawserio/hawser/group"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/offsetplan"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/share/ranges"
)

// ownPositions keeps a sync from undoing the work of groups on this cluster. offsetplan.KeepOwn decides.
type ownPositions struct {
	tasks *Tasks
	sync  *Offsets
	role  meta.Role // of the partitions
}

// ownView is what both clusters say about some groups during a round.
type ownView struct {
	*ownPositions
	round   *round
	uses    map[string]offsetplan.GroupUse    // by their names here
	members map[string]offsetplan.TargetGroup // on the source, of those with own positions
	// unread says why uses is incomplete, and unasked why members is.
	unread, unasked error
}

func (o *ownPositions) view(ctx context.Context, r *round, groups []string,
	read func(context.Context, *local.Broker, []string) (map[string]offsetplan.GroupUse, error)) ownView {
	v := ownView{ownPositions: o, round: r}
	if len(groups) == 0 {
		return v
	}
	names := make([]string, len(groups))
	for i, g := range groups {
		names[i] = o.name(g)
	}
	v.uses, v.unread = read(ctx, o.tasks.broker, names)
	if owning := slices.DeleteFunc(slices.Clone(groups), func(g string) bool { return !v.owns(g) }); len(owning) > 0 {
		v.members, v.unasked = o.tasks.members(ctx, owning)
	}
	return v
}

func (t *Tasks) members(ctx context.Context, groups []string) (map[string]offsetplan.TargetGroup, error) {
	src, err := t.link.KnownSource()
	if err != nil {
		return nil, err
	}
	return src.Members(ctx, groups)
}

func (o *ownPositions) name(group string) string { return offsetplan.GroupName(o.sync.Prefix(), group) }

func (v ownView) owns(group string) bool {
	return slices.ContainsFunc(v.uses[v.name(group)].Own, func(own offsetplan.OwnPosition) bool { return v.synced(own.TopicPartition) })
}

func (v ownView) synced(tp kafka.TopicPartition) bool {
	_, is := v.round.bounds[tp]
	return is && v.round.mirror[v.round.topics[tp.Topic].Source] != ""
}

// decide plans for a group with these states on the source, and returns what must be stored before its sync.
func (v ownView) decide(name string, states map[kafka.TopicPartition]ranges.Snapshot) (offsetplan.OwnPlan, leaders.Sync) {
	use := v.uses[v.name(name)]
	there := map[kafka.TopicPartition]offsetplan.SourcePosition{}
	for _, own := range use.Own {
		tp := own.TopicPartition
		if !v.synced(tp) {
			continue
		}
		topic := v.round.topics[tp.Topic].Source
		s := offsetplan.SourcePosition{Offset: kafka.NoOffset, Start: v.round.bounds[tp].Start, Assigned: slices.Contains(v.members[name].Topics, topic)}
		if state, is := states[kafka.TopicPartition{Topic: topic, Partition: tp.Partition}]; is {
			s.Offset = max(state.Progress(), 0)
			s.Raised = state.From(s.Start).Progress()
		}
		there[tp] = s
	}
	p := offsetplan.KeepOwn(use, there, v.members[name].Active)
	s := leaders.Sync{Link: v.tasks.id, Group: v.name(name), Role: v.role}
	for _, own := range p.Rebased {
		s.Rebased = append(s.Rebased, group.Own(own))
		s.Bounds = append(s.Bounds, v.round.bounds[own.TopicPartition])
	}
	return p, s
}

// spareOffsets changes the plans of groups that have own offsets. A group gets nothing while that cannot be decided.
func (o *ownPositions) spareOffsets(ctx context.Context, r *round, writes []write, answers map[string]source.GroupOffsets) (problems []GroupProblem) {
	groups := make([]string, len(writes))
	for i, w := range writes {
		groups[i] = w.group
	}
	v := o.view(ctx, r, groups, leaders.Uses)
	for i := range writes {
		w := &writes[i]
		if err := v.spare(ctx, w, answers[w.group]); err != nil && len(w.plan.Copies) > 0 {
			problems = append(problems, GroupProblem{Problem: problemOf(w.group, err), Topics: topicsOf(w.plan.Copies)})
			w.plan.Copies = nil
		}
	}
	return problems
}

func (v ownView) spare(ctx context.Context, w *write, there source.GroupOffsets) error {
	use, known := v.uses[v.name(w.group)]
	switch {
	case !known:
		return v.unread
	case !v.owns(w.group):
		return nil
	case v.unasked != nil:
		return v.unasked
	}
	states := map[kafka.TopicPartition]ranges.Snapshot{}
	for _, c := range there.List {
		states[c.TopicPartition] = ranges.Snapshot{Start: c.Offset}
	}
	p, first := v.decide(w.group, states)
	w.plan = p.Apply(w.plan, v.round.here[first.Group], use.Members)
	if len(first.Rebased) == 0 {
		return nil
	}
	_, err := leaders.Commit(ctx, v.tasks.broker, first)
	return err
}

// spareShares returns those of the copies that a share group gets.
func (v ownView) spareShares(ctx context.Context, group string, there, copies []offsetplan.Share) ([]offsetplan.Share, error) {
	if !v.owns(group) {
		return copies, nil
	}
	if v.unasked != nil {
		return nil, v.unasked
	}
	states := map[kafka.TopicPartition]ranges.Snapshot{}
	for _, c := range copies { // rule G3
		states[kafka.TopicPartition{Topic: v.round.topics[c.Topic].Source, Partition: c.Partition}] = ranges.Snapshot{}
	}
	for _, s := range there {
		states[s.TopicPartition] = s.Snapshot
	}
	p, first := v.decide(group, states)
	if len(first.Rebased) > 0 {
		if err := leaders.RebaseShares(ctx, v.tasks.broker, first); err != nil {
			return nil, err
		}
	}
	here, err := leaders.Shares(ctx, v.tasks.broker, topicsOfShares(copies)...)
	present := map[kafka.TopicPartition]ranges.Snapshot{}
	for _, s := range here[first.Group] {
		present[s.TopicPartition] = s.From(v.round.bounds[s.TopicPartition].Start)
	}
	return slices.DeleteFunc(slices.Clone(copies), func(c offsetplan.Share) bool {
		stays, own := p.Stays[c.TopicPartition]
		had, is := present[c.TopicPartition]
		return stays || !own && is && had.Equal(c.Snapshot) // members would refuse even an equal state
	}), err
}
