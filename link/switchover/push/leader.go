package push

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/plan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/partition"
)

const (
	// partitionsAtOnce is how many partitions of a link a broker works on at the same time, outside of waves.
	partitionsAtOnce = 16
	// roundTime is how long a broker works before it tells the coordinator of the link how far it is.
	// While other pushes go through their stages, a long copy works for shortRound.
	roundTime, shortRound = time.Second, 150 * time.Millisecond
)

// Leader does the work of a link's pushes for the partitions that this broker leads, when the link's Runner asks for it.
type Leader struct {
	Broker  *local.Broker
	Link    kafka.TopicID
	Connect Connect

	mu   sync.Mutex // guards runs
	runs map[kafka.TopicID]*run
}

// run is what a broker remembers of a push.
type run struct {
	topic   kafka.TopicID
	writers map[int32]*writer // guarded by Leader.mu
	values  sync.Map          // of *liveValues, by partition

	mu      sync.Mutex // guards attempt
	attempt int64
}

// Site implements leaders.Site.
func (l *Leader) Site() (*local.Broker, kafka.TopicID) { return l.Broker, l.Link }

// Methods lists the calls of this package.
func Methods() []leaders.Method[*Leader] {
	return []leaders.Method[*Leader]{liveWinsQuery, largestQuery,
		roundQuery, surveyQuery, translateQuery, fetchQuery, stageQuery, returnedQuery, roleQuery}
}

// step names the stored state of a push that a call was made for.
type step struct {
	Run   kafka.TopicID
	Stage plan.Stage
}

// current returns the record of a topic's push, or an error if the call arrives after the push has moved on.
func (l *Leader) current(topic kafka.TopicID, want step) (*meta.Push, error) {
	rec := l.Broker.Metadata.Image().Pushes[meta.PushID(l.Link, topic)]
	if rec == nil || rec.Run != want.Run || stored.StageOf(rec) != want.Stage {
		return nil, kafka.Errorf(kafka.FencedStateEpoch, "The push has changed its stage meanwhile.")
	}
	return rec, nil
}

// mayWrite is called before each request that changes the target. A broker that was paused stops here, unless the pause came just after.
func (l *Leader) mayWrite(ctx context.Context, rec *meta.Push) error {
	if l.Broker.Cluster != nil {
		if err := leaders.CheckAlive(l.Broker.Cluster); err != nil {
			return err
		}
	}
	_, err := l.current(rec.Topic, step{rec.Run, stored.StageOf(rec)})
	return errors.Join(ctx.Err(), err)
}

func (l *Leader) runOf(rec *meta.Push) *run {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.runs[rec.Run] == nil {
		if l.runs == nil {
			l.runs = map[kafka.TopicID]*run{}
		}
		l.runs[rec.Run] = &run{topic: rec.Topic, writers: map[int32]*writer{}}
	}
	return l.runs[rec.Run]
}

func (l *Leader) writerOf(rec *meta.Push, partition int32) *writer {
	of := l.runOf(rec)
	l.mu.Lock()
	defer l.mu.Unlock()
	if of.writers[partition] == nil {
		of.writers[partition] = newWriter(partOf(rec, partition))
	}
	return of.writers[partition]
}

// Forget drops what this broker remembers of pushes that have ended.
func (l *Leader) Forget(img *meta.Image) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for id, of := range l.runs {
		if rec := img.Pushes[meta.PushID(l.Link, of.topic)]; !stored.Running(rec) || rec.Run != id {
			delete(l.runs, id)
		}
	}
}

// attemptAfter returns a number for markers that is above spent, and that no other broker has. The partitions of a topic share it.
func (l *Leader) attemptAfter(ctx context.Context, rec *meta.Push, spent int64) (int64, error) {
	of := l.runOf(rec)
	of.mu.Lock()
	defer of.mu.Unlock()
	if of.attempt > spent {
		return of.attempt, nil
	}
	var next meta.Push
	err := l.Broker.Metadata.Update(ctx, func(img *meta.Image) ([]meta.Change, error) {
		now := img.Pushes[rec.ID()]
		if now == nil || now.Run != rec.Run {
			return nil, kafka.Errorf(kafka.FencedStateEpoch, "The push has ended.")
		}
		next = *now
		next.Attempt++
		changed := next
		return []meta.Change{meta.PutPush(&changed)}, nil
	})
	if err != nil {
		return spent, &localError{fmt.Errorf("store the number of the attempt: %w", err)}
	}
	of.attempt = next.Attempt
	return of.attempt, nil
}

// each calls do for some partitions at a time, and returns its results.
func each[V any](l *Leader, led []leaders.Led, do func(leaders.Led) V) []V {
	values := make([]V, len(led))
	l.atOnce(len(led), partitionsAtOnce, func(i int) { values[i] = do(led[i]) })
	return values
}

// atOnce calls do with each number below n, for at most limit of them at a time.
func (l *Leader) atOnce(n, limit int, do func(int)) {
	var g errgroup.Group
	g.SetLimit(limit)
	for i := range n {
		if l.Broker.InOrder {
			do(i)
			continue
		}
		g.Go(func() error {
			do(i)
			return nil
		})
	}
	_ = g.Wait() // do keeps its errors
}

// remote gives a partition of the target a connection of its own.
func (l *Leader) remote(ctx context.Context, login Login, target meta.PushTarget, partition int32, refresh bool) (source.Partition, error) {
	cluster, err := l.Connect(login)
	if err != nil {
		return nil, err
	}
	return cluster.Partition(ctx, kafka.TopicPartition{Topic: target.Name, Partition: partition}, target.ID, refresh)
}

type roundAsked struct {
	Steps    map[kafka.TopicID]step // by topic
	OldAfter time.Duration
	Time     time.Duration `json:",omitempty"` // 0: roundTime
}

var roundQuery = leaders.Query[*Leader, roundAsked, Progress]{Name: "push.round",
	Here: func(ctx context.Context, l *Leader, led []leaders.Led, in roundAsked) ([]Progress, error) {
		until, values := l.Broker.Now().Add(cmp.Or(in.Time, roundTime)), make([]Progress, len(led))
		order := l.longestWaiting(led, in)
		for i, p := range inWaves(ctx, l, order, until, func(i int, open dial) Progress { return l.round(ctx, led[i], open, in, until) }) {
			values[order[i]] = p
		}
		return values, nil
	}}

// longestWaiting orders partitions by their last round, so that each gets its turn.
func (l *Leader) longestWaiting(led []leaders.Led, in roundAsked) []int {
	order, last := make([]int, len(led)), make([]time.Time, len(led))
	for i, part := range led {
		order[i] = i
		if rec, err := l.current(part.ID.Topic, in.Steps[part.ID.Topic]); err == nil {
			if w := l.writerOf(rec, part.ID.Partition); w.mu.TryLock() {
				last[i] = w.served
				w.mu.Unlock()
			}
		}
	}
	slices.SortStableFunc(order, func(a, b int) int { return last[a].Compare(last[b]) })
	return order
}

func (l *Leader) round(ctx context.Context, part leaders.Led, open dial, in roundAsked, until time.Time) Progress {
	rec, err := l.current(part.ID.Topic, in.Steps[part.ID.Topic])
	if err != nil {
		return Progress{}
	}
	log, err := logOf(part.MirrorPartition)
	if err != nil {
		return Progress{Problem: problemOf(&localError{err})}
	}
	w := l.writerOf(rec, part.ID.Partition)
	if !w.mu.TryLock() {
		return Progress{} // a round for an earlier coordinator is still waiting for the target
	}
	defer w.mu.Unlock()
	w.catchUp(partOf(rec, part.ID.Partition))
	r := &round{writer: w, ctx: ctx, leader: l, rec: rec, log: log, until: until, oldAfter: in.OldAfter,
		filled: fillPart(rec, part.ID.Partition)}
	w.Sealed = w.Sealed && stored.StageOf(rec) == plan.Draining
	if !w.Spoiled && !r.idle() {
		if r.remote, err = open(Login{Name: rec.Login}, rec.Target, part.ID.Partition, w.Problem.Code != ""); err == nil {
			r.log = rationed{log, r.remote}
			err = r.run()
		}
		if errors.Is(err, source.ErrNoTurn) {
			err = nil
		} else if !r.waited {
			w.served = l.Broker.Now()
		}
		w.note(err)
	}
	at := log.Offsets()
	w.Stable, w.End, w.CleanedTo = at.LastStable, at.LogEnd, log.CleanedTo()
	w.Sealed = w.Sealed && w.Pushed.Local >= w.End
	return w.Progress
}

// catchUp adopts what another broker has compared while it led the partition. Compaction may have changed those records since.
func (w *writer) catchUp(part plan.PushPart) {
	if part.Target > w.Compared.Target {
		w.Known, w.Compared, w.Truncations = false, Position{part.Local, part.Target}, part.Truncations
	}
}

func (w *writer) note(err error) {
	if kafka.CodeOf(err) == kafka.InconsistentTopicID {
		err = differs("the topic was deleted and created again on the target")
	}
	w.Problem, w.Spoiled = (plan.Problem{}), isSpoiled(err)
	if err != nil {
		w.Problem = problemOf(err)
	}
}

type roleAsked struct {
	Steps map[kafka.TopicID]step // by topic
	// In the stage REPLACING, the partitions become mirrors of the cluster Source, and Replaced says that they have got the staged bytes.
	// In other stages, they are frozen or made writable.
	Source   string `json:",omitempty"`
	Replaced bool   `json:",omitempty"`
	// Cuts is sent by a coordinator of feature level 2, which truncates instead.
	Cuts map[kafka.TopicID][]kafka.Offset `json:",omitempty"`
}

// rolesAtOnce is how many topics a broker changes at the same time. They share syncs and metadata transactions.
const rolesAtOnce = 64

var roleQuery = leaders.Query[*Leader, roleAsked, string]{Name: "push.roles",
	Here: func(ctx context.Context, l *Leader, led []leaders.Led, in roleAsked) ([]string, error) {
		var topics []kafka.TopicID
		index := map[kafka.TopicID]int{}
		for _, part := range led {
			if _, is := index[part.ID.Topic]; !is {
				index[part.ID.Topic], topics = len(topics), append(topics, part.ID.Topic)
			}
		}
		if l.Broker.Cluster != nil { // a call for a later stage waits, so this one cannot undo it
			defer l.Broker.Cluster.Lock(topics)()
		}
		failed := make([]string, len(topics))
		l.atOnce(len(topics), rolesAtOnce, func(i int) {
			if err := l.changeRoles(ctx, topics[i], in); err != nil {
				failed[i] = err.Error()
			}
		})
		return leaders.Each(led, func(part leaders.Led) string { return failed[index[part.ID.Topic]] }), nil
	}}

// owner is what failbacks use of partition.Owner.
type owner interface {
	local.Partitions
	BeginReplace(ctx context.Context, topic kafka.TopicID, failback, source string, list []partition.Replacement) error
	EndReplace(ctx context.Context, topic kafka.TopicID) error
	ReserveGaps(ctx context.Context, topic kafka.TopicID, failback string, returned []kafka.Offset, n int64) error
}

var _ owner = local.Owned{}

func (l *Leader) changeRoles(ctx context.Context, topic kafka.TopicID, in roleAsked) error {
	rec, err := l.current(topic, in.Steps[topic])
	switch parts, is := l.Broker.Partitions.(owner); {
	case err != nil:
		return err
	case !is:
		return errors.New("BUG: the partitions cannot be failed back")
	case in.Cuts[topic] != nil:
		return parts.FrozenBecomeMirror(ctx, topic, rec.Run.String(), in.Source, in.Cuts[topic])
	case in.Replaced:
		return parts.EndReplace(ctx, topic)
	case stored.StageOf(rec) == plan.Replacing:
		return parts.BeginReplace(ctx, topic, rec.Run.String(), in.Source, replacements(rec))
	case stored.StageOf(rec).ReadOnly():
		_, err = parts.Freeze(ctx, topic, rec.Run.String())
		return err
	default:
		return unfreeze(ctx, parts, rec)
	}
}

// unfreeze makes the topic of a failback writable again, after a gap if a failover has asked for one.
func unfreeze(ctx context.Context, parts owner, rec *meta.Push) error {
	if rec.Gap > 0 {
		returned := make([]kafka.Offset, len(rec.Parts))
		for p, part := range rec.Parts {
			if methodOf(rec) == plan.SameOffsets {
				returned[p] = part.Target
			}
		}
		if err := parts.ReserveGaps(ctx, rec.Topic, rec.Run.String(), returned, rec.Gap); err != nil {
			return err
		}
	}
	return parts.Unfreeze(ctx, rec.Topic, rec.Run.String())
}
