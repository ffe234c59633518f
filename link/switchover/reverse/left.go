package reverse

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/hawserio/hawser/event"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/footprint"
	"github.com/hawserio/hawser/link/state/reversal"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// A drill has left clicks on A, and the way back has reversed the link without it. If A dies now, only the locked copy of clicks on B remains, and no
// push has it (rule B12).

// OpenLeft opens those copies, and takes their topics into the link. The record of the link is the only list of their locks, so it changes last.
// After an error, the status still names the topics, and the command can be repeated. holds is as in Replacement.
func (r *Runner) OpenLeft(ctx context.Context, holds func(*meta.Image) error) error {
	ctx, cancel := context.WithTimeout(ctx, askMax)
	defer cancel()
	img := r.broker.Metadata.Image()
	if err := holds(img); err != nil {
		return err
	}
	_, live, err := r.links.Kafkas(false)
	if err != nil {
		return err
	}
	if err := r.openCopies(ctx, live, img.Links[r.id].Pair.Left); err != nil {
		return fmt.Errorf("open the topics that the last switch has left out: %w", err)
	}
	err = r.broker.Metadata.Update(ctx, func(img *meta.Image) ([]meta.Change, error) {
		if err := holds(img); err != nil {
			return nil, err
		}
		next := *img.Links[r.id]
		next.Pair = reversal.WithLeftOpened(*next.Pair)
		owners := stored.OwnersOf(img, r.id)
		owners.StandbyWasLive = len(owners.ACLs) > 0
		return append(stored.PutOwners(img, r.id, owners), meta.PutLink(&next)), nil
	})
	if err == nil && r.broker.Audit != nil {
		r.broker.Audit(event.AuditEntry{Verb: "left-topics-opened", Link: r.name})
	}
	return err
}

// openCopies gives the copies their lasting configs, and then removes their locks.
func (r *Runner) openCopies(ctx context.Context, live source.Target, copies map[string]*meta.StandbyCopy) error {
	found, err := live.Describe(ctx, slices.Sorted(maps.Keys(copies)))
	if err != nil {
		return err
	}
	var locks []aclplan.ACL
	lasting := map[string]map[string]*string{}
	for name, c := range copies {
		locks = append(locks, stored.PlanACLs(c.Lock)...)
		if len(c.Changed) > 0 && found[name].ID == c.Seam.TargetID {
			lasting[name] = footprint.Configs{Changed: c.Changed, Temporary: c.Temporary}.Restored(found[name])
		}
	}
	err = leaders.Change(ctx, r.broker, func() error {
		failed, err := live.Configure(ctx, lasting)
		if err != nil {
			return err
		}
		for name, why := range failed { // an emergency opens all the same
			r.broker.Logger.Warn("a topic keeps the configs of its copy", "link", r.name, "topic", name, "error", why)
		}
		return live.DeleteACLs(ctx, locks)
	})
	if err != nil {
		return err
	}
	r.broker.AuditACLs("push-delete-acls", r.name, locks)
	return awaitACLs(ctx, live, aclplan.ACLSet(locks, false))
}
