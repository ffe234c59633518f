package life

import (
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/configplan"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/rest/api"
)

// ledger is what the applications and the operator know. The judges compare the clusters with it.
type ledger struct {
	serial   int
	entries  []*entry
	byText   map[string]*entry // judges need records that differ
	topics   map[string]*topicLedger
	open     map[string]*transaction // by name
	groups   map[string]bool         // that consume
	acls     []aclplan.ACL           // that Kafka's administrators want
	lostEnds map[kafka.TopicPartition]*lostEnds
	// hidesLogs says that Kafka has hidden its internal topics.
	hidesLogs bool
	// unlocked says that a tool or the operator has done without hawser's ACLs. See world.watch.
	unlocked  bool
	resetACLs bool // it was a tool
	// promotes says that single topics were promoted, which get no gap. See world.watch.
	promotes bool
	// refuses says that Kafka has had a policy against some configs.
	refuses bool
	// promised is set from a plan that loses no record, until its failover has ended.
	promised bool
	plan     api.SwitchPlan // the last one that the present command has got for a failover
	plans    string         // the warnings of the plans of failovers
	// accepted says that the operator has accepted a difference.
	accepted bool
	// liveWins says that a command has asked for the keys of hawser.
	liveWins bool
	// repaired says that a repair may have written unmirrored records once more, for the groups that have skipped them.
	repaired bool
}

// entry is an acknowledged record.
type entry struct {
	text, key string
	tp        kafka.TopicPartition
	offset    kafka.Offset
	here      bool         // it was written to hawser
	in        *transaction // nil outside of one
	held      bool         // hawser has shown it
	// unmirrored says that hawser was live without it. gone says that no cluster needs to have it.
	unmirrored, gone bool
	// hit says that it was written before its topic was damaged, and dropped that no failback brings it back to Kafka after that.
	hit, dropped bool
	readers      map[string]side // where each group has read it
	// skippers has the groups that pass it as they could on Kafka alone: after a lost log end, or its compaction.
	skippers map[string]bool
}

func (e *entry) committed() bool { return e.in == nil || e.in.committed }

type transaction struct {
	producer
	side      side
	refused   error
	committed bool
}

type topicLedger struct {
	configs, configsHere map[string]string // as set on each side
	pushed               map[string]string // effective configs that a push sets on the topic that it creates
	damaged              bool              // Kafka has lost something
	intruded             bool              // an application has written to Kafka during a copy
	// The operator has asked for these methods.
	translated, discarded, recreated bool
	keepsConfigs                     bool // a plan has said that those of Kafka stay
	abortedByHand                    bool // a transaction whose COMMIT marker Kafka has lost
	wasHere                          bool // hawser was live at the last look
}

func (t *topicLedger) compacted() bool { return configplan.Compacts(t.configs["cleanup.policy"]) }

// rewritten reports whether a failback may have written values of a partition again, because Kafka had others.
func (l *ledger) rewritten(tp kafka.TopicPartition) bool {
	return l.topic(tp.Topic).compacted() && slices.ContainsFunc(l.entries, func(e *entry) bool { return e.tp == tp && e.unmirrored })
}

func newLedger() ledger {
	return ledger{byText: map[string]*entry{}, topics: map[string]*topicLedger{}, open: map[string]*transaction{}, groups: map[string]bool{},
		lostEnds: map[kafka.TopicPartition]*lostEnds{}}
}

func (l *ledger) topic(name string) *topicLedger {
	if l.topics[name] == nil {
		l.topics[name] = &topicLedger{configs: map[string]string{}, configsHere: map[string]string{}}
	}
	return l.topics[name]
}

func (w *world) acknowledge(rq request, in *transaction, base kafka.Offset, records []batch.Record) {
	onHawser := rq.side == w.here()
	stray := !onHawser && w.standsBy(rq.tp.Topic)
	t := w.topic(rq.tp.Topic)
	t.intruded = t.intruded || stray && w.push(rq.tp.Topic) != nil
	for i, r := range records {
		e := &entry{text: textOf(r), key: string(r.Key), tp: rq.tp, offset: base + kafka.Offset(i), here: onHawser, held: onHawser, in: in,
			unmirrored: stray, readers: map[string]side{}, skippers: map[string]bool{}}
		if !onHawser {
			e.skippers = w.skippersOf(rq.tp, e.offset)
		}
		w.entries = append(w.entries, e)
		w.byText[e.text] = e
	}
}

// standsBy reports whether Kafka's topic is neither mirrored nor opened by a failback.
func (w *world) standsBy(topic string) bool {
	stage := stored.StageOf(w.push(topic))
	return opensHere(w.image(), topic) || stage == pushplan.Draining || stage == pushplan.HandingOver
}

// push returns the last push or failback of a topic, or nil.
func (w *world) push(topic string) *meta.Push {
	for _, p := range w.image().Pushes {
		if p.Target.Name == topic {
			return p
		}
	}
	return nil
}

func (w *world) consumed(rq request, records []batch.Record) {
	w.groups[rq.words[0]] = true
	w.lostEndsOf(rq.tp).committed = time.Now()
	for _, r := range records {
		if e := w.byText[textOf(r)]; e != nil {
			e.readers[rq.words[0]] = rq.side
			w.shaker.noteRead(e.text, rq.words[0], rq.side)
		}
	}
}

// passedCompacted notes the old values below an offset that hawser has compacted away. With a wrong clock, Kafka's cleaner can keep them longer.
// Those from the group's position on are no longer on offer: the cleaner has taken them away, and not a switch that has moved the group.
func (w *world) passedCompacted(rq request, l log, from, last kafka.Offset) {
	if rq.side != w.here() || !w.topic(rq.tp.Topic).compacted() {
		return
	}
	group, offered := rq.words[0], w.lostEndsOf(rq.tp).offered
	records := l.records(kafka.ReadCommitted)
	for _, e := range w.entries {
		replaced := slices.ContainsFunc(records, func(r batch.Record) bool { return string(r.Key) == e.key && r.Offset > e.offset })
		if e.tp == rq.tp && e.offset < last && replaced && !slices.Contains(texts(records), e.text) {
			e.skippers[group] = true
			if e.offset >= from {
				offered[group] = slices.DeleteFunc(offered[group], func(text string) bool { return text == e.text })
			}
		}
	}
}

// purge notes that an application no longer needs the records below an offset.
func (w *world) purge(tp kafka.TopicPartition, start kafka.Offset) {
	for _, e := range w.entries {
		e.gone = e.gone || e.tp == tp && e.offset < start
	}
}

// damage is called before Kafka loses or deletes something. Only what hawser has by then must survive.
func (w *world) damage(topic string, deletes bool) {
	t := w.topic(topic)
	t.damaged = true
	lasting := deletes || !opensHere(w.image(), topic)
	has := w.onHawser(topic, kafka.ReadCommitted)
	for _, e := range w.entries {
		if e.tp.Topic == topic {
			e.held = e.held || has[e.text] && e.committed()
			e.gone = e.gone || !e.held
			e.hit = true
			e.dropped = e.dropped || lasting
		}
	}
}

// onHawser returns the records of all topics whose names have a prefix.
func (w *world) onHawser(prefix string, isolation kafka.Isolation) map[string]bool {
	has := map[string]bool{}
	for _, t := range w.image().Topics {
		if w.hawser.process == nil || !strings.HasPrefix(t.Name, prefix) || kafka.IsInternal(t.Name) {
			continue
		}
		for n := range t.Partitions {
			l, _ := here{w}.logFrom(kafka.TopicPartition{Topic: t.Name, Partition: n}, stored.FreedOf(w.image(), t.ID, n).To)
			for _, r := range l.records(isolation) {
				has[textOf(r)] = true
			}
		}
	}
	return has
}

// typed notes what a command has allowed and promised. One that has failed may be stored nevertheless.
func (w *world) typed(args []string, shown string, ok bool) {
	flags := pairs(args)
	has := func(word string) bool {
		_, is := flags[word]
		return is
	}
	if has("--dry-run") {
		if has("mirror") && has("failover") {
			w.plans += shown
		}
		return
	}
	w.noteRewinds(shown)
	for name, t := range w.topics {
		names := func(flag string) bool {
			return has(flag) && (has(name) || has("--pattern") || slices.Contains(strings.Split(flags[flag], ","), name))
		}
		t.translated = t.translated || names("--translate-offsets")
		t.discarded = t.discarded || names("--discard-writes")
		t.keepsConfigs = t.keepsConfigs || strings.Contains(shown, name+": The source's configs replace")
		t.recreated = t.recreated || names("--recreate")
	}
	w.watch(func() { w.promotes = w.promotes || has("promote") })
	w.liveWins = w.liveWins || has("--live-wins") || has("link") && has("failback")
	w.repaired = w.repaired || has("repair")
	w.accepted = w.accepted || has("--accept-difference")
	if has("failover") {
		w.promised = ok && losesNothing(w.plan)
	}
	if has("delete") && has("--with-live-mirrors") { // it opens hawser's copies without a plan
		w.promised = false
	}
}

// losesNothing reports whether the plan of a failover promises all records.
func losesNothing(p api.SwitchPlan) bool {
	loses := func(r api.Risk) bool { return r.Code == api.RiskLoss || r.Code == api.RiskNoFence }
	return p.Mode == api.Planned && len(p.Lines) > 0 && len(p.Obstacles) == 0 && !slices.ContainsFunc(p.Risks, loses)
}

// partitions returns those of the ledger's topics that Kafka has.
func (w *world) partitions() (list []kafka.TopicPartition) {
	for _, name := range slices.Sorted(maps.Keys(w.topics)) {
		for n := range w.kafka.Topic(name).Partitions {
			list = append(list, kafka.TopicPartition{Topic: name, Partition: n})
		}
	}
	return list
}
