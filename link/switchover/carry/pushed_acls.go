package carry

import (
	"context"
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/plan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// pushedACLsMax is the maximum number of ACLs that a link copies to its target. They are all in the link's record.
const pushedACLsMax = 5000

// SyncACLs creates this cluster's ACLs on the target, and deletes copies whose original is gone. An ACL that lets somebody write to a pushed topic
// waits until the push is complete, because it would open the lock. One that lets somebody read waits while it has fillers.
func (c Access) SyncACLs(ctx context.Context, target ACLTarget) error {
	set, img := c.Settings().Push.ACLs, c.Broker.Metadata.Image()
	if !set.Enabled || img.Links[c.ID] == nil {
		return nil
	}
	existing, err := target.ACLs(ctx)
	if err != nil {
		return err
	}
	pushed, facts := map[plan.ACL]bool{}, plan.ACLFacts{Match: set.Match, OfTopics: set.OfTopics()}
	for _, a := range img.Links[c.ID].PushedACLs {
		pushed[stored.PlanACL(&a)] = true
	}
	for _, a := range existing {
		if pushed[a] {
			facts.Copied = append(facts.Copied, a)
		} else {
			facts.Others = append(facts.Others, a)
		}
	}
	locked := slices.DeleteFunc(stored.PushesOver(img, c.ID), func(p *meta.Push) bool { return !stored.Running(p) || stored.StageOf(p) == plan.Opening })
	for _, own := range img.ACLs {
		a := stored.PlanACL(own)
		opens := func(p *meta.Push) bool {
			return a.LetsWrite(p.Target.Name) || stored.FillStep(p).Open() && a.LetsRead(p.Target.Name)
		}
		if pushed[a] || !slices.ContainsFunc(locked, opens) {
			facts.Source = append(facts.Source, a)
		}
	}
	changes, _ := plan.SyncACLs(facts) // this cluster has no values that it does not know
	if len(changes) == 0 {
		return nil
	}
	return c.changeACLs(ctx, target, facts.Copied, changes)
}

// changeACLs stores each copy before it creates it, and forgets it after it was deleted.
func (c Access) changeACLs(ctx context.Context, target ACLTarget, copied []plan.ACL, changes []plan.ACLChange) error {
	removed := map[plan.ACL]bool{}
	for _, one := range changes {
		removed[one.ACL] = one.Remove
		if !one.Remove {
			copied = append(copied, one.ACL)
		}
	}
	if len(copied) > pushedACLsMax {
		return kafka.Errorf(kafka.InvalidRequest, "acl.filters match more than %d ACLs, the maximum for a link that pushes", pushedACLsMax)
	}
	if err := c.storeACLs(ctx, copied); err != nil {
		return err
	}
	if err := c.applyACLs(ctx, target, "push", changes); err != nil {
		return err
	}
	return c.storeACLs(ctx, slices.DeleteFunc(copied, func(a plan.ACL) bool { return removed[a] }))
}

// ReleaseACLs leaves the copies to the target that the applications of completed pushes may need. Their originals are about to be cleaned up.
func (c Access) ReleaseACLs(ctx context.Context, completed []string) error {
	img := c.Broker.Metadata.Image()
	if img.Links[c.ID] == nil {
		return nil
	}
	var kept []plan.ACL
	for _, own := range img.Links[c.ID].PushedACLs {
		a := stored.PlanACL(&own)
		if a.ResourceType == "TOPIC" && !slices.ContainsFunc(completed, func(name string) bool { return !plan.Unlisted([]plan.ACL{a}, name) }) {
			kept = append(kept, a)
		}
	}
	return c.storeACLs(ctx, kept)
}

func (c Access) storeACLs(ctx context.Context, list []plan.ACL) error {
	acls := make([]meta.ACL, len(list))
	for i, a := range list {
		acls[i] = *stored.MetaACL(a, kafka.TopicID{})
	}
	return c.Broker.Metadata.Update(ctx, func(img *meta.Image) ([]meta.Change, error) {
		link := img.Links[c.ID]
		if link == nil || slices.Equal(link.PushedACLs, acls) {
			return nil, nil
		}
		next := *link
		next.PushedACLs = acls
		return []meta.Change{meta.PutLink(&next)}, nil
	})
}
