package verify

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// The leader of a partition compares it. A comparison can take hours, so the coordinator of the link asks for its progress again and again.

const (
	pollTime = 250 * time.Millisecond // a leader answers after this time at the latest
	// leaderTime is how long the coordinator waits for a partition without a leader, and a leader for a coordinator that has stopped asking.
	leaderTime = 30 * time.Second
)

// Leader compares the partitions of a link that this broker leads.
type Leader struct {
	Broker *local.Broker
	Link   kafka.TopicID
	Source Source
	Pushed Pushed // for the topics of a link that pushes; nil for none
	Pair   Pair   // for the topics of ComparesKafkas

	running sync.WaitGroup
	mu      sync.Mutex // guards the fields below, and the progress of jobs
	jobs    map[jobID]*job
	closed  bool
}

// jobID identifies one attempt to compare a partition.
type jobID struct {
	Partition kafka.PartitionID
	Attempt   kafka.TopicID
}

type job struct {
	cancel    context.CancelFunc
	abandoned *time.Timer
	done      chan struct{}
	progress  progress
	pushed    bool
	target    atomic.Pointer[source.Contact] // nil until the comparison of a pushed partition has connected
}

type progress struct {
	Part Part
	Done bool
}

// Site implements leaders.Site.
func (l *Leader) Site() (*local.Broker, kafka.TopicID) { return l.Broker, l.Link }

// Methods lists the calls of this package.
func Methods() []leaders.Method[*Leader] { return []leaders.Method[*Leader]{pollCall} }

var pollCall = leaders.Call[*Leader, jobID, progress]{Name: "verify.poll", Here: func(ctx context.Context, l *Leader, id jobID) (progress, error) {
	j, err := l.job(id)
	if err != nil {
		return progress{}, err
	}
	select {
	case <-j.done:
	case <-ctx.Done():
		return progress{}, ctx.Err()
	case <-time.After(pollTime):
	}
	l.mu.Lock()
	now := j.progress
	l.mu.Unlock()
	if now.Done {
		l.forget(id)
	} else {
		now.Part.Quota = l.quotaOf(j)
	}
	if now.Part.Error != "" && l.Broker.Cluster != nil && l.Broker.Partitions.Mirror(id.Partition) == nil {
		return now, kafka.Errorf(kafka.NotLeaderForPartition, "The partition has moved to another broker.")
	}
	return now, nil
}}

// quotaOf names the quota that slows a comparison down, or returns "".
func (l *Leader) quotaOf(j *job) string {
	if j.pushed {
		return j.target.Load().RecentQuota()
	}
	src, err := l.Source()
	if err != nil || !(source.Throttle{Until: src.Heard().Throttled}).Recent(time.Now()) {
		return ""
	}
	return fmt.Sprintf("%s or %s", source.ReadQuota, source.RequestQuota) // Kafka does not say which
}

// job finds a comparison, or begins it.
func (l *Leader) job(id jobID) (*job, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if j := l.jobs[id]; j != nil {
		j.abandoned.Reset(leaderTime)
		return j, nil
	}
	img := l.Broker.Metadata.Image()
	rec, topic := img.Mirrors[id.Partition.Topic], img.Topics[id.Partition.Topic]
	push := img.Pushes[meta.PushID(l.Link, id.Partition.Topic)]
	pushed := push != nil && !push.Failback && l.Pushed != nil
	if rec == nil && !pushed || topic == nil || l.closed {
		return nil, kafka.Errorf(kafka.UnknownTopicOrPartition, "The mirror topic or its link was deleted, or the broker is stopping.")
	}
	ctx, cancel := context.WithCancel(context.Background())
	j := &job{cancel: cancel, pushed: pushed, done: make(chan struct{}), abandoned: time.AfterFunc(leaderTime, func() { l.forget(id) }),
		progress: progress{Part: newPart(id.Partition.Partition)}}
	if l.jobs == nil {
		l.jobs = map[jobID]*job{}
	}
	l.jobs[id] = j
	work := verifying{broker: l.Broker, from: l.Source, partition: id.Partition.Partition}
	work.tell = func(p progress) {
		l.mu.Lock()
		defer l.mu.Unlock()
		j.progress = p
	}
	l.running.Go(func() {
		defer close(j.done)
		if pushed {
			work.tell(progress{l.Pushed.run(ctx, id.Partition, j.target.Store), true})
			return
		}
		if ComparesKafkas(img, rec) {
			work.tell(progress{l.Pair.run(ctx, id.Partition, work.tell), true})
			return
		}
		work.m = stored.NewMirror(rec, topic)
		work.tell(progress{work.result(work.run(ctx)), true})
	})
	return j, nil
}

func (l *Leader) forget(id jobID) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if j := l.jobs[id]; j != nil {
		j.cancel()
		j.abandoned.Stop()
		delete(l.jobs, id)
	}
}

// Close ends all comparisons and waits.
func (l *Leader) Close() {
	l.mu.Lock()
	l.closed = true
	for _, j := range l.jobs {
		j.cancel()
	}
	l.mu.Unlock()
	l.running.Wait()
}

// compare has a partition compared by its leader. If the partition moves, the new leader begins again.
func (l *Leader) compare(ctx context.Context, partition kafka.PartitionID, show func(Part)) error {
	id, answered := jobID{partition, l.Broker.NewID()}, time.Now()
	for {
		now, err := l.poll(ctx, id)
		if err == nil {
			show(now.Part)
			if now.Done {
				return nil
			}
			answered = time.Now()
			continue
		}
		if !leaders.Moving(err) || time.Since(answered) > leaderTime {
			return err
		}
		id.Attempt = l.Broker.NewID()
		if !backoff.Sleep(ctx, pollTime) {
			return ctx.Err()
		}
	}
}

func (l *Leader) poll(ctx context.Context, id jobID) (progress, error) {
	if l.Broker.Cluster == nil {
		return pollCall.Here(ctx, l, id)
	}
	node, ok := l.Broker.Cluster.Leader(id.Partition)
	if !ok {
		return progress{}, kafka.Errorf(kafka.LeaderNotAvailable, "The partition has no leader.")
	}
	return pollCall.On(ctx, l, node, id)
}
