package client

import (
	"context"
	"net/http"
	"net/url"
	"strconv"

	"github.com/hawserio/hawser/rest/api"
)

// NewLink describes a link to create.
type NewLink struct {
	Name         string
	Body         api.CreateLinkRequest
	SkipValidate bool // skip the connection test
	ValidateOnly bool
}

// Links lists the links.
func (c *Client) Links(ctx context.Context) ([]api.Link, error) {
	var out api.List[api.Link]
	err := c.do(ctx, request{method: http.MethodGet, path: []string{"links"}}, &out)
	return out.Data, err
}

// CreateLink creates a link. With ValidateOnly, the result is empty.
func (c *Client) CreateLink(ctx context.Context, link NewLink) (api.Link, error) {
	query := url.Values{"link_name": {link.Name}, "validate_link": {strconv.FormatBool(!link.SkipValidate)},
		"validate_only": {strconv.FormatBool(link.ValidateOnly)}}
	if link.Body.Configs == nil {
		link.Body.Configs = []api.ConfigData{}
	}
	var out api.Link
	err := c.do(ctx, request{method: http.MethodPost, path: []string{"links"}, query: query, body: link.Body}, &out)
	return out, err
}

// Link describes a link with its tasks.
func (c *Client) Link(ctx context.Context, name string) (api.Link, error) {
	var out api.Link
	err := c.do(ctx, request{method: http.MethodGet, path: linkPath(name), query: flags(map[string]bool{"include_tasks": true})}, &out)
	return out, err
}

// DeleteOptions has the options for deleting a link.
type DeleteOptions struct {
	Force        bool // even with mirror topics that are not STOPPED, which are failed over
	ValidateOnly bool
	// Warn gets each sentence about what the deletion leaves or removes. It can be nil.
	Warn func(string)
}

// DeleteLink deletes a link.
func (c *Client) DeleteLink(ctx context.Context, name string, opts DeleteOptions) error {
	query := flags(map[string]bool{"force": opts.Force, "validate_only": opts.ValidateOnly})
	var out api.Link
	err := c.do(ctx, request{method: http.MethodDelete, path: linkPath(name), query: query}, &out)
	if opts.Warn != nil {
		for _, text := range out.Warnings {
			opts.Warn(text)
		}
	}
	return err
}

// LinkConfigs lists all configs of a link.
func (c *Client) LinkConfigs(ctx context.Context, name string) ([]api.LinkConfig, error) {
	var out api.List[api.LinkConfig]
	err := c.do(ctx, request{method: http.MethodGet, path: linkPath(name, "configs")}, &out)
	return out.Data, err
}

// AlterLinkConfigs changes configs of a link. If one change is not valid, none is made.
func (c *Client) AlterLinkConfigs(ctx context.Context, name string, changes []api.AlterConfig, mode Mode) error {
	_, err := c.alterLink(ctx, name, changes, mode.query())
	return err
}

// TryLinkConfigs is like AlterLinkConfigs, but first tests the connection with the changed configs. If the test fails, nothing is
// changed.
func (c *Client) TryLinkConfigs(ctx context.Context, name string, changes []api.AlterConfig, mode Mode) error {
	_, err := c.UpdateLink(ctx, name, changes, mode)
	return err
}

// UpdateLink is TryLinkConfigs, and also returns the warnings about the change, such as one about a filter that matches nothing.
func (c *Client) UpdateLink(ctx context.Context, name string, changes []api.AlterConfig, mode Mode) (warnings []string, _ error) {
	query := mode.query()
	query.Set("validate_link", "true")
	return c.alterLink(ctx, name, changes, query)
}

func (c *Client) alterLink(ctx context.Context, name string, changes []api.AlterConfig, query url.Values) (warnings []string, _ error) {
	var out api.Link // the response has no body, so this gets only the warnings
	err := c.do(ctx, request{method: http.MethodPut, path: linkPath(name, "configs:alter"), query: query,
		body: api.AlterConfigsRequest{Data: changes}}, &out)
	return out.Warnings, err
}

// Mode says whether a request makes a change or only validates it.
type Mode int

// The modes.
const (
	Do           Mode = iota
	ValidateOnly      // only validate the request
)

func (m Mode) query() url.Values { return flags(map[string]bool{"validate_only": m == ValidateOnly}) }

func linkPath(name string, rest ...string) []string {
	return append([]string{"links", url.PathEscape(name)}, rest...)
}

// SourceTopics lists the topics of a link's source cluster.
func (c *Client) SourceTopics(ctx context.Context, link string) ([]api.LinkSourceTopic, error) {
	var out api.List[api.LinkSourceTopic]
	err := c.do(ctx, request{method: http.MethodGet, path: linkPath(link, "source-topics")}, &out)
	return out.Data, err
}

// AnyLink selects all links in Mirrors.
const AnyLink = "-"

// Mirrors lists the mirror topics of a link, or of AnyLink. The status "" selects all.
func (c *Client) Mirrors(ctx context.Context, link, status string) ([]api.Mirror, error) {
	query := url.Values{}
	if status != "" {
		query.Set("mirror_status", status)
	}
	var out api.List[api.Mirror]
	err := c.do(ctx, request{method: http.MethodGet, path: linkPath(link, "mirrors"), query: query}, &out)
	return out.Data, err
}

// CreateMirror creates a mirror topic.
func (c *Client) CreateMirror(ctx context.Context, link string, body api.CreateMirrorRequest) (api.Mirror, error) {
	return c.createMirror(ctx, link, body, Do)
}

// ValidateMirror makes the same checks as CreateMirror, also on the source cluster, without creating anything.
func (c *Client) ValidateMirror(ctx context.Context, link string, body api.CreateMirrorRequest) error {
	_, err := c.createMirror(ctx, link, body, ValidateOnly)
	return err
}

func (c *Client) createMirror(ctx context.Context, link string, body api.CreateMirrorRequest, mode Mode) (api.Mirror, error) {
	if body.Configs == nil {
		body.Configs = []api.ConfigData{}
	}
	var out api.Mirror
	err := c.do(ctx, request{method: http.MethodPost, path: linkPath(link, "mirrors"), query: mode.query(), body: body}, &out)
	return out, err
}

// Mirror describes a mirror topic with its state-transition errors.
func (c *Client) Mirror(ctx context.Context, link, topic string) (api.Mirror, error) {
	var out api.Mirror
	query := flags(map[string]bool{"include_state_transition_errors": true})
	err := c.do(ctx, request{method: http.MethodGet, path: linkPath(link, "mirrors", url.PathEscape(topic)), query: query}, &out)
	return out, err
}

// MirrorCommand is a command for mirror topics.
type MirrorCommand struct {
	Verb               string // as in the REST path, such as "promote" or "reverse-and-start-mirror"
	AllowTwoWriters    bool   // for "failover": also if the other cluster may accept writes after a reversal
	ReleaseFromRestore bool   // for "failover": release a STOPPED topic that the other cluster restores from
	KeepTorn           bool   // for "failover": keep the transactions of which only a part was mirrored
	Paused             bool   // for "truncate-and-restore": leave the restored mirror topic paused
	// ConfirmTruncated is for "truncate-and-restore": the number of records to remove from topics with api.AlteredMirror.NeedsConfirmation.
	ConfirmTruncated *int64
}

// FailOverWithGap is a failover that leaves this many offsets unused in each partition, whatever failover.offset.gap says.
func (c *Client) FailOverWithGap(ctx context.Context, link string, cmd MirrorCommand, gap int64, topics api.AlterMirrorsRequest,
	mode Mode) ([]api.AlteredMirror, error) {
	query := cmd.query(mode)
	query.Set("offset_gap", strconv.FormatInt(gap, 10))
	return c.alterMirrors(ctx, link, "failover", query, topics)
}

func (cmd MirrorCommand) query(mode Mode) url.Values {
	query := flags(map[string]bool{"validate_only": mode == ValidateOnly, "paused": cmd.Paused,
		"allow_two_writers": cmd.AllowTwoWriters, "release_from_restore": cmd.ReleaseFromRestore, "keep_torn": cmd.KeepTorn})
	if n := cmd.ConfirmTruncated; n != nil {
		query.Set("confirm_truncated", strconv.FormatInt(*n, 10))
	}
	return query
}

// AlterMirrors runs a command on mirror topics of a link. If a topic fails, its error is in the result, and the returned error is nil.
func (c *Client) AlterMirrors(ctx context.Context, link string, cmd MirrorCommand, topics api.AlterMirrorsRequest,
	mode Mode) ([]api.AlteredMirror, error) {
	return c.alterMirrors(ctx, link, cmd.Verb, cmd.query(mode), topics)
}

func (c *Client) alterMirrors(ctx context.Context, link, verb string, query url.Values, topics api.AlterMirrorsRequest) ([]api.AlteredMirror, error) {
	if verb == "truncate-and-restore" {
		query.Set("include_partition_level_truncation_data", "true")
	}
	var out api.List[api.AlteredMirror]
	err := c.do(ctx, request{method: http.MethodPost, path: linkPath(link, "mirrors:"+verb), query: query, body: topics}, &out)
	return out.Data, err
}

// StartVerification starts to compare a mirror topic with its source.
func (c *Client) StartVerification(ctx context.Context, link, topic string) (api.Verification, error) {
	var out api.Verification
	err := c.do(ctx, request{method: http.MethodPost, path: linkPath(link, "mirrors", url.PathEscape(topic), "verification")}, &out)
	return out, err
}

// Verification returns the last verification of a mirror topic. It is running while Finished is nil.
func (c *Client) Verification(ctx context.Context, link, topic string) (api.Verification, error) {
	var out api.Verification
	err := c.do(ctx, request{method: http.MethodGet, path: linkPath(link, "mirrors", url.PathEscape(topic), "verification")}, &out)
	return out, err
}

// CompareLinkConfigs returns the names of the changes that would change a value. It compares secrets too.
func (c *Client) CompareLinkConfigs(ctx context.Context, name string, changes []api.AlterConfig) ([]string, error) {
	var out api.ComparedConfigs
	err := c.do(ctx, request{method: http.MethodPost, path: linkPath(name, "configs:compare"), body: api.AlterConfigsRequest{Data: changes}}, &out)
	return out.Differing, err
}

// TryFailback tries a failback on a scratch topic of the link's source, and removes that again. Readiness shows the result from then on.
func (c *Client) TryFailback(ctx context.Context, link string, body api.FailbackTrialRequest, mode Mode) (api.FailbackTrialResponse, error) {
	var out api.FailbackTrialResponse
	err := c.do(ctx, request{method: http.MethodPost, path: linkPath(link, "readiness:try-failback"), query: mode.query(), body: body}, &out)
	return out, err
}

// Readiness says what applications would miss if the source of a link died now. Without refresh, it is the result of the last check.
func (c *Client) Readiness(ctx context.Context, link string, refresh bool) (api.Readiness, error) {
	var out api.Readiness
	query := url.Values{"refresh": {strconv.FormatBool(refresh)}}
	err := c.do(ctx, request{method: http.MethodGet, path: linkPath(link, "readiness"), query: query}, &out)
	return out, err
}

// PreviewLink connects to the clusters of a new link, and creates nothing. For a link with a target, it returns the plan of the move.
func (c *Client) PreviewLink(ctx context.Context, link NewLink) (api.LinkPreview, error) {
	query := url.Values{"link_name": {link.Name}, "validate_only": {"true"}, "preview": {"true"}}
	if link.Body.Configs == nil {
		link.Body.Configs = []api.ConfigData{}
	}
	var out api.LinkPreview
	err := c.do(ctx, request{method: http.MethodPost, path: []string{"links"}, query: query, body: link.Body}, &out)
	return out, err
}

// PlanMove says what a link would move to its target after some changes of its configs. It changes nothing.
func (c *Client) PlanMove(ctx context.Context, name string, changes []api.AlterConfig) (api.MovePlan, error) {
	var out api.MovePlan
	err := c.do(ctx, request{method: http.MethodPost, path: linkPath(name, "configs:plan-move"), body: api.AlterConfigsRequest{Data: changes}}, &out)
	return out, err
}
