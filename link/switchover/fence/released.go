package fence

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/hawserio/hawser/event"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/plan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// A topic whose fence an administrator has released refuses writes, until it mirrors the source again or a command fences that again (rule F19).

func released(img *meta.Image, f *meta.Fence) bool {
	return stored.Unfenced(img.Mirrors[fenced(img, f)])
}

func (k *Keeper) marksOf(list []*meta.Fence) (marks []plan.ACL) {
	for _, f := range list {
		if released(k.Broker.Metadata.Image(), f) {
			marks = append(marks, plan.ReleaseMark(f.Name))
		}
	}
	return marks
}

// withoutReleased stores the releases that the ACLs of the source show, and returns the other fences.
func (k *Keeper) withoutReleased(ctx context.Context, target Target, list []*meta.Fence, existing []plan.ACL) (rest []*meta.Fence, _ error) {
	img := k.Broker.Metadata.Image()
	has := plan.ACLSet(existing, true)
	var stale []plan.ACL
	var stopped []*meta.Fence
	for _, f := range list {
		switch mark, rec := plan.ReleaseMark(f.Name), img.Mirrors[fenced(img, f)]; {
		case !has[mark]:
			rest = append(rest, f)
		case len(f.ACLs) == 0 && stateOf(f) == plan.FencePending: // the mark is about an earlier fence
			stale = append(stale, mark)
		case rec != nil && rec.State == mirror.Stopped.String():
			stopped = append(stopped, f)
		}
	}
	if _, err := k.RemoveACLs(ctx, target, stale); err != nil || len(stopped) == 0 {
		return rest, err
	}
	if k.Broker.Require != nil {
		if err := k.Broker.Require(ctx, meta.LinkFences); err != nil {
			return nil, k.showLifted(ctx, stopped, err)
		}
	}
	return rest, k.storeReleased(ctx, stopped, true)
}

// showLifted is for a release that cannot be stored, as beside an old broker. The status must not call that source fenced.
func (k *Keeper) showLifted(ctx context.Context, list []*meta.Fence, why error) error {
	_, err := k.storeFences(ctx, list, func(f *meta.Fence) bool {
		f.State = string(plan.FencePending)
		return true
	})
	return cmp.Or(err, errcode.Local(fmt.Errorf("the source was released, but this cluster accepts writes too: %w", why)))
}

func (k *Keeper) storeReleased(ctx context.Context, list []*meta.Fence, is bool) error {
	img := k.Broker.Metadata.Image()
	var ids []kafka.TopicID
	var names []string
	for _, f := range slices.DeleteFunc(slices.Clone(list), func(f *meta.Fence) bool { return released(img, f) == is }) {
		ids = append(ids, fenced(img, f))
		names = append(names, f.Name)
	}
	err := k.Broker.UpdateMirrors(ctx, ids, func(_ *meta.Image, rec *meta.Mirror) bool {
		rec.UnfencedMs = 0
		if is {
			rec.UnfencedMs = max(k.Broker.Now().UnixMilli(), rec.StateMs)
		}
		return true
	})
	if err != nil {
		return errcode.Local(fmt.Errorf("store the release: %w", err))
	}
	if is && k.Broker.Audit != nil {
		k.Broker.Audit(event.AuditEntry{Verb: "source-released", Link: k.Name, Topics: names})
	}
	return nil
}
