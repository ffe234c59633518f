package sim

import (
	"cmp"
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/meta"
)

// What must hold when a restore removes records.

// quarantine is the topic for the records that a restore removes.
type quarantine struct {
	meta.Topic
	parts meta.Partitions
}

func (c *cluster) quarantineOf(t *meta.RoleChange) *quarantine {
	for _, q := range c.kept {
		if q.Name == t.Quarantine {
			return q
		}
	}
	return nil
}

func (c *cluster) openQuarantine(q *quarantine) {
	err := c.owner.Open(&q.Topic, &meta.Partitions{Topic: q.ID, List: slices.Clone(q.parts.List)}, c.topicConfig(false))
	c.alive()
	if err != nil {
		c.w.violate("NoStuckState", "%s does not open a quarantine: %v", c.name, err)
	}
}

// checkRestoreCut checks that a restore leaves only a prefix of the other cluster's log (rules T1 to T5).
func (w *world) checkRestoreCut(c, peer *cluster, p int32, cut meta.RestoreCut) {
	if cut.To == kafka.NoOffset || peer.topic == nil || int(p) >= len(peer.topic.seen) {
		return
	}
	if peer.topic.ID != c.topic.rec.SourceTopicID {
		return // that which told its history is gone by now, and nobody confirms the restore before the cut
	}
	mine, theirs := c.topic.seen[p], peer.topic.seen[p]
	if p == 0 && mine.root != theirs.root { // partitions added on both sides have two roots
		w.violate("T10", "%s on %s is restored from %s, which holds another topic's history", topicName, c.name, peer.name)
	}
	if n := mine.at(cut.To); n != nil && theirs.tip != nil && n.base >= theirs.start && !n.holds(theirs.tip) {
		w.violate("T4", "%s-%d on %s keeps %v, which is not %s's", topicName, p, c.name, n, peer.name)
	}
}

// excuse takes the records that a restore removes from those that must be in the log, if they are in the quarantine.
func (w *world) excuse(c *cluster, t *meta.RoleChange) {
	q := c.quarantineOf(t)
	for _, a := range c.topic.acked {
		cut := t.Cuts[a.partition]
		switch {
		case a.node == nil || a.node.retired || a.excused:
			continue
		case a.offset < cut.Tail:
			a.excused = cut.To == kafka.NoOffset // it comes again with the copy
			continue
		case q == nil:
			w.violate("T7", "%s-%d on %s is cut to %d without a quarantine", topicName, a.partition, c.name, cut.To)
			return
		}
		part := c.owner.Get(kafka.PartitionID{Topic: q.ID, Partition: a.partition})
		found := false
		if part != nil {
			for _, b := range readFrom(part, a.node.base, a.node.next) {
				found = found || w.ledger.find(c.topic.seen[a.partition].root, b) == a.node
			}
		}
		if !found {
			w.violate("T7", "%s-%d on %s: record %d, acknowledged at %d, is cut off and not in the quarantine", topicName, a.partition,
				c.name, a.record, a.offset)
			return
		}
		a.excused = true
	}
}

// checkCutGroups checks that no group offset is above the common records at a truncation. The group would skip records (rule T8).
func (w *world) checkCutGroups(c, peer *cluster, tos []kafka.Offset) {
	for p := range c.topic.Partitions {
		for _, group := range groupNames {
			list := c.topic.groups[group]
			if int(p) >= len(list) || int(p) >= len(tos) { // added since the cuts were stored
				continue
			}
			list[p].cut = list[p].cut || tos[p] == kafka.NoOffset // it is copied again up to there
			// A repeated request truncates no mirror. The first one was judged, with the log that it has removed.
			if peer.topic == nil || p >= peer.topic.Partitions || c.topic.parts.List[p].Role == meta.RoleMirror {
				continue
			}
			common := w.commonEnd(c.topic.seen[p], peer.topic.seen[p])
			if list[p].offset > common && peer.topic.seen[p].between(common, list[p].offset) {
				w.violate("T8", "group %s stands at %d of %s-%d on %s, which has [..%d) in common with %s", group, list[p].offset, topicName, p,
					c.name, common, peer.name)
			}
		}
	}
}

// commonEnd is where two histories part.
func (w *world) commonEnd(a, b *seen) kafka.Offset {
	if b.tip == nil {
		return b.end()
	}
	mine := map[*node]bool{}
	for q := cmp.Or(a.tip, a.passed); q != nil; q = q.before() {
		mine[q] = true
	}
	for q := b.tip; q != nil; q = q.before() {
		if mine[q] {
			return q.next
		}
	}
	return 0
}

// between reports whether the log holds, or will hold, something that begins in [from, to).
func (s *seen) between(from, to kafka.Offset) bool {
	return s.end() < to ||
		slices.ContainsFunc(s.nodes, func(n *node) bool { return max(n.base, s.start) >= from && max(n.base, s.start) < to })
}
