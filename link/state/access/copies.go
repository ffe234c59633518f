package access

import (
	"cmp"
	"maps"
	"slices"

	"github.com/hawserio/hawser/link/state/aclplan"
)

// CopiesMax is the maximum number of ACLs that a link copies to its target. They are all in the link's record.
const CopiesMax = 5000

// Facts has the ACLs of both clusters of a link that pushes.
type Facts struct {
	// Source has the entries that the link selects. Ignores reports whether its filters no longer concern a copy. It can be nil.
	Source  []aclplan.ACL
	Ignores func(aclplan.ACL) bool
	// Seen has all entries of the target. Copied and Locks have those that are hawser's, or are about to be. An entry can be in both.
	Seen, Copied []aclplan.ACL
	Locks        map[aclplan.ACL]bool
	Refused      map[aclplan.ACL]string // with the target's words
	Locked       []aclplan.Locked
	// Readable has the locked topics of a move that are ready for consumers. Open has those that open now, and for a push by hand, the complete ones.
	Readable, Open []string
	Move           *Move // nil for a push by hand
	Pair           *Pair // nil unless the target is a standby, which also has Move
	// Revoked has the ALLOWs that the target had lost when their topics or groups returned. It does not get them again.
	Revoked []aclplan.ACL
	// LacksNetworks says that the target is not known to match a network as the host of an entry.
	LacksNetworks bool
}

// Copies is the result of Decide.
type Copies struct {
	// Wanted has the entries that the link should own on the target, also the refused ones.
	Wanted []aclplan.ACL
	d      *decision
}

type decision struct {
	Facts
	estate
	source, seen, copied entries
	has                  entries       // those that were seen, and that outlast the locks
	others               []aclplan.ACL // those of them that are the target's own
	there, listed        index         // of Seen, and of others
	denies               map[string][]aclplan.ACL
	locked               map[scope]aclplan.Locked
	lockedNames          scopes
	revoked              index
	revokedNames         scopes
	anchors              scopes // on which the target gets entries as the source has them

	wanted  entries
	closing []scope // that get entries, now or when their topics open
	reasons map[aclplan.ACL]reason
	partial entries // those with a reason of which the target gets a part

	withheld []aclplan.AccessNote // see withholdRevocations

	// Only a pair has these: all entries of the live Kafka, the second result of offered, and the DENYs of addExceptions.
	onLive     entries
	unguarded  []aclplan.ACL
	exceptions entries
	// added has the barriers and bans that are due or not gone yet, and dueBans the bans that are due.
	added   map[aclplan.ACL]Kind
	dueBans []aclplan.ACL
	// usedTopics has the standby's own topics that accept writes, and neighbors the users who may write to one of them.
	usedTopics scopes
	neighbors  map[string]bool
	unbanned   []string // the principals of the bans that the standby cannot get
}

// Decide returns what the target should have now. Hawser's own ALLOWs must arrive first, then the DENYs, and then the other ALLOWs. Entries go
// after that, in the opposite order. The next decision may then remove what they have replaced.
func Decide(f Facts) Copies {
	d := newDecision(f.withoutAdditions())
	list := d.source.list()
	for _, a := range list {
		if why := d.obstacle(a); why == fits || why == shutsHawser && d.obstacle(d.pass(scopeOf(a))) == fits {
			d.anchors = append(d.anchors, scopeOf(a))
		}
	}
	d.anchors = sorted(d.anchors)
	for _, a := range list {
		if a.Denies() {
			d.addDeny(a)
		}
	}
	for _, a := range list {
		switch {
		case d.allowsHawser(a): // on a target that is open without ACLs, a pass closes what this entry has closed on the source
			d.close(d.narrow(d.pass(scopeOf(a)), d.isFree))
		case !a.Denies():
			d.addAllow(a)
		}
	}
	d.spareMovedGroups()
	d.addExceptions()
	d.withholdRevocations()
	d.keepCopies(false)
	d.addPasses()
	d.keepCopies(true)
	d.spareRevoked()
	d.spareNeighbors()
	wanted := slices.DeleteFunc(d.wanted.list(), func(a aclplan.ACL) bool { return d.has[a] && !d.copied[a] })
	if f.Pair != nil {
		wanted = append(wanted, d.additions(f, CopiesMax-len(wanted))...)
	}
	return Copies{wanted, d}
}

// allowsHawser reports whether an entry is an ALLOW for one of hawser's own users. No application needs it, and it would outlast the move.
func (f Facts) allowsHawser(a aclplan.ACL) bool {
	return f.Move != nil && !a.Denies() && slices.Contains(f.Move.OwnUsers, a.Principal)
}

// listsEverything reports whether the target's own ACLs cover all resources. No probe can show its default then, but the default never applies.
func (f Facts) listsEverything() bool {
	copied := setOf(f.Copied)
	own := indexOf(slices.DeleteFunc(slices.Clone(f.Seen), func(a aclplan.ACL) bool { return copied[a] || f.Locks[a] }))
	return !slices.ContainsFunc([]scope{every(Topic), every(Group), every(Transactional), theCluster}, func(s scope) bool { return len(own.on(s)) == 0 })
}

func (f Facts) mayBeOpen() bool { return f.Move == nil || f.Move.Default != Closed }

// MayBeOpen reports whether the first ACL of a resource could close it on the target.
func (c Copies) MayBeOpen() bool { return c.d.mayBeOpen() }

func newDecision(f Facts) *decision {
	if f.Move != nil && f.Move.Default == Unknown && f.listsEverything() {
		f.Move = new(*f.Move)
		f.Move.Default = Closed
	}
	var onLive entries
	var unguarded []aclplan.ACL
	if f.Pair != nil {
		onLive = setOf(f.Source)
		f.Source, unguarded = f.offered()
	}
	if f.LacksNetworks && f.mayBeOpen() {
		f.Source = slices.Concat(f.Source, closers(f.Source))
	}
	d := &decision{Facts: f, source: setOf(f.Source), seen: setOf(f.Seen), copied: setOf(f.Copied), has: entries{}, there: indexOf(f.Seen),
		denies: map[string][]aclplan.ACL{}, locked: map[scope]aclplan.Locked{}, wanted: entries{}, reasons: map[aclplan.ACL]reason{}, partial: entries{},
		onLive: onLive, unguarded: unguarded, exceptions: entries{}}
	for _, a := range f.Seen {
		d.has[a] = d.copied[a] || !f.Locks[a]
		if d.has[a] && !d.copied[a] {
			d.others = append(d.others, a)
		}
	}
	d.listed = indexOf(d.others)
	for _, a := range f.Source {
		if a.Denies() {
			d.denies[a.Principal] = append(d.denies[a.Principal], a)
		}
	}
	for _, l := range f.Locked {
		d.locked[named(Topic, l.Topic)] = l
	}
	d.lockedNames = sorted(slices.Collect(maps.Keys(d.locked)))
	d.revoked = indexOf(f.Revoked)
	d.revokedNames = sorted(slices.Collect(maps.Keys(d.revoked)))
	d.live = d.lockedNames
	if f.Move != nil {
		d.findOwners()
		d.findNeighbors()
	}
	return d
}

// parts returns the scopes on which a pattern is repeated if it cannot be copied, the wider ones first.
func (d *decision) parts(a aclplan.ACL) scopes {
	s, unlisted := scopeOf(a), Closed
	if d.Move != nil {
		unlisted = d.Move.Default
	}
	names := slices.DeleteFunc(slices.Clone(d.live.within(s)), func(name scope) bool {
		staysOpen := unlisted == Open && len(d.there.on(name)) == 0
		return name.kind != Topic && s.isEvery() && staysOpen
	})
	if unlisted == Closed && s.kind == Topic && !a.Denies() {
		return names
	}
	return sorted(names, d.anchors.within(s))
}

// narrow returns an entry, or those of its parts that are possible.
func (d *decision) narrow(a aclplan.ACL, possible func(aclplan.ACL) bool) []aclplan.ACL {
	if possible(a) {
		return []aclplan.ACL{a}
	}
	found := entries{}
	add := func(part aclplan.ACL) {
		if !found.includes(part) && possible(part) {
			found[part] = true
		}
	}
	for _, s := range d.parts(a) {
		part := s.of(a)
		add(part)
		if a.Operation == all && !a.Denies() && !s.isPrefix { // a missing DENY may concern only one operation
			for _, part.Operation = range operations[s.kind] {
				add(part)
			}
		}
	}
	return found.list()
}

func (d *decision) isFree(a aclplan.ACL) bool { return d.obstacle(a) == fits }

// addDeny turns a DENY for everybody, which would stop hawser too, into one for each principal whose ALLOW it limits.
func (d *decision) addDeny(a aclplan.ACL) {
	d.reasons[a] = d.obstacle(a)
	each := entries{a: true}
	if d.reasons[a] == shutsHawser {
		for _, other := range d.Source {
			if part, limits := limit(a, other); limits && !other.Denies() {
				each[scopeOf(a).of(part)] = true
			}
		}
		d.close(d.narrow(d.pass(scopeOf(a)), d.isFree))
	}
	for one := range each {
		for _, part := range d.narrow(one, d.isFree) {
			d.wanted[part], d.partial[a] = true, true
		}
	}
}

func (d *decision) close(list []aclplan.ACL) {
	for _, a := range list {
		d.closing = append(d.closing, scopeOf(a))
	}
}

func (d *decision) addAllow(a aclplan.ACL) {
	d.reasons[a] = d.obstacle(a)
	if !d.isGuarded(a) {
		d.reasons[a] = cmp.Or(d.reasons[a], lacksDeny)
		if d.LacksNetworks && NeedsNetworks(d.Source)(a) {
			d.reasons[a] = lacksNetworks
		}
	} else if shields := d.shields(a); d.reasons[a] != fits && shields != nil {
		maps.Copy(d.wanted, setOf(shields))
		d.wanted[a], d.partial[a] = true, true
		return
	}
	parts := d.narrow(a, func(part aclplan.ACL) bool { return d.isFree(part) && d.isGuarded(part) })
	d.partial[a] = len(parts) > 0
	for _, part := range parts {
		if d.has[part] || !d.opens(part) {
			d.wanted[part] = true
		} else {
			d.standIn(part)
		}
	}
}

// isGuarded reports whether the target gets each DENY that limits an ALLOW. One that it has already stays while the link's own names have them.
func (d *decision) isGuarded(a aclplan.ACL) bool {
	principals := []string{a.Principal, everybody}
	if a.Principal == everybody {
		principals = slices.Collect(maps.Keys(d.denies))
	}
	for _, principal := range principals {
		for _, one := range d.denies[principal] {
			part, limits := limit(one, a)
			onlyHawser := a.Principal == everybody && principal != everybody && d.shutsHawser(one)
			if !limits || onlyHawser || d.gets(part) {
				continue
			}
			s := scopeOf(part)
			if !d.has.includes(s.of(a)) || slices.ContainsFunc(d.live.within(s), func(name scope) bool { return !d.gets(name.of(part)) }) {
				return false
			}
		}
	}
	return true
}

// gets reports whether the target will deny something.
func (d *decision) gets(part aclplan.ACL) bool {
	for _, one := range []aclplan.ACL{part, forEverybody(part)} {
		for wide := range d.wanted.including(one) {
			if d.seen[wide] || d.Refused[wide] == "" {
				return true
			}
		}
	}
	return false
}

// opens reports whether an ALLOW must wait, because the target lacks the DENYs that keep a locked topic closed.
func (d *decision) opens(a aclplan.ACL) bool {
	s := scopeOf(a)
	anybodyWrites := a.Principal == everybody && a.LetsWrite(a.Resource)
	mayLock := d.Move != nil && d.Move.Unfinished && (s.isPrefix || !slices.Contains(d.Open, s.name))
	return anybodyWrites && mayLock || slices.ContainsFunc(d.lockedNames.within(s), func(name scope) bool {
		denies, possible := d.locked[name].Denies(a)
		return !possible || slices.ContainsFunc(denies, func(one aclplan.ACL) bool { return !d.seen[one] })
	})
}

// standIn gives single topics what they can have of an ALLOW that waits.
func (d *decision) standIn(a aclplan.ACL) {
	s := scopeOf(a)
	d.closing = append(d.closing, s)
	for _, topic := range d.Open {
		if name := named(Topic, topic); s.includes(name) {
			d.wanted[name.of(a)] = true
		}
	}
	for _, topic := range d.Readable {
		if a.LetsRead(topic) {
			part := named(Topic, topic).of(a)
			part.Operation = read
			d.wanted[part] = true
		}
	}
}

// spareMovedGroups leaves out the new entries that concern only groups that have moved. The target has got them, and may have deleted them since.
func (d *decision) spareMovedGroups() {
	var spared, granted []aclplan.ACL
	for a := range d.wanted {
		switch {
		case d.Move == nil, a.ResourceType != Group, d.has[a]:
		case d.source[a] && d.Move.Moved.Owns(a):
			spared = append(spared, a)
		case !a.Denies():
			granted = append(granted, a)
		}
	}
	for _, a := range spared {
		if !a.Denies() || !slices.ContainsFunc(granted, func(other aclplan.ACL) bool { _, limits := limit(a, other); return limits }) {
			delete(d.wanted, a)
		}
	}
}

// pass returns the entry with which hawser keeps its access to a scope.
func (d *decision) pass(s scope) aclplan.ACL { return s.entry(allow, d.Move.Principal, all) }

// addPasses is for a target that may be open without ACLs. The first ACL of a resource denies it to all others.
func (d *decision) addPasses() {
	if d.Move == nil || d.Move.Default == Closed {
		return
	}
	d.close(slices.Collect(maps.Keys(d.wanted)))
	for _, s := range sorted(d.closing) {
		pass := d.pass(s)
		isUsed := s.kind == Topic || s.kind == Group
		if !isUsed || len(d.listed.on(s)) > 0 || d.wanted.includes(pass) {
			continue
		}
		parts := d.narrow(pass, d.isFree)
		if slices.ContainsFunc(parts, func(a aclplan.ACL) bool { return d.Refused[a] != "" }) {
			maps.DeleteFunc(d.wanted, func(a aclplan.ACL, _ bool) bool { return !d.has[a] && s.includes(scopeOf(a)) })
		}
		maps.Copy(d.wanted, setOf(parts))
	}
}
