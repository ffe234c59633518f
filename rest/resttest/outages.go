package resttest

import (
	"context"

	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/rest/api"
)

// ResumeSync implements rest.Outages. These links sync no ACLs, so none changes.
func (ls *Links) ResumeSync(_ context.Context, name string, _ bool) ([]aclplan.ACLChange, error) {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	_, err := ls.find(name)
	return nil, err
}

// FollowSource implements rest.Outages. These links have no source that could lose anything.
func (ls *Links) FollowSource(_ context.Context, name string, _ api.FollowRequest, _ bool) (api.FollowPlan, error) {
	return api.FollowPlan{Lines: []api.PlanLine{}, Topics: []string{}}, ls.exists(name)
}
