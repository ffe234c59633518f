package carry

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"maps"
	"reflect"
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/access"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// A pair remembers whose each ACL and each quota is, so that either Kafka can follow the other (rule B9). Package access decides that. This file
// reads and stores it, and hands this cluster's copies of them from one link to the next.

// pairOf returns nil unless a link leads to the standby of a pair.
func pairOf(img *meta.Image, target kafka.TopicID, set settings.Push) *access.Pair {
	link := img.Links[set.Move]
	if !stored.IsPair(link) || img.Links[target] == nil {
		return nil
	}
	p := &access.Pair{Live: link.RemoteClusterID, Standby: img.Links[target].RemoteClusterID, Owners: map[aclplan.ACL]access.Owner{},
		OwnUsers: settings.PairUsers(link, img.Links[target]), Switched: stored.StepOf(img, link.ID) == pushplan.StepHere,
		Removed: map[aclplan.ACL]bool{},
		Select: func(list []aclplan.ACL) []aclplan.ACL {
			return aclplan.ACLFacts{Source: list, Match: set.ACLs.Match, OfTopics: set.ACLs.OfTopics()}.Selected()
		}}
	owners := stored.OwnersOf(img, link.ID)
	p.Groups, p.Left = owners.Groups, stored.LeftOnStandby(link)
	p.Banned, p.LostUsers = stored.SortUsers(owners.Users, p.Standby, stored.MassDeletion(img, link.ID))
	p.BannedOnLive, _ = stored.SortUsers(owners.Users, p.Live, nil)
	for _, one := range owners.ACLs {
		p.Owners[stored.PlanACL(&one.ACL)] = access.Owner{Kind: access.Kind(one.Kind), Kafka: one.Kafka}
	}
	for _, r := range img.RemovedACLs {
		if r.ACL.Link == link.ID {
			p.Removed[stored.PlanACL(&r.ACL)] = true
		}
	}
	return p
}

func pairQuotas(img *meta.Image, link kafka.TopicID, p *access.Pair) access.PairQuotas {
	q := access.PairQuotas{Live: p.Live, Standby: p.Standby, Switched: p.Switched, Owners: map[access.OwnedQuota]map[string]float64{}}
	for _, one := range stored.OwnersOf(img, link).Quotas {
		q.Owners[access.OwnedQuota{Entity: aclplan.QuotaEntity(one.Entity), Owner: access.Owner{Kind: access.Kind(one.Kind), Kafka: one.Kafka}}] = one.Values
	}
	return q
}

// changeOwners reports whether it has stored something.
func (c Access) changeOwners(ctx context.Context, change func(*meta.Owners)) (changed bool, _ error) {
	link := c.Settings().Push.Move
	next := func(img *meta.Image) []meta.Change {
		before := stored.OwnersOf(img, link)
		after := before
		change(&after)
		if target := stored.TargetOf(img, link); target == nil || target.ID != c.ID || reflect.DeepEqual(before, after) {
			return nil
		}
		return stored.PutOwners(img, link, after)
	}
	if next(c.Broker.Metadata.Image()) == nil {
		return false, nil
	}
	if err := c.Broker.Metadata.Update(ctx, func(img *meta.Image) ([]meta.Change, error) { return next(img), nil }); err != nil {
		return false, errcode.Local(fmt.Errorf("store the owners of the ACLs and quotas: %w", err))
	}
	return true, nil
}

// StoreOwners stores the owners of ACLs after a decision, and reports whether they have changed.
func (c Access) StoreOwners(ctx context.Context, copies access.Copies) (changed bool, _ error) {
	owners, _ := copies.Owners()
	var list []meta.OwnedACL
	keys := map[meta.ACL]kafka.TopicID{}
	for a, o := range owners {
		one := meta.OwnedACL{Owned: meta.Owned{Kind: string(o.Kind), Kafka: o.Kafka}, ACL: *stored.MetaACL(a, kafka.TopicID{})}
		list, keys[one.ACL] = append(list, one), one.ACL.Key()
	}
	slices.SortFunc(list, func(a, b meta.OwnedACL) int {
		x, y := keys[a.ACL], keys[b.ACL]
		return bytes.Compare(x[:], y[:])
	})
	return c.changeOwners(ctx, func(o *meta.Owners) { o.ACLs = list })
}

// Recall takes over the barriers, bans and users of an undo that the record lacks. This cluster may be a backup from before hawser added them, and
// would take such an ACL for one of the standby's own, which it never removes.
func (c Access) Recall(ctx context.Context, noted meta.Owners) error {
	_, err := c.changeOwners(ctx, func(o *meta.Owners) {
		hasOwner, hasUser := map[meta.ACL]bool{}, map[string]bool{}
		for _, a := range o.ACLs {
			hasOwner[a.ACL] = true
		}
		for _, u := range o.Users {
			hasUser[u.Name] = true
		}
		o.ACLs, o.Users = slices.Clip(o.ACLs), slices.Clip(o.Users)
		for _, a := range noted.ACLs {
			if access.Kind(a.Kind).IsAddition() && !hasOwner[a.ACL] {
				o.ACLs = append(o.ACLs, a)
			}
		}
		for _, u := range noted.Users {
			if !hasUser[u.Name] {
				o.Users = append(o.Users, u)
			}
		}
	})
	return err
}

// StoreGroups remembers the groups that both Kafkas have had, until neither has them. A switch forgets none, because it deletes their offsets.
func (c Access) StoreGroups(ctx context.Context, f access.Facts) error {
	if f.Pair == nil || stored.StepOf(c.Broker.Metadata.Image(), c.Settings().Push.Move).Open() {
		return nil
	}
	onStandby := distinct(f.Move.Has[access.Group])
	_, err := c.changeOwners(ctx, func(o *meta.Owners) {
		kept := slices.DeleteFunc(slices.Clone(o.Groups), func(group string) bool {
			_, exists := slices.BinarySearch(onStandby, group)
			return !exists
		})
		all := distinct(append(kept, f.Move.Brought[access.Group]...))
		o.Groups = all[:min(len(all), access.OwnersMax)]
	})
	return err
}

func (c Access) storeQuotaOwners(ctx context.Context, owners map[access.OwnedQuota]map[string]float64) error {
	var list []meta.OwnedQuota
	for _, q := range slices.SortedFunc(maps.Keys(owners), func(a, b access.OwnedQuota) int {
		return cmp.Or(cmp.Compare(a.Entity.String(), b.Entity.String()), cmp.Compare(a.Kafka, b.Kafka))
	}) {
		list = append(list, meta.OwnedQuota{Owned: meta.Owned{Kind: string(q.Kind), Kafka: q.Kafka}, Entity: meta.QuotaEntity(q.Entity), Values: owners[q]})
	}
	_, err := c.changeOwners(ctx, func(o *meta.Owners) { o.Quotas = list })
	return err
}

// Inherit is the first step of a new link of a pair, after a reversal or on a new hawser. This cluster has not read the live Kafka yet, and its
// empty list would look as if everything had been revoked. So the link first gets the ACLs and quotas that the live Kafka is known to have had, and
// those of its predecessors go. It reports whether the facts are outdated now.
func (c Access) Inherit(ctx context.Context, target source.Target, f access.Facts) (changed bool, err error) {
	img, set := c.Broker.Metadata.Image(), c.Settings().Push
	owners := stored.OwnersOf(img, set.Move)
	if f.Pair == nil || owners.Link == set.Move && len(owners.Former) == 0 {
		return false, nil
	}
	heir := heir{link: set.Move, former: owners.Former}
	if set.ACLs.Enabled {
		heir.acls = f.LastKnown()
	}
	if q := pairQuotas(img, set.Move, f.Pair); set.Quotas.Enabled && len(q.Owners) > 0 {
		q.There, err = target.Quotas(ctx)
		if kafka.CodeOf(err) == kafka.ClusterAuthorizationFailed { // quota sync reports that, and ACLs must not wait for it
			err = nil
		}
		heir.quotas = q.LastKnown()
	}
	for more := true; more && err == nil; {
		err = c.Broker.Metadata.Update(ctx, func(img *meta.Image) ([]meta.Change, error) {
			changes := heir.changes(img)
			more = len(changes) > stored.BatchMax
			return changes[:min(len(changes), stored.BatchMax)], nil
		})
	}
	if err == nil && c.Broker.MayListAccess(ctx, set.Move) {
		err = c.Broker.Metadata.Update(ctx, heir.listShared)
	}
	if err != nil {
		return false, fmt.Errorf("take over the ACLs and quotas of the pair: %w", err)
	}
	return c.changeOwners(ctx, func(o *meta.Owners) { o.Link, o.Former = set.Move, nil })
}

// heir is a new link, with the ACLs and quotas that it begins with.
type heir struct {
	link   kafka.TopicID
	former []kafka.TopicID
	acls   []aclplan.ACL
	quotas aclplan.Quotas
}

// changes returns what is left to do, in an order in which no ALLOW is in effect here without its DENY.
func (h heir) changes(img *meta.Image) []meta.Change {
	var first, denies, allows, last []meta.Change
	kept := aclplan.ACLSet(h.acls, true)
	for _, a := range h.acls {
		next := stored.MetaACL(a, h.link)
		switch now := img.ACLs[next.Key()]; {
		case now != nil && !slices.Contains(h.former, now.Link):
		case a.Denies():
			denies = append(denies, meta.PutACL(next))
		default:
			allows = append(allows, meta.PutACL(next))
		}
	}
	for _, now := range img.ACLs {
		switch a := stored.PlanACL(now); {
		case kept[a], !slices.Contains(h.former, now.Link):
		case a.Denies():
			last = append(last, meta.DeleteACL(now))
		default:
			first = append(first, meta.DeleteACL(now))
		}
	}
	for e, limits := range h.quotas {
		if now := img.Quotas[meta.QuotaEntity(e)]; now == nil || slices.Contains(h.former, now.Link) {
			last = append(last, meta.PutQuota(&meta.Quota{Entity: meta.QuotaEntity(e), Values: limits, Link: h.link}))
		}
	}
	for e, now := range img.Quotas {
		if h.quotas[aclplan.QuotaEntity(e)] == nil && slices.Contains(h.former, now.Link) {
			last = append(last, meta.PutQuota(&meta.Quota{Entity: e, Link: now.Link}))
		}
	}
	return slices.Concat(first, denies, allows, last)
}

// listShared lists the entries whose copies belong to another link.
func (h heir) listShared(img *meta.Image) ([]meta.Change, error) {
	if img.Links[h.link] == nil {
		return nil, nil
	}
	var acls []aclplan.ACLChange
	for _, a := range h.acls {
		if now := img.ACLs[stored.MetaACL(a, h.link).Key()]; now != nil && stored.MayShare(img, h.link, now.Link) {
			acls = append(acls, aclplan.ACLChange{ACL: a})
		}
	}
	quotas := stored.AlsoQuotas(img, h.link)
	for e, limits := range h.quotas {
		if now := img.Quotas[meta.QuotaEntity(e)]; quotas[e] == nil && now != nil && stored.MayShare(img, h.link, now.Link) {
			quotas[e] = limits
		}
	}
	return []meta.Change{stored.ListAlso(img.Links[h.link], acls, quotas)}, nil
}
