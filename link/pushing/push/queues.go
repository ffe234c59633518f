package push

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/pushing/carry"
	"github.com/hawserio/hawser/link/state/offsetplan"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
)

// Kafka hands a share group whole batches, whatever max.poll.records is. If the copy joined a backlog of 1,000 jobs into one batch, a worker would
// get them all, and lose its lock before it had finished one. So the writers are told from where share groups have unfinished records (rule F33).

const (
	// queuesEvery is how often the share groups are read.
	queuesEvery = 10 * time.Second
	// queueTries is how often in a row the source of a move is asked. A silent one delays the copy, so it is then asked once in queueRest reads.
	queueTries = 3
	queueRest  = 12
)

// queues is what a push knows of the share groups on its topic.
type queues struct {
	readAt time.Time
	// starts has the lowest start offset that any group was seen with, by partition. It is replaced, and never changed.
	starts map[int32]kafka.Offset
	// isKnown says that starts is complete. Until then, all batches keep their borders.
	isKnown bool
	tries   int
}

// unfinished returns writer.RoundAsked.Unfinished.
func (r *copier) unfinished(ctx context.Context, jobs []*job) map[kafka.TopicID]map[int32]kafka.Offset {
	r.readQueues(ctx, where(jobs, func(j *job) bool { return r.broker.Now().Sub(j.live.queues.readAt) >= queuesEvery }))
	all := map[kafka.TopicID]map[int32]kafka.Offset{}
	for _, j := range jobs {
		starts := j.live.queues.starts
		if !j.live.queues.isKnown {
			starts = map[int32]kafka.Offset{}
			for p := range j.topic.Partitions {
				starts[p] = 0
			}
		}
		if len(starts) > 0 {
			all[j.Topic] = starts
		}
	}
	return all
}

func (r *copier) readQueues(ctx context.Context, jobs []*job) {
	if len(jobs) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, askSourceMax)
	defer cancel()
	var names []string
	for _, j := range jobs {
		names = append(names, j.topic.Name)
	}
	here, errHere := leaders.Shares(ctx, r.broker, names...)
	asksSource := func(j *job) bool {
		q := j.live.queues
		isDue := q.tries < queueTries || q.tries%queueRest == 0 && !j.Finish
		return stored.OfMove(j.Push) && !q.isKnown && isDue
	}
	states, errSource := r.sharesOnSource(ctx, where(jobs, asksSource))
	onSource := sharesByTopic(states)
	local := sharesByTopic(slices.Concat(slices.Collect(maps.Values(here))...))
	for _, j := range jobs {
		q := &j.live.queues
		lacksSource := stored.OfMove(j.Push) && (errSource != nil || !asksSource(j))
		q.isKnown = q.isKnown || errHere == nil && !lacksSource
		q.starts = pushplan.Unfinished(q.starts, slices.Concat(local[j.topic.Name], onSource[j.Target.Name])) // the names differ in a return
		q.readAt = r.broker.Now()
		q.tries++
	}
}

func sharesByTopic(states []offsetplan.Share) map[string][]offsetplan.Share {
	byTopic := map[string][]offsetplan.Share{}
	for _, s := range states {
		byTopic[s.Topic] = append(byTopic[s.Topic], s)
	}
	return byTopic
}

// sharesOnSource is for the beginning of a move, when offset sync may not have run for its topics yet.
func (r *copier) sharesOnSource(ctx context.Context, jobs []*job) ([]offsetplan.Share, error) {
	if len(jobs) == 0 {
		return nil, nil
	}
	from, err := r.link.SourceOf(jobs[0].Merged().Move)
	if err != nil {
		return nil, err
	}
	return carry.ReadShareStates(ctx, from, targetNames(jobs))
}
