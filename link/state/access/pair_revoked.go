package access

import (
	"slices"

	"github.com/hawserio/hawser/link/state/aclplan"
)

// Suppose that A has ALLOW web READ on *, which B has got narrowed to orders and mails. B becomes live, and its owner revokes the entry for mails.
// A has no such entry to delete, and its pattern also serves topics that B knows nothing of. So A gets an exception: DENY web READ on mails. That
// goes again if B allows the access again. Once A is live, the DENY is an entry like any other, which B gets too (rule B9).

// unrevoked returns the ALLOWs that the live Kafka has revoked, and that the standby still has in the pattern from which they were cut.
func (d *decision) unrevoked() []aclplan.ACL {
	p, patterns, gone := d.Pair, entries{}, entries{}
	for a := range d.lasting() {
		if !d.copied[a] {
			patterns[a] = true
		}
	}
	for a, o := range p.Owners {
		wasCut := o == Owner{Made, p.Live} || o.Kind == Both && !d.seen[a]
		isRevoked := !a.Denies() && !d.onLive.includes(a)
		if wasCut && isRevoked && patterns.includes(a) {
			gone[a] = true
		}
	}
	return gone.list()
}

func denialOf(a aclplan.ACL) aclplan.ACL {
	a.Permission = deny
	return a
}

// denialsOf returns the DENYs that can be exceptions for an ALLOW.
func denialsOf(a aclplan.ACL) []aclplan.ACL { return append(byOperation(denialOf(a)), denialOf(a)) }

// hasException reports whether hawser has given the standby a DENY for a revoked ALLOW.
func (p *Pair) hasException(a aclplan.ACL) bool {
	return !a.Denies() && slices.ContainsFunc(denialsOf(a), func(one aclplan.ACL) bool { return p.Owners[one] == Owner{Exception, p.Standby} })
}

// addExceptions asks for the DENYs that the standby must get or keep. It adds a new DENY only for a revocation that hawser has seen, because an
// ALLOW can also be missing if ACL sync cannot copy it.
func (d *decision) addExceptions() {
	if d.Pair == nil {
		return
	}
	onLive := indexOf(d.onLive.list())
	for _, gone := range d.unrevoked() {
		isRevoked := d.Pair.Removed[gone] && d.live.has(scopeOf(gone))
		isRemembered := d.Pair.standsBy() && d.Pair.hasException(gone) // after a switch, the new live Kafka may have deleted the DENY
		for _, one := range d.exceptionsFor(gone, onLive) {
			isDue := isRevoked || isRemembered || d.copied[one]
			if isDue && !d.wanted[one] {
				d.wanted[one], d.exceptions[one] = true, true
			}
		}
	}
}

// exceptionsFor returns the DENYs that take a revoked ALLOW out of a pattern. A DENY wins over every ALLOW, so none of them limits an entry of the
// live Kafka, or one of the standby's own. There is none for User:*, which would stop hawser too.
func (d *decision) exceptionsFor(gone aclplan.ACL, onLive index) []aclplan.ACL {
	s := scopeOf(gone)
	if s.isPrefix || gone.Principal == everybody {
		return nil
	}
	own := slices.DeleteFunc(d.there.on(s), func(a aclplan.ACL) bool { return d.Pair.Owners[a].Kind != Own })
	staying := slices.Concat(onLive.on(s), own)
	takesMore := func(one aclplan.ACL) bool {
		return slices.ContainsFunc(staying, func(a aclplan.ACL) bool { return limitsAllow(one, a) })
	}
	if whole := denialOf(gone); !takesMore(whole) {
		return []aclplan.ACL{whole}
	}
	return slices.DeleteFunc(byOperation(denialOf(gone)), takesMore)
}

// Unrevoked has a note for each revocation that the standby of a pair does not get.
func (c Copies) Unrevoked() (notes []aclplan.AccessNote) {
	d := c.d
	if !d.Pair.standsBy() {
		return nil
	}
	isDenied := func(one aclplan.ACL) bool { return d.wanted[one] && d.gets(one) }
	for _, a := range d.unrevoked() {
		if !slices.ContainsFunc(denialsOf(a), isDenied) {
			notes = append(notes, revocation(a, "it has a wider ACL of its own"))
		}
	}
	return notes
}

func (d *decision) exceptionNotes() []aclplan.AccessNote {
	if len(d.exceptions) == 0 {
		return nil
	}
	return []aclplan.AccessNote{{Code: CodeDiffers, Subject: "revoked",
		Fix: "allow that access on the live Kafka again if it is needed, or acknowledge this",
		Text: "The live Kafka has revoked access that the standby grants by a pattern. So hawser adds these ACLs to the standby, and they stay " +
			"when that becomes live: " + listed(d.exceptions.list()) + "."}}
}
