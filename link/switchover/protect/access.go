package protect

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/hawserio/hawser/auth"
	"github.com/hawserio/hawser/event"
	"github.com/hawserio/hawser/internal/brief"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/plan"
	"github.com/hawserio/hawser/link/state/standing"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/switchover/outage"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/rest/api"
)

// access is what a failback does to the ACLs and quotas of the source.
type access struct {
	acls      plan.CarriedACLs
	quotas    plan.Quotas
	ownQuotas []plan.QuotaEntity
	// noACLs and noQuotas say why the changes of this cluster do not return.
	noACLs, noQuotas string
}

// compareAccess compares both clusters with the record of the outage. login has the credentials of a command, if any.
func (r *Runner) compareAccess(ctx context.Context, a admin, rebuilt bool, login map[string]string) (found access, _ error) {
	img, set := r.image(), r.Remote.Settings()
	link, then := img.Links[r.ID], outage.AccessAtStop(img, r.ID)
	if link == nil {
		return found, errDeleted
	}
	acls := plan.ACLStates{Here: map[plan.ACL]bool{}, There: map[plan.ACL]bool{}, Match: set.ACLs.Match, Rebuilt: rebuilt,
		Spared: []string{settings.Principal(link, nil), settings.Principal(link, credentials(link, login))}}
	quotas := plan.QuotaStates{Here: plan.Quotas{}, Copied: map[plan.QuotaEntity]bool{}, Factor: set.Quotas.Factor, Rebuilt: rebuilt, Then: plan.Quotas{}}
	for _, one := range img.ACLs {
		acls.Here[stored.PlanACL(one)] = !one.Link.IsZero()
	}
	for entity, q := range img.Quotas {
		quotas.Here[plan.QuotaEntity(entity)], quotas.Copied[plan.QuotaEntity(entity)] = q.Values, !q.Link.IsZero()
		if then == nil && !q.Link.IsZero() { // each of the others may be new
			quotas.Then[plan.QuotaEntity(entity)] = q.Values
		}
	}
	if then != nil {
		acls.Then = map[plan.ACL]bool{}
		for _, one := range then.ACLs {
			acls.Then[stored.PlanACL(&one)] = !one.Link.IsZero()
		}
		for _, q := range then.Quotas {
			quotas.Then[plan.QuotaEntity(q.Entity)] = q.Values
		}
	}
	there, err := a.ACLs(ctx)
	switch code := kafka.CodeOf(err); {
	case code == kafka.SecurityDisabled:
		found.noACLs = "the source has no authorizer"
	case !set.ACLs.Enabled || set.Prefix != "":
		found.noACLs = "the link has a prefix, or does not sync ACLs"
	case err != nil:
		return found, err
	}
	locks := stored.Locks(img, r.ID)
	for _, one := range there {
		acls.There[one] = !locks[one]
	}
	if found.noACLs != "" {
		acls.Match, acls.Rebuilt = func(plan.ACL) bool { return true }, false
	}
	found.acls = plan.CarryACLs(acls)
	if !set.Quotas.Enabled {
		found.noQuotas, quotas.There, quotas.Rebuilt = "the link does not sync quotas", quotas.Then, false
	} else if quotas.There, err = a.Quotas(ctx); err != nil {
		return found, err
	}
	found.quotas, found.ownQuotas = plan.CarryQuotas(quotas)
	return found, nil
}

func aclTexts(changes []plan.ACLChange, remove bool) (texts []string) {
	for _, c := range changes {
		if c.Remove == remove {
			texts = append(texts, c.ACL.String())
		}
	}
	return texts
}

func principals(changes []plan.ACLChange, remove bool) (list []string) {
	for _, c := range changes {
		if c.Remove == remove {
			list = append(list, c.ACL.Principal)
		}
	}
	return union(list, nil)
}

func entityTexts(quotas plan.Quotas) (texts []string) {
	for _, entity := range quotas.Entities() {
		texts = append(texts, entity.String())
	}
	return texts
}

// aclsShown is how many ACLs one warning names. Each is long.
const aclsShown = 3

func listACLs(list []plan.ACL) string {
	texts := make([]string, len(list))
	for i, a := range list {
		texts[i] = a.String()
	}
	slices.Sort(texts)
	return brief.List(texts, aclsShown)
}

func (f *failback) planAccess(ctx context.Context, a admin) error {
	found, err := f.compareAccess(ctx, a, f.s.Rebuilt, f.cmd.Admin)
	if kafka.CodeOf(err) == kafka.ClusterAuthorizationFailed {
		f.block(api.NeedsCredentials, nil, "The credentials may not read the ACLs and quotas of the source. Allow DESCRIBE and DESCRIBE_CONFIGS on the "+
			"cluster, or name others with --admin-config.")
		return f.planUsers(ctx, nil)
	}
	if err != nil {
		return err
	}
	denied, _ := a.Denied(ctx) // the topics have met the same error
	switch changes := found.acls.Changes; {
	case len(changes) == 0:
	case found.noACLs != "":
		f.warn("%s created or deleted here, but %s: %s.", standing.Counted(len(changes), "ACL was", "ACLs were"), found.noACLs,
			brief.List(slices.Concat(aclTexts(changes, false), aclTexts(changes, true)), aclsShown))
	case slices.Contains(denied, string(source.Alter)):
		f.block(api.NeedsCredentials, nil, "The credentials may not change the ACLs of the source. Name others with --admin-config.")
	default:
		for i, verb := range []string{"Grant", "Revoke"} {
			if texts := aclTexts(changes, i == 1); len(texts) > 0 {
				f.line(verb, "%s of %s", standing.Count(len(texts), "ACL"), standing.List(principals(changes, i == 1)))
				for _, text := range texts {
					f.ACLs = append(f.ACLs, api.PlanLine{Verb: verb, Text: text})
				}
			}
		}
	}
	if len(found.acls.Lost) > 0 && found.noACLs == "" {
		f.warn("%s deleted only on the source, and will be deleted here too: %s.", standing.Counted(len(found.acls.Lost), "ACL was", "ACLs were"),
			listACLs(found.acls.Lost))
	}
	if len(found.acls.Kept) > 0 && found.noACLs == "" {
		f.warn("These ACLs were deleted here, but stay on the source, because hawser uses them there: %s.", listACLs(found.acls.Kept))
	}
	if outage.AccessAtStop(f.image(), f.ID) == nil && len(f.image().ACLs)+len(f.image().Scrams) > 0 {
		f.warn("The failover has not recorded the ACLs and users. If you have deleted ACLs or changed users here since, do the same on the source.")
	}
	switch quotas := entityTexts(found.quotas); {
	case len(quotas) == 0:
	case found.noQuotas != "":
		f.warn("Client quotas were changed here, but %s: %s.", found.noQuotas, standing.List(quotas))
	case slices.Contains(denied, string(source.AlterConfigs)):
		f.block(api.NeedsCredentials, nil, "The credentials may not change the client quotas of the source. Name others with --admin-config.")
	default:
		f.line("Set", "%s: %s", standing.Count(len(quotas), "client quota"), standing.List(quotas))
	}
	return f.planUsers(ctx, a)
}

const noPasswords = "Hawser cannot copy passwords"

// usersShown is high, because the operator needs each name.
const usersShown = 50

// planUsers names the users whose passwords the operator must set on the source. Kafka needs the password itself, which hawser does not have.
// a is nil if it may not describe the cluster.
func (f *failback) planUsers(ctx context.Context, a admin) error {
	img := f.image()
	changed := outage.ChangedUsers(img, f.ID)
	there, err := map[string][]string(nil), errors.New("the credentials need DESCRIBE on the cluster")
	if a != nil && (f.s.Rebuilt || len(changed) > 0) {
		there, err = a.ScramUsers(ctx)
	}
	if f.s.Rebuilt {
		if err != nil && len(img.Scrams) > 0 {
			f.warn("The users of the source cannot be read, so check that your applications can log in there: %s", sentence(err.Error()))
		}
		synced := map[string]bool{}
		for _, one := range img.ACLs {
			synced[one.Principal] = synced[one.Principal] || one.Link == f.ID
		}
		for key, s := range img.Scrams {
			if err == nil && (s.Origin != "" || synced["User:"+key.User]) && there[key.User] == nil {
				changed = append(changed, key.User)
			}
		}
	}
	changed = union(changed, nil)
	text := fmt.Sprintf(noPasswords+", and the source lacks the changes of %s: %s. Create, change or delete them there.",
		standing.Count(len(changed), "user"), brief.List(changed, usersShown))
	switch {
	case len(changed) == 0:
	case f.rq.PasswordsSet || f.options.Finish:
		f.line("Trust", "that you have changed %s on the source: %s", standing.Count(len(changed), "user"), standing.List(changed))
		here := map[string]bool{}
		for key := range img.Scrams {
			here[key.User] = true
		}
		if lacking := slices.DeleteFunc(changed, func(user string) bool { return !here[user] || there[user] != nil }); err == nil && len(lacking) > 0 {
			f.warn("The source still has no SCRAM credentials for %s. Unless they log in there in another way, they are locked out.", standing.List(lacking))
		}
	case f.rq.Prepare:
		f.warn("%s The switch then needs --passwords-set.", text)
	default:
		f.block(api.NeedsPasswords, changed, "%s Then add --passwords-set.", text)
	}
	return nil
}

// carryAccess gives the source the ACLs and quotas that have changed here. It reports whether all of its brokers have the ACLs.
func (r *Runner) carryAccess(ctx context.Context, a admin, rebuilt bool) (found access, settled bool, err error) {
	if found, err = r.compareAccess(ctx, a, rebuilt, nil); err != nil {
		return found, false, fmt.Errorf("compare the ACLs and quotas: %w", err)
	}
	if found.noQuotas == "" && len(found.quotas) > 0 {
		if err := a.AlterQuotas(ctx, found.quotas); err != nil {
			return found, false, err
		}
		r.auditQuotas(found.quotas)
	}
	if found.noACLs != "" {
		return found, true, nil
	}
	want := map[plan.ACL]bool{}
	for _, one := range found.acls.Own {
		want[one] = true
	}
	for changes := found.acls.Changes; len(changes) > 0; {
		list, remove := plan.NextACLs(changes), changes[0].Remove
		changes = changes[len(list):]
		apply, verb := a.CreateACLs, "failback-create-acls"
		if remove {
			apply, verb = a.DeleteACLs, "failback-delete-acls"
		}
		if err := apply(ctx, list); err != nil {
			return found, false, err
		}
		r.Broker.AuditACLs(verb, r.Name, list)
		for _, one := range list {
			want[one] = !remove
		}
	}
	settled, err = a.Settled(ctx, nil, want)
	return found, settled, err
}

func (r *Runner) auditQuotas(quotas plan.Quotas) {
	for _, entity := range quotas.Entities() {
		if r.Broker.Audit != nil {
			r.Broker.Audit(event.AuditEntry{Verb: "failback-client-quotas", Link: r.Name, Users: []string{entity.String()},
				Configs: slices.Sorted(maps.Keys(quotas[entity]))})
		}
	}
}

// follow hands the ACLs and quotas that were set during the outage to the link. A later change on the source then reaches them. So
// does the next import reach the passwords.
func (r *Runner) follow(ctx context.Context, found access) error {
	if found.noACLs != "" {
		found.acls.Own = nil
	}
	if found.noQuotas != "" {
		found.ownQuotas = nil
	}
	for more := true; more; {
		err := r.Broker.Metadata.Update(ctx, func(img *meta.Image) (changes []meta.Change, _ error) {
			for _, a := range found.acls.Own {
				if next := stored.MetaACL(a, r.ID); img.ACLs[next.Key()] != nil && img.ACLs[next.Key()].Link.IsZero() {
					changes = append(changes, meta.PutACL(next))
				}
			}
			for _, entity := range found.ownQuotas {
				if q := img.Quotas[meta.QuotaEntity(entity)]; q != nil && q.Link.IsZero() {
					changes = append(changes, meta.PutQuota(&meta.Quota{Entity: q.Entity, Values: q.Values, Link: r.ID}))
				}
			}
			changed := outage.ChangedUsers(img, r.ID)
			for key, s := range img.Scrams {
				if next := *s; s.Origin == "" && slices.Contains(changed, key.User) {
					next.Origin = auth.OriginReturned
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
