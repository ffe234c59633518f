package carry

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/hawserio/hawser/auth"
	"github.com/hawserio/hawser/event"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/local/outage"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/access"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// ACLTarget is a cluster whose ACLs can be changed.
type ACLTarget interface {
	ACLs(ctx context.Context) ([]aclplan.ACL, error)
	CreateACLs(ctx context.Context, list []aclplan.ACL) error
	DeleteACLs(ctx context.Context, list []aclplan.ACL) error
	Settled(ctx context.Context, configs map[string]map[string]*string, acls map[aclplan.ACL]bool) (bool, error)
}

// Admin is what the failback of a whole link uses of source.Cluster.
type Admin interface {
	ACLTarget
	LacksNetworks(ctx context.Context, list []aclplan.ACL) (bool, error)
	Quotas(ctx context.Context) (aclplan.Quotas, error)
	AlterQuotas(ctx context.Context, limits aclplan.Quotas) error
	ScramUsers(ctx context.Context) (map[string][]string, error)
}

// AccessChanges is what a failback does to the ACLs and quotas of the source.
type AccessChanges struct {
	ACLs   aclplan.CarriedACLs
	Quotas aclplan.Quotas
	// NoACLs and NoQuotas say why the changes of this cluster do not return.
	NoACLs, NoQuotas string
	// Unrecorded says that the failover has not recorded the ACLs and users, so deletions here are unknown.
	Unrecorded bool
	// LostACLs and LostQuotas say that the source seems to lack them by accident.
	LostACLs, LostQuotas bool

	ownQuotas []aclplan.QuotaEntity
	there     []aclplan.ACL // with locks and fences
}

// Compare compares both clusters with the record of the outage. login has the credentials of a command, if any. lacking has topics that the
// failback is about to create on the source, or that the source has replaced.
func (c Access) Compare(ctx context.Context, a Admin, rebuilt bool, login map[string]string, lacking ...string) (found AccessChanges, _ error) {
	img, set := c.Broker.Metadata.Image(), c.Settings()
	link, then := img.Links[c.ID], outage.AccessAtStop(img, c.ID)
	if link == nil {
		return found, errors.New("the link was deleted")
	}
	if len(login) == 0 {
		login = settings.Admin(link)
	}
	rebuilt = rebuilt || c.wasRestored(img)
	earlier := cmp.Or(img.Switchovers[c.ID], &meta.Switchover{})
	found.Unrecorded = then == nil && len(img.ACLs)+len(img.Scrams) > 0
	acls := aclplan.ACLStates{Here: map[aclplan.ACL]bool{}, There: map[aclplan.ACL]bool{}, Match: set.ACLs.Match, Rebuilt: rebuilt || earlier.LostACLs}
	others := c.others(img)
	quotas := aclplan.QuotaStates{Here: aclplan.Quotas{}, Copied: map[aclplan.QuotaEntity]bool{}, Factor: set.Quotas.Factor, Rebuilt: rebuilt, Then: aclplan.Quotas{}}
	for _, one := range img.ACLs {
		if !others.haveACL(one) {
			acls.Here[stored.PlanACL(one)] = !one.Link.IsZero()
		}
	}
	for entity, q := range img.Quotas {
		if others.haveQuota(q) {
			continue
		}
		quotas.Here[aclplan.QuotaEntity(entity)], quotas.Copied[aclplan.QuotaEntity(entity)] = q.Values, !q.Link.IsZero()
		if then == nil && !q.Link.IsZero() { // each of the others may be new
			quotas.Then[aclplan.QuotaEntity(entity)] = q.Values
		}
	}
	if then != nil {
		acls.Then = map[aclplan.ACL]bool{}
		for _, one := range then.ACLs {
			if !others.haveACL(&one) {
				acls.Then[stored.PlanACL(&one)] = !one.Link.IsZero()
			}
		}
		for _, q := range then.Quotas {
			if others.haveQuota(&q) {
				delete(quotas.Here, aclplan.QuotaEntity(q.Entity))
			} else {
				quotas.Then[aclplan.QuotaEntity(q.Entity)] = q.Values
			}
		}
	}
	there, err := a.ACLs(ctx)
	switch code := kafka.CodeOf(err); {
	case code == kafka.SecurityDisabled:
		found.NoACLs = "the source has no authorizer"
	case !set.ACLs.Enabled || set.Prefix != "":
		found.NoACLs = "the link has a prefix, or does not sync ACLs"
	case err != nil:
		return found, err
	}
	found.there = there
	locks := stored.Locks(img, c.ID)
	for _, one := range there {
		acls.There[one] = !locks[one] && !one.OfUndo()
	}
	if found.NoACLs != "" {
		acls.Match, acls.Rebuilt = func(aclplan.ACL) bool { return true }, false
	}
	found.ACLs = aclplan.CarryACLs(acls)
	if len(found.ACLs.Lost) > 0 && found.NoACLs == "" {
		lost := erased(found.ACLs.Lost, acls)
		found.LostACLs = len(lost) > 0
		acls.Erased = aclplan.DeniesOn(found.ACLs.Lost, append(c.recreated(img), lacking...))
		maps.Copy(acls.Erased, lost)
	}
	if aclplan.Removes(found.ACLs.Changes) { // it can take round trips, while topics are read-only
		acls.Spared = c.spared(ctx, img, login)
	}
	found.ACLs = aclplan.CarryACLs(acls)
	if err := withoutNetworks(ctx, a, acls, &found.ACLs); err != nil {
		return found, err
	}
	if !set.Quotas.Enabled {
		found.NoQuotas, quotas.There, quotas.Rebuilt = "the link does not sync quotas", quotas.Then, false
	} else if quotas.There, err = a.Quotas(ctx); err != nil {
		return found, err
	}
	found.LostQuotas = len(quotas.There) == 0 && len(quotas.Then) > 1
	quotas.Rebuilt = quotas.Rebuilt || found.LostQuotas || earlier.LostQuotas && set.Quotas.Enabled
	found.Quotas, found.ownQuotas = aclplan.CarryQuotas(quotas)
	return found, nil
}

// withoutNetworks keeps those new ACLs from an older source that need it to match networks (rule G14).
func withoutNetworks(ctx context.Context, a Admin, states aclplan.ACLStates, carried *aclplan.CarriedACLs) error {
	here := slices.Collect(maps.Keys(states.Here))
	lacks, err := a.LacksNetworks(ctx, here)
	if err != nil || !lacks {
		return err
	}
	needsNetworks := access.NeedsNetworks(here)
	var changes []aclplan.ACLChange
	for _, c := range carried.Changes {
		if !c.Remove && needsNetworks(c.ACL) {
			carried.NeedNetworks = append(carried.NeedNetworks, c.ACL)
		} else {
			changes = append(changes, c)
		}
	}
	carried.Changes = access.WithoutWidening(changes, carried.NeedNetworks, here)
	carried.Own = aclplan.WithoutACLs(carried.Own, carried.NeedNetworks)
	return nil
}

// Carry gives the source the ACLs and quotas that have changed here. It reports whether all of its brokers have the ACLs.
func (c Access) Carry(ctx context.Context, a Admin, rebuilt bool) (found AccessChanges, settled bool, err error) {
	if found, err = c.Compare(ctx, a, rebuilt, nil); err != nil {
		return found, false, fmt.Errorf("compare the ACLs and quotas: %w", err)
	}
	if found.NoQuotas == "" && len(found.Quotas) > 0 {
		if err := a.AlterQuotas(ctx, found.Quotas); err != nil {
			return found, false, err
		}
		c.auditQuotas("failback", found.Quotas)
	}
	if found.NoACLs != "" {
		return found, true, nil
	}
	if err := c.applyACLs(ctx, a, "failback", found.ACLs.Changes); err != nil {
		return found, false, err
	}
	want := aclplan.ACLSet(found.ACLs.Own, true)
	for _, one := range found.ACLs.Changes {
		want[one.ACL] = !one.Remove
	}
	settled, err = a.Settled(ctx, nil, want)
	return found, settled, err
}

func (c Access) auditQuotas(procedure string, quotas aclplan.Quotas) {
	for _, entity := range quotas.Entities() {
		if c.Broker.Audit != nil {
			c.Broker.Audit(event.AuditEntry{Verb: procedure + "-client-quotas", Link: c.Name, Users: []string{entity.String()},
				Configs: slices.Sorted(maps.Keys(quotas[entity]))})
		}
	}
}

// Follow hands the ACLs and quotas that were set during the outage to the link. A later change on the source then reaches them. So
// does the next import reach the passwords.
func (c Access) Follow(ctx context.Context, found AccessChanges) error {
	if found.NoACLs != "" {
		found.ACLs.Own = nil
	}
	if found.NoQuotas != "" {
		found.ownQuotas = nil
	}
	for more := true; more; {
		err := c.Broker.Metadata.Update(ctx, func(img *meta.Image) (changes []meta.Change, _ error) {
			for _, a := range found.ACLs.Own {
				if next := stored.MetaACL(a, c.ID); img.ACLs[next.Key()] != nil && img.ACLs[next.Key()].Link.IsZero() {
					changes = append(changes, meta.PutACL(next))
				}
			}
			for _, entity := range found.ownQuotas {
				if q := img.Quotas[meta.QuotaEntity(entity)]; q != nil && q.Link.IsZero() {
					changes = append(changes, meta.PutQuota(&meta.Quota{Entity: q.Entity, Values: q.Values, Link: c.ID}))
				}
			}
			changed := outage.ChangedUsers(img, c.ID)
			// The link follows only users with this time.
			followed := slices.ContainsFunc(slices.Collect(maps.Values(img.Scrams)), func(s *meta.Scram) bool { return s.ImportedMs != 0 })
			for key, s := range img.Scrams {
				if next := *s; s.Origin == "" && slices.Contains(changed, key.User) {
					next.Origin = auth.OriginReturned
					if followed {
						next.ImportedMs = c.Broker.Now().UnixMilli()
					}
					changes = append(changes, meta.PutScram(&next))
				}
			}
			more = len(changes) > stored.BatchMax
			return changes[:min(len(changes), stored.BatchMax)], nil
		})
		if err != nil {
			return fmt.Errorf("store the owner of the ACLs and quotas: %w", err)
		}
	}
	return nil
}

// applyACLs makes changes in their order, so that no ALLOW is in effect without its DENY. procedure begins the verb of their audit entries.
func (c Access) applyACLs(ctx context.Context, target ACLTarget, procedure string, changes []aclplan.ACLChange) error {
	for len(changes) > 0 {
		list := aclplan.NextACLs(changes)
		apply, verb := target.CreateACLs, "-create-acls"
		if changes[0].Remove {
			apply, verb = target.DeleteACLs, "-delete-acls"
		}
		if err := leaders.Change(ctx, c.Broker, func() error { return apply(ctx, list) }); err != nil {
			return err
		}
		c.Broker.AuditACLs(procedure+verb, c.Name, list)
		changes = changes[len(list):]
	}
	return nil
}

// Users names those whose passwords the operator must set on the source. Kafka needs the password itself, which hawser does not have.
type Users struct {
	Changed    []string
	Lacking    []string // those of them that exist here, and have no SCRAM credentials there
	Unreadable error    // why the users of a rebuilt source are unknown
}

// Users compares the users of both clusters. a is nil if it may not describe the source.
func (c Access) Users(ctx context.Context, a Admin, rebuilt bool) (u Users) {
	img := c.Broker.Metadata.Image()
	u.Changed = outage.ChangedUsers(img, c.ID)
	var there map[string][]string
	err := errors.New("the credentials need DESCRIBE on the cluster")
	if a != nil && (rebuilt || len(u.Changed) > 0) {
		there, err = a.ScramUsers(ctx)
	}
	if rebuilt && len(img.Scrams) > 0 {
		u.Unreadable = err
	}
	synced := map[string]bool{}
	for _, one := range img.ACLs {
		synced[one.Principal] = synced[one.Principal] || one.Link == c.ID
	}
	for key, s := range img.Scrams {
		lost := rebuilt && !s.Disabled && (s.Origin != "" || synced["User:"+key.User])
		if err == nil && there[key.User] == nil && (lost || slices.Contains(u.Changed, key.User)) {
			u.Lacking = append(u.Lacking, key.User)
		}
	}
	u.Lacking = distinct(u.Lacking)
	u.Changed = distinct(append(u.Changed, u.Lacking...))
	return u
}
