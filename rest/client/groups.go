package client

import (
	"context"
	"net/http"
	"net/url"

	"github.com/hawserio/hawser/rest/api"
)

// Groups lists the consumer groups, share groups and streams groups.
func (c *Client) Groups(ctx context.Context) ([]api.Group, error) {
	var out api.List[api.Group]
	err := c.do(ctx, request{method: http.MethodGet, path: []string{"consumer-groups"}, query: url.Values{"all_types": {"true"}}}, &out)
	return out.Data, err
}

// Group describes a consumer group.
func (c *Client) Group(ctx context.Context, id string) (api.Group, error) {
	var out api.Group
	err := c.do(ctx, request{method: http.MethodGet, path: groupPath(id)}, &out)
	return out, err
}

// Consumers lists the members of a group.
func (c *Client) Consumers(ctx context.Context, id string) ([]api.Consumer, error) {
	var out api.List[api.Consumer]
	err := c.do(ctx, request{method: http.MethodGet, path: groupPath(id, "consumers")}, &out)
	return out.Data, err
}

// Lags lists how far a group is behind, by topic and partition.
func (c *Client) Lags(ctx context.Context, id string) ([]api.Lag, error) {
	var out api.List[api.Lag]
	err := c.do(ctx, request{method: http.MethodGet, path: groupPath(id, "lags")}, &out)
	return out.Data, err
}

func groupPath(id string, rest ...string) []string {
	return append([]string{"consumer-groups", url.PathEscape(id)}, rest...)
}

// AllLags sums up the lag of every group.
func (c *Client) AllLags(ctx context.Context) ([]api.LagSummary, error) {
	var out api.List[api.LagSummary]
	err := c.do(ctx, request{method: http.MethodGet, path: []string{"consumer-groups", "-", "lag-summary"}}, &out)
	return out.Data, err
}

// ResetOffsets changes the committed offsets of a group without members, or with ValidateOnly in the body says what they would be.
func (c *Client) ResetOffsets(ctx context.Context, group string, body api.ResetOffsetsRequest) ([]api.ChangedOffset, error) {
	var out api.List[api.ChangedOffset]
	err := c.do(ctx, request{method: http.MethodPost, path: groupPath(group, "offsets:reset"), body: body}, &out)
	return out.Data, err
}

// DeleteOffsets deletes the committed offsets of a group on topics that no member subscribes to.
func (c *Client) DeleteOffsets(ctx context.Context, group string, body api.DeleteOffsetsRequest) ([]api.ChangedOffset, error) {
	var out api.List[api.ChangedOffset]
	err := c.do(ctx, request{method: http.MethodPost, path: groupPath(group, "offsets:delete"), body: body}, &out)
	return out.Data, err
}

// DeleteGroup deletes a group without members, and its offsets.
func (c *Client) DeleteGroup(ctx context.Context, group string) error {
	return c.do(ctx, request{method: http.MethodDelete, path: groupPath(group)}, nil)
}

// GroupConfigs lists all configs of a group. It need not exist yet.
func (c *Client) GroupConfigs(ctx context.Context, group string) ([]api.GroupConfig, error) {
	var out api.List[api.GroupConfig]
	err := c.do(ctx, request{method: http.MethodGet, path: groupPath(group, "configs")}, &out)
	return out.Data, err
}

// AlterGroupConfigs changes configs of a group. If one change is not valid, none is made.
func (c *Client) AlterGroupConfigs(ctx context.Context, group string, changes []api.AlterConfig, mode Mode) error {
	return c.do(ctx, request{method: http.MethodPost, path: groupPath(group, "configs:alter"), query: mode.query(),
		body: api.AlterConfigsRequest{Data: changes}}, nil)
}
