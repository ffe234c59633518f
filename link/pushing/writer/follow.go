package writer

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/hawserio/hawser/internal/wakeup"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/state/footprint"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/partition"
)

// A partition of a push that has caught up does not wait for the coordinator. An append wakes its leader, which begins a trip for the partitions that
// have changed. If their broker on the target has enough trips under way, they wait for one of those, and share the next. All that goes wrong is left
// to the coordinator's next round.

// followersEach is how many partitions share a connection before they get another. Each connection costs the target its own requests.
const followersEach = 128

// followsAloneFor is source.Waves.AloneFor for partitions with a few new batches.
const followsAloneFor = 2 * time.Millisecond

// follower has the partitions that wait for an append.
type follower struct {
	alarm *partition.Alarm
	// queued has the partitions that wait for a trip, by broker of the target. Only Follow uses it.
	queued map[int32]map[kafka.PartitionID]bool

	mu sync.Mutex // guards the fields below
	// quickest is the time of the quickest trip to each broker. Later trips can be slow because a machine is busy, and more of them would not help.
	quickest map[int32]time.Duration
	due      map[kafka.PartitionID]bool // they have changed before their alarm was set
}

// Follow pushes new records between the rounds of the coordinator. When ctx ends, it ends all rounds and surveys of the leader.
func (l *Leader) Follow(ctx context.Context) {
	f := &follower{alarm: partition.NewAlarm(), queued: map[int32]map[kafka.PartitionID]bool{}, due: map[kafka.PartitionID]bool{},
		quickest: map[int32]time.Duration{}}
	l.follower.Store(f)
	defer l.follower.Store(nil)
	var watch sync.WaitGroup
	defer watch.Wait()
	defer l.trips.stop()
	defer l.surveys.stop()
	watch.Go(func() { l.Broker.Metadata.Watch(ctx, func(_, img *meta.Image) { l.trips.interrupt(img, l.Link) }) })
	for {
		select {
		case <-ctx.Done():
			return
		case <-f.alarm.C:
			l.queueChanged(f)
			l.startTrips(ctx, f)
		}
	}
}

func (l *Leader) queueChanged(f *follower) {
	img := l.Broker.Metadata.Image()
	for id := range f.changed() {
		rec := img.Pushes[meta.PushID(l.Link, id.Topic)]
		if rec == nil || !Follows(rec) {
			continue
		}
		broker := l.writerOf(rec, id.Partition).report.broker()
		if f.queued[broker] == nil {
			f.queued[broker] = map[kafka.PartitionID]bool{}
		}
		f.queued[broker][id] = true
	}
}

func (l *Leader) startTrips(ctx context.Context, f *follower) {
	otherBrokers := len(f.queued) - 1
	for broker, ids := range f.queued {
		if len(ids) == 0 {
			continue
		}
		most := f.tripsFor(broker)
		t := l.trips.open(ctx, tripKind{broker: broker, byAppend: true}, most)
		if t == nil {
			continue
		}
		f.queued[broker] = nil // the broker keeps its share of the memory
		go func() {
			began := l.Broker.Now()
			if l.follow(t, ids, otherBrokers, most) {
				f.noteTrip(broker, l.Broker.Now().Sub(began))
			}
			l.trips.close(t)
			wakeup.Send(f.alarm.C)
		}()
	}
}

func (f *follower) tripsFor(broker int32) int {
	f.mu.Lock()
	defer f.mu.Unlock()
	return min(max(int(f.quickest[broker]/tripEvery), tripsAtOnce), tripsMost)
}

func (f *follower) noteTrip(broker int32, took time.Duration) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.quickest[broker] = min(took, cmp.Or(f.quickest[broker], took))
}

// follow runs the rounds of partitions that have changed, in one of up to most trips to their broker. It reports whether a batch has landed,
// because only such a trip says how far the broker is.
func (l *Leader) follow(t *trip, changed map[kafka.PartitionID]bool, otherBrokers, most int) (hasLanded bool) {
	img := l.Broker.Metadata.Image()
	if link := img.Links[l.Link]; link == nil || link.PausedMs != 0 {
		return false
	}
	now := l.Broker.Now()
	until := now.Add(RoundTime)
	var rounds []*round
	for id := range changed {
		rec, part := img.Pushes[meta.PushID(l.Link, id.Topic)], l.Broker.Partitions.Mirror(id)
		if rec == nil || part == nil || !Follows(rec) {
			continue
		}
		allowed := l.runOf(rec).permit.Load()
		if allowed == nil || now.After(allowed.until) {
			continue
		}
		r, _ := l.roundOf(leaders.Led{ID: id, MirrorPartition: part}, allowed.asked)
		if later := allowed.laterCut.Load(); later != nil && (*later)[id.Topic] != nil {
			r.final = finalOf((*later)[id.Topic], id.Partition)
		}
		if r.begin(t, until, 0) {
			rounds = append(rounds, &r)
		}
	}
	waves := l.roundWaves(t.ctx, until, 0)
	waves.SeatsEach = followersEach
	waves.AloneFor = followsAloneFor
	waves.OtherBrokers, waves.Beside = otherBrokers, (most-1)/tripsAtOnce
	l.workInWaves(t.ctx, rounds, waves)
	return slices.ContainsFunc(rounds, func(r *round) bool { return r.reached && r.sent.bytes > 0 })
}

func (f *follower) changed() map[kafka.PartitionID]bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	ids := f.due
	f.due = map[kafka.PartitionID]bool{}
	for _, p := range f.alarm.Rung() {
		ids[p.ID()] = true
	}
	return ids
}

// await has a partition followed when it has committed records from an offset on. at is its state a moment ago.
func (f *follower) await(p *partition.Partition, at partition.Offsets, from kafka.Offset) {
	if from >= at.LastStable && p.SetAlarm(f.alarm, at) {
		return
	}
	f.wake(p.ID())
}

func (f *follower) wake(id kafka.PartitionID) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.due[id] = true
	wakeup.Send(f.alarm.C)
}

// resumeQuickly replaces the six requests of resume with two at most. It reports whether the target's end and sequence number are still those that this
// writer has left. Nobody else has written then, and nothing was lost.
func (r *round) resumeQuickly() (bool, error) {
	if !r.byAppend || !r.Known || r.leader.Broker.Now().Sub(r.contacted) >= recheckEvery {
		return false, nil
	}
	end := r.Pushed.Target
	if !r.hasJustLanded() {
		found, err := r.askProducer(r.remote.Tip)
		isAsLeft := found.Known && found.Sequence == r.expected && found.End == end
		if err != nil || !isAsLeft {
			return false, err
		}
	}
	r.bounds = pushplan.Bounds{Start: max(r.TargetStart, r.start), Stable: end, High: end, End: end}
	r.sequence, r.knownProducer = r.expected, true
	return true, r.checkTruncations()
}

// landing says when a round began to write the batches that end the target's log, and to which broker.
type landing struct {
	at     time.Time
	broker int32
}

// landedCounts is for how long the response to a batch stands for the target's end.
const landedCounts = time.Second

// hasJustLanded reports whether the round may write without asking first. A log loses records only if its broker restarts, which ends all its
// connections, or if it gets another leader. And the lock keeps other writers out. If one gets past the lock, the batches of one round can land
// behind its record, and their responses then end the push.
func (r *round) hasJustLanded() bool {
	isRecent := r.leader.Broker.Now().Sub(r.landed.at) < landedCounts
	isSameProcess := r.remote.Contact().Broker == r.landed.broker && r.remote.Opened().Before(r.landed.at)
	hasLostNothing := isSameProcess && r.knowsSequence()
	return isRecent && hasLostNothing && footprint.Locks(r.rec)
}
