package access

import (
	"slices"

	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/topicplan"
)

// Target is what a move has read of its target.
type Target struct {
	Authorizer
	Principal string // hawser's
	Has       Names  // as far as hawser may see them
}

// Move is what only a move knows. A push by hand copies what its filters select.
type Move struct {
	Target
	// Brought has the topics that are still to open there, and the groups that have offsets on the link's topics.
	Brought Names
	// Awaited has the topics that no push has taken yet. A topic of the target with such a name is still its own.
	Awaited []string
	// OnSource has the groups and transactional IDs of the source. It lacks a type that hawser may not list.
	OnSource Names
	// MovedTopics have opened on the target. Moved also knows their groups.
	MovedTopics []string
	Moved       aclplan.Moved
	// Unfinished says that topics are left, so that new ones may have to be locked.
	Unfinished bool
	// Spared has the ALLOWs for transactional IDs that the source has revoked, and that this cluster keeps because their principals have moved.
	// They are not in Facts.Source.
	Spared []aclplan.ACL
	// OwnUsers are those with which hawser logs in to either cluster.
	OwnUsers []string
}

// estate says whose the resources of the target are.
type estate struct {
	// live has the names that follow the source. Access to own and moved must not change.
	live, own, moved scopes
	// movedGroups has the groups of the target that read only moved topics. No copy gives anybody more access to them.
	movedGroups scopes
	// ids has the transactional IDs that the target lists, whether or not the source does too.
	ids scopes
	// unseen has the scopes of the target's own ACLs that hawser cannot look into.
	unseen           scopes
	hasTopics, inUse bool
}

// Why an entry is not copied as it is.
type reason int

const (
	fits reason = iota
	coversMoved
	coversOwn
	coversUnseen
	closes
	ofCluster
	shutsHawser
	stopsUsedID
	revokedThere
	lacksNetworks
	lacksDeny
)

func isInternal(s scope) bool {
	return s.kind == Topic && (kafka.IsInternal(s.name) || topicplan.Temporary(s.name))
}

func isService(s scope) bool {
	return s.kind == Topic && topicplan.ServiceTopic(s.name) || s.kind == Group && topicplan.ServiceGroup(s.name)
}

func (d *decision) findOwners() {
	m := d.Move
	there := slices.DeleteFunc(m.Has.scopes(), d.isLeftByApplications)
	d.ids = slices.Clone(there.within(every(Transactional)))
	// A client of hawser can commit for any group, so the source must know it too.
	onSource := m.OnSource.scopes()
	_, knowsGroups := m.OnSource[Group]
	brought := slices.DeleteFunc(m.Brought.scopes(), func(s scope) bool { return s.kind == Group && knowsGroups && there.has(s) && !onSource.has(s) })
	// A group of both clusters that reads no topic of the link is another application, or has moved earlier. Nothing tells that of an ID, but one
	// that stays open serves both.
	used := slices.DeleteFunc(onSource, func(s scope) bool {
		isOpen := m.Default == Open && len(d.there.on(s)) == 0
		return there.has(s) && (s.kind == Group || isOpen)
	})
	awaited := slices.DeleteFunc(Names{Topic: m.Awaited}.scopes(), func(s scope) bool { return there.has(s) || !d.sees(s) })
	d.live, d.moved = sorted(brought, used, awaited), Names{Topic: m.MovedTopics}.scopes()
	d.movedGroups = slices.DeleteFunc(slices.Clone(there.within(every(Group))), func(s scope) bool { return !m.Moved.Group(s.name) })
	d.own = slices.DeleteFunc(there, func(s scope) bool { return d.live.has(s) || d.moved.has(s) })
	d.findUnseen()
	d.hasTopics = !d.sees(every(Topic))
	for _, s := range slices.Concat(d.own, d.unseen) {
		counts := !isInternal(s) && !isService(s)
		d.hasTopics = d.hasTopics || counts && s.kind == Topic
		d.inUse = d.inUse || counts && d.own.has(s)
	}
	d.inUse = d.inUse || d.hasTopics
	// Without topics of its own, the internal ones have only what the applications of the move write, also under new group names.
	if !d.inUse || !d.hasTopics && m.Default == Closed {
		d.own = slices.DeleteFunc(d.own, isInternal)
	}
	if !d.inUse {
		d.unseen = nil
	}
}

func (d *decision) findUnseen() {
	for _, a := range d.others {
		s := scopeOf(a)
		ofTheMove := d.live.has(s) || d.moved.has(s) || d.source.includes(a) || a.Principal == d.Move.Principal && !a.Denies()
		if operations[s.kind] != nil && !ofTheMove && !d.sees(s) {
			d.unseen = append(d.unseen, s)
		}
	}
	d.unseen = sorted(d.unseen)
}

// sees reports whether the target lists its resources in a scope for hawser, apart from those with further ACLs.
func (d *decision) sees(s scope) bool {
	describes, isListed := d.Move.describes[s.kind]
	switch {
	case s.kind == Group: // who may list the ACLs may list all groups
		return true
	case !isListed:
		return false
	case d.Move.Unbound && describes:
		return true
	case len(d.there.on(s)) == 0:
		return d.Move.Default != Closed
	}
	return d.there.allows(d.Move.Principal, describe, s)
}

// obstacle says why the target cannot get an entry, whatever its other copies are.
func (d *decision) obstacle(a aclplan.ACL) reason {
	s := scopeOf(a)
	if d.LacksNetworks && a.HasNetwork() && !d.has[a] {
		return lacksNetworks
	}
	if d.Move == nil || d.has[a] {
		return fits
	}
	mayBeOpen := d.Move.Default != Closed
	switch {
	case plant.On("fence-copied-to-live-topic") && a == aclplan.DenyAll(a.Resource) && d.own.has(s):
		return fits
	case d.shutsHawser(a):
		return shutsHawser
	case d.stopsUsedID(a):
		return stopsUsedID
	case d.undoesRevocation(a):
		return revokedThere
	case d.isOfNeighbor(a):
		return coversOwn
	case d.live.has(s) && !d.opensMovedGroup(a), mayBeOpen && plant.On("copies-close-target"):
		return fits
	case !a.Denies() && plant.On("copies-open-own-topics"):
		return fits
	case operations[s.kind] == nil && d.hasTopics:
		return ofCluster
	case operations[s.kind] == nil && mayBeOpen && len(d.listed.on(s)) == 0, s.isEvery() && mayBeOpen && d.inUse:
		return closes
	case len(d.changed(a, d.own)) > 0:
		return coversOwn
	case d.coversUnseen(a):
		return coversUnseen
	case len(d.changed(a, d.moved)) > 0, d.opensMovedGroup(a):
		return coversMoved
	}
	return fits
}

// opensMovedGroup reports whether an ALLOW would give a user more access to a group that has moved. The target's owner may have revoked that
// very entry, for example one for all groups, which the groups that are still on the source go on needing (rule G17).
func (d *decision) opensMovedGroup(a aclplan.ACL) bool {
	if a.Denies() || a.Principal == d.Move.Principal {
		return false
	}
	return slices.ContainsFunc(d.changed(a, d.movedGroups), func(group scope) bool {
		isOpen := d.Move.Default == Open && len(d.there.on(group)) == 0
		return !isOpen
	})
}

// changed returns those of some scopes for which an entry would be news.
func (d *decision) changed(a aclplan.ACL, list scopes) []scope {
	return slices.DeleteFunc(slices.Clone(list.within(scopeOf(a))), func(s scope) bool { return d.has.includes(s.of(a)) })
}

// coversUnseen reports whether an entry may apply to something that the target hides. All topics of the link are known, so any other one may be
// the target's. Applications also use transactional IDs that no cluster lists yet, so those need a sign: an ACL of the target.
func (d *decision) coversUnseen(a aclplan.ACL) bool {
	s := scopeOf(a)
	needsSight := s.kind == Topic && !d.moved.has(s)
	if needsSight && !d.sees(s) || len(d.changed(a, d.unseen)) > 0 {
		return true
	}
	for wide := range s.around() {
		if !wide.isEvery() && d.unseen.has(wide) && !d.has.includes(a) && !d.sees(s) {
			return true
		}
	}
	return false
}

func (d *decision) shutsHawser(a aclplan.ACL) bool {
	concerns := d.Move != nil && a.Denies() && (a.Principal == everybody || a.Principal == d.Move.Principal)
	return concerns && a.ResourceType != Transactional
}

// shields returns the DENYs with which a pattern of transactional IDs spares those of the target, or nil if there are none. Flink and Kafka
// Streams invent new IDs, so they could not work with a list of the present ones.
func (d *decision) shields(a aclplan.ACL) (list []aclplan.ACL) {
	if a.ResourceType != Transactional || a.Principal == everybody || d.Move == nil || d.Move.Default != Closed {
		return nil
	}
	for _, s := range slices.Concat(d.changed(a, d.own), d.changed(a, d.unseen)) {
		shield := s.entry(deny, a.Principal, all)
		takes := !d.has[shield] && slices.ContainsFunc(d.Seen, func(other aclplan.ACL) bool {
			_, limits := limit(shield, other)
			return limits && !other.Denies()
		})
		isUsed := s == scopeOf(a) || len(d.live.within(s)) > 0
		if takes || isUsed || d.Refused[shield] != "" {
			return nil
		}
		list = append(list, shield)
	}
	return list
}
