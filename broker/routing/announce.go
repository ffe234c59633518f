package routing

import (
	"context"
	"time"

	"github.com/hawserio/hawser/cluster/peers"
	"github.com/hawserio/hawser/meta"
)

const callAwaitMetadata = "metadata.await"

// knownTime is how long a command waits until the other brokers know what it has changed.
const knownTime = 500 * time.Millisecond

// Announced is the metadata for commands of users. A command returns when all brokers know the change, so that a user can log in to any of them
// as soon as it was created. A broker that does not answer learns it later.
type Announced struct {
	*meta.Meta
	r *Router
}

// Announced returns the metadata for commands of users.
func (r *Router) Announced() Announced { return Announced{r.Metadata, r} }

// AddTo lets other brokers wait for this one in Announce.
func (r *Router) AddTo(methods peers.Methods) { methods[callAwaitMetadata] = peers.On(r.AwaitMetadata) }

// Update changes the metadata; see meta.Meta.
func (a Announced) Update(ctx context.Context, decide func(*meta.Image) ([]meta.Change, error)) error {
	before := a.Image().Revision
	err := a.Meta.Update(ctx, decide)
	if err == nil && a.Image().Revision != before {
		a.r.Announce(ctx)
	}
	return err
}

// Announce returns when all other brokers have the metadata that this one has.
func (r *Router) Announce(ctx context.Context) {
	others := r.Others()
	if len(others) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, knownTime)
	defer cancel()
	asked, revision := map[int32]int64{}, r.Metadata.Image().Changed
	for _, node := range others {
		asked[node] = revision
	}
	_, failed := OnEach(ctx, r, asked, callAwaitMetadata, r.AwaitMetadata)
	for node, err := range failed {
		r.Logger.Debug("a broker may learn a change later", "broker", node, "error", err)
	}
}

// AwaitMetadata waits until this broker has the metadata of a revision.
func (r *Router) AwaitMetadata(ctx context.Context, revision int64) (struct{}, error) {
	known, cancel := context.WithCancel(ctx)
	defer cancel()
	r.Metadata.Watch(known, func(_, img *meta.Image) {
		if img.Revision >= revision {
			cancel()
		}
	})
	return struct{}{}, ctx.Err()
}
