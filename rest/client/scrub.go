package client

import (
	"context"
	"net/http"
	"net/url"
	"strconv"

	"github.com/hawserio/hawser/rest/api"
)

// Scrub returns how far the brokers have checked the bucket, and what is damaged.
func (c *Client) Scrub(ctx context.Context) (now api.Scrub, err error) {
	err = c.do(ctx, request{method: http.MethodGet, path: []string{"scrub"}}, &now)
	return now, err
}

// StartScrub makes all brokers check their objects in the bucket. It does not wait for them.
func (c *Client) StartScrub(ctx context.Context) (now api.Scrub, err error) {
	err = c.do(ctx, request{method: http.MethodPost, path: []string{"scrub"}}, &now)
	return now, err
}

// SkipLost gives up the lost records of a partition for good, and returns them.
func (c *Client) SkipLost(ctx context.Context, topic string, partition int32, validateOnly bool) ([]api.LostRecords, error) {
	var skipped api.Skipped
	err := c.do(ctx, request{method: http.MethodPost, path: []string{"topics", topic, "partitions", strconv.Itoa(int(partition)), "skip-lost"},
		query: url.Values{"validate_only": {strconv.FormatBool(validateOnly)}}}, &skipped)
	return skipped.Lost, err
}
