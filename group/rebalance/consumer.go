package rebalance

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/hawserio/hawser/kafka"
)

// Kind is the protocol of a group in which the broker assigns.
type Kind string

// The kinds, by Kafka's names.
const (
	KindConsumer Kind = "consumer" // KIP-848
	KindShare    Kind = "share"    // KIP-932: members share partitions, so they revoke none
	KindStreams  Kind = "streams"  // KIP-1071: members get the tasks of a topology
)

// ConsumerState is the state of a consumer group. It is computed and never stored.
type ConsumerState string

// The states, by Kafka's names.
const (
	ConsumerEmpty       ConsumerState = "Empty"
	ConsumerAssigning   ConsumerState = "Assigning"   // a new target assignment must be computed
	ConsumerReconciling ConsumerState = "Reconciling" // members move towards the target assignment
	ConsumerStable      ConsumerState = "Stable"
	ConsumerNotReady    ConsumerState = "NotReady" // the topics do not fit the topology of a streams group
)

// MemberState is the state of a member between its assignment and the target, with Kafka's numbers.
type MemberState int8

// The member's states.
const (
	MemberStable     MemberState = 0 // it has the target assignment of its epoch
	MemberUnrevoked  MemberState = 1 // it must revoke partitions first
	MemberUnreleased MemberState = 2 // it waits for partitions that others have not revoked yet
)

// Special epochs.
const (
	EpochJoin        = 0  // the member joins, or joins again
	EpochLeave       = -1 // it leaves for good
	EpochLeaveStatic = -2 // a static member leaves temporarily and keeps its partitions
)

// Assignment has the partitions of each topic, rising. It is never changed in place.
type Assignment map[kafka.TopicID][]int32

// Equal reports whether two assignments have the same partitions.
func (a Assignment) Equal(b Assignment) bool { return maps.EqualFunc(a, b, slices.Equal[[]int32]) }

// Topics returns the topics in a fixed order.
func (a Assignment) Topics() []kafka.TopicID {
	return slices.SortedFunc(maps.Keys(a), func(x, y kafka.TopicID) int { return slices.Compare(x[:], y[:]) })
}

func (a Assignment) has(topic kafka.TopicID, p int32) bool {
	_, ok := slices.BinarySearch(a[topic], p)
	return ok
}

// add, addAll and remove change an assignment that is still being built.
func (a Assignment) add(topic kafka.TopicID, p int32) {
	if at, ok := slices.BinarySearch(a[topic], p); !ok {
		a[topic] = slices.Insert(a[topic], at, p)
	}
}

func (a Assignment) addAll(b Assignment) {
	for topic, list := range b {
		a[topic] = slices.Compact(slices.Sorted(slices.Values(slices.Concat(a[topic], list))))
	}
}

func (a Assignment) remove(topic kafka.TopicID, p int32) {
	a[topic] = slices.DeleteFunc(a[topic], func(other int32) bool { return other == p })
	if len(a[topic]) == 0 {
		delete(a, topic)
	}
}

// within reports whether b contains all of a.
func (a Assignment) within(b Assignment) bool {
	for topic, list := range a {
		for _, p := range list {
			if !b.has(topic, p) {
				return false
			}
		}
	}
	return true
}

// Subscription is the stored data of a member.
type Subscription struct {
	InstanceID *string // nil for a dynamic member
	RackID     *string
	Client     Client
	Topics     []string
	Regex      string // of topic names; empty for none
	Rebalance  time.Duration
	Assignor   string         // requested server-side assignor; empty for the default
	Classic    *ClassicMember // set for a member of the classic protocol
	Process    Process        // only in a streams group
}

func (s Subscription) sameTopics(o Subscription) bool {
	return slices.Equal(s.Topics, o.Topics) && s.Regex == o.Regex
}

func (s Subscription) equal(o Subscription) bool {
	same := func(a, b *string) bool { return a == b || a != nil && b != nil && *a == *b }
	return s.sameTopics(o) && same(s.InstanceID, o.InstanceID) && same(s.RackID, o.RackID) && s.Client == o.Client &&
		s.Rebalance == o.Rebalance && s.Assignor == o.Assignor && s.Classic.equal(o.Classic) &&
		s.Process.assignsAlike(o.Process) && s.Process.Endpoint == o.Process.Endpoint
}

// Current is the current assignment of a member.
type Current struct {
	Epoch, Previous int32
	State           MemberState
	Assigned        Assignment
	Revoking        Assignment // partitions to revoke
	// Since has the epoch in which a member of a streams group has got each active task.
	Since map[kafka.PartitionID]int32
}

func (c Current) equal(o Current) bool {
	return c.Epoch == o.Epoch && c.Previous == o.Previous && c.State == o.State && c.Assigned.Equal(o.Assigned) &&
		c.Revoking.Equal(o.Revoking)
}

// ConsumerMember is one member.
type ConsumerMember struct {
	ID string
	Subscription
	Current
	subscribed bool // its subscription was read from the log, not only its assignment
}

// Resolved has the topics that match a regular expression.
type Resolved struct {
	Topics   []string // rising
	Revision int64    // revision of the catalog when it was matched
	At       time.Time
}

// Change is one stored record of a group. Exactly one of its pointers or flags is set. Apply makes the change.
type Change struct {
	Member string // the member, if it is a record of one

	Epoch  *EpochChange  // the group's epoch
	Target *int32        // the epoch of the target
	Put    *Subscription // member
	Gone   bool          // member removed
	Assign *Assignment   // member's target
	Unplan bool          // member's target removed
	Now    *Current      // member's assignment
	Drop   bool          // member's assignment removed
	Regex  string        // a regular expression
	Topics *Resolved     // its topics; nil with Regex: removed

	Topology *Topology // of a streams group
}

// EpochChange raises the group's epoch. Hash is the hash of the subscribed topics' metadata.
type EpochChange struct {
	Epoch int32
	Hash  int64
	Ready bool // the topics fit the topology of a streams group
}

// ConsumerLimits has the limits of a consumer group.
type ConsumerLimits struct {
	Session time.Duration // group.consumer.session.timeout.ms
	MaxSize int           // group.consumer.max.size
}

// Consumer is a group of the consumer protocol (KIP-848), in which the broker assigns partitions. Members report their subscription
// and partitions in heartbeats, and learn which partitions to revoke and to take. Beat, Tick and Leave only decide and return
// changes. When these are stored, Apply makes them. Timers are not stored.
//
// Share groups and streams groups are variants of it. See Kind.
type Consumer struct {
	kind Kind
	streamsState
	limits  ConsumerLimits
	epoch   int32
	hash    int64
	target  int32 // epoch of the target assignment
	members map[string]*ConsumerMember
	statics map[string]string     // member id by instance id
	targets map[string]Assignment // by member id
	regexes map[string]Resolved
	owners  map[kafka.TopicID]map[int32]string // who has a partition, or must still revoke it

	sessions map[string]time.Time // when the session of a member expires
	revokes  map[string]revoke    // until when a member must revoke its partitions
	matched  map[string]match     // when expressions were last matched; clones share it
	seen     *view                // cache: the subscribed topics at one revision of the catalog
}

type match struct {
	revision int64
	at       time.Time
	topics   []string // differ from those of the group if they could not be stored
}

type revoke struct {
	epoch int32
	by    time.Time
}

// NewConsumer returns an empty group of the consumer protocol.
func NewConsumer(limits ConsumerLimits) *Consumer { return NewOfKind(KindConsumer, limits) }

// Creation returns the first changes of a share group or streams group. As in Kafka, it begins with epoch 1, which members get while they wait for
// the first assignment.
func Creation() []Change {
	first := int32(1)
	return []Change{{Epoch: &EpochChange{Epoch: first}}, {Target: &first}}
}

// NewOfKind returns an empty group.
func NewOfKind(kind Kind, limits ConsumerLimits) *Consumer {
	return &Consumer{kind: kind, streamsState: streamsState{progress: map[string]Progress{}},
		limits: limits, members: map[string]*ConsumerMember{}, statics: map[string]string{}, targets: map[string]Assignment{},
		regexes: map[string]Resolved{}, owners: map[kafka.TopicID]map[int32]string{}, sessions: map[string]time.Time{},
		revokes: map[string]revoke{},
		matched: map[string]match{}}
}

// Limit changes the limits. Current sessions keep their end until the next heartbeat.
func (g *Consumer) Limit(limits ConsumerLimits) { g.limits = limits }

// clone returns a copy to try changes on, without timers.
func (g *Consumer) clone() *Consumer {
	c := *g
	c.members, c.statics, c.targets = maps.Clone(g.members), maps.Clone(g.statics), maps.Clone(g.targets)
	c.regexes = maps.Clone(g.regexes)
	c.owners = make(map[kafka.TopicID]map[int32]string, len(g.owners))
	for topic, list := range g.owners {
		c.owners[topic] = maps.Clone(list)
	}
	c.sessions, c.revokes, c.progress = map[string]time.Time{}, map[string]revoke{}, maps.Clone(g.progress)
	return &c
}

// Apply makes a stored change. Only Apply changes the stored state.
func (g *Consumer) Apply(c Change) {
	g.endpoints = nil
	switch {
	case c.Epoch != nil:
		g.epoch, g.hash, g.ready = c.Epoch.Epoch, c.Epoch.Hash, c.Epoch.Ready
	case c.Topology != nil:
		g.topology = c.Topology
	case c.Target != nil:
		g.target = *c.Target
	case c.Put != nil:
		g.put(c.Member, *c.Put)
	case c.Gone:
		g.gone(c.Member)
	case c.Assign != nil:
		g.targets[c.Member] = *c.Assign
	case c.Unplan:
		delete(g.targets, c.Member)
	case c.Now != nil:
		g.move(c.Member, *c.Now)
	case c.Drop:
		if g.members[c.Member] != nil {
			g.move(c.Member, Current{})
		}
	case c.Topics != nil:
		g.regexes[c.Regex], g.seen = *c.Topics, nil
	default:
		delete(g.regexes, c.Regex)
		g.seen = nil
	}
}

// member returns a copy of the member to change, so that clones of the group stay unchanged.
func (g *Consumer) member(id string) *ConsumerMember {
	m := ConsumerMember{ID: id}
	if old := g.members[id]; old != nil {
		m = *old
	}
	g.members[id] = &m
	return &m
}

func (g *Consumer) put(id string, s Subscription) {
	m := g.member(id)
	if old := m.InstanceID; old != nil && g.statics[*old] == id {
		delete(g.statics, *old)
	}
	m.Subscription, m.subscribed = s, true
	if s.InstanceID != nil {
		g.statics[*s.InstanceID] = id
	}
	g.seen = nil
}

func (g *Consumer) gone(id string) {
	m := g.members[id]
	if m == nil {
		return
	}
	g.move(id, Current{})
	if m.InstanceID != nil && g.statics[*m.InstanceID] == id {
		delete(g.statics, *m.InstanceID)
	}
	delete(g.members, id)
	delete(g.sessions, id)
	delete(g.revokes, id)
	delete(g.progress, id)
	if len(g.members) == 0 {
		g.shutdown = ""
	}
	g.seen = nil
}

func (g *Consumer) move(id string, to Current) {
	m := g.member(id)
	if g.kind == KindShare {
		m.Current = to
		return
	}
	for _, held := range []Assignment{m.Assigned, m.Revoking} {
		for topic, list := range held {
			for _, p := range list {
				if g.owners[topic][p] == id {
					delete(g.owners[topic], p)
				}
			}
			if len(g.owners[topic]) == 0 {
				delete(g.owners, topic)
			}
		}
	}
	m.Current = to
	for _, held := range []Assignment{to.Assigned, to.Revoking} {
		for topic, list := range held {
			if g.owners[topic] == nil {
				g.owners[topic] = map[int32]string{}
			}
			for _, p := range list {
				g.owners[topic][p] = id
			}
		}
	}
}

// Wake starts the sessions of members that were read from the log. It removes members without a subscription, which are left from an
// incomplete removal.
func (g *Consumer) Wake(now time.Time) {
	for id, m := range g.members {
		if !m.subscribed {
			g.gone(id)
			continue
		}
		g.Heard(id, now)
	}
}

// Heard restarts the member's session, and the deadline for partitions that it must revoke.
func (g *Consumer) Heard(id string, now time.Time) {
	m := g.members[id]
	if m == nil {
		return
	}
	session := g.limits.Session
	if m.Classic != nil {
		session = m.Classic.Session
	}
	g.sessions[id] = now.Add(session)
	if r, ok := g.revokes[id]; m.Classic != nil && ok && r.epoch == m.Epoch {
		return // it was told to join again
	}
	if m.State != MemberUnrevoked {
		delete(g.revokes, id)
	} else if r, ok := g.revokes[id]; !ok || r.epoch != m.Epoch {
		g.revokes[id] = revoke{m.Epoch, now.Add(m.Rebalance)}
	}
}

// After returns the group with the changes, without timers.
func (g *Consumer) After(changes []Change) *Consumer {
	if len(changes) == 0 {
		return g
	}
	c := g.clone()
	for _, change := range changes {
		c.Apply(change)
	}
	return c
}

// Kind, Epoch and TargetEpoch, State, Assignor, Members and TargetOf describe the group.
func (g *Consumer) Kind() Kind                       { return g.kind }
func (g *Consumer) Epoch() int32                     { return g.epoch }
func (g *Consumer) TargetEpoch() int32               { return g.target }
func (g *Consumer) TargetOf(id string) Assignment    { return g.targets[id] }
func (g *Consumer) Member(id string) *ConsumerMember { return g.members[id] }

// Members returns the members by id. Do not change them.
func (g *Consumer) Members() []*ConsumerMember {
	return slices.SortedFunc(maps.Values(g.members), func(a, b *ConsumerMember) int { return cmp.Compare(a.ID, b.ID) })
}

// State computes the state from epochs and members.
func (g *Consumer) State() ConsumerState {
	switch {
	case len(g.members) == 0:
		return ConsumerEmpty
	case g.kind == KindShare:
		return ConsumerStable
	case g.kind == KindStreams && !g.ready:
		return ConsumerNotReady
	case g.epoch > g.target:
		return ConsumerAssigning
	}
	for _, m := range g.members {
		if m.State != MemberStable || m.Epoch != g.target {
			return ConsumerReconciling
		}
	}
	return ConsumerStable
}

// Subscribed reports whether a member subscribes to the topic.
func (g *Consumer) Subscribed(topic string) bool {
	if g.kind == KindStreams {
		return slices.Contains(g.Topics(), topic)
	}
	for _, m := range g.members {
		if slices.Contains(m.Topics, topic) || m.Regex != "" && slices.Contains(g.regexes[m.Regex].Topics, topic) {
			return true
		}
	}
	return false
}

// Topics returns the sorted topics that the members read.
func (g *Consumer) Topics() (names []string) {
	for _, m := range g.members {
		names = append(names, g.topicsOf(m)...)
	}
	if g.topology != nil && len(g.members) > 0 {
		for _, s := range g.topology.Subtopologies {
			names = append(names, s.Inputs()...)
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(names)))
}

// Everything returns the changes that delete everything stored about the group.
func (g *Consumer) Everything() []Change {
	var list []Change
	for _, m := range g.Members() {
		list = append(list, g.removal(m.ID)...)
	}
	for _, regex := range slices.Sorted(maps.Keys(g.regexes)) {
		list = append(list, Change{Regex: regex})
	}
	return list
}

func (g *Consumer) removal(id string) []Change {
	return []Change{{Member: id, Drop: true}, {Member: id, Unplan: true}, {Member: id, Gone: true}}
}

// Commit returns an error code if an OffsetCommit is not allowed. A group without members allows all clients that send no epoch.
func (g *Consumer) Commit(memberID string, instanceID *string, epoch int32, transactional bool) kafka.ErrorCode {
	anonymous := epoch < 0 && memberID == "" && instanceID == nil
	if epoch < 0 && len(g.members) == 0 || transactional && anonymous {
		return kafka.None
	}
	return g.CheckEpoch(memberID, epoch)
}

// CheckEpoch returns an error code if the member is not in the group with this epoch.
func (g *Consumer) CheckEpoch(memberID string, epoch int32) kafka.ErrorCode {
	m := g.members[memberID]
	switch {
	case m == nil:
		return kafka.UnknownMemberID
	case m.Epoch != epoch && m.Classic != nil:
		return kafka.IllegalGeneration
	case m.Epoch != epoch:
		return kafka.StaleMemberEpoch
	}
	return kafka.None
}

// Next returns when Tick has something to do; zero for never.
func (g *Consumer) Next() time.Time {
	var next time.Time
	for _, t := range g.sessions {
		if next.IsZero() || t.Before(next) {
			next = t
		}
	}
	for _, r := range g.revokes {
		if next.IsZero() || r.by.Before(next) {
			next = r.by
		}
	}
	return next
}
