package connection

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

const (
	// An address that the source has not advertised for addressesLast may belong to another cluster, so it gets no credentials.
	addressesLast = 7 * 24 * time.Hour
	// addressesRenewed is how often unchanged addresses are stored.
	addressesRenewed = 24 * time.Hour
	// retiredAfter is longer than a restart. The brokers of a cluster that shuts down leave it one by one, and any of them may return first.
	retiredAfter = time.Hour
	// routesMax has room for the link's login, the admin login, and those of commands.
	routesMax = 8
)

// AddressBook implements source.AddressBook with the record of a protecting link, or of the link to its standby.
type AddressBook struct {
	Broker *local.Broker
	Link   kafka.TopicID

	mu    sync.Mutex
	heard map[string]source.Advertised // by route, since the last store
}

// Addresses implements source.AddressBook.
func (b *AddressBook) Addresses(route string) []string {
	if known := knownOn(b.keeper(b.Broker.Metadata.Image()), route); b.age(known) < addressesLast {
		return known.Addresses
	}
	return nil
}

// Retired implements source.AddressBook.
func (b *AddressBook) Retired(route, address string) bool {
	return retired(knownOn(b.keeper(b.Broker.Metadata.Image()), route), address)
}

// keeper returns the link, or nil if it remembers no brokers. Either Kafka of a pair can be the live one.
func (b *AddressBook) keeper(img *meta.Image) *meta.Link {
	if link := img.Links[b.Link]; link != nil && (settings.Protecting(link) || stored.IsPair(stored.MoveOver(img, b.Link))) {
		return link
	}
	return nil
}

// retired counts only up to the last response of the cluster, so an outage retires nobody.
func retired(known meta.KnownBrokers, address string) bool {
	leftMs := known.Bootstrap[address]
	return leftMs != 0 && known.AtMs-leftMs >= retiredAfter.Milliseconds()
}

func knownOn(link *meta.Link, route string) meta.KnownBrokers {
	if link != nil {
		for _, known := range link.Brokers {
			if known.Route == route {
				return known
			}
		}
	}
	return meta.KnownBrokers{Route: route}
}

// updated also reports whether the new record is worth a write.
func updated(old meta.KnownBrokers, heard source.Advertised, nowMs int64) (next meta.KnownBrokers, differs bool) {
	next = meta.KnownBrokers{Route: old.Route, Addresses: heard.Some, AtMs: nowMs, Bootstrap: map[string]int64{}}
	for address, leftMs := range old.Bootstrap {
		next.Bootstrap[address] = cmp.Or(leftMs, nowMs)
		differs = differs || retired(next, address) != retired(old, address)
	}
	for _, address := range heard.Bootstrap {
		next.Bootstrap[address] = 0
	}
	same := slices.Equal(next.Addresses, old.Addresses) && maps.Equal(next.Bootstrap, old.Bootstrap)
	return next, differs || !same || nowMs-old.AtMs >= addressesRenewed.Milliseconds()
}

func (b *AddressBook) age(known meta.KnownBrokers) time.Duration {
	return b.Broker.Now().Sub(time.UnixMilli(known.AtMs))
}

// Note implements source.AddressBook.
func (b *AddressBook) Note(route string, brokers source.Advertised) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.heard == nil {
		b.heard = map[string]source.Advertised{}
	}
	b.heard[route] = brokers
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
	return b.Broker.Metadata.Update(ctx, func(img *meta.Image) ([]meta.Change, error) { return b.changes(img, heard), nil })
}

func (b *AddressBook) changes(img *meta.Image, heard map[string]source.Advertised) []meta.Change {
	link := b.keeper(img)
	if link == nil {
		return nil
	}
	kept, changed := slices.Clone(link.Brokers), false
	for _, route := range slices.Sorted(maps.Keys(heard)) {
		if next, differs := updated(knownOn(link, route), heard[route], b.Broker.Now().UnixMilli()); differs {
			kept = append(slices.DeleteFunc(kept, func(known meta.KnownBrokers) bool { return known.Route == route }), next)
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
