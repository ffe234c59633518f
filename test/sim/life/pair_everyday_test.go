package life

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/hawserio/hawser/internal/tier"
)

// These stories have a standby that lives among others, for years. After each episode, the operator types only what hawser prints. All links must
// then be protected, and both Kafkas must have what the applications would have on a single Kafka that never fails.

func TestTwinsOfOppositePairs(t *testing.T) {
	searchEveryday(t, "HAWSER_OPPOSITES", func(s *everyday) {
		s.addOppositePairs()
		s.play(s.drillOne, s.drillBoth, s.disaster, s.loseHawser, s.loseSite)
	})
}

func TestTwinsOfLongOutages(t *testing.T) {
	searchEveryday(t, "HAWSER_LONG_OUTAGES", func(s *everyday) {
		s.addOnlyPair()
		s.play(s.hawserIsAway, s.standbyIsAway, s.liveIsAway, s.bothDieInTurn)
	})
}

func TestTwinsOfALostSite(t *testing.T) {
	searchEveryday(t, "HAWSER_LOST_SITES", func(s *everyday) {
		s.addOnlyPair()
		s.play(s.loseSite, s.loseSite, s.loseSiteBriefly, s.loseStandbySite)
	})
}

func searchEveryday(t *testing.T, variable string, story func(*everyday)) {
	t.Parallel()
	name := t.Name()
	tier.Search(t, tier.Seeds(t, variable, 2, 2000), func(t *testing.T, seed uint64) {
		t.Logf("HAWSER_SEED=%d %s=1 go test ./test/sim/life -run %s", seed, variable, name)
		simulate(t, seed, func(w *world) { story(newEveryday(w)) })
	})
}

type everyday struct {
	*world
	sites [2]*everydaySite
	pairs []*everydayPair
}

func newEveryday(w *world) *everyday {
	return &everyday{world: w, sites: [2]*everydaySite{
		{Cluster: w.kafka, name: "kafka", login: "testdata/admin.properties"},
		{Cluster: w.startTarget().Cluster, name: "target", login: "testdata/target.properties"}}}
}

func (s *everyday) addOnlyPair() {
	s.pairs = []*everydayPair{s.newPair(linkName, "*", s.sites[0], s.sites[1])}
}

// addOppositePairs lets the same user work on both Kafkas, so that each pair meets ACLs that the other one needs.
func (s *everyday) addOppositePairs() {
	s.script("target grant app READ,WRITE TOPIC *", "target grant app READ GROUP *", "target grant app WRITE TRANSACTIONAL_ID *")
	s.pairs = []*everydayPair{s.newPair(linkName, "prod.*", s.sites[0], s.sites[1]), s.newPair("back", "back.*", s.sites[1], s.sites[0])}
}

// play creates the links, and runs one or two of some episodes. Half of the pairs have switched before.
func (s *everyday) play(episodes ...func()) {
	s.createLinks()
	s.recover()
	if s.chance(2) {
		s.drillOne()
		s.recover()
	}
	for range pick(s.world, 1, 1, 2) {
		s.work()
		pick(s.world, episodes...)()
		s.recover()
	}
}

// work lets the applications and administrators of each pair use its live Kafka, if that is up.
func (s *everyday) work() {
	for _, p := range s.pairs {
		if !p.live.isDown {
			p.work()
			p.chore()
		}
	}
	s.do("pass %s", pick(s.world, "1s", "6s"))
}

// workUnseen writes records that hawser does not get before the next accident.
func (s *everyday) workUnseen() {
	for _, p := range s.pairs {
		if !p.live.isDown && !s.chance(4) {
			p.work()
		}
	}
}

func (s *everyday) turnOff(k *everydaySite) {
	k.isDown = true
	s.do("%s down", k.name)
}

func (s *everyday) turnOn(k *everydaySite) {
	k.isDown = false
	s.do("%s up", k.name)
	s.do("pass %s", pick(s.world, "2s", "20s"))
}

func (s *everyday) drillOne() {
	s.makeStandbyLive(pick(s.world, s.pairs...))
	s.work()
}

func (s *everyday) drillBoth() {
	for _, p := range s.pairs {
		s.makeStandbyLive(p)
	}
	s.work()
}

// leave fails all pairs over whose live Kafka is dead.
func (s *everyday) leave(dead *everydaySite) {
	s.do("pass %v", noticeMax)
	for _, p := range s.pairs {
		if p.live == dead {
			s.makeStandbyLive(p)
		}
	}
	s.work()
}

// killLive lets a live Kafka die with records that hawser lacks.
func (s *everyday) killLive() *everydaySite {
	dead := pick(s.world, s.pairs...).live
	s.settle()
	s.do("network down")
	s.workUnseen()
	s.turnOff(dead)
	s.do("network up")
	return dead
}

func (s *everyday) disaster() {
	dead := s.killLive()
	s.leave(dead)
	s.turnOn(dead)
}

func (s *everyday) loseHawser() {
	s.do("stop")
	s.workUnseen()
	s.do("new-hawser")
	s.createLinks()
}

// killSite lets a Kafka die together with hawser, and starts a spare hawser.
func (s *everyday) killSite(dead *everydaySite) {
	s.settle()
	s.do("stop")
	s.workUnseen()
	s.turnOff(dead)
	s.do("new-hawser")
}

// loseSite fails over with a spare hawser. A link whose standby has died can only be created when that is back.
func (s *everyday) loseSite() {
	dead := pick(s.world, s.pairs...).live
	s.killSite(dead)
	s.createLinks()
	s.leave(dead)
	if s.chance(3) {
		s.do("crash")
	}
	s.turnOn(dead)
	s.createLinks()
}

// loseSiteBriefly has a live Kafka that returns before anybody has failed over.
func (s *everyday) loseSiteBriefly() {
	dead := s.pairs[0].live
	s.killSite(dead)
	s.createLinks()
	s.do("pass %s", pick(s.world, "1s", "25s"))
	s.turnOn(dead)
}

func (s *everyday) loseStandbySite() {
	dead := s.pairs[0].standby
	s.killSite(dead)
	s.work()
	s.turnOn(dead)
	s.createLinks()
}

func (s *everyday) hawserIsAway() {
	s.do("stop")
	s.pairs[0].outlastRetention()
	s.do("pass 1m") // after a start, hawser assumes that tombstones last for 90 s
	s.do("start")
}

func (s *everyday) standbyIsAway() {
	p := s.pairs[0]
	s.turnOff(p.standby)
	p.outlastRetention()
	s.turnOn(p.standby)
}

func (s *everyday) liveIsAway() {
	dead := s.killLive()
	s.leave(dead)
	s.pairs[0].outlastRetention()
	s.turnOn(dead)
}

// bothDieInTurn fails back in an emergency, before a repair has made the first Kafka the standby.
func (s *everyday) bothDieInTurn() {
	s.liveIsAway()
	s.do("pass 20s")
	p, second := s.pairs[0], s.pairs[0].live
	for _, key := range stockKeys { // its tombstone has expired on the only Kafka that had it
		p.doubted[key] = p.doubted[key] || p.values[key] == ""
	}
	s.turnOff(second)
	s.leave(second)
	s.turnOn(second)
}

// createLinks types the first command of each pair that this hawser lacks, and whose standby is up.
func (s *everyday) createLinks() {
	for _, p := range s.pairs {
		if _, exists := s.image().LinkIDs[p.link]; !exists && !p.standby.isDown {
			s.do("%s", p.createCommand())
		}
	}
}

// makeStandbyLive wants one command to be enough.
func (s *everyday) makeStandbyLive(p *everydayPair) {
	verb := "failover"
	if p.standby == p.first {
		verb = "failback"
	}
	s.do("hawser link %s %s --yes", verb, p.link)
	p.live, p.standby = p.standby, p.live
	clear(p.setSinceSwitch)
	closed := slices.DeleteFunc(p.topics(), func(name string) bool {
		return !p.live.Topic(name).Exists || allows(p.live.Cluster, []string{app, "WRITE", name})
	})
	if len(closed) > 0 {
		s.fail("after the %s of %s, applications cannot write to %s", verb, p.link, strings.Join(closed, ", "))
	}
}

func (p *everydayPair) createCommand() string {
	return fmt.Sprintf("hawser link create %s --protect --auto-mirror %s --source-bootstrap-server %s --config-file %s "+
		"--target-bootstrap-server %s --target-config-file %s --yes", p.link, p.filter, strings.ToUpper(p.first.name), p.first.login,
		strings.ToUpper(p.second.name), p.second.login)
}
