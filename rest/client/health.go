package client

import (
	"context"
	"net/http"
	"strings"

	"github.com/hawserio/hawser/rest/api"
)

// Health returns what fails on a broker that is ready. A broker that is not ready returns an error.
func (c *Client) Health(ctx context.Context) (out api.Health, _ error) {
	err := c.send(ctx, http.MethodGet, strings.TrimSuffix(strings.TrimSuffix(c.root, "/v3"), "/kafka")+"/health/ready", nil, &out)
	return out, err
}
