package rest

import (
	"context"
	"net/http"

	"github.com/hawserio/hawser/link"
	"github.com/hawserio/hawser/link/recovery/rehearsal"
	"github.com/hawserio/hawser/rest/api"
)

// Rehearsals serves the clones of 'hawser rehearse'.
type Rehearsals interface {
	StartRehearsal(ctx context.Context, name string, rq rehearsal.Request) (api.Rehearsal, error)
	RenewRehearsal(ctx context.Context, name, id string) error
	ReadForRehearsal(ctx context.Context, name, id string, read rehearsal.Read) (rehearsal.Records, error)
	// EndRehearsal returns a signed report, unless observed is nil.
	EndRehearsal(ctx context.Context, name, id, principal string, observed *api.RehearsalObserved) (string, error)
}

// ofRehearsal admits only super users, because a clone gets all records, and the credentials of all users.
func ofRehearsal(do func(c *call, id string) error) func(*call) error {
	return func(c *call) error {
		switch {
		case c.Rehearsals == nil:
			return &link.Error{Kind: link.BadRequest, Text: "This server has no rehearsals."}
		case c.closed.Any():
			return errClosed(Resource{Type: "CLUSTER"})
		case !c.isUnlimited():
			return &link.Error{Kind: link.Forbidden, Text: c.principal + " is not in super.users.",
				Hint: "A rehearsal needs that, because its clone gets all records and the credentials of all users."}
		}
		return do(c, c.r.PathValue("rehearsal_id"))
	}
}

func startRehearsal(c *call, _ string) error {
	var rq api.RehearsalRequest
	if err := c.body(&rq, bodyOptional); err != nil {
		return err
	}
	if len(rq.Recovery.AtOffsets) > 0 || rq.Recovery.DiscardTail {
		return badRequest("A rehearsal has no at_offsets and no discard_tail. Remove them.")
	}
	state, err := recoveryOf(&rq.Recovery)
	if err != nil {
		return err
	}
	asked := rehearsal.Request{Pattern: rq.MirrorTopicNamePattern, Listener: rq.ListenerName}
	c.auditRecovery(&rq.Recovery)
	if state != nil {
		asked.State = *state
	}
	begun, err := c.Rehearsals.StartRehearsal(c.r.Context(), c.linkName(), asked)
	if err != nil {
		return err
	}
	return c.json(http.StatusCreated, begun)
}

func renewRehearsal(c *call, id string) error {
	if err := c.Rehearsals.RenewRehearsal(c.r.Context(), c.linkName(), id); err != nil {
		return err
	}
	return c.noContent()
}

func readForRehearsal(c *call, id string) error {
	var read rehearsal.Read
	if err := c.body(&read, bodyRequired); err != nil {
		return err
	}
	records, err := c.Rehearsals.ReadForRehearsal(c.r.Context(), c.linkName(), id, read)
	if err != nil {
		return err
	}
	return c.json(http.StatusOK, records)
}

func endRehearsal(c *call, id string) error {
	var observed api.RehearsalObserved
	if err := c.body(&observed, bodyRequired); err != nil {
		return err
	}
	signed, err := c.Rehearsals.EndRehearsal(c.r.Context(), c.linkName(), id, c.principal, &observed)
	if err != nil {
		return err
	}
	return c.json(http.StatusOK, api.SignedRehearsal{SignedReport: signed})
}

func cancelRehearsal(c *call, id string) error {
	if _, err := c.Rehearsals.EndRehearsal(c.r.Context(), c.linkName(), id, c.principal, nil); err != nil {
		return err
	}
	return c.noContent()
}
