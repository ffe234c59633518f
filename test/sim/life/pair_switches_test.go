package life

import (
	"slices"
	"time"
)

// These episodes switch the live Kafka. The Kafkas then differ only where a gap keeps their records apart.

// drill switches while the applications work. The live Kafka answers, but anything else can go wrong.
func (s *pairStory) drill() {
	if a := s.drawAccident(s.screens.excuse); !s.active.isSilencedBy(a) {
		s.begin(a)
	}
	if s.chance(4) {
		s.begin(s.lag())
		s.live(pick(s.world, 1, 12))
	}
	s.live(pick(s.world, 1, 5))
	s.switchTo(s.standby)
}

// drillWithChores has administrators at work right before the switch, and before the reversal has ended.
func (s *pairStory) drillWithChores() {
	s.storm()
	if s.chance(2) {
		s.drill()
	} else {
		s.chores()
		s.switchTo(s.standby)
	}
	s.awaitSteps(s.random.IntN(12))
	s.chores()
}

// disaster lets the live Kafka die, usually after a part of it has had trouble.
func (s *pairStory) disaster() {
	s.live(10) // the gap is sized by the recent rate, and the applications may have rested
	if !s.chance(5) {
		s.begin(s.lag())
		s.live(pick(s.world, 4, 12, 30, 75, 75))
	}
	if s.chance(2) {
		s.accidents(pick(s.world, 2, 6))
	}
	s.do("pass %dms", s.random.IntN(1000))
	hasNoBrokers := slices.ContainsFunc(s.lasting, func(a *accident) bool { return a.kind == s.active.name+" is silent" })
	if s.events["chores"] && s.chance(3) && !hasNoBrokers {
		s.createNotes() // hawser will not know of it
	}
	s.kill(s.active)
	s.live(pick(s.world, 1, 10, 20))
	s.makeLive(s.standby)
	s.judgeCut()
	s.moveApps()
}

// outage is a disaster from which the old Kafka returns. Administrators have worked on the other one meanwhile.
func (s *pairStory) outage() {
	s.storm()
	s.disaster()
	s.calm()
	s.chores()
	s.live(pick(s.world, 1, 8, 30))
	s.storm()
	s.revive(s.standby)
}

// relapse lets one of the Kafkas die at some step of a drill or of a reversal. One command must make the other one live.
func (s *pairStory) relapse() {
	s.mayCrash()
	switch s.random.IntN(4) {
	case 0:
		s.typeSwitch(s.standby)
		s.awaitSteps(s.random.IntN(12))
	case 1:
		s.disaster()
		s.calm()
		s.revive(s.standby)
		s.obeyFor(s.random.IntN(20))
	default:
		s.switchTo(s.standby)
		s.awaitSteps(s.random.IntN(16))
	}
	if s.closedOn(s.standby) == "" && s.asked == s.standby {
		s.moveApps()
	}
	s.loseOne(pick(s.world, s.active, s.active, s.standby), pick(s.world, 1, 10, 20, 20))
}

// loseOne lets a Kafka die, makes the other one live after some seconds, and brings the dead one back.
func (s *pairStory) loseOne(dead *pairKafka, seconds int) {
	s.kill(dead)
	s.wasNoStandby = true
	s.live(seconds)
	s.switchTo(s.otherThan(dead))
	s.live(pick(s.world, 1, 8))
	s.revive(dead)
}

// awaitSteps returns when hawser has taken so many steps, or seems to have none left.
func (s *pairStory) awaitSteps(n int) {
	goal := s.stepCount() + n
	s.liveUntil(8*time.Second, func() bool { return s.stepCount() >= goal })
}

// switchTo makes a Kafka live, and moves the applications there.
func (s *pairStory) switchTo(k *pairKafka) {
	s.makeLive(k)
	s.moveApps()
}

// moveApps restarts the applications on the Kafka that the operator has made live, and has their results judged.
func (s *pairStory) moveApps() {
	s.stopApps()
	if s.asked == s.active {
		s.endSwitch()
		s.startApps()
		return
	}
	s.judgeSwitch()
	s.apps.startOn(s.active.Cluster)
	for range 20 {
		s.apps.step()
	}
	s.apps.finish()
	s.judgeResults()
	s.endSwitch()
	s.startApps()
}
