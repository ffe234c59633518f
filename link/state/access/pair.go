package access

import (
	"fmt"
	"maps"
	"slices"

	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/link/state/aclplan"
)

// The two Kafkas of a pair take turns in being live, so "what the link has copied" does not say whose an ACL is. Hawser remembers an owner for each
// entry instead (rule B9). Suppose that A is live, and that B has a topic of its own:
//
//	entry                         on      kind       while B is live
//	ALLOW app WRITE on orders     A, B    Both       A loses it if B revokes it
//	ALLOW web READ on *           A       Original   it stays on A, and is narrowed again when A is live
//	ALLOW web READ on orders      B       Made       it is not copied to A
//	ALLOW hr READ on salaries     B       Own        it is not copied to A

// Kind says how an ACL or a quota belongs to the Kafkas of a pair. It is stored, so it never changes.
type Kind string

// The kinds.
const (
	Both      Kind = "BOTH"      // both Kafkas have had it, so it follows the live one
	Own       Kind = "OWN"       // only a standby has it, or had it when it became live
	Original  Kind = "ORIGINAL"  // a Kafka has had it while it was live, and the other one has not got it as it is
	Made      Kind = "MADE"      // hawser has narrowed or expanded an entry of the other Kafka into it
	Exception Kind = "EXCEPTION" // hawser has added this DENY to a pattern of the standby, because the live Kafka has revoked a part of that
	// Hawser has added these to a standby: see pair_additions.go. They need meta.Level.
	Barrier Kind = "BARRIER"
	Ban     Kind = "BAN"
	// Neighbor is Original for an entry about a topic or group that was the standby's own: see pair_neighbors.go. It needs meta.Level.
	Neighbor Kind = "NEIGHBOR"
)

// OwnersMax is the maximum number of ACLs whose owners a pair remembers, and also that of quotas. They are all in one record.
const OwnersMax = 10_000

// Owner is the kind of an entry, with the cluster ID of the Kafka that has it. That is empty for Both.
type Owner struct {
	Kind  Kind
	Kafka string
}

// Pair is what only the link to a standby knows.
type Pair struct {
	Live, Standby string // cluster IDs
	Owners        map[aclplan.ACL]Owner
	// OwnUsers are hawser's. Their ACLs differ for good reasons, so they are neither copied nor removed.
	OwnUsers []string
	// Select returns those of a list that are within the link's filters.
	Select func([]aclplan.ACL) []aclplan.ACL
	// Switched says that applications may be using the standby. It still gets the entries that have waited for that, but no entry a second time.
	Switched bool
	// Removed has the entries that ACL sync has seen disappear from the live Kafka.
	Removed map[aclplan.ACL]bool
	// Adds says that the standby may get barriers and new bans. Groups has those that both Kafkas have had, and InUndo the barriers that a
	// release is known to remove.
	Groups []string
	Adds   bool
	InUndo map[aclplan.ACL]bool
	// Left has the topics that a switch has left on the standby. Their consumers run there, so it gets no barriers.
	Left []string
	// Banned and LostUsers are the results of stored.SortUsers for the standby. BannedOnLive has the users that it had deleted while it was live.
	Banned, LostUsers, BannedOnLive []string
}

func (p *Pair) standsBy() bool { return p != nil && !p.Switched }

// isUnused reports whether the target is the standby of a pair, and no topic has opened there. A switch must still bring it each revocation.
func (f Facts) isUnused() bool {
	return f.Pair != nil && (!f.Pair.Switched || len(f.Move.MovedTopics) == 0)
}

// isMadeOnStandby reports whether hawser has derived an entry of the standby from those of the live Kafka.
func (p *Pair) isMadeOnStandby(a aclplan.ACL) bool {
	o := p.Owners[a]
	return o.Kafka == p.Standby && (o.Kind == Made || o.Kind == Exception) || p.isAdded(a)
}

func (p *Pair) isHawsers(a aclplan.ACL) bool {
	return a.OfUndo() || slices.Contains(p.OwnUsers, a.Principal)
}

// staysOnLive reports whether an entry is one of the live Kafka that the standby must not get.
func (p *Pair) staysOnLive(a aclplan.ACL) bool {
	o := p.Owners[a]
	return o.Kafka == p.Live && slices.Contains([]Kind{Own, Made, Barrier, Ban}, o.Kind) && !plant.On("own-acls-are-copied")
}

// IsNeverCopied reports whether an entry of the live Kafka belongs to hawser's users, or stays there.
func (p *Pair) IsNeverCopied(a aclplan.ACL) bool { return p.isHawsers(a) || p.staysOnLive(a) }

// lasting returns the entries of the standby that outlast hawser's locks.
func (f Facts) lasting() entries {
	copied := setOf(f.Copied)
	return setOf(slices.DeleteFunc(slices.Clone(f.Seen), func(a aclplan.ACL) bool { return f.Locks[a] && !copied[a] || f.Pair.isHawsers(a) }))
}

// LastKnown returns the ACLs that the live Kafka had when hawser last looked. A new link begins with them, so that it takes what is missing for
// revoked, and judges that as it judges any revocation. An ALLOW that the standby has lost meanwhile is left out, because it would get that again.
// An ALLOW for which the standby has an exception is left out too, because the live Kafka has revoked it already.
func (f Facts) LastKnown() []aclplan.ACL {
	has, known := f.lasting(), entries{}
	for a, o := range f.Pair.Owners {
		wasOnLive := o.Kafka == f.Pair.Live && o.Kind != Barrier || o.Kind == Both && (a.Denies() || has.includes(a))
		if wasOnLive && !f.Pair.hasException(a) {
			known[a] = true
		}
	}
	return known.list()
}

// Claims returns the entries of the standby that the link must count as its copies, although it has not created them: those that an earlier link
// has made, and the shared ones that the live Kafka has revoked. A shared DENY that equals an entry of a lock must outlast that lock too.
func (f Facts) Claims() []aclplan.ACL {
	live, copied := setOf(f.Source), setOf(f.Copied)
	claims := slices.DeleteFunc(f.lasting().list(), func(a aclplan.ACL) bool {
		o := f.Pair.Owners[a]
		isRevoked := o.Kind == Both && !live[a] && (f.Ignores == nil || !f.Ignores(a)) && !plant.On("revocation-stays-on-standby")
		return copied[a] || !isRevoked && !f.Pair.isMadeOnStandby(a)
	})
	for _, a := range f.Seen {
		isSharedDeny := a.Denies() && live[a] && f.Pair.Owners[a].Kind == Both
		if isSharedDeny && f.Locks[a] && !copied[a] {
			claims = append(claims, a)
		}
	}
	return claims
}

// offered returns those of the live Kafka's entries that the standby may get, and the ALLOWs that it must do without. Those would give a user more
// than the live Kafka does, because the DENY that limits them stays there.
func (f Facts) offered() (source, unguarded []aclplan.ACL) {
	p, has, brought := f.Pair, f.lasting(), f.Move.Brought.scopes()
	var denies []aclplan.ACL
	for _, a := range f.Source {
		if a.Denies() && p.staysOnLive(a) && p.Owners[a].Kind != Ban && !has.includes(a) && len(brought.within(scopeOf(a))) > 0 {
			denies = append(denies, a)
		}
	}
	for _, a := range f.Source {
		switch {
		case p.isHawsers(a):
		case has[a]:
			source = append(source, a)
		case p.staysOnLive(a):
		case p.Owners[a].Kind == Both && (p.Switched || has.includes(a)): // the standby has revoked it, or the filters have cut it from a pattern
		case slices.ContainsFunc(denies, func(one aclplan.ACL) bool { return limitsAllow(one, a) }):
			unguarded = append(unguarded, a)
		default:
			source = append(source, a)
		}
	}
	return source, unguarded
}

// spareRevoked keeps a standby that has become live from getting an entry again that its owner has deleted since.
func (d *decision) spareRevoked() {
	if p := d.Pair; p != nil && p.Switched {
		maps.DeleteFunc(d.wanted, func(a aclplan.ACL, _ bool) bool {
			return !d.seen[a] && (p.Owners[a].Kind == Both || p.isMadeOnStandby(a))
		})
	}
}

// isLeftByApplications reports whether the standby lists a transactional ID only because the applications of the pair have used it there before.
func (d *decision) isLeftByApplications(id scope) (is bool) {
	if id.kind != Transactional || !d.isUnused() {
		return false
	}
	for _, a := range d.there.on(id) {
		o, isKnown := d.Pair.Owners[a]
		if o.Kind == Own {
			return false
		}
		is = is || isKnown && !a.Denies()
	}
	return is
}

// Owners returns what the pair must remember after a decision. It is incomplete if the limit is reached.
func (c Copies) Owners() (owners map[aclplan.ACL]Owner, isComplete bool) {
	if c.d.Pair.Switched {
		owners = c.d.ownersAfterSwitch()
	} else {
		owners = c.d.ownersOnStandby()
		c.d.keepOwnersOfLeft(owners)
	}
	c.d.withAdditions(owners)
	isComplete = len(owners) <= OwnersMax
	for _, kind := range []Kind{Original, Neighbor, Both, Own, Made, Exception} { // a forgotten one of the first kinds does the least harm
		if len(owners) <= OwnersMax {
			break
		}
		for _, a := range setOf(slices.Collect(maps.Keys(owners))).list() {
			if len(owners) > OwnersMax && owners[a].Kind == kind {
				delete(owners, a)
			}
		}
	}
	return owners, isComplete
}

// keepOwnersOfLeft is for the topics that are still live on the standby. Their entries keep the owners from before the switch, so that the other
// Kafka follows each change once the link has those topics again.
func (d *decision) keepOwnersOfLeft(owners map[aclplan.ACL]Owner) {
	p := d.Pair
	isOfLeft := func(a aclplan.ACL, _ Owner) bool {
		return a.ResourceType == Topic && !a.IsPattern() && slices.Contains(p.Left, a.Resource)
	}
	maps.DeleteFunc(owners, func(a aclplan.ACL, o Owner) bool { return isOfLeft(a, o) && o.Kind != Own })
	for a, o := range owners {
		if isOfLeft(a, o) { // it is new, and the standby is live for its topic
			owners[a] = Owner{Original, p.Standby}
		}
	}
	for a, o := range p.Owners {
		isRevoked := o.Kind == Original && !d.seen[a] // the other Kafka has never got it
		if isOfLeft(a, o) && !isRevoked {
			owners[a] = o
		}
	}
}

// Waiting returns the entries that a left topic gets when it opens on the live Kafka: the ALLOWs of its producers, and what is new. onLive has the
// entries of that Kafka. An ALLOW is left out if a DENY limits it that stays on the standby.
func (p *Pair) Waiting(topic string, onLive []aclplan.ACL) []aclplan.ACL {
	has, waiting, staying := setOf(onLive), entries{}, []aclplan.ACL{}
	for a, o := range p.Owners {
		switch part := a.Only(topic); {
		case o.Kafka != p.Standby, !a.AppliesTo(topic), has.includes(part):
		case o.Kind == Original:
			waiting[part] = true
		default:
			staying = append(staying, a)
		}
	}
	return slices.DeleteFunc(waiting.list(), func(a aclplan.ACL) bool {
		return slices.ContainsFunc(staying, func(one aclplan.ACL) bool { return limitsAllow(one, a) })
	})
}

func (d *decision) ownerOfCopy(a aclplan.ACL) Owner {
	if exception := (Owner{Exception, d.Pair.Standby}); d.exceptions[a] || d.Pair.Owners[a] == exception && !d.onLive[a] {
		return exception
	}
	if d.onLive[a] || d.Pair.Owners[a].Kind == Both {
		return Owner{Kind: Both}
	}
	return Owner{Made, d.Pair.Standby}
}

// ownersAfterSwitch adds only the last copies. Whatever else appears or goes on the new live Kafka is a change that the old one must follow.
func (d *decision) ownersAfterSwitch() map[aclplan.ACL]Owner {
	owners := maps.Collect(maps.All(d.Pair.Owners))
	for a := range d.lasting() {
		if d.copied[a] && d.wanted[a] {
			owners[a] = d.ownerOfCopy(a)
		} else if d.copied[a] && d.Pair.isMadeOnStandby(a) {
			delete(owners, a)
		}
	}
	return owners
}

func (d *decision) ownersOnStandby() map[aclplan.ACL]Owner {
	p, has, owners := d.Pair, d.lasting(), map[aclplan.ACL]Owner{}
	var others []aclplan.ACL
	for a := range has {
		if d.onLive[a] || d.copied[a] {
			owners[a] = d.ownerOfCopy(a)
		} else {
			others = append(others, a)
		}
	}
	for _, a := range p.Select(others) {
		switch was := p.Owners[a]; {
		case has[a] && owners[a].Kind != "":
		case was.Kind == Both, was.Kafka == p.Standby:
			owners[a] = was
		default:
			owners[a] = Owner{Own, p.Standby}
		}
	}
	for a := range d.onLive {
		switch was := p.Owners[a]; {
		case has[a], p.isHawsers(a):
		case p.staysOnLive(a), was.Kind == Both && has.includes(a), d.wasRevokedOnStandby(a):
			owners[a] = was
		case p.Adds && d.isOfNeighbor(a):
			owners[a] = Owner{Neighbor, p.Live}
		default:
			owners[a] = Owner{Original, p.Live}
		}
	}
	for _, a := range d.unrevoked() {
		owners[a] = p.Owners[a]
	}
	return owners
}

// Differences names the entries that stay on one Kafka, and that give users other access to the link's topics and groups than the other Kafka does.
func (c Copies) Differences() (notes []aclplan.AccessNote) {
	d, p := c.d, c.d.Pair
	if !p.standsBy() {
		return nil
	}
	owners, isComplete := c.Owners()
	has, brought := d.lasting(), d.Move.Brought.scopes()
	onLive, onStandby := setOf(d.unguarded), entries{}
	for a, o := range owners {
		switch {
		case d.onLive[a] && d.wasRevokedOnStandby(a):
			onLive[a] = true
		case len(brought.within(scopeOf(a))) == 0, o.Kind == Ban && slices.Contains(p.BannedOnLive, a.Principal):
		case p.staysOnLive(a) && d.onLive[a] && !has.includes(a):
			onLive[a] = true
		case o == Owner{Own, p.Standby} && !d.onLive.includes(a):
			onStandby[a] = true
		}
	}
	add := func(subject, who string, list entries) {
		if len(list) > 0 {
			notes = append(notes, aclplan.AccessNote{Code: CodeDiffers, Subject: subject,
				Fix:  "create them on the other Kafka too, or delete them, or acknowledge this",
				Text: fmt.Sprintf("Only the %s has these ACLs, and hawser does not copy them, so a switch changes who has access: %s.", who, listed(list.list()))})
		}
	}
	add("source", "live Kafka", onLive)
	notes = append(notes, d.lockedOut(onStandby)...)
	add("standby", "standby", onStandby)
	notes = slices.Concat(notes, d.exceptionNotes(), d.userNotes())
	if !isComplete {
		notes = append(notes, aclplan.AccessNote{Code: CodeDiffers, Subject: "limit", Fix: "leave some out of acl.filters, or acknowledge this",
			Text: fmt.Sprintf("The Kafkas have more than %d different ACLs, so hawser cannot remember which of them both have had. The standby can keep "+
				"an ACL that the live Kafka has revoked.", OwnersMax)})
	}
	return notes
}

// lockedOut takes those DENYs out of the standby's own entries that keep a producer of the live Kafka from a topic, as the lock of an earlier move
// does. A failover leaves them, so neither Kafka would accept that producer.
func (d *decision) lockedOut(own entries) []aclplan.AccessNote {
	var denies []aclplan.ACL
	for _, a := range own.list() {
		isStopped := func(allow aclplan.ACL) bool { return allow.LetsWrite(a.Resource) && limitsAllow(a, allow) }
		if a.IsWriteLock(a.Resource) && slices.ContainsFunc(d.Source, isStopped) {
			denies = append(denies, a)
			delete(own, a)
		}
	}
	if len(denies) == 0 {
		return nil
	}
	return []aclplan.AccessNote{{Code: CodeDiffers, Subject: "producers", IsError: true,
		Fix:  "delete them on the standby, which hawser then locks itself, or acknowledge this",
		Text: fmt.Sprintf("The standby has these ACLs of its own, so producers of the live Kafka could not write there after a failover: %s.", listed(denies))}}
}
