package life

import (
	"fmt"
	"regexp"

	"github.com/hawserio/hawser/test/stubtest"
)

// In these episodes, the standby uses offsets that the live Kafka gives to other records, or it loses all that it has.

// longTail fails over from a Kafka that goes on accepting more records than the gap has offsets.
func (s *pairStory) longTail() {
	s.mayCrash()
	end := s.cutOff(s.active)
	s.live(pick(s.world, 20, 30))
	s.apps.rush(400)
	s.wentOn = true
	s.switchTo(s.standby)
	s.chores()
	s.live(pick(s.world, 1, 8))
	s.storm()
	end()
}

var falseAlarmCommand = regexp.MustCompile(`hawser link \w+ prod --false-alarm`)

// falseAlarm fails over from a Kafka that only hawser has lost. The applications stay there.
func (s *pairStory) falseAlarm() {
	s.mayCrash()
	end := s.cutOff(s.active)
	s.live(pick(s.world, 20, 30))
	s.makeLive(s.standby)
	s.live(pick(s.world, 1, 8))
	end()
	s.live(pick(s.world, 1, 8, 30))
	s.beginSwitch(s.active)
	s.allowBoth() // the standby is open until hawser has locked it again
	s.eventually(func() string {
		status := s.status()
		if status.LiveOn == s.active.place {
			return ""
		}
		if command := falseAlarmCommand.FindString(fmt.Sprint(status.Causes, status.Details)); command != "" {
			s.typeCommand(confirmed(command))
		}
		return "the status does not lead out of the false alarm"
	})
	s.eventually(func() string { return s.closedOn(s.active) })
	s.moveApps()
}

// release opens the standby while hawser and the live Kafka are lost. Both come back, or hawser is replaced.
func (s *pairStory) release() {
	s.do("pass %dms", s.random.IntN(1000))
	s.do("stop")
	s.do("pass %dms", s.random.IntN(5000))
	s.kill(s.active)
	k := s.standby
	s.beginSwitch(k)
	s.allowBoth()
	s.told = oneLine(s.do("%s", k.releaseCommand()))
	s.isReleased = true
	s.moveApps()
	s.do("pass %ds", pick(s.world, 1, 8))
	s.revive(s.standby)
	if s.chance(2) {
		s.judgeOutdated()
	}
	s.createLinkAnew()
	s.storm()
}

// intrude writes to the standby as a super user, whom no lock keeps out.
func (s *pairStory) intrude() {
	s.storm()
	s.serial++
	r, tp := about("order", fmt.Sprint("stray-", s.serial)), first("orders")
	var err error
	r.Offset, err = s.standby.Write(stubtest.Admin, tp, r)
	s.must(err)
	s.note("a super user writes %s to offset %d of %s on %s", textOf(r), r.Offset, tp, s.standby.name)
	s.noteStranded(placedRecord{tp, r.Offset, textOf(r)})
	s.needsCommands = true
	s.live(pick(s.world, 4, 20))
}

// liveWithLostEnd repairs the live Kafka after it has lost a log end, or leaves it.
func (s *pairStory) liveWithLostEnd() {
	s.loseLogEnd()
	s.mayCrash()
	switch s.random.IntN(4) {
	case 0:
		s.switchTo(s.standby)
	case 1:
		s.outage()
	default:
		s.noteDifferences()
	}
}

// rebuild formats the disks of a Kafka. If that was the live one, the operator fails over first.
func (s *pairStory) rebuild() {
	s.mayCrash()
	if s.chance(2) {
		s.disaster()
	} else {
		s.kill(s.standby)
	}
	s.calm()
	s.live(pick(s.world, 1, 12))
	k := s.standby
	s.serial++
	s.note("%s is rebuilt", k.name)
	s.forget(k)
	k.Rebuild(fmt.Sprint(k.name, "-", s.serial))
	k.Grant(k.own...)
	k.SetUsers(s.passwords[k]...)
	s.revive(k)
}
