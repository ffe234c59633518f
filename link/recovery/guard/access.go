package guard

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/loss"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// unsureMax is how long a removal waits for the fetchers, which find out whether the source has returned with an older state. A revocation waits
// less, because one partition without a leader must not keep a user in.
const (
	unsureMax           = time.Minute
	revocationUnsureMax = 10 * time.Second
)

// accessState is what a guard remembers of ACL sync and quota sync.
type accessState struct {
	unsure    span          // of the calls of mayFollow that had to wait for the fetchers
	following bool          // the operator has accepted the source as it is
	held      []aclplan.ACL // that the source lacks, and that are still in effect here
	heldMs    int64         // when ACL sync has last told that, in Unix ms
}

// Orphans names the mirror topics whose source is gone. A link that does not protect its source leaves them under their names.
func (g *Guard) Orphans() (topics []string) {
	for _, one := range g.unmoved(g.Broker.Metadata.Image()) {
		topics = append(topics, one.Topic.Name)
	}
	return topics
}

// MayRemove reports whether what the source lacks was removed there, and not lost (rule L3).
func (g *Guard) MayRemove(ctx context.Context) (bool, error) {
	return g.mayFollow(ctx, nil, unsureMax, stored.HasLoss)
}

// MayRevoke is MayRemove for the ALLOWs that the source lacks. A revoked user must lose access to the standby too, so a loss of records delays
// nothing, and only a mass deletion does. Afterwards, Orphans is up to date.
func (g *Guard) MayRevoke(ctx context.Context, lacking []aclplan.ACL) (bool, error) {
	patience := revocationUnsureMax
	if stored.LeavesDamage(g.Broker.Metadata.Image(), g.ID) { // after that failover, no sync would take the access away
		patience = 0
	}
	return g.mayFollow(ctx, lacking, patience, func(img *meta.Image, link kafka.TopicID) bool { return stored.MassDeletion(img, link) != nil })
}

func (g *Guard) mayFollow(ctx context.Context, lacking []aclplan.ACL, patience time.Duration,
	isDamaged func(*meta.Image, kafka.TopicID) bool) (bool, error) {
	protects := g.protecting(g.Broker.Metadata.Image()) != nil
	sure := !protects || g.hasCompared(ctx, patience) // first, because a fetcher stores a loss before it goes on
	if err := g.Look(ctx); err != nil {
		return false, fmt.Errorf("read which topics the source still has: %w", err)
	}
	g.mu.Lock()
	following := g.access.following
	g.mu.Unlock()
	if !protects || following {
		return true, nil
	}
	img := g.Broker.Metadata.Image()
	if err := g.noteRevoked(ctx, img, lacking); err != nil {
		return false, fmt.Errorf("store the revoked ACLs: %w", err)
	}
	if sinceMs, is := g.massOfACLs(img, lacking); is {
		return false, g.storeMass(ctx, sinceMs)
	}
	unmoved := g.unmoved(img)
	restored := slices.ContainsFunc(unmoved, func(one gone) bool { return one.cause == meta.CauseLostEnd })
	return sure && !restored && !loss.Most(len(unmoved), len(g.mirrors(img))) && !isDamaged(img, g.ID), nil
}

// HasCompared reports whether the fetchers have compared their partitions with the source, or have had the time for that.
func (g *Guard) HasCompared(ctx context.Context) bool { return g.hasCompared(ctx, unsureMax) }

func (g *Guard) hasCompared(ctx context.Context, patience time.Duration) bool {
	mirrors := slices.DeleteFunc(g.mirrors(g.Broker.Metadata.Image()), func(m stored.Mirror) bool { return !m.State.Fetches() })
	found, _ := comparedQuery.Ask(ctx, g, leaders.Of(mirrors...), leaders.None{}) // a partition without an answer is not compared
	unsure := slices.ContainsFunc(mirrors, func(m stored.Mirror) bool { return !found.Every(m.Topic, func(is bool) bool { return is }) })
	now, pause := g.Broker.Now(), g.Link.Settings().ACLs.Period+unsureMax
	g.mu.Lock()
	defer g.mu.Unlock()
	a := &g.access
	if !unsure || now.Sub(a.unsure.last) > pause {
		a.unsure = span{}
	}
	if unsure {
		a.unsure = a.unsure.until(now)
	}
	return !unsure || now.Sub(a.unsure.first) >= patience
}

// NoteHeld tells which ACLs the last run of ACL sync has not removed, because MayRevoke was false.
func (g *Guard) NoteHeld(list []aclplan.ACL) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.access.held = list
	g.access.heldMs = g.Broker.Now().UnixMilli()
}

// lacksACLs reports whether the source may still lack ACLs that it had before a mass deletion.
func (g *Guard) lacksACLs(img *meta.Image, mass *meta.MassDeletion) bool {
	syncs := g.Link.Settings().ACLs.Enabled
	g.mu.Lock()
	defer g.mu.Unlock()
	return syncs && (g.access.heldMs <= mass.FoundMs || len(g.access.held)+len(stored.RemovedACLs(img, g.ID, 0)) > 0)
}

func (g *Guard) accessFindings(img *meta.Image, hold settings.Hold) []loss.Finding {
	lost := loss.Finding{Kind: loss.ACLsRemoved, Severe: true, ACLs: stored.RemovedACLs(img, g.ID, 0)}
	removed, waiting := loss.Finding{Kind: loss.ACLsRemoved}, loss.Finding{Kind: loss.SyncWaits}
	isLost := aclplan.ACLSet(lost.ACLs, true)
	for _, r := range img.RemovedACLs {
		if a := stored.PlanACL(&r.ACL); r.ACL.Link == g.ID && !isLost[a] {
			removed.ACLs = append(removed.ACLs, a)
			if end := time.UnixMilli(r.AtMs).Add(hold.Time); removed.Until.IsZero() || end.Before(removed.Until) {
				removed.Until = end
			}
		}
	}
	slices.SortFunc(removed.ACLs, func(a, b aclplan.ACL) int { return cmp.Compare(a.String(), b.String()) })
	if stored.HasLoss(img, g.ID) {
		g.mu.Lock()
		waiting.ACLs = g.access.held
		g.mu.Unlock()
	}
	if stored.MassDeletion(img, g.ID) != nil {
		lost.ACLs = append(lost.ACLs, waiting.ACLs...)
	}
	return slices.DeleteFunc([]loss.Finding{lost, removed, waiting}, func(f loss.Finding) bool { return len(f.ACLs) == 0 })
}

// endedACLs returns the ACLs that the source has removed up to a time, those that are in effect again, and those of deleted links.
func (g *Guard) endedACLs(img *meta.Image, until time.Time) (list []*meta.RemovedACL) {
	for key, r := range img.RemovedACLs {
		if r.ACL.Link == g.ID && (r.AtMs <= until.UnixMilli() || img.ACLs[key] != nil) || img.Links[r.ACL.Link] == nil {
			list = append(list, r)
		}
	}
	return list
}

// forgetACLs drops the endedACLs.
func (g *Guard) forgetACLs(ctx context.Context, until time.Time) error {
	return g.forget(ctx, g.endedACLs(g.Broker.Metadata.Image(), until))
}

// forget drops notes of removed ACLs, unless they have changed.
func (g *Guard) forget(ctx context.Context, notes []*meta.RemovedACL) error {
	for some := range slices.Chunk(notes, stored.BatchMax) {
		err := g.Broker.Metadata.Update(ctx, func(img *meta.Image) (changes []meta.Change, _ error) {
			for _, r := range some {
				if now := img.RemovedACLs[r.ACL.Key()]; now != nil && *now == *r {
					changes = append(changes, meta.DeleteRemovedACL(&r.ACL))
				}
			}
			return changes, nil
		})
		if err != nil {
			return fmt.Errorf("forget removed ACLs: %w", err)
		}
	}
	return nil
}
