package replay

import (
	"context"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/state/apps"
	"github.com/hawserio/hawser/link/state/delivery"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// What happens to a record also depends on the other topics of its accident. These facts do not depend on the progress of a repair, or on the
// topics that it names, so all of its requests agree.

// together is how far apart the losses of one accident can be found.
const together = time.Minute

const unknownMs = math.MaxInt64

// accident is one outage, or the log ends that were lost together. Topics and groups have their names on the source.
type accident struct {
	// hit has the partitions that lack records. For the input of a Streams application, it has the timestamp of the first one, or unknownMs.
	hit map[kafka.TopicPartition]int64
	// back has the groups that read records again, or may. beyond has those that have committed unmirrored records, or may have.
	back, beyond map[string]bool
}

// surroundings is what a repair knows of all topics of its link.
type surroundings struct {
	theirs     sourceGroups               // empty if the source is down
	inputs     map[string]map[string]bool // the topics on which each group has committed
	groups     map[string]bool
	exact      map[string]bool // groups that commit in transactions
	groupOf    map[kafka.ProducerID]string
	own        map[string][]string // the changelogs and repartition topics, by their group
	partitions map[string]int32
	// accidents is filled before the first record is read.
	accidents map[*debt]*accident
}

func (r *repairRun) sourceNames() map[string]bool {
	names := map[string]bool{}
	for _, m := range stored.Mirrors(r.img, r.link.ID) {
		names[m.Rec.SourceTopic] = true
	}
	return names
}

// lookAround needs the history of the commits on all topics.
func (r *repairRun) lookAround(ctx context.Context, debts []*debt) (err error) {
	s := &r.around
	*s = surroundings{inputs: map[string]map[string]bool{}, groups: map[string]bool{}, exact: map[string]bool{}, groupOf: map[kafka.ProducerID]string{},
		accidents: map[*debt]*accident{}}
	debts = slices.DeleteFunc(slices.Clone(debts), func(d *debt) bool {
		isKnownOutage := d.kind == unmirrored && (!stopped(d) || r.down == nil)
		isKnowable := d.kind == lostEnd || isKnownOutage
		return d.Err != nil || len(d.parts) == 0 || !isKnowable
	})
	s.theirs = r.groups
	if s.theirs.commits == nil && slices.ContainsFunc(debts, stopped) {
		if s.theirs, err = r.readGroups(ctx, r.sourceNames()); err != nil {
			return err
		}
	}
	reads := func(group, topic string) {
		if !s.groups[group] {
			s.groups[group] = true
			s.inputs[group] = map[string]bool{}
		}
		s.inputs[group][topic] = true
	}
	for tp, commits := range s.theirs.commits {
		for group := range commits {
			reads(group, tp.Topic)
		}
	}
	for tp, commits := range r.history.commits {
		for _, c := range commits {
			reads(c.group, tp.Topic)
			if c.transactional {
				s.exact[c.group] = true
				s.groupOf[c.producer] = c.group
			}
		}
	}
	s.own, s.partitions = map[string][]string{}, map[string]int32{}
	for _, m := range stored.Mirrors(r.img, r.link.ID) {
		s.partitions[m.Rec.SourceTopic] = m.Topic.Partitions
		if owner := apps.OwnerOf(m.Rec.SourceTopic, s.groups); owner != "" {
			s.own[owner] = append(s.own[owner], m.Rec.SourceTopic)
		}
	}
	var ongoing *accident
	losses := map[int64]*accident{} // most are found at the same time
	for _, d := range debts {
		switch {
		case d.kind == lostEnd:
			if losses[d.atMs] == nil {
				losses[d.atMs] = r.lostEnds(ctx, d.atMs)
			}
			s.accidents[d] = losses[d.atMs]
		case !stopped(d):
			s.accidents[d] = r.pastOutage(d.atMs)
		case ongoing == nil:
			if ongoing, err = r.presentOutage(ctx); err != nil {
				return err
			}
			fallthrough
		default:
			s.accidents[d] = ongoing
		}
	}
	return nil
}

func near(aMs, bMs int64) bool { return max(aMs-bMs, bMs-aMs) <= together.Milliseconds() }

// lostEnds takes every group for one that reads again once the source may have lost commits, because nothing says whose.
func (r *repairRun) lostEnds(ctx context.Context, atMs int64) *accident {
	found := &accident{hit: map[kafka.TopicPartition]int64{}}
	lostCommits := !r.history.readable
	for _, m := range stored.Mirrors(r.img, r.link.ID) {
		for _, a := range r.asides[m.Topic.Name] {
			for _, t := range a.Tails {
				if a.Cause == meta.CauseLostEnd && near(t.AtMs, atMs) {
					tp := kafka.TopicPartition{Topic: m.Rec.SourceTopic, Partition: t.Partition}
					found.hit[tp] = r.firstLostMs(ctx, m, a.Topic, t.Partition, t.Cut)
					lostCommits = lostCommits || r.lostACommit(tp, t)
				}
			}
		}
	}
	if m, exists := stored.Hidden(r.img, stored.Offsets, r.link.ID); exists && r.img.Partitions[m.Topic.ID] != nil {
		lostCommits = lostCommits || slices.ContainsFunc(r.img.Partitions[m.Topic.ID].List, func(p meta.Partition) bool { return p.Truncations > 0 })
	}
	if lostCommits {
		found.back = r.around.groups
	}
	return found
}

func (r *repairRun) lostACommit(tp kafka.TopicPartition, t meta.Tail) bool {
	if t.Before == nil {
		return false
	}
	survived := r.history.before(tp, t.AtMs)
	for group, synced := range t.Before.Groups {
		if c, is := survived[group]; is && c.Offset < synced {
			return true
		}
	}
	return false
}

// pastOutage knows nothing of the groups, because the failback has moved them.
func (r *repairRun) pastOutage(atMs int64) *accident {
	found := &accident{hit: map[kafka.TopicPartition]int64{}, back: r.around.groups, beyond: r.around.groups}
	for _, m := range stored.Mirrors(r.img, r.link.ID) {
		for _, u := range m.Rec.Unmirrored {
			for _, part := range u.Parts {
				if near(u.AtMs, atMs) {
					found.hit[kafka.TopicPartition{Topic: m.Rec.SourceTopic, Partition: part.Partition}] = unknownMs
				}
			}
		}
	}
	return found
}

// presentOutage compares the commits of the source with the positions at which the groups have begun here.
func (r *repairRun) presentOutage(ctx context.Context) (*accident, error) {
	found := &accident{hit: map[kafka.TopicPartition]int64{}, back: map[string]bool{}, beyond: map[string]bool{}}
	var asked []kafka.TopicPartition
	var stops []kafka.Offset
	mirrors := map[string]stored.Mirror{}
	for _, m := range stored.Mirrors(r.img, r.link.ID) {
		mirrors[m.Rec.SourceTopic] = m
		began := stored.AtStop(r.img, m.Rec)
		for p, entry := range r.img.Partitions[m.Topic.ID].List {
			if m.State != mirror.Stopped || entry.Stop == nil {
				continue
			}
			tp := kafka.TopicPartition{Topic: m.Rec.SourceTopic, Partition: int32(p)}
			asked = append(asked, tp)
			stop := entry.Stop.Offset
			if moved := stored.MovePush(r.img, m.Rec); moved != nil && stored.EndedEarly(moved) {
				stop = min(stop, stored.PartOf(moved, tp.Partition).Local)
			}
			stops = append(stops, stop)
			for group, c := range r.around.theirs.commits[tp] {
				var at kafka.Offset
				if began != nil {
					at = began.Groups[r.groupPrefix+group][tp.Partition]
				}
				found.back[group] = found.back[group] || at < min(c.Offset, stop)
				found.beyond[group] = found.beyond[group] || c.Offset > stop
			}
		}
	}
	src, err := r.Source(r.link.ID)
	if err != nil {
		return nil, err
	}
	for i, end := range src.Ends(ctx, asked) {
		if end.Err != nil && kafka.CodeOf(end.Err) != kafka.UnknownTopicOrPartition {
			return nil, fmt.Errorf("read the end of %s: %w", asked[i], end.Err)
		}
		if end.Err == nil && end.Offset > stops[i] {
			found.hit[asked[i]] = r.firstLostMs(ctx, mirrors[asked[i].Topic], nil, asked[i].Partition, stops[i])
		}
	}
	return found, nil
}

// firstLostMs reads the timestamp of the first record that the input of a Streams application lacks: in a quarantine topic, or on the source.
func (r *repairRun) firstLostMs(ctx context.Context, m stored.Mirror, saved *meta.Topic, partition int32, from kafka.Offset) int64 {
	feeds := false
	for group := range r.around.own {
		feeds = feeds || r.around.inputs[group][m.Rec.SourceTopic]
	}
	p := &partitionRun{run: r.run, ctx: ctx, job: &job{topic: m.Topic, mirror: m.Rec, quarantine: saved}, span: span{partition: partition}}
	if !feeds || p.openOrigin() != nil {
		return unknownMs
	}
	defer p.close()
	ms := int64(unknownMs)
	_, _ = p.origin.patient().scan(from, noEnd, func(b batch.Batch) bool { // after an error, the time stays unknown
		if !b.IsControl() {
			ms = min(b.BaseTimestamp(), b.MaxTimestamp())
		}
		return b.IsControl()
	})
	return ms
}

// repartitions reports whether the input of any partition can change the state of any other.
func (s *surroundings) repartitions(group string) bool {
	return slices.ContainsFunc(s.own[group], func(topic string) bool { return !strings.HasSuffix(topic, apps.Changelog) })
}

// lacksInput reports whether the input of one task of an application is hit, and returns the earliest timestamp of what it lacks.
func (s *surroundings) lacksInput(a *accident, group string, task int32) (fromMs int64, lacks bool) {
	fromMs = unknownMs
	for topic := range s.inputs[group] {
		first, end := task, task+1
		if s.repartitions(group) {
			first, end = 0, s.partitions[topic]
		}
		for p := first; p < end && !slices.Contains(s.own[group], topic); p++ {
			if ms, hit := a.hit[kafka.TopicPartition{Topic: topic, Partition: p}]; hit {
				fromMs, lacks = min(fromMs, ms), true
			}
		}
	}
	return fromMs, lacks
}

// wentBack reports whether the state of one task lacks the effects of input that the repair has. Its commits on that do not count. After a
// repartition, that is known only if the state of all tasks has gone back.
func (s *surroundings) wentBack(a *accident, group string, task int32) bool {
	some, all := false, true
	for _, topic := range s.own[group] {
		for p := range s.partitions[topic] {
			if strings.HasSuffix(topic, apps.Changelog) && (p == task || s.repartitions(group)) {
				_, hit := a.hit[kafka.TopicPartition{Topic: topic, Partition: p}]
				some, all = some || hit, all && hit
			}
		}
	}
	_, lacks := s.lacksInput(a, group, task)
	lostState := some && (all || !s.repartitions(group))
	return lacks && lostState
}

// anyWentBack is wentBack for any task.
func (s *surroundings) anyWentBack(a *accident, group string) bool {
	for _, topic := range s.own[group] {
		for p := range s.partitions[topic] {
			if _, hit := a.hit[kafka.TopicPartition{Topic: topic, Partition: p}]; hit && s.wentBack(a, group, p) {
				return true
			}
		}
	}
	return false
}

// ofOwn returns Own and DerivedFromMs of delivery.Partition.
func (s *surroundings) ofOwn(a *accident, tp kafka.TopicPartition) (delivery.Reason, int64) {
	owner := apps.OwnerOf(tp.Topic, s.groups)
	if owner == "" {
		return delivery.Lacking, 0
	}
	switch fromMs, lacks := s.lacksInput(a, owner, tp.Partition); {
	case s.wentBack(a, owner, tp.Partition):
		return delivery.Derived, fromMs
	case a.back[owner], lacks:
		return delivery.OwnTopic, 0
	}
	return delivery.Lacking, 0
}

// rereading reports whether a group without transactions reads again, and may be the writer of a topic. One that reads the topic is not.
func (s *surroundings) rereading(a *accident, topic string) bool {
	for group := range s.groups {
		mayBeWriter := !s.exact[group] && !s.inputs[group][topic]
		if mayBeWriter && (a.back[group] || s.anyWentBack(a, group)) {
			return true
		}
	}
	return false
}

// writesAgain reports whether an exactly-once producer gets all input of its unmirrored transactions again from the repair.
func (s *surroundings) writesAgain(a *accident, producer kafka.ProducerID) bool {
	group, known := s.groupOf[producer]
	if !known {
		return false
	}
	for tp, commits := range s.theirs.commits {
		_, hit := a.hit[tp]
		_, reads := commits[group]
		isHitInput := reads && hit && !slices.Contains(s.own[group], tp.Topic)
		if isHitInput && a.beyond[group] && !s.wentBack(a, group, tp.Partition) {
			return false
		}
	}
	return true
}
