package carry

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/state/plan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/switchover/outage"
	"github.com/hawserio/hawser/meta"
)

// Groups that have moved to the target of a push keep their positions there (rule G6).

// copiedMax limits the offsets that the record of one push remembers. Further groups only go forward on the target.
const copiedMax = 10_000

// spareMoved removes the positions that stay from a plan, which has the offsets of the target by now. It notes what must be stored first.
func (v groupView) spareMoved(t *Topic, p *GroupPlan) {
	last, there := map[groupPartition]*plan.CopiedOffset{}, map[groupPartition]kafka.Offset{}
	unansweredMs := map[string]int64{}
	if rec := v.img.Pushes[t.ID()]; rec != nil {
		for group, list := range rec.Merged().Copied {
			for _, c := range list {
				doubted := v.since(c.UnansweredMs) < commitDoubt
				last[groupPartition{group, c.Partition}] = &plan.CopiedOffset{Offset: c.Offset, Replaces: c.Replaces, Doubted: doubted}
				if doubted {
					unansweredMs[group] = max(unansweredMs[group], c.UnansweredMs)
				}
			}
		}
	}
	for _, c := range v.there[t.Target.Name] {
		there[groupPartition{c.Group, c.Partition}] = c.Offset
	}
	p.copied = map[string][]meta.CopiedOffset{}
	var carried []meta.PushCommit
	for i, c := range p.carried {
		key := groupPartition{c.Group, c.Partition}
		next, present := &plan.CopiedOffset{Offset: c.Offset, Replaces: kafka.NoOffset}, offsetIn(there, key)
		moved := plan.HasMoved(last[key], c.Offset, present)
		switch {
		case v.present[c.Group].Err != nil:
			next = last[key]
		case !moved && present != c.Offset:
			next.Replaces = present
		}
		if !moved {
			carried = append(carried, c)
		}
		if next != nil && i < copiedMax {
			p.copied[c.Group] = append(p.copied[c.Group], meta.CopiedOffset{Partition: c.Partition, Offset: next.Offset, Replaces: next.Replaces,
				UnansweredMs: unansweredMs[c.Group]})
		}
	}
	p.carried = carried
}

const (
	// commitQuiet is how long a group has not arrived after a commit without an answer, which could still overwrite a newer one.
	commitQuiet = 10 * time.Second
	// commitDoubt is how long the sync corrects that. Later, a lower position counts as the group's own.
	commitDoubt = time.Minute
)

func (v groupView) since(ms int64) time.Duration { return v.now.Sub(time.UnixMilli(ms)) }

// noteSent counts the commits of some groups as unanswered, and returns what takes that back.
func noteSent(plans map[*Topic]*GroupPlan, byGroup map[string][]plan.Commit, now time.Time) (answered func()) {
	before := map[*GroupPlan]map[string][]meta.CopiedOffset{}
	for t, p := range plans {
		before[p], p.copied = p.copied, maps.Clone(p.copied)
		for group, list := range before[p] {
			if !slices.ContainsFunc(byGroup[group], func(c plan.Commit) bool { return c.TopicPartition.Topic == t.Target.Name }) {
				continue
			}
			p.copied[group] = slices.Clone(list)
			for i := range list {
				p.copied[group][i].UnansweredMs = now.UnixMilli()
			}
		}
	}
	return func() {
		for p, copied := range before {
			p.copied = copied
		}
	}
}

// yieldToMembers gives up the copies that would move a group back whose members have refused them. These have moved before their last commit on
// the source was synced, and have read the records since.
func (p *GroupPlan) yieldToMembers() {
	if p.copied == nil {
		return
	}
	p.copied = maps.Clone(p.copied) // the stored record has it
	for _, group := range distinct(p.inUse) {
		list := slices.Clone(p.copied[group])
		for i, c := range list {
			if c.Offset < c.Replaces {
				list[i].Replaces = kafka.NoOffset
			}
		}
		if len(list) > 0 {
			p.copied[group] = list
		}
	}
}

// remembersCopies is false in a cluster that has older brokers. Each sync then overwrites the target's offsets, which can only repeat records.
func (r Groups) remembersCopies(ctx context.Context) bool {
	return r.Broker.Require == nil || kafka.CodeOf(r.Broker.Require(ctx, meta.Waves)) != kafka.InvalidRequest
}

func (r Groups) storeCopied(ctx context.Context, topics []*Topic, plans map[*Topic]*GroupPlan) error {
	img := r.Broker.Metadata.Image()
	changed := slices.DeleteFunc(slices.Clone(topics), func(t *Topic) bool {
		rec := img.Pushes[t.ID()]
		return plans[t].copied == nil || rec == nil || rec.Merge == nil || maps.EqualFunc(rec.Merge.Copied, plans[t].copied, slices.Equal)
	})
	for len(changed) > 0 {
		some := changed[:outage.Fitting(changed, stored.BatchMax, func(t *Topic) any { return []any{t.Push, plans[t].copied} })]
		err := r.Broker.Metadata.Update(ctx, func(img *meta.Image) (changes []meta.Change, _ error) {
			for _, t := range some {
				if now := img.Pushes[t.ID()]; now != nil && now.Run == t.Run {
					rec := *now
					rec.ChangeMerge(func(m *meta.PushMerge) { m.Copied = plans[t].copied })
					changes = append(changes, meta.PutPush(&rec))
				}
			}
			return changes, nil
		})
		if err != nil {
			return errcode.Local(fmt.Errorf("store the copied offsets: %w", err))
		}
		changed = changed[len(some):]
	}
	return nil
}
