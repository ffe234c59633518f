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
	"github.com/hawserio/hawser/link/state/stored"
)

// This part of the judge of a pair wants deletions to wait. Hawser may delete a topic only if the guard has let go of it, if the live Kafka has
// another one with its name, or if a plan has shown it. In the last two cases, the records that only this topic has must be saved.
// A purge or a deletion waits only until a switch. That must save the records, and a planned switch must then delete them.

// saveMax is how long after a crash hawser may take to serve what it has saved.
const saveMax = 10 * time.Second

type holdKind int

const (
	deleted holdKind = iota
	recreated
	purged
)

// hold is something that an administrator has deleted on the live Kafka, and that the other Kafka must keep.
type hold struct {
	kind    holdKind
	keeper  *pairKafka
	topic   string
	id      kafka.TopicID // on the keeper
	records map[placedRecord]bool
	since   time.Time
	// mayGo says that the guard may have let go, and mustGo that it has.
	mayGo, mustGo bool
	// mayFreeName says that a switch to the keeper of a deleted topic was asked for.
	mayFreeName bool

	// The rest is about a purge. before has the records that the live Kafka had, until the next switch is judged. mayRepeat says that a switch to
	// the keeper was asked for. saved has the records that the judge has found in quarantine, and unsavedSince is when it first missed one there.
	before       map[placedRecord]bool
	mayRepeat    bool
	saved        map[placedRecord]bool
	unsavedSince time.Time
}

// deletion is a request of hawser to delete a topic.
type deletion struct {
	of      *pairKafka
	topic   string
	id      kafka.TopicID
	records map[placedRecord]bool
	at      time.Time
	// wasShown says that a plan has named it.
	wasShown bool
}

type pairDeletions struct {
	holds []*hold
	// shortened has the topics whose retention an administrator has made too short for any record.
	shortened map[string]bool
	// startsAtStop has the log starts of the live Kafka when a planned switch stopped mirroring. Its retention goes on afterwards. See world.watch.
	startsAtStop map[kafka.TopicPartition]kafka.Offset
	// deletions are not judged yet. isOutdated says that the running hawser is not in charge. See world.watch.
	deletions  []deletion
	isOutdated bool
}

// hold is called before an administrator deletes a topic or its records.
func (j *pairJudge) hold(topic string, kind holdKind) {
	maps.DeleteFunc(j.owed, func(_, of string) bool { return of == topic })
	// An emergency can have brought back what the live Kafka kept of this topic, so the administrator may delete that too.
	j.holds = slices.DeleteFunc(j.holds, func(h *hold) bool { return h.keeper == j.active && h.topic == topic && h.kind == purged })
	h := &hold{kind: kind, keeper: j.standby, topic: topic, id: j.standby.Topic(topic).ID, records: placedIn(j.standby, topic), since: time.Now()}
	j.holds = append(j.holds, h)
	if kind == purged {
		maps.Copy(j.apart, h.records)
		h.before, h.saved = placedIn(j.active, topic), map[placedRecord]bool{}
	}
}

func (j *pairJudge) isHeld(r placedRecord) bool {
	return slices.ContainsFunc(j.holds, func(h *hold) bool { return h.records[r] })
}

// isOf reports whether a hold is about a topic of a Kafka. The copy of a young topic can appear only after its deletion.
func (h *hold) isOf(k *pairKafka, topic string, id kafka.TopicID) bool {
	return h.keeper == k && h.topic == topic && (h.id == id || h.id == kafka.TopicID{})
}

// waiting returns the deletion that a topic of a Kafka waits for, or nil.
func (j *pairJudge) waiting(k *pairKafka, topic string) *hold {
	for _, h := range slices.Backward(j.holds) {
		if h.kind != purged && h.isOf(k, topic, k.Topic(topic).ID) {
			return h
		}
	}
	return nil
}

// noteFollowed is called when the operator has given up all that waits. Purged records stay only on a Kafka that has become live with them.
func (j *pairJudge) noteFollowed() {
	for _, h := range j.holds {
		h.mustGo = true
		if h.kind == purged && h.keeper == j.standby {
			maps.DeleteFunc(j.apart, func(r placedRecord, _ bool) bool {
				return h.records[r] && placedIn(j.standby, h.topic)[r] && !j.isTail(r)
			})
		}
	}
}

// isTail reports whether the live Kafka has markers at the offset of a record, and has not purged them.
func (j *pairJudge) isTail(r placedRecord) bool {
	return r.tp.Partition < j.active.Topic(r.tp.Topic).Partitions && r.offset >= j.active.Partition(r.tp).Bounds().Start
}

// endHolds runs when the standby has opened. A deleted topic must stay locked, but an emergency can come before hawser has seen the deletion.
func (j *pairJudge) endHolds(isPlanned bool) {
	for _, h := range j.holds {
		if h.before != nil && h.keeper == j.standby {
			j.judgeRepeated(h, isPlanned)
		}
		h.before = nil
		isKept := h.kind == deleted && j.waiting(j.standby, h.topic) == h && j.standby.Topic(h.topic).Exists
		mayLackRoom := j.hawser.settings[bufferConfig] != "" && strings.Contains(j.told, "stays locked instead if hawser has no room")
		isNamed := j.names("from quarantine", h.topic) || j.names("locked that the source has deleted", h.topic) || mayLackRoom
		if isPlanned && isKept && h.mayFreeName && !isNamed {
			j.fail("a planned switch has left the name of %s taken, which was deleted", h.topic)
		}
	}
	j.holds = slices.DeleteFunc(j.holds, func(h *hold) bool {
		hasOpened := h.kind == deleted && j.waiting(j.standby, h.topic) == h && j.standby.Allows(app, "WRITE", "TOPIC", h.topic) && j.standby.Topic(h.topic).Exists
		if !hasOpened {
			return false
		}
		if isPlanned && !j.names("from quarantine", h.topic) {
			j.fail("a planned switch has opened %s, which was deleted", h.topic)
		}
		j.watch(func() { j.inUse[h.topic] = true })
		return true
	})
}

// judgeRepeated wants the Kafka that a switch has opened to have the log start and the retention of the other one. An emergency may instead name
// the topic, and it cannot know a purge of the last seconds before the live Kafka has died.
func (j *pairJudge) judgeRepeated(h *hold, isPlanned bool) {
	undone := j.undoneOf(h, isPlanned)
	isUnseen := j.isReleased || j.wasNoStandby || j.active.isSilent() && j.active.silentSince.Sub(h.since) < noticeMax
	if undone != "" && (isPlanned || !isUnseen && !j.namesUndone(h.topic)) {
		j.fail("a switch has %s", undone)
	}
}

// undoneOf says what the standby has of a topic although an administrator has taken it away, or returns "".
func (j *pairJudge) undoneOf(h *hold, isPlanned bool) string {
	old, opened := j.active.Topic(h.topic), j.standby.Topic(h.topic)
	if !old.Exists || opened.ID != h.id {
		return ""
	}
	if a, b := old.Configs["retention.ms"], opened.Configs["retention.ms"]; a != b {
		return fmt.Sprintf("changed the retention of %s from %s to %s", h.topic, a, b)
	}
	for r := range placedIn(j.standby, h.topic) {
		start := j.active.Partition(r.tp).Bounds().Start
		j.watch(func() {
			if atStop, isKnown := j.startsAtStop[r.tp]; isKnown && isPlanned && j.shortened[h.topic] {
				start = atStop
			}
		})
		if h.before[r] && r.offset < start {
			return fmt.Sprintf("brought back %s at offset %d of %s, which was purged", r.text, r.offset, r.tp)
		}
	}
	return ""
}

// noteStarts fills in startsAtStop. The caller holds watching.
func (j *pairJudge) noteStarts() {
	j.startsAtStop = map[kafka.TopicPartition]kafka.Offset{}
	for _, name := range j.active.Topics() {
		for p := range j.active.Topic(name).Partitions {
			tp := kafka.TopicPartition{Topic: name, Partition: p}
			j.startsAtStop[tp] = j.active.Partition(tp).Bounds().Start
		}
	}
}

// namesUndone reports whether the plan says that a topic opens with purged records or older configs. If the purge has come after the plan, or
// saving has taken too long, the report must say so.
func (j *pairJudge) namesUndone(topic string) bool {
	if regexp.MustCompile(`\b` + topic + `\b[^.]*(\. Consumers can read them again|, because the present configs)`).MatchString(j.told) {
		return true
	}
	isNamed := regexp.MustCompile(`that the old Kafka had given up:[^.]*\b` + topic + `\b`)
	for range 10 { // the report is complete when all topics have opened
		if report, _ := j.try("hawser link report prod"); isNamed.MatchString(oneLine(report)) {
			return true
		}
		j.do("pass 2s")
	}
	return false
}

// judgeSaved is for purged records that their keeper has lost in a switch. A quarantine topic must have them.
func (j *pairJudge) judgeSaved(h *hold, gone []placedRecord) {
	if len(gone) == 0 || j.hawser.process == nil {
		h.unsavedSince = time.Time{}
		return
	}
	inQuarantine := j.onHawser(stored.QuarantinePrefix+h.topic+".", kafka.ReadCommitted)
	for _, r := range gone {
		h.saved[r] = inQuarantine[r.text]
		switch {
		case h.saved[r]:
		case h.unsavedSince.IsZero():
			h.unsavedSince = time.Now()
		case time.Since(h.unsavedSince) > saveMax:
			j.fail("a switch has deleted %s at offset %d of %s on %s without saving it", r.text, r.offset, r.tp, h.keeper.name)
		}
	}
}

// allowPurges is called before a command that makes a Kafka live.
func (j *pairJudge) allowPurges(k *pairKafka) {
	for _, h := range j.holds {
		h.mayRepeat = h.mayRepeat || h.kind == purged && h.keeper == k
		h.mayFreeName = h.mayFreeName || h.kind == deleted && h.keeper == k
	}
}

// forgetQuarantine is called before hawser loses its disk, and with it what it has saved.
func (j *pairJudge) forgetQuarantine() {
	j.watch(func() { j.deletions = nil })
	for _, h := range j.holds {
		if h.mayRepeat { // nobody can tell any more whether the records that are gone by now were saved
			has := placedIn(h.keeper, h.topic)
			for r := range h.records {
				h.saved[r] = !has[r]
			}
		}
	}
}

// judgeHolds wants each Kafka to keep what waits there. judgeDeletions is for the topics that are gone.
func (j *pairJudge) judgeHolds() {
	for _, h := range j.holds {
		h.mayGo = h.mayGo || time.Since(h.since) >= holdTime
		h.mustGo = h.mustGo || time.Since(h.since) >= holdTime+day
		if t := h.keeper.Topic(h.topic); h.mayGo || !t.Exists || t.ID != h.id {
			continue
		}
		if h.kind == deleted && j.asked == nil && h.keeper.Allows(app, "WRITE", "TOPIC", h.topic) && !j.isUnfenced(h.keeper) {
			j.fail("%s accepts writes to %s, whose deletion waits", h.keeper.name, h.topic)
		}
		has := placedIn(h.keeper, h.topic)
		var gone []placedRecord
		for r := range h.records {
			switch {
			case has[r], h.saved[r], j.mayHaveExpired(h):
			case h.mayRepeat:
				gone = append(gone, r)
			default:
				j.fail("%s has lost %s at offset %d of %s, whose deletion must wait", h.keeper.name, r.text, r.offset, r.tp)
			}
		}
		j.judgeSaved(h, gone)
	}
}

// mayHaveExpired reports whether so much time has passed that a Kafka's own retention can have deleted records of a hold.
func (j *pairJudge) mayHaveExpired(h *hold) bool { return time.Since(h.since) > day }

// seeRequest runs before a Kafka carries out a request of hawser. The caller holds watching.
func (j *pairJudge) seeRequest(k *pairKafka, r kmsg.Request) {
	writes := []kmsg.Key{kmsg.Produce, kmsg.WriteTxnMarkers, kmsg.OffsetCommit, kmsg.OffsetDelete, kmsg.DeleteRecords, kmsg.CreatePartitions, kmsg.DeleteGroups}
	if j.isOutdated && (isChange(r) || slices.Contains(writes, kmsg.Key(r.Key()))) {
		j.fail("a hawser that is not in charge sends %s to %s: %.300s", kmsg.NameForKey(r.Key()), k.name, asJSON(r))
	}
	deletes, is := r.(*kmsg.DeleteTopicsRequest)
	if !is {
		return
	}
	for _, name := range k.Topics() {
		id := k.Topic(name).ID
		isNamed := slices.Contains(deletes.TopicNames, name) || slices.ContainsFunc(deletes.Topics, func(t kmsg.DeleteTopicsRequestTopic) bool {
			return t.TopicID == id || t.Topic != nil && *t.Topic == name
		})
		if isNamed && !strings.HasPrefix(name, "hawser.") {
			j.note("hawser deletes %s on %s", name, k.name)
			j.deletions = append(j.deletions, deletion{of: k, topic: name, id: id, records: placedIn(k, name), at: time.Now()})
		}
	}
}

// judgeDeletions can run late, because nothing saves the records of a topic after it is gone.
func (j *pairJudge) judgeDeletions() {
	var list []deletion
	if j.hawser.process != nil {
		j.watch(func() { list, j.deletions = j.deletions, nil })
	}
	for _, d := range list {
		j.mayCopyAnew = j.mayCopyAnew || slices.Contains(pairTopics, d.topic)
		isHeld := func(test func(*hold) bool) bool {
			return slices.ContainsFunc(j.holds, func(h *hold) bool { return h.isOf(d.of, d.topic, d.id) && test(h) })
		}
		if len(d.records) == 0 || isHeld(func(h *hold) bool { return h.kind != purged && h.mayGo }) {
			continue
		}
		// An address has dots too, and a long list ends with the number of its other topics.
		isShown := regexp.MustCompile(`(Replace|That replaces)([^.]|\.\d)*\b(` + d.topic + `|and \d+ more)\b`).MatchString(j.screensShown)
		d.wasShown = d.wasShown || isShown
		if !d.wasShown && !isHeld(func(h *hold) bool { return h.kind == recreated || h.mayFreeName }) {
			j.fail("hawser deletes %s on %s, although no plan has shown that, and the guard has not let go", d.topic, d.of.name)
		}
		isGivenUp := func(r placedRecord) bool { return isHeld(func(h *hold) bool { return h.mayGo && h.records[r] }) }
		switch unsaved := j.unsaved(d, isGivenUp); {
		case unsaved == "":
		case time.Since(d.at) < saveMax:
			j.watch(func() { j.deletions = append(j.deletions, d) })
		default:
			j.fail("hawser has deleted %s on %s without saving %s", d.topic, d.of.name, unsaved)
		}
	}
}

// unsaved returns a record of a deleted topic that neither hawser nor the other Kafka has, or "".
func (j *pairJudge) unsaved(d deletion, isGivenUp func(placedRecord) bool) string {
	elsewhere := countsOf(j.otherThan(d.of).Cluster, d.topic)
	var saved map[string]bool
	for r := range d.records {
		if elsewhere[r.text] > 0 || isGivenUp(r) || wasCompacted(r, d.records, placedIn(j.otherThan(d.of), d.topic)) {
			continue
		}
		if saved == nil {
			saved = j.onHawser("", kafka.ReadCommitted)
		}
		if !saved[r.text] {
			return r.text
		}
	}
	return ""
}

// wasCompacted reports whether the other Kafka has had a value of the table too, and has removed it for a later value of its key. Up to a record
// that both Kafkas have at one offset, their tables have been equal.
func wasCompacted(r placedRecord, deleted, other map[placedRecord]bool) bool {
	key, _, _ := strings.Cut(r.text, "=")
	var hasLaterValue, wasCommon bool
	for later := range other {
		if later.tp == r.tp && later.offset > r.offset {
			hasLaterValue = hasLaterValue || strings.HasPrefix(later.text, key+"=")
			wasCommon = wasCommon || deleted[later]
		}
	}
	return r.tp.Topic == stock && hasLaterValue && wasCommon
}
