package outage

import (
	"cmp"
	"context"
	"sync"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/state/offsetplan"
	"github.com/hawserio/hawser/meta"
)

const (
	// recordMax is how long the record may delay a failover. The rest is written after the topics have opened.
	recordMax = 5 * time.Second
	// answerMax is how soon after a stop the source must answer to count as having been there.
	answerMax = 15 * time.Second
	// lookEvery is the time between looks for topics that have returned.
	lookEvery = time.Second
	// bytesAtOnce keeps a record, and a transaction, below the limit of etcd.
	bytesAtOnce = 400 << 10
	// storesAtOnce is how many transactions etcd gets to sync together.
	storesAtOnce = 8
)

// Keeper writes and ends the outages of one link, on the broker that coordinates the link.
type Keeper struct {
	Broker *local.Broker
	Link   kafka.TopicID
	// Answers asks the source whether it is there now. The state of the link would say so only after several failed checks.
	Answers func(context.Context) bool
	// Placed reports whether a share group of this cluster is known to have begun on a topic with its state of the source.
	Placed func(group, topic string) bool
	// Forgotten reports whether the source is known to lack a group of this cluster. It sends no request.
	Forgotten func(group string) bool
	// Doubts returns the groups whose positions are not exact. It does not need the source.
	Doubts func(context.Context) (offsetplan.Doubts, error)
	// Resumed is called when the tasks may follow the source again.
	Resumed func()
	Wakes   chan struct{} // room for one

	// turn guards the fields below, and keeps Look from ending an outage whose topics are not stored yet. Its holder waits for the metadata, so it
	// is no mutex, which would stop the clock of a simulation.
	turn      chan struct{}
	makeTurn  sync.Once
	unwritten []*snapshot // oldest first
	prepared  accessCopy
}

func (k *Keeper) lock() {
	k.makeTurn.Do(func() { k.turn = make(chan struct{}, 1) })
	k.turn <- struct{}{}
}

func (k *Keeper) unlock() { <-k.turn }

// Run calls Look until ctx ends.
func (k *Keeper) Run(ctx context.Context) {
	for ctx.Err() == nil {
		if err := k.Look(ctx); err != nil && ctx.Err() == nil {
			k.Broker.Logger.Warn("cannot update the record of an outage yet", "error", err)
		}
		select {
		case <-ctx.Done():
		case <-k.Wakes:
		case <-time.After(lookEvery):
		}
	}
	k.lock()
	defer k.unlock()
	k.unwritten, k.prepared = nil, accessCopy{} // another broker coordinates the link now
}

// Look finishes the record, finds out whether the source was there at the last stop, and ends the outage of topics that have returned.
func (k *Keeper) Look(ctx context.Context) error {
	metadata := k.Broker.Metadata
	followed := FollowsSource(metadata.Image(), k.Link)
	k.lock()
	unwritten := k.write(ctx)
	k.prepare(ctx)
	coming := k.prepared.keys
	k.unlock()
	err := cmp.Or(unwritten, k.CheckSource(ctx))
	for err == nil && len(ending(metadata.Image(), k.Link, coming)) > 0 {
		k.lock()
		if len(k.unwritten) > 0 {
			k.unlock()
			break
		}
		err = metadata.Update(ctx, func(img *meta.Image) ([]meta.Change, error) { return ending(img, k.Link, coming), ctx.Err() })
		k.unlock()
	}
	if !followed && FollowsSource(metadata.Image(), k.Link) {
		k.Resumed()
	}
	return err
}

// CheckSource stores whether the source answers, if that is unknown for the last stop.
func (k *Keeper) CheckSource(ctx context.Context) error {
	read := k.Broker.Metadata.Image().Outages[k.Link]
	if read == nil || read.UncheckedMs == 0 {
		return nil
	}
	asking, cancel := context.WithTimeout(ctx, answerMax)
	defer cancel()
	answers := k.Answers(asking)
	return k.Broker.Metadata.Update(ctx, func(img *meta.Image) ([]meta.Change, error) {
		if now := img.Outages[k.Link]; now == nil || now.UncheckedMs != read.UncheckedMs {
			return nil, nil
		}
		o := *img.Outages[k.Link]
		if !answers {
			o.DownMs = cmp.Or(o.DownMs, o.UncheckedMs)
		}
		o.UncheckedMs = 0
		return []meta.Change{meta.PutOutage(o)}, ctx.Err()
	})
}
