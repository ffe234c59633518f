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
	"github.com/hawserio/hawser/link/state/loss"
	"github.com/hawserio/hawser/link/state/plan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// unsureMax is how long a removal waits for the fetchers, which find out whether the source has returned with an older state.
const unsureMax = time.Minute

// accessState is what a guard remembers of ACL sync and quota sync.
type accessState struct {
	unsure    span       // of the calls of MayRemove that had to wait for the fetchers
	following bool       // the operator has accepted the source as it is
	held      []plan.ACL // that the source lacks, and that are still in effect here
}

// Orphans names the mirror topics whose source is gone.
func (g *Guard) Orphans() (topics []string) {
	for _, one := range g.goneOf(g.mirrors(g.Broker.Metadata.Image())) {
		topics = append(topics, one.Topic)
	}
	return topics
}

func (g *Guard) looksRebuilt() bool {
	img := g.Broker.Metadata.Image()
	mirrors := g.mirrors(img)
	return g.protecting(img) != nil && loss.LooksRebuilt(g.goneOf(mirrors), len(mirrors), kept(img, mirrors))
}

// MayRemove reports whether ACLs or quotas that the source lacks were removed there, and not lost (rule L3). If so, Orphans is up to date.
func (g *Guard) MayRemove(ctx context.Context) (bool, error) {
	if g.looksRebuilt() {
		return false, nil
	}
	sure := g.protecting(g.Broker.Metadata.Image()) == nil || g.compared(ctx) // first, because a fetcher stores a loss before it goes on
	if err := g.Look(ctx); err != nil {
		return false, fmt.Errorf("read which topics the source still has: %w", err)
	}
	return sure && !g.looksRebuilt(), nil
}

// compared reports whether the fetchers have compared their partitions with the source, or have had the time for that.
func (g *Guard) compared(ctx context.Context) bool {
	mirrors := slices.DeleteFunc(g.mirrors(g.Broker.Metadata.Image()), func(m stored.Mirror) bool { return !m.State.Fetches() || g.Deleted(m.Topic.ID) })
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
	return !unsure || a.following || now.Sub(a.unsure.first) >= unsureMax
}

// NoteHeld tells which ACLs the last run of ACL sync has not removed, because MayRemove was false.
func (g *Guard) NoteHeld(list []plan.ACL) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.access.held = list
}

func (g *Guard) accessFindings(img *meta.Image, link *meta.Link, gone []loss.Finding) []loss.Finding {
	g.mu.Lock()
	held := g.access.held
	g.mu.Unlock()
	list := g.judgeRemovals(img, link, gone)
	if len(held) > 0 && g.looksRebuilt() {
		list = append(list, loss.Finding{Kind: loss.SyncWaits, ACLs: held})
	}
	return list
}

// judgeRemovals leaves out the ACLs that went together with an unused topic. It counts a restored ACL as removed until its record is gone, so a
// failover that is interrupted finds the same ones again.
func (g *Guard) judgeRemovals(img *meta.Image, link *meta.Link, gone []loss.Finding) []loss.Finding {
	unused := map[string]bool{}
	for _, f := range gone {
		unused[f.Topic] = !f.Severe
	}
	var removed []loss.Removal
	for _, r := range img.RemovedACLs {
		a := stored.PlanACL(&r.ACL)
		ofOneTopic := a.ResourceType == "TOPIC" && a.PatternType == "LITERAL" && a.Resource != "*"
		pointless := ofOneTopic && !a.Denies() && (unused[a.Resource] || img.TopicByName(a.Resource) == nil)
		if r.ACL.Link == g.ID && !pointless {
			removed = append(removed, loss.Removal{ACL: a, At: time.UnixMilli(r.AtMs)})
		}
	}
	if len(removed) == 0 {
		return nil
	}
	var left []plan.ACL
	for key, a := range img.ACLs {
		if a.Link == g.ID && img.RemovedACLs[key] == nil {
			left = append(left, stored.PlanACL(a))
		}
	}
	return loss.JudgeRemovals(removed, left, settings.HoldOf(link).Time)
}

// Restorable returns the removed ACLs that a failover restores, DENYs first: those of accidents, and those that the source had at the time that
// the failover returns to. asOfMs is that time in Unix ms, or 0.
func (g *Guard) Restorable(asOfMs int64) (list []plan.ACL) {
	img := g.Broker.Metadata.Image()
	link := g.protecting(img)
	if link == nil {
		return nil
	}
	mirrors := slices.DeleteFunc(stored.Mirrors(img, g.ID), func(m stored.Mirror) bool {
		stopsNow := stored.StepOf(img, g.ID).Fences() && m.Rec.StateMs >= img.Switchovers[g.ID].FailoverMs
		return !m.State.Steady() && !stopsNow || plan.ServiceTopic(m.Rec.SourceTopic)
	})
	for _, f := range g.judgeRemovals(img, link, loss.JudgeGone(g.goneOf(mirrors), len(mirrors))) {
		if f.Severe {
			list = append(list, f.ACLs...)
		}
	}
	for _, r := range img.RemovedACLs {
		if r.ACL.Link == g.ID && asOfMs > 0 && r.AtMs > asOfMs {
			list = append(list, stored.PlanACL(&r.ACL))
		}
	}
	slices.SortFunc(list, func(a, b plan.ACL) int { return cmp.Compare(b.String(), a.String()) }) // the text begins with DENY or ALLOW
	return slices.Compact(list)
}

// RestoreACLs puts the Restorable ACLs into effect, and forgets all removed ones. ACL sync must have stopped.
func (g *Guard) RestoreACLs(ctx context.Context, asOfMs int64) error {
	for some := range slices.Chunk(g.Restorable(asOfMs), stored.BatchMax) {
		var restored []plan.ACL
		err := g.Broker.Metadata.Update(ctx, func(img *meta.Image) (changes []meta.Change, _ error) {
			restored = nil
			for _, one := range some {
				if a := stored.MetaACL(one, g.ID); img.ACLs[a.Key()] == nil {
					changes = append(changes, meta.PutACL(a))
					restored = append(restored, one)
				}
			}
			return changes, nil
		})
		if err != nil {
			return fmt.Errorf("restore the ACLs that the source has lost: %w", err)
		}
		g.Broker.AuditACLs("restore-acls", g.Name, restored)
	}
	return g.forgetACLs(ctx, g.Broker.Now())
}

// forgetACLs drops the ACLs that the source has removed up to a time, and those of deleted links.
func (g *Guard) forgetACLs(ctx context.Context, until time.Time) error {
	ended := func(img *meta.Image, r *meta.RemovedACL) bool {
		return r != nil && (r.ACL.Link == g.ID && r.AtMs <= until.UnixMilli() || img.Links[r.ACL.Link] == nil)
	}
	var keys []kafka.TopicID
	img := g.Broker.Metadata.Image()
	for key, r := range img.RemovedACLs {
		if ended(img, r) {
			keys = append(keys, key)
		}
	}
	for some := range slices.Chunk(keys, stored.BatchMax) {
		err := g.Broker.Metadata.Update(ctx, func(img *meta.Image) (changes []meta.Change, _ error) {
			for _, key := range some {
				if r := img.RemovedACLs[key]; ended(img, r) {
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
