// Package writer surveys, writes and compares the partitions of pushes and failbacks, on the brokers that lead them. Package push calls it through
// the queries of Methods, for one round at a time. ../push/DESIGN.md explains the method.
package writer

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/local/logins"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/partition"
	"github.com/hawserio/hawser/quota"
)

// One broker coordinates a link, but only the leader of a partition can read its records. So the coordinator sends RoundQuery to the leaders, about
// once a second. A leader gives each of its partitions a round (writer.go), and responds with how far they are (asked.go).
//
// A call can arrive late, when its push was canceled or has reached another stage. So each call names the stage that it was made for, and mayWrite
// compares that with the stored push before each write. Calls can also overlap, for example after the coordinator has changed. So each partition has
// one writer, which begin locks and end unlocks. A leader stores no progress: after a restart, its writers ask the target.

const (
	// partitionsAtOnce is how many partitions of a link a broker works on at the same time, outside of waves.
	partitionsAtOnce = 16
	// RoundTime is how long a broker works before it tells the coordinator of the link how far it is.
	RoundTime = time.Second
)

// Leader does the work of a link's pushes for the partitions that this broker leads, when the link's push.Runner asks for it.
type Leader struct {
	Broker  *local.Broker
	Link    kafka.TopicID
	Connect logins.Connect

	follower atomic.Pointer[follower] // nil unless Follow runs
	fillers  fillerCache
	matches  matches
	surveys  surveys
	verified readPace // see VerifyPair
	trips    trips

	permitsChange signal

	mu      sync.Mutex // guards the fields below
	fetched quota.Bucket
	runs    map[kafka.TopicID]*run
}

// run is what a broker remembers of a push.
type run struct {
	topic   kafka.TopicID
	writers map[int32]*writer // guarded by Leader.mu
	values  sync.Map          // of *liveValues, by valuesKey
	permit  atomic.Pointer[permit]
	costs   joinCosts

	mu      sync.Mutex // guards attempt
	attempt int64
}

// Site implements leaders.Site.
func (l *Leader) Site() (*local.Broker, kafka.TopicID) { return l.Broker, l.Link }

// Methods lists the calls of this package.
func Methods() []leaders.Method[*Leader] {
	return []leaders.Method[*Leader]{LiveWinsQuery, RepairQuery, BacklogQuery, LargestQuery, TimestampQuery, AbortedQuery,
		RoundQuery, ProgressQuery, SurveyQuery, MatchQuery, translateQuery, FetchQuery, StageQuery, ReturnedQuery, RoleQuery, ReachQuery, RestsQuery,
		CutQuery}
}

// Step names the stored state of a push that a call was made for.
type Step struct {
	Run   kafka.TopicID
	Stage pushplan.Stage
}

// StepOf returns the state of a push now.
func StepOf(rec *meta.Push) Step { return Step{rec.Run, stored.StageOf(rec)} }

// current returns the record of a topic's push, or an error if the call arrives after the push has moved on.
func (l *Leader) current(topic kafka.TopicID, want Step) (*meta.Push, error) {
	return l.currentByID(meta.PushID(l.Link, topic), want)
}

// current is that of the leader for the round's own push. It is asked several times for each batch, so the round keeps the ID, which is a hash.
func (r *round) current() (*meta.Push, error) {
	if r.pushID.IsZero() {
		r.pushID = meta.PushID(r.leader.Link, r.rec.Topic)
	}
	return r.leader.currentByID(r.pushID, StepOf(r.rec))
}

func (l *Leader) currentByID(id kafka.TopicID, want Step) (*meta.Push, error) {
	rec := l.Broker.Metadata.Image().Pushes[id]
	if rec == nil || rec.Run != want.Run || stored.StageOf(rec) != want.Stage {
		return nil, kafka.Errorf(kafka.FencedStateEpoch, "The push has changed its stage meanwhile.")
	}
	return rec, nil
}

// mayWrite is called before each request that changes the target. A broker that was paused stops here, unless the pause came just after.
func (r *round) mayWrite() error {
	b := r.leader.Broker
	return leaders.Change(r.ctx, b, func() error {
		if stored.HasLostMove(b.Metadata.Image(), r.rec) { // the topic can open on this cluster before the push is canceled
			return kafka.Errorf(kafka.FencedStateEpoch, "The topic no longer moves to this target.")
		}
		_, err := r.current()
		return err
	})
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
		of.writers[partition] = newWriter(stored.PartOf(rec, partition))
	}
	return of.writers[partition]
}

// Forget drops what this broker remembers of pushes that have ended.
func (l *Leader) Forget(img *meta.Image) {
	l.matches.forget(l.Broker.Now())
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
		return spent, errcode.Local(fmt.Errorf("store the number of the attempt: %w", err))
	}
	of.attempt = next.Attempt
	return of.attempt, nil
}

// each calls do for some partitions at a time, and returns its results.
func each[V any](l *Leader, led []leaders.Led, do func(leaders.Led) V) []V {
	values := make([]V, len(led))
	leaders.AtOnce(l.Broker, len(led), partitionsAtOnce, func(i int) { values[i] = do(led[i]) })
	return values
}

// remote gives a partition of the target a connection of its own.
func (l *Leader) remote(ctx context.Context, login logins.Login, target meta.PushTarget, partition int32) (source.Partition, error) {
	cluster, err := l.Connect(login)
	if err != nil {
		return nil, err
	}
	return cluster.Partition(ctx, kafka.TopicPartition{Topic: target.Name, Partition: partition}, target.ID, true)
}

// roundOf returns a round that has not begun. It has no writer if the push has moved on, or if the partition has a problem here.
func (l *Leader) roundOf(part leaders.Led, in RoundAsked) (round, mirror.Problem) {
	topic, p := part.ID.Topic, part.ID.Partition
	rec, err := l.current(topic, in.Steps[topic])
	if err != nil {
		return round{}, mirror.Problem{}
	}
	log, err := logOf(part.MirrorPartition)
	if err != nil {
		return round{}, errcode.Problem(errcode.Local(err))
	}
	return round{writer: l.writerOf(rec, p), leader: l, rec: rec, partition: p, log: log, oldAfter: in.OldAfter,
		filled: stored.FillPart(rec, p), passed: in.Passed[topic][p], catchesUp: in.CatchUp[topic], unfinished: in.Unfinished[topic],
		final: finalOf(in.Final[topic], p)}, mirror.Problem{}
}

// begin makes the round a part of a trip, unless another round has the writer, or there is nothing to do. If it does, work must be called.
func (r *round) begin(t *trip, until time.Time, lead time.Duration) bool {
	if r.writer == nil || !r.mu.TryLock() {
		return false
	}
	r.byAppend = t.byAppend
	if _, needless := r.endIfNeedless(lead); needless {
		return false
	}
	r.trip = t
	r.ctx = t.ctx
	r.until = until
	r.staging = r.leader.stagingOf(r.rec, r.partition)
	r.leader.trips.count(t, r.rec, 1)
	r.report.noteBegun(r.Progress, &underway{since: r.leader.Broker.Now(), lastTook: r.took, asked: !r.byAppend, load: r.load()})
	return true
}

// endIfNeedless ends a round whose writer is locked, if it has nothing to do or must not run.
func (r *round) endIfNeedless(lead time.Duration) (_ Progress, needless bool) {
	r.adoptReadBack()
	r.catchUp(stored.PartOf(r.rec, r.partition))
	r.Sealed = r.Sealed && stored.StageOf(r.rec) == pushplan.Draining
	// The coordinator must see each problem before the next try. It may have to correct a config.
	needsCoordinator := r.report.hasUnseenProblem() || r.byAppend && !r.Followed
	held := r.Spoiled || needsCoordinator
	if held || r.idle(lead) {
		return r.end(r.log, !held, nil), true
	}
	return Progress{}, false
}

// work connects to the target, runs the round, and ends it.
func (r *round) work(open dial) {
	log := r.log
	var err error
	if r.remote, err = open(logins.Login{Name: r.rec.Login}, r.rec.Target, r.partition, r.Problem.Code != ""); err == nil {
		r.remote.Guard(source.Guard{Await: r.awaitPermit, Check: r.maySend})
		r.log = rationed{log, r.remote}
		err = r.run()
	}
	now := r.leader.Broker.Now()
	if errors.Is(err, source.ErrNoTurn) || r.isCalledOff(err) && !errcode.IsFinal(err) {
		err = nil
	} else if !r.waited {
		r.served = now
	}
	if r.sent != (sent{}) {
		r.lastSent = r.sent
	}
	r.note(err)
	r.took = now.Sub(r.report.running().since)
	r.leader.trips.count(r.trip, r.rec, -1)
	r.end(log, r.reached && err == nil, err)
}

// end unlocks the writer, and returns its progress. current says that the target has all that was here when the round began.
func (r *round) end(log log, current bool, err error) Progress {
	at := log.Offsets()
	f := r.leader.follower.Load()
	own, hasAlarms := log.(*partition.Partition)
	r.noteOffsets(at)
	r.HeldAt, r.Held = r.heldAt()
	r.CleanedTo = log.CleanedTo()
	r.Sealed = r.Sealed && r.Pushed.Local >= r.End
	if r.Known {
		r.Confirmed = r.Pushed.Local
		r.WasKnown = true
	}
	current = current && !r.Inspection.Due
	r.Followed = current && hasAlarms && f != nil && Follows(r.rec)
	p := r.report.noteEnded(r.Progress, current, err, r.leader.Broker.Now())
	if r.result != nil {
		r.result.Store(new(p))
	}
	r.mu.Unlock()
	// This comes only now, or the follower could find the writer in use, and forget it. Records that wait for a cut get the coordinator's next round.
	if p.Followed && !p.Held {
		f.await(own, at, p.Pushed.Local)
	}
	return p
}

// catchUp adopts what another broker has compared while it led the partition. Compaction may have changed those records since.
func (w *writer) catchUp(part pushplan.PushPart) {
	if part.Target > w.Compared.Target {
		w.Known = false
		w.Compared = Position{part.Local, part.Target}
		w.Truncations = part.Truncations
	}
}

// note makes the error of a round the problem of its partition. nil clears the problem.
func (w *writer) note(err error) {
	if kafka.CodeOf(err) == kafka.InconsistentTopicID {
		err = errcode.Differs("the topic was deleted and created again on the target")
	}
	code := kafka.CodeOf(err)
	w.RefusedSize = code == kafka.MessageTooLarge || code == kafka.RecordListTooLarge
	if w.RefusedSize {
		w.tooLarge++
	}
	w.Problem = mirror.Problem{}
	w.Spoiled = errcode.IsFinal(err)
	if err != nil {
		w.Problem = errcode.Problem(err)
	}
}
