package client

import (
	"context"
	"net/http"
	"net/url"

	"github.com/hawserio/hawser/rest/api"
)

// StartRehearsal plans a failover for a clone. Renew it until EndRehearsal or CancelRehearsal.
func (c *Client) StartRehearsal(ctx context.Context, link string, rq api.RehearsalRequest) (api.Rehearsal, error) {
	var out api.Rehearsal
	err := c.do(ctx, request{method: http.MethodPost, path: linkPath(link, "rehearsals"), body: rq}, &out)
	return out, err
}

func rehearsalPath(link, id string, rest ...string) []string {
	return append(linkPath(link, "rehearsals", url.PathEscape(id)), rest...)
}

// RenewRehearsal begins the lease of a rehearsal again.
func (c *Client) RenewRehearsal(ctx context.Context, link, id string) error {
	return c.do(ctx, request{method: http.MethodPost, path: rehearsalPath(link, id, "renewal")}, nil)
}

// ReadForRehearsal reads records of a mirror topic for a clone. The formats are those of api.Rehearsal.Clone.
func (c *Client) ReadForRehearsal(ctx context.Context, link, id string, read, out any) error {
	return c.do(ctx, request{method: http.MethodPost, path: rehearsalPath(link, id, "reads"), body: read}, out)
}

// EndRehearsal ends a rehearsal, and returns its signed report.
func (c *Client) EndRehearsal(ctx context.Context, link, id string, observed api.RehearsalObserved) (string, error) {
	var out api.SignedRehearsal
	err := c.do(ctx, request{method: http.MethodPost, path: rehearsalPath(link, id, "report"), body: observed}, &out)
	return out.SignedReport, err
}

// CancelRehearsal ends a rehearsal without a report.
func (c *Client) CancelRehearsal(ctx context.Context, link, id string) error {
	return c.do(ctx, request{method: http.MethodDelete, path: rehearsalPath(link, id)}, nil)
}
