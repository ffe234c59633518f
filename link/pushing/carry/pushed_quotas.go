package carry

import (
	"context"
	"maps"
	"reflect"

	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/access"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/moveplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// SyncQuotas gives the target of a move the client quotas that its migration has copied from the source. last is the last
// decision about its ACLs, or nil.
func (c Access) SyncQuotas(ctx context.Context, target source.Target, principal string, last *access.Copies) ([]aclplan.AccessNote, error) {
	img, set := c.Broker.Metadata.Image(), c.Settings().Push
	link := img.Links[c.ID]
	if !set.Quotas.Enabled || link == nil {
		return nil, nil
	}
	here, given := stored.SyncedQuotas(img, set.Move), GivenQuotas(link)
	pair := pairOf(img, c.ID, set)
	if len(here)+len(given) == 0 && pair == nil {
		return nil, nil
	}
	there, err := target.Quotas(ctx)
	if err != nil {
		return nil, err
	}
	var kept []aclplan.AccessNote
	if pair != nil {
		if stored.OwnersOf(img, set.Move).Link != set.Move { // see Inherit
			return nil, nil
		}
		q := pairQuotas(img, set.Move, pair)
		// Hawser reads one Kafka and writes to the other, so each Kafka keeps its own limits for hawser's user, also if the names are equal.
		maps.DeleteFunc(given, func(e aclplan.QuotaEntity, _ []map[string]float64) bool { return e.IsOfAny(pair.OwnUsers) })
		q.Source, q.There, q.Given = here.WithoutUsers(pair.OwnUsers), there.WithoutUsers(pair.OwnUsers), given
		q.IsLiveForOthers = last != nil && last.IsLiveForOthers()
		kept = q.Notes()
		if err := c.storeQuotaOwners(ctx, q.Next()); err != nil {
			return nil, err
		}
		here, given = q.Followed()
	}
	here, notes := access.Quotas{Source: here, There: there, Given: given, HasOwnTopics: last == nil || last.HasOwnTopics(), Principal: principal,
		ClientID: c.Settings().Source.ClientID}.Select()
	return append(notes, kept...), c.changeQuotas(ctx, target, here, there, given)
}

// GivenQuotas returns those that a link has set on its target.
func GivenQuotas(link *meta.Link) moveplan.GivenQuotas {
	given := moveplan.GivenQuotas{}
	for _, q := range link.PushedQuotas {
		given[aclplan.QuotaEntity(q.Entity)] = append(given[aclplan.QuotaEntity(q.Entity)], q.Values)
	}
	return given
}

func (c Access) changeQuotas(ctx context.Context, target source.Target, here, there aclplan.Quotas, given moveplan.GivenQuotas) error {
	changes, before, after := moveplan.MoveQuotas(here, there, given)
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

func (c Access) storeQuotas(ctx context.Context, given moveplan.GivenQuotas) error {
	entities := aclplan.Quotas{}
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
