package life

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/state/aclplan"
)

// This part of the judge of a pair compares the two Kafkas while the applications rest.

// placedIn returns the records of a topic that consumers get. It leaves out notes that either Kafka may have let expire, and fillers.
func placedIn(k *pairKafka, topic string) map[placedRecord]bool {
	placed := map[placedRecord]bool{}
	for _, tp := range partitionsOf(k.Cluster, topic) {
		for _, r := range read(there{k.Cluster}, tp) {
			mayExpire := strings.HasPrefix(topic, notesPrefix) && time.Since(time.UnixMilli(r.Timestamp)) > notesKept
			if !mayExpire && (topic != stock || strings.HasPrefix(string(r.Key), stockKey)) {
				placed[placedRecord{tp, r.Offset, textOf(r)}] = true
			}
		}
	}
	return placed
}

// onlyOn returns the records that the other Kafka does not have at the same offsets, apart from those that are known.
func (j *pairJudge) onlyOn(k *pairKafka) (list []placedRecord) {
	for name := range j.inUse {
		others := placedIn(j.otherThan(k), name)
		for r := range placedIn(k, name) {
			if !others[r] && !j.apart[r] {
				list = append(list, r)
			}
		}
	}
	return list
}

// noteStranded is for a record that the live Kafka lacks. A repair must bring it there, unless a service writes it again.
func (j *pairJudge) noteStranded(r placedRecord) {
	kind, subject, _ := strings.Cut(r.text, "=")
	j.apart[r], j.unsure[subject] = true, true
	isKept := !j.shortened[r.tp.Topic] && !j.isHeld(r)
	// If the live Kafka has lost the marker that aborted a record, the next commit of its producer has made it visible there.
	wasAborted := r.tp == j.lost && r.offset >= j.lostFrom && r.offset < j.keptTo
	if slices.Contains([]string{"order", "debit", "credit", "note"}, kind) && isKept && !wasAborted {
		j.owed[r.text] = r.tp.Topic
	}
}

// noteDifferences is for a live Kafka that stays live after it has lost a log end. Its applications can skip the records at the reused offsets.
func (j *pairJudge) noteDifferences() {
	for _, r := range j.onlyOn(j.standby) {
		j.noteStranded(r)
	}
	j.doubtLostRange()
	clear(j.seen)
}

// doubtLostRange allows for a repair that delivers the records from a lost log end on, even one whose marker alone was lost.
func (j *pairJudge) doubtLostRange() {
	for _, k := range j.kafkas() {
		for r := range placedIn(k, j.lost.Topic) {
			if _, subject, _ := strings.Cut(r.text, "="); r.tp == j.lost && r.offset >= j.lostFrom {
				j.unsure[subject] = true
			}
		}
	}
}

// differenceIn says how the records of a topic differ, or returns "".
func (j *pairJudge) differenceIn(topic string) string {
	if a, b := j.active.Topic(topic).Partitions, j.standby.Topic(topic).Partitions; a != b || a == 0 {
		return fmt.Sprintf("%s has %d partitions on the live Kafka, and %d on the standby", topic, a, b)
	}
	if topic == stock {
		values := func(k *pairKafka) map[string]string {
			return table(slices.DeleteFunc(read(there{k.Cluster}, first(stock)), func(r batch.Record) bool { return !strings.HasPrefix(string(r.Key), stockKey) }))
		}
		if a, b := values(j.active), values(j.standby); !maps.Equal(a, b) {
			return fmt.Sprintf("the table has %v on the live Kafka, and %v on the standby", a, b)
		}
	}
	has := []map[placedRecord]bool{placedIn(j.active, topic), placedIn(j.standby, topic)}
	meanings := map[placedRecord]string{} // by place alone
	for i, k := range j.kafkas() {
		for r := range has[i] {
			place := placedRecord{tp: r.tp, offset: r.offset}
			if other, is := meanings[place]; is && other != r.text {
				return fmt.Sprintf("offset %d of %s has %s on the live Kafka, and %s on the standby", r.offset, r.tp, other, r.text)
			}
			meanings[place] = r.text
			if !has[1-i][r] && !j.apart[r] && topic != stock { // each Kafka compacts by itself
				return fmt.Sprintf("only %s has %s at offset %d of %s", k.name, r.text, r.offset, r.tp)
			}
		}
	}
	return ""
}

// recordsDiffer compares the records, the log ends and the groups.
func (j *pairJudge) recordsDiffer() string {
	if a, b := offsetsOf(j.active.Cluster), offsetsOf(j.standby.Cluster); !maps.Equal(a, b) {
		return fmt.Sprintf("%s has the offsets %v, and %s has %v", j.active.name, a, j.standby.name, b)
	}
	for _, name := range slices.Sorted(maps.Keys(j.inUse)) {
		if differs := j.differenceIn(name); differs != "" {
			return differs
		}
	}
	return ""
}

// settingsDiffer compares the configs and the quota. A shorter retention waits.
func (j *pairJudge) settingsDiffer() string {
	for name := range j.inUse {
		a, b := j.active.Topic(name).Configs, j.standby.Topic(name).Configs
		for _, config := range []string{"retention.ms", "cleanup.policy"} {
			if a[config] != b[config] && !j.shortened[name] {
				return fmt.Sprintf("%s has %s=%s on the live Kafka, and %s on the standby", name, config, a[config], b[config])
			}
		}
	}
	for _, k := range j.kafkas() {
		if has := k.Quotas()[webQuota]["producer_byte_rate"]; has != j.quota {
			return fmt.Sprintf("on %s, web has the quota %v, and not %v", k.name, has, j.quota)
		}
	}
	return ""
}

// unrepaired names a record that only the old Kafka had, and that the live one still lacks. A repair may skip one that nobody needs any more,
// if the standby keeps it.
func (j *pairJudge) unrepaired() string {
	has := map[string]map[string]int{}
	for text, topic := range j.owed {
		if has[topic] == nil {
			has[topic] = countsOf(j.active.Cluster, topic)
		}
		isSkipped := regexp.MustCompile(`Skip \d+ \w+ records? of ` + topic + `, because every group has read them`).MatchString(j.screensShown)
		if has[topic][text] == 0 && !(isSkipped && countsOf(j.standby.Cluster, topic)[text] > 0) {
			return fmt.Sprintf("no repair has brought %s to %s on the live Kafka", text, topic)
		}
	}
	return ""
}

// difference says why the standby is not yet what the live Kafka is, or returns "". The cheap tests come first.
func (j *pairJudge) difference() string {
	for _, differs := range []func() string{j.topicsDiffer, j.accessDiffers, j.usersDiffer, j.settingsDiffer, j.recordsDiffer, j.unrepaired} {
		if how := differs(); how != "" {
			return how
		}
	}
	return ""
}

// topicsDiffer wants no topic on either Kafka but those in use, and those whose deletion waits.
func (j *pairJudge) topicsDiffer() string {
	for _, k := range j.kafkas() {
		for _, name := range k.Topics() {
			if h := j.waiting(k, name); !j.inUse[name] && !kafka.IsInternal(name) && !strings.HasPrefix(name, "hawser.") && (h == nil || h.mustGo) {
				return fmt.Sprintf("%s still has the topic %s", k.name, name)
			}
		}
	}
	return ""
}

// judgeAtRest runs when the Kafkas are equal. Nothing that has happened before excuses a later harm.
func (j *pairJudge) judgeAtRest() {
	j.judgeDeletions()
	j.judgeResults()
	j.screens.judgeNames()
	j.reasons, j.screensShown = reasons{}, ""
	clear(j.owed)
	j.restAccess()
}

// forget is called before a Kafka is rebuilt. What only that Kafka had is gone.
func (j *pairJudge) forget(k *pairKafka) {
	clear(j.owed)
	j.mayCopyAnew = true
	j.holds = slices.DeleteFunc(j.holds, func(h *hold) bool { return h.keeper == k })
	j.forgetUsers(func(l *leaver) bool { return l.keeper == k })
	j.watch(func() {
		maps.DeleteFunc(j.inUse, func(name string, _ bool) bool { return !j.otherThan(k).Topic(name).Exists })
		k.own = slices.DeleteFunc(k.own, func(a aclplan.ACL) bool { return a.Principal != "User:"+k.user })
	})
	j.widenAccess(nil)
}

// judgeTails wants the Kafka that a planned switch makes live to have no record of its own from before an emergency, unless the plan has named
// its topic.
func (j *pairJudge) judgeTails() {
	for _, topic := range pairTopics {
		if j.names("consumers can get those twice", topic) {
			continue
		}
		others := placedIn(j.active, topic)
		for r := range placedIn(j.standby, topic) {
			isPurged := r.offset < j.active.Partition(r.tp).Bounds().Start
			if !others[r] && !isPurged {
				j.fail("after a planned switch, only %s has %s at offset %d of %s", j.standby.name, r.text, r.offset, r.tp)
			}
		}
	}
}
