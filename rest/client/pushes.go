package client

import (
	"context"
	"net/http"

	"github.com/hawserio/hawser/rest/api"
)

// PushCommand is a command for pushes or failbacks. Its value is the end of its REST path.
type PushCommand string

// The commands.
const (
	Failback       PushCommand = "mirrors:failback"
	CancelFailback PushCommand = "mirrors:cancel-failback"
	CreatePush     PushCommand = "pushes:create"
	CompletePush   PushCommand = "pushes:complete"
	DeletePush     PushCommand = "pushes:delete"
)

// AlterPushes runs a command on topics of a link. If a topic fails, its error is in the result, and the returned error is nil.
func (c *Client) AlterPushes(ctx context.Context, link string, cmd PushCommand, body api.PushRequest, mode Mode) ([]api.PushOutcome, error) {
	var out api.List[api.PushOutcome]
	err := c.do(ctx, request{method: http.MethodPost, path: linkPath(link, string(cmd)), query: mode.query(), body: body}, &out)
	return out.Data, err
}

// Pushes lists the pushes and failbacks of a link, or of all links with AnyLink. It includes those that have ended.
func (c *Client) Pushes(ctx context.Context, link string) ([]api.Push, error) {
	var out api.List[api.Push]
	err := c.do(ctx, request{method: http.MethodGet, path: linkPath(link, "pushes")}, &out)
	return out.Data, err
}
