package carry

import (
	"context"
	"fmt"
	"reflect"
	"slices"

	"github.com/hawserio/hawser/link/local/outage"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// What the record of a push remembers of its groups.

// copiedMax limits the offsets in one record. Further groups only go forward on the target.
const copiedMax = 10_000

// merged returns what is stored now. A job does not get the changes of this file.
func (v groupView) merged(t *Topic) meta.PushDetails {
	if rec := v.img.Pushes[t.ID()]; rec != nil {
		return rec.Merged()
	}
	return meta.PushDetails{}
}

// copiedTo returns what a record gets. The groups that have moved come first, if there is no room for all.
func (p *GroupPlan) copiedTo(t *Topic) (copied map[string][]meta.CopiedOffset, to meta.CopiedTo) {
	copied, room := map[string][]meta.CopiedOffset{}, copiedMax
	for _, moved := range []bool{true, false} {
		for _, at := range p.places {
			c := meta.CopiedOffset(at.CopiedOffset)
			matters := at.unread || at.Matters(at.sides, at.groupMoved)
			if at.groupMoved == moved && matters && room > 0 {
				copied[at.group] = append(copied[at.group], c)
				room -= 1 + len(c.Own)/4 + len(c.Metadata)/16
			}
		}
	}
	if len(copied) == 0 {
		return nil, to
	}
	return copied, meta.CopiedTo{ID: t.Target.ID, Translated: t.method() == pushplan.TranslateOffsets}
}

func (r Groups) storeCopied(ctx context.Context, topics []*Topic, plans map[*Topic]*GroupPlan) error {
	built := map[*meta.Push]*meta.Push{} // by the stored record, because each is needed three times
	next := func(img *meta.Image, t *Topic) *meta.Push {
		now := img.Pushes[t.ID()]
		if now == nil || now.Run != t.Run || now.Merge == nil {
			return nil
		}
		if rec := built[now]; rec != nil {
			return new(*rec)
		}
		rec := *now
		rec.ChangeMerge(func(merge *meta.PushDetails) { merge.Copied, merge.CopiedTo = plans[t].copiedTo(t) })
		if reflect.DeepEqual(rec.Merge, now.Merge) {
			return nil
		}
		built[now] = new(rec)
		return &rec
	}
	img := r.Broker.Metadata.Image()
	changed := slices.DeleteFunc(slices.Clone(topics), func(t *Topic) bool { return len(plans[t].places) == 0 || next(img, t) == nil })
	for len(changed) > 0 {
		some := changed[:outage.Fitting(changed, stored.BatchMax, func(t *Topic) any { return next(img, t) })]
		err := r.Broker.Metadata.Update(ctx, func(img *meta.Image) (changes []meta.Change, _ error) {
			for _, t := range some {
				if rec := next(img, t); rec != nil {
					changes = append(changes, meta.PutPush(rec))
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

// GivesBack reports whether groups get their positions again in a new copy of a topic (rule G9).
func (r Groups) GivesBack() bool { return r.Settings().Push.Offsets.Wanted() }
