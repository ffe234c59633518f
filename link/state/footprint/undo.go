package footprint

import (
	"maps"
	"strconv"
	"strings"

	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/configplan"
	"github.com/hawserio/hawser/link/state/moveplan"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// Undo is the copy of the wish that the source keeps, so that it can be made live without this cluster (rule F15).
type Undo struct {
	Topics map[string]UndoTopic
	// Whole says that the link has a fence of its own, which has the Patterns.
	Whole    bool
	Patterns []meta.ACL
	// Principals has those of the failbacks with a lock, by login. Like is a topic whose number of replicas the undo gets.
	Principals map[string]string
	Like       string
	// Pair is nil unless the cluster is the standby of a pair. Name is then that of the link which the operator commands.
	Pair *UndoPair
	Name string
}

// UndoPair says which hawser is in charge of a pair, and which Kafka is live (rule B6). It is stored as JSON.
type UndoPair struct {
	ID    kafka.TopicID `json:"id"`
	Live  string        `json:"live"`  // the ID of the live Kafka
	Own   string        `json:"own"`   // the ID of the Kafka that has this undo
	Count int64         `json:"count"` // as in meta.Pair
}

// Released returns the pair after a release.
func (p *UndoPair) Released() *UndoPair {
	return &UndoPair{ID: p.ID, Live: p.Own, Own: p.Own, Count: p.Count + 1}
}

// Overrules reports whether a hawser that has stored own must change nothing. Another ID with a lower count is that of its predecessor.
func (p *UndoPair) Overrules(own *UndoPair) bool {
	if plant.On("outdated-hawser-acts") {
		return false
	}
	return p != nil && own != nil && (p.Count > own.Count || p.Count == own.Count && p.ID != own.ID)
}

// Pair returns what the undo must say if the link leads to the standby of a pair, and otherwise nil.
func (l Link) Pair() *UndoPair {
	owner, target := stored.PairOver(l.Image, l.ID), l.Image.Links[l.ID]
	if owner == nil || owner.Pair == nil || target == nil {
		return nil
	}
	p := &UndoPair{ID: owner.Pair.ID, Live: owner.RemoteClusterID, Own: target.RemoteClusterID, Count: owner.Pair.Count}
	if owner.Pair.Switched {
		p.Live = p.Own
	}
	return p
}

// UndoTopic is what must be undone for one topic. It is stored as JSON.
type UndoTopic struct {
	ID   kafka.TopicID `json:"id"`
	ACLs []meta.ACL    `json:"acls,omitempty"` // of its lock and its fence
	// Changed and Temporary are those of meta.Push. Carried has the configs that were changed during the outage.
	Changed   map[string]meta.ChangedConfig `json:"changed,omitempty"`
	Temporary map[string][]string           `json:"temporary,omitempty"`
	Carried   map[string]string             `json:"carried,omitempty"`
	// Fillers says that it may have fillers between its records, and Purged that it may end with some (rule F12).
	Fillers bool `json:"fillers,omitempty"`
	Purged  bool `json:"purged,omitempty"`
	// Contested says that keys may have the values of unmirrored records.
	Contested bool `json:"contested,omitempty"`
	// Only the topics of a pair have these. Incomplete says that the copy has never caught up, or has stopped. Settled says that the topic has the
	// retention that the guard of its link allows.
	Incomplete bool `json:"incomplete,omitempty"`
	Settled    bool `json:"settled,omitempty"`
	// Gap is how many offsets a release leaves unused in each partition, or ShortGap. Table says that the topic is compacted.
	Gap   int64 `json:"gap,omitempty"`
	Table bool  `json:"table,omitempty"`
	// A later hawser needs these to continue the topic (rule B7). SourceID is that of the live Kafka's topic, and Differs says that both must be
	// compared whole. The next three are those of a meta.StandbyCopy that was not compared yet. The ranges are those of meta.Mirror.
	SourceID     kafka.TopicID    `json:"source_id,omitzero"`
	Differs      bool             `json:"differs,omitempty"`
	Seam         *meta.Seam       `json:"seam,omitempty"`
	Repaired     []kafka.Offset   `json:"repaired,omitempty"`
	Unrepaired   bool             `json:"unrepaired,omitempty"`
	OnlyOnSource []meta.KeptRange `json:"only_on_source,omitempty"`
	OnlyOnTarget []meta.KeptRange `json:"only_on_target,omitempty"`
}

// ShortGap asks a release to size the gap by the rate of each partition.
const ShortGap = -1

// withGap adds the gap that an emergency failover would leave in the standby's copy of a topic.
func (u UndoTopic) withGap(img *meta.Image, id kafka.TopicID) UndoTopic {
	topic, rec := img.Topics[id], img.Mirrors[id]
	if topic == nil || rec == nil || img.Links[rec.Link] == nil || stored.GapExemption(topic, rec) != "" {
		return u
	}
	u.Gap, u.Table = ShortGap, stored.IsTable(topic)
	if size, err := strconv.ParseInt(strings.TrimSpace(img.Links[rec.Link].Configs["failover.offset.gap"]), 10, 64); err == nil {
		u.Gap = size
	}
	return u
}

// Copy returns what a later hawser stores of the topic. The standby had all records up to atMs, except in incomplete topics.
func (u UndoTopic) Copy(atMs int64) *meta.StandbyCopy {
	c := &meta.StandbyCopy{Repaired: u.Repaired, OnlyOnSource: u.OnlyOnSource, OnlyOnTarget: u.OnlyOnTarget, Lock: u.ACLs, Changed: u.Changed,
		Temporary: u.Temporary, Unsettled: !u.Settled, Unrepaired: u.Unrepaired}
	if u.Unrepaired { // the comparison must find those records again
		c.OnlyOnTarget = nil
	}
	if u.Seam != nil && !u.Differs {
		c.Seam = *u.Seam
	} else if !u.Incomplete {
		c.Seam.AtMs = atMs
	}
	c.Seam.SourceID, c.Seam.TargetID = u.SourceID, u.ID
	return c
}

// IsEqual reports whether a push had compared the copy, so that all its records are those of the live Kafka.
func (u UndoTopic) IsEqual() bool { return u.Seam == nil && !u.Differs && !u.Incomplete }

// uncompared returns the topic of an undo for a copy that no push has compared yet.
func uncompared(c *meta.StandbyCopy) UndoTopic {
	return UndoTopic{ID: c.Seam.TargetID, ACLs: c.Lock, Changed: c.Changed, Temporary: c.Temporary, Incomplete: true, Settled: !c.Unsettled,
		SourceID: c.Seam.SourceID, Differs: c.Overlap != nil || c.Seam.Ends == nil, Seam: &c.Seam, Repaired: c.Repaired,
		Unrepaired: c.Unrepaired, OnlyOnSource: c.OnlyOnSource, OnlyOnTarget: c.OnlyOnTarget}
}

// Final returns the changes that a release makes to the configs of the topic.
func (u UndoTopic) Final(t pushplan.Target) map[string]*string {
	final := Configs{Changed: u.Changed, Temporary: u.Temporary}.Restored(t)
	maps.DeleteFunc(final, func(name string, want *string) bool { return Has(t, name, want) })
	for name, value := range u.Carried {
		final[name] = &value
	}
	if u.Settled {
		maps.DeleteFunc(final, func(name string, want *string) bool { return Has(t, name, want) || u.shortens(t, name, want) })
	}
	return final
}

// shortens reports whether a change would let the topic remove records sooner. A shorter retention may be an accident that the guard still holds
// back, and the undo may be seconds older than a longer one.
func (u UndoTopic) shortens(t pushplan.Target, name string, want *string) bool {
	value := u.Changed[name].Value
	if want != nil {
		value = *want
	}
	// A table can still have the policy of its first copy.
	becomesTable := name == configplan.CleanupPolicy && u.Changed[name].Value == value && configplan.Compacts(value)
	return !becomesTable && moveplan.RemovesMore(name, t.Configs[name], value)
}

// UndoName returns the topic of the link's undo, or "".
func (l Link) UndoName() (name string) {
	if f := stored.LinkFence(l.Image, l.ID); f != nil {
		return f.Undo
	}
	return UndoOf(l.Locking())
}

// UndoOf returns the undo that some failbacks have begun with, or "".
func UndoOf(pushes []*meta.Push) (name string) {
	for _, p := range pushes {
		name = max(name, p.Standby.Undo)
	}
	return name
}

// Undo returns the content of that topic. carried returns the configs that were changed for a topic during the outage.
func (l Link) Undo(carried func(*meta.Push) map[string]string) Undo {
	u := Undo{Topics: map[string]UndoTopic{}}
	if f := stored.LinkFence(l.Image, l.ID); f != nil {
		u.Whole, u.Patterns = true, f.ACLs
	}
	for _, f := range l.Fences() {
		if !l.ofMoved(f) {
			u.Topics[f.Name] = UndoTopic{ACLs: f.ACLs}
			u.Like = f.Name
		}
	}
	u.Pair = l.Pair()
	if u.Pair != nil {
		owner := stored.PairOver(l.Image, l.ID)
		u.Name = owner.Name
		for name, c := range owner.Pair.Copies {
			if !owner.Pair.Switched {
				u.Topics[name] = uncompared(c)
			}
		}
	}
	for _, w := range stored.WaitingOn(l.Image, l.ID) {
		if u.Pair != nil && stored.MoveOver(l.Image, l.ID) != nil { // a release of the standby opens them, as it does those that pushes keep
			u.Topics[w.Name] = UndoTopic{ID: w.ID, ACLs: w.Lock, Changed: w.Changed, Temporary: w.Temporary, Settled: true}
		}
	}
	copied := aclplan.IndexACLs(Copied(l.Image, l.ID))
	for _, p := range l.Locking() {
		name, merged := p.Target.Name, p.Merged()
		entry := u.Topics[name]
		u.Topics[name] = UndoTopic{ID: p.Target.ID, ACLs: With(u.Topics[name].ACLs, stored.PlanACLs(p.Target.Lock)...), Changed: p.Target.Changed,
			Temporary: merged.Temporary, Carried: carried(p), Fillers: StaysLocked(p),
			Purged: MayEndWithFillers(p), Contested: merged.LiveWins && merged.Contested && !p.Standby.Repaired}
		if stored.PolicyOf(p).Final {
			u.Topics[name] = ofPair(u.Topics[name], p, copied.Of(name)).continuing(entry, l.Image.Mirrors[p.Topic]).withGap(l.Image, p.Topic)
		}
		if Locks(p) {
			put(&u.Principals, p.Login, p.Principal)
		}
		if u.Like == "" || !p.Target.ID.IsZero() {
			u.Like = name
		}
	}
	return u
}

// ofPair completes the topic of a pair. A copied ACL that equals one of the lock belongs to the applications, so a release must leave it.
func ofPair(t UndoTopic, p *meta.Push, copied []aclplan.ACL) UndoTopic {
	t.ACLs = With(nil, aclplan.WithoutACLs(stored.PlanACLs(t.ACLs), copied)...)
	t.Incomplete = stored.InFirstCopy(p) || p.Error != "" || len(p.Parts) == 0
	t.Settled = p.Merged().Settled
	return t
}

// continuing adds what a later hawser needs. entry is zero unless the copy waits for its comparison. m is nil for a topic whose deletion waits.
func (u UndoTopic) continuing(entry UndoTopic, m *meta.Mirror) UndoTopic {
	if entry.ID == u.ID {
		u.Seam, u.Repaired, u.Unrepaired, u.Differs = entry.Seam, entry.Repaired, entry.Unrepaired, entry.Differs
	}
	if m != nil {
		u.SourceID, u.OnlyOnSource, u.OnlyOnTarget, u.Differs = m.SourceTopicID, m.OnlyOnSource, m.OnlyOnTarget, u.Differs || m.Overlap != nil
	}
	return u
}

// StaysLocked reports whether a release must leave the topic of a push closed, because its consumers could get fillers (rule F12).
func StaysLocked(p *meta.Push) bool {
	step := stored.FillStep(p)
	return step.MayShow() || step.Open() && stored.StageOf(p) == pushplan.Preparing || !p.Failback && p.Merged().HidesStart
}

// MayEndWithFillers reports whether a failback writes fillers for deleted records, which it then deletes.
func MayEndWithFillers(p *meta.Push) bool {
	return stored.StandsBy(p) && (p.Standby.Purges || p.Target.Created) && stored.FillStep(p) == ""
}
