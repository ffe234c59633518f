// Package writer surveys, writes and compares the partitions of pushes and failbacks, on the brokers that lead them. Package push calls it through
// the queries of Methods, for one round at a time. ../push/DESIGN.md explains the method.
package writer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/remote/logins"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/partition"
	"github.com/hawserio/hawser/quota"
)

// One broker coordinates a link, but only the leader of a partition can read its records. So the coordinator sends RoundQuery to the leaders, about
// once a second. A leader gives each of its partitions a round (writer.go), and responds with how far they are.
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
	return []leaders.Method[*Leader]{LiveWinsQuery, RepairQuery, BacklogQuery, LargestQuery,
		RoundQuery, SurveyQuery, MatchQuery, translateQuery, FetchQuery, StageQuery, ReturnedQuery, RoleQuery, ReachQuery}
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
	rec := l.Broker.Metadata.Image().Pushes[meta.PushID(l.Link, topic)]
	if rec == nil || rec.Run != want.Run || stored.StageOf(rec) != want.Stage {
		return nil, kafka.Errorf(kafka.FencedStateEpoch, "The push has changed its stage meanwhile.")
	}
	return rec, nil
}

// mayWrite is called before each request that changes the target. A broker that was paused stops here, unless the pause came just after.
func (l *Leader) mayWrite(ctx context.Context, rec *meta.Push) error {
	return leaders.Change(ctx, l.Broker, func() error {
		if stored.HasLostMove(l.Broker.Metadata.Image(), rec) { // the topic can open on this cluster before the push is canceled
			return kafka.Errorf(kafka.FencedStateEpoch, "The topic no longer moves to this target.")
		}
		_, err := l.current(rec.Topic, StepOf(rec))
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
func (l *Leader) remote(ctx context.Context, login logins.Login, target meta.PushTarget, partition int32, refresh bool) (source.Partition, error) {
	cluster, err := l.Connect(login)
	if err != nil {
		return nil, err
	}
	return cluster.Partition(ctx, kafka.TopicPartition{Topic: target.Name, Partition: partition}, target.ID, refresh)
}

// RoundAsked is the coordinator's request for one round.
type RoundAsked struct {
	Steps    map[kafka.TopicID]Step // by topic
	OldAfter time.Duration
	Time     time.Duration `json:",omitempty"` // 0: RoundTime
	Rate     int64         `json:",omitempty"` // of fetches, in bytes per second; no limit if 0 or less
	// Passed has the log starts of standbys, by topic and partition.
	Passed map[kafka.TopicID]map[int32]kafka.Offset `json:",omitempty"`
	// CatchUp has the topics for round.catchesUp.
	CatchUp map[kafka.TopicID]bool `json:",omitempty"`
	// Held has the pushes that must not write, also between rounds.
	Held map[kafka.TopicID]Step `json:",omitempty"`

	lead time.Duration // the recheckLead of one partition, which its leader sets
}

// RoundQuery pushes and compares for one round.
var RoundQuery = leaders.Query[*Leader, RoundAsked, Progress]{Name: "push.round",
	Here: func(ctx context.Context, l *Leader, led []leaders.Led, in RoundAsked) ([]Progress, error) {
		until := l.Broker.Now().Add(cmp.Or(in.Time, RoundTime))
		values := make([]Progress, len(led))
		l.allow(in.Held, nil)
		l.allow(in.Steps, &permit{in, l.Broker.Now().Add(followTime)})
		var rounds []*round
		places := map[*round]int{}
		for i, part := range led {
			in.lead = recheckLead(i)
			r, p := l.begin(ctx, part, in, until, false)
			values[i] = p
			if r != nil {
				rounds = append(rounds, r)
				places[r] = i
			}
		}
		slices.SortStableFunc(rounds, func(a, b *round) int { return a.served.Compare(b.served) }) // so that each gets its turn
		for i, p := range l.workByLoad(ctx, rounds, l.roundWaves(ctx, until, in.Rate)) {
			values[places[rounds[i]]] = p
		}
		return values, nil
	}}

// allow gives pushes the permit to follow their topics. nil takes it back.
func (l *Leader) allow(steps map[kafka.TopicID]Step, allowed *permit) {
	for topic, step := range steps {
		if rec, err := l.current(topic, step); err == nil {
			l.runOf(rec).permit.Store(allowed)
		}
	}
}

// begin returns the round of a partition, whose work must be called. If there is nothing to do, it returns the progress instead.
func (l *Leader) begin(ctx context.Context, part leaders.Led, in RoundAsked, until time.Time, byAppend bool) (*round, Progress) {
	rec, err := l.current(part.ID.Topic, in.Steps[part.ID.Topic])
	if err != nil {
		return nil, Progress{}
	}
	log, err := logOf(part.MirrorPartition)
	if err != nil {
		return nil, Progress{Problem: errcode.Problem(errcode.Local(err))}
	}
	w := l.writerOf(rec, part.ID.Partition)
	if !w.mu.TryLock() {
		return nil, w.progressInRound(log, l.Broker.Now())
	}
	w.catchUp(stored.PartOf(rec, part.ID.Partition))
	r := round{writer: w, ctx: ctx, leader: l, rec: rec, partition: part.ID.Partition, log: log, until: until, oldAfter: in.OldAfter, byAppend: byAppend,
		filled: stored.FillPart(rec, part.ID.Partition), passed: in.Passed[part.ID.Topic][part.ID.Partition], catchesUp: in.CatchUp[part.ID.Topic]}
	w.Sealed = w.Sealed && stored.StageOf(rec) == pushplan.Draining
	// The coordinator must see each problem before the next try. It may have to correct a config.
	needsCoordinator := w.problemUnseen || byAppend && !w.Followed
	held := w.Spoiled || needsCoordinator
	w.problemUnseen = w.problemUnseen && byAppend
	if held || r.idle(in.lead) {
		return nil, r.end(log, !held)
	}
	w.underway.Store(&underway{since: l.Broker.Now(), usual: min(RoundTime+2*w.took, overdueAfter)})
	busy := r // a copy, so that the rounds of idle partitions stay off the heap
	busy.staging = l.stagingOf(rec, part.ID.Partition)
	return &busy, Progress{}
}

// progressInRound returns the progress of a writer that another round has locked. If the partition is not followed, an earlier coordinator has
// asked for that round, and nothing is known until the target responds.
func (w *writer) progressInRound(log log, now time.Time) Progress {
	last := w.followed.Load()
	if last == nil {
		return Progress{}
	}
	p, at := *last, log.Offsets()
	p.Stable, p.End = at.LastStable, at.LogEnd
	other := w.underway.Load()
	if other == nil { // it is just beginning or ending
		p.Current = true
		return p
	}
	waited := now.Sub(other.since)
	p.Current = waited <= other.usual
	if waited > overdueAfter {
		p.Problem = mirror.Problem{Code: string(mirror.Timeout), Text: fmt.Sprintf("the target has not confirmed new records for %v. Check its "+
			"brokers and the network", waited.Round(time.Second))}
	}
	return p
}

// work connects to the target, runs the round, and ends it.
func (r *round) work(open dial) Progress {
	log := r.log
	var err error
	if r.remote, err = open(logins.Login{Name: r.rec.Login}, r.rec.Target, r.partition, r.Problem.Code != ""); err == nil {
		r.log = rationed{log, r.remote}
		err = r.run()
	}
	interrupted := r.byAppend && r.ctx.Err() != nil
	if errors.Is(err, source.ErrNoTurn) || interrupted {
		err = nil
	} else if !r.waited {
		r.served = r.leader.Broker.Now()
	}
	if r.sent != (sent{}) {
		r.lastSent = r.sent
	}
	r.note(err)
	r.problemUnseen = r.byAppend && err != nil
	return r.end(log, r.reached && err == nil)
}

// end unlocks the writer, and returns its progress. current says that the target has all that was here when the round began.
func (r *round) end(log log, current bool) Progress {
	at := log.Offsets()
	f := r.leader.follower.Load()
	own, hasAlarms := log.(*partition.Partition)
	r.Start = at.LogStart
	r.Stable = at.LastStable
	r.End = at.LogEnd
	r.CleanedTo = log.CleanedTo()
	r.Bytes = at.Size
	r.Sealed = r.Sealed && r.Pushed.Local >= r.End
	current = current && !r.Inspection.Due
	r.Followed = current && hasAlarms && f != nil && follows(r.rec)
	p := r.Progress
	if last := r.followed.Load(); !p.Followed {
		r.followed.Store(nil)
	} else if last == nil || *last != p {
		r.followed.Store(new(p))
	}
	if ended := r.underway.Swap(nil); ended != nil {
		r.took = r.leader.Broker.Now().Sub(ended.since)
	}
	r.mu.Unlock()
	if p.Followed { // only now, or the follower could find the writer in use, and forget it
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
	if code := kafka.CodeOf(err); code == kafka.MessageTooLarge || code == kafka.RecordListTooLarge {
		w.tooLarge++
	}
	w.Problem = mirror.Problem{}
	w.Spoiled = errcode.IsFinal(err)
	if err != nil {
		w.Problem = errcode.Problem(err)
	}
}
