package carry

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/state/offsetplan"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/state/topicplan"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/share/ranges"
)

// Which positions a push copies: those of this cluster, but in a move those of the source itself.

// readSources fills in own, ownShares, sources and logs.
func (r Groups) readSources(ctx context.Context, v *groupView, topics []*Topic) (err error) {
	known, local := r.hear(ctx, topics)
	if len(local) > 0 && stored.IsHidden(v.img.Links[r.ID]) { // see ReadPositions
		return errors.New("the groups of the source cannot be read")
	}
	if v.ownShares, err = r.readOwnShares(ctx, local); err != nil {
		return err
	}
	for _, t := range local {
		if v.own[t], err = r.committed(ctx, t); err != nil {
			return err
		}
	}
	if v.logs, err = r.readLogs(ctx, slices.DeleteFunc(slices.Clone(topics), func(t *Topic) bool { return !v.needsLog(t) })); err != nil {
		return err
	}
	var uses map[string]offsetplan.GroupUse
	if slices.ContainsFunc(local, (*Topic).moves) {
		if uses, err = leaders.UsesWithShares(ctx, r.Broker, nil); err != nil {
			return err
		}
	}
	for _, t := range local {
		if !t.Failback {
			known[t] = v.withoutClients(t, v.localPositions(t), uses)
		}
	}
	v.sources = map[*Topic]map[groupPartition]*offsetplan.GroupPosition{}
	for t, list := range known {
		v.takeSources(t, list)
	}
	return nil
}

func (t *Topic) moves() bool { return stored.OfMove(t.Push) }

// getsNewest reports whether the target gets the source's newest commits. A standby does not, because those can pass output that it lacks (rule B2).
func (t *Topic) getsNewest() bool { return t.moves() && !stored.PolicyOf(t.Push).Final }

// hear returns the positions that are known of the source, and the topics that get those of this cluster. A topic of a move gets them only if it
// must open without its source.
func (r Groups) hear(ctx context.Context, topics []*Topic) (known map[*Topic][]offsetplan.GroupPosition, local []*Topic) {
	img := r.Broker.Metadata.Image()
	// The newest commits of the source can be those of the transactions that a failover has removed.
	isCut := func(m *meta.Mirror) bool { return m != nil && m.Rewind != nil && m.Move != nil }
	var asked []kafka.TopicID
	for _, t := range topics {
		if t.getsNewest() && t.given == nil && !isCut(img.Mirrors[t.Topic]) {
			asked = append(asked, t.Topic)
		}
	}
	var heard map[kafka.TopicID][]offsetplan.GroupPosition
	if len(asked) > 0 {
		heard, _ = r.Heard(ctx, asked) // the next sync asks again
	}
	known = map[*Topic][]offsetplan.GroupPosition{}
	for _, t := range topics {
		switch list, is := heard[t.Topic]; {
		case t.given != nil:
			known[t] = t.given
		case is:
			known[t] = list
		case !t.getsNewest(), t.stage() != pushplan.Copying:
			local = append(local, t)
		}
	}
	return known, local
}

// needsLog reports whether a decision about the groups of a topic can depend on its log starts.
func (v groupView) needsLog(t *Topic) bool {
	switch {
	case len(v.ownShares[t]) > 0:
		return true
	case t.Failback:
		return false
	case len(t.given) > 0:
		return true
	}
	return len(v.own[t]) > 0 && v.img.Mirrors[t.Topic] != nil || v.mayOwe(t)
}

// readLogs returns the partitions of some topics, with the log starts that count for groups.
func (r Groups) readLogs(ctx context.Context, topics []*Topic) (leaders.Parts[leaders.State], error) {
	var asked []leaders.Range
	for _, t := range topics {
		asked = append(asked, leaders.Whole(t.Local)...)
	}
	if len(asked) == 0 {
		return nil, nil
	}
	logs, err := leaders.AwaitStates(ctx, r.Broker, asked)
	img := r.Broker.Metadata.Image()
	for topic, parts := range logs {
		for p, s := range parts {
			s.Start = stored.StartForGroups(img, kafka.PartitionID{Topic: topic, Partition: p}, s.Start)
			parts[p] = s
		}
	}
	return logs, err
}

// localPositions returns those of this cluster. Offset sync raises them to the log start, and so does retention with those of share groups.
func (v groupView) localPositions(t *Topic) (list []offsetplan.GroupPosition) {
	for _, c := range v.own[t] {
		list = append(list, offsetplan.GroupPosition{Group: c.Group, Partition: c.Partition, State: ranges.Snapshot{Start: c.Offset}, Metadata: c.Metadata})
	}
	for group, shares := range v.ownShares[t] {
		for _, s := range shares {
			list = append(list, offsetplan.GroupPosition{Group: group, Partition: s.Partition, State: s.Snapshot, Share: true})
		}
	}
	for i := range list {
		p, start := &list[i], v.logs[t.Topic][list[i].Partition].Start
		p.AtStart = (p.Share || v.img.Mirrors[t.Topic] != nil) && start > 0 && p.State.Start <= start
		p.Commit, p.Raised, p.Lowered = p.State.Progress(), p.AtStart, t.moves()
	}
	return list
}

// withoutClients undoes what clients of this cluster have done to the positions of a move. They keep later commits of the source from this cluster,
// so a group that the target has already stays as it is there.
func (v groupView) withoutClients(t *Topic, list []offsetplan.GroupPosition, uses map[string]offsetplan.GroupUse) (kept []offsetplan.GroupPosition) {
	for _, p := range list {
		use := uses[p.Group]
		i := slices.IndexFunc(use.Own, func(own offsetplan.OwnPosition) bool {
			return own.Topic == t.Local.Name && own.Partition == p.Partition
		})
		switch {
		case !t.moves(), i < 0 && !use.Members:
		case len(v.merged(t).Copied[p.Group]) > 0, i >= 0 && use.Own[i].Base == kafka.NoOffset:
			continue
		case i >= 0 && p.Share: // its base does not say which jobs were open
			p.Commit, p.State = 0, ranges.Snapshot{}
		case i >= 0:
			p.Commit, p.State, p.Metadata = use.Own[i].Base, ranges.Snapshot{Start: use.Own[i].Base}, ""
		}
		kept = append(kept, p)
	}
	return kept
}

func (v groupView) syncs(group string) bool {
	set := v.set.Push.Offsets
	return set.Wanted() && set.Filters.Match(group) && !topicplan.ServiceGroup(group)
}

// keptThere returns the records of a partition that only the target has. A group passes those that it has got in another way (rule F13).
func (v groupView) keptThere(t *Topic, partition int32) []meta.KeptRange {
	if m := v.img.Mirrors[t.Topic]; m != nil {
		return stored.KeptIn(m.OnlyOnTarget, partition)
	}
	return nil
}

func (v groupView) takeSources(t *Topic, list []offsetplan.GroupPosition) {
	list = slices.DeleteFunc(slices.Clone(list), func(p offsetplan.GroupPosition) bool { return !v.syncs(p.Group) || p.Partition >= t.Local.Partitions })
	slices.SortFunc(list, func(a, b offsetplan.GroupPosition) int {
		return cmp.Or(cmp.Compare(a.Group, b.Group), cmp.Compare(a.Partition, b.Partition))
	})
	v.own[t], v.sources[t] = nil, map[groupPartition]*offsetplan.GroupPosition{}
	shares := map[string][]offsetplan.Share{}
	for i := range list {
		if p := &list[i]; !p.Share {
			p.State.Start = stored.PassKept(v.keptThere(t, p.Partition), p.State.Start)
		}
	}
	for i, p := range list {
		v.sources[t][groupPartition{v.nameThere(p.Group), p.Partition}] = &list[i]
		if p.Share {
			shares[p.Group] = append(shares[p.Group], offsetplan.Share{TopicPartition: kafka.TopicPartition{Topic: t.Local.Name, Partition: p.Partition}, Snapshot: p.State})
		} else {
			v.own[t] = append(v.own[t], meta.PushCommit{Group: p.Group, Partition: p.Partition, Offset: p.State.Start, Metadata: p.Metadata})
		}
	}
	delete(v.ownShares, t)
	if len(shares) > 0 {
		v.ownShares[t] = shares
	}
}
