package task

import (
	"errors"
	"maps"
	"slices"
	"sync"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/offsetplan"
	"github.com/hawserio/hawser/link/state/position"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/share/ranges"
)

// heard has the positions that syncs have last read on the source of a link with a target. The target gets these, and not those of this cluster,
// which are raised to the log start, and which clients can change (rule G6). It is as large as the source's answers. Its methods accept nil.
type heard struct {
	mu     sync.Mutex // guards the fields below
	groups map[string]map[kafka.PartitionID]heardPosition
	topics map[kafka.TopicID]bool // for which all groups were read
}

type heardPosition struct {
	offsetplan.GroupPosition
	topic string
	atMs  int64
}

// hearing returns nil for a link without a target.
func (t *Tasks) hearing() *heard {
	if !t.hasTarget() {
		t.heard.forget()
		return nil
	}
	return &t.heard
}

func (h *heard) forget() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.groups, h.topics = nil, nil
}

// commits notes the answer for a group, and what the judge has made of it.
func (h *heard) commits(r *round, group string, own, located source.GroupOffsets) {
	if h == nil {
		return
	}
	now := map[kafka.TopicPartition]offsetplan.GroupPosition{}
	for i, c := range located.List {
		if b, is := r.boundOf(c.TopicPartition); is {
			now[b.Mirror] = offsetplan.GroupPosition{Commit: own.List[i].Offset, State: ranges.Snapshot{Start: max(c.Offset, b.Start)}, Metadata: c.Metadata,
				AtStart: c.Offset < b.Start}
		}
	}
	h.replace(r, group, now)
}

// shares notes the answer for a share group. copies also has the partitions without a position (rule G3).
func (h *heard) shares(r *round, group string, own, copies []offsetplan.Share) {
	if h == nil {
		return
	}
	states := map[kafka.TopicPartition]ranges.Snapshot{}
	for _, s := range own {
		states[kafka.TopicPartition{Topic: r.mirror[s.Topic], Partition: s.Partition}] = s.From(0)
	}
	now := map[kafka.TopicPartition]offsetplan.GroupPosition{}
	for _, c := range copies {
		s, start := states[c.TopicPartition], r.bounds[c.TopicPartition].Start
		atStart := start > 0 && s.Start <= start // Kafka itself raises a start offset
		now[c.TopicPartition] = offsetplan.GroupPosition{Share: true, Commit: s.Progress(), State: offsetplan.Settled(s.From(start)), AtStart: atStart, Raised: atStart}
	}
	h.replace(r, group, now)
}

// replace changes only the partitions that the round knows. So those of a topic that has just stopped stay.
func (h *heard) replace(r *round, group string, now map[kafka.TopicPartition]offsetplan.GroupPosition) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.groups == nil {
		h.groups = map[string]map[kafka.PartitionID]heardPosition{}
	}
	h.drop(r, group)
	if h.groups[group] == nil && len(now) > 0 {
		h.groups[group] = map[kafka.PartitionID]heardPosition{}
	}
	for tp, p := range now {
		p.Group, p.Partition = group, tp.Partition
		h.groups[group][r.idOf(tp)] = heardPosition{p, tp.Topic, r.begunMs}
	}
}

func (h *heard) drop(r *round, group string) {
	maps.DeleteFunc(h.groups[group], func(id kafka.PartitionID, p heardPosition) bool {
		_, known := r.bounds[kafka.TopicPartition{Topic: p.topic, Partition: id.Partition}]
		return known
	})
	if len(h.groups[group]) == 0 {
		delete(h.groups, group)
	}
}

func (h *heard) has(group string, id kafka.PartitionID) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	_, is := h.groups[group][id]
	return is
}

// listed ends a sync of all groups. whole says that the source has answered for each of them.
func (h *heard) listed(r *round, groups []string, whole bool) {
	if h == nil {
		return
	}
	groups = slices.Sorted(slices.Values(groups))
	h.mu.Lock()
	defer h.mu.Unlock()
	for group := range h.groups {
		if _, exists := slices.BinarySearch(groups, group); !exists {
			h.drop(r, group)
		}
	}
	if h.topics == nil {
		h.topics = map[kafka.TopicID]bool{}
	}
	for tp := range r.bounds {
		id := r.idOf(tp).Topic
		h.topics[id] = h.topics[id] || whole
	}
}

// Heard returns where the groups of the source are on some mirror topics. It lacks a topic that gets no further sync, unless one has read all
// groups since this broker coordinates the link.
func (t *Tasks) Heard(topics []kafka.TopicID) map[kafka.TopicID][]offsetplan.GroupPosition {
	img, h := t.broker.Metadata.Image(), &t.heard
	losses := stored.LossesOf(img, t.id)
	isOver := func(id kafka.TopicID) bool { return img.Mirrors[id] == nil || stored.OnTarget(img, img.Mirrors[id]) }
	h.mu.Lock()
	defer h.mu.Unlock()
	maps.DeleteFunc(h.topics, func(id kafka.TopicID, _ bool) bool { return isOver(id) })
	all := map[kafka.TopicID][]offsetplan.GroupPosition{}
	for _, id := range topics {
		if h.topics[id] || stored.Follows(img, t.id, id) {
			all[id] = nil
		}
	}
	for _, positions := range h.groups {
		for id, p := range positions {
			if _, asked := all[id.Topic]; asked {
				all[id.Topic] = append(all[id.Topic], p.before(losses.Of(id)))
			} else if !h.topics[id.Topic] && isOver(id.Topic) {
				delete(positions, id)
			}
		}
	}
	return all
}

// before takes a position back to the losses that no sync has judged yet.
func (p heardPosition) before(losses []position.Loss) offsetplan.GroupPosition {
	for _, loss := range losses {
		if loss.ToMs >= p.atMs {
			p.State = p.State.Cut(loss.Offset)
		}
	}
	return p.GroupPosition
}

// ofSource leaves out the problems that clients of this cluster have caused. They keep no position from the target.
func (h *heard) ofSource(problems []GroupProblem) []GroupProblem {
	return slices.DeleteFunc(problems, func(p GroupProblem) bool { return h != nil && p.inUse })
}

func isInUse(err error) bool {
	return errors.Is(err, kafka.NonEmptyGroup) || errors.Is(err, kafka.GroupIDNotFound)
}

func (o *Offsets) heard() *heard {
	if o.hearing == nil {
		return nil
	}
	return o.hearing()
}
