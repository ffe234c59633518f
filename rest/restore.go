package rest

import (
	"context"
	"net/http"
	"time"

	"github.com/hawserio/hawser/rest/api"
)

// Restore is the state of a cluster after a restore.
type Restore interface {
	Status() api.RestoreStatus
	// Summary is for the health check, which needs no login. So it has no names.
	Summary() string
	Confirm(context.Context, api.ConfirmRestoreRequest) (api.ConfirmedRestore, error)
	Keep(ctx context.Context, d time.Duration, validateOnly bool) (api.RestoreStatus, error)
}

// keepRestoredMax limits for how long one command keeps restored records.
const keepRestoredMax = 3650 * 24 * time.Hour

func ofRestore(do func(*call) (any, error)) func(*call) error {
	return func(c *call) error {
		if c.Restore == nil {
			return notFound("This broker cannot be restored.")
		}
		result, err := do(c)
		if err != nil {
			return err
		}
		return c.json(http.StatusOK, result)
	}
}

func getRestore(c *call) (any, error) { return c.Restore.Status(), nil }

func confirmRestore(c *call) (_ any, err error) {
	var rq api.ConfirmRestoreRequest
	if err := c.body(&rq, bodyOptional); err != nil {
		return nil, err
	}
	if rq.ValidateOnly, err = c.validateOnly(); err != nil {
		return nil, err
	}
	if query := c.r.URL.Query(); query.Has("link_name") || query.Has("discard") { // to ignore them would confirm everything
		return nil, badRequest("Put link_name and discard into the body of the request.")
	}
	if err := c.meansAll("link_name", rq.LinkName == "", rq); err != nil {
		return nil, err
	}
	c.audited.link, c.audited.forced = rq.LinkName, rq.Discard
	return c.Restore.Confirm(c.r.Context(), rq)
}

func keepRestored(c *call) (_ any, err error) {
	var rq api.KeepRestoredRequest
	if err := c.body(&rq, bodyOptional); err != nil {
		return nil, err
	}
	if rq.ValidateOnly, err = c.validateOnly(); err != nil {
		return nil, err
	}
	if rq.KeepMs == nil || *rq.KeepMs < 0 || *rq.KeepMs > keepRestoredMax.Milliseconds() {
		return nil, badRequest("Set keep_ms to a time from 0 to 3,650 days.")
	}
	return c.Restore.Keep(c.r.Context(), time.Duration(*rq.KeepMs)*time.Millisecond, rq.ValidateOnly)
}
