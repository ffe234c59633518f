package writer

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/partition"
)

// A round can wait long for its broker, and has its writer locked meanwhile. The coordinator must still learn how far the partition is. So each
// round leaves its result in a report, which anybody can read at any time. The reader adds the present end of this cluster's log. That makes the lag
// grow while the target is silent.

// overdueAfter is how long a broker may owe a response before that is a problem. It has twice as long while a partition catches up, because
// thousands of markers or a read from tiered storage can take seconds.
const overdueAfter = 5 * RoundTime

// Contact says how the target's leader of a partition responds.
type Contact struct {
	Located bool  `json:",omitempty"` // Broker is valid
	Broker  int32 `json:",omitempty"`
	// AnsweredMs is the time of its last response to a request for this partition; 0 for none.
	AnsweredMs int64 `json:",omitempty"`
	// Silent says that a response is overdue, or that the leader cannot be reached.
	Silent bool `json:",omitempty"`
	// Quota has throttled the partition in the last seconds.
	Quota source.Quota `json:",omitempty"`
}

// underway is a round that has a writer.
type underway struct {
	since    time.Time
	lastTook time.Duration // the time of the round before
	asked    bool          // the coordinator has begun it, and not an append
	load     load
	lane     *source.Contact // nil until the partition has a connection
}

// report is what others know of a writer.
type report struct {
	mu       sync.Mutex // guards the fields below
	last     Progress
	endedAt  time.Time // of the last round, also one without work
	reached  bool      // that round has left the target with all that was here at its start
	unseen   bool      // the coordinator has not seen last.Problem yet
	underway *underway // nil between rounds
	contact  Contact
	throttle source.Throttle

	isReadingBack  bool
	isReadBackSlow bool            // so the rounds compare their own records
	readBack       *readBackResult // nil when the writer has adopted it
}

// broker returns the leader on the target that the last round has found, or unlocated.
func (rp *report) broker() int32 {
	rp.mu.Lock()
	defer rp.mu.Unlock()
	if !rp.contact.Located {
		return unlocated
	}
	return rp.contact.Broker
}

// running returns the zero value between rounds.
func (rp *report) running() underway {
	rp.mu.Lock()
	defer rp.mu.Unlock()
	if rp.underway == nil {
		return underway{}
	}
	return *rp.underway
}

func (rp *report) followsAndIsHeld() bool {
	rp.mu.Lock()
	defer rp.mu.Unlock()
	return rp.last.Followed && rp.last.Held
}

func (rp *report) hasUnseenProblem() bool {
	rp.mu.Lock()
	defer rp.mu.Unlock()
	return rp.unseen
}

func (rp *report) noteSeen(problem mirror.Problem) {
	rp.mu.Lock()
	defer rp.mu.Unlock()
	rp.unseen = rp.unseen && rp.last.Problem != problem
}

func (rp *report) noteBegun(p Progress, round *underway) {
	rp.mu.Lock()
	defer rp.mu.Unlock()
	rp.last = p
	rp.underway = round
	rp.reached = rp.reached && round.since.Sub(rp.endedAt) <= overdueAfter // after a long pause, it can have much to do
}

func (rp *report) noteSeated(lane *source.Contact) {
	rp.mu.Lock()
	defer rp.mu.Unlock()
	rp.underway.lane = lane
	rp.contact.Located = true
	rp.contact.Broker = lane.Broker
}

// noteConfirmed shows what a round has found on the target, before it writes. That can wait long for a quota.
func (rp *report) noteConfirmed(end kafka.Offset) {
	rp.mu.Lock()
	defer rp.mu.Unlock()
	rp.last.Confirmed = end
}

// noteLandedTo shows up to which offset the target has confirmed the batches of a round that still writes.
func (rp *report) noteLandedTo(end kafka.Offset) {
	rp.mu.Lock()
	defer rp.mu.Unlock()
	rp.last.Landed = max(rp.last.Landed, end)
}

// noteWritten shows what a round has written, before its comparison. That can wait long for a quota.
func (rp *report) noteWritten(p Progress) {
	rp.mu.Lock()
	defer rp.mu.Unlock()
	rp.last = p
}

// noteEnded takes the result of a round, and returns it with its Contact.
func (rp *report) noteEnded(p Progress, reached bool, err error, now time.Time) Progress {
	rp.mu.Lock()
	defer rp.mu.Unlock()
	rp.readLane(now)
	if rp.underway != nil {
		rp.unseen = err != nil
		rp.contact.Silent = isUnreached(err)
		rp.contact.Located = rp.underway.lane != nil
		wasQuick := now.Sub(rp.underway.since) < RoundTime && rp.contact.Quota == ""
		rp.isReadBackSlow = !wasQuick || rp.isReadBackSlow && p.Compared != p.Pushed
	}
	p.Contact = rp.contact
	rp.last = p
	rp.underway = nil
	rp.reached = reached
	rp.endedAt = now
	return p
}

// isUnreached reports whether an error means that the target's leader has not responded, or that there is none.
func isUnreached(err error) bool {
	if err == nil {
		return false
	}
	if failed, ok := errors.AsType[*source.Error](err); ok {
		return failed.Class == source.Timeout || failed.Class == source.Refused || failed.Class == source.Unresolvable
	}
	isOfTarget := errcode.Problem(err).Code == string(mirror.SourceUnreachable)
	return isOfTarget && (kafka.CodeOf(err) == kafka.LeaderNotAvailable || kafka.CodeOf(err) == kafka.BrokerNotAvailable)
}

// readLane brings the contact up to date, and returns for how long the broker has owed a response. It needs mu.
func (rp *report) readLane(now time.Time) (owed time.Duration) {
	switch round := rp.underway; {
	case round == nil:
	case round.lane == nil: // no broker has said who the leader is
		owed = now.Sub(round.since)
	default:
		answered, throttle := round.lane.Last()
		if !answered.IsZero() {
			rp.contact.AnsweredMs = answered.UnixMilli()
			rp.contact.Silent = false
		}
		if throttle.Quota != "" {
			rp.throttle = throttle
		}
		owed = round.lane.Owed()
	}
	rp.contact.Quota = ""
	if rp.throttle.Quota != "" && rp.throttle.Recent(now) {
		rp.contact.Quota = rp.throttle.Quota
	}
	return owed
}

// progress returns the result of the last round, with the present offsets of this cluster. It is never sealed, because a round may be due.
func (rp *report) progress(at partition.Offsets, now time.Time) Progress {
	rp.mu.Lock()
	defer rp.mu.Unlock()
	owed := rp.readLane(now)
	p := rp.last
	rp.readBack.applyTo(&p)
	p.noteOffsets(at)
	p.Contact = rp.contact
	p.Sealed = false
	if rp.underway == nil {
		p.Current = p.Followed && now.Sub(rp.endedAt) <= RoundTime
		return p
	}
	if rp.underway.asked {
		p.Underway = true
		p.LastTook = rp.underway.lastTook
	}
	usual := min(RoundTime+2*rp.underway.lastTook, overdueAfter) // if the target is as quick as before
	p.Current = rp.reached && now.Sub(rp.underway.since) <= usual
	if owed > 2*overdueAfter || owed > overdueAfter && rp.reached {
		p.Contact.Silent = true
		p.Problem = mirror.Problem{Code: string(mirror.Timeout), Text: fmt.Sprintf("the target has not confirmed new records for %v. Check its "+
			"brokers and the network", owed.Round(time.Second))}
	}
	return p
}

func (p *Progress) noteOffsets(at partition.Offsets) {
	p.Start = at.LogStart
	p.Stable = at.LastStable
	p.End = at.LogEnd
	p.Bytes = at.Size
	if at.FreedTo > 0 {
		p.Bytes = int64(float64(at.Size) * float64(at.LogEnd-at.LogStart) / float64(max(at.LogEnd-at.FreedTo, 1)))
	}
	p.Buffer = at.Buffer
	p.Buffer.Room = 0
}

// ProgressQuery reads the reports of pushes, by topic. It does not contact the target, so it responds at once.
var ProgressQuery = leaders.Query[*Leader, map[kafka.TopicID]Step, Progress]{Name: "push.progress",
	Here: func(_ context.Context, l *Leader, led []leaders.Led, steps map[kafka.TopicID]Step) ([]Progress, error) {
		return leaders.Each(led, func(part leaders.Led) Progress {
			rec, err := l.current(part.ID.Topic, steps[part.ID.Topic])
			if err != nil || part.Err() != nil {
				return Progress{}
			}
			return l.writerOf(rec, part.ID.Partition).report.progress(part.Offsets(), l.Broker.Now())
		}), nil
	}}
