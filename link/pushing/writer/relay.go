package writer

import (
	"time"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/kafka/batch"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/compare"
	"github.com/hawserio/hawser/link/state/pushplan"
)

// An agent beside the target gets the appends of a page at once. They are those that append.go would send, and it waits where that would.

// An agent gets twice as many appends as it has last done, within these limits. What it has no time for must cross the distance again.
const scriptLeast, scriptMax = 64, 1024

// After an agent has failed twice in a row, the writer works alone for a time that doubles between these. An agent that can never write, for
// example because the lock keeps its user out, must not slow the copy down.
const aloneLeast, aloneMax = 2 * time.Second, time.Minute

// agentUse is what a writer remembers of agents.
type agentUse struct {
	done       int // appends, in the last request
	failures   int // in a row
	aloneUntil time.Time
}

// script is some appends of a partition.
type script struct {
	appends []source.Append
	after   []scriptState // each append
	scriptState
	markersLeft int64
	bytesLeft   int
	most        int // appends
	// kept batches could have been joined. unjoined is the sum of appender.unjoined for them.
	kept     int
	unjoined time.Duration
}

type scriptState struct {
	next              kafka.Offset
	sequence          int32
	knownProducer     bool
	producerKeptUntil time.Time
}

func (s *script) add(a source.Append) {
	s.appends, s.after = append(s.appends, a), append(s.after, s.scriptState)
}

func (s *script) full() bool {
	return len(s.appends) >= s.most || s.markersLeft <= 0 || s.bytesLeft <= 0
}

// relays reports whether an agent writes a page. After an error, the writer works alone for a round, because only it can tell the reason.
func (r *round) relays(page compare.Page) bool {
	if r.dense() || r.Problem.Code != "" || r.leader.Broker.Now().Before(r.agent.aloneUntil) || !r.remote.Relays() {
		return false
	}
	holes := page.Next - r.Pushed.Local
	for _, b := range page.Batches {
		holes -= min(kafka.Offset(b.Count()), b.NextOffset()-r.Pushed.Local)
	}
	return holes > 0
}

func (r *round) relay(page compare.Page) error {
	if err := r.drain(0); err != nil {
		return err
	}
	if err := r.chooseAttempt(); err != nil {
		return err
	}
	s, err := r.scriptOf(page)
	if err != nil {
		return err
	}
	if err := r.mayWrite(); err != nil {
		return err
	}
	r.markersInDoubt, r.Marked = true, true
	r.remote.Hold(2 * cap(r.room)) // with the joined batches
	done, err := r.remote.Relay(s.appends, r.relayTime())
	if kafka.CodeOf(err) == kafka.ThrottlingQuotaExceeded && done == 0 {
		// The agent has sent nothing. It leaves the waiting to the writer, which can check its permit afterwards.
		r.markersInDoubt = false
		r.agent.aloneUntil = r.leader.Broker.Now().Add(aloneLeast)
		return nil
	}
	if err != nil {
		return r.agentFailed(err)
	}
	r.agent, r.AgentError = agentUse{done: done}, ""
	r.noteRelayed(s, done)
	now := s.after[done-1] // the agent has not sent the others
	r.producerKeptUntil = now.producerKeptUntil
	r.markersInDoubt, r.Pushed, r.sequence, r.knownProducer = false, Position{now.next, now.next}, now.sequence, now.knownProducer
	return nil
}

// relayTime returns for how long an agent may begin appends.
func (r *round) relayTime() time.Duration {
	left := r.until.Sub(r.leader.Broker.Now())
	if left <= 0 && !r.enough() { // heavier loads prolong the round
		return RoundTime / 4
	}
	return left
}

// noteRelayed counts the first appends of a script, as if the writer had sent them itself.
func (r *round) noteRelayed(s *script, done int) {
	for _, a := range s.appends[:done] {
		r.sent.markerRuns += min(len(a.Markers), 1)
		r.sent.bytes += len(a.Batch)
		if s.kept > 0 {
			r.joins.Note(r.until, r.remote.Waited(), s.unjoined/time.Duration(s.kept))
		}
	}
}

// agentFailed notes an error, and adds its remedy.
func (r *round) agentFailed(err error) error {
	if code := kafka.CodeOf(err); code == kafka.TopicAuthorizationFailed || code == kafka.ClusterAuthorizationFailed {
		err = kafka.Errorf(code, "%s. The agent needs the login that hawser writes with, because the lock keeps other users out", *kafka.MessageOf(err))
	}
	if !r.isCalledOff(err) {
		r.agent.failures++
	}
	if r.agent.failures > 1 { // after one, a leader may just have moved
		r.agent.aloneUntil = r.leader.Broker.Now().Add(backoff.Doubled(aloneLeast, aloneMax, r.agent.failures-2))
		r.AgentError = *kafka.MessageOf(err)
	}
	return err
}

// scriptOf returns the first appends of a page. There is at least one.
func (r *round) scriptOf(page compare.Page) (*script, error) {
	const markerWaves = 16
	s := &script{scriptState: scriptState{r.Pushed.Target, r.sequence, r.knownProducer, r.producerKeptUntil},
		markersLeft: markerWaves * r.remote.MarkersMax(), bytesLeft: 2 * max(len(r.room), batch.HeaderSize), most: min(max(2*r.agent.done, scriptLeast), scriptMax)}
	skipTo := func(end kafka.Offset) {
		for s.next < end && !s.full() {
			a := source.Append{Base: s.next, Markers: pushplan.Markers(s.next, s.sequence, min(int64(end-s.next), r.remote.MarkersMax()), r.attempt, 0)}
			s.next, s.markersLeft = s.next+kafka.Offset(len(a.Markers)), s.markersLeft-int64(len(a.Markers))
			s.add(a)
		}
	}
	share, err := r.remote.Share()
	if err != nil {
		return nil, err
	}
	for list := page.Batches; len(list) > 0; {
		runs, n, err := r.nextRuns(list, s.next, share)
		if err != nil {
			return nil, err
		}
		list = list[n:]
		if r.unjoined > 0 {
			s.kept, s.unjoined = s.kept+1, s.unjoined+r.unjoined
		}
		for _, run := range runs {
			skipTo(run.BaseOffset())
			if s.full() {
				return s, nil
			}
			old, n := r.isOld(run), run.Count()
			a := source.Append{Base: s.next, Batch: run, Awaited: !s.knownProducer || old}
			run.Stamp(pushplan.PushProducer, s.sequence)
			s.scriptState = scriptState{s.next + kafka.Offset(n), batch.AddSequence(s.sequence, n), !old, r.oldFrom(run)}
			s.bytesLeft -= len(run)
			s.add(a)
		}
	}
	skipTo(page.Next)
	return s, nil
}
