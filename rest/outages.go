package rest

import (
	"context"
	"net/http"

	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/rest/api"
)

// Outages is the outages of all links.
type Outages interface {
	ResumeSync(ctx context.Context, link string, validateOnly bool) ([]aclplan.ACLChange, error)
	FollowSource(ctx context.Context, link string, rq api.FollowRequest, validateOnly bool) (api.FollowPlan, error)
}

func resumeSync(c *call) error {
	validateOnly, err := c.validateOnly()
	if err != nil {
		return err
	}
	changes, err := c.Links.ResumeSync(c.r.Context(), c.linkName(), validateOnly)
	if err != nil {
		return err
	}
	out := api.ResumedSync{CreatedACLs: []string{}, DeletedACLs: []string{}}
	for _, one := range changes {
		if one.Remove {
			out.DeletedACLs = append(out.DeletedACLs, one.ACL.String())
		} else {
			out.CreatedACLs = append(out.CreatedACLs, one.ACL.String())
		}
	}
	return c.json(http.StatusOK, out)
}

// followSource needs no permission for single topics: ALTER on the cluster can grant each of them.
func followSource(c *call) error {
	var rq api.FollowRequest
	if err := c.body(&rq, bodyRequired); err != nil {
		return err
	}
	validateOnly, err := c.validateOnly()
	if err != nil {
		return err
	}
	if rq.Topics != nil && len(rq.Topics) == 0 {
		return badRequest("The field 'topics' is empty. Name topics, or leave it out.")
	}
	if err := c.meansAll("topics", rq.Topics == nil, rq); err != nil {
		return err
	}
	p, err := c.Links.FollowSource(c.r.Context(), c.linkName(), rq, validateOnly)
	c.audited.topics = p.Topics[:min(len(p.Topics), auditedMax)]
	if err != nil {
		return err
	}
	return c.json(http.StatusOK, p)
}
