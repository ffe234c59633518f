package fence

import (
	"context"
	"fmt"
	"slices"

	"github.com/hawserio/hawser/event"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/footprint"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// A topic whose fence an administrator has released refuses writes, until it mirrors the source again or a command fences that again (rule F19).

// withoutReleased stores the releases that the ACLs of the source show, and returns the other fences.
func (p *pass) withoutReleased(ctx context.Context, list []*meta.Fence) (rest []*meta.Fence, _ error) {
	img, has := p.Broker.Metadata.Image(), aclplan.ACLSet(p.seen.ACLs, true)
	var stale []aclplan.ACL
	var stopped []*meta.Fence
	for _, f := range list {
		marks := slices.DeleteFunc(aclplan.ReleaseMarks(f.Name), func(a aclplan.ACL) bool { return !has[a] })
		// An earlier version removes only the first mark, so the second one alone counts only if the fence is gone.
		outdated := len(marks) == 1 && marks[0] != aclplan.ReleaseMarks(f.Name)[0] && has[aclplan.DenyAll(f.Name)]
		switch rec := img.Mirrors[footprint.TopicOf(img, f)]; {
		case len(marks) == 0:
			rest = append(rest, f)
		case len(f.ACLs) == 0 && footprint.StateOf(f) == aclplan.FencePending: // the marks are about an earlier fence
			stale = append(stale, marks...)
		case outdated:
			rest = append(rest, f)
		case rec != nil && rec.State == mirror.Stopped.String():
			stopped = append(stopped, f)
		}
	}
	if _, err := p.Send(ctx, p.Target, p.login, footprint.Change{Delete: stale}); err != nil || len(stopped) == 0 {
		return rest, err
	}
	return rest, p.storeReleased(ctx, p.topicsOf(stopped), true)
}

func (k *Keeper) topicsOf(list []*meta.Fence) (ids []kafka.TopicID) {
	img := k.Broker.Metadata.Image()
	for _, f := range list {
		ids = append(ids, footprint.TopicOf(img, f))
	}
	return ids
}

func (k *Keeper) storeReleased(ctx context.Context, ids []kafka.TopicID, is bool) error {
	img := k.Broker.Metadata.Image()
	ids = slices.DeleteFunc(slices.Clone(ids), func(id kafka.TopicID) bool { return img.Mirrors[id] == nil || stored.Unfenced(img.Mirrors[id]) == is })
	var names []string
	for _, id := range ids {
		names = append(names, img.Mirrors[id].SourceTopic)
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
	if is && len(ids) > 0 && k.Broker.Audit != nil {
		k.Broker.Audit(event.AuditEntry{Verb: "source-released", Link: k.Name, Topics: names})
	}
	return nil
}
