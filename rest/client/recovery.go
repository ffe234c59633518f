package client

import (
	"context"
	"net/http"
	"strconv"

	"github.com/hawserio/hawser/rest/api"
)

// Recover is a failover that chooses its state. It changes all topics or none. A nil gap leaves failover.offset.gap in effect.
func (c *Client) Recover(ctx context.Context, link string, topics api.AlterMirrorsRequest, state api.Recovery, gap *int64,
	mode Mode) ([]api.AlteredMirror, error) {
	query := mode.query()
	if gap != nil {
		query.Set("offset_gap", strconv.FormatInt(*gap, 10))
	}
	var out api.List[api.AlteredMirror]
	err := c.do(ctx, request{method: http.MethodPost, path: linkPath(link, "mirrors:recover"), query: query,
		body: api.RecoveryRequest{AlterMirrorsRequest: topics, Recovery: &state}}, &out)
	return out.Data, err
}
