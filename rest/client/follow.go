package client

import (
	"context"
	"net/http"

	"github.com/hawserio/hawser/rest/api"
)

// FollowSource deletes what a link keeps although its source has lost or deleted it.
func (c *Client) FollowSource(ctx context.Context, link string, rq api.FollowRequest, mode Mode) (out api.FollowPlan, _ error) {
	err := c.do(ctx, request{method: http.MethodPost, path: linkPath(link, "source:follow"), query: mode.query(), body: rq}, &out)
	return out, err
}
