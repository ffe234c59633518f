package broker

import (
	"context"
	"time"

	"github.com/hawserio/hawser/meta"
)

// knownTime is how long a command waits until the other brokers know what it has changed.
const knownTime = 500 * time.Millisecond

// announced is the metadata for commands of users. A command returns when all brokers know the change, so that a user can log in to any of them
// as soon as it was created. A broker that does not answer learns it later.
type announced struct {
	*meta.Meta
	b *Broker
}

func (b *Broker) announced() announced { return announced{b.meta, b} }

// Update changes the metadata; see meta.Meta.
func (a announced) Update(ctx context.Context, decide func(*meta.Image) ([]meta.Change, error)) error {
	before := a.Image().Revision
	err := a.Meta.Update(ctx, decide)
	if err == nil && a.Image().Revision != before {
		a.b.announce(ctx)
	}
	return err
}

// announce returns when all other brokers have the metadata that this one has.
func (b *Broker) announce(ctx context.Context) {
	others := b.others()
	if len(others) == 0 || b.peers == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, knownTime)
	defer cancel()
	asked, revision := map[int32]int64{}, b.meta.Image().Changed
	for _, node := range others {
		asked[node] = revision
	}
	_, failed := onEach(ctx, b, asked, callAwaitMetadata, b.awaitMetadata)
	for node, err := range failed {
		b.log.Debug("a broker may learn a change later", "broker", node, "error", err)
	}
}

// awaitMetadata waits until this broker has the metadata of a revision.
func (b *Broker) awaitMetadata(ctx context.Context, revision int64) (struct{}, error) {
	known, cancel := context.WithCancel(ctx)
	defer cancel()
	b.meta.Watch(known, func(_, img *meta.Image) {
		if img.Revision >= revision {
			cancel()
		}
	})
	return struct{}{}, ctx.Err()
}
