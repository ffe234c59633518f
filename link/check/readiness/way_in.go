package readiness

import (
	"slices"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/link/local/closed"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/meta"
)

// A link with a login is closed to callers without a credential, and so are its copies. This file finds those whom that would surprise.

// Closure is what the check knows of that for one link.
type Closure struct {
	Set       *closed.Set // nil if nothing is closed
	ByUpgrade bool
}

// ClosureOf returns it for a link.
func (b Broker) ClosureOf(link *meta.Link) Closure {
	if b.Closed == nil {
		return Closure{}
	}
	set := b.Closed()
	return Closure{Set: set, ByUpgrade: set.ByUpgrade(link)}
}

func hasNoLogin(listeners []Listener) bool {
	return len(listeners) > 0 && !slices.ContainsFunc(listeners, func(l Listener) bool { return l.HasLogin() })
}

// LocksOut reports whether no client could read any copy of a new link that has no target.
func (b Broker) LocksOut(link string, configs map[string]string) bool {
	closes := b.Closed != nil && b.Closed() != nil && config.LogsIn(configs)
	return closes && hasNoLogin(b.ClientListeners()) && !b.AnonymousTopics().Concern(link)
}

func (f *findings) wayIn(here Here) {
	if here.Closure.ByUpgrade && here.HTTPTakesAnonymous != nil && here.HTTPTakesAnonymous() {
		f.add(Warning, "TOKEN_NEEDED", "", "give the token to those who may have to fail over, and acknowledge this: see docs/security.md",
			"Since the upgrade, a failover and all other commands of this link need hawser's token or a user, because the link stores a login. Only "+
				"hawser's system user has it by itself.")
	}
	if here.Target != nil || !hasNoLogin(here.Listeners) {
		return
	}
	for _, m := range here.Mirrors {
		if !m.OtherLink && here.Closure.Set.Hides(m.Topic) {
			f.add(Error, "NO_WAY_TO_LOG_IN", m.Topic, "add a listener with a login: see docs/security.md. Or run "+here.update("--allow-anonymous", m.Topic),
				"The topic is closed to clients without a login, and no listener of this cluster has a login.")
			f.forAll("add a listener with a login: see docs/security.md. Or run " + here.update("--allow-anonymous", "*"))
		}
	}
}

// anonymousSuper is for a link with a target. For another link, withoutLogin finds the same.
func (f *findings) anonymousSuper(here Here) {
	if here.AnonymousIsSuper && here.Login.HasLogin() {
		f.add(Warning, "LOGIN_NOT_REQUIRED", "super.users", "remove User:ANONYMOUS from super.users",
			"The link logs in, but clients without a login are super users of this cluster. They can read the copied records, and use the link.")
	}
}

// ownQuotas finds the quotas of this cluster that keep those of the source from the target.
func (f *findings) ownQuotas(here Here, source There) {
	if here.QuotaFactor == 0 || source.Target == nil {
		return
	}
	for stored, q := range here.Quotas {
		entity := aclplan.QuotaEntity(stored)
		isLacking := len(source.Quotas[entity]) > 0 && len(source.Target.Quotas[entity]) == 0
		if isLacking && q.Link != here.Target.Move {
			f.add(Warning, "QUOTA_DIFFERS", entity.String(), "set it on the target, or delete it on this cluster",
				"The quota of the source is not copied to the target, because this cluster has one of its own.")
		}
	}
}
