package rehearsal

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/recovery/rewind"
	"github.com/hawserio/hawser/meta"
)

const (
	// Lease is for how long mirror topics keep the records of a clone that has not been heard of. A restart of the cluster fits in.
	Lease = 2 * time.Minute
	// atOnce is how many rehearsals a link can have.
	atOnce = 8
)

// Leases stores the rehearsals of one link. While it has one, its mirror topics neither delete nor compact (rule K4).
type Leases struct {
	Broker *local.Broker
	Link   kafka.TopicID
}

func (ls Leases) find(link *meta.Link, id string) (int, error) {
	if link != nil {
		now := ls.Broker.Now().UnixMilli()
		if i := slices.IndexFunc(link.Rehearsals, func(r meta.Rehearsal) bool { return r.ID == id && r.UntilMs > now }); i >= 0 {
			return i, nil
		}
	}
	return 0, rewind.Refusal(fmt.Sprintf("The rehearsal has ended, or was not renewed for %v. Start a new one.", Lease))
}

func (ls Leases) change(ctx context.Context, do func(link *meta.Link) error) error {
	return ls.Broker.Metadata.Update(ctx, func(img *meta.Image) ([]meta.Change, error) {
		if img.Links[ls.Link] == nil {
			return nil, rewind.Refusal("The link was deleted.")
		}
		link := *img.Links[ls.Link]
		link.Rehearsals = slices.Clone(link.Rehearsals)
		return []meta.Change{meta.PutLink(&link)}, do(&link)
	})
}

// Begin stores a new rehearsal. Its plan must be made afterwards.
func (ls Leases) Begin(ctx context.Context) (id string, _ error) {
	id, now := ls.Broker.NewID().String(), ls.Broker.Now()
	return id, ls.change(ctx, func(link *meta.Link) error {
		if len(link.Rehearsals) >= atOnce {
			return rewind.Refusal(fmt.Sprintf("The link has %d rehearsals already. End one, or wait %v if its process is gone.", atOnce, Lease))
		}
		link.Rehearsals = append(link.Rehearsals, meta.Rehearsal{ID: id, SinceMs: now.UnixMilli(), UntilMs: now.Add(Lease).UnixMilli()})
		return nil
	})
}

// Renew begins the lease again, and stores the summary unless that is nil.
func (ls Leases) Renew(ctx context.Context, id string, summary json.RawMessage) error {
	return ls.change(ctx, func(link *meta.Link) error {
		i, err := ls.find(link, id)
		if err != nil {
			return err
		}
		link.Rehearsals[i].UntilMs = ls.Broker.Now().Add(Lease).UnixMilli()
		if summary != nil {
			link.Rehearsals[i].Summary = summary
		}
		return nil
	})
}

// End removes a rehearsal, and returns it. A successful one counts as the link's last.
func (ls Leases) End(ctx context.Context, id string, successful bool) (ended meta.Rehearsal, _ error) {
	err := ls.change(ctx, func(link *meta.Link) error {
		i, err := ls.find(link, id)
		if err != nil {
			return err
		}
		ended = link.Rehearsals[i]
		link.Rehearsals = slices.Delete(link.Rehearsals, i, i+1)
		if successful {
			link.RehearsedMs = ls.Broker.Now().UnixMilli()
		}
		return nil
	})
	return ended, err
}

// expireEvery is how often Run looks.
const expireEvery = 10 * time.Second

// Run removes rehearsals whose lease has ended, until ctx ends.
func (ls Leases) Run(ctx context.Context) {
	expired := func(r meta.Rehearsal) bool { return r.UntilMs <= ls.Broker.Now().UnixMilli() }
	for range backoff.Ticks(ctx, expireEvery) {
		if link := ls.Broker.Metadata.Image().Links[ls.Link]; link == nil || !slices.ContainsFunc(link.Rehearsals, expired) {
			continue
		}
		err := ls.change(ctx, func(link *meta.Link) error {
			link.Rehearsals = slices.DeleteFunc(link.Rehearsals, expired)
			return nil
		})
		if err != nil && ctx.Err() == nil {
			ls.Broker.Logger.Warn("cannot remove an expired rehearsal yet", "error", err)
		}
	}
}
