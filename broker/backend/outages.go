package backend

import (
	"context"

	"github.com/hawserio/hawser/link/repair/replay"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/rest/api"
)

func resumeSyncCall(b *Backend) linkCall[[]aclplan.ACLChange] {
	return linkCall[[]aclplan.ACLChange]{b, "links.resume-sync", true, func(ctx context.Context, a linkAsked) ([]aclplan.ACLChange, error) {
		return b.Links.ResumeSync(ctx, a.Link, a.ValidateOnly)
	}}
}

// ResumeSync implements rest.Outages.
func (l *Links) ResumeSync(ctx context.Context, name string, validateOnly bool) ([]aclplan.ACLChange, error) {
	return resumeSyncCall(l.b).ask(ctx, linkAsked{Link: name, ValidateOnly: validateOnly})
}

func followCall(b *Backend) linkCall[api.FollowPlan] {
	return linkCall[api.FollowPlan]{b, "links.follow-source", true, func(ctx context.Context, a linkAsked) (api.FollowPlan, error) {
		return b.Links.FollowSource(ctx, a.Link, *a.Follow, a.ValidateOnly)
	}}
}

// FollowSource implements rest.Outages.
func (l *Links) FollowSource(ctx context.Context, name string, rq api.FollowRequest, validateOnly bool) (api.FollowPlan, error) {
	ctx, cancel := context.WithTimeout(ctx, switchTime)
	defer cancel()
	return followCall(l.b).ask(ctx, linkAsked{Link: name, Follow: &rq, ValidateOnly: validateOnly})
}

func repairCall(b *Backend) linkCall[replay.Repaired] {
	return linkCall[replay.Repaired]{b, "links.repair", true, func(ctx context.Context, a linkAsked) (replay.Repaired, error) {
		return b.Links.Repair(ctx, a.Link, *a.Repair)
	}}
}

// Repair implements rest.Replays.
func (l *Links) Repair(ctx context.Context, name string, cmd replay.Repair) (replay.Repaired, error) {
	ctx, cancel := context.WithTimeout(ctx, switchTime)
	defer cancel()
	return repairCall(l.b).ask(ctx, linkAsked{Link: name, Repair: &cmd})
}
