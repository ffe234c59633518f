package handler

import (
	"slices"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/partition"
)

// sleepMost is how long requests may skip a quiet partition. No alarm rings if an ACL changes, so its error can be this much later. Records are
// never sent without a check.
const sleepMost = 250 * time.Millisecond

// sleepers are the partitions of a session whose consumer has everything. Requests skip them until they change, so a consumer of many quiet
// partitions costs only as much as those with records. The lock of the session cache guards them.
type sleepers struct {
	alarm *partition.Alarm
	parts map[*partition.Partition]*sessionPart
	since time.Time
	asker asker
}

// asker is what the response for a partition depends on, apart from the partition and its entry in the session.
type asker struct {
	principal, host, rack string
	version               int16
	isolation             kafka.Isolation
	follower, away        bool
}

// sleep takes a partition out of the next requests, unless it has changed since it was read. The caller removes it from order.
func (s *session) sleep(part *sessionPart, q fetchQuiet, who asker, now time.Time) {
	if s.quiet == nil {
		s.quiet = &sleepers{alarm: partition.NewAlarm(), parts: map[*partition.Partition]*sessionPart{}, since: now, asker: who}
	}
	// A partition can be in a session twice, under its own topic ID and that of its source.
	if s.quiet.parts[q.p] == nil && q.p.SetAlarm(s.quiet.alarm, q.offsets) {
		s.quiet.parts[q.p], part.asleep = part, q.p
	}
}

// wake lets requests read a partition again.
func (s *session) wake(part *sessionPart) {
	if part.asleep != nil {
		part.asleep.ClearAlarm(s.quiet.alarm)
		delete(s.quiet.parts, part.asleep)
		part.asleep, s.woken = nil, append(s.woken, part)
	}
}

// takeWoken puts the woken partitions before the others, because they have waited longest, and returns them.
func (s *session) takeWoken() []*sessionPart {
	woken := s.woken
	slices.SortFunc(woken, func(a, b *sessionPart) int { return a.joined - b.joined }) // so that each topic is checked once
	s.order, s.woken = slices.Insert(s.order, 0, woken...), nil
	return woken
}

func (s *session) wakeChanged() {
	for _, p := range s.quiet.alarm.Rung() {
		if part := s.quiet.parts[p]; part != nil {
			s.wake(part)
		}
	}
}

func (s *session) wakeAll() {
	if s.quiet == nil {
		return
	}
	for _, part := range s.quiet.parts {
		s.wake(part)
	}
	s.quiet = nil
}

// wakeFor wakes what a new request must read. A request before it may still be waiting for the same alarm, on a connection that the client
// has given up.
func (s *session) wakeFor(who asker, now time.Time) {
	switch {
	case s.quiet == nil:
	case s.running != nil || s.quiet.asker != who || now.Sub(s.quiet.since) >= sleepMost:
		s.wakeAll()
	default:
		s.wakeChanged()
	}
}

// extend adds the partitions to a waiting request that have changed since it began, and returns them.
func (sc *sessionCache) extend(plan *fetchPlan) []fetchWant {
	sc.mu.Lock()
	defer sc.mu.Unlock()
	known := len(plan.parts)
	if s := plan.session; s.running == plan && s.quiet != nil {
		s.wakeChanged()
		plan.ask(s.takeWoken())
	}
	return plan.parts[known:]
}

// readWoken adds the skipped partitions that have changed during the wait.
func (f *fetching) readWoken() {
	known := len(f.parts)
	f.parts = f.plan.scratch.addParts(f.sessions.extend(f.plan))
	woken := f.parts[known:]
	f.resolve(woken)
	for i := range woken {
		woken[i].failed = woken[i].err != nil // a new error ends the wait
	}
	f.watch(woken)
	f.read(woken)
}

// isQuiet reports whether the partition has nothing to say to this consumer until it changes.
func (f *fetching) isQuiet(part *fetchPart) bool {
	if part.p == nil || part.err != nil || part.ans.Diverging || part.size() > 0 || f.Nearby != nil && f.rq.Rack != "" {
		return false
	}
	if isolationOf(f.rq.IsolationLevel) == kafka.ReadCommitted {
		return part.want.offset >= part.ans.Offsets.LastStable
	}
	return part.want.offset >= part.ans.Offsets.HighWatermark
}
