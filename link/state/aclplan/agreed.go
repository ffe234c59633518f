package aclplan

import (
	"maps"
	"slices"
	"strings"

	"github.com/hawserio/hawser/internal/aclhost"
	"github.com/hawserio/hawser/link/state/agreement"
)

// listersMax is how many brokers Listers tells apart. Further ones count as if they had never listed anything.
const listersMax = 64

// Listers remembers which brokers have listed each ALLOW. Such a broker is not behind the creation of the entry, so if it lacks the entry, that was
// revoked. The zero value knows nothing, which only delays a revocation until all brokers have it.
type Listers struct {
	bits    map[int32]uint64 // by broker
	byEntry map[ACL]uint64
}

// Note adds an answer.
func (l *Listers) Note(a agreement.Answer[[]ACL]) {
	if l.bits == nil || l.bits[a.Broker] == 0 && len(l.bits) >= listersMax {
		*l = Listers{bits: map[int32]uint64{}, byEntry: map[ACL]uint64{}}
	}
	if a.Broker == agreement.UnknownBroker {
		return
	}
	if l.bits[a.Broker] == 0 {
		l.bits[a.Broker] = 1 << len(l.bits)
	}
	for _, entry := range a.Value {
		if !entry.Denies() {
			l.byEntry[entry] |= l.bits[a.Broker]
		}
	}
}

// Keep forgets all entries but these.
func (l *Listers) Keep(list []ACL) {
	kept := ACLSet(list, true)
	maps.DeleteFunc(l.byEntry, func(entry ACL, _ uint64) bool { return !kept[entry] })
}

// AgreedACLs returns the ACLs that count as the source's, after a first answer and then those of all brokers. A DENY counts while any of them lists
// it. A disputed ALLOW counts only if it was copied, and until a broker that had listed it lacks it twice.
func (f ACLFacts) AgreedACLs(first agreement.Answer[[]ACL], all []agreement.Answer[[]ACL], listers Listers) (agreed []ACL) {
	answers := append([]agreement.Answer[[]ACL]{first}, all...)
	votes, ofFirst := map[ACL]int{}, map[ACL]bool{}
	var listed []ACL
	for _, a := range answers {
		for _, entry := range slices.Compact(slices.Clone(a.Value)) {
			if votes[entry] == 0 {
				listed = append(listed, entry)
			}
			votes[entry]++
			ofFirst[entry] = ofFirst[entry] || a.Broker == first.Broker
		}
	}
	askedTwice := slices.ContainsFunc(all, func(a agreement.Answer[[]ACL]) bool { return a.Broker == first.Broker })
	copied := ACLSet(f.Copied, true)
	for _, entry := range listed {
		revoked := askedTwice && !ofFirst[entry] && listers.byEntry[entry]&listers.bits[first.Broker] != 0
		isCertain := votes[entry] == len(answers) || entry.Denies() || aclhost.IsUnmatched(entry.Host) // that one only keeps its resource closed
		if isCertain || f.hasCopy(copied, entry) && !revoked {
			agreed = append(agreed, entry)
		}
	}
	return agreed
}

func (f ACLFacts) hasCopy(copied map[ACL]bool, a ACL) bool {
	if part, has := readingPart[a.Operation]; has && f.OfTopics && !f.Match(a) {
		a.Operation = part
	}
	here, _ := f.rename(a)
	return copied[here]
}

// DisputedACLs returns the entries that the link syncs, and that only some brokers list.
func (f ACLFacts) DisputedACLs(all []agreement.Answer[[]ACL]) (disputed []ACL) {
	votes := map[ACL]int{}
	for _, a := range all {
		f.Source = a.Value
		for entry := range ACLSet(f.Selected(), true) {
			votes[entry]++
		}
	}
	for entry, n := range votes {
		if n < len(all) {
			disputed = append(disputed, entry)
		}
	}
	slices.SortFunc(disputed, func(a, b ACL) int { return strings.Compare(a.String(), b.String()) })
	return disputed
}

// ACLDissent is Dissent for an entry of DisputedACLs.
func (f ACLFacts) ACLDissent(all []agreement.Answer[[]ACL], entry ACL) string {
	return agreement.Dissent(all, "the ACL '"+entry.String()+"'", "", func(list []ACL) string {
		f.Source = list
		if slices.Contains(f.Selected(), entry) {
			return "present"
		}
		return "missing"
	})
}
