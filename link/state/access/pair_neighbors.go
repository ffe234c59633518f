package access

import (
	"slices"

	"github.com/hawserio/hawser/link/state/aclplan"
)

// The standby of a pair can be the live Kafka of another pair, which may run on another hawser. So this file decides only by what the standby has:
// topics of its own, and users who may write to them (rule B14). Suppose that A is live for orders, and B for clicks, which app writes to:
//
//	entry                                     the pair of orders, whose standby is B
//	DENY app WRITE on clicks, on A            never copies this lock of the other pair, not even after B has deleted clicks
//	ALLOW app WRITE on transactional ID pay   leaves it on B if A revokes it, and does not copy it again if B revokes it
//	DENY app READ on group billing, for B     does not set this barrier, because billing may also read clicks there

// ownTopics returns the topics of applications that only belong to the standby.
func (d *decision) ownTopics() scopes {
	if d.Pair == nil || !d.hasTopics {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(d.own.within(every(Topic))), func(s scope) bool { return isInternal(s) || isService(s) })
}

// findNeighbors sets d.neighbors and d.usedTopics. A topic that nobody may write to is the locked copy of another pair.
func (d *decision) findNeighbors() {
	d.neighbors = map[string]bool{}
	for _, topic := range d.ownTopics() {
		on := d.there.on(topic)
		isUsed := len(on) == 0 && d.mayBeOpen()
		for _, a := range on {
			if !d.isOwnUser(a.Principal) && d.there.allows(a.Principal, "WRITE", topic) {
				d.neighbors[a.Principal], isUsed = true, true
			}
		}
		if isUsed {
			d.usedTopics = append(d.usedTopics, topic)
		}
	}
}

// IsLiveForOthers reports whether the target is a standby on which applications can write to other topics.
func (c Copies) IsLiveForOthers() bool { return len(c.d.usedTopics) > 0 }

// readsOnStandby reports whether a user may read one of those topics.
func (d *decision) readsOnStandby(user string) bool {
	return slices.ContainsFunc(d.usedTopics, func(topic scope) bool { return d.there.allows(user, read, topic) })
}

// isOfNeighbor reports whether an entry of the live Kafka names one topic or group, which is or was the standby's own.
func (d *decision) isOfNeighbor(a aclplan.ACL) bool {
	s := scopeOf(a)
	if d.Pair == nil || s.isPrefix || s.kind != Topic && s.kind != Group || d.live.has(s) {
		return false
	}
	return d.hasTopics && d.own.has(s) || d.Pair.Owners[a] == Owner{Neighbor, d.Pair.Live}
}

// mayServeNeighbor reports whether an ALLOW is one that the writers of those topics can need. No name in it says which application it is for.
func (d *decision) mayServeNeighbor(a aclplan.ACL) bool {
	isShared := a.ResourceType == Transactional || a.ResourceType == cluster
	isForWriter := d.neighbors[a.Principal] || d.neighbors[everybody] || a.Principal == everybody && len(d.neighbors) > 0
	return isShared && !a.Denies() && isForWriter
}

// wasRevokedOnStandby reports whether the standby has lost such an entry, which both Kafkas have had.
func (d *decision) wasRevokedOnStandby(a aclplan.ACL) bool {
	return d.mayServeNeighbor(a) && !d.seen[a] && d.Pair.Owners[a].Kind == Both
}

// spareNeighbors lets each Kafka decide for itself about such entries. Otherwise, each pair would undo a revocation on the other one's live Kafka.
func (d *decision) spareNeighbors() {
	if !d.isUnused() {
		return
	}
	for a := range d.wanted {
		if d.wasRevokedOnStandby(a) {
			delete(d.wanted, a)
		}
	}
	for _, a := range d.copied.list() {
		if d.mayServeNeighbor(a) && d.seen[a] && !d.wanted[a] && !d.onLive.includes(a) && d.Pair.Owners[a].Kind == Both {
			d.wanted[a] = true
			d.withheld = append(d.withheld, revocation(a, "that user also writes to topics that are live there"))
		}
	}
}
