package outage

import (
	"context"
	"maps"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// Thousands of ACLs are the largest part of the record. A planned failover stores their pages while it waits for its quiet time. They belong
// to no outage yet, so they go by themselves if the failover is given up or the broker crashes.

// accessCopy is the ACLs, quotas and users of an image.
type accessCopy struct {
	of *meta.Image
	// access is nil in a stop that begins no outage. pages has the same, and keys their IDs if there are several.
	access *meta.Access
	pages  []*meta.AccessPage
	keys   []kafka.TopicID
}

// copyAccess returns the prepared copy if nothing has changed since. The caller holds mu.
func (k *Keeper) copyAccess(img *meta.Image) accessCopy {
	// An image shares the records that have not changed with the one before it.
	if p := k.prepared.of; p != nil && maps.Equal(p.ACLs, img.ACLs) && maps.Equal(p.Quotas, img.Quotas) && maps.Equal(p.Scrams, img.Scrams) {
		return k.prepared
	}
	c := accessCopy{of: img, access: accessOf(img)}
	c.pages = pagesOf(k.Link, c.access)
	if len(c.pages) > 1 {
		for range c.pages {
			c.keys = append(c.keys, k.Broker.NewID())
		}
	}
	return c
}

// prepare stores the pages once for each planned failover. The caller holds mu.
func (k *Keeper) prepare(ctx context.Context) {
	img := k.Broker.Metadata.Image()
	switch step := stored.StepOf(img, k.Link); {
	case step != pushplan.StepFencing && step != pushplan.StepPromoting || Of(img, k.Link) != nil:
		k.prepared = accessCopy{}
		return
	case step != pushplan.StepFencing || k.prepared.of != nil || img.Switchovers[k.Link].Terms == nil || img.Switchovers[k.Link].Terms.DrainMs == 0:
		return
	}
	ctx, cancel := context.WithTimeout(ctx, recordMax)
	defer cancel()
	k.prepared = k.copyAccess(img)
	if len(k.prepared.keys) > 0 {
		_ = k.writePages(ctx, k.prepared) // the stop writes what is missing
	}
}

func (k *Keeper) writePages(ctx context.Context, c accessCopy) error {
	written := k.Broker.Metadata.Image().AccessPages
	g := k.transactions()
	for i, key := range c.keys {
		if written[key] != nil {
			continue
		}
		g.Go(func() error {
			return k.Broker.Metadata.Update(ctx, func(*meta.Image) ([]meta.Change, error) {
				return []meta.Change{meta.PutAccessPage(key, c.pages[i])}, nil
			})
		})
	}
	return g.Wait()
}
