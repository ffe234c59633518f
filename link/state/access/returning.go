package access

import (
	"slices"
	"strings"

	"github.com/hawserio/hawser/internal/brief"
	"github.com/hawserio/hawser/link/state/aclplan"
)

// While a topic is on the target, its owner manages its ACLs there, and hawser copies none of those changes to the source. Suppose that the owner
// has revoked the access of the user web to orders. If orders returned now, web could read it on the source, and the sync would then give web its
// access back on the target too. This file finds such changes (rule G17).

// RevokedMax is the maximum number of revocations that a move remembers. They are all in its link's record.
const RevokedMax = 2000

// Sides has the ACLs of both Kafkas of a move, without hawser's locks and fences.
type Sides struct {
	Source, Target []aclplan.ACL
	// Select returns those of a list that are within the link's filters.
	Select func([]aclplan.ACL) []aclplan.ACL
	// Followed has the entries that the link has taken from the source. It keeps those of moved topics also after the source has deleted them.
	// Copied has the entries that it has created on the target.
	Followed, Copied []aclplan.ACL
	// Returning has the topics and groups that return. New has those of them that the source does not know.
	Returning, New Names
	// OwnUsers are hawser's. No application depends on their ACLs.
	OwnUsers []string
	// TargetIsClosed says that the target is known to refuse a resource without ACLs.
	TargetIsClosed bool
}

// Differences says how the access to what returns would change.
type Differences struct {
	// Lost has the ALLOWs that the target has lost, and Denied the DENYs that it has gained. With either, the source lets a user do more than the
	// target's owner wants. Both have one entry for each name.
	Lost, Denied []aclplan.ACL
	// OnlyOnSource and OnlyOnTarget have the other entries that one Kafka lacks.
	OnlyOnSource, OnlyOnTarget []aclplan.ACL
}

// Of returns the entries of Lost and Denied for one topic.
func (d Differences) Of(topic string) Differences {
	only := func(list []aclplan.ACL) []aclplan.ACL {
		return slices.DeleteFunc(slices.Clone(list), func(a aclplan.ACL) bool { return scopeOf(a) != named(Topic, topic) })
	}
	return Differences{Lost: only(d.Lost), Denied: only(d.Denied)}
}

// Widening describes Lost and Denied, or is empty if there are none. live names the cluster that the topics leave.
func (d Differences) Widening(live string) string {
	var changes []string
	if len(d.Lost) > 0 {
		changes = append(changes, strings.ToUpper(live[:1])+live[1:]+" no longer has "+List(d.Lost)+".")
	}
	if len(d.Denied) > 0 {
		changes = append(changes, "Only "+live+" has "+List(d.Denied)+".")
	}
	if len(changes) == 0 {
		return ""
	}
	return "Users would get access on the source that they have lost on " + live + ". " + strings.Join(changes, " ")
}

// List names the first ACLs of a list, for a sentence of a plan.
func List(acls []aclplan.ACL) string {
	const shown = 20
	var texts []string
	for _, a := range acls {
		texts = append(texts, a.String())
	}
	return brief.List(texts, shown)
}

// Revoked returns the ALLOWs that the link has taken from the source, and that the target lacks for a returning name. Each has that name.
func (s Sides) Revoked() []aclplan.ACL {
	followed, target, isNew := indexOf(s.ofApplications(s.Followed)), indexOf(s.Target), s.New.scopes()
	revoked := entries{}
	for _, name := range s.Returning.scopes() {
		// A target that is in use gets no entry for all names. It gets one for each name that the source has, unless that is an open group.
		neverGotWildcard := isNew.has(name) || name.kind == Group && !s.TargetIsClosed && len(target.on(name)) == 0
		for _, a := range followed.on(name) {
			if a.Denies() || scopeOf(a).isEvery() && neverGotWildcard {
				continue
			}
			parts := byOperation(name.of(a))
			lacking := slices.DeleteFunc(slices.Clone(parts), target.has)
			if len(lacking) == len(parts) {
				lacking = []aclplan.ACL{name.of(a)}
			}
			for _, part := range lacking {
				revoked[part] = true
			}
		}
	}
	return revoked.list()
}

// DependsOnDefault reports whether TargetIsClosed makes a difference.
func (s Sides) DependsOnDefault() bool {
	other := s
	other.TargetIsClosed = !s.TargetIsClosed
	return !slices.Equal(s.Revoked(), other.Revoked())
}

// Compare compares the ACLs for what returns.
func (s Sides) Compare() (d Differences) {
	source, target := indexOf(s.Source), indexOf(s.Target)
	for _, a := range s.Revoked() {
		if slices.ContainsFunc(byOperation(a), source.lets) {
			d.Lost = append(d.Lost, a)
		}
	}
	d.Denied = s.gainedDenies(source)
	named := setOf(d.Lost, d.Denied)
	d.OnlyOnSource = s.lackedBy(target, s.Source, named)
	d.OnlyOnTarget = s.lackedBy(source, s.Target, named)
	return d
}

func (s Sides) ofApplications(list []aclplan.ACL) []aclplan.ACL {
	return slices.DeleteFunc(slices.Clone(list), func(a aclplan.ACL) bool { return slices.Contains(s.OwnUsers, a.Principal) })
}

func (s Sides) gainedDenies(source index) []aclplan.ACL {
	own := indexOf(aclplan.WithoutACLs(s.ofApplications(s.Select(s.Target)), s.Copied))
	gained := entries{}
	for _, name := range s.Returning.scopes() {
		there := source.on(name)
		wouldPass := func(part aclplan.ACL) bool {
			mayBeOpen := len(there) == 0
			return mayBeOpen || slices.ContainsFunc(there, func(a aclplan.ACL) bool {
				met, _ := limit(part, a)
				return limitsAllow(part, a) && !source.has(met) && !slices.Contains(s.OwnUsers, a.Principal)
			})
		}
		for _, a := range own.on(name) {
			if a.Denies() && slices.ContainsFunc(byOperation(name.of(a)), wouldPass) {
				gained[name.of(a)] = true
			}
		}
	}
	return gained.list()
}

// lackedBy returns those entries of one Kafka that concern what returns, and that the other Kafka lacks. Nothing shows where a transactional ID is
// used, so its entries count if their principal may use a returning name. named has what needs no second mention.
func (s Sides) lackedBy(other index, list []aclplan.ACL, named entries) []aclplan.ACL {
	selected := s.ofApplications(s.Select(list))
	own, lacking, principals := indexOf(selected), entries{}, map[string]bool{}
	lacks := func(a aclplan.ACL) bool {
		return slices.ContainsFunc(byOperation(a), func(part aclplan.ACL) bool { return !other.has(part) && !named[part] && !named[a] })
	}
	for _, name := range s.Returning.scopes() {
		for _, a := range own.on(name) {
			principals[a.Principal] = true
			if lacks(name.of(a)) {
				lacking[a] = true
			}
		}
	}
	for _, a := range selected {
		if a.ResourceType == Transactional && principals[a.Principal] && lacks(a) {
			lacking[a] = true
		}
	}
	return lacking.list()
}

// byOperation returns an entry for each operation that ALL stands for, or the entry itself.
func byOperation(a aclplan.ACL) (parts []aclplan.ACL) {
	if a.Operation != all {
		return []aclplan.ACL{a}
	}
	for _, a.Operation = range operations[a.ResourceType] {
		parts = append(parts, a)
	}
	return parts
}

// has reports whether an entry allows, or denies, at least what a part with one operation does.
func (x index) has(part aclplan.ACL) bool {
	return slices.ContainsFunc(x.on(scopeOf(part)), func(a aclplan.ACL) bool {
		sameClient := (a.Principal == part.Principal || a.Principal == everybody) && (a.Host == part.Host || a.Host == anyHost)
		sameOperation := a.Operation == part.Operation || a.Operation == all || !a.Denies() && grants(a, part.Operation)
		return a.Permission == part.Permission && sameClient && sameOperation
	})
}

// lets reports whether such a part of an ALLOW is in effect.
func (x index) lets(part aclplan.ACL) bool {
	denied := part
	denied.Permission = deny
	return x.has(part) && !x.has(denied)
}

// undoesRevocation reports whether a copy would allow something again that the target's owner has revoked.
func (d *decision) undoesRevocation(a aclplan.ACL) bool {
	return !a.Denies() && slices.ContainsFunc(d.revokedNames.within(scopeOf(a)), func(name scope) bool {
		return slices.ContainsFunc(d.revoked[name], func(gone aclplan.ACL) bool {
			sameUser := a.Principal == gone.Principal || a.Principal == everybody
			sameOperation := a.Operation == gone.Operation || a.Operation == all || gone.Operation == all
			return sameUser && sameOperation && !d.has.includes(gone)
		})
	})
}

// Settled returns the revocations that the source has made too. The link can forget them, so that it copies a later ALLOW.
func (c Copies) Settled() []aclplan.ACL {
	d, source := c.d, indexOf(c.d.Source)
	return slices.DeleteFunc(slices.Clone(d.Revoked), func(gone aclplan.ACL) bool {
		isUnknown := d.Ignores != nil && d.Ignores(gone)
		return isUnknown || slices.ContainsFunc(byOperation(gone), source.has)
	})
}

// Allows is Kafka's authorizer for a topic that has some ACLs.
func Allows(list []aclplan.ACL, principal, operation, topic string) bool {
	return indexOf(list).allows(principal, operation, named(Topic, topic))
}
