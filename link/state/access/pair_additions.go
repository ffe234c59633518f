package access

import (
	"maps"
	"slices"

	"github.com/hawserio/hawser/internal/brief"
	"github.com/hawserio/hawser/link/state/aclplan"
)

// The standby gets every new record, so a client with its address can read them. Hawser adds two kinds of entries to the standby that the live
// Kafka does not have (rule B11):
//
//	kind      example                           keeps out                                  until
//	Barrier   DENY app READ on group billing    a consumer that has the wrong address      the standby becomes live
//	Ban       DENY eve ALL on topic orders      a user whom the live Kafka has deleted     both Kafkas have that user, or neither
//
// The rest of the decision sees neither kind, so they cannot change how it judges the standby. Their owners are stored before they are created.

// barriersMax limits the barriers of a standby. Each is in the record of the link twice, and in the undo.
const barriersMax = 2000

// IsAddition reports whether a kind is one of the two.
func (k Kind) IsAddition() bool { return k == Barrier || k == Ban }

// isAdded reports whether an entry of the standby is a barrier or a ban.
func (p *Pair) isAdded(a aclplan.ACL) bool {
	o := p.Owners[a]
	return o.Kafka == p.Standby && o.Kind.IsAddition()
}

func (f Facts) withoutAdditions() Facts {
	if f.Pair != nil {
		f.Seen = slices.DeleteFunc(slices.Clone(f.Seen), f.Pair.isAdded)
		f.Copied = slices.DeleteFunc(slices.Clone(f.Copied), f.Pair.isAdded)
	}
	return f
}

// additions returns those that the standby may have now. all has the facts with the present ones, and room is the number that the link can store.
func (d *decision) additions(all Facts, room int) (wanted []aclplan.ACL) {
	p, exists, copied := d.Pair, setOf(all.Seen), setOf(all.Copied)
	standby := slices.Concat(d.others, d.wanted.list())
	bans := d.bans(standby)
	if !d.isUnused() { // the owner of the new live Kafka can let a user in again
		bans = slices.DeleteFunc(setOf(all.Seen).list(), func(a aclplan.ACL) bool { return p.Owners[a] != Owner{Ban, p.Standby} })
	}
	barriers := d.barriers(indexOf(standby))
	d.added = map[aclplan.ACL]Kind{}
	for i, a := range slices.Concat(bans, barriers) {
		isBan := i < len(bans)
		if d.has[a] || d.wanted[a] {
			continue
		}
		if len(d.added) >= room || d.Refused[a] != "" { // no topic waits for it
			if isBan {
				d.unbanned = append(d.unbanned, a.Principal)
			}
			continue
		}
		d.added[a] = Barrier
		if isBan {
			d.added[a] = Ban
			d.dueBans = append(d.dueBans, a)
		}
		// A barrier that a release does not know would keep the applications out in a disaster.
		if p.isAdded(a) && (isBan || exists[a] || p.InUndo[a]) {
			wanted = append(wanted, a)
		}
	}
	for a, o := range p.Owners { // one that must go stays known until it is gone
		if p.isAdded(a) && d.added[a] == "" && !d.wanted[a] && (exists[a] || copied[a]) {
			d.added[a] = o.Kind
		}
	}
	return wanted
}

// bans denies the banned users all that an ALLOW of the standby gives them. A wider DENY could close resources that are open for lack of an ACL.
func (d *decision) bans(standby []aclplan.ACL) []aclplan.ACL {
	bans := entries{}
	for _, user := range d.Pair.Banned {
		if d.isOwnUser(user) {
			continue
		}
		for _, a := range standby {
			if !a.Denies() && !a.OfUndo() && (a.Principal == user || a.Principal == everybody) {
				bans[scopeOf(a).entry(deny, user, all)] = true
			}
		}
	}
	return bans.list()
}

func (d *decision) isOwnUser(principal string) bool {
	return principal == d.Move.Principal || slices.Contains(d.Pair.OwnUsers, principal)
}

// barriers keeps the users of the live Kafka out of the groups whose offsets the standby gets. They can still describe those groups, because an
// ALLOW to read includes that. Hawser must commit there, so a DENY for everybody is impossible.
func (d *decision) barriers(standby index) (list []aclplan.ACL) {
	if !d.Pair.standsBy() || !d.Pair.Adds || len(d.Pair.Left) > 0 || len(d.Locked) == 0 {
		return nil
	}
	live := indexOf(d.onLive.list())
	for _, group := range (Names{Group: slices.Concat(d.Pair.Groups, d.Move.Brought[Group])}).scopes() {
		found, isOpenOnLive := entries{}, len(live.on(group)) == 0
		for _, a := range standby.on(group) {
			user := a.Principal
			readsOnBoth := standby.allows(user, read, group) && (isOpenOnLive || live.allows(user, read, group))
			if readsOnBoth && user != everybody && !d.isOwnUser(user) && !d.readsOnStandby(user) {
				found[group.entry(deny, user, read)] = true
			}
		}
		some := found.list()
		isOpen := d.Move.Default == Open && len(standby.on(group)) == 0
		if isOpen && d.Move.Principal != "" && len(d.usedTopics) == 0 { // its first ACL closes it
			some = []aclplan.ACL{d.pass(group), group.entry(allow, everybody, describe)}
		}
		if len(list)+len(some) <= barriersMax && !d.own.has(group) {
			list = append(list, some...)
		}
	}
	return list
}

// withAdditions replaces the owners of the standby's additions.
func (d *decision) withAdditions(owners map[aclplan.ACL]Owner) {
	maps.DeleteFunc(owners, func(_ aclplan.ACL, o Owner) bool { return o.Kafka == d.Pair.Standby && o.Kind.IsAddition() })
	for a, kind := range d.added {
		owners[a] = Owner{kind, d.Pair.Standby}
	}
}

// AwaitsOwners reports whether the standby gets further bans as soon as the owners of this decision are stored.
func (c Copies) AwaitsOwners() bool {
	return slices.ContainsFunc(c.d.dueBans, func(a aclplan.ACL) bool { return !c.d.Pair.isAdded(a) })
}

// WhenLive returns the entries that the standby must have when it becomes live: those of Wanted, with all bans, and without the barriers.
func (c Copies) WhenLive() []aclplan.ACL {
	isAddition := func(a aclplan.ACL) bool { return c.d.added[a] != "" }
	return append(slices.DeleteFunc(slices.Clone(c.Wanted), isAddition), c.d.dueBans...)
}

func (d *decision) userNotes() (notes []aclplan.AccessNote) {
	if !d.Pair.Adds {
		return nil
	}
	if banned := slices.DeleteFunc(slices.Clone(d.Pair.Banned), d.isOwnUser); len(banned) > 0 {
		notes = append(notes, aclplan.AccessNote{Code: CodeUserDeleted, Subject: "denied",
			Fix: "delete their passwords on the standby too. Hawser then removes those DENYs",
			Text: "The live Kafka has deleted these SCRAM users, so hawser denies them all that the ACLs of the standby allow, also after a failover: " +
				brief.List(banned, entriesShown) + "."})
	}
	if len(d.Pair.LostUsers) > 0 {
		notes = append(notes, aclplan.AccessNote{Code: CodeUserDeleted, Subject: "kept", IsError: true,
			Fix: "create them on the live Kafka again, or delete their passwords on the standby too",
			Text: "The live Kafka has lost these SCRAM users in a mass deletion, so they keep their access to the standby: " +
				brief.List(d.Pair.LostUsers, entriesShown) + "."})
	}
	if len(d.unbanned) > 0 {
		notes = append(notes, aclplan.AccessNote{Code: CodeUserDeleted, Subject: "refused", IsError: true, Fix: "delete their passwords on the standby too",
			Text: "The live Kafka has deleted these SCRAM users, but the standby does not take all DENYs for them: " +
				brief.List(slices.Compact(slices.Sorted(slices.Values(d.unbanned))), entriesShown) + "."})
	}
	return notes
}
