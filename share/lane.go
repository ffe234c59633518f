package share

import (
	"context"
	"sync"
	"time"

	"github.com/hawserio/hawser/internal/wakeup"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/partition"
	"github.com/hawserio/hawser/share/ranges"
)

const (
	// checkEvery is how long a lane delivers without hearing from its store, before it asks whether the state was replaced.
	checkEvery = 5 * time.Second
	// retryAfter is the pause after the store could not be read.
	retryAfter = 250 * time.Millisecond
	// warnEvery limits the log lines of a lane about records that it gives up.
	warnEvery = time.Minute
)

// lane is a share group on one partition that this broker leads. Kafka calls it a share partition.
type lane struct {
	l    *Leader
	p    *partition.Partition
	key  ranges.Key
	used time.Time // guarded by Leader.mu

	// fetching is held from the choice of an offset until its records are acquired, so that members do not read the same ones.
	fetching  sync.Mutex
	bytesEach int // the size of a record in the last read

	mu       sync.Mutex
	closed   bool
	settings settings
	window   *ranges.Window // nil until the state is read
	origin   origin
	stored   int64 // the Changes of the window that are durable
	// checked is a time at which the store still had the state of the window. The lane delivers only if it is not before needed.
	checked, needed time.Time
	role            meta.Role // as last seen
	generation      int64
	failure         error // of the last call of the store
	failed, warned  time.Time
	// One goroutine calls the store. check and save are the calls that it has not begun.
	working     bool
	check, save *job
	waiters     map[*partition.Waiter]struct{}
	timer       *time.Timer
	armed       time.Time // when the timer fires; zero if it does not
}

// origin says which stored state and which log a window belongs to.
type origin struct {
	stateEpoch  int32
	truncations int64
}

// job is a call of the store, for which any number of requests can wait.
type job struct {
	done chan struct{}
	err  error
}

func (j *job) finish(err error) {
	if j != nil {
		j.err = err
		close(j.done)
	}
}

// wait returns nil for a job that is nil.
func (j *job) wait(ctx context.Context) error {
	if j == nil {
		return nil
	}
	select {
	case <-j.done:
		return j.err
	case <-ctx.Done():
		return ctx.Err()
	}
}

var errDropped = kafka.Errorf(kafka.NotLeaderForPartition, "The partition or the state of the share group has changed.")

// prepare reports whether the lane can deliver to a session that has had the partition since this time. If not, it may return a job after which
// it can. A reset of the state needs a group without members, so a new member must not get records from the memory before it.
func (n *lane) prepare(since time.Time, s settings) (ready bool, _ *job) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.closed {
		return false, nil
	}
	n.follow()
	n.settings = s
	if since.After(n.needed) {
		n.needed = since
	}
	if n.l.env.Refuse(n.p.Name()) != nil {
		n.needed = time.Now()
		return false, nil
	}
	ready = n.window != nil && !n.checked.Before(n.needed)
	if ready {
		n.window.Limits = s.limits
	}
	if (!ready || time.Since(n.checked) > checkEvery && !n.working) && time.Since(n.failed) > retryAfter {
		return ready, n.ask(&n.check)
	}
	return ready, nil
}

// follow notices a truncation or another role of the partition. The methods below need mu, unless they take it.
func (n *lane) follow() {
	entry := n.p.Entry()
	if n.window != nil && entry.Truncations != n.origin.truncations {
		n.reset()
	}
	if entry.Role != n.role || entry.Generation != n.generation {
		n.role, n.generation, n.needed = entry.Role, entry.Generation, time.Now()
	}
}

// reset drops the window with its locks. The store has all that was answered.
func (n *lane) reset() {
	n.save.finish(errDropped)
	n.window, n.save = nil, nil
	n.wake()
}

func (n *lane) close() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.reset()
	n.check.finish(errDropped)
	n.closed, n.check = true, nil
	if n.timer != nil {
		n.timer.Stop()
	}
}

// acknowledge applies the verdicts of a member, and returns the write that stores them.
func (n *lane) acknowledge(member string, acks []ranges.Ack, s settings) (*job, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.follow()
	if n.window == nil {
		return nil, errNotAcquired
	}
	n.window.Limits = s.limits
	if err := n.window.Acknowledge(member, acks, time.Now().Add(s.lock)); err != nil {
		return nil, err
	}
	n.wake()
	return n.settle(), nil
}

var errNotAcquired = kafka.Errorf(kafka.InvalidRecordState, "This member has not acquired the records from this broker, or their locks were lost. "+
	"They are delivered again.")

// leave takes back the records of a member, and returns the write that stores this.
func (n *lane) leave(member string) *job {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.window == nil {
		return nil
	}
	before := n.window.Changes
	n.window.Leave(member)
	if n.window.Changes == before {
		return nil
	}
	n.wake()
	return n.settle()
}

func (n *lane) expire() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.armed = time.Time{}
	if n.window != nil {
		n.window.Expire(time.Now())
		n.wake()
		n.settle()
	}
}

// settle follows each change of the window. It sets the timer, and returns a write if the store is behind.
func (n *lane) settle() *job {
	w := n.window
	if w.Counts.Exhausted > 0 && time.Since(n.warned) > warnEvery {
		n.warned = time.Now()
		n.l.env.Logger.Warn("a share group gives up on records that were delivered too often (share.delivery.count.limit)", "group", n.key.Group,
			"topic", n.p.Name().Topic, "partition", n.key.Partition, "records", w.Counts.Exhausted)
	}
	n.l.count(w.Counts)
	w.Counts = ranges.Counts{}
	if locked, first := w.Locked(); locked > 0 && (n.armed.IsZero() || first.Before(n.armed)) {
		n.armed = first
		if n.timer == nil {
			n.timer = time.AfterFunc(time.Until(first), n.expire)
		} else {
			n.timer.Reset(time.Until(first))
		}
	}
	if w.Changes == n.stored {
		return nil
	}
	return n.ask(&n.save)
}

// rest repeats a write that has failed, and reports whether the lane has nothing to do.
func (n *lane) rest() bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.window != nil && !n.working {
		n.settle()
	}
	return !n.working && n.armed.IsZero() && len(n.waiters) == 0
}

func (n *lane) locked() (offsets int64) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.window != nil {
		offsets, _ = n.window.Locked()
	}
	return offsets
}

// problem returns why the lane cannot deliver, if the store is the reason.
func (n *lane) problem() error {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.window != nil && !n.checked.Before(n.needed) {
		return nil
	}
	return n.failure
}

// watch notifies w when more records may be available, until the returned function is called.
func (n *lane) watch(w *partition.Waiter) (unwatch func()) {
	n.p.Watch(w)
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.waiters == nil {
		n.waiters = map[*partition.Waiter]struct{}{}
	}
	n.waiters[w] = struct{}{}
	return func() {
		n.p.Unwatch(w)
		n.mu.Lock()
		defer n.mu.Unlock()
		delete(n.waiters, w)
	}
}

func (n *lane) wake() {
	for w := range n.waiters {
		wakeup.Send(w.C)
	}
}
