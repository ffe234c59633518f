package life

import (
	"maps"
	"slices"

	"github.com/hawserio/hawser/kafka"
)

// shaker lets Kafka lose up to two log ends in a life, each before some failover. It judges the groups of each topic that then opens.
type shaker struct {
	*world
	counts *positionCounts
	left   int // losses
	// mirrored has the partitions that wait for their judgement, and synced what each group had read when hawser last caught up.
	mirrored []kafka.TopicPartition
	synced   map[string]map[string]side
	asked    map[string]offsetReads // by topic. world.watching guards it
	// reread has the records of synced that a group has read on Kafka once more since then.
	reread map[readBy]bool
}

type readBy struct{ text, group string }

// noteRead accepts a life without a shaker.
func (s *shaker) noteRead(text, group string, on side) {
	if s != nil && s.synced[text][group] != nil && on == s.there() {
		s.reread[readBy{text, group}] = true
	}
}

func newShaker(w *world, n *positionCounts) *shaker {
	s := &shaker{world: w, counts: n, left: pick(w, 0, 1, 1, 2), asked: map[string]offsetReads{}}
	w.watch(func() { w.onResponse = append(w.onResponse, s.noteOffsetRead) })
	w.afterLine = append(w.afterLine, func() {
		s.mirrored = slices.DeleteFunc(s.mirrored, s.judge)
	})
	return s
}

// shake is for a moment at which all topics are mirrored.
func (w *world) shake(all []kafka.TopicPartition) {
	s := w.shaker
	if s == nil {
		return
	}
	if s.left > 0 {
		losses := pick(w, 1, s.left, s.left)
		s.left -= losses
		s.lose(pick(w, all...), losses)
	}
	w.watch(func() { clear(s.asked) })
	w.plans, s.mirrored = "", slices.Clone(all)
}

// lose cuts no transaction. damagedFailback and damagedStandby do that.
func (s *shaker) lose(tp kafka.TopicPartition, losses int) {
	s.endTransactions()
	l := &positionLife{world: s.world, tp: tp, readers: []string{s.groupName(1), s.groupName(2), s.groupName(3)}, floor: s.kafka.Partition(tp).Bounds().End}
	l.produce(3)
	l.live(8+s.random.IntN(8), losses)
	s.do("pass 7s")
	s.synced, s.reread = map[string]map[string]side{}, map[readBy]bool{}
	for _, e := range s.entries {
		s.synced[e.text] = maps.Clone(e.readers)
	}
	if img := s.image(); !img.Links[img.LinkIDs[linkName]].HoldsRecords { // a plain link follows its source
		has := s.onKafka()
		for _, e := range s.entries {
			e.gone = e.gone || e.tp == tp && !has[e.text]
		}
	}
}

// judge reports whether a partition has opened. Other judges follow the records that only one side has.
func (s *shaker) judge(tp kafka.TopicPartition) bool {
	if s.live(tp.Topic) != s.here() {
		return false
	}
	shared := func(one, other side, group string) []string {
		has := texts(read(other, tp))
		return slices.DeleteFunc(toRead(one, group, tp), func(text string) bool {
			return !slices.Contains(has, text) || s.byText[text] == nil || s.byText[text].key == text // the tombstones of a key look alike
		})
	}
	for _, group := range slices.Sorted(maps.Keys(s.groups)) {
		if s.there().position(group, tp) == kafka.NoOffset {
			continue
		}
		r := s.newReading(group, tp, shared(s.there(), s.here(), group), shared(s.here(), s.there(), group))
		r.mayLag, r.tooLate = !s.promised, s.committedTooLate(group, tp)
		// A plan cannot know of later commits. A group that an earlier switch has set back reads its records again, and passes them only with such
		// a commit. If Kafka fails before the next sync, hawser has never seen that one.
		r.repeated = slices.DeleteFunc(r.repeated, func(text string) bool {
			return s.synced[text][group] == nil || r.mayLag && s.reread[readBy{text, group}]
		})
		s.judgeReading(r, s.plans, s.counts)
		s.lostEndsOf(tp).offered[group] = r.here
		for _, text := range r.skipped {
			s.byText[text].skippers[group] = true
		}
	}
	return true
}
