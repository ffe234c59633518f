package rebalance

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"hash/fnv"
	"maps"
	"slices"
	"time"

	"github.com/hawserio/hawser/kafka"
)

// Catalog has the topics at one revision of the metadata.
type Catalog interface {
	Revision() int64
	// Topic finds a topic by name.
	Topic(name string) (id kafka.TopicID, partitions int32, ok bool)
}

// Beat is a ConsumerGroupHeartbeat request. Nil fields have not changed since the last one.
type Beat struct {
	MemberID   string // never empty
	InstanceID *string
	RackID     *string
	Client     Client
	Epoch      int32
	Rebalance  time.Duration // negative: not set
	Topics     []string      // nil: not set
	Regex      *string       // nil: not set; empty: none
	Assignor   *string
	Owned      *Assignment // partitions of the member; nil: not set
	// Resolve returns the topics that match a regular expression and that the member may see. It is called only if necessary.
	Resolve func(regex string) ([]string, error)
}

// BeatAnswer is the response to a heartbeat. Assignment is nil if the member has it already.
type BeatAnswer struct {
	Code       kafka.ErrorCode
	Message    string
	Epoch      int32
	Assignment *Assignment
}

func refuse(code kafka.ErrorCode, format string, args ...any) BeatAnswer {
	return BeatAnswer{Code: code, Message: fmt.Sprintf(format, args...)}
}

// draft is a group to try changes on. The group is copied before the first change.
type draft struct {
	*Consumer
	copied  bool
	changes []Change
}

func (d *draft) do(list ...Change) {
	if !d.copied {
		d.Consumer, d.copied = d.Consumer.clone(), true
	}
	for _, c := range list {
		d.Apply(c)
	}
	d.changes = append(d.changes, list...)
}

// regexEvery is the minimum time between matches of regular expressions because of changed topics.
const regexEvery = 10 * time.Second

// Beat decides about a heartbeat. It returns the changes to store, and the response to send when they are stored. Then, or if there
// are no changes and no error, call Heard.
func (g *Consumer) Beat(b Beat, topics Catalog, now time.Time) ([]Change, BeatAnswer) {
	if b.Epoch < 0 {
		return g.leaveBeat(b)
	}
	d := &draft{Consumer: g}
	before, bad := d.admit(b)
	if bad.Code != kafka.None {
		return nil, bad
	}
	wants := d.subscription(before, b)
	changed := before == nil || !before.sameTopics(wants)
	if before == nil || !before.subscribed || !before.Subscription.equal(wants) {
		d.do(Change{Member: b.MemberID, Put: &wants})
	}
	matched, bad := d.resolve(b, wants.Regex, topics.Revision(), now)
	if bad.Code != kafka.None {
		return nil, bad
	}
	seen := d.catchUp(changed || matched, topics)
	d.reconcile(b.MemberID, b.Owned)
	if !d.copied {
		g.seen = seen // nothing changed, so the cache is valid for the next heartbeat
	}
	after := d.members[b.MemberID]
	answer := BeatAnswer{Epoch: after.Epoch}
	full := b.Rebalance >= 0 && (b.Topics != nil || b.Regex != nil) && b.Owned != nil || g.kind == KindShare && b.Topics != nil
	if b.Epoch == EpochJoin || full || before == nil || !before.Assigned.Equal(after.Assigned) {
		answer.Assignment = &after.Assigned
	}
	return d.changes, answer
}

// admit returns the member, nil for a new one. A static member that returns with another id takes over from the old one.
func (d *draft) admit(b Beat) (*ConsumerMember, BeatAnswer) {
	if b.InstanceID != nil {
		if id, ok := d.statics[*b.InstanceID]; ok {
			return d.admitStatic(d.members[id], b)
		}
		if b.Epoch != EpochJoin {
			return nil, refuse(kafka.UnknownMemberID, "Instance id %s is unknown.", *b.InstanceID)
		}
	}
	m := d.members[b.MemberID]
	if m != nil && b.Epoch == EpochJoin {
		return d.again(m), BeatAnswer{}
	}
	if m != nil {
		return m, d.checkEpoch(m, b)
	}
	if b.Epoch != EpochJoin {
		return nil, refuse(kafka.UnknownMemberID, "Member %s is not a member of the group.", b.MemberID)
	}
	if len(d.members) >= d.limits.MaxSize {
		return nil, refuse(kafka.GroupMaxSizeReached, "The %s group has reached its maximum capacity of %d members.",
			d.kind, d.limits.MaxSize)
	}
	return nil, BeatAnswer{}
}

// again lets a member with a known id start again, because it was fenced or the response to its first heartbeat was lost. It reports
// no partitions, so its previous ones are free.
func (d *draft) again(m *ConsumerMember) *ConsumerMember {
	if m.Epoch != EpochJoin {
		back := Current{Assigned: m.Assigned}
		d.do(Change{Member: m.ID, Now: &back})
	}
	return d.members[m.ID]
}

func (d *draft) admitStatic(old *ConsumerMember, b Beat) (*ConsumerMember, BeatAnswer) {
	switch {
	case old.ID == b.MemberID && b.Epoch == EpochJoin:
		return d.again(old), BeatAnswer{}
	case (old.Epoch == EpochLeaveStatic || old.Classic != nil) && b.Epoch == EpochJoin:
	case old.ID == b.MemberID:
		return old, d.checkEpoch(old, b)
	case b.Epoch == EpochJoin:
		return nil, refuse(kafka.UnreleasedInstanceID,
			"Static member %s with instance id %s cannot join the group because the instance id is owned by %s member.",
			b.MemberID, *b.InstanceID, old.ID)
	default:
		return nil, refuse(kafka.FencedInstanceID, "Static member %s with instance id %s was fenced by member %s.",
			b.MemberID, *b.InstanceID, old.ID)
	}
	d.succeed(old, b.MemberID)
	return d.members[b.MemberID], BeatAnswer{}
}

// checkEpoch accepts the current epoch of the member, and the previous one if the response with the current one was lost.
func (d *draft) checkEpoch(m *ConsumerMember, b Beat) BeatAnswer {
	switch {
	case b.Epoch == m.Epoch:
		return BeatAnswer{}
	case b.Epoch > m.Epoch:
		return refuse(kafka.FencedMemberEpoch, "The %s group member has a greater member epoch (%d) than the one known by "+
			"the group coordinator (%d). The member must abandon all its partitions and rejoin.", d.kind, b.Epoch, m.Epoch)
	case b.Epoch == m.Previous && (d.kind == KindShare || b.Owned != nil && b.Owned.within(d.covered(m))):
		return BeatAnswer{}
	}
	return refuse(kafka.FencedMemberEpoch, "The %s group member has a smaller member epoch (%d) than the one known by "+
		"the group coordinator (%d). The member must abandon all its partitions and rejoin.", d.kind, b.Epoch, m.Epoch)
}

// subscription returns the member's subscription after the heartbeat.
func (d *draft) subscription(m *ConsumerMember, b Beat) Subscription {
	var s Subscription
	if m != nil {
		s = m.Subscription
	}
	s.Client, s.Classic = b.Client, nil
	if b.InstanceID != nil {
		s.InstanceID = b.InstanceID
	}
	if b.RackID != nil {
		s.RackID = b.RackID
	}
	if b.Rebalance >= 0 {
		s.Rebalance = b.Rebalance
	}
	if b.Topics != nil {
		s.Topics = slices.Compact(slices.Sorted(slices.Values(b.Topics)))
	}
	if b.Regex != nil {
		s.Regex = *b.Regex
	}
	if b.Assignor != nil {
		s.Assignor = *b.Assignor
	}
	return s
}

// resolve matches the member's regular expression if it is new or topics have changed since, and removes unused expressions. It
// returns true if the topics changed.
func (d *draft) resolve(b Beat, regex string, revision int64, now time.Time) (bool, BeatAnswer) {
	used := map[string]bool{}
	if len(d.regexes) > 0 {
		for _, m := range d.members {
			used[m.Regex] = true
		}
	}
	for _, known := range slices.Sorted(maps.Keys(d.regexes)) {
		if !used[known] {
			delete(d.matched, known)
			d.do(Change{Regex: known})
		}
	}
	if regex == "" {
		return false, BeatAnswer{}
	}
	had, ok := d.regexes[regex]
	last := d.matched[regex]
	if ok && (last.revision == revision && slices.Equal(last.topics, had.Topics) || now.Sub(last.at) < regexEvery) {
		return false, BeatAnswer{}
	}
	names, err := b.Resolve(regex)
	if err != nil {
		return false, refuse(kafka.InvalidRegularExpression, "SubscribedTopicRegex `%s` is not a valid regular expression: %v.", regex, err)
	}
	slices.Sort(names)
	d.matched[regex] = match{revision, now, names}
	if ok && slices.Equal(had.Topics, names) {
		return false, BeatAnswer{}
	}
	d.do(Change{Regex: regex, Topics: &Resolved{names, revision, now}})
	return true, BeatAnswer{}
}

// view has the subscribed topics at one revision of the catalog.
type view struct {
	revision int64
	hash     int64
	counts   map[kafka.TopicID]int32
	ids      map[string]kafka.TopicID
}

// look returns the subscribed topics, from the cache if nothing has changed.
func (d *draft) look(topics Catalog) *view {
	if d.seen != nil && d.seen.revision == topics.Revision() {
		return d.seen
	}
	names := map[string]struct{}{}
	for _, m := range d.members {
		for _, name := range m.Topics {
			names[name] = struct{}{}
		}
		for _, name := range d.regexes[m.Regex].Topics {
			names[name] = struct{}{}
		}
	}
	v := &view{revision: topics.Revision(), counts: map[kafka.TopicID]int32{}, ids: map[string]kafka.TopicID{}}
	h := fnv.New64a()
	for _, name := range slices.Sorted(maps.Keys(names)) {
		id, n, ok := topics.Topic(name)
		if !ok {
			continue
		}
		v.counts[id], v.ids[name] = n, id
		_, _ = h.Write(binary.BigEndian.AppendUint32(append([]byte(name), id[:]...), uint32(n)))
	}
	if len(v.ids) > 0 {
		v.hash = int64(h.Sum64())
	}
	return v
}

// plan computes the target assignment for the group's epoch.
func (d *draft) plan(seen *view) {
	var wishes []wish
	for _, m := range d.Members() {
		w := wish{member: m.ID, order: m.ID}
		if m.InstanceID != nil {
			w.order = *m.InstanceID
		}
		for _, name := range d.topicsOf(m) {
			if id, ok := seen.ids[name]; ok {
				w.topics = append(w.topics, id)
			}
		}
		wishes = append(wishes, w)
	}
	d.aim(assign(d.Assignor(), wishes, seen.counts, d.targets))
}

// aim makes a plan the target assignment of the group's epoch.
func (d *draft) aim(plan map[string]Assignment) {
	for _, m := range d.Members() {
		next := plan[m.ID]
		if had, ok := d.targets[m.ID]; !ok || !had.Equal(next) {
			d.do(Change{Member: m.ID, Assign: &next})
		}
	}
	epoch := d.epoch
	d.do(Change{Target: &epoch})
}

func (g *Consumer) topicsOf(m *ConsumerMember) []string {
	names := slices.Concat(m.Topics, g.regexes[m.Regex].Topics)
	return slices.Compact(slices.Sorted(slices.Values(names)))
}

// Assignor returns the assignor that most members request, the first one by name of equals.
func (g *Consumer) Assignor() string {
	switch g.kind {
	case KindShare:
		return Simple
	case KindStreams:
		return Sticky
	}
	votes := map[string]int{}
	for _, m := range g.members {
		if m.Subscription.Assignor != "" {
			votes[m.Subscription.Assignor]++
		}
	}
	best := Uniform
	for _, name := range slices.SortedFunc(maps.Keys(votes), func(a, b string) int { return cmp.Compare(a, b) }) {
		if votes[best] < votes[name] {
			best = name
		}
	}
	return best
}

// reconcile moves a member towards the target assignment: first it revokes partitions, then its epoch rises, then it gets free
// partitions.
func (d *draft) reconcile(id string, owned *Assignment) {
	m := d.members[id]
	epoch := m.Epoch
	switch m.State {
	case MemberStable:
		if m.Epoch == d.target {
			return
		}
	case MemberUnrevoked:
		if (&step{kind: d.kind, kept: m.Assigned, revoking: m.Revoking, owned: owned}).mustRevoke() {
			return
		}
		epoch++ // it has revoked its partitions and gets the next epoch
	}
	next := d.next(m, epoch, owned)
	if !next.equal(m.Current) {
		d.do(Change{Member: id, Now: &next})
	}
}

// step is the difference between the assignment of a member and its target.
type step struct {
	kind                  Kind
	kept, revoking, taken Assignment
	unreleased            bool        // others still have a part of the target
	owned                 *Assignment // as reported by the member; nil if unknown
}

func (s *step) mustRevoke() bool {
	return len(s.revoking) > 0 && (s.owned == nil || s.owned.meets(s.revoking) || s.kind == KindStreams && s.missedRoleChange())
}

func (d *draft) step(m *ConsumerMember, owned *Assignment) *step {
	target := d.targets[m.ID]
	s := &step{kind: d.kind, kept: Assignment{}, revoking: Assignment{}, taken: Assignment{}, owned: owned}
	if d.kind == KindShare {
		s.taken = target
		return s
	}
	for topic, list := range m.Assigned {
		for _, p := range list {
			if target.has(topic, p) {
				s.kept[topic] = append(s.kept[topic], p)
			} else {
				s.revoking[topic] = append(s.revoking[topic], p)
			}
		}
	}
	blocked := d.blocker(m)
	for topic, list := range target {
		for _, p := range list {
			switch {
			case m.Assigned.has(topic, p):
			case blocked(topic, p):
				s.unreleased = true
			default:
				s.taken[topic] = append(s.taken[topic], p)
			}
		}
	}
	if d.kind == KindStreams {
		s.changeRoles(target)
	}
	return s
}

func (d *draft) next(m *ConsumerMember, epoch int32, owned *Assignment) Current {
	s := d.step(m, owned)
	next := Current{Epoch: d.target, Previous: m.Epoch, Assigned: s.kept}
	if s.mustRevoke() {
		next.Epoch, next.State, next.Revoking = epoch, MemberUnrevoked, s.revoking
	} else {
		next.Assigned.addAll(s.taken)
		if s.unreleased {
			next.State = MemberUnreleased
		}
	}
	if next.Epoch == m.Epoch {
		next.Previous = m.Previous
	}
	if d.kind == KindStreams {
		next.noteSince(m.Since)
	}
	return next
}

// meets reports whether two assignments share a partition.
func (a Assignment) meets(b Assignment) bool {
	for topic, list := range b {
		for _, p := range list {
			if a.has(topic, p) {
				return true
			}
		}
	}
	return false
}

// leaveBeat removes a member, or notes that a static one is temporarily away.
func (g *Consumer) leaveBeat(b Beat) ([]Change, BeatAnswer) {
	id := b.MemberID
	if b.InstanceID != nil {
		known, ok := g.statics[*b.InstanceID]
		switch {
		case !ok:
			return nil, refuse(kafka.UnknownMemberID, "Instance id %s is unknown.", *b.InstanceID)
		case known != id:
			return nil, refuse(kafka.FencedInstanceID, "Static member %s with instance id %s was fenced by member %s.",
				id, *b.InstanceID, known)
		}
	}
	m := g.members[id]
	if m == nil {
		return nil, refuse(kafka.UnknownMemberID, "Member %s is not a member of the group.", id)
	}
	if b.Epoch == EpochLeaveStatic {
		away := Current{Epoch: EpochLeaveStatic, Previous: m.Epoch, Assigned: m.Assigned}
		return []Change{{Member: id, Now: &away}}, BeatAnswer{Epoch: EpochLeaveStatic}
	}
	return g.Remove(id), BeatAnswer{Epoch: EpochLeave}
}

// Remove removes members and raises the group's epoch, so that the others get their partitions.
func (g *Consumer) Remove(ids ...string) []Change {
	var list []Change
	for _, id := range ids {
		if g.members[id] != nil {
			list = append(list, g.removal(id)...)
		}
	}
	if len(list) == 0 {
		return nil
	}
	return append(list, Change{Epoch: &EpochChange{Epoch: g.epoch + 1, Hash: g.hash, Ready: g.ready}})
}

// Tick removes members whose session has expired, or that did not revoke partitions in time.
func (g *Consumer) Tick(now time.Time) []Change {
	var late []string
	for _, m := range g.Members() {
		session, ok := g.sessions[m.ID]
		r, revoking := g.revokes[m.ID]
		stuck := m.Epoch == r.epoch && (m.State == MemberUnrevoked || m.Classic != nil)
		if ok && !now.Before(session) || revoking && !now.Before(r.by) && stuck {
			late = append(late, m.ID)
		} else if revoking && !now.Before(r.by) {
			delete(g.revokes, m.ID)
		}
	}
	return g.Remove(late...)
}
