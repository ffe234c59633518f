package guard

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/recovery/aside"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/loss"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

func isDeletion(a stored.Aside) bool {
	return (a.Cause == meta.CauseDeleted || a.Cause == meta.CauseReplaced) && !a.Settled
}

// belongsTo leaves out the scratch topics that have come and gone since.
func belongsTo(mass *meta.MassDeletion, a stored.Aside) bool {
	if mass == nil || !isDeletion(a) || a.AtMs < mass.SinceMs {
		return false
	}
	appearedMs := a.Whole.Mirror.AppearedMs
	return appearedMs <= mass.FoundMs || !loss.ShortLived(appearedMs, a.AtMs)
}

// judgeTopics stores a mass deletion, if topics that are about to move or to get these records complete one.
func (g *Guard) judgeTopics(ctx context.Context, moves []stored.Aside, spared map[kafka.TopicID]*meta.Spared) error {
	img := g.Broker.Metadata.Image()
	lives := map[kafka.TopicID]loss.Life{}
	for _, m := range stored.Mirrors(img, g.ID) {
		lostMs := emptiedMs(cmp.Or(spared[m.Topic.ID], m.Rec.Spared))
		if m.State.Live() && !loss.Purges(m.Topic.Name) { // nothing watches the source of a promoted topic
			lives[m.Topic.ID] = loss.Life{CreatedMs: m.Topic.CreatedMs, AppearedMs: m.Rec.AppearedMs, LostMs: lostMs, Exists: true,
				Noticed: lostMs != emptiedMs(m.Rec.Spared)}
		}
	}
	for i, a := range slices.Concat(moves, stored.SetAside(img, g.ID)) {
		if isDeletion(a) && !loss.Purges(a.Name) {
			lives[a.Topic.ID] = loss.Life{CreatedMs: a.Topic.CreatedMs, AppearedMs: a.Whole.Mirror.AppearedMs, LostMs: a.AtMs,
				Unused: a.Whole.Records == 0, Noticed: i < len(moves)}
		}
	}
	if sinceMs, is := loss.MassOfTopics(slices.Collect(maps.Values(lives))); is {
		return g.storeMass(ctx, sinceMs)
	}
	return nil
}

func emptiedMs(s *meta.Spared) int64 {
	if s == nil {
		return 0
	}
	return s.EmptiedMs
}

// massOfACLs reports whether the removal of some ACLs would complete a mass deletion, and when that began.
func (g *Guard) massOfACLs(img *meta.Image, lacking []aclplan.ACL) (sinceMs int64, is bool) {
	now := g.Broker.Now()
	sinceMs = now.UnixMilli()
	gone := slices.Clone(lacking)
	for key, r := range img.RemovedACLs {
		if r.ACL.Link == g.ID && img.ACLs[key] == nil && now.Sub(time.UnixMilli(r.AtMs)) <= loss.Together {
			gone = append(gone, stored.PlanACL(&r.ACL))
			sinceMs = min(sinceMs, r.AtMs)
		}
	}
	left := without(stored.SyncedACLs(img, g.ID), lacking)
	return sinceMs, len(lacking) > 0 && loss.MassOfACLs(gone, left)
}

// noteRevoked stores the lacking ALLOWs that the source was seen to have 10 minutes after its last loss, unless they are most of those.
func (g *Guard) noteRevoked(ctx context.Context, img *meta.Image, lacking []aclplan.ACL) error {
	mass := stored.MassDeletion(img, g.ID)
	if mass == nil {
		return nil
	}
	lastMs := mass.FoundMs
	for _, a := range stored.SetAside(img, g.ID) {
		if a.Loss {
			lastMs = max(lastMs, a.AtMs)
		}
	}
	g.mu.Lock()
	held, seenMs := g.access.held, g.access.heldMs
	g.mu.Unlock()
	gone := without(lacking, held)
	if len(gone) == 0 || seenMs <= lastMs+loss.Together.Milliseconds() || loss.MassOfACLs(gone, without(stored.ACLsBefore(img, g.ID), lacking)) {
		return nil
	}
	return g.updateLink(ctx, func(l *meta.Link) {
		if l.MassDeletion == nil {
			return
		}
		next := *l.MassDeletion
		next.Revoked = slices.Clone(next.Revoked)
		for _, a := range gone {
			if key := stored.MetaACL(a, g.ID).Key(); !a.Denies() && !slices.Contains(next.Revoked, key) {
				next.Revoked = append(next.Revoked, key)
			}
		}
		l.MassDeletion = &next
	})
}

// without is aclplan.WithoutACLs for two long lists.
func without(list, some []aclplan.ACL) []aclplan.ACL {
	set := aclplan.ACLSet(some, true)
	return slices.DeleteFunc(slices.Clone(list), func(a aclplan.ACL) bool { return set[a] })
}

func (g *Guard) storeMass(ctx context.Context, sinceMs int64) error {
	img := g.Broker.Metadata.Image()
	if known := stored.MassDeletion(img, g.ID); known != nil && known.SinceMs <= sinceMs || stored.HasLeftSource(img, g.ID) {
		return nil
	}
	mass := &meta.MassDeletion{SinceMs: sinceMs, FoundMs: g.Broker.Now().UnixMilli()}
	if err := g.updateLink(ctx, func(l *meta.Link) { l.MassDeletion = mass }); err != nil {
		return fmt.Errorf("store the mass deletion: %w", err)
	}
	g.Broker.Logger.Error("the source has deleted most of its topics or ACLs. This cluster keeps them until a command", "link", g.Name)
	return g.markLost(ctx)
}

// markLost makes the deletions since the beginning of a mass deletion a part of it.
func (g *Guard) markLost(ctx context.Context) error {
	img := g.Broker.Metadata.Image()
	mass := stored.MassDeletion(img, g.ID)
	if mass == nil {
		return nil
	}
	for _, a := range stored.SetAside(img, g.ID) {
		if belongsTo(mass, a) && !a.Loss {
			if err := aside.Update(ctx, g.Broker, g.ID, a.Topic.ID, func(_ *meta.Image, a *stored.Aside) { a.Loss = !a.Settled }); err != nil {
				return err
			}
		}
	}
	return g.updateSpared(ctx, func(_ kafka.TopicID, s *meta.Spared) { s.Severe = s.Severe || s.EmptiedMs >= mass.SinceMs })
}

// settle ends the losses of which the live cluster has everything again.
func (g *Guard) settle(ctx context.Context) error {
	if err := g.markLost(ctx); err != nil {
		return err
	}
	img := g.Broker.Metadata.Image()
	owed := slices.ContainsFunc(g.spared(), func(m stored.Mirror) bool { return m.Rec.Spared.Lost() })
	for _, a := range stored.SetAside(img, g.ID) {
		owed = owed || a.Loss && isDeletion(a)
		if a.Loss && !a.Owed(img) && a.SinceMs != 0 { // a replay has written its tails
			if err := aside.Settle(ctx, g.Broker, g.ID, a.Topic); err != nil {
				return err
			}
		}
	}
	mass := stored.MassDeletion(img, g.ID)
	if mass == nil || owed || g.switching(img) || g.moving(img) || g.lacksACLs(img, mass) {
		return nil
	}
	return aside.EndMassDeletion(ctx, g.Broker, g.ID)
}
