package life

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hawserio/hawser/internal/tier"
	"github.com/hawserio/hawser/kafka"
)

// TestTwinsOfAPair ends when the standby is live, and the old Kafka is fenced.
func TestTwinsOfAPair(t *testing.T) {
	t.Parallel()
	tier.Search(t, tier.Seeds(t, "HAWSER_PAIRS", 12, 2000), func(t *testing.T, seed uint64) {
		t.Logf("HAWSER_SEED=%d HAWSER_PAIRS=1 go test ./test/sim/life -run TestTwinsOfAPair", seed)
		simulate(t, seed, standByAndSwitch)
	})
}

// TestTwinsOfReversals switches many times. Each episode ends with a protected link and equal Kafkas.
func TestTwinsOfReversals(t *testing.T) {
	t.Parallel()
	chosen := os.Getenv("HAWSER_PAIR_EVENTS")
	events, err := pairEvents(chosen)
	if err != nil {
		t.Fatal(err)
	}
	tier.Search(t, tier.Seeds(t, "HAWSER_REVERSALS", 3, 2000), func(t *testing.T, seed uint64) {
		t.Logf("HAWSER_SEED=%d HAWSER_REVERSALS=1 HAWSER_PAIR_EVENTS=%s go test ./test/sim/life -run TestTwinsOfReversals", seed, chosen)
		simulate(t, seed, func(w *world) { switchManyTimes(w, events) })
	})
}

const (
	// appsStep is the time between two steps of the applications. It is no divisor of a second, so they meet each moment of a cut.
	appsStep = 370 * time.Millisecond
	// patience is how long a story waits for something that must happen.
	patience = 3 * time.Minute
)

// episode begins with a protected link and equal Kafkas. The operator brings that state back afterwards.
type episode struct {
	name string
	run  func(*pairStory)
}

var episodes = []episode{
	{"drill", (*pairStory).drillWithChores},
	{"disaster", (*pairStory).outage},
	{"relapse", (*pairStory).relapse},
	{"replace", (*pairStory).replace},
	{"snapshot", (*pairStory).returnFromSnapshot},
	{"long-tail", (*pairStory).longTail},
	{"false-alarm", (*pairStory).falseAlarm},
	{"release", (*pairStory).release},
	{"intruder", (*pairStory).intrude},
	{"lost-end", (*pairStory).liveWithLostEnd},
	{"rebuild", (*pairStory).rebuild},
}

// sideEvents can happen in any episode. A table gets no gap, so its tail is an overlap after each disaster.
var sideEvents = []string{"accidents", "crashes", "chores", "deletions", "acls", "users", "table"}

// openToAll lets everybody write to a topic. The standby gets that ACL only with the switch. But the old Kafka cannot be locked, and stays fenced.
const openToAll = "open-to-all"

// pairEvents reads a list of episodes and side events, such as drill,crashes. A list such as -rebuild,-table has all others, and so has an empty one.
func pairEvents(list string) (map[string]bool, error) {
	events := map[string]bool{}
	isAll := list == "" || strings.HasPrefix(list, "-")
	for _, e := range episodes {
		events[e.name] = isAll
	}
	for _, name := range sideEvents {
		events[name] = isAll
	}
	for _, word := range strings.FieldsFunc(list, func(r rune) bool { return r == ',' }) {
		name, isLeftOut := strings.CutPrefix(word, "-")
		if _, is := events[name]; !is {
			return nil, fmt.Errorf("%s is none of the events %v", name, events)
		}
		events[name] = !isLeftOut
	}
	return events, nil
}

// pairStory is the life of two Kafkas, of which one stands by for the other.
type pairStory struct {
	*pairJudge
	events   map[string]bool
	stopApps func()
	lasting  []*accident
	// hasFaults says that requests get lost. crashesLeft is after how many further steps of a procedure hawser may crash.
	hasFaults   bool
	crashesLeft int
	// steps counts those of hawser's procedures. See world.watch.
	steps int
	// needsCommands says that something has happened which hawser cannot end by itself.
	needsCommands bool
	// givesNoCommand says that the operator only switches, and does not even confirm deletions.
	givesNoCommand bool
	glances        int // of the operator at the status
}

func standByAndSwitch(w *world) {
	s := beginPair(w, map[string]bool{"accidents": true, "crashes": true, "deletions": true, "acls": true, "users": true, openToAll: true})
	defer s.stop()
	s.storm()
	s.accidents(pick(w, 3, 8, 20))
	s.calm()
	s.awaitStandby()
	if w.seed%6 >= 4 {
		s.loseLogEnd()
	} else {
		s.toggleGrant()
		s.deletionChores()[w.seed/2%4]()
		s.live(20)
	}
	s.mayDeleteUser()
	old := s.active
	s.storm()
	if w.seed%2 == 0 {
		s.disaster()
	} else {
		s.drill()
	}
	s.calm()
	s.mayCopyAnew = true // the old Kafka need not become usable
	s.revive(old)
	s.eventually(s.openOnBoth)
	s.live(8)
}

func switchManyTimes(w *world, events map[string]bool) {
	s := beginPair(w, events)
	defer s.stop()
	chosen := slices.DeleteFunc(slices.Clone(episodes), func(e episode) bool { return !events[e.name] })
	next := chosen[w.seed%uint64(len(chosen))] // so that a few seeds have all of them
	for n := range 3 {
		s.undergo(next)
		if n == 2 || w.chance(2) {
			s.undergo(episodes[0])
		}
		next = pick(w, chosen...)
	}
	s.follow()
	s.recover()
}

func (s *pairStory) undergo(e episode) {
	s.note("EPISODE %s, while %s is live", e.name, s.active.name)
	e.run(s)
	s.recover()
}

func beginPair(w *world, events map[string]bool) *pairStory {
	w.startTarget()
	apps := &pairApps{mailsTo: pick(w, "mails", "mails", "credits"), hasTable: events["table"] && w.chance(2), dice: rand.New(rand.NewPCG(w.seed, 1))}
	for _, name := range pairTopics {
		w.do("kafka create %s %d max.message.bytes=5000 retention.ms=-1", name, pick(w, 1, 2)) // a joined batch must fit into the small quotas
	}
	if apps.hasTable {
		w.do("kafka create %s 1 max.message.bytes=5000 cleanup.policy=compact", stock)
	}
	for _, line := range []string{"kafka grant web WRITE TOPIC deb*", "kafka grant web ALL TOPIC orders", "kafka deny web WRITE TOPIC debits",
		"kafka grant * READ TOPIC mails", "kafka grant web READ GROUP billing"} {
		if w.chance(3) {
			w.do("%s", line)
		}
	}
	if events[openToAll] && w.chance(3) {
		w.do("kafka grant * WRITE TOPIC in*")
	}
	for _, k := range w.sides() {
		k.SetBrokerConfig("transaction.version", pick(w, "0", "2"))
	}
	if events["users"] {
		for _, name := range leavers {
			w.do("kafka grant %s READ TOPIC orders", name)
		}
	}
	for _, grant := range slices.Sorted(maps.Keys(grants)) {
		if events["acls"] && w.chance(2) {
			w.do("kafka grant %s", grant)
		}
	}
	s := &pairStory{pairJudge: newPairJudge(w, apps), events: events, stopApps: func() {}}
	if events["users"] {
		s.beginUsers()
	}
	s.watchSteps()
	for range 3 {
		s.createNotes()
	}
	if events["acls"] && w.chance(2) {
		s.grantOwn()
	}
	s.startApps()
	w.t.Cleanup(s.stop)
	w.script("pass 3s", "move --protect --yes")
	s.awaitStandby()
	s.recover()
	return s
}

// startApps starts the applications anew on the live Kafka.
func (s *pairStory) startApps() {
	s.stopApps()
	s.apps.startOn(s.active.Cluster)
	s.stopApps = s.repeat(appsStep, s.apps.step)
}

func (s *pairStory) stop() { s.stopApps() }

// live lets time pass, and has the Kafkas and the screens judged.
func (s *pairStory) live(seconds int) {
	for ; seconds > 0; seconds -= 4 {
		s.liveUntil(time.Duration(min(seconds, 4))*time.Second, func() bool { return false })
	}
}

// liveUntil ends early, also in the middle of a second, at the step of hawser or the change of ACLs after which a test passes.
func (s *pairStory) liveUntil(most time.Duration, done func() bool) {
	for _, k := range s.kafkas() {
		k.KeepProducers(4 * time.Minute) // an old batch that arrives after Kafka has forgotten its producer stops its topic
	}
	s.record(fmt.Sprint("pass ", most))
	s.passUntil(most, done)
	s.judgeNow(len(s.lasting) > 0 || s.hasFaults || s.needsCommands)
	s.look()
}

// eventually fails unless a test returns "" within a few minutes.
func (s *pairStory) eventually(lacks func() string) {
	for end := time.Now().Add(patience); ; s.live(2) {
		what := lacks()
		if what == "" {
			return
		}
		if time.Now().After(end) {
			s.giveUp(what)
		}
	}
}

func (s *pairStory) giveUp(what string) {
	screen, _ := s.try("hawser link status prod")
	s.try("hawser push list")
	s.t.Fatalf("%s:\n%s", what, screen)
}

// awaitStandby waits until the standby has the records and group offsets that the live Kafka has now.
func (s *pairStory) awaitStandby() {
	want := offsetsOf(s.active.Cluster)
	s.eventually(func() string {
		has := offsetsOf(s.standby.Cluster)
		for what, offset := range want {
			if has[what] < offset {
				return fmt.Sprintf("the standby does not reach offset %d of %s", offset, what)
			}
		}
		return ""
	})
}

// loseLogEnd takes records from the live Kafka that hawser has mirrored.
func (s *pairStory) loseLogEnd() {
	s.stopApps()
	s.awaitStandby()
	s.readAll(s.active)
	tp := pick(s.world, partitionsOf(s.active.Cluster, "credits", "debits", "invoices", "orders")...)
	if p := s.active.Partition(tp); p.Bounds().End > 0 {
		p.Lose(max(p.Bounds().End-1-kafka.Offset(s.random.IntN(6)), 0))
		s.hangUp()
		s.lost, s.lostFrom, s.keptTo = tp, p.Bounds().Stable, p.Bounds().End
		s.mayLeaveOut, s.needsCommands = true, true
		s.note("%s loses %s from offset %d on", s.active.name, tp, p.Bounds().End)
	}
	s.startApps()
	s.choresDuringLoss()
}
