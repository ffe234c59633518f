package links

import (
	"math/rand/v2"
	"time"

	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/plan"
	"github.com/hawserio/hawser/link/switchover/protect"
	"github.com/hawserio/hawser/rest/api"
)

// A schedule has faultyRounds of faults and commands. The operator then needs at most calmRounds to protect the link again.
const faultyRounds, calmRounds = 40, 12

// Result is what a schedule has found.
type Result struct {
	Failure string // empty if all checks have passed
	Trace   []string
	Crashes map[plan.Step]int // by the stored step
}

type schedule struct {
	*world
	random  *rand.Rand
	crashes map[plan.Step]int
	nested  bool // a second coordinator runs, while the first is paused
	// single says that commands for single topics are used, which can split the link.
	single bool
}

func pick[T any](s *schedule, list ...T) T { return list[s.random.IntN(len(list))] }

func (s *schedule) chance(in int) bool { return s.random.IntN(in) == 0 }

// Run runs the schedule of one seed.
func Run(seed uint64) Result {
	s := &schedule{world: newWorld("orders", "payments", "prices"), random: rand.New(rand.NewPCG(seed, 0)), crashes: map[plan.Step]int{}, single: seed%2 == 0}
	s.meanwhile = s.disturb
	for round := 0; round < faultyRounds && s.failure == ""; round++ {
		pick(s, s.damage, s.heal, s.linkCommand, s.linkCommand, s.topicCommand)()
		s.pass(pick(s, time.Second, 2*time.Second, 4*time.Second, 15*time.Second, 90*time.Second))
		if status := s.status(); status.State == api.Split && !s.single {
			s.fail("F11: the link is split: %+v", status)
		}
	}
	s.meanwhile = nil
	if s.failure == "" {
		s.recover()
	}
	return Result{s.failure, s.trace, s.crashes}
}

// disturb crashes a broker, or lets another one take the link while it does not notice.
func (s *schedule) disturb(b *broker) {
	switch {
	case s.chance(40):
		s.crashes[s.step()]++
		b.crash()
	case !s.nested && s.chance(60):
		s.note("another broker takes the link")
		s.nested = true
		s.leader = s.start()
		s.linkCommand()
		s.pass(pick(s, time.Second, 3*time.Second))
		s.nested = false
		s.note("the old broker continues")
	}
}

func (s *schedule) damage() {
	if t := pick(s, s.topics...); !s.chance(3) {
		t.is[pick(s, "offline", "under-min-isr", "deleted", "super-user", "no-acl", "open-transaction", "slow", "lagging", "idle")] = true
		s.note("%s is %v", t.name, t.is)
		return
	}
	s.is[pick(s, "down", "no-controller", "disk-full", "read-only-login", "slow-groups")] = true
	s.note("the link is %v", s.is)
}

func (s *schedule) heal() {
	s.note("all is repaired")
	clear(s.is)
	for _, t := range s.topics {
		clear(t.is)
	}
}

func (s *schedule) linkCommand() {
	s.command(pick(s, protect.Command{Failover: &api.FailoverRequest{}}, protect.Command{Failover: &api.FailoverRequest{NoFence: s.chance(3)}},
		protect.Command{Failover: &api.FailoverRequest{Mode: pick(s, api.Emergency, api.Planned)}}, protect.Command{Cancel: true},
		protect.Command{Failback: &api.FailbackRequest{}}, protect.Command{Failback: &api.FailbackRequest{Prepare: s.chance(2)}}))
}

func (s *schedule) command(cmd protect.Command) {
	p, err := s.leader.Command(s.leader.ctx, cmd)
	s.note("%+v %+v: %s %+v %v", cmd.Failover, cmd.Failback, p.Summary, p.Obstacles, err)
}

func (s *schedule) topicCommand() {
	t := pick(s, s.linked()...)
	command := pick(s, "failover", "failback", "pause", "promote", "create")
	if !s.single && command != "create" {
		return
	}
	s.note("%s %s", command, t.name)
	switch command {
	case "failover":
		s.failOver(t, gap)
	case "failback":
		s.beginFailback(t, nil)
	case "pause":
		s.move(t, mirror.PauseAsked, 0)
	case "promote":
		s.move(t, mirror.PromoteAsked, 0)
	case "create":
		if s.step() == plan.StepHere || s.step() == plan.StepCopying {
			s.addTopic("new-" + s.now.Format("150405"))
		}
	}
}

func (w *world) status() api.LinkStatus {
	status, err := w.leader.Status(w.start().ctx)
	if err != nil {
		w.fail("no status: %v", err)
	}
	return status
}

// recover does what the status says, until Kafka is live and has a standby.
func (s *schedule) recover() {
	s.heal()
	for _, t := range s.linked() {
		t.is["idle"] = true // a failover without a fence asks for that
		s.move(t, mirror.ResumeAsked, 0)
	}
	for range calmRounds {
		s.pass(30 * time.Second)
		switch status := s.status(); {
		case status.State == api.Protected:
			for _, t := range s.linked() {
				if t.fenced || t.locked {
					s.fail("the link is protected, but Kafka refuses writes to %s", t.name)
				}
			}
			return
		case status.NextAction == api.ActionFailback, status.NextAction == api.ActionPrepare:
			s.command(protect.Command{Failback: &api.FailbackRequest{Prepare: status.NextAction == api.ActionPrepare}})
		}
	}
	s.fail("the link does not return: %+v", s.status())
}
