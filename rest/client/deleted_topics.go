package client

import (
	"context"
	"net/http"

	"github.com/hawserio/hawser/rest/api"
)

// DeletedTopics lists the topics that can be undeleted, the last deleted one first.
func (c *Client) DeletedTopics(ctx context.Context) ([]api.DeletedTopic, error) {
	var list api.DeletedTopicList
	err := c.do(ctx, request{method: http.MethodGet, path: []string{"deleted-topics"}}, &list)
	return list.Data, err
}

// UndeleteTopic brings a deleted topic back.
func (c *Client) UndeleteTopic(ctx context.Context, name string, rq api.UndeleteRequest) (was api.DeletedTopic, err error) {
	err = c.do(ctx, request{method: http.MethodPost, path: []string{"deleted-topics", name, "undelete"}, body: rq}, &was)
	return was, err
}
