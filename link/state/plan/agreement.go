package plan

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/hawserio/hawser/internal/plant"
)

// Each broker of Kafka answers from its own copy of the metadata, and can be behind for any time. So a sync reads one broker, and all of them
// before it changes anything. This file decides what their answers mean (rule L6).

// UnknownBroker is the broker of an answer from a bootstrap server.
const UnknownBroker = -1

// Answer is what one broker has said.
type Answer[T any] struct {
	Broker int32
	Value  T
}

// Dissent says how some answers differ in one point, or returns "". show returns a broker's view of that point, and old is the view that all
// brokers had before, or "" if that is unknown.
func Dissent[T any](answers []Answer[T], point, old string, show func(T) string) string {
	views := map[string][]string{}
	for _, a := range answers {
		view := show(a.Value)
		views[view] = append(views[view], strconv.Itoa(int(a.Broker)))
	}
	if len(views) < 2 || plant.On("lagging-broker-believed") {
		return ""
	}
	var parts []string
	for _, view := range slices.Sorted(maps.Keys(views)) {
		parts = append(parts, view+" on "+brokersNamed(views[view]))
	}
	which := "the broker that is behind"
	if behind := views[old]; len(behind) > 0 {
		which = brokersNamed(behind)
	}
	return fmt.Sprintf("the brokers of the source disagree: %s is %s. Wait until %s has the newest metadata, or restart it", point,
		strings.Join(parts, ", and "), which)
}

func brokersNamed(ids []string) string {
	const shown = 5
	if len(ids) > shown {
		ids = append(ids[:shown:shown], "others")
	}
	return "broker " + strings.Join(ids, " and ")
}

// AgreedConfigs returns the effective configs to sync. One that is disputed keeps its present value, unless two responses have one that keeps more
// records. followsStart says that the mirror topic deletes only what its source deletes.
func AgreedConfigs(responses []map[string]string, present map[string]string, followsStart bool) map[string]string {
	return agreeOn(responses, func(name string, votes map[string]int) (string, bool) {
		value, has := present[name]
		for _, other := range slices.Sorted(maps.Keys(votes)) {
			if has && votes[other] > 1 && keepsMore(name, value, other, followsStart) {
				value = other
			}
		}
		return value, has
	})
}

// AgreedSetConfigs returns the configs that count as set on the source topic. One that is disputed stays as it was copied.
func AgreedSetConfigs(responses []map[string]string, copied map[string]string) map[string]string {
	return agreeOn(responses, func(name string, _ map[string]int) (string, bool) {
		value, has := copied[name]
		return value, has
	})
}

func agreeOn(responses []map[string]string, disputed func(name string, votes map[string]int) (string, bool)) map[string]string {
	if plant.On("lagging-broker-believed") {
		return responses[len(responses)-1]
	}
	votes := map[string]map[string]int{}
	for _, configs := range responses {
		for name, value := range configs {
			if votes[name] == nil {
				votes[name] = map[string]int{}
			}
			votes[name][value]++
		}
	}
	agreed := map[string]string{}
	for name := range votes {
		value, is := responses[0][name]
		if !is || votes[name][value] < len(responses) {
			value, is = disputed(name, votes[name])
		}
		if is {
			agreed[name] = value
		}
	}
	return agreed
}

func keepsMore(name, before, after string, followsStart bool) bool {
	if name == cleanupPolicy {
		return followsStart && Compacts(before) && !Compacts(after)
	}
	return DeletesMore(name, after, before)
}

// AgreedPartitions returns the partition count of a source topic. It never falls, so the highest one that two responses have is the newest. A
// single response adds none, because partitions cannot be removed.
func AgreedPartitions(responses []int32, present int32) int32 {
	counts := slices.Sorted(slices.Values(responses))
	highest, confirmed := counts[len(counts)-1], counts[max(len(counts)-2, 0)]
	return max(confirmed, min(highest, present))
}

// listersMax is how many brokers Listers tells apart. Further ones count as if they had never listed anything.
const listersMax = 64

// Listers remembers which brokers have listed each ALLOW. Such a broker is not behind the creation of the entry, so if it lacks the entry, that was
// revoked. The zero value knows nothing, which only delays a revocation until all brokers have it.
type Listers struct {
	bits    map[int32]uint64 // by broker
	byEntry map[ACL]uint64
}

// Note adds an answer.
func (l *Listers) Note(a Answer[[]ACL]) {
	if l.bits == nil || l.bits[a.Broker] == 0 && len(l.bits) >= listersMax {
		*l = Listers{bits: map[int32]uint64{}, byEntry: map[ACL]uint64{}}
	}
	if a.Broker == UnknownBroker {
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
func (f ACLFacts) AgreedACLs(first Answer[[]ACL], all []Answer[[]ACL], listers Listers) (agreed []ACL) {
	answers := append([]Answer[[]ACL]{first}, all...)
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
	askedTwice := slices.ContainsFunc(all, func(a Answer[[]ACL]) bool { return a.Broker == first.Broker })
	copied := ACLSet(f.Copied, true)
	for _, entry := range listed {
		revoked := askedTwice && !ofFirst[entry] && listers.byEntry[entry]&listers.bits[first.Broker] != 0
		isCertain := votes[entry] == len(answers) || entry.Denies()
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
func (f ACLFacts) DisputedACLs(all []Answer[[]ACL]) (disputed []ACL) {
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
func (f ACLFacts) ACLDissent(all []Answer[[]ACL], entry ACL) string {
	return Dissent(all, "the ACL '"+entry.String()+"'", "", func(list []ACL) string {
		f.Source = list
		if slices.Contains(f.Selected(), entry) {
			return "present"
		}
		return "missing"
	})
}
