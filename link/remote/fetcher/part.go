package fetcher

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/state/fetchplan"
)

// part is a partition of a pool. It belongs to a loop, to findLeaders or to a repair. Only this owner uses the fields below "the owner's". The
// part changes its owner under Pool.mu.
type part struct {
	Assignment
	pool   *Pool
	ctx    context.Context // done when the partition is dropped
	cancel context.CancelFunc
	leader atomic.Pointer[Leader] // written by the owner
	hint   atomic.Pointer[Leader] // newer metadata, from findLeaders to the owner
	line   atomic.Pointer[loop]   // the loop that fetches it

	work sync.Mutex  // held while Target is called
	off  atomic.Bool // the partition is being dropped; set before cancel, and faster to check than ctx

	unproven atomic.Bool // the next fetch reads the last batch again to compare it (rule E6); written by the owner

	gone atomic.Bool // the partition was dropped, and Target is not called any more; set under work

	preferred  atomic.Bool // producers wait for its records
	backlogged atomic.Bool // it is too far behind to be preferred; written by the owner
	cold       atomic.Bool // it has a backlog in the sense of Config.BacklogMax; written by the owner

	moving       atomic.Bool  // it is on its way from one loop to another, and stays compared
	quietBatches atomic.Int32 // that it got since the last survey, while it was not busy
	hash         uint32       // of the source topic

	report   report
	start    logStart
	roomWait roomWait

	// the owner's
	comparison
	turn      int           // rises each time a loop gets the partition
	served    int           // number of responses
	largeAt   time.Time     // see takeTurns
	topicID   kafka.TopicID // topic id of the source, zero if it has none
	notBefore time.Time     // no request before this time
	tries     int           // failures in a row, for the next wait
	maxBytes  int           // size of a batch above the normal limit; 0 for the normal limit
	broken    int           // failed connections since the partition last received records or was caught up
	early     int           // responses in a row with only batches above their high watermark
	asked     asked
	share     share
	noLanes   time.Time         // no parallel fetch before this time
	last      lastEpoch         // cache
	backwards int               // how often in a row metadata had an older leader epoch
	proven    kafka.LeaderEpoch // highest epoch with which the source has answered a fetch; metadata alone can be wrong
	suspect   suspicion         // the last fault that was seen only once
	odd       oddEpoch          // the last suspicious epoch

	caughtUp bool // it has been near the end of its source since it was assigned

	activity fetchplan.Activity
	quiet    int       // slot.quiet of the loop that it belongs in
	vouched  time.Time // when its last loop sent a fetch that was answered while the partition was compared; zero for none
}

// silence is how long a response can take beyond its long poll before the lag counts as unknown.
const silence = 3 * time.Second

// asked has the state from which the running fetch was built.
type asked struct {
	generation int64
	offset     kafka.Offset
	epoch      kafka.LeaderEpoch // leader epoch of the source
	unproven   bool
	ahead      bool // the offset assumes that a running append succeeds
}

// lastEpoch is the epoch of the last batch of the mirror, for the log end and generation at which it was read.
type lastEpoch struct {
	generation int64
	end        kafka.Offset
	epoch      kafka.LeaderEpoch
	known      bool
}

func (p *Pool) newPart(a Assignment) *part {
	q := &part{Assignment: a, pool: p, topicID: a.SourceID, proven: kafka.NoEpoch, hash: hashOf(a.Source.Topic)}
	q.unproven.Store(true)
	q.start.begin(q)
	q.report.begin(time.Now())
	q.ctx, q.cancel = context.WithCancel(p.ctx)
	return q
}

// target runs f, which calls Target, unless the partition was dropped.
func (q *part) target(f func() error) error {
	q.work.Lock()
	defer q.work.Unlock()
	if q.gone.Load() || q.ctx.Err() != nil {
		return context.Canceled
	}
	return f()
}

// fail shows a fault, and waits before the next try. The wait grows up to most.
func (q *part) fail(fault fetchplan.Fault, err error, most time.Duration) {
	q.wait(most)
	if final(fault) && !q.seenTwice(fault, err) {
		q.unproven.Store(true)
		return
	}
	q.show(fault, err)
}

// suspicion is a fault that would end mirroring and was seen once.
type suspicion struct {
	fault fetchplan.Fault
	text  string
	at    time.Time
}

// oddEpoch is a batch with a higher leader epoch than its leader.
type oddEpoch struct {
	base  kafka.Offset
	epoch kafka.LeaderEpoch
}

// suspicionAge is how long a suspicion counts.
const suspicionAge = time.Minute

// final reports whether a fault ends mirroring. One response is never enough for that, because its bytes can be damaged on a connection without
// TLS, and the metadata of one broker can be wrong.
func final(fault fetchplan.Fault) bool {
	switch fault {
	case fetchplan.TopicIDChanged, fetchplan.AppendEpochBack, fetchplan.Truncated, fetchplan.OldFormat:
		return true
	}
	return false
}

// seenTwice reports whether an earlier response had the same fault, and nothing was appended since then. Another topic id is another fault.
func (q *part) seenTwice(fault fetchplan.Fault, err error) bool {
	text := ""
	if fault == fetchplan.TopicIDChanged {
		text = err.Error()
	}
	now := time.Now()
	again := q.suspect.fault == fault && q.suspect.text == text && now.Sub(q.suspect.at) < suspicionAge
	q.suspect = suspicion{fault, text, now}
	return again
}

// wait doubles the wait before the next try, up to most.
func (q *part) wait(most time.Duration) {
	least := min(100*time.Millisecond, most)
	q.notBefore = time.Now().Add(min(least<<min(q.tries, 16), most))
	q.tries++
}

// statusNow returns the status, with the values that depend on the time.
func (q *part) statusNow() Status {
	s := q.report.read(q.pool.cfg.Load().MaxWait+silence, q.Target)
	isHealthy := s.Fault == fetchplan.NoFault || q.showsFullBuffer(s.Fault)
	s.Compared = q.isFetched() && isHealthy && s.SourceEnd >= 0 && !q.unproven.Load()
	return s
}

// show sets the fault, and sends an event if it is new.
func (q *part) show(fault fetchplan.Fault, err error) {
	if errors.Is(err, context.Canceled) {
		return // we caused it ourselves
	}
	if q.report.setFault(fault, err) != fault {
		q.pool.emit(Event{Mirror: q.Mirror, Kind: Failed, Fault: fault, Err: err})
	}
}

func (q *part) fault() fetchplan.Fault { return q.report.last().Fault }

// noteSuccess clears the fault, and sends an event if there was one.
func (q *part) noteSuccess() {
	q.tries, q.backwards = 0, 0
	if q.showsFullBuffer(q.fault()) { // only a probe has succeeded
		return
	}
	if was := q.report.setFault(fetchplan.NoFault, nil); was != fetchplan.NoFault {
		q.pool.emit(Event{Mirror: q.Mirror, Kind: Healed, Fault: was})
	}
}

// noteResponse updates the status from a response without an error. It ignores a log start above the high watermark, which is impossible.
// Otherwise, the mirror would delete records that the source still has.
func (q *part) noteResponse(f *Fetched) {
	if f.LogStart > f.HighWatermark {
		f.LogStart = -1
	}
	if f.LogStart >= 0 {
		q.start.source = f.LogStart
	}
	q.report.noteResponse(f)
}

// isBehind reports whether the source had more records than the mirror in its last response.
func (q *part) isBehind() bool { return q.report.last().SourceEnd > q.Target.Offsets().LogEnd }

// faultOf returns the fault for an error of a request to the source. Some errors name their fault. Only metadata can show that a topic has
// another id: INCONSISTENT_TOPIC_ID is temporary if metadata still has the same one.
func faultOf(err error) fetchplan.Fault {
	var named interface{ Fault() fetchplan.Fault }
	if errors.As(err, &named) {
		return named.Fault()
	}
	switch kafka.CodeOf(err) {
	case kafka.TopicAuthorizationFailed, kafka.ClusterAuthorizationFailed, kafka.GroupAuthorizationFailed:
		return fetchplan.SourceDenied
	case kafka.SaslAuthenticationFailed, kafka.UnsupportedSaslMechanism, kafka.IllegalSaslState:
		return fetchplan.SourceAuth
	case kafka.UnknownTopicOrPartition, kafka.UnknownTopicID, kafka.InvalidTopicException:
		return fetchplan.TopicMissing
	case kafka.CorruptMessage:
		return fetchplan.CorruptBatch
	case kafka.UnsupportedForMessageFormat:
		return fetchplan.OldFormat
	}
	return fetchplan.SourceUnreachable
}
