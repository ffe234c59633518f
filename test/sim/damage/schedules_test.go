package damage

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hawserio/hawser/internal/bubble"
	"github.com/hawserio/hawser/internal/tier"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link"
	"github.com/hawserio/hawser/link/state/loss"
	"github.com/hawserio/hawser/link/switchover/protect"
	"github.com/hawserio/hawser/rest/api"
)

// schedule is one run. Its group reads nothing, so no deletion is harmless.
type schedule struct {
	*world
	random *rand.Rand
	// mirrored has each record that hawser has shown. told has those that were given up, and when.
	mirrored map[string]bool
	told     map[string]time.Time
}

func newSchedule(t *testing.T, seed uint64) *schedule {
	s := &schedule{world: newWorld(t, seed, fmt.Sprint("recovery.window.ms=", seed%3*15_000)), random: rand.New(rand.NewPCG(seed, 0)),
		mirrored: map[string]bool{}, told: map[string]time.Time{}}
	for tp := range s.kafka.logs {
		s.kafka.commit(tp, 0)
	}
	s.pass(moment)
	s.check(nil)
	return s
}

var steps = []struct {
	name string
	do   func(s *schedule, tp kafka.TopicPartition, l *kafkaLog)
}{
	{"power cut", func(s *schedule, tp kafka.TopicPartition, l *kafkaLog) { s.kafka.restart(tp, s.within(l)) }},
	{"empty disk", func(s *schedule, tp kafka.TopicPartition, _ *kafkaLog) { s.kafka.restart(tp, 0) }},
	{"election", func(s *schedule, tp kafka.TopicPartition, l *kafkaLog) { s.kafka.restart(tp, l.end) }},
	{"no leader", func(_ *schedule, _ kafka.TopicPartition, l *kafkaLog) { l.Lead(-1, l.epoch) }},
	{"snapshot in the same epoch", func(s *schedule, _ kafka.TopicPartition, l *kafkaLog) {
		l.end = s.within(l)
		l.Cut(l.end)
	}},
	{"delete records", func(s *schedule, tp kafka.TopicPartition, l *kafkaLog) { s.kafka.trim(tp, s.within(l)) }},
	{"retention.ms=1", func(s *schedule, tp kafka.TopicPartition, l *kafkaLog) {
		s.kafka.set(tp.Topic, "retention.ms", 1)
		s.kafka.trim(tp, l.end)
		s.pass(8 * time.Second)
		s.kafka.set(tp.Topic, "retention.ms", retention.Milliseconds())
	}},
	{"delete the topic", func(s *schedule, tp kafka.TopicPartition, _ *kafkaLog) { s.kafka.drop(tp.Topic) }},
	{"network", func(s *schedule, _ kafka.TopicPartition, _ *kafkaLog) { s.cutOff(s.random.IntN(3) == 0) }},
	{"hawser's disk", func(s *schedule, _ kafka.TopicPartition, _ *kafkaLog) { s.full.Store(!s.full.Load()) }},
	{"command", func(s *schedule, tp kafka.TopicPartition, _ *kafkaLog) {
		verbs := []link.Verb{link.Pause, link.Resume, link.Resume, link.Promote, link.Failover}
		_, _ = s.links.Command(s.t.Context(), "prod", link.Command{Verb: verbs[s.random.IntN(len(verbs))], Topics: []string{tp.Topic}})
	}},
	{"fail the link over", func(s *schedule, _ kafka.TopicPartition, _ *kafkaLog) {
		if s.random.IntN(3) == 0 { // no topic mirrors afterwards
			rq := api.FailoverRequest{NoFence: true, Mode: []string{"", api.Emergency}[s.random.IntN(2)]}
			p, err := s.links.Switch(s.t.Context(), "prod", protect.Command{Failover: &rq})
			s.t.Logf("the failover is %s, with %d obstacles and the error %v", p.Mode, len(p.Obstacles), err)
		}
	}},
	{"follow", (*schedule).giveUp},
	{"wait", func(s *schedule, _ kafka.TopicPartition, _ *kafkaLog) { s.pass(hold / 2) }},
}

func (s *schedule) within(l *kafkaLog) kafka.Offset {
	return l.start + kafka.Offset(s.random.Int64N(int64(l.end-l.start)+1))
}

// giveUp forgets the records of the topics that the plan names. Those that hawser still has count again at the next check.
func (s *schedule) giveUp(kafka.TopicPartition, *kafkaLog) {
	p, _ := s.links.FollowSource(s.t.Context(), "prod", api.FollowRequest{}, false) // a crash can interrupt it
	for value := range s.mirrored {
		if slices.Contains(p.Topics, topicOf(value)) && !s.onKafka()[value] {
			s.told[value] = time.Now()
		}
		if slices.Contains(p.Topics, topicOf(value)) {
			delete(s.mirrored, value)
		}
	}
}

func topicOf(value string) string { return strings.Fields(value)[0] }

func (s *schedule) onKafka() map[string]bool {
	all := map[string]bool{}
	for _, l := range s.kafka.logs {
		for b := range batch.Batches(l.Bytes()).All() {
			all[s.valuesOf(b)[0]] = true
		}
	}
	return all
}

// check holds the rule against each mirrored record. deadlines has those of the status before the step, by topic.
func (s *schedule) check(deadlines map[string]time.Time) {
	there, here := s.onKafka(), s.read("")
	for value := range s.mirrored {
		until, named := deadlines[topicOf(value)]
		if _, known := s.told[value]; named && !known && !there[value] && !until.After(time.Now()) {
			s.told[value] = until
		}
		_, givenUp := s.told[value]
		expired := time.Since(s.kafka.written[value]) > retention-loss.Skew
		if !there[value] && !slices.Contains(here, value) && !expired && !givenUp {
			s.t.Fatalf("record %q is lost. The link finds %+v", value, s.findings())
		}
	}
	for _, value := range here {
		s.mirrored[value] = true
	}
}

func (s *schedule) step(n int) {
	tp := at(topics[s.random.IntN(2)], s.random.Int32N(2))
	step := steps[n]
	if s.kafka.logs[tp] == nil {
		s.kafka.create(tp.Topic)
	}
	deadlines := map[string]time.Time{}
	for _, f := range s.findings() {
		if f.Kind == loss.RecordsDeleted {
			deadlines[f.Topic] = f.Until
		}
	}
	crashes := s.random.IntN(4) == 0
	if crashes {
		s.crashAfter(s.random.IntN(30))
	}
	s.t.Logf("%s %s: %s, with a crash: %t", time.Now().Format(time.TimeOnly), tp, step.name, crashes)
	step.do(s, tp, s.kafka.logs[tp])
	if s.kafka.logs[tp] != nil {
		s.kafka.write(tp, s.random.IntN(8))
	}
	s.kafka.expire()
	s.pass([]time.Duration{time.Millisecond, time.Second, 7 * time.Second, moment}[s.random.IntN(4)])
	if crashes {
		s.restart()
	}
	s.check(deadlines)
}

// TestSchedules damages Kafka at random, whatever the state of the mirror topics is, and checks the rule of the last copy.
func TestSchedules(t *testing.T) {
	t.Parallel()
	first := tier.Seed(t)
	for n := range uint64(tier.Size("HAWSER_DAMAGE_RUNS", 20, 1000)) {
		seed := first + n
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				t.Logf("HAWSER_SEED=%d HAWSER_DAMAGE_RUNS=1 go test ./test/sim/damage -run TestSchedules", seed)
				s := newSchedule(t, seed)
				for range 20 {
					s.step(s.random.IntN(len(steps)))
				}
			})
		})
	}
}

// TestDamageInAPlannedFailover takes each step while the link waits for Kafka's last records.
func TestDamageInAPlannedFailover(t *testing.T) {
	t.Parallel()
	first := tier.Seed(t)
	for n := range uint64(len(steps) * tier.Size("HAWSER_DAMAGE_ROUNDS", 1, 20)) {
		seed := first + n
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				s := newSchedule(t, seed)
				for tp := range s.kafka.logs {
					s.kafka.write(tp, 5)
				}
				s.pass(time.Second)
				s.check(nil)
				p, err := s.links.Switch(t.Context(), "prod", protect.Command{Failover: &api.FailoverRequest{NoFence: true}})
				if err != nil || p.Mode != api.Planned || len(p.Obstacles) > 0 {
					t.Fatalf("want a planned failover, got %+v, %v", p, err)
				}
				s.pass(time.Duration(s.random.IntN(3000)) * time.Millisecond)
				s.step(int(seed % uint64(len(steps))))
				for range 3 {
					s.step(s.random.IntN(len(steps)))
				}
			})
		})
	}
}
