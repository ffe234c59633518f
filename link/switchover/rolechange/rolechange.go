// Package rolechange changes which cluster's topic accepts writes. A reversal makes a mirror topic writable, and its source topic the
// mirror. A restore truncates a topic to what its former mirror has as well, and makes it a mirror of that topic.
//
// The cluster that starts a role change asks, and the other one answers. Both store each step before they act on it, and read from the
// stored record what to do next, so a restart continues where it was. Package link runs this code for real links. Package sim runs the same
// code between simulated clusters that crash and whose messages are lost, late or doubled.
package rolechange

import (
	"context"
	"sync"
	"time"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/internal/wakeup"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/remote/protocol"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// Broker is this cluster, and how the role changes of its links find each other.
type Broker struct {
	*local.Broker
	// Runner finds the role changes of a link. It returns nil while the link does not run.
	Runner func(link kafka.TopicID) *Runner
	// Ahead has reversals ask in the background for what they will need. It shortens the time in which a topic is read-only on both clusters.
	Ahead bool
}

// Link is what role changes need of the link that they belong to.
type Link interface {
	// Call asks the other cluster.
	Call(ctx context.Context, ask protocol.Ask) ([]byte, error)
	// Blocked says why nothing is copied over the link now, if that is so.
	Blocked() (problem mirror.Problem, is bool)
	// Note shows what a topic waits for, instead of what was noted before. Noted returns that.
	Note(topic kafka.TopicID, problems []mirror.Problem)
	Noted(topic kafka.TopicID) []mirror.Problem
	// Wake makes the link read what is stored.
	Wake()
	// Unfetched returns a partition whose source has not answered since fetching began, or -1.
	Unfetched(ctx context.Context, m stored.Mirror) int32
	// SyncConfigs and SyncOffsets sync the configs and the group offsets of the source topic once more, and return the problems.
	SyncConfigs(ctx context.Context, m stored.Mirror) []mirror.Problem
	SyncOffsets(ctx context.Context, m stored.Mirror) []mirror.Problem
	// FindGroups lists the source's groups that have committed offsets for a topic. SyncGroups is SyncOffsets for the groups that Runner.Groups
	// knows.
	FindGroups(ctx context.Context, topic string) ([]string, error)
	SyncGroups(ctx context.Context, m stored.Mirror) []mirror.Problem
	// CheckPermissions says which permissions the link lacks to mirror a topic of the other cluster.
	CheckPermissions(ctx context.Context, topic string) error
	// RemotePrefix is what the other cluster puts before the names of its mirror topics.
	RemotePrefix(ctx context.Context) (string, error)
	// Grace is how long a topic that is about to be frozen waits for open transactions.
	Grace() time.Duration
}

const (
	// restShort is the time between steps while only the two clusters work, and restLong while an operator or the network is waited for.
	restShort = 10 * time.Millisecond
	restLong  = 250 * time.Millisecond
	restEach  = 2 * time.Millisecond // for each topic; see pace
	// askMax bounds one question to the other cluster, and commandAskMax one that a user waits for.
	askMax        = 8 * time.Second
	commandAskMax = 2 * time.Second
	// AsksAtOnce is how many questions a link asks the other cluster at once. At most freezesAtOnce of them ask to freeze a topic: topics
	// that are read-only already are finished first.
	AsksAtOnce    = 16
	freezesAtOnce = 8
)

// Runner carries out the reversals and restores of one link.
type Runner struct {
	broker *Broker
	link   Link
	id     kafka.TopicID // the link's
	name   string        // the link's

	wakes chan struct{} // room for one
	// roles is held for reading while a role change acts on the partitions of a topic, and for writing while mirrors are stopped. So a
	// partition always gets the role that its topic's record asks for at that moment.
	roles    sync.RWMutex
	freezing chan struct{} // holds a value for each question that asks to freeze a topic

	other   *otherCluster
	ahead   *lookahead
	outputs outputs
	busy    busyTopics
	running sync.WaitGroup // goroutines of topics
}

// NewRunner makes the runner of a link. Run runs it.
func NewRunner(broker *Broker, link Link, id kafka.TopicID, name string) *Runner {
	r := &Runner{broker: broker, link: link, id: id, name: name, wakes: make(chan struct{}, 1), freezing: make(chan struct{}, freezesAtOnce)}
	r.other = &otherCluster{link: link, metadata: broker.Metadata, id: id, asking: make(chan struct{}, AsksAtOnce)}
	r.ahead = &lookahead{other: r.other, running: &r.running, found: map[kafka.TopicID]*ahead{}}
	return r
}

// Wake makes Run look for topics that have something to do.
func (r *Runner) Wake() { wakeup.Send(r.wakes) }

// Busy reports whether any topic of the link is changing its role.
func (r *Runner) Busy() bool { return r.busy.count() > 0 }

// Pause keeps role changes from acting on partitions until the returned function is called.
func (r *Runner) Pause() (resume func()) {
	r.roles.Lock()
	return r.roles.Unlock
}

// Run carries out role changes until ctx ends, with a goroutine for each topic that has something to do.
func (r *Runner) Run(ctx context.Context) {
	defer r.running.Wait()
	for {
		// All topics are claimed before the first one begins, because prepare and pace depend on their number.
		img, claimed := r.broker.Metadata.Image(), map[kafka.TopicID]<-chan struct{}{}
		for id, rec := range img.Mirrors {
			if rec.Link != r.id || !Unfinished(img, rec) {
				continue
			}
			if woken := r.busy.claim(id); woken != nil {
				claimed[id] = woken
			}
		}
		for id, woken := range claimed {
			r.running.Go(func() { r.finish(ctx, id, woken) })
		}
		select {
		case <-ctx.Done():
			return
		case <-r.wakes:
		}
	}
}

// Unfinished reports whether a topic has a step of a role change to do. The steps of a stop are the link's.
func Unfinished(img *meta.Image, rec *meta.Mirror) bool {
	if rec.RoleChange == nil || img.Topics[rec.Topic] == nil {
		return false
	}
	state, err := mirror.ParseState(rec.State)
	if err != nil {
		return false
	}
	switch state {
	case mirror.PendingSynchronize, mirror.PendingHandOver, mirror.PendingMirror, mirror.HandedOver, mirror.Reopening,
		mirror.PendingSetup, mirror.PendingRestore:
		return true
	case mirror.Stopping:
		return false // what the stop leaves is looked at afterwards
	}
	return rec.RoleChange.Release || stored.Frozen(img, rec)
}

// finish does the steps of one topic until none is left.
func (r *Runner) finish(ctx context.Context, id kafka.TopicID, woken <-chan struct{}) {
	defer func() {
		r.ahead.forget(id) // first, because the next goroutine of the topic can begin right after the release
		r.outputs.forget(id)
		r.busy.release(id)
		img := r.broker.Metadata.Image()
		if rec := img.Mirrors[id]; rec != nil && Unfinished(img, rec) {
			r.Wake() // something was stored in between
		}
	}()
	for ctx.Err() == nil {
		rest, more := r.Step(ctx, id)
		if !more {
			return
		}
		if rest > 0 {
			rest -= r.pace(ctx)
		}
		t := time.NewTimer(max(rest, time.Millisecond))
		select {
		case <-ctx.Done():
		case <-woken:
		case <-t.C:
		}
		t.Stop()
	}
}

// pace delays a topic that is waiting, the longer the more topics there are, and returns the delay. In a cluster, each step calls all brokers,
// and each change of one topic wakes all others.
func (r *Runner) pace(ctx context.Context) time.Duration {
	if len(r.broker.Others()) == 0 {
		return 0
	}
	delay := min(time.Duration(r.busy.count())*restEach, restLong)
	backoff.Sleep(ctx, delay)
	return delay
}

// Step does the next step of a topic's role change and says how long to rest before the one after it. more is false if there was none.
func (r *Runner) Step(ctx context.Context, id kafka.TopicID) (rest time.Duration, more bool) {
	img := r.broker.Metadata.Image()
	rec, topic := img.Mirrors[id], img.Topics[id]
	if rec == nil || topic == nil || rec.Link != r.id || !Unfinished(img, rec) {
		return 0, false
	}
	m := stored.NewMirror(rec, topic)
	if stored.RestoredRoleChange(img, m) {
		r.note(m, mirror.Problem{Code: string(mirror.InvalidRequest), Text: meta.RestoreWaits})
		return restLong, true
	}
	rest, err := r.step(ctx, img, m)
	if err != nil && ctx.Err() == nil {
		r.note(m, problemOf(err))
		rest = max(rest, restLong)
	}
	return rest, true
}

func (r *Runner) step(ctx context.Context, img *meta.Image, m stored.Mirror) (time.Duration, error) {
	switch m.State {
	case mirror.PendingSynchronize:
		return r.synchronize(ctx, m)
	case mirror.PendingHandOver:
		return r.askHandOver(ctx, m)
	case mirror.PendingMirror:
		return r.freeze(ctx, img, m)
	case mirror.HandedOver:
		return r.followReversal(ctx, img, m)
	case mirror.Reopening:
		return 0, r.reopen(ctx, m)
	case mirror.PendingSetup:
		return r.prepareRestore(ctx, m)
	case mirror.PendingRestore:
		return r.restore(ctx, img, m)
	}
	return 0, r.cleanUp(ctx, img, m)
}
