package life

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/test/permits"
	"github.com/hawserio/hawser/test/stubtest"
)

// pairJudge judges the standby of a pair by what applications find there. A plan excuses only the harm that it names, and only if the story has
// given a reason for that harm.
type pairJudge struct {
	*world
	to     *target
	apps   *pairApps
	access permits.Judge
	rules  permits.Rules // of the live Kafka, without a fence

	// seen is what a job with its own offsets has read on the live Kafka.
	seen map[kafka.TopicPartition]map[kafka.Offset]string
	// lost is a topic of which the live Kafka has lost a log end. mayLeaveOut says that a partition can have been a minute behind at the switch.
	lost        string
	mayLeaveOut bool
	// told is the screen of the failover that was carried out, in one line.
	told string
}

func newPairJudge(w *world, to *target, apps *pairApps) *pairJudge {
	j := &pairJudge{world: w, to: to, apps: apps, rules: permits.Rules{ACLs: w.kafka.ACLs()}, seen: map[kafka.TopicPartition]map[kafka.Offset]string{}}
	j.access.Begin(j.rules, permits.Rules{ACLs: to.ACLs()}, nil, pairResources())
	check := func(r stubtest.Request, _ kmsg.Response) {
		if key := kmsg.Key(r.Key()); key == kmsg.CreateACLs || key == kmsg.DeleteACLs || key == kmsg.CreateTopics {
			j.judgeLocks()
		}
	}
	w.watch(func() { w.onResponse = append(w.onResponse, check) })
	to.Observe(check)
	return j
}

func pairResources() []permits.Resource {
	list := []permits.Resource{{Kind: permits.Group, Name: billing}, {Kind: permits.Group, Name: mailing}, {Kind: permits.ID, Name: billerID}}
	for _, name := range pairTopics {
		list = append(list, permits.Resource{Kind: permits.Topic, Name: name})
	}
	return list
}

func (j *pairJudge) allows(q permits.Question) bool {
	return j.to.Allows(q.User, q.Operation, q.Kind, q.Name)
}

// judgeLocks runs after each request that changes who may write to either Kafka.
func (j *pairJudge) judgeLocks() {
	if err := j.access.Check(j.to.ACLs(), j.allows); err != nil {
		j.fail("%v", err)
	}
	img := j.image()
	rec := img.Switchovers[img.LinkIDs[linkName]]
	for _, name := range pairTopics {
		for _, user := range permits.Users {
			switch {
			case !j.to.Topic(name).Exists || !j.to.Allows(user, "WRITE", "TOPIC", name):
			case rec == nil || pushplan.Step(rec.Step) != pushplan.StepHere:
				j.fail("%s can write to %s on the standby before the switch", user, name)
			case rec.Planned && j.kafka.Allows(user, "WRITE", "TOPIC", name):
				j.fail("in a planned switch, %s can write to %s on both Kafkas", user, name)
			}
		}
	}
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

// judgeStandby wants no group on the standby to have passed an order whose result is not there, so that it is usable without hawser.
func (j *pairJudge) judgeStandby() {
	if j.lost == "" && j.told == "" {
		j.judgeGroups()
	}
}

func (j *pairJudge) judgeGroups() {
	for _, service := range []struct{ group, kind, output string }{{billing, "invoice", "invoices"}, {mailing, "mail", j.apps.mailsTo}} {
		committed := j.to.Committed(service.group)
		has := countsOf(j.to.Cluster, service.output)
		for tp, next := range committed {
			for _, r := range read(there{j.to.Cluster}, tp) {
				if r.Offset < next && has[service.kind+"="+string(r.Value)] == 0 && !j.excusesGroup(service.group, service.output) {
					j.fail("on the standby, %s has passed %s at offset %d of %s, whose %s is missing", service.group, textOf(r), r.Offset, tp, service.kind)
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

// namesLoss reports whether the live Kafka has lost records of one of some topics, and the plan has named it.
func (j *pairJudge) namesLoss(topics ...string) bool {
	return slices.Contains(topics, j.lost) && j.names("source has lost records of these topics|source cannot give all records|Cannot become writable", j.lost)
}

func (j *pairJudge) excusesGroup(group, output string) bool {
	return j.namesLoss("orders", output) || j.mayLeaveOut && j.names("whose output is missing", group) || group == billing && j.excusesTear(billerID)
}

func (j *pairJudge) excusesTear(id string, topics ...string) bool {
	return j.namesLoss(topics...) || j.mayLeaveOut && j.names("cannot take it back|So transactions of", "("+id+"|any transactional ID)")
}

// readAll lets the job read the live Kafka to its end.
func (j *pairJudge) readAll() {
	for _, tp := range partitionsOf(j.kafka, pairTopics...) {
		if j.seen[tp] == nil {
			j.seen[tp] = map[kafka.Offset]string{}
		}
		for _, r := range read(j.there(), tp) {
			j.seen[tp][r.Offset] = textOf(r)
		}
	}
}

func (j *pairJudge) staysClosed(topic string) bool {
	return topic == j.lost && j.names("Cannot become writable", topic)
}

// closedTopic says which access the standby lacks although it is live, or returns "".
func (j *pairJudge) closedTopic() string {
	for _, r := range pairResources() {
		for _, q := range []permits.Question{{User: app, Operation: "READ", Resource: r}, {User: app, Operation: "WRITE", Resource: r},
			{User: "web", Operation: "READ", Resource: r}, {User: "web", Operation: "WRITE", Resource: r}} {
			if j.rules.Allows(q) && !j.allows(q) && !j.staysClosed(r.Name) {
				return fmt.Sprintf("after the switch, the standby does not allow %v", q)
			}
		}
	}
	return ""
}

// judgeSwitch runs when the standby is live, before applications use it.
func (j *pairJudge) judgeSwitch() {
	j.readAll()
	j.judgeGroups()
	for _, tp := range partitionsOf(j.to.Cluster, pairTopics...) {
		kept := texts(read(j.here(), tp))
		for _, r := range read(there{j.to.Cluster}, tp) {
			if !slices.Contains(kept, textOf(r)) && !j.namesLoss(tp.Topic) {
				j.fail("the cut has removed %s at offset %d of %s, which the standby has", textOf(r), r.Offset, tp)
			}
		}
	}
	if !strings.Contains(j.told, "no record is lost") {
		return
	}
	if was, is := offsetsOf(j.kafka), offsetsOf(j.to.Cluster); !maps.Equal(was, is) {
		j.fail("after a planned switch, the standby has the offsets %v, and the old Kafka %v", is, was)
	}
	if was, is := countsOf(j.kafka, pairTopics...), countsOf(j.to.Cluster, pairTopics...); !maps.Equal(was, is) {
		j.fail("after a planned switch, the standby has the records %v, and the old Kafka %v", is, was)
	}
}

// judgeResults runs when the applications have worked on the standby.
func (j *pairJudge) judgeResults() {
	has := countsOf(j.to.Cluster, pairTopics...)
	for _, text := range slices.Sorted(maps.Keys(has)) {
		kind, subject, _ := strings.Cut(text, "=")
		switch kind {
		case "debit", "credit":
			id, _, _ := strings.Cut(subject, "/")
			if debits, credits := has["debit="+subject], has["credit="+subject]; (debits != 1 || credits != 1) && !j.excusesTear(id, "debits", "credits") {
				j.fail("the payment %s has %d debits and %d credits", subject, debits, credits)
			}
		case "order", "invoice":
			if orders, invoices := has["order="+subject], has["invoice="+subject]; orders != invoices && !j.excusesTear(billerID, "orders", "invoices") {
				j.fail("the standby has the order %s %d times, and %d invoices for it", subject, orders, invoices)
			}
			if kind == "order" && has["mail="+subject] == 0 && !j.excusesGroup(mailing, j.apps.mailsTo) {
				j.fail("the order %s has no mail", subject)
			}
		}
	}
	j.judgeMeanings()
}

// judgeMeanings wants the job to find no other record at an offset that it has passed.
func (j *pairJudge) judgeMeanings() {
	for tp, seen := range j.seen {
		next := slices.Max(slices.AppendSeq([]kafka.Offset{-1}, maps.Keys(seen))) + 1
		for _, r := range read(there{j.to.Cluster}, tp) {
			if r.Offset < next && seen[r.Offset] != textOf(r) && !j.namesLoss(tp.Topic) {
				j.fail("offset %d of %s has %s on the standby, and %q on the old Kafka", r.Offset, tp, textOf(r), seen[r.Offset])
			}
		}
	}
}
