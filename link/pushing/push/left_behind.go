package push

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/logins"
	"github.com/hawserio/hawser/link/local/outage"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/access"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/obstacle"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// The failback of single topics copies only records, configs and group offsets. This file is about the other changes that were made on this
// cluster while it was live.

// refuseRevoked refuses each topic whose switch would give a user access that this cluster has taken away since the failover (rule K5). there has
// the ACLs of the source, or is nil if they are unknown.
func (e *execution) refuseRevoked(img *meta.Image, there map[aclplan.ACL]bool, outcomes []Outcome) {
	atStop := outage.AccessAtStop(img, e.outageOf(img, outcomes))
	if atStop == nil || e.cmd.Prepare || e.cmd.AcceptDifference {
		return
	}
	sides := access.Sides{Followed: stored.PlanACLs(atStop.ACLs), Returning: access.Names{}, TargetIsClosed: true,
		Select: slices.Clone[[]aclplan.ACL], OwnUsers: append(settings.OwnUsers(img.Links[e.id]), e.principal)}
	sides.Copied = sides.Followed
	for _, a := range img.ACLs {
		sides.Target = append(sides.Target, stored.PlanACL(a))
	}
	sides.Source = stored.WithoutLocks(img, e.id, slices.Collect(maps.Keys(there)))
	advice := "Make the same changes on the source."
	if there == nil { // assume that the source still has what the link had copied
		advice = "Hawser cannot compare the ACLs of the source, so make sure yourself that it refuses those users."
		sides.Source = stored.PlanACLs(slices.DeleteFunc(slices.Clone(atStop.ACLs), func(a meta.ACL) bool { return a.Link.IsZero() }))
	}
	for _, out := range outcomes {
		earlier := img.FailbackOf(img.TopicIDs[out.Topic])
		isDecided := stored.Running(earlier) && (earlier.Finish || earlier.AcceptDifference)
		if out.Code == 0 && !isDecided {
			sides.Returning[access.Topic] = append(sides.Returning[access.Topic], out.Topic)
		}
	}
	all := sides.Compare()
	for i := range outcomes {
		out := &outcomes[i]
		if text := all.Of(out.Topic).Widening("this cluster"); text != "" {
			out.refuse(obstacle.New(obstacle.TopicRefused, "%s %s", text, advice).With(obstacle.AcceptDifference))
			delete(e.changes, out)
		}
	}
}

// outageOf returns the link that has failed the topics over. It can be an earlier link to the same source.
func (e *execution) outageOf(img *meta.Image, outcomes []Outcome) kafka.TopicID {
	for _, out := range outcomes {
		if stop := stored.AtStop(img, img.Mirrors[img.TopicIDs[out.Topic]]); stop != nil && img.Outages[stop.Outage] != nil {
			return stop.Outage
		}
	}
	return e.id
}

// nameLeftovers warns once of the topics, ACLs and users that do not return, in the outcome of the first failback that was accepted.
func (e *execution) nameLeftovers(img *meta.Image, there map[aclplan.ACL]bool, outcomes []Outcome) {
	first := slices.IndexFunc(outcomes, func(out Outcome) bool { return out.Code == 0 })
	if first < 0 {
		return
	}
	returns := map[string]bool{}
	for _, out := range outcomes {
		returns[out.Topic] = out.Code == 0
	}
	left := outage.LeftBehind(img, e.id, returns, there)
	outcomes[first].Warnings = slices.Concat(outcomes[first].Warnings, left.Warnings())
}

// sourceACLs returns the ACLs of the source, or nil if they cannot be compared with those of this cluster.
func (e *execution) sourceACLs(ctx context.Context, img *meta.Image) map[aclplan.ACL]bool {
	set := e.link.Settings()
	usesACLs := len(img.ACLs) > 0 || set.ACLs.Enabled
	if set.Prefix != "" || !usesACLs {
		return nil
	}
	target, err := e.leader.Connect(logins.Login{Configs: e.login.Configs})
	if err != nil {
		return nil
	}
	const askMax = 4 * time.Second
	ctx, cancel := context.WithTimeout(ctx, askMax)
	defer cancel()
	list, err := target.ACLs(ctx)
	if err != nil {
		return nil
	}
	return aclplan.ACLSet(list, true)
}
