package life

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/loss"
	"github.com/hawserio/hawser/rest/api"
)

// The operator of a pair decides which Kafka is to be live. For all else, the operator types what the status advises.

// noticeMax is how long hawser may take to notice that a Kafka is silent.
const noticeMax = 20 * time.Second

var (
	// plainSwitch is advice that depends on what only the operator knows: whether the applications have lost their Kafka too.
	plainSwitch = regexp.MustCompile(`^hawser link fail(over|back) prod$`)
	// unfenced matches the plan of an emergency.
	unfenced = regexp.MustCompile(`Until it is (fenced|locked), it accepts records`)
)

func oneLine(screen string) string { return strings.Join(strings.Fields(screen), " ") }

// typeCommand keeps the screen for the judges.
func (s *pairStory) typeCommand(command string) (shown string, ok bool) {
	shown, ok = s.try("%s", command)
	s.screensShown += oneLine(shown) + ". "
	return shown, ok
}

// makeLive repeats one command until a Kafka is open. The accidents end meanwhile.
func (s *pairStory) makeLive(k *pairKafka) {
	calmAt, end := time.Now().Add(time.Duration(s.random.IntN(30))*time.Second), time.Now().Add(patience)
	isOpen := func() bool { return s.closedOn(k) == "" }
	isAccepted := false
	for !isAccepted || !isOpen() {
		if time.Now().After(end) {
			s.giveUp(fmt.Sprint(k.command, " does not end: ", s.closedOn(k)))
		}
		if time.Now().After(calmAt) {
			s.calm()
		} else if s.events["crashes"] && s.chance(3) {
			s.do("crash in %d", 1+s.random.IntN(1<<(1+s.random.IntN(7))))
		}
		if !isAccepted || !s.glance().Switching {
			isAccepted = s.typeSwitch(k)
			if isAccepted {
				s.choresDuringSwitch()
			}
		}
		s.liveUntil(2*time.Second, func() bool { return isAccepted && isOpen() })
	}
	if s.chance(4) { // as after a timeout
		s.typeCommand(confirmed(k.command))
	}
}

// typeSwitch reports whether hawser has accepted the command. It accepts a loss only if a Kafka is damaged or silent, and a refusal offers that.
func (s *pairStory) typeSwitch(k *pairKafka) bool {
	s.beginSwitch(k)
	before, other := s.hawser.process, s.otherThan(k)
	isGone := other.isSilent() && time.Since(other.silentSince) >= noticeMax
	shown, ok := s.typeCommand(confirmed(k.command))
	isRefused := !ok && s.hawser.process == before // after a crash, the plan on this screen may be in effect
	if isRefused && s.needsCommands && strings.Contains(shown, "--accept-loss") && (s.lost.Topic != "" || isGone) {
		shown, ok = s.typeCommand(confirmed(k.command) + " --accept-loss")
	}
	hasCrashed := s.hawser.process != before
	if isRefused && strings.Contains(oneLine(shown), "hawser has no room to save") { // the next try then succeeds
		s.follow()
	}
	if !ok && isGone && !hasCrashed && len(s.lasting) == 0 && !s.hasFaults {
		s.t.Fatalf("%s is silent, but one command does not make %s live:\n%s", other.name, k.name, shown)
	}
	if strings.Contains(shown, "What hawser does") && (ok || hasCrashed) { // a crash can have taken the response
		s.told = oneLine(shown)
		s.needsCommands = s.needsCommands || !strings.Contains(s.told, "no record is lost")
		if s.givesNoCommand && s.needsCommands {
			s.fail("the drill can lose records: %s", s.told)
		}
		if unfenced.MatchString(s.told) {
			s.allowBoth()
		}
	}
	s.judgeBoth()
	return ok
}

// recover follows the status until the link is protected, and the Kafkas are equal. The applications rest for the comparison.
func (s *pairStory) recover() {
	s.live(pick(s.world, 1, 4))
	s.calm()
	s.eventually(s.obeyOnce)
	s.endCrashes()
	s.stopApps()
	s.eventually(func() string {
		s.apps.finish() // a repair can bring more orders
		if differs := s.difference(); differs != "" {
			s.obeyOnce()
			return differs
		}
		return s.obeyOnce()
	})
	s.judgeAtRest()
	s.needsCommands = false
	if s.chance(4) {
		s.judgeRepeat()
	}
	s.startApps()
}

// judgeRepeat wants the command for the live Kafka to change nothing.
func (s *pairStory) judgeRepeat() {
	before := s.image().LinkIDs[linkName]
	s.typeCommand(confirmed(s.active.command))
	if status := s.glance(); status.Switching || s.image().LinkIDs[linkName] != before {
		s.fail("%s is live, but %s has begun something: %s", s.active.name, s.active.command, status.Summary)
	}
}

// obeyFor follows the status for some steps of hawser.
func (s *pairStory) obeyFor(steps int) {
	goal := s.stepCount() + steps
	for n := 0; n < 20 && s.stepCount() < goal && s.obeyOnce() != ""; n++ {
		s.liveUntil(2*time.Second, func() bool { return s.stepCount() >= goal })
	}
}

func hasCause(status api.LinkStatus, codes ...string) bool {
	return slices.ContainsFunc(status.Causes, func(c api.Cause) bool { return slices.Contains(codes, c.Code) })
}

// obeyOnce types what the status advises, and returns what is still wrong.
func (s *pairStory) obeyOnce() string {
	status := s.glance()
	s.glances++
	if s.glances%5 == 0 { // the command has the link checked first, which costs more
		status = s.status()
	}
	awaitsRepair := hasCause(status, "RECORDS_STRANDED", "RECORDS_HELD_BACK")
	if status.State == api.Protected && !status.Switching && status.LiveOn == s.active.place && !awaitsRepair {
		return ""
	}
	isIntended := func(c api.Cause) bool {
		keepsOldTopic := strings.Contains(c.Message, "keeps the topic as it was before the loss")
		return c.Severity == api.SeverityError && slices.Contains(intendedLosses, loss.Kind(c.Code)) || keepsOldTopic && s.lost.Topic == ""
	}
	switch next := status.NextCommand; {
	case slices.ContainsFunc(status.Causes, isIntended) && !s.givesNoCommand:
		s.follow()
	case !s.needsCommands, s.abortsHanging(status):
	case hasCause(status, "RECORDS_HELD_BACK"):
		s.typeAdvice("hawser link repair prod --deliver-all .*")
	case next != "" && !plainSwitch.MatchString(next):
		s.typeAdvice(next)
	}
	return fmt.Sprintf("%s is not live with a standby", s.active.name)
}

// intendedLosses are what the status calls the deletions of administrators.
var intendedLosses = []loss.Kind{"SOURCE_DELETED_RECORDS", "SOURCE_MASS_DELETION", "SOURCE_TOPIC_DELETED", "SOURCE_TOPIC_REPLACED"}

// typeAdvice types a command, and those that its refusals offer.
func (s *pairStory) typeAdvice(command string) {
	for range 3 {
		shown, ok := s.typeCommand(confirmed(command))
		next := offeredLine.FindStringSubmatch(shown)
		if ok || next == nil || plainSwitch.MatchString(next[1]) {
			return
		}
		command = next[1]
	}
}

// abortsHanging runs Kafka's tool for a transaction whose marker was lost with a log end.
func (s *pairStory) abortsHanging(status api.LinkStatus) bool {
	found := hanging.FindStringSubmatch(fmt.Sprint(status.Causes))
	if found == nil || found[1] != s.lost.Topic {
		return false
	}
	for _, k := range s.kafkas() {
		s.note("abort on %s: %v", k.name, k.Partition(s.lost).Abort(kafka.Offset(s.number(found, 3))))
	}
	return true
}

// follow lets the guard give up all that the administrators have deleted.
func (s *pairStory) follow() {
	if len(s.holds) == 0 {
		return
	}
	for _, h := range s.holds {
		h.mayGo = true
	}
	if _, ok := s.typeCommand("hawser link follow prod --all --yes"); ok {
		s.noteFollowed()
	}
}
