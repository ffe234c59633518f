package push

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/plan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/switchover/outage"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/share/ranges"
)

// ownShare is the state of a share group of this cluster that goes to the target.
type ownShare struct {
	groupPartition        // with the name on the target
	name           string // here
	state          ranges.Snapshot
	verdict        plan.OffsetVerdict
	unseen         kafka.Offset // as in plan.ShareReturn
}

// readOwnShares returns the states on this cluster that pushes may carry, by topic and group.
func (r *Runner) readOwnShares(ctx context.Context, jobs []*job) (map[*job]map[string][]plan.Share, error) {
	set, byName := r.link.Settings().Push.Offsets, map[string]*job{}
	for _, j := range jobs {
		if j.method() != plan.DiscardWrites && (j.Failback || set.Wanted()) {
			byName[j.topic.Name] = j
		}
	}
	found, err := leaders.Shares(ctx, r.broker, slices.Sorted(maps.Keys(byName))...)
	all := map[*job]map[string][]plan.Share{}
	for name, list := range found {
		for _, s := range list {
			if j := byName[s.Topic]; j != nil && (j.Failback || set.Filters.Match(name)) {
				if all[j] == nil {
					all[j] = map[string][]plan.Share{}
				}
				all[j][name] = append(all[j][name], s)
			}
		}
	}
	return all, err
}

// readLogs returns the partitions of the failbacks that have share groups.
func (r *Runner) readLogs(ctx context.Context, shares map[*job]map[string][]plan.Share) (leaders.Parts[leaders.State], error) {
	var asked []leaders.Range
	for j := range shares {
		if j.Failback {
			asked = append(asked, leaders.Whole(j.topic)...)
		}
	}
	if len(asked) == 0 {
		return nil, nil
	}
	return leaders.AwaitStates(ctx, r.broker, asked)
}

// sharesIn lists the share groups that may be described.
func sharesIn(groups map[string]plan.TargetGroup) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(groups)), func(name string) bool { return !groups[name].Share || groups[name].Hidden && groups[name].Denied })
}

func readShares(ctx context.Context, target source.Target, groups map[string]plan.TargetGroup, jobs []*job) (map[string]source.Shares, error) {
	names := sharesIn(groups)
	if len(names) == 0 {
		return nil, nil
	}
	found, err := target.Shares(ctx, names, targetNames(jobs))
	for _, name := range names {
		err = cmp.Or(err, found[name].Err)
	}
	return found, err
}

func startsOf(g source.Shares) (starts []plan.Commit) {
	for _, s := range g.List {
		if s.Start != kafka.NoOffset {
			starts = append(starts, plan.Commit{TopicPartition: s.TopicPartition, Offset: s.Start})
		}
	}
	return starts
}

type shareStates map[groupPartition]ranges.Snapshot

func (s shareStates) of(key groupPartition) ranges.Snapshot {
	if state, is := s[key]; is {
		return state
	}
	return plan.NoShare()
}

// presentShares returns the states that the target has now.
func (v groupView) presentShares(j *job) shareStates {
	states := shareStates{}
	for name, g := range v.theirShares {
		for _, s := range g.List {
			if s.Topic == j.Target.Name {
				states[groupPartition{name, s.Partition}] = s.Snapshot
			}
		}
	}
	return states
}

// formerShares is presentShares, but returns the saved start offsets once the topic has been deleted.
func (v groupView) formerShares(j *job) shareStates {
	if j.method() != plan.Recreate || j.willDelete() {
		return v.presentShares(j)
	}
	states := shareStates{}
	for _, c := range j.Merged().Shares {
		states[groupPartition{c.Group, c.Partition}] = ranges.Snapshot{Start: c.Offset}
	}
	return states
}

// chooseShares decides by their start offsets which states of this cluster go to the target, as plan does for committed offsets.
func (v groupView) chooseShares(j *job, p *groupPlan) {
	there, stop := v.formerShares(j), outage.AtStop(v.img, v.img.Mirrors[j.Topic])
	for _, name := range slices.Sorted(maps.Keys(v.ownShares[j])) {
		group := v.nameThere(name)
		switch prefixed := v.set.Offsets.GroupPrefix + group; {
		case !v.support.Shares:
			p.noShares = append(p.noShares, name)
			continue
		case slices.Contains(v.listed, group):
			p.otherKind = append(p.otherKind, name)
			continue
		case name != prefixed && v.ownShares[j][prefixed] != nil:
			p.left = append(p.left, name)
			continue
		}
		for _, s := range v.ownShares[j][name] {
			own := ownShare{groupPartition{group, s.Partition}, name, s.Snapshot, plan.CarryBack, 0} // the target of a push has no say
			if j.method() == plan.MirrorAgain && partOf(j.Push, s.Partition).Kept == kafka.NoOffset ||
				int(s.Partition) >= len(j.Parts) && j.stage() != plan.Copying {
				continue
			}
			if j.Failback {
				states := plan.OffsetStates{Then: kafka.NoOffset, Here: s.Start, There: there.of(own.groupPartition).Start,
					Separate: v.separate(j, name), Live: j.method().Writes(), Own: v.rereads(j)}
				placed := false
				if stop != nil {
					_, placed = stop.Groups[name][s.Partition]
					states.Then = offsetIn(stop.Groups[name], s.Partition)
				}
				own.verdict, own.unseen = plan.MergeOffset(states), v.originOf(j, own.groupPartition, states, placed).Unseen()
				if own.verdict == plan.CarryBack {
					p.back = append(p.back, group)
				}
				if own.verdict == plan.Leave {
					p.left = append(p.left, name)
				}
				// After a false alarm, the source must not get the log start that the sync has put in the place of no position.
				filler := !j.method().Writes() && states.Here == states.Then && states.There == kafka.NoOffset && v.described[group].Share
				if filler || states.Separate && (own.verdict != plan.Carry || j.stage() == plan.Copying) {
					continue
				}
			}
			p.ownShares = append(p.ownShares, own)
		}
	}
}

func (v groupView) originOf(j *job, key groupPartition, s plan.OffsetStates, placed bool) plan.ShareOrigin {
	o := plan.ShareOrigin{Then: s.Then, There: s.There, Placed: placed, Start: s.Then, StartThere: j.startThere(key.partition),
		Subscribed: slices.ContainsFunc(v.theirShares[key.group].List, func(s plan.Share) bool { return s.Topic == j.Target.Name })}
	if log, known := v.logs[j.Topic][key.partition]; known && log.Offline == "" {
		o.Start = log.Start
	}
	switch stop, _ := v.stopOf(j, key.partition); j.method() {
	case plan.SameOffsets:
		o.Shared = stop
	case plan.MirrorAgain, plan.TranslateOffsets:
		o.Shared = min(stop, partOf(j.Push, key.partition).Kept)
	}
	return o
}

// stopOf returns where mirroring stopped in a partition, and where its last gap ends. Both can be 0.
func (v groupView) stopOf(j *job, partition int32) (stop, gapEnd kafka.Offset) {
	if entries := v.img.Partitions[j.Topic]; entries != nil && int(partition) < len(entries.List) && entries.List[partition].Stop != nil {
		return entries.List[partition].Stop.Offset, entries.List[partition].GapEnd()
	}
	return 0, 0
}

// needsStop reports whether the next round must still know where a share group was at the stop.
func (p *groupPlan) needsStop(group string) bool {
	return slices.ContainsFunc(p.ownShares, func(s ownShare) bool { return s.group == group && s.unseen > 0 })
}

// shareEdges returns the offsets of the chosen states that onTarget must map.
func (p *groupPlan) shareEdges() (list []meta.PushCommit) {
	for _, s := range p.ownShares {
		for _, offset := range plan.ShareEdges(s.state) {
			list = append(list, meta.PushCommit{Group: s.group, Partition: s.partition, Offset: offset})
		}
	}
	return list
}

// moveEdges replaces those offsets.
func (p *groupPlan) moveEdges(moved []meta.PushCommit) {
	for i, s := range p.ownShares {
		edges := plan.ShareEdges(s.state)
		for n := range edges {
			edges[n], moved = moved[0].Offset, moved[1:]
		}
		p.ownShares[i].state = plan.ShareOfEdges(edges)
	}
}

// estimateEdges is onTarget for a dry run, before any record is pushed.
func (j *job) estimateEdges(list []meta.PushCommit) []meta.PushCommit {
	for i, c := range list {
		switch part := partOf(j.Push, c.Partition); j.method() {
		case plan.MirrorAgain:
			list[i].Offset = min(c.Offset, part.Kept)
		case plan.TranslateOffsets:
			list[i].Offset = part.Translate(c.Offset, part.Base+c.Offset-part.From)
		}
	}
	return list
}

// shareReturn returns where the records of both clusters are in a partition of the target.
func (v groupView) shareReturn(j *job, partition int32) (r plan.ShareReturn) {
	part := partOf(j.Push, partition)
	stop, gapEnd := v.stopOf(j, partition)
	r.Base = part.Base
	switch j.method() {
	case plan.MirrorAgain, plan.DiscardWrites:
		r.Base = math.MaxInt64
	case plan.Recreate:
		r.Base = stop
	case plan.TranslateOffsets:
		r.Tail, r.TailEnd = part.Floor, part.Base
		if part.Tail != kafka.NoOffset { // it is below Floor in a transaction that only the source has committed
			r.Tail = min(r.Tail, part.Tail)
		}
		if gapEnd > 0 {
			r.Same, r.SameEnd = gapEnd, part.Kept
		}
	case plan.SameOffsets:
		if part.Tail != kafka.NoOffset {
			r.Tail, r.TailEnd = part.Tail, min(part.Base, cmp.Or(gapEnd, part.Base)) // an earlier run has pushed those after the gap
		}
	}
	return r
}

// mergeShares finds the states that the target must get, once those of this cluster have its offsets.
func (v groupView) mergeShares(j *job, p *groupPlan) {
	there, present, own, groups := v.formerShares(j), v.presentShares(j), map[groupPartition]ownShare{}, map[string]bool{}
	for _, s := range p.ownShares {
		own[s.groupPartition], groups[s.group] = s, true
	}
	if j.Failback && j.method().Writes() && j.stage() != plan.Copying { // the groups that have stayed must get the pushed records too
		for key := range there {
			groups[key.group] = true
		}
	}
	p.shares, p.reopened = map[string][]plan.Share{}, map[string][]plan.Share{}
	for _, group := range slices.Sorted(maps.Keys(groups)) {
		for n := range j.topic.Partitions {
			key := groupPartition{group, n}
			r := v.shareReturn(j, n)
			s, is := own[key]
			r.Here, r.Verdict, r.Unseen, r.There = s.state, s.verdict, s.unseen, there.of(key)
			want := plan.Settled(r.There.Cut(r.Base))
			switch {
			case is:
				want = plan.ReturnShare(r)
				if r.Unseen > 0 && r.There.Start == kafka.NoOffset {
					p.unplaced = append(p.unplaced, group)
				} else if r.Unseen > 0 {
					p.unseen = append(p.unseen, group)
				}
				if j.Failback && j.method() == plan.SameOffsets && j.stage() == plan.HandingOver && r.Tail < r.TailEnd && !want.Equal(s.state) {
					here := kafka.TopicPartition{Topic: j.topic.Name, Partition: n}
					p.reopened[s.name] = append(p.reopened[s.name], plan.Share{TopicPartition: here, Snapshot: want})
				}
			case !j.method().Writes():
				continue
			case r.There.Start == kafka.NoOffset: // it would start at the end (rule G3)
				want, p.unplaced = ranges.Snapshot{}, append(p.unplaced, group)
			}
			want = want.From(j.startThere(n))
			if !want.Equal(plan.Settled(present.of(key))) || j.willDelete() {
				p.shares[group] = append(p.shares[group], plan.Share{TopicPartition: kafka.TopicPartition{Topic: j.Target.Name, Partition: n}, Snapshot: want})
			}
		}
	}
}

// foreseeRepeats notes for a dry run which groups would get finished records again.
func (v groupView) foreseeRepeats(p *groupPlan) {
	for group, list := range p.shares {
		for _, s := range list {
			if n := plan.OutOfReach(s.Snapshot); n > 0 && !v.support.Exact {
				p.repeating, p.repeated = append(p.repeating, group), p.repeated+n
			}
		}
	}
}

// setShares gives the share groups of the target their states. As in commitAll, only a failback that has written records insists on all of them.
func (r *Runner) setShares(ctx context.Context, target source.Target, v groupView, jobs []*job, plans map[*job]*groupPlan) error {
	type write struct {
		job      *job
		group    string
		repeated int64
		err      error
	}
	var writes []*write
	var g errgroup.Group
	g.SetLimit(commitsAtOnce)
	if r.broker.InOrder {
		g.SetLimit(1)
	}
	for _, j := range jobs {
		for _, group := range slices.Sorted(maps.Keys(plans[j].shares)) {
			w := &write{job: j, group: group}
			writes = append(writes, w)
			g.Go(func() error {
				w.err = r.change(ctx, func() (err error) {
					w.repeated, err = target.SetShares(ctx, group, j.Target.ID, plans[j].shares[group], v.support.Exact)
					return err
				})
				return nil
			})
		}
	}
	_ = g.Wait() // each group has its own error
	for _, w := range writes {
		j, p := w.job, plans[w.job]
		switch code := kafka.CodeOf(w.err); {
		case w.err == nil && w.repeated > 0:
			p.repeating, p.repeated = append(p.repeating, w.group), p.repeated+w.repeated
		case w.err == nil:
		case code == kafka.GroupIDNotFound:
			p.otherKind = append(p.otherKind, w.group)
		case code == kafka.NonEmptyGroup && (!j.Failback || !j.method().Writes()), code == kafka.GroupAuthorizationFailed && !j.method().Writes():
			p.inUse = append(p.inUse, w.group)
		case code == kafka.NonEmptyGroup:
			return &groupsInUse{blockers{active: []string{w.group}}.problem(j.Target.Name)}
		default:
			return fmt.Errorf("set the state of share group '%s': %w", w.group, w.err)
		}
	}
	for _, j := range jobs {
		if err := r.reopenGaps(ctx, j, plans[j]); err != nil {
			return err
		}
	}
	return nil
}

// reopenGaps makes the records that only the source has unfinished on this cluster too. Its groups have passed their offsets as a gap, and would
// skip them after another failover, unless offset sync came first.
func (r *Runner) reopenGaps(ctx context.Context, j *job, p *groupPlan) error {
	for _, name := range slices.Sorted(maps.Keys(p.reopened)) {
		m := stored.NewMirror(r.broker.Metadata.Image().Mirrors[j.Topic], j.topic)
		if err := leaders.ReopenShares(ctx, r.broker, m, name, p.reopened[name]); err != nil {
			return &localError{fmt.Errorf("store the state of share group '%s': %w", name, err)}
		}
	}
	return nil
}
