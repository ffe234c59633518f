package life

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/rest/api"
	"github.com/hawserio/hawser/test/permits"
	"github.com/hawserio/hawser/test/stubtest"
)

// pairKafka is one of the two Kafkas of a pair.
type pairKafka struct {
	kafkaSide
	// command makes it live, place is its name in the status, and login the file with hawser's user.
	command, place, login string
	// silentSince is zero while hawser can reach it.
	silentSince time.Time

	// own has the ACLs that only this Kafka is to have. mayOpen says that it is live, is to become live, or is not fenced yet. See world.watch.
	own     []aclplan.ACL
	mayOpen bool
	access  permits.Judge
}

func (k *pairKafka) isSilent() bool { return !k.silentSince.IsZero() }
func (k *pairKafka) silence()       { k.silentSince = time.Now() }
func (k *pairKafka) answer()        { k.silentSince = time.Time{} }

// pairJudge judges a pair by what applications find on its Kafkas. A plan excuses only the harm that it names, and only if the story has given
// a reason for that harm.
type pairJudge struct {
	*world
	apps *pairApps
	// active is the Kafka that the applications use. asked is the one that the operator is making live, or nil. See world.watch.
	active, standby, asked *pairKafka
	// inUse has the topics that the live Kafka is to have. See world.watch.
	inUse map[string]bool
	quota float64 // of the user web

	reasons
	// told is the plan of the present switch. screensShown has all that commands have shown since the Kafkas were last equal. Both are in one line.
	told, screensShown string

	// seen is what a job with its own offsets has read on the live Kafka.
	seen map[kafka.TopicPartition]map[kafka.Offset]string
	// unsure has the payments and orders that a disaster has hit, which their applications must sort out.
	unsure map[string]bool
	// apart has the records that only one Kafka may have. owed has those that a repair must bring to the live Kafka, with their topics.
	apart map[placedRecord]bool
	owed  map[string]string
	// stranded is what only the old Kafka had at the present switch.
	stranded []placedRecord

	pairAccess
	pairDeletions
	pairUsers
	screens *pairScreens
}

// reasons are what the story has done since the Kafkas were last equal.
type reasons struct {
	// lost is a partition whose records the live Kafka has lost, from the offset keptTo on. The transactions from lostFrom on have lost
	// their markers.
	lost             kafka.TopicPartition
	lostFrom, keptTo kafka.Offset
	// mayLeaveOut says that the cuts can have gone on without a topic whose log end was lost, and wentOn that the old Kafka has accepted records after it
	// fell silent. isReleased says that the standby was opened without hawser.
	mayLeaveOut, wentOn, isReleased bool
	// wasFull has the topics that waited for room in the buffer when the present switch began, or when the live Kafka died.
	wasFull map[string]bool
	// wasNoStandby says that the Kafka which becomes live may not have been the standby yet.
	wasNoStandby bool
	// mayCopyAnew says that the standby is not usable, for example until it has the new copy of a topic.
	mayCopyAnew bool
}

type placedRecord struct {
	tp     kafka.TopicPartition
	offset kafka.Offset
	text   string
}

func newPairJudge(w *world, apps *pairApps) *pairJudge {
	sides := w.sides()
	j := &pairJudge{world: w, apps: apps, inUse: map[string]bool{}, seen: map[kafka.TopicPartition]map[kafka.Offset]string{}, unsure: map[string]bool{},
		apart: map[placedRecord]bool{}, owed: map[string]string{},
		active:  &pairKafka{kafkaSide: sides[0], command: "hawser link failback prod", place: api.OnSource, login: "testdata/admin.properties", mayOpen: true},
		standby: &pairKafka{kafkaSide: sides[1], command: "hawser link failover prod", place: api.OnTarget, login: "testdata/target.properties"}}
	for _, name := range w.kafka.Topics() {
		j.inUse[name] = true
	}
	j.shortened = map[string]bool{}
	j.beginAccess()
	j.screens = newPairScreens(j)
	for _, k := range j.kafkas() {
		k.Intercept(func(r stubtest.Request) stubtest.Fate {
			j.watch(func() { j.seeRequest(k, r.Request) })
			return w.fateOf(r)
		})
	}
	check := func(r stubtest.Request, _ kmsg.Response) {
		if key := kmsg.Key(r.Key()); key == kmsg.CreateACLs || key == kmsg.DeleteACLs || key == kmsg.CreateTopics {
			j.judgeLocks()
			w.interrupt()
		}
	}
	w.watch(func() { w.onResponse = append(w.onResponse, check) })
	j.standby.Observe(func(r stubtest.Request, resp kmsg.Response) { w.watch(func() { check(r, resp) }) })
	return j
}

func (j *pairJudge) kafkas() []*pairKafka { return []*pairKafka{j.active, j.standby} }

func (j *pairJudge) otherThan(k *pairKafka) *pairKafka {
	if k == j.active {
		return j.standby
	}
	return j.active
}

// judgeNow runs every few seconds. No group on the standby may have passed an order whose result is not there, so that it is usable without hawser.
func (j *pairJudge) judgeNow(isDisturbed bool) {
	j.judgeBoth()
	j.judgeHolds()
	j.judgeUsers()
	j.judgeRevoked()
	j.judgeDeletions()
	if j.asked == nil && !j.mayCopyAnew {
		j.judgeGroups(j.standby)
	}
	j.screens.judge(isDisturbed)
}

// offsetsOf returns the log ends and the offsets of the groups.
func offsetsOf(k *stubtest.Cluster) map[string]kafka.Offset {
	offsets := map[string]kafka.Offset{}
	for _, tp := range partitionsOf(k, pairTopics...) {
		offsets[tp.String()] = k.Partition(tp).Bounds().Stable
	}
	for _, group := range []string{billing, mailing} {
		for tp, offset := range k.Committed(group) {
			offsets[fmt.Sprint(group, " in ", tp)] = offset
		}
	}
	return offsets
}

// countsOf says how often consumers get each record of some topics, as KIND=SUBJECT.
func countsOf(k *stubtest.Cluster, topics ...string) map[string]int {
	counts := map[string]int{}
	for _, tp := range partitionsOf(k, topics...) {
		for _, r := range read(there{k}, tp) {
			counts[textOf(r)]++
		}
	}
	return counts
}

func (j *pairJudge) judgeGroups(k *pairKafka) {
	for _, service := range []struct{ group, kind, output string }{{billing, "invoice", "invoices"}, {mailing, "mail", j.apps.mailsTo}} {
		isDamaged := j.lost.Topic == "orders" || j.lost.Topic == service.output
		if isDamaged && j.asked == nil { // the status has an error, and the plan of a switch must name the topic
			continue
		}
		committed := k.Committed(service.group)
		has := countsOf(k.Cluster, service.output)
		for tp, next := range committed {
			for _, r := range read(there{k.Cluster}, tp) {
				order := string(r.Value)
				if r.Offset < next && has[service.kind+"="+order] == 0 && !j.unsure[order] && !j.excusesGroup(service.group, service.output) {
					j.fail("on %s, %s has passed %s at offset %d of %s, whose %s is missing", k.name, service.group, textOf(r), r.Offset, tp, service.kind)
					return
				}
			}
		}
	}
}

// names reports whether the plan has a phrase, and a name in the rest of that sentence.
func (j *pairJudge) names(phrase, name string) bool {
	return regexp.MustCompile(`(` + phrase + `)[^.]*\b` + name + `\b`).MatchString(j.told)
}

// namesLost reports whether the live Kafka has lost records of one of some topics, and the plan has named it after a phrase.
func (j *pairJudge) namesLost(phrase string, topics ...string) bool {
	return slices.Contains(topics, j.lost.Topic) && j.names(phrase, j.lost.Topic)
}

// excusesLost is for a record of the standby in the range that the live Kafka has lost.
func (j *pairJudge) excusesLost(tp kafka.TopicPartition, offset kafka.Offset) bool {
	return tp == j.lost && offset >= j.lostFrom && j.namesLost("source has lost records of these topics|Cannot become writable", tp.Topic)
}

func (j *pairJudge) excusesGroup(group, output string) bool {
	return j.namesLost("can have passed input whose output", "orders", output) || j.mayLeaveOut && j.names("whose output is missing", group) ||
		group == billing && j.mayLeaveOut && j.namesTorn(billerID)
}

func (j *pairJudge) namesTorn(id string) bool {
	return j.names("cannot take it back|So transactions of", "("+id+"|any transactional ID)")
}

func (j *pairJudge) excusesTear(id string, topics ...string) bool {
	return j.namesLost("has used one of them can be incomplete|stays closed are incomplete", topics...) || j.mayLeaveOut && j.namesTorn(id) ||
		j.isReleased && strings.Contains(j.told, "last transactions can be torn") || j.excusesBacklog(id, topics)
}

// excusesBacklog is for a switch while one of some topics had more records to copy than the buffer holds.
func (j *pairJudge) excusesBacklog(id string, topics []string) bool {
	return slices.ContainsFunc(topics, func(topic string) bool {
		return j.wasFull[topic] && (j.namesTorn(id) || j.names("have never caught up", topic))
	})
}

// excusesMeaning is for an offset at which the new live Kafka has a record that a job has passed on the old one.
func (j *pairJudge) excusesMeaning(tp kafka.TopicPartition, offset kafka.Offset) bool {
	return j.excusesLost(tp, offset) || j.wentOn && strings.Contains(j.told, "gap is too short if the") ||
		j.isReleased && j.names("topics get no gap, so", tp.Topic) ||
		j.wasNoStandby && (strings.Contains(j.told, "leaves no gap, so") || j.names("leaves no gap in", tp.Topic))
}

// readAll lets the job read a Kafka to its end.
func (j *pairJudge) readAll(k *pairKafka) {
	for _, tp := range partitionsOf(k.Cluster, pairTopics...) {
		if j.seen[tp] == nil {
			j.seen[tp] = map[kafka.Offset]string{}
		}
		for _, r := range read(there{k.Cluster}, tp) {
			j.seen[tp][r.Offset] = textOf(r)
		}
	}
}

// judgeCut runs after an emergency, while hawser still has its copy. That copy can begin in the middle.
func (j *pairJudge) judgeCut() {
	for _, tp := range partitionsOf(j.standby.Cluster, pairTopics...) {
		l, err := j.here().log(tp)
		mirrored := l.records(kafka.ReadUncommitted)
		if err != nil || len(mirrored) == 0 {
			continue
		}
		kept := texts(l.records(kafka.ReadCommitted))
		for _, r := range recordsFrom(there{j.standby.Cluster}, tp, mirrored[0].Offset) {
			if !slices.Contains(kept, textOf(r)) && !j.apart[placedRecord{tp, r.Offset, textOf(r)}] && !j.excusesLost(tp, r.Offset) {
				j.fail("the cut has removed %s at offset %d of %s, which the standby has", textOf(r), r.Offset, tp)
			}
		}
	}
}

// beginSwitch is called before each command that makes a Kafka live.
func (j *pairJudge) beginSwitch(k *pairKafka) {
	j.allowPurges(k)
	if j.asked == nil {
		lastHeard := time.Now()
		if j.active.isSilent() {
			lastHeard = j.active.silentSince
		}
		j.wasFull = j.room.fullSince(lastHeard.Add(-time.Second))
	}
	j.watch(func() { j.asked, k.mayOpen = k, true })
}

// isDrained reports whether the present switch fences the live Kafka first, and then reads what is left there.
func (j *pairJudge) isDrained() bool {
	return !j.isReleased && !j.active.isSilent() && !unfenced.MatchString(j.told)
}

// judgeSwitch runs when the standby is open, before applications use it. The Kafkas change their roles.
func (j *pairJudge) judgeSwitch() {
	j.readAll(j.active)
	j.judgeGroups(j.standby)
	isPlanned := strings.Contains(j.told, "no record is lost")
	if isPlanned {
		if differs := j.recordsDiffer(); differs != "" {
			j.fail("after a planned switch, %s", differs)
		}
		j.judgeTails()
	} else {
		j.judgeLack()
	}
	j.endHolds(isPlanned)
	j.judgeOpenedAccess()
	j.watch(func() { j.active, j.standby = j.standby, j.active })
	j.screens.turn()
	j.stranded = j.onlyOn(j.standby)
}

var atRiskSince = regexp.MustCompile(`has accepted since (\S+ \S+) UTC`)

// judgeLack wants the plan of an emergency to say since when orders can be missing. No transaction holds those back.
func (j *pairJudge) judgeLack() {
	if j.isReleased || strings.Contains(j.told, "unknown which records would be lost") {
		return
	}
	since := time.Now()
	if found := atRiskSince.FindStringSubmatch(j.told); found != nil {
		var err error
		since, err = time.Parse(time.DateTime, found[1])
		j.must(err)
	}
	has := countsOf(j.standby.Cluster, "orders")
	for _, tp := range partitionsOf(j.active.Cluster, "orders") {
		for _, r := range read(there{j.active.Cluster}, tp) {
			isNamed := r.Timestamp >= since.UnixMilli() || j.names("can lose records", tp.Topic) ||
				j.namesLost("source has lost records of these topics|Cannot become writable", tp.Topic)
			if has[textOf(r)] == 0 && !isNamed && !j.unsure[string(r.Value)] {
				j.fail("%s lacks %s of %v, but the plan says: %s", j.standby.name, textOf(r), time.UnixMilli(r.Timestamp).UTC(), j.told)
			}
		}
	}
}

// judgeResults runs when the applications have finished their work on the live Kafka. A harm that a plan has named stays for good.
func (j *pairJudge) judgeResults() {
	has := countsOf(j.active.Cluster, pairTopics...)
	for _, text := range slices.Sorted(maps.Keys(has)) {
		kind, subject, _ := strings.Cut(text, "=")
		harm := func(isExcused bool, format string, args ...any) {
			if !isExcused && !j.unsure[subject] {
				j.fail(format, args...)
			}
			j.unsure[subject] = true
		}
		switch kind {
		case "debit", "credit":
			id, _, _ := strings.Cut(subject, "/")
			if debits, credits := has["debit="+subject], has["credit="+subject]; debits != 1 || credits != 1 {
				harm(j.excusesTear(id, "debits", "credits"), "the payment %s has %d debits and %d credits", subject, debits, credits)
			}
		case "order", "invoice":
			if orders, invoices := has["order="+subject], has["invoice="+subject]; orders != invoices {
				harm(j.excusesTear(billerID, "orders", "invoices"), "%s has the order %s %d times, and %d invoices for it", j.active.name, subject, orders, invoices)
			}
			if kind == "order" && has["mail="+subject] == 0 {
				harm(j.excusesGroup(mailing, j.apps.mailsTo), "the order %s has no mail", subject)
			}
		}
	}
	j.judgeMeanings()
}

// judgeMeanings wants the job to find no other record at an offset that it has passed.
func (j *pairJudge) judgeMeanings() {
	for tp, seen := range j.seen {
		next := slices.Max(slices.AppendSeq([]kafka.Offset{-1}, maps.Keys(seen))) + 1
		for _, r := range read(there{j.active.Cluster}, tp) {
			isKnown := seen[r.Offset] == textOf(r) || j.apart[placedRecord{tp, r.Offset, textOf(r)}]
			if r.Offset < next && !isKnown && !j.excusesMeaning(tp, r.Offset) {
				j.fail("offset %d of %s has %s on the live Kafka, and %q on the old one", r.Offset, tp, textOf(r), seen[r.Offset])
			}
		}
	}
}

// endSwitch is called when the applications run on the Kafka that the operator has asked for.
func (j *pairJudge) endSwitch() {
	for _, r := range j.stranded {
		j.noteStranded(r)
	}
	j.doubtLostRange()
	j.stranded, j.told = nil, ""
	clear(j.seen)
	j.watch(func() {
		j.asked = nil
		j.standby.mayOpen = j.standby.mayOpen && j.mayBothOpen
	})
}
