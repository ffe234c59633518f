package life

import (
	"fmt"
	"regexp"
	"strings"

	"github.com/hawserio/hawser/rest/api"
)

// In these episodes, the hawser in charge changes. One that is no longer in charge must change nothing on either Kafka.

// keepHawser stops hawser, and returns what lets it run again from this state, in place of any other.
func (s *pairStory) keepHawser() (back func()) {
	s.endCrashes()
	s.do("stop")
	restore, dir := s.hawser.copyDisk(), s.hawser.dir
	return func() {
		s.hawser.stop()
		s.note("hawser returns to an earlier state")
		s.watch(restore)
		s.hawser.dir = dir
		s.screens.excuse()
	}
}

// createLinkAnew types the first command again, on a hawser with an empty disk.
func (s *pairStory) createLinkAnew() {
	s.forgetQuarantine()
	s.do("new-hawser")
	s.screens.excuse()
	s.eventually(func() string {
		shown, ok := s.typeCommand("move --protect --yes")
		if !ok {
			s.deleteUnknown(shown)
			return "the link cannot be created again"
		}
		if strings.Contains(shown, "To open them, run 'hawser link release") { // the predecessor was lost while the topics opened
			s.do("%s", s.active.releaseCommand())
		}
		return ""
	})
}

// deleteUnknown does what a refusal offers for a topic of the standby that no undo lists. Only one whose deletion has waited may be such a topic.
func (s *pairStory) deleteUnknown(refusal string) {
	for _, name := range s.standby.Topics() {
		isNamed := regexp.MustCompile(`has topics of its own[^.]*\b` + name + `\b`).MatchString(refusal)
		if h := s.waiting(s.standby, name); isNamed && h != nil {
			h.mayGo = true
			s.do("%s delete %s", s.standby.name, name)
		}
	}
}

func (k *pairKafka) releaseCommand() string {
	return fmt.Sprintf("hawser link release prod --source-bootstrap-server %s --admin-config %s --yes", strings.ToUpper(k.name), k.login)
}

// replace loses hawser with its disk, also in the middle of a reversal. Sometimes the lost one turns up again.
func (s *pairStory) replace() {
	if s.chance(2) {
		s.switchTo(s.standby)
		s.awaitSteps(s.random.IntN(16))
		// The old Kafka has no undo with its copies yet. So the successor compares whole logs, and takes the tail of an emergency for an overlap.
		s.needsCommands = s.needsCommands || len(s.apart) > 0
	}
	predecessor := s.keepHawser()
	s.do("pass %ds", pick(s.world, 1, 20))
	s.createLinkAnew()
	s.storm()
	if s.chance(2) {
		s.meet(predecessor)
	}
}

// meet lets a hawser that was replaced run for a while in place of its successor.
func (s *pairStory) meet(predecessor func()) {
	s.recover()
	successor := s.keepHawser()
	predecessor()
	s.judgeOutdated()
	successor()
	s.do("start")
}

// returnFromSnapshot restores hawser from a backup. It goes on if no switch has happened since then. Otherwise, the link is created again.
func (s *pairStory) returnFromSnapshot() { s.restoreAfter(pick(s.world, 0, 1, 1, 2)) }

func (s *pairStory) restoreAfter(drills int) {
	snapshot := s.keepHawser()
	s.do("start")
	for range drills {
		s.switchTo(s.standby)
		s.recover()
	}
	s.live(pick(s.world, 1, 12))
	snapshot()
	if drills == 0 {
		s.do("start")
	} else {
		s.judgeOutdated()
		s.createLinkAnew()
	}
	s.storm()
}

// judgeOutdated starts a hawser that is no longer in charge, gives it time and a command to do harm, and stops it again.
func (s *pairStory) judgeOutdated() {
	s.do("pass 2s") // for the requests of the other one
	s.watch(func() { s.isOutdated = true })
	s.do("start")
	s.do("pass %ds", pick(s.world, 0, 2, 20))
	s.try("%s", confirmed(pick(s.world, s.kafkas()...).command))
	s.do("pass 30s")
	if status := s.status(); status.State == api.Protected {
		s.fail("a hawser that is not in charge says: %s", status.Summary)
	}
	s.do("stop")
	s.do("pass 1s")
	s.watch(func() { s.isOutdated = false })
}
