package writer

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/hawserio/hawser/internal/wakeup"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/partition"
)

// A partition of a push that has caught up does not wait for the next round. An append wakes its leader, which then has a round of its own for the
// partitions that have changed. All that goes wrong is left to the coordinator's next round.

const (
	// followTime is how long a round of the coordinator allows that, unless the next one holds the push. Between its rounds, the coordinator can
	// need seconds to sync groups.
	followTime = 10 * time.Second
	// followersEach is how many partitions share a connection before they get another. Each connection costs the target its own requests.
	followersEach = 128
	// overdueAfter is how long a round may wait for the target before that is a problem.
	overdueAfter = 5 * RoundTime
)

// permit is the last round that the coordinator has asked for.
type permit struct {
	asked RoundAsked
	until time.Time
}

// underway is a round that has a writer.
type underway struct {
	since time.Time
	usual time.Duration // how long it takes at most if the target is as quick as before
}

// follower has the partitions that wait for an append.
type follower struct {
	alarm *partition.Alarm

	mu     sync.Mutex                 // guards the fields below
	due    map[kafka.PartitionID]bool // they have changed before their alarm was set
	steps  map[kafka.TopicID]Step     // of the running round, by topic
	cancel context.CancelFunc         // ends it
}

// Follow pushes new records between the rounds of the coordinator, until ctx ends.
func (l *Leader) Follow(ctx context.Context) {
	f := &follower{alarm: partition.NewAlarm(), due: map[kafka.PartitionID]bool{}}
	l.follower.Store(f)
	defer l.follower.Store(nil)
	var watch sync.WaitGroup
	defer watch.Wait()
	watch.Go(func() { l.Broker.Metadata.Watch(ctx, func(_, img *meta.Image) { f.interrupt(img, l.Link) }) })
	for {
		select {
		case <-ctx.Done():
			return
		case <-f.alarm.C:
			l.follow(ctx, f)
		}
	}
}

// follow is one round for the partitions that have changed.
func (l *Leader) follow(ctx context.Context, f *follower) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	changed, img, now := f.changed(), l.Broker.Metadata.Image(), l.Broker.Now()
	if link := img.Links[l.Link]; link == nil || link.PausedMs != 0 {
		return
	}
	until, steps := now.Add(RoundTime), map[kafka.TopicID]Step{}
	var rounds []*round
	for id := range changed {
		rec, part := img.Pushes[meta.PushID(l.Link, id.Topic)], l.Broker.Partitions.Mirror(id)
		if rec == nil || part == nil || !follows(rec) {
			continue
		}
		allowed := l.runOf(rec).permit.Load()
		if allowed == nil || now.After(allowed.until) {
			continue
		}
		if r, _ := l.begin(ctx, leaders.Led{ID: id, MirrorPartition: part}, allowed.asked, until, true); r != nil {
			rounds, steps[id.Topic] = append(rounds, r), StepOf(rec)
		}
	}
	f.mu.Lock()
	f.steps, f.cancel = steps, cancel
	f.mu.Unlock()
	waves := l.roundWaves(ctx, until, 0)
	waves.SeatsEach = followersEach
	inWaves(ctx, l, rounds, waves, (*round).work)
}

// follows reports whether a push may write between rounds. A failback may not, because the coordinator must first look whether someone has released
// its source. No filler may be under way when readers are let in. A move that an error has halted stays in its stage.
func follows(rec *meta.Push) bool {
	return !rec.Failback && rec.Error == "" && stored.StageOf(rec) == pushplan.Copying && !stored.LockedOf(rec).Unread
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
	at.Size = 0 // an alarm does not look at it
	if from >= at.LastStable && p.SetAlarm(f.alarm, at) {
		return
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.due[p.ID()] = true
	wakeup.Send(f.alarm.C)
}

// interrupt ends the running round if one of its pushes must not write any more. That push is about to lift its lock.
func (f *follower) interrupt(img *meta.Image, link kafka.TopicID) {
	f.mu.Lock()
	defer f.mu.Unlock()
	ended := func(topic kafka.TopicID) bool {
		rec := img.Pushes[meta.PushID(link, topic)]
		return rec == nil || rec.Run != f.steps[topic].Run || !stored.StageOf(rec).Writes()
	}
	if slices.ContainsFunc(slices.Collect(maps.Keys(f.steps)), ended) {
		f.cancel()
	}
}

// resumeQuickly replaces the six requests of resume with two. It reports whether the target's end and sequence number are still those that this
// writer has left. Nobody else has written then, and nothing was lost.
func (r *round) resumeQuickly() (bool, error) {
	if !r.byAppend || !r.Known || r.leader.Broker.Now().Sub(r.contacted) >= recheckEvery {
		return false, nil
	}
	found, err := r.remote.Tip(r.producer())
	if err != nil || !found.Known || found.Sequence != r.expected || found.End != r.Pushed.Target {
		return false, err
	}
	r.bounds = pushplan.Bounds{Start: max(r.TargetStart, r.start), Stable: found.End, High: found.End, End: found.End}
	r.sequence, r.knownProducer = found.Sequence, true
	return true, r.checkTruncations()
}
