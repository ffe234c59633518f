package life

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/meta"
)

// stepOf describes how far the procedures of all links are.
func stepOf(img *meta.Image) string {
	var list []string
	for _, state := range states(img) {
		_, name, _ := strings.Cut(state, ":")
		list = append(list, name)
	}
	for id, link := range img.Links {
		list = append(list, fmt.Sprintf("%v %s", id, asJSON(link.Reversal)))
	}
	slices.Sort(list)
	return fmt.Sprint(slices.Compact(list), len(img.Fences), len(img.Topics))
}

// watchSteps counts the steps of hawser's procedures, and lets it crash right after some of them. Their number varies, so this has dice of its own.
func (s *pairStory) watchSteps() {
	last := stepOf(s.image())
	s.watch(func() {
		s.onStored = append(s.onStored, func(_, after *meta.Image) {
			if now := stepOf(after); now != last {
				if strings.Contains(now, "PROMOTING") && !strings.Contains(last, "PROMOTING") {
					s.noteStarts()
				}
				last = now
				s.steps++
				s.interrupt()
			}
		})
	})
	dice, seen := rand.New(rand.NewPCG(s.seed, 2)), 0
	s.afterLine = append(s.afterLine, func() {
		before := seen
		seen = s.stepCount()
		if seen > before && s.crashesLeft > 0 && s.hawser.process != nil && dice.IntN(5) == 0 {
			s.crashesLeft--
			s.note("hawser will crash after this step")
			s.hawser.planCrash(1 + dice.IntN(3))
		}
	})
}

func (s *pairStory) stepCount() (n int) {
	s.watch(func() { n = s.steps })
	return n
}

// storm lets requests get lost, and hawser crash in its procedures, until calm is called.
func (s *pairStory) storm() {
	if oneIn := pick(s.world, 0, 0, 8, 20); oneIn > 0 && s.events["accidents"] {
		s.hasFaults = true
		s.do("network faults %d", oneIn)
	}
	s.mayCrash()
}

func (s *pairStory) mayCrash() {
	if s.events["crashes"] {
		s.crashesLeft = pick(s.world, 0, 1, 3, 6)
	}
}

// accidents begins up to three, each some seconds after the other. They go on.
func (s *pairStory) accidents(seconds int) {
	for range pick(s.world, 1, 2, 3) {
		if s.events["crashes"] && s.chance(3) {
			s.do("crash in %d", 1+s.random.IntN(200))
		}
		s.begin(s.drawAccident(s.screens.excuse))
		s.live(seconds)
	}
}

func (s *pairStory) begin(a *accident) {
	if s.events["accidents"] && !slices.ContainsFunc(s.lasting, func(other *accident) bool { return other.kind == a.kind }) {
		s.lasting = append(s.lasting, a)
		a.begin()
	}
}

// calm ends the accidents and the loss of requests.
func (s *pairStory) calm() {
	for _, a := range s.lasting {
		a.end()
	}
	s.lasting = nil
	for _, k := range s.kafkas() { // the standby has a copy of each quota, and may have become live with it
		for _, other := range s.kafkas() {
			k.SetQuota(aclplan.QuotaEntity{User: other.user}, "consumer_byte_rate", 0)
			k.SetQuota(aclplan.QuotaEntity{User: other.user}, "producer_byte_rate", 0)
		}
	}
	if s.hasFaults {
		s.hasFaults = false
		s.do("network faults 0")
	}
}

func (s *pairStory) endCrashes() {
	s.crashesLeft = 0
	s.do("crash in 0")
}

// lag keeps hawser from reading one partition of the live Kafka. Applications still reach it.
func (s *pairStory) lag() *accident {
	k := s.active
	tp := pick(s.world, partitionsOf(k.Cluster, pick(s.world, "credits", "debits", "invoices", "orders", s.apps.mailsTo, s.apps.mailsTo,
		kafka.ConsumerOffsetsTopic, kafka.TransactionStateTopic))...)
	deny := func(code kafka.ErrorCode) func() {
		return func() {
			s.note("the leader of %s on %s answers hawser with %v", tp, k.name, code)
			k.Partition(tp).Deny(code)
		}
	}
	return &accident{kind: "lag", begin: deny(kafka.NotLeaderForPartition), end: deny(kafka.None)}
}

// isSilencedBy reports whether an accident keeps brokers of this Kafka from answering.
func (k *pairKafka) isSilencedBy(a *accident) bool {
	return len(a.silences) > 0 && a.ofTarget == (k.name == "target")
}

// kill lets a Kafka die. The end of an accident must not bring one of its brokers back.
func (s *pairStory) kill(k *pairKafka) {
	s.lasting = slices.DeleteFunc(s.lasting, func(a *accident) bool {
		if k.isSilencedBy(a) {
			k.Down() // a broker that hangs must not answer first
			a.end()
		}
		return k.isSilencedBy(a)
	})
	s.do("%s down", k.name)
	k.silence()
	s.needsCommands = true
}

func (s *pairStory) revive(k *pairKafka) {
	s.do("%s up", k.name)
	k.answer()
}

// cutOff keeps hawser from a Kafka whose applications go on. It returns what ends that.
func (s *pairStory) cutOff(k *pairKafka) (end func()) {
	s.script(k.name+" hang 1", k.name+" hang 2")
	k.silence()
	s.needsCommands = true
	return func() {
		s.script(k.name+" resume 1", k.name+" resume 2")
		k.answer()
	}
}
