package connection

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/meta"
)

const (
	// An address that the source has not advertised for addressesLast may belong to another cluster, so it gets no credentials.
	addressesLast = 7 * 24 * time.Hour
	// addressesRenewed is how often unchanged addresses are stored.
	addressesRenewed = 24 * time.Hour
	// routesMax has room for the link's login, the admin login, and those of commands.
	routesMax = 8
)

// AddressBook implements source.AddressBook with the record of a protecting link.
type AddressBook struct {
	Broker *local.Broker
	Link   kafka.TopicID

	mu    sync.Mutex
	heard map[string][]string // by route, since the last store
}

// Addresses implements source.AddressBook.
func (b *AddressBook) Addresses(route string) []string {
	if link := b.Broker.Metadata.Image().Links[b.Link]; link != nil {
		for _, known := range link.Brokers {
			if known.Route == route && b.age(known) < addressesLast {
				return known.Addresses
			}
		}
	}
	return nil
}

func (b *AddressBook) age(known meta.KnownBrokers) time.Duration {
	return b.Broker.Now().Sub(time.UnixMilli(known.AtMs))
}

// Note implements source.AddressBook.
func (b *AddressBook) Note(route string, addresses []string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.heard == nil {
		b.heard = map[string][]string{}
	}
	b.heard[route] = addresses
}

// store writes what has changed. After an error, the next metadata of the source notes it again.
func (b *AddressBook) store(ctx context.Context) error {
	b.mu.Lock()
	heard := b.heard
	b.heard = nil
	b.mu.Unlock()
	if b.changes(b.Broker.Metadata.Image(), heard) == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, checkLeast)
	defer cancel()
	if b.Broker.Require != nil {
		if err := b.Broker.Require(ctx, meta.RemembersBrokers); err != nil {
			return err
		}
	}
	return b.Broker.Metadata.Update(ctx, func(img *meta.Image) ([]meta.Change, error) { return b.changes(img, heard), nil })
}

func (b *AddressBook) changes(img *meta.Image, heard map[string][]string) []meta.Change {
	link := img.Links[b.Link]
	if link == nil || !settings.Protecting(link) {
		return nil
	}
	kept := slices.DeleteFunc(slices.Clone(link.Brokers), func(known meta.KnownBrokers) bool {
		now, is := heard[known.Route]
		return b.age(known) >= addressesLast || is && (b.age(known) >= addressesRenewed || !slices.Equal(now, known.Addresses))
	})
	changed := len(kept) < len(link.Brokers)
	for _, route := range slices.Sorted(maps.Keys(heard)) {
		if len(heard[route]) > 0 && !slices.ContainsFunc(kept, func(known meta.KnownBrokers) bool { return known.Route == route }) {
			kept = append(kept, meta.KnownBrokers{Route: route, Addresses: heard[route], AtMs: b.Broker.Now().UnixMilli()})
			changed = true
		}
	}
	if !changed {
		return nil
	}
	next := *link
	next.Brokers = kept[max(0, len(kept)-routesMax):]
	return []meta.Change{meta.PutLink(&next)}
}
