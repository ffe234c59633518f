package access

import (
	"slices"

	"github.com/hawserio/hawser/link/state/aclplan"
)

// keepCopies decides about the copies that nothing has asked for so far: hawser's own ALLOWs, or the others.
func (d *decision) keepCopies(passes bool) {
	for _, a := range d.copied.list() {
		isPass := d.Move != nil && a == d.pass(scopeOf(a))
		switch {
		case isPass != passes, !d.seen[a], d.wanted[a], d.isReplaced(a), d.isOverruled(a):
		case d.stillHolds(a), d.Ignores != nil && d.Ignores(a), d.locksRelyOn(a):
			d.wanted[a] = true
		case d.allowsHawser(a) && !d.mayBeOpen(): // an earlier version has copied it
		case d.Move != nil:
			d.preserve(a)
		case !a.Denies() && !a.IsPattern() && a.ResourceType == Topic && slices.Contains(d.Open, a.Resource):
			d.wanted[a] = true // its applications have moved, also if the original was deleted since
		}
	}
}

// isReplaced reports whether the target has a wider entry that stays.
func (d *decision) isReplaced(a aclplan.ACL) bool {
	for wide := range d.wanted.including(a) {
		if d.has[wide] {
			return true
		}
	}
	return false
}

// isOverruled reports whether a copy is a shield on something that the target's owner has allowed its principal since.
func (d *decision) isOverruled(a aclplan.ACL) bool {
	isShield := d.Move != nil && a.ResourceType == Transactional && a == scopeOf(a).entry(deny, a.Principal, all)
	return isShield && !d.source.includes(a) && d.listed.allows(a.Principal, "WRITE", scopeOf(a))
}

// stillHolds reports whether a copy is a part of an entry of the source, or its shield.
func (d *decision) stillHolds(a aclplan.ACL) bool {
	if !a.Denies() {
		return d.source.includes(a) && d.isGuarded(a) && !d.allowsHawser(a)
	}
	isShield := a.ResourceType == Transactional && a.Operation == all && len(d.listed[scopeOf(a)]) > 0 && len(d.live.within(scopeOf(a))) == 0
	return isShield || d.source.includes(a) || d.source.includes(forEverybody(a))
}

// locksRelyOn reports whether a copy keeps a topic closed, whose lock has not stored an entry for that yet.
func (d *decision) locksRelyOn(a aclplan.ACL) bool {
	return slices.ContainsFunc(d.lockedNames.within(scopeOf(a)), func(name scope) bool {
		l, there := d.locked[name], d.there.on(name)
		if !a.Denies() {
			isLast := !slices.ContainsFunc(there, func(other aclplan.ACL) bool {
				return d.Locks[other] && !other.Denies() || !d.copied[other] && d.has[other]
			})
			return a.Principal == l.Principal && isLast
		}
		return !d.Locks[a] && slices.ContainsFunc(there, func(other aclplan.ACL) bool {
			denies, _ := l.Denies(other)
			return slices.Contains(denies, a)
		})
	})
}

// preserve is for a copy whose original is gone. The names whose access must not change get it as a literal entry.
func (d *decision) preserve(gone aclplan.ACL) {
	for _, name := range slices.Concat(d.moved.within(scopeOf(gone)), d.own.within(scopeOf(gone))) {
		part := name.of(gone)
		if isInternal(name) || d.isReplaced(part) {
			continue
		}
		d.wanted[part] = true
		if d.Refused[part] != "" {
			d.wanted[gone] = true
		}
	}
}

// Shared returns the ALLOWs of the target's own that the source has too, or has had according to an earlier result. revoked has the latter.
func (c Copies) Shared(earlier []aclplan.ACL) (shared, revoked []aclplan.ACL) {
	d, was := c.d, setOf(earlier)
	for _, a := range setOf(d.others).list() {
		switch s := scopeOf(a); {
		case a.Denies(), a.Principal == d.Move.Principal, d.own.has(s), d.moved.has(s) && !was[a]:
		case d.source.includes(a):
			shared = append(shared, a)
		case was[a] && (d.Ignores == nil || !d.Ignores(a)):
			shared, revoked = append(shared, a), append(revoked, a)
		}
	}
	return shared[:min(len(shared), max(CopiesMax-len(c.Wanted), 0))], revoked
}
