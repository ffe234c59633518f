package carry

import (
	"context"
	"maps"
	"reflect"

	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/plan"
	"github.com/hawserio/hawser/meta"
)

// SyncQuotas gives the target of a move the client quotas that its migration has copied from the source.
func (c Access) SyncQuotas(ctx context.Context, target source.Target) error {
	img, set := c.Broker.Metadata.Image(), c.Settings().Push
	link := img.Links[c.ID]
	if !set.Quotas.Enabled || link == nil {
		return nil
	}
	here, given := plan.Quotas{}, plan.GivenQuotas{}
	for entity, q := range img.Quotas {
		if q.Link == set.Move {
			here[plan.QuotaEntity(entity)] = q.Values
		}
	}
	for _, q := range link.PushedQuotas {
		given[plan.QuotaEntity(q.Entity)] = append(given[plan.QuotaEntity(q.Entity)], q.Values)
	}
	if len(here)+len(given) == 0 {
		return nil
	}
	there, err := target.Quotas(ctx)
	if err != nil {
		return err
	}
	changes, before, after := plan.MoveQuotas(here, there, given)
	if len(changes) > 0 {
		if err := c.storeQuotas(ctx, before); err != nil {
			return err
		}
		if err := leaders.Change(ctx, c.Broker, func() error { return target.AlterQuotas(ctx, changes) }); err != nil {
			return err
		}
		c.auditQuotas("push", changes)
		return nil // a broker can still show the old values, so only a later sync may forget them
	}
	return c.storeQuotas(ctx, after)
}

func (c Access) storeQuotas(ctx context.Context, given plan.GivenQuotas) error {
	entities := plan.Quotas{}
	for entity := range given {
		entities[entity] = nil
	}
	var list []meta.PushedQuota
	for _, entity := range entities.Entities() {
		for _, values := range given[entity] {
			one := meta.PushedQuota{Entity: meta.QuotaEntity(entity)}
			if len(values) > 0 {
				one.Values = maps.Clone(values)
			}
			list = append(list, one)
		}
	}
	return c.Broker.Metadata.Update(ctx, func(img *meta.Image) ([]meta.Change, error) {
		link := img.Links[c.ID]
		if link == nil || reflect.DeepEqual(link.PushedQuotas, list) {
			return nil, nil
		}
		next := *link
		next.PushedQuotas = list
		return []meta.Change{meta.PutLink(&next)}, nil
	})
}
