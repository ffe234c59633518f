package clients

import (
	"context"
	"log/slog"
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/state/apps"
	"github.com/hawserio/hawser/meta"
)

// polled is metadata that can only be read.
type polled struct {
	local.Metadata
	image atomic.Pointer[meta.Image]
}

func (p *polled) Image() *meta.Image { return p.image.Load() }

// OfferSources offers the bootstrap addresses that lead to a source, for a broker that serves nothing yet, until ctx ends. It closes an address
// when other brokers fail its link over. It owns the images that read returns.
func OfferSources(ctx context.Context, read func(context.Context) (*meta.Image, error), log *slog.Logger) {
	var running sync.WaitGroup
	defer running.Wait()
	links, wakes := new(polled), map[kafka.TopicID]chan struct{}{}
	for ctx.Err() == nil {
		bounded, cancel := context.WithTimeout(ctx, askMax)
		img, err := read(bounded)
		cancel()
		if err != nil {
			img = new(meta.Image) // the side may have changed
		}
		maps.DeleteFunc(img.Links, func(_ kafka.TopicID, link *meta.Link) bool { return SideOf(link) != apps.SideSource })
		links.image.Store(img)
		for id := range img.Links {
			if wakes[id] == nil {
				wake, b := make(chan struct{}), &Bootstrap{Broker: &local.Broker{Metadata: links, Logger: log, Now: time.Now}, Link: id}
				wakes[id] = wake
				running.Go(func() { b.Run(ctx, wake) })
			}
		}
		for _, wake := range wakes {
			select {
			case wake <- struct{}{}:
			case <-ctx.Done():
			}
		}
		await(ctx, nil, lookEvery)
	}
}
