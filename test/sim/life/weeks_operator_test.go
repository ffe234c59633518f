package life

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/rest/api"
)

// The operator of a move that takes weeks knows where the applications run, and learns all else from hawser.

// Parts of the sentences that it acts on.
const (
	lacksHistory  = "lacks records that the source keeps"
	onlyOnSource  = "Only the source has"
	mayBeLive     = "may be live on the target"
	deleteAdvice  = "If you delete the topic on the target"
	expiredUnseen = "has deleted them already"
	hiddenEnd     = "where the copy ended"
	missedGap     = "before they were copied"
)

// deleteTheLink ends a move. After a failover, the status names it as one of two ways.
const deleteTheLink = "hawser link delete prod"

// looksMax bounds the looks until the status is calm.
const looksMax = 100

var groupCommand = regexp.MustCompile(`kafka-consumer-groups.sh --bootstrap-server \S+ --group (\S+) --topic (\w+):(\S+) --(?:delete-offsets|reset-offsets --to-offset (\d+))`)

func (k *weeks) enter(command string) string { return k.insist(command, func() bool { return false }) }

func (k *weeks) lookAgain() api.LinkStatus {
	if !k.storms() {
		k.calm()
	} else if k.oneIn(20) {
		k.do("crash in %d", 1+k.dice.IntN(20))
	}
	k.do("pass 3s")
	s := k.status()
	k.look()
	k.note("%s %+v %v Next: %s", s.State, s.Migration, s.Causes, s.NextCommand)
	return s
}

// await gives the status time to say something. If it does not, the comparison with the twin fails later.
func (k *weeks) await(text string) {
	for range 30 {
		if strings.Contains(fmt.Sprint(k.lookAgain().Causes), text) {
			return
		}
	}
}

// settle follows the status until it has no error, and all that is left can move.
func (k *weeks) settle() api.LinkStatus {
	for range looksMax {
		if k.t.Failed() {
			k.t.FailNow()
		}
		s := k.lookAgain()
		if s.Migration == nil || k.remedy(s) || !k.isCalm(s) {
			continue
		}
		k.watch(func() {
			for _, t := range k.topics {
				t.watched = true
			}
		})
		return s
	}
	screen, _ := k.try("hawser link status prod")
	k.t.Fatalf("the operator does not get on:\n%s", screen)
	return api.LinkStatus{}
}

func (k *weeks) isCalm(s api.LinkStatus) bool {
	left := len(k.unmoved())
	isChecking := slices.ContainsFunc(s.Causes, func(c api.Cause) bool { return strings.Contains(c.Code, "CHECK") })
	isReady := len(s.Migration.CanMove) == left && s.Migration.TopicsMoved == len(k.topics)-left
	if !s.Healthy || isChecking || !isReady {
		return false
	}
	return left > 0 || strings.HasPrefix(s.NextCommand, deleteTheLink) || strings.Contains(fmt.Sprint(s.Details), "To stay on the target, run '"+deleteTheLink)
}

// remedy reports whether it has done something.
func (k *weeks) remedy(s api.LinkStatus) (acted bool) {
	if strings.Contains(s.NextCommand, "link fence") { // the producers have stopped, so the operator takes the other way that the status names
		s.NextCommand = "hawser link repair prod"
	}
	for _, c := range s.Causes {
		for _, t := range k.topics {
			if regexp.MustCompile(`(^|[ ('])` + t.name + `[:,)'.]`).MatchString(c.Message) {
				acted = k.remedyTopic(t, c, s.NextCommand) || acted
			}
		}
	}
	said := fmt.Sprint(s.Causes, slices.DeleteFunc(s.Details, func(text string) bool { return strings.HasPrefix(text, "Stopped groups") }))
	switch {
	case acted:
	case strings.Contains(s.NextCommand, "link repair"):
		k.count("repair")
		k.hasRepaired = true
		k.try("%s --yes", s.NextCommand) // after an accident, the status repeats its advice
	case strings.Contains(said, "hawser link check prod'"), strings.Contains(said, "OFFSETS_"):
		return k.remedyGroups(said)
	default:
		return false
	}
	return true
}

func (k *weeks) remedyTopic(t *weekTopic, c api.Cause, next string) (acted bool) {
	switch has := func(text string) bool { return strings.Contains(c.Message, text) }; {
	case has(missedGap):
		t.gap = false
		return false
	case has(mayBeLive) && t.at == k.kafka:
		k.try("hawser push create %s --link prod-target", t.name)
	case has(mayBeLive):
		k.count("topic left to the target")
		k.try("hawser push complete %s --link prod-target", t.name)
	case has(lacksHistory) && t.at == k.kafka && k.oneIn(2):
		k.giveUpHistory(t)
	case has(deleteAdvice) && t.at != k.kafka:
		k.fail("the status advises deleting %s, which has moved: %s", t.name, c.Message)
	case has(deleteAdvice):
		k.copyAgain(t)
	case has(expiredUnseen) && k.forgotRepair:
		k.count("expired records given up")
		k.try("hawser link check prod --acknowledge RECORDS_STRANDED:%s", t.name)
	case has(hiddenEnd) && t.retention > 0 && !strings.Contains(next, "link repair"):
		k.count("unknown count acknowledged")
		k.try("hawser link check prod --acknowledge RECORDS_STRANDED:%s", t.name)
	case c.Code == "RECORDS_HELD_BACK" && t.isTable && k.forgotRepair: // the target has compacted them, and their keys have newer records
		k.count("old values discarded")
		k.try("hawser link repair prod --discard %s --yes", t.name)
	case c.Code == "RECORDS_HELD_BACK":
		k.try("hawser link repair prod --deliver-all %s --yes", t.name)
	default:
		return false
	}
	return true
}

func (k *weeks) giveUpHistory(t *weekTopic) {
	k.count("history given up")
	for _, tp := range t.parts() {
		kept := t.numbers(read(there{k.to.Cluster}, tp))
		for _, n := range t.numbers(read(there{k.kafka}, tp)) {
			t.givenUp[n] = !slices.Contains(kept, n)
		}
	}
	k.try("hawser link check prod --acknowledge RECORDS_NOT_COPIED:%s", t.name)
	k.do("pass 10s")
}

// copyAgain stops the readers of a topic on the target, waits a moment, and deletes it there.
func (k *weeks) copyAgain(t *weekTopic) {
	k.count("new copy")
	k.calm()
	k.watch(func() { t.watched = false })
	k.hasSnapshot = false
	k.script("pass 15s", "target delete "+t.name)
	for _, j := range k.jobsOf(t) { // only a commit can give a position back, so its retention begins again
		for _, tp := range t.parts() {
			if s, has := j.state(k.stayed, tp); has && !j.share && j.at != k.kafka {
				k.must(k.stayed.Commit(app, j.name, tp, s.Start))
			}
		}
	}
	for i := 0; i < looksMax && !k.to.Topic(t.name).Exists; i++ {
		k.do("pass 3s")
	}
}

// remedyGroups runs the commands of the check for the groups that the status names.
func (k *weeks) remedyGroups(said string) (acted bool) {
	isLeft := func(j *weekJob) bool { return j.at == k.kafka && strings.Contains(said, j.name) }
	if !slices.ContainsFunc(k.jobs, isLeft) && !strings.Contains(said, "OFFSETS_") {
		return false
	}
	screen, _ := k.try("hawser link check prod --all")
	for _, j := range k.jobs {
		if !strings.Contains(said, j.name) {
			continue
		}
		for _, words := range groupCommand.FindAllStringSubmatch(screen, -1) {
			if words[1] == j.name && j.at == k.kafka {
				acted = true
				k.runGroupCommand(words)
			}
		}
		if strings.Contains(screen, "Group '"+j.name+"' had moved") {
			acted = true
			k.placeByHand(j)
		}
	}
	return acted
}

func (k *weeks) runGroupCommand(words []string) {
	k.count("printed command for a group")
	if group, offset := words[1], words[4]; offset == "" {
		k.do("target delete-group %s", group)
	} else {
		k.do("target commit %s/%s %s %s", words[2], words[3], group, offset)
	}
}

// placeByHand finds the position of a job from its results.
func (k *weeks) placeByHand(j *weekJob) {
	k.count("position set by hand")
	for _, tp := range j.input.parts() {
		open, edges := j.unread(k.stayed, tp), ""
		first := k.to.Partition(tp).Bounds().End
		for _, r := range read(there{k.to.Cluster}, tp) {
			if slices.ContainsFunc(open, func(o batch.Record) bool { return numberOf(o) == numberOf(r) }) {
				first = min(first, r.Offset)
			} else {
				edges += fmt.Sprint(" ", r.Offset, r.Offset+1)
			}
		}
		if j.share {
			k.do("target finish %s/%d %s %d%s", tp.Topic, tp.Partition, j.name, first, edges)
		} else {
			k.do("target commit %s/%d %s %d", tp.Topic, tp.Partition, j.name, first)
		}
	}
}
