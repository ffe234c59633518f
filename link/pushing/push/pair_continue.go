package push

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/logins"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/footprint"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// After a reversal, or when hawser was replaced, the standby has its topics already, and meta.Pair.Copies lists them. They belong to the link, so
// no operator has to decide about them (rule B7). This file gives each of them a push at once, which locks it. The comparison follows in the stage
// CHECKING (pair_match.go), so a table that takes hours does not keep the other topics behind the old fence.

// takenAtOnce is for how many topics one transaction has room. Each can change its mirror record too.
const takenAtOnce = stored.BatchMax/2 - 1

// earlierCopy is a topic of the standby that a new push can continue.
type earlierCopy struct {
	stored.Mirror
	id    kafka.TopicID
	entry *meta.StandbyCopy // nil if old has continued it before
	old   *meta.Push
}

// earlierCopies lists the mirror topics that wait for such a push. It also returns those whose names belong to other topics on the standby.
func (r *Runner) earlierCopies(img *meta.Image, pair *meta.Link) (list []earlierCopy, displaced []stored.Mirror) {
	inUse := r.namesInUse(img)
	for _, m := range stored.Mirrors(img, pair.ID) {
		entry, old := stored.CopyOn(pair, m.Topic.Name), img.Pushes[meta.PushID(r.id, m.Topic.ID)]
		isBusy := old != nil && (!stored.StageOf(old).Ended() || old.Forget)
		switch {
		case entry == nil && !stored.ContinuesStandby(old):
		case isBusy, stored.HasOpened(old), inUse[m.Topic.Name], !stored.Moves(img, m.Rec, r.id), stored.OnTarget(img, m.Rec):
		case entry == nil:
			list = append(list, earlierCopy{m, old.Target.ID, nil, old})
		case stored.IsCopyOf(entry, m.Rec.SourceTopicID):
			list = append(list, earlierCopy{m, entry.Seam.TargetID, entry, old})
		default:
			displaced = append(displaced, m)
		}
	}
	return list, displaced
}

// continueStandby begins those pushes. It returns the topics that must not get an ordinary one now, which would begin a new copy.
func (r *Runner) continueStandby(ctx context.Context, pair *meta.Link) (taken map[kafka.TopicID]bool) {
	if !stored.IsPair(pair) || pair.Pair == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, beginMax)
	defer cancel()
	list, _ := r.earlierCopies(r.broker.Metadata.Image(), pair)
	hasReturned := slices.ContainsFunc(list, func(c earlierCopy) bool { return c.entry != nil && !c.entry.Seam.SourceID.IsZero() })
	err := cmp.Or(r.findStranded(ctx, pair, hasReturned), r.adoptStranded(ctx))
	list, displaced := r.earlierCopies(r.broker.Metadata.Image(), cmp.Or(r.pairLink(), pair))
	taken = map[kafka.TopicID]bool{}
	for _, m := range displaced {
		taken[m.Topic.ID] = true
	}
	var lost map[kafka.TopicID]bool
	if err == nil {
		lost, err = r.takeCopies(ctx, list)
	}
	r.mu.Lock()
	for _, c := range list {
		taken[c.Topic.ID] = !lost[c.Topic.ID]
		if err != nil {
			r.refusals[c.Topic.ID] = refusal{Problem: errcode.OnTarget(errcode.Problem(err))}
		}
	}
	r.mu.Unlock()
	if err := r.forgetCopies(ctx); err != nil && ctx.Err() == nil {
		r.broker.Logger.Warn("cannot store which topics of the standby are continued", "link", r.name, "error", err)
	}
	return taken
}

// takeCopies returns the topics whose copies the standby no longer has.
func (r *Runner) takeCopies(ctx context.Context, list []earlierCopy) (lost map[kafka.TopicID]bool, _ error) {
	if len(list) == 0 {
		return nil, nil
	}
	target, err := r.leader.Connect(logins.Login{})
	if err != nil {
		return nil, err
	}
	names := make([]string, len(list))
	for i, c := range list {
		names[i] = c.Topic.Name
	}
	found, err := source.DescribeEach(ctx, target, names)
	if err != nil {
		return nil, err
	}
	_, err = target.ACLs(ctx)
	noLock := kafka.CodeOf(err) == kafka.SecurityDisabled
	if err != nil && !noLock {
		return nil, fmt.Errorf("read the ACLs of the standby: %w", err)
	}
	lost = map[kafka.TopicID]bool{}
	var gone []kafka.TopicID
	list = slices.DeleteFunc(slices.Clone(list), func(c earlierCopy) bool {
		there := found[c.Topic.Name]
		isHidden := there.Configs == nil && (there.Unread != nil || slices.Contains(there.Denied, string(source.DescribeConfigs)))
		if !isHidden && (!there.Exists || there.ID != c.id) {
			lost[c.Topic.ID], gone = true, append(gone, c.Topic.ID)
		}
		return lost[c.Topic.ID]
	})
	if err := cmp.Or(r.forgetDifferences(ctx, gone), r.findStrandedConfigs(ctx, target, list, found)); err != nil {
		return nil, err
	}
	principal := r.Principal(ctx, nil)
	for some := range slices.Chunk(list, takenAtOnce) {
		if err := r.storeContinued(ctx, some, found, meta.Push{Principal: principal, NoLock: noLock}); err != nil {
			return lost, err
		}
	}
	return lost, nil
}

// forgetDifferences is for topics whose copies are gone. A new copy has exactly the records of the live Kafka.
func (r *tracker) forgetDifferences(ctx context.Context, topics []kafka.TopicID) error {
	return r.broker.UpdateMirrors(ctx, topics, func(_ *meta.Image, rec *meta.Mirror) bool {
		differs := rec.Overlap != nil || rec.OnlyOnSource != nil || rec.OnlyOnTarget != nil
		rec.Overlap, rec.OnlyOnSource, rec.OnlyOnTarget = nil, nil, nil
		return differs
	})
}

// storeContinued stores the pushes. common has the fields that are the same for all of them.
func (r *Runner) storeContinued(ctx context.Context, list []earlierCopy, found map[string]pushplan.Target, common meta.Push) error {
	var begun []*meta.Push
	err := r.broker.Metadata.Update(ctx, func(img *meta.Image) (changes []meta.Change, _ error) {
		begun = nil
		pair, nowMs := stored.MoveOver(img, r.id), r.broker.Now().UnixMilli()
		for _, c := range list {
			m, old := img.Mirrors[c.Topic.ID], img.Pushes[meta.PushID(r.id, c.Topic.ID)]
			if !stored.Moves(img, m, r.id) || old != nil && !stored.StageOf(old).Ended() {
				continue
			}
			rec, there := common, found[c.Topic.Name]
			rec.Link, rec.Run, rec.SinceMs, rec.Standby.Undo = r.id, r.broker.NewID(), nowMs, pair.Pair.Undo
			c.describe(&rec, there)
			if err := stored.Apply(&rec, pushplan.OnBegun, nowMs); err != nil {
				return nil, err
			}
			next := *m
			if rec.Merge.Settled && pair.HoldsRecords { // otherwise, the standby has the configs of a first copy
				next.Replaced = stored.ConfigsOf(stored.NewMirror(m, img.Topics[m.Topic])).Since(there.Configs, nowMs).Replaced
			}
			begun, changes = append(begun, &rec), append(changes, meta.PutPush(&rec), meta.PutMirror(&next))
		}
		return changes, nil
	})
	if err != nil {
		return errcode.Local(fmt.Errorf("store the pushes that continue the standby: %w", err))
	}
	for _, rec := range begun {
		r.announce("", pushplan.OnBegun, rec)
	}
	r.Wake()
	return nil
}

// describe makes a record that of the push which continues the copy. The topic counts as one that hawser has created, whoever has.
func (c earlierCopy) describe(rec *meta.Push, there pushplan.Target) {
	entry := cmp.Or(c.entry, &meta.StandbyCopy{})
	rec.Topic, rec.Method, rec.Whole = c.Topic.ID, string(pushplan.SameOffsets), &meta.PushWhole{}
	rec.Target = meta.PushTarget{Name: c.Topic.Name, ID: c.id, Created: true, Partitions: there.Partitions, Lock: entry.Lock, Changed: entry.Changed}
	rec.Merge = &meta.PushDetails{Move: c.Rec.Link, Continued: true, Readable: true, Settled: !entry.Unsettled, Temporary: entry.Temporary}
	if c.old != nil {
		rec.Attempt, rec.NoLock, rec.Merge.Missed = c.old.Attempt, rec.NoLock || c.old.NoLock, c.old.Merged().Missed
	}
}

// forgetCopies removes the entries that no push needs any more.
func (r *Runner) forgetCopies(ctx context.Context) error {
	pair := r.pairLink()
	if pair == nil || pair.Pair == nil || len(pair.Pair.Copies) == 0 {
		return nil
	}
	done := map[string]bool{}
	for _, rec := range stored.PushesOver(r.broker.Metadata.Image(), r.id) {
		stage := stored.StageOf(rec)
		hasCompared := stored.Running(rec) && stage != pushplan.Locking && stage != pushplan.Checking || stage == pushplan.Complete
		if hasCompared && stored.CopyOn(pair, rec.Target.Name) != nil {
			done[rec.Target.Name] = true
		}
	}
	if len(done) == 0 {
		return nil
	}
	return r.changePair(ctx, func(p *meta.Pair) {
		p.Copies = maps.Clone(p.Copies)
		maps.DeleteFunc(p.Copies, func(name string, _ *meta.StandbyCopy) bool { return done[name] })
	})
}

// outlivesMirror reports whether an operator has deleted only hawser's copy of a topic, so that auto-mirroring creates it again. The standby's
// topic then stays a copy, and keeps its lock.
func (r *Runner) outlivesMirror(img *meta.Image, p *meta.Push) bool {
	if !stored.PolicyOf(p).Final || img.Topics[p.Topic] != nil || !stored.Running(p) || stored.StageOf(p).HoldsCommits() {
		return false
	}
	pair := stored.MoveOver(img, r.id)
	if pair == nil || pair.Pair == nil || p.Target.ID.IsZero() || footprint.StaysLocked(p) || stored.AwaitsCommand(p) || stored.StepOf(img, pair.ID).Open() {
		return false
	}
	set, err := settings.Read(pair.Name, settings.All(pair))
	return err == nil && set.AutoCreate.Enabled && set.AutoCreate.Filters.Match(p.Target.Name)
}

// keepCopies turns the pushes of such topics into entries of meta.Pair.Copies.
func (r *Runner) keepCopies(ctx context.Context) error {
	for _, rec := range stored.PushesOver(r.broker.Metadata.Image(), r.id) {
		if !r.outlivesMirror(r.broker.Metadata.Image(), rec) {
			continue
		}
		err := r.broker.Metadata.Update(ctx, func(img *meta.Image) ([]meta.Change, error) {
			p := img.Pushes[rec.ID()]
			if p == nil || !r.outlivesMirror(img, p) {
				return nil, nil
			}
			link := *stored.MoveOver(img, r.id)
			link.Pair = new(*link.Pair)
			link.Pair.Copies = with(maps.Clone(link.Pair.Copies), p.Target.Name, &meta.StandbyCopy{Seam: meta.Seam{TargetID: p.Target.ID},
				Lock: p.Target.Lock, Changed: p.Target.Changed, Temporary: p.Merged().Temporary, Unsettled: !p.Merged().Settled})
			return []meta.Change{meta.PutLink(&link), meta.DeletePush(p)}, nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}
