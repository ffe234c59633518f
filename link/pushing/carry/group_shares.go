package carry

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math"
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/offsetplan"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/share/ranges"
)

// ownShare is the state of a share group of this cluster that goes to the target.
type ownShare struct {
	groupPartition        // with the name on the target
	name           string // here
	state          ranges.Snapshot
	verdict        offsetplan.OffsetVerdict
	unseen         kafka.Offset // as in offsetplan.ShareReturn
}

// readOwnShares returns the states on this cluster that pushes may carry, by topic and group.
func (r Groups) readOwnShares(ctx context.Context, topics []*Topic) (map[*Topic]map[string][]offsetplan.Share, error) {
	set, byName := r.Settings().Push.Offsets, map[string]*Topic{}
	for _, t := range topics {
		if t.method() != pushplan.DiscardWrites && (t.Failback || set.Wanted()) {
			byName[t.Local.Name] = t
		}
	}
	all := map[*Topic]map[string][]offsetplan.Share{}
	if len(byName) == 0 {
		return all, nil
	}
	found, err := r.sharesOn(ctx, byName)
	for name, list := range found {
		for _, s := range list {
			if t := byName[s.Topic]; t != nil && (t.Failback || set.Filters.Match(name)) {
				if all[t] == nil {
					all[t] = map[string][]offsetplan.Share{}
				}
				all[t][name] = append(all[t][name], s)
			}
		}
	}
	return all, err
}

// sharesIn lists the share groups that may be described.
func sharesIn(groups map[string]offsetplan.TargetGroup) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(groups)), func(name string) bool { return !groups[name].Share || groups[name].Hidden && groups[name].Denied })
}

func readShares(ctx context.Context, target source.Target, groups map[string]offsetplan.TargetGroup, topics []string) (map[string]source.Shares, error) {
	names := sharesIn(groups)
	if len(names) == 0 {
		return nil, nil
	}
	found, err := target.Shares(ctx, names, topics)
	for _, name := range names {
		err = cmp.Or(err, found[name].Err)
	}
	return found, err
}

// ReadShareStates returns the states of a cluster's share groups on some topics. With an error, it has those that could be read.
func ReadShareStates(ctx context.Context, cluster source.Target, topics []string) (states []offsetplan.Share, _ error) {
	groups, err := cluster.OtherGroups(ctx)
	if err != nil {
		return nil, err
	}
	found, err := readShares(ctx, cluster, groups, topics)
	for _, g := range found {
		states = append(states, g.List...)
	}
	return states, err
}

func startsOf(g source.Shares) (starts []offsetplan.Commit) {
	for _, s := range g.List {
		if s.Start != kafka.NoOffset {
			starts = append(starts, offsetplan.Commit{TopicPartition: s.TopicPartition, Offset: s.Start})
		}
	}
	return starts
}

type shareStates map[groupPartition]ranges.Snapshot

func (s shareStates) of(key groupPartition) ranges.Snapshot {
	if state, is := s[key]; is {
		return state
	}
	return offsetplan.NoShare()
}

// presentShares returns the states that the target has now.
func (v groupView) presentShares(t *Topic) shareStates {
	states := shareStates{}
	for name, g := range v.theirShares {
		for _, s := range g.List {
			if s.Topic == t.Target.Name {
				states[groupPartition{name, s.Partition}] = s.Snapshot
			}
		}
	}
	return states
}

// formerShares is presentShares, but returns the saved start offsets once the topic has been deleted.
func (v groupView) formerShares(t *Topic) shareStates {
	if t.method() != pushplan.Recreate || t.willDelete() {
		return v.presentShares(t)
	}
	states := shareStates{}
	for _, c := range t.Merged().Shares {
		states[groupPartition{c.Group, c.Partition}] = ranges.Snapshot{Start: c.Offset}
	}
	return states
}

// sharesOnlyThere returns the start offsets that the target has of synced share groups which have no state on the topic here.
func (v groupView) sharesOnlyThere(t *Topic) (list []meta.PushCommit) {
	for _, name := range slices.Sorted(maps.Keys(v.theirShares)) {
		for _, s := range v.theirShares[name].List {
			if s.Topic == t.Target.Name && v.syncs(name) && v.ownShares[t][v.set.Offsets.GroupPrefix+name] == nil {
				list = append(list, meta.PushCommit{Group: name, Partition: s.Partition, Offset: s.Start})
			}
		}
	}
	return list
}

// chooseShares decides by their start offsets which states of this cluster go to the target, as plan does for committed offsets.
func (v groupView) chooseShares(t *Topic, p *GroupPlan) {
	there, stop := v.formerShares(t), stored.AtStop(v.img, v.img.Mirrors[t.Topic])
	for _, name := range slices.Sorted(maps.Keys(v.ownShares[t])) {
		group := v.nameThere(name)
		switch prefixed := v.set.Offsets.GroupPrefix + group; {
		case !v.support.Shares:
			p.noShares = append(p.noShares, name)
			continue
		case slices.Contains(v.listed, group):
			p.otherKind = append(p.otherKind, name)
			continue
		case name != prefixed && v.ownShares[t][prefixed] != nil:
			p.left = append(p.left, name)
			continue
		}
		for _, s := range v.ownShares[t][name] {
			own := ownShare{groupPartition{group, s.Partition}, name, s.Snapshot, offsetplan.CarryBack, 0} // the target of a push has no say
			isNew := int(s.Partition) >= len(t.Parts) && t.stage() != pushplan.Copying
			isUncompared := !t.Failback && int(s.Partition) >= len(t.Compared)
			isUnshared := t.method() == pushplan.MirrorAgain && stored.PartOf(t.Push, s.Partition).Kept == kafka.NoOffset
			if isNew || isUncompared || isUnshared {
				continue
			}
			if t.Failback {
				states := offsetplan.OffsetStates{Then: kafka.NoOffset, Here: s.Start, There: there.of(own.groupPartition).Start,
					Separate: v.separate(t, name), Live: t.method().Writes(), Own: v.rereads(t)}
				placed := false
				if stop != nil {
					_, placed = stop.Groups[name][s.Partition]
					states.Then = offsetIn(stop.Groups[name], s.Partition)
				}
				own.verdict, own.unseen = offsetplan.MergeOffset(states), v.originOf(t, own.groupPartition, states, placed).Unseen()
				if own.verdict == offsetplan.CarryBack {
					p.back = append(p.back, group)
				}
				if own.verdict == offsetplan.Leave {
					p.left = append(p.left, name)
				}
				// After a false alarm, the source must not get the log start that the sync has put in the place of no position. Ranges show
				// that workers were here, although their first job has kept the start offset where it was.
				untouched := states.Here == states.Then && len(s.Ranges) == 0
				filler := !t.method().Writes() && untouched && states.There == kafka.NoOffset && v.described[group].Share
				if filler || states.Separate && (own.verdict != offsetplan.Carry || t.stage() == pushplan.Copying) {
					continue
				}
			}
			p.ownShares = append(p.ownShares, own)
		}
	}
}

func (v groupView) originOf(t *Topic, key groupPartition, s offsetplan.OffsetStates, placed bool) offsetplan.ShareOrigin {
	o := offsetplan.ShareOrigin{Then: s.Then, There: s.There, Placed: placed, Start: s.Then, StartThere: t.startThere(key.partition),
		Subscribed: slices.ContainsFunc(v.theirShares[key.group].List, func(s offsetplan.Share) bool { return s.Topic == t.Target.Name })}
	if log, known := v.logs[t.Topic][key.partition]; known && log.Offline == "" {
		o.Start = log.Start
	}
	switch stop, _ := v.stopOf(t, key.partition); t.method() {
	case pushplan.SameOffsets:
		o.Shared = stop
	case pushplan.MirrorAgain, pushplan.TranslateOffsets:
		o.Shared = min(stop, stored.PartOf(t.Push, key.partition).Kept)
	}
	return o
}

// stopOf returns where mirroring stopped in a partition, and where its last gap ends. Both can be 0.
func (v groupView) stopOf(t *Topic, partition int32) (stop, gapEnd kafka.Offset) {
	if entries := v.img.Partitions[t.Topic]; entries != nil && int(partition) < len(entries.List) && entries.List[partition].Stop != nil {
		return entries.List[partition].Stop.Offset, entries.List[partition].GapEnd()
	}
	return 0, 0
}

// needsStop reports whether the next round must still know where a share group was at the stop.
func (p *GroupPlan) needsStop(group string) bool {
	return slices.ContainsFunc(p.ownShares, func(s ownShare) bool { return s.group == group && s.unseen > 0 })
}

// shareEdges returns the offsets of the chosen states that onTarget must map.
func (p *GroupPlan) shareEdges() (list []meta.PushCommit) {
	for _, s := range p.ownShares {
		for _, offset := range offsetplan.ShareEdges(s.state) {
			list = append(list, meta.PushCommit{Group: s.group, Partition: s.partition, Offset: offset})
		}
	}
	return list
}

// moveEdges replaces those offsets.
func (p *GroupPlan) moveEdges(moved []meta.PushCommit) {
	for i, s := range p.ownShares {
		edges := offsetplan.ShareEdges(s.state)
		for n := range edges {
			edges[n], moved = moved[0].Offset, moved[1:]
		}
		p.ownShares[i].state = offsetplan.ShareOfEdges(edges)
	}
}

// estimateEdges is onTarget for a dry run, before any record is pushed.
func (t *Topic) estimateEdges(list []meta.PushCommit) []meta.PushCommit {
	for i, c := range list {
		switch part := stored.PartOf(t.Push, c.Partition); t.method() {
		case pushplan.MirrorAgain:
			list[i].Offset = min(c.Offset, part.Kept)
		case pushplan.TranslateOffsets:
			list[i].Offset = part.Translate(c.Offset, part.Base+c.Offset-part.From)
		}
	}
	return list
}

// shareReturn returns where the records of both clusters are in a partition of the target.
func (v groupView) shareReturn(t *Topic, partition int32) (r offsetplan.ShareReturn) {
	part := stored.PartOf(t.Push, partition)
	stop, gapEnd := v.stopOf(t, partition)
	r.Base = part.Base
	switch t.method() {
	case pushplan.MirrorAgain, pushplan.DiscardWrites:
		r.Base = math.MaxInt64
	case pushplan.Recreate:
		r.Base = stop
	case pushplan.TranslateOffsets:
		r.Tail, r.TailEnd = part.Floor, part.Base
		if part.Tail != kafka.NoOffset { // it is below Floor in a transaction that only the source has committed
			r.Tail = min(r.Tail, part.Tail)
		}
		if gapEnd > 0 {
			r.Same, r.SameEnd = gapEnd, part.Kept
		}
	case pushplan.SameOffsets:
		if part.Tail != kafka.NoOffset {
			r.Tail, r.TailEnd = part.Tail, min(part.Base, cmp.Or(gapEnd, part.Base)) // an earlier run has pushed those after the gap
		}
		if kept := v.keptThere(t, partition); len(kept) > 0 { // the source has finished markers there, which says nothing about these jobs
			r.Tail, r.TailEnd = kept[len(kept)-1].From, kept[len(kept)-1].To
		}
	}
	return r
}

// mergeShares finds the states that the target must get, once those of this cluster have its offsets.
func (v groupView) mergeShares(t *Topic, p *GroupPlan) {
	there, present, own, groups := v.formerShares(t), v.presentShares(t), map[groupPartition]ownShare{}, map[string]bool{}
	for _, s := range p.ownShares {
		own[s.groupPartition], groups[s.group] = s, true
	}
	if t.Failback && t.method().Writes() && t.stage() != pushplan.Copying { // the groups that have stayed must get the pushed records too
		for key := range there {
			groups[key.group] = true
		}
	}
	p.shares, p.reopened, p.wanted = map[string][]offsetplan.Share{}, map[string][]offsetplan.Share{}, shareStates{}
	for _, group := range slices.Sorted(maps.Keys(groups)) {
		for n := range t.Local.Partitions {
			key := groupPartition{group, n}
			r := v.shareReturn(t, n)
			s, is := own[key]
			r.Here, r.Verdict, r.Unseen, r.There = s.state, s.verdict, s.unseen, there.of(key)
			want := offsetplan.Settled(r.There.Cut(r.Base))
			switch {
			case is:
				want = offsetplan.ReturnShare(r)
				if r.Unseen > 0 && r.There.Start == kafka.NoOffset {
					p.unplaced = append(p.unplaced, group)
				} else if r.Unseen > 0 {
					p.unseen = append(p.unseen, group)
				}
				if t.Failback && t.method() == pushplan.SameOffsets && t.stage() == pushplan.HandingOver && r.Tail < r.TailEnd && !want.Equal(s.state) {
					here := kafka.TopicPartition{Topic: t.Local.Name, Partition: n}
					p.reopened[s.name] = append(p.reopened[s.name], offsetplan.Share{TopicPartition: here, Snapshot: want})
				}
			case !t.method().Writes():
				continue
			case r.There.Start == kafka.NoOffset: // it would start at the end (rule G3)
				want, p.unplaced = ranges.Snapshot{}, append(p.unplaced, group)
			}
			want = want.From(t.startThere(n))
			p.wanted[key] = want
			if !want.Equal(offsetplan.Settled(present.of(key))) || t.willDelete() {
				p.shares[group] = append(p.shares[group], offsetplan.Share{TopicPartition: kafka.TopicPartition{Topic: t.Target.Name, Partition: n}, Snapshot: want})
			}
		}
	}
}

// foreseeRepeats notes for a dry run which groups would get finished records again.
func (v groupView) foreseeRepeats(p *GroupPlan) {
	for group, list := range p.shares {
		for _, s := range list {
			if n := offsetplan.OutOfReach(s.Snapshot); n > 0 && !v.support.Exact {
				p.repeating, p.repeated = append(p.repeating, group), p.repeated+n
			}
		}
	}
}

// setShares gives the share groups of the target their states. As in commitAll, only a failback that has written records insists on all of them.
func (r Groups) setShares(ctx context.Context, target source.Target, v groupView, topics []*Topic, plans map[*Topic]*GroupPlan) error {
	type write struct {
		topic    *Topic
		group    string
		repeated int64
		err      error
	}
	var writes []*write
	for _, t := range topics {
		for _, group := range slices.Sorted(maps.Keys(plans[t].shares)) {
			writes = append(writes, &write{topic: t, group: group})
		}
	}
	const atOnce = 16 // each has a share session
	leaders.AtOnce(r.Broker, len(writes), atOnce, func(i int) {
		w := writes[i]
		w.err = leaders.Change(ctx, r.Broker, func() (err error) {
			w.repeated, err = target.SetShares(ctx, w.group, w.topic.Target.ID, plans[w.topic].shares[w.group], v.support.Exact)
			return err
		})
	})
	for _, w := range writes {
		t, p := w.topic, plans[w.topic]
		switch code := kafka.CodeOf(w.err); {
		case w.err == nil:
			p.written = append(p.written, w.group)
			if w.repeated > 0 {
				p.repeating, p.repeated = append(p.repeating, w.group), p.repeated+w.repeated
			}
		case code == kafka.GroupIDNotFound:
			p.otherKind = append(p.otherKind, w.group)
		case code == kafka.NonEmptyGroup && (!t.Failback || !t.method().Writes()), code == kafka.GroupAuthorizationFailed && !t.method().Writes():
			p.inUse = append(p.inUse, w.group)
		case code == kafka.NonEmptyGroup:
			return errcode.New(mirror.ConsumerGroupInUse, Blockers{active: []string{w.group}}.Problem(t.Target.Name))
		default:
			p.fail(w.group, fmt.Errorf("set the state of share group '%s': %w", w.group, w.err))
		}
	}
	for _, t := range topics {
		if plans[t].Err() != nil {
			continue
		}
		if err := r.reopenGaps(ctx, t, plans[t]); err != nil {
			return err
		}
	}
	return nil
}

// reopenGaps makes the records that only the source has unfinished on this cluster too. Its groups have passed their offsets as a gap, and would
// skip them after another failover, unless offset sync came first.
func (r Groups) reopenGaps(ctx context.Context, t *Topic, p *GroupPlan) error {
	for _, name := range slices.Sorted(maps.Keys(p.reopened)) {
		m := stored.NewMirror(r.Broker.Metadata.Image().Mirrors[t.Topic], t.Local)
		if err := leaders.ReopenShares(ctx, r.Broker, m, name, p.reopened[name]); err != nil {
			return errcode.Local(fmt.Errorf("store the state of share group '%s': %w", name, err))
		}
	}
	return nil
}
