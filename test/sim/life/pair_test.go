package life

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hawserio/hawser/internal/tier"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
)

func TestTwinsOfAPair(t *testing.T) {
	t.Parallel()
	tier.Search(t, tier.Seeds(t, "HAWSER_PAIRS", 12, 2000), func(t *testing.T, seed uint64) {
		t.Logf("HAWSER_SEED=%d HAWSER_PAIRS=1 go test ./test/sim/life -run TestTwinsOfAPair", seed)
		simulate(t, seed, standByAndSwitch)
	})
}

const (
	// appsStep is the time between two steps of the applications. It is no divisor of a second, so they meet each moment of a cut.
	appsStep = 370 * time.Millisecond
	// leftOutAfter is a little less than the time after which the standby goes on without a partition that lags.
	leftOutAfter = 55 * time.Second
)

// pairStory is the life of a Kafka that stands by for another, up to the switch.
type pairStory struct {
	*pairJudge
	stopApps func()
	lasting  []*accident
}

func standByAndSwitch(w *world) {
	s := beginPair(w)
	defer func() { s.stopApps() }()
	w.do("network faults %d", pick(w, 0, 0, 8, 20))
	s.accidents(pick(w, 3, 8, 20))
	s.calm()
	s.awaitStandby()
	if w.seed%6 >= 4 {
		s.loseLogEnd()
	}
	if w.seed%2 == 0 {
		s.disaster()
	} else {
		s.drill()
	}
	s.stopApps()
	s.judgeSwitch()

	s.apps.startOn(s.to.Cluster)
	for range 20 {
		s.apps.step()
	}
	s.apps.finish()
	s.judgeResults()
	s.judgeOldKafka()
}

func beginPair(w *world) *pairStory {
	to := w.startTarget()
	for _, name := range pairTopics {
		w.do("kafka create %s %d max.message.bytes=5000", name, pick(w, 1, 2)) // a joined batch must fit into the small quotas
	}
	for _, line := range []string{"kafka grant web WRITE TOPIC deb*", "kafka grant web ALL TOPIC orders", "kafka deny web WRITE TOPIC debits",
		"kafka grant * READ TOPIC mails", "kafka grant * WRITE TOPIC in*", "kafka grant web READ GROUP billing"} {
		if w.chance(3) {
			w.do("%s", line)
		}
	}
	w.kafka.SetBrokerConfig("transaction.version", pick(w, "0", "2"))
	apps := &pairApps{mailsTo: pick(w, "mails", "mails", "credits"), dice: rand.New(rand.NewPCG(w.seed, 1))}
	apps.startOn(w.kafka)
	s := &pairStory{pairJudge: newPairJudge(w, to, apps), stopApps: w.repeat(appsStep, apps.step)}
	w.t.Cleanup(s.stopApps)
	w.script("pass 3s", "move --protect --yes")
	s.awaitStandby()
	return s
}

// live lets time pass, and has the standby judged.
func (s *pairStory) live(seconds int) {
	for ; seconds > 0; seconds -= 4 {
		s.to.KeepProducers(4 * time.Minute) // an old batch that arrives after Kafka has forgotten its producer stops its topic
		s.do("pass %ds", min(seconds, 4))
		s.judgeStandby()
	}
}

// eventually fails unless a test returns "" within a few minutes.
func (s *pairStory) eventually(lacks func() string) {
	for end := time.Now().Add(3 * time.Minute); lacks() != ""; s.live(2) {
		if time.Now().After(end) {
			screen, _ := s.try("hawser link status prod")
			s.t.Fatalf("%s:\n%s", lacks(), screen)
		}
	}
}

// awaitStandby waits until the standby has the records and group offsets that the live Kafka has now.
func (s *pairStory) awaitStandby() {
	want := offsetsOf(s.kafka)
	s.eventually(func() string {
		has := offsetsOf(s.to.Cluster)
		for what, offset := range want {
			if has[what] < offset {
				return fmt.Sprintf("the standby does not reach offset %d of %s", offset, what)
			}
		}
		return ""
	})
}

// accidents begins up to three, each some seconds after the other. They go on.
func (s *pairStory) accidents(seconds int) {
	for range pick(s.world, 1, 2, 3) {
		if s.chance(3) {
			s.do("crash in %d", 1+s.random.IntN(200))
		}
		s.begin(s.drawAccident(func() {}))
		s.live(seconds)
	}
}

func (s *pairStory) begin(a *accident) {
	if !slices.ContainsFunc(s.lasting, func(other *accident) bool { return other.kind == a.kind }) {
		s.lasting = append(s.lasting, a)
		a.begin()
	}
}

func (s *pairStory) calm() {
	for _, a := range s.lasting {
		a.end()
	}
	s.lasting = nil
}

// lag keeps hawser from reading one partition of the live Kafka. Applications still reach it.
func (s *pairStory) lag() *accident {
	tp := pick(s.world, partitionsOf(s.kafka, pick(s.world, "credits", "debits", "invoices", "orders", s.apps.mailsTo, s.apps.mailsTo,
		kafka.ConsumerOffsetsTopic, kafka.TransactionStateTopic))...)
	deny := func(code kafka.ErrorCode) func() {
		return func() {
			s.note("the leader of %s answers hawser with %v", tp, code)
			s.kafka.Partition(tp).Deny(code)
		}
	}
	return &accident{kind: "lag", begin: deny(kafka.NotLeaderForPartition), end: deny(kafka.None)}
}

// loseLogEnd takes records from the live Kafka that hawser has mirrored.
func (s *pairStory) loseLogEnd() {
	s.stopApps()
	s.awaitStandby()
	s.readAll()
	tp := pick(s.world, partitionsOf(s.kafka, "credits", "debits", "invoices", "orders")...)
	if end := s.kafka.Partition(tp).Bounds().End; end > 0 {
		s.do("kafka lose %s %d", placeOf(tp), max(int(end)-1-s.random.IntN(6), 0))
		s.lost, s.mayLeaveOut = tp.Topic, true
	}
	s.apps.startOn(s.kafka)
	s.stopApps = s.repeat(appsStep, s.apps.step)
	s.live(pick(s.world, 20, 30, 80))
}

// disaster lets the live Kafka die, usually after a part of it has had trouble.
func (s *pairStory) disaster() {
	began := time.Now()
	if !s.chance(5) {
		s.begin(s.lag())
		s.live(pick(s.world, 4, 12, 30, 75, 75))
	}
	if s.chance(2) {
		s.accidents(pick(s.world, 2, 6))
	}
	s.do("pass %dms", s.random.IntN(1000))
	s.do("kafka down")
	s.stopApps()
	s.mayLeaveOut = s.mayLeaveOut || time.Since(began) > leftOutAfter
	s.lasting = slices.DeleteFunc(s.lasting, func(a *accident) bool { // the end of one must not bring a broker back
		isOfLive := len(a.silences) > 0 && !a.ofTarget
		if isOfLive {
			a.end()
			s.kafka.Down()
		}
		return isOfLive
	})
	s.live(pick(s.world, 1, 10, 20))
	s.failOver()
}

// drill switches while the applications work. The live Kafka answers, but anything else can go wrong.
func (s *pairStory) drill() {
	if a := s.drawAccident(func() {}); a.ofTarget || len(a.silences) == 0 {
		s.begin(a)
	}
	if s.chance(4) {
		s.begin(s.lag())
		s.live(pick(s.world, 1, 12))
	}
	s.live(pick(s.world, 1, 5))
	s.failOver()
}

// failOver repeats the command until the standby is live. The accidents end meanwhile.
func (s *pairStory) failOver() {
	step := func() pushplan.Step { return stored.StepOf(s.image(), s.image().LinkIDs[linkName]) }
	calmAt := time.Now().Add(time.Duration(s.random.IntN(30)) * time.Second)
	s.eventually(func() string {
		if time.Now().After(calmAt) {
			s.calm()
		} else if s.chance(2) {
			s.do("crash in %d", 1+s.random.IntN(1<<(1+s.random.IntN(7))))
		}
		if step() == pushplan.StepHere {
			return ""
		}
		if !step().Fences() {
			s.typeFailover()
		}
		return "the failover does not end"
	})
	s.calm()
	s.script("crash in 0", "network faults 0")
	s.eventually(s.closedTopic)
}

// typeFailover accepts a loss only if the live Kafka has lost records, and a refusal offers that.
func (s *pairStory) typeFailover() {
	const command = "hawser link failover prod --yes --no-wait"
	shown, ok := s.try(command)
	if !ok && s.lost != "" && strings.Contains(shown, "--accept-loss") {
		shown, ok = s.try(command + " --accept-loss")
	}
	if ok || stored.StepOf(s.image(), s.image().LinkIDs[linkName]).Fences() { // a crash can have taken the response
		s.told = strings.Join(strings.Fields(shown), " ")
	}
}

// judgeOldKafka wants it fenced as soon as it answers.
func (s *pairStory) judgeOldKafka() {
	s.do("kafka up")
	s.eventually(func() string {
		for _, name := range pairTopics {
			if s.kafka.Allows(app, "WRITE", "TOPIC", name) && s.to.Allows(app, "WRITE", "TOPIC", name) {
				return "both Kafkas accept writes to " + name
			}
		}
		return ""
	})
}
