package push

import (
	"context"
	"fmt"
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/plan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// pushedACLsMax is the maximum number of ACLs that a link copies to its target. They are all in the link's record.
const pushedACLsMax = 5000

// syncACLsInTime copies ACLs to the target once in each acl.sync.ms, while topics are pushed.
func (r *Runner) syncACLsInTime(ctx context.Context) {
	now, set := r.broker.Now(), r.link.Settings()
	if !set.Push.ACLs.Enabled || set.Paused || now.Sub(r.aclsAt) < set.Push.ACLs.Period ||
		!slices.ContainsFunc(r.records(r.broker.Metadata.Image()), stored.Running) {
		return
	}
	r.aclsAt = now
	target, err := r.leader.Connect(Login{})
	if err == nil {
		err = r.syncACLs(ctx, target)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.aclsError = (plan.Problem{})
	if err != nil && ctx.Err() == nil {
		r.aclsError = problemOf(fmt.Errorf("sync ACLs: %w", err))
	}
}

// syncACLs creates this cluster's ACLs on the target, and deletes copies whose original is gone. An ACL that lets somebody write to a pushed topic
// waits until the push is complete, because it would open the lock. One that lets somebody read waits while it has fillers.
func (r *Runner) syncACLs(ctx context.Context, target source.Target) error {
	set, img := r.link.Settings().Push.ACLs, r.broker.Metadata.Image()
	if !set.Enabled || img.Links[r.id] == nil {
		return nil
	}
	existing, err := target.ACLs(ctx)
	if err != nil {
		return err
	}
	pushed, facts := map[plan.ACL]bool{}, plan.ACLFacts{Match: set.Match}
	for _, a := range img.Links[r.id].PushedACLs {
		pushed[stored.PlanACL(&a)] = true
	}
	for _, a := range existing {
		if pushed[a] {
			facts.Copied = append(facts.Copied, a)
		} else {
			facts.Others = append(facts.Others, a)
		}
	}
	locked := slices.DeleteFunc(r.records(img), func(p *meta.Push) bool { return !stored.Running(p) || stored.StageOf(p) == plan.Opening })
	for _, own := range img.ACLs {
		a := stored.PlanACL(own)
		opens := func(p *meta.Push) bool {
			return a.LetsWrite(p.Target.Name) || fillStep(p).Open() && a.LetsRead(p.Target.Name)
		}
		if pushed[a] || !slices.ContainsFunc(locked, opens) {
			facts.Source = append(facts.Source, a)
		}
	}
	changes, _ := plan.SyncACLs(facts) // this cluster has no values that it does not know
	if len(changes) == 0 {
		return nil
	}
	return r.changeACLs(ctx, target, facts.Copied, changes)
}

// changeACLs stores each copy before it creates it, and forgets it after it was deleted.
func (r *Runner) changeACLs(ctx context.Context, target source.Target, copied []plan.ACL, changes []plan.ACLChange) error {
	removed := map[plan.ACL]bool{}
	for _, c := range changes {
		removed[c.ACL] = c.Remove
		if !c.Remove {
			copied = append(copied, c.ACL)
		}
	}
	if len(copied) > pushedACLsMax {
		return kafka.Errorf(kafka.InvalidRequest, "acl.filters match more than %d ACLs, the maximum for a link that pushes", pushedACLsMax)
	}
	if err := r.storeACLs(ctx, copied); err != nil {
		return err
	}
	for len(changes) > 0 { // in their order, so that no ALLOW is in effect without its DENY
		list, first := plan.NextACLs(changes), changes[0]
		changes = changes[len(list):]
		apply := target.CreateACLs
		if first.Remove {
			apply = target.DeleteACLs
		}
		if err := r.change(ctx, func() error { return apply(ctx, list) }); err != nil {
			return err
		}
		if first.Remove {
			r.broker.AuditACLs("push-delete-acls", r.name, list)
		}
	}
	return r.storeACLs(ctx, slices.DeleteFunc(copied, func(a plan.ACL) bool { return removed[a] }))
}

// releaseACLs leaves the copies to the target that the applications of completed pushes may need. Their originals are about to be cleaned up.
func (r *Runner) releaseACLs(ctx context.Context, completed []*job) error {
	img := r.broker.Metadata.Image()
	if img.Links[r.id] == nil {
		return nil
	}
	var kept []plan.ACL
	for _, own := range img.Links[r.id].PushedACLs {
		a := stored.PlanACL(&own)
		if a.ResourceType == "TOPIC" && !slices.ContainsFunc(completed, func(j *job) bool { return !plan.Unlisted([]plan.ACL{a}, j.Target.Name) }) {
			kept = append(kept, a)
		}
	}
	return r.storeACLs(ctx, kept)
}

func (r *Runner) storeACLs(ctx context.Context, list []plan.ACL) error {
	acls := make([]meta.ACL, len(list))
	for i, a := range list {
		acls[i] = *stored.MetaACL(a, kafka.TopicID{})
	}
	return r.broker.Metadata.Update(ctx, func(img *meta.Image) ([]meta.Change, error) {
		link := img.Links[r.id]
		if link == nil || slices.Equal(link.PushedACLs, acls) {
			return nil, nil
		}
		next := *link
		next.PushedACLs = acls
		return []meta.Change{meta.PutLink(&next)}, nil
	})
}
