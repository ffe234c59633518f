package client

import (
	"context"
	"net/http"

	"github.com/hawserio/hawser/rest/api"
)

// Fence denies writes on the source of topics that were failed over or promoted. It returns before the source has the ACLs.
func (c *Client) Fence(ctx context.Context, link string, body api.FenceRequest, mode Mode) ([]api.Fence, error) {
	return c.fences(ctx, request{method: http.MethodPost, path: linkPath(link, "fences:create"), query: mode.query(), body: body})
}

// Unfence lifts fences. It returns before their ACLs are gone.
func (c *Client) Unfence(ctx context.Context, link string, body api.FenceRequest, mode Mode) ([]api.Fence, error) {
	return c.fences(ctx, request{method: http.MethodPost, path: linkPath(link, "fences:delete"), query: mode.query(), body: body})
}

// Fences lists the fences of a link.
func (c *Client) Fences(ctx context.Context, link string) ([]api.Fence, error) {
	return c.fences(ctx, request{method: http.MethodGet, path: linkPath(link, "fences")})
}

// Footprint lists all that hawser has put on the other cluster of a link for a time.
func (c *Client) Footprint(ctx context.Context, link string) ([]api.FootprintItem, error) {
	var out api.List[api.FootprintItem]
	err := c.do(ctx, request{method: http.MethodGet, path: linkPath(link, "footprint")}, &out)
	return out.Data, err
}

func (c *Client) fences(ctx context.Context, rq request) ([]api.Fence, error) {
	var out api.List[api.Fence]
	err := c.do(ctx, rq, &out)
	return out.Data, err
}
