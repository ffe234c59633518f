package life

import (
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/configplan"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/test/market"
	"github.com/hawserio/hawser/test/stubtest"
)

// moveJudge compares the target of a move with its source.
type moveJudge struct {
	*world
	to         *target
	translated []string
	differing  map[string]string                                // the source's defaults, where the target has others
	written    map[kafka.TopicPartition]map[kafka.Offset]string // on the source, also if compaction has removed it since
	ends       map[kafka.TopicPartition]kafka.Offset            // of the copies on the target, when they opened
	set        map[string]map[string]string                     // the configs that each moved topic must have set
	// asked has the topics whose promotion was typed, and opened those of them for which hawser has stored that they open. See world.watch.
	asked, opened map[string]bool
	// altered has the topics that a tool has altered on the target, and swept those of them in which hawser has then undone a config.
	altered, swept map[string]bool
	// unlocked has the topics that the operator copies without a lock. wasComplete says that all mirror topics had opened at some moment.
	unlocked    map[string]bool
	wasComplete bool
}

func newMoveJudge(w *world, translated []string) *moveJudge {
	j := &moveJudge{world: w, to: w.target.Load(), translated: translated, written: map[kafka.TopicPartition]map[kafka.Offset]string{},
		ends: map[kafka.TopicPartition]kafka.Offset{}, set: map[string]map[string]string{}, asked: map[string]bool{}, opened: map[string]bool{},
		altered: map[string]bool{}, swept: map[string]bool{}, unlocked: map[string]bool{}}
	there := j.defaultsOf(j.to.Cluster)
	j.differing = j.defaultsOf(w.kafka)
	maps.DeleteFunc(j.differing, func(name, value string) bool { return there[name] == value || name == uncleanElection })
	for _, tp := range partitionsOf(w.kafka, w.kafka.Topics()...) {
		j.remember(tp)
	}
	w.onStored = append(w.onStored, func(_, after *meta.Image) {
		isComplete := len(after.Mirrors) > 0
		defer func() { j.wasComplete = j.wasComplete || isComplete }()
		for id, m := range after.Mirrors {
			name := after.Topics[id].Name
			isComplete = isComplete && (kafka.IsInternal(name) || m.Move != nil && m.Move.Opened)
			j.opened[name] = j.opened[name] || j.asked[name] && m.Move != nil && m.Move.Opened
			if opensHere(after, name) && !kafka.IsInternal(name) {
				j.fail("%s opens on hawser", name)
			}
		}
	})
	w.onLog = append(w.onLog, j.noteSweep)
	j.to.Observe(func(r stubtest.Request, _ kmsg.Response) {
		if key := kmsg.Key(r.Key()); key == kmsg.CreateACLs || key == kmsg.DeleteACLs || key == kmsg.CreateTopics {
			w.watch(j.checkLocks)
		}
	})
	return j
}

// noteSweep is for a limit: hawser cannot tell its own request that got no answer from an equal change that a tool makes soon after the promotion.
func (j *moveJudge) noteSweep(r slog.Record) {
	if !strings.HasPrefix(r.Message, "undoing configs") {
		return
	}
	for attr := range r.Attrs {
		names, _ := attr.Value.Any().([]string)
		for _, name := range names {
			j.swept[name] = j.altered[name]
		}
	}
}

// undone returns the definitions that tools have to apply again.
func (j *moveJudge) undone() map[string]map[string]string {
	again := maps.Clone(j.set)
	maps.DeleteFunc(again, func(name string, _ map[string]string) bool { return !j.swept[name] })
	return again
}

func (j *moveJudge) defaultsOf(k *stubtest.Cluster) map[string]string {
	j.must(k.CreateTopic("defaults", 1, nil))
	defer k.Delete("defaults")
	return k.Topic("defaults").Configs
}

func partitionsOf(k *stubtest.Cluster, topics ...string) (list []kafka.TopicPartition) {
	for _, name := range topics {
		for p := range k.Topic(name).Partitions {
			list = append(list, kafka.TopicPartition{Topic: name, Partition: p})
		}
	}
	return list
}

func stampedText(r batch.Record) string { return fmt.Sprint(textOf(r), " of ", r.Timestamp) }

func (j *moveJudge) remember(tp kafka.TopicPartition) {
	if j.written[tp] == nil {
		j.written[tp] = map[kafka.Offset]string{}
	}
	for _, r := range read(j.there(), tp) {
		j.written[tp][r.Offset] = stampedText(r)
	}
}

func (j *moveJudge) checkLocks() {
	for _, name := range j.kafka.Topics() {
		if j.opened[name] || j.unlocked[name] || !j.to.Topic(name).Exists {
			continue
		}
		if _, isDeclared := j.to.declared.Load(name); isDeclared && j.to.Partition(kafka.TopicPartition{Topic: name}).Bounds().End == 0 {
			continue // its owner has created it before any lock, and the copy has not begun
		}
		for _, user := range []string{app, "web", "local", "late", "anybody"} {
			if j.to.Allows(user, "WRITE", "TOPIC", name) {
				j.fail("%s can write to %s on the target before its promotion has opened it", user, name)
			}
		}
	}
}

// meanwhile wants hawser's copies closed, and readers on the target to get only records of the source.
func (j *moveJudge) meanwhile() {
	j.watch(j.checkLocks)
	for _, name := range j.kafka.Topics() {
		if j.chance(20) { // each refusal is an error in the status for a minute
			j.checkClosed(name)
		}
		if j.set[name] == nil && j.to.Allows(app, "READ", "TOPIC", name) {
			for _, tp := range partitionsOf(j.to.Cluster, name) {
				j.checkCopied(tp, read(there{j.to.Cluster}, tp))
			}
		}
	}
}

func (j *moveJudge) checkClosed(name string) {
	if _, err := j.here().Write(stubtest.Admin, kafka.TopicPartition{Topic: name}, stamped(market.Record{Key: "probe"})); err == nil {
		j.fail("hawser's copy of %s accepts writes", name)
	}
}

// checkCopied wants each record where the source has it. Translated ones only keep their order.
func (j *moveJudge) checkCopied(tp kafka.TopicPartition, copied []batch.Record) {
	offsets := slices.Sorted(maps.Keys(j.written[tp]))
	for _, r := range copied {
		text := stampedText(r)
		at := slices.IndexFunc(offsets, func(o kafka.Offset) bool {
			return j.written[tp][o] == text && (o == r.Offset || slices.Contains(j.translated, tp.Topic))
		})
		if at < 0 {
			j.fail("the target has %q at offset %d of %s, and the source %q", text, r.Offset, tp, j.written[tp][r.Offset])
			return
		}
		offsets = offsets[at+1:]
	}
}

// checkMoved wants all records of the source, except those that a newer one on the target replaces in a table, and the configs.
func (j *moveJudge) checkMoved(name string) {
	const policy = "cleanup.policy"
	set := j.to.Topic(name).Set
	if j.set[name][policy] == "" && configplan.Compacts(set[policy]) && set[policy] == j.kafka.Topic(name).Configs[policy] {
		delete(set, policy) // a table is created as one, and then no topic may show the target's default
	}
	if !maps.Equal(set, j.set[name]) && !isOwners(name) {
		j.fail("on the target, %s has the configs %v, and not %v", name, set, j.set[name])
	}
	for _, tp := range partitionsOf(j.kafka, name) {
		all := read(there{j.to.Cluster}, tp)
		j.checkCopied(tp, slices.DeleteFunc(slices.Clone(all), func(r batch.Record) bool { return r.Offset >= j.ends[tp] }))
		records := read(j.there(), tp)
		for i, r := range records {
			sameKey := func(other batch.Record) bool { return string(other.Key) == string(r.Key) }
			isReplaced := slices.ContainsFunc(records[i+1:], sameKey) ||
				slices.ContainsFunc(all, func(own batch.Record) bool { return own.Offset >= j.ends[tp] && sameKey(own) })
			mayLack := isReplaced && configplan.Compacts(j.to.Topic(name).Configs[policy])
			if !mayLack && !slices.ContainsFunc(all, func(there batch.Record) bool { return stampedText(there) == stampedText(r) }) {
				j.fail("the target lacks %s at offset %d of %s", stampedText(r), r.Offset, tp)
			}
		}
	}
}

// unlocking accepts that the operator copies a topic without a lock, but only if the target has had all topics before it.
func (j *moveJudge) unlocking(name string) {
	if !j.wasComplete {
		j.fail("%s cannot be locked, although the move had never run out of topics", name)
	}
	j.watch(func() { j.unlocked[name] = true })
}

func (j *moveJudge) hasBegun() bool { return len(j.set) > 0 }

func (j *moveJudge) promoting(topics []string) {
	j.watch(func() {
		for _, name := range topics {
			j.asked[name] = true
		}
	})
}

func (j *moveJudge) promoted(topics []string) {
	if j.t.Failed() {
		return
	}
	for _, name := range topics {
		source, there := j.kafka.Topic(name), j.to.Topic(name)
		source.Configs[uncleanElection] = "false"
		isAlike := maps.Equal(source.Configs, there.Configs) || isOwners(name) // targetOwner.judgePlan compares those with the plan
		if source.Partitions != there.Partitions || !isAlike {
			j.fail("%s has %d partitions and %v on the target, but %d and %v on the source", name, there.Partitions, there.Configs, source.Partitions, source.Configs)
			return
		}
		if !j.to.Allows(app, "WRITE", "TOPIC", name) {
			j.fail("%s is promoted, but the target refuses its producers", name)
		}
		for _, tp := range partitionsOf(j.kafka, name) {
			was, is := j.kafka.Partition(tp).Bounds(), j.to.Partition(tp).Bounds()
			j.ends[tp] = is.End
			if !slices.Contains(j.translated, name) && was != is {
				j.fail("%s has the offsets %+v on the target, and %+v on the source", tp, is, was)
			}
		}
		j.checkClosed(name)
		j.redefine(name, source.Set)
		j.checkMoved(name)
	}
}

// redefine returns the configs that a topic needs on the target, to be like one of the source that has these.
func (j *moveJudge) redefine(name string, configs map[string]string) map[string]string {
	j.set[name] = maps.Clone(j.differing)
	maps.Copy(j.set[name], configs)
	return j.set[name]
}

// atTheEnd runs after the link was deleted.
func (j *moveJudge) atTheEnd() {
	if !slices.Equal(j.to.Topics(), j.kafka.Topics()) {
		j.fail("the target has the topics %v, and the source %v", j.to.Topics(), j.kafka.Topics())
		return
	}
	for _, name := range j.kafka.Topics() {
		j.checkMoved(name)
	}
	isHawsers := func(a aclplan.ACL) bool { return a.Principal == "User:hawser" }
	want := slices.Concat(j.to.own, slices.DeleteFunc(slices.Clone(j.acls), isHawsers))
	if extra, lacking := aclplan.WithoutACLs(j.to.ACLs(), want), aclplan.WithoutACLs(want, j.to.ACLs()); len(extra)+len(lacking) > 0 {
		j.fail("the target has the ACLs %v too, and lacks %v", extra, lacking)
	}
	j.shows("target quotas", "map[user=both:map[producer_byte_rate:5] user=local:map[producer_byte_rate:7] user=web:map[producer_byte_rate:1000]]")
	j.expectOnlyFences(j.acls, j.kafka.Topics())
}

// expectOnlyFences wants the source to have its earlier ACLs, the fences of some topics, and no others.
func (w *world) expectOnlyFences(earlier []aclplan.ACL, topics []string) {
	want := slices.Clone(earlier)
	for _, name := range topics {
		fence, _ := aclplan.Fence(earlier, name, "User:hawser")
		want = append(want, fence...)
	}
	if extra, lacking := aclplan.WithoutACLs(w.kafka.ACLs(), want), aclplan.WithoutACLs(want, w.kafka.ACLs()); len(extra)+len(lacking) > 0 {
		w.fail("the source has the ACLs %v too, and lacks %v", extra, lacking)
	}
}
