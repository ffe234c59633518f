package reverse

import (
	"context"
	"time"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// An emergency opens B, someone revokes an ACL there, and B dies before hawser mirrors it. A second emergency opens A, and replaces the links at
// once. So B is the standby already when it returns, and the new link makes the comparison of unseen.go. B gets no ACL until then (rule B9). The
// same holds after a false alarm, and for a new hawser whose standby was live until a release.

// lookEvery is how often the link asks for such a standby.
const lookEvery = 2 * time.Second

// AwaitOldKafka makes that comparison as soon as both Kafkas answer. It returns at once if the link needs none.
func (r *Runner) AwaitOldKafka(ctx context.Context) {
	told := ""
	mayNeedOne := func(img *meta.Image) bool { // OpenLeft asks for one too
		return stored.OwnersOf(img, r.id).StandbyWasLive || len(stored.LeftOnStandby(img.Links[r.id])) > 0
	}
	for mayNeedOne(r.broker.Metadata.Image()) {
		if err := r.compareStandby(ctx); err != nil && ctx.Err() == nil && told != err.Error() {
			told = err.Error()
			r.broker.Logger.Info("cannot look yet for access that was revoked while the standby was live", "link", r.name, "error", err)
		}
		if !backoff.Sleep(ctx, lookEvery) {
			return
		}
	}
}

// mayCompareStandby reports whether the comparison is due, and this cluster may change the source of the link, which is live.
func (r *Runner) mayCompareStandby(img *meta.Image) bool {
	link := img.Links[r.id]
	if link == nil || stored.IsHidden(link) || !stored.OwnersOf(img, r.id).StandbyWasLive {
		return false
	}
	isInCharge := stored.PairEnd(link) == "" && !stored.Released(img, r.id) && !img.Restore.Waits(r.id)
	isClearing := link.Reversal != nil && link.Reversal.Stage == stored.ReversalClearing
	return isInCharge && !isClearing && stored.StepOf(img, r.id) != pushplan.StepHere
}

func (r *Runner) compareStandby(ctx context.Context) error {
	img := r.broker.Metadata.Image()
	if !r.mayCompareStandby(img) {
		return nil
	}
	live, target := img.Links[r.id].RemoteClusterID, stored.TargetOf(img, r.id)
	c := r.comparison(img, live)
	c.LastSeen = c.Pair.SharedBy(target.RemoteClusterID)
	c.noteStandbyIDs(target)
	out, err := c.repeat(ctx)
	if err == nil {
		err = c.repeatGrants(ctx)
	}
	if err != nil {
		return err
	}
	c.awaitACLSync(ctx)
	return r.broker.Metadata.Update(ctx, func(img *meta.Image) ([]meta.Change, error) {
		if !r.mayCompareStandby(img) {
			return nil, nil
		}
		owners := stored.OwnersOf(img, r.id)
		owners.StandbyWasLive = false
		out.addTo(&owners, live)
		return stored.PutOwners(img, r.id, owners), nil
	})
}

// noteStandbyIDs fills in oldIDs. The link has the ID of a copy until a push continues that.
func (c *returned) noteStandbyIDs(target *meta.Link) {
	if pair := c.img.Links[c.id].Pair; pair != nil {
		for name, one := range pair.Copies {
			c.oldIDs[name] = one.Seam.TargetID
		}
	}
	for _, m := range stored.Mirrors(c.img, c.id) {
		id := c.oldIDs[m.Topic.Name]
		if p := c.img.Pushes[meta.PushID(target.ID, m.Topic.ID)]; p != nil && stored.ContinuesStandby(p) {
			id = p.Target.ID
		}
		c.oldIDs[m.Topic.Name] = id
	}
}

// awaitACLSync waits until this cluster has lost the revoked entries too, because the standby gets its ACLs from here. It gives up after askMax,
// because the guard can hold removals back for days.
func (c *returned) awaitACLSync(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, askMax)
	defer cancel()
	here, onLive := c.Returned, aclplan.WithoutACLs(c.OnNew, c.deleted)
	for {
		synced := stored.SyncedACLs(c.broker.Metadata.Image(), c.id)
		here.OnNew = aclplan.WithoutACLs(synced, onLive)
		if len(here.Revoked())+len(aclplan.WithoutACLs(c.denied, synced)) == 0 || !backoff.Sleep(ctx, restShort) {
			return
		}
	}
}
