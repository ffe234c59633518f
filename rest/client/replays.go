package client

import (
	"context"
	"net/http"

	"github.com/hawserio/hawser/rest/api"
)

// Replay writes records that only the old side of a failover has to the live topics. Repeat it while a result has More.
func (c *Client) Replay(ctx context.Context, body api.ReplayRequest, mode Mode) ([]api.Replay, error) {
	var out api.List[api.Replay]
	err := c.do(ctx, request{method: http.MethodPost, path: []string{"replays"}, query: mode.query(), body: body}, &out)
	return out.Data, err
}

// Repair gives the live side of a link what it lacks. Repeat it while the result has More.
func (c *Client) Repair(ctx context.Context, link string, rq api.RepairRequest, mode Mode) (out api.Repair, _ error) {
	err := c.do(ctx, request{method: http.MethodPost, path: linkPath(link, "repairs"), query: mode.query(), body: rq}, &out)
	return out, err
}
