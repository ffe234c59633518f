package carry

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/offsetplan"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/share/ranges"
)

// Groups that have moved to the target of a push keep their positions there (rules G6 and G9). This file has the facts for offsetplan.CopiedOffset.

const (
	// CommitQuiet is how long a group has not arrived after a commit without an answer, which could still overwrite a newer one.
	CommitQuiet = 10 * time.Second
	// commitDoubt is how long the sync corrects that. Later, a lower position counts as the group's own.
	commitDoubt = time.Minute
)

// place is one partition of a group.
type place struct {
	offsetplan.CopiedOffset
	group      string
	sides      offsetplan.GroupSides
	groupMoved bool
	unread     bool // the target has not answered for the group, so nothing is decided
	changes    bool // the target gets another position
}

func (v groupView) since(ms int64) time.Duration { return v.now.Sub(time.UnixMilli(ms)) }

func (v groupView) isNewCopy(t *Topic) bool {
	before := v.merged(t).CopiedTo.ID
	return !before.IsZero() && before != t.Target.ID
}

func (v groupView) mayOwe(t *Topic) bool {
	for _, list := range v.merged(t).Copied {
		if slices.ContainsFunc(list, func(c meta.CopiedOffset) bool { return c.Owed }) {
			return true
		}
	}
	return v.isNewCopy(t)
}

// recall returns a stored offset as it applies to the present copy of its topic.
func (v groupView) recall(t *Topic, was meta.CopiedOffset) offsetplan.CopiedOffset {
	c := offsetplan.CopiedOffset(was)
	if v.since(c.UnansweredMs) >= commitDoubt {
		c.UnansweredMs = 0
	}
	if v.isNewCopy(t) {
		c.LoseTopic(!v.merged(t).CopiedTo.Translated && t.method() != pushplan.TranslateOffsets)
	}
	if entries := v.img.Partitions[t.Topic]; c.Owed && entries != nil && int(c.Partition) < len(entries.List) {
		if to, is := entries.List[c.Partition].TruncatedTo(c.Truncations); is {
			c.LoseRecords(to)
		}
	}
	return c
}

// placesOf joins what is stored, what the target has, and the positions of a plan, which have the offsets of the target by now.
func (v groupView) placesOf(t *Topic, p *GroupPlan) []*place {
	all := map[groupPartition]*place{}
	at := func(key groupPartition) *place {
		if all[key] == nil {
			all[key] = &place{CopiedOffset: offsetplan.NeverCopied(key.partition), group: key.group, sides: offsetplan.GroupSides{There: offsetplan.NoShare()}}
		}
		return all[key]
	}
	for group, list := range v.merged(t).Copied {
		for _, c := range list {
			at(groupPartition{group, c.Partition}).CopiedOffset = v.recall(t, c)
		}
	}
	for _, c := range v.there[t.Target.Name] {
		one := at(groupPartition{c.Group, c.Partition})
		one.Share, one.sides.There, one.sides.Metadata = false, ranges.Snapshot{Start: c.Offset}, c.Metadata
		one.sides.HasEpoch = v.epochThere(t, groupPartition{c.Group, c.Partition}) != kafka.NoEpoch
		one.sides.PastOldEnd = !t.Target.Created && v.isPastOldEnd(t, groupPartition{c.Group, c.Partition}, c.Offset)
	}
	for key, state := range v.presentShares(t) {
		at(key).Share, at(key).sides.There = true, offsetplan.Settled(state)
	}
	for _, c := range p.carried {
		key := groupPartition{c.Group, c.Partition}
		at(key).Share, at(key).sides.Source, at(key).sides.Want = false, v.sources[t][key], ranges.Snapshot{Start: c.Offset}
	}
	for key, want := range p.wanted {
		at(key).Share, at(key).sides.Source, at(key).sides.Want = true, cmp.Or(v.sources[t][key], &offsetplan.GroupPosition{Share: true}), want // rule G3
	}
	for _, one := range all {
		v.complete(t, one)
	}
	return slices.SortedFunc(maps.Values(all), func(a, b *place) int {
		return cmp.Or(cmp.Compare(a.group, b.group), cmp.Compare(a.Partition, b.Partition))
	})
}

func (v groupView) complete(t *Topic, at *place) {
	var part meta.PushPart
	if at.Partition >= 0 && int(at.Partition) < len(t.Compared) {
		part = t.Compared[at.Partition]
	}
	s := &at.sides
	s.Start, s.End, s.Truncations = v.logs[t.Topic][at.Partition].Start, part.Target, part.Truncations
	s.Short = s.Source != nil && offsetplan.Settled(s.Source.State).End() > part.Local
	s.Doubted, s.Unwatched, s.Final = at.UnansweredMs != 0, t.Unwatched, t.stage() == pushplan.HandingOver
	s.SourceLeads = stored.PolicyOf(t.Push).Final && !v.described[at.group].Active
	at.unread = v.present[at.group].Err != nil || v.described[at.group].Hidden && v.described[at.group].Denied
}

// hasPlaces reports whether groups can move to the target before the topic does. None moves to a standby, so the live Kafka always wins there.
func (t *Topic) hasPlaces() bool { return !t.Failback && !stored.PolicyOf(t.Push).Final }

// spareMoved leaves in the plans of pushes only what the target gets. A group that has moved on one topic has on all.
func (v groupView) spareMoved(link kafka.TopicID, plans map[*Topic]*GroupPlan) {
	moved, planned := map[string]bool{}, map[kafka.TopicID]bool{}
	for t, p := range plans {
		planned[t.Topic] = true
		for _, at := range p.places {
			if !at.unread {
				at.Observe(at.sides)
			}
			moved[at.group] = moved[at.group] || at.Moved
		}
	}
	for _, rec := range v.img.Pushes {
		if rec.Link == link && !planned[rec.Topic] {
			for _, group := range stored.MovedGroups(rec) {
				moved[group] = true
			}
		}
	}
	for t, p := range plans {
		if !t.hasPlaces() {
			continue
		}
		p.carried, p.shares = nil, map[string][]offsetplan.Share{}
		for _, at := range p.places {
			at.groupMoved = moved[at.group]
			p.place(t, at)
		}
	}
}

func (p *GroupPlan) place(t *Topic, at *place) {
	state, gets := at.sides.Want, at.sides.Source != nil && !at.Share // commitAll has the error of a group that was not read
	if !at.unread {
		state, gets = at.Place(at.sides, at.groupMoved)
	}
	renews := gets && at.Renews(at.sides)
	if renews {
		p.renewed[groupPartition{at.group, at.Partition}] = true
	}
	at.changes = renews || gets && !state.Equal(at.sides.There)
	switch {
	case !gets:
	case !at.Share && at.Owed:
		p.carried = append(p.carried, meta.PushCommit{Group: at.group, Partition: at.Partition, Offset: state.Start, Metadata: at.Metadata})
	case !at.Share:
		p.carried = append(p.carried, meta.PushCommit{Group: at.group, Partition: at.Partition, Offset: state.Start, Metadata: at.sides.Source.Metadata})
	case at.changes:
		p.shares[at.group] = append(p.shares[at.group], offsetplan.Share{TopicPartition: kafka.TopicPartition{Topic: t.Target.Name, Partition: at.Partition}, Snapshot: state})
	}
}

// noteSent counts the changes of some plans as unanswered, and returns what takes that back.
func noteSent(plans map[*Topic]*GroupPlan, now time.Time) (answered func()) {
	before := map[*place]int64{}
	for _, p := range plans {
		for _, at := range p.places {
			if at.changes && !at.unread {
				before[at], at.UnansweredMs = at.UnansweredMs, now.UnixMilli()
			}
		}
	}
	return func() {
		for at, ms := range before {
			at.UnansweredMs = ms
		}
	}
}

// noteAnswers follows the writes.
func (p *GroupPlan) noteAnswers() {
	written, inUse := distinct(p.written), distinct(p.inUse)
	for _, at := range p.places {
		if _, is := slices.BinarySearch(written, at.group); is && at.changes {
			at.Written(at.sides)
		} else if _, is := slices.BinarySearch(inUse, at.group); is {
			at.Refused()
		}
	}
}

// SawAll reports whether the target has answered for all groups of a plan, which can be nil.
func (p *GroupPlan) SawAll() bool {
	return p != nil && !slices.ContainsFunc(p.places, func(at *place) bool { return at.unread })
}

// withoutLost leaves out the pushes whose topics the target has lost. It must follow the view: their offsets are gone too, and nobody has meant that.
func withoutLost(ctx context.Context, target source.Target, v groupView, topics []*Topic) ([]*Topic, error) {
	needsLook := func(t *Topic) bool {
		hasGroups := len(v.sources[t])+len(v.merged(t).Copied) > 0
		return !t.Failback && t.stage() != pushplan.HandingOver && hasGroups
	}
	asked := slices.DeleteFunc(slices.Clone(topics), func(t *Topic) bool { return !needsLook(t) })
	if len(asked) == 0 {
		return topics, nil
	}
	found, err := target.Topics(ctx, targetNames(asked))
	ids := map[string]kafka.TopicID{}
	for _, t := range found {
		ids[t.Name] = t.ID
	}
	return slices.DeleteFunc(slices.Clone(topics), func(t *Topic) bool { return needsLook(t) && ids[t.Target.Name] != t.Target.ID }), err
}

// Watch stores where the groups are on copies that get no offsets any more. It changes nothing on the target.
func (r Groups) Watch(ctx context.Context, target source.Target, topics []*Topic) (map[*Topic]*GroupPlan, error) {
	for _, t := range topics {
		t.given = []offsetplan.GroupPosition{}
	}
	d, err := r.decide(ctx, target, topics)
	if err != nil {
		return nil, err
	}
	return d.plans, r.storeCopied(ctx, d.topics, d.plans)
}
