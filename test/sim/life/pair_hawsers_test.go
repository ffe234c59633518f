package life

import (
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
	s.do("new-hawser")
	s.forgetQuarantine()
	s.screens.excuse()
	s.eventually(func() string {
		if _, ok := s.typeCommand("move --protect --yes"); !ok {
			return "the link cannot be created again"
		}
		return ""
	})
}

// replace loses hawser with its disk, also in the middle of a reversal. Sometimes the lost one turns up again.
func (s *pairStory) replace() {
	if s.chance(2) {
		s.switchTo(s.standby)
		s.awaitSteps(s.random.IntN(16))
	}
	predecessor := s.keepHawser()
	s.do("pass %ds", pick(s.world, 1, 20))
	s.createLinkAnew()
	s.storm()
	if s.chance(2) {
		return
	}
	s.recover()
	successor := s.keepHawser()
	predecessor()
	s.judgeOutdated()
	successor()
	s.do("start")
}

// returnFromSnapshot restores hawser from a backup. It goes on if no switch has happened since then. Otherwise, the link is created again.
func (s *pairStory) returnFromSnapshot() {
	snapshot := s.keepHawser()
	s.do("start")
	drills := pick(s.world, 0, 1, 1, 2)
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
