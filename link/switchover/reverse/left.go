package reverse

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/hawserio/hawser/event"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/access"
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
	err = r.grantWaiting(ctx, img, live)
	if err == nil {
		err = r.openCopies(ctx, live, img.Links[r.id].Pair.Left)
	}
	if err != nil {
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

// grantWaiting creates the ACLs that the copies have lacked so far. It first stores which of them it cuts from patterns, because
// the other Kafka must not get those back as entries of their own.
func (r *Runner) grantWaiting(ctx context.Context, img *meta.Image, live source.Target) error {
	link := img.Links[r.id]
	onLive, err := live.ACLs(ctx)
	if err != nil {
		return unlessUnlisted(err)
	}
	onLive = aclplan.WithoutACLs(onLive, locksOf(link.Pair.Left))
	pair := r.comparison(img, stored.TargetOf(img, r.id).RemoteClusterID).Pair
	var waiting []aclplan.ACL
	for _, topic := range slices.Sorted(maps.Keys(link.Pair.Left)) {
		waiting = append(waiting, pair.Waiting(topic, onLive)...)
	}
	if len(waiting) == 0 {
		return nil
	}
	err = r.broker.Metadata.Update(ctx, func(img *meta.Image) ([]meta.Change, error) {
		owners := stored.OwnersOf(img, r.id)
		owners.ACLs = slices.Clip(owners.ACLs)
		for _, a := range stored.MetaACLs(waiting) {
			if !slices.ContainsFunc(owners.ACLs, func(one meta.OwnedACL) bool { return one.ACL == a }) {
				owners.ACLs = append(owners.ACLs, meta.OwnedACL{Owned: meta.Owned{Kind: string(access.Made), Kafka: link.RemoteClusterID}, ACL: a})
			}
		}
		return stored.PutOwners(img, r.id, owners), nil
	})
	if err == nil {
		err = leaders.Change(ctx, r.broker, func() error { return live.CreateACLs(ctx, waiting) })
	}
	if err != nil {
		return err
	}
	r.broker.AuditACLs("push-create-acls", r.name, waiting)
	return awaitACLs(ctx, live, aclplan.ACLSet(waiting, true))
}

func locksOf(copies map[string]*meta.StandbyCopy) (locks []aclplan.ACL) {
	for _, c := range copies {
		locks = append(locks, stored.PlanACLs(c.Lock)...)
	}
	return locks
}

// openCopies gives the copies their lasting configs, and then removes their locks.
func (r *Runner) openCopies(ctx context.Context, live source.Target, copies map[string]*meta.StandbyCopy) error {
	found, err := live.Describe(ctx, slices.Sorted(maps.Keys(copies)))
	if err != nil {
		return err
	}
	locks, lasting := locksOf(copies), map[string]map[string]*string{}
	for name, c := range copies {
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
