package push

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hawserio/hawser/event"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/local/outage"
	"github.com/hawserio/hawser/link/pushing/carry"
	"github.com/hawserio/hawser/link/pushing/fence"
	"github.com/hawserio/hawser/link/pushing/writer"
	"github.com/hawserio/hawser/link/recovery/standing"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/remote/undo"
	"github.com/hawserio/hawser/link/state/configplan"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/moveplan"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// A push has two kinds of state. Its record (meta.Push) is stored, and has all that must survive a crash. The rest (live) is in the memory of the
// coordinator, and can be found out again. During a step, a job holds both.
//
// A command can change the record while a step waits for the target. For example, a user cancels a push just before its copy is complete. So the
// stages store their results through the tracker, which changes a record only if it is still in the stage that the job has read. The tracker also
// decides what an error means: the push tries again, halts, or ends.

// tracker owns the records of a link's pushes, and what is known beside them. All parts of the Runner share it, and it calls none of them.
type tracker struct {
	// Blind is clients.Arrivals.Blind, or nil.
	Blind func(context.Context, []kafka.TopicID) (map[kafka.TopicID]string, error)

	broker    *local.Broker
	leader    *writer.Leader
	cuts      *standing.Cutter
	hasNewCut atomic.Bool // no round has given the last cut to the writers yet
	pair      pairWatch
	undoWatch undo.Watch
	fences    *fence.Keeper
	groups    carry.Groups
	access    carry.Access
	link      Link
	id        kafka.TopicID // the link's
	name      string        // the link's

	// Used by Step alone:
	busy              bool      // there is more to do at once
	movedAt, frozenAt time.Time // when a push last got to another stage, and a failback to one in which no cluster accepts writes

	turn chan struct{} // has a value during a round of the stage COPYING
	late *time.Timer   // fires when a step is late for that round

	mu             sync.Mutex                 // guards the fields below, and what Infos and Standby read
	lives          map[kafka.TopicID]*live    // by run
	endedStepBegan time.Time                  // the start of the last step that has ended
	newTopics      map[kafka.TopicID]newTopic // RunMove replaces it, with mu
}

// live is what the runner knows of a push beside its record. The fields are grouped by the part of the runner that owns them.
type live struct {
	// Errors and waits (this file).
	problem      mirror.Problem // what the status shows
	notBefore    time.Time      // the push takes no step before this time
	failingSince time.Time      // since when errors or quotas have kept the topic of a failback read-only

	strays []kafka.TopicID // the topics that clients have created in the place of a deleted one (move_replace.go)

	// The copy of the records (copy.go, first_copy.go, late_rounds.go).
	parts     map[int32]writer.Progress // as the last round has left them
	shown     reading                   // the same for the status, or newer (lag.go)
	lastRound lastRound
	keepsUp   bool      // the last round has pushed and compared all that was there one round before, and little has come since
	currentAt time.Time // when keepsUp was last true
	followed  bool      // the leaders push new records without waiting for a round
	storedAt  time.Time // when the compared offsets were last stored
	writtenAt time.Time // when the topic was last seen to grow
	lacks     string    // what a pushed mirror topic lacks of its own source
	first     firstCopy

	matches []writer.Match // pair_match.go: how far the comparison of a continued topic is, by partition

	renewedBy time.Time // group_expiry.go: when the last commits of the hand-over have arrived; zero before they are sent

	isSurveyed bool // assess.go: a quota holds its survey up

	// The speed of the copy, and new commands (pace.go).
	pace     pushplan.Pace
	seen     bool // a step has seen the push
	finishes bool // the value of Finish that the last step has seen

	// The configs and partitions of the target's topic (configs.go, configs_wait.go, move_configs.go).
	shape        shapeThere
	queues       queues
	syncedAt     time.Time          // when they were last synced
	syncProblem  mirror.Problem     // why they, or the groups, could not be synced
	unwritable   error              // why no record may be written: the target would replace its timestamp
	awaited      map[string]*string // configs that were set, but not seen on all brokers yet
	awaitedSince time.Time
	settledAt    time.Time         // when the changes were first seen on all brokers
	carried      map[string]string // the configs that the target gets at the end
	refused      map[string]string // the configs of a move that the target does not accept
	notes        []string          // for the warnings at the end
	keptConfigs  []string          // pair_configs.go: those in which the first Kafka of a pair does not follow the live one

	hasPoint bool // its groups have got their offsets at a point. tracker.mu guards it

	// pair_undone.go
	retentions        retentions
	lacksHistorySince time.Time
	takenByLive       moveplan.Taken

	// Groups (carried.go, move_groups.go, members.go).
	committedAt  time.Time // when their offsets were last copied
	groupsSeenAt time.Time // when the target has last answered for all groups
	rememberedAt time.Time // the same, but also while the groups are only watched
	translated   writer.Translated
	evicted      bool // old members were removed on the source
	unread       bool // no group had members on the source before the lock

	groupsRefusal mirror.Problem // carried.go: why the target refuses the offsets of a group

	// Changes that others make on the target (reconsider.go, move_absence.go).
	reconsideredAt time.Time
	missingSince   time.Time // since when the target's topic is missing
	topicLost      bool
	spoiled        error                  // ends the push, unless the push can yield to a writer on the source
	written        bool                   // the push cannot yield, because the topic has got records here
	pushedEnds     map[int32]kafka.Offset // ends on the target before which an unfinished look has found a pushed batch
	watchedAt      time.Time              // when this broker was last there to see such a change
	awaits         bool                   // the broker was away, and has asked the user for a command

	// The lock on the target's topic (lock.go).
	lockedAt  time.Time // when the lock was last checked
	lockedFor string    // the principal of the link at that time
	lockLost  bool      // the standby of a pair has lost it while this broker was watching
	notLocked string    // why hawser cannot set it again there, or add to it. tracker.mu guards it

	// Fillers (fill_clean.go, fill_roll.go).
	unclean int32                // a partition that was last seen with fillers
	passed  map[replicaTest]bool // the replicas without fillers, while a quota holds up the test of the others
	rolls   int                  // how often segment.ms was lost while the fillers needed it

	placedAt time.Time                 // stage_early.go: when the staging topic was last placed
	noRoom   bool                      // standby.go: the gap is too small to repair its keys
	measured map[int32]writer.Measured // try.go: the largest batches
}

// job is a push in a step.
type job struct {
	*meta.Push
	topic *meta.Topic // nil if it was deleted, or set aside
	live  *live
}

func (j *job) stage() pushplan.Stage   { return stored.StageOf(j.Push) }
func (j *job) policy() stored.Policy   { return stored.PolicyOf(j.Push) }
func (j *job) method() pushplan.Method { return stored.MethodOf(j.Push) }

func (r *tracker) jobOf(img *meta.Image, rec *meta.Push) *job {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.lives[rec.Run] == nil {
		r.lives[rec.Run] = &live{}
	}
	return &job{Push: rec, topic: r.topicOf(img, rec), live: r.lives[rec.Run]}
}

// topicOf returns the topic of a push, or nil. A promotion has turned the configs that equal this cluster's defaults into inherited ones. The target
// has other defaults, so they count as set here.
func (r *tracker) topicOf(img *meta.Image, rec *meta.Push) *meta.Topic {
	topic, m := stored.PushedTopic(img, rec), img.Mirrors[rec.Topic]
	if topic == nil || rec.Failback || m == nil || !m.Promoted || m.Move != nil || r.broker.TopicConfigs == nil {
		return topic
	}
	values, full := r.broker.TopicConfigs(topic.Configs), *topic
	full.Configs = map[string]string{}
	for _, name := range configplan.Synced(nil) {
		full.Configs[name] = values.Text(name)
	}
	maps.Copy(full.Configs, topic.Configs)
	return &full
}

// jobs lists the pushes in a stage that need not wait.
func (r *tracker) jobs(stage pushplan.Stage) (list []*job) {
	img, now := r.broker.Metadata.Image(), r.broker.Now()
	for _, rec := range stored.PushesIn(img, r.id, stage) {
		if j := r.jobOf(img, rec); !now.Before(j.live.notBefore) && (j.topic != nil || stage == pushplan.Canceling) {
			list = append(list, j)
		}
	}
	return list
}

// steps returns what a query to the leaders needs: the stage of each job, and its partitions.
func steps(jobs []*job) (map[kafka.TopicID]writer.Step, []leaders.Range) {
	byTopic, ranges := map[kafka.TopicID]writer.Step{}, []leaders.Range{}
	for _, j := range jobs {
		byTopic[j.Topic] = writer.StepOf(j.Push)
		ranges = append(ranges, leaders.Whole(j.topic)...)
	}
	return byTopic, ranges
}

// partitionError is the problem of one partition, as its leader has told it.
func partitionError(partition int32, problem mirror.Problem) error {
	return errcode.New(mirror.Reason(problem.Code), fmt.Sprintf("partition %d: %s", partition, problem.Text))
}

// failed shows why a push cannot go on, and makes it wait. It does nothing for nil. A push that is spoiled ends.
func (r *tracker) failed(ctx context.Context, j *job, err error) {
	switch {
	case err == nil || ctx.Err() != nil:
	case errcode.IsFinal(err) && r.mayYield(j):
		j.live.spoiled = err
		r.busy = true
	case errcode.IsFinal(err) && j.halts():
		r.halt(ctx, j, errcode.Problem(err))
	case errcode.IsFinal(err) && j.stage().After(pushplan.OnError) != "" && !stored.ContinuesStandby(j.Push): // that one keeps its lock
		r.end(ctx, pushplan.OnError, j, errcode.Problem(err))
	default:
		j.live.notBefore = r.broker.Now().Add(retryAfter)
		r.show(j, errcode.Problem(err))
		r.limitReadOnly(ctx, j, j.live.problem)
	}
}

// show sets the problem in the status of a push, and logs it if it is new. An empty problem clears the status.
func (r *tracker) show(j *job, problem mirror.Problem) {
	if stored.OfMove(j.Push) {
		problem = errcode.OnTarget(problem)
	}
	r.mu.Lock()
	before := j.live.problem
	j.live.problem = problem
	r.mu.Unlock()
	if problem.Code == "" {
		j.live.missingSince = time.Time{}
	}
	if problem.Code != "" && problem.Code != before.Code {
		r.broker.Logger.Warn("a push or failback waits", "link", r.name, "topic", j.Target.Name, "stage", j.Stage, "code", problem.Code,
			"text", problem.Text)
	}
}

// end stores the error of a push, which then undoes its changes.
func (r *tracker) end(ctx context.Context, cause pushplan.Event, j *job, problem mirror.Problem) {
	err := r.interject(ctx, cause, []*job{j}, func(_ *job, rec *meta.Push) { rec.Error, rec.ErrorText = problem.Code, problem.Text })
	if err != nil {
		r.show(j, problem)
	}
}

// transition is an event for some pushes, with what must be stored together with it.
type transition struct {
	event pushplan.Event
	jobs  []*job
	// more gets a copy whose slices and maps it must replace, and not change. It can be called repeatedly.
	more func(*job, *meta.Push)
	// beside returns changes of the mirror record and the topic.
	beside func(*meta.Image, *meta.Push) []meta.Change
}

func on(e pushplan.Event, jobs []*job, more func(*job, *meta.Push)) []transition {
	return []transition{{event: e, jobs: jobs, more: more}}
}

// conclude stores what the work of a stage has returned. An error may have ended some of its jobs meanwhile.
func (r *tracker) conclude(ctx context.Context, stage pushplan.Stage, transitions []transition) {
	for _, m := range transitions {
		m.jobs = inStage(m.jobs, stage)
		err := r.apply(ctx, m)
		for _, j := range inStage(m.jobs, stage) {
			r.failed(ctx, j, err)
		}
	}
}

// interject stores an event that is not the result of a stage.
func (r *tracker) interject(ctx context.Context, e pushplan.Event, jobs []*job, more func(*job, *meta.Push)) error {
	return r.apply(ctx, transition{event: e, jobs: jobs, more: more})
}

// amend changes records within their stage.
func (r *tracker) amend(ctx context.Context, jobs []*job, more func(*job, *meta.Push)) error {
	return r.interject(ctx, pushplan.OnAmended, jobs, more)
}

// apply stores a transition for the pushes that are still as they were read. Their jobs get the new record.
func (r *tracker) apply(ctx context.Context, m transition) (err error) {
	most := stored.BatchMax // changes in one transaction. A push can need several
	if m.beside != nil {
		most /= 4
	} else if slices.ContainsFunc(m.jobs, (*job).opensMove) {
		most /= 2
	}
	for rest := m.jobs; len(rest) > 0 && err == nil; rest = rest[len(m.jobs):] {
		m.jobs = rest[:outage.Fitting(rest, most, func(j *job) any {
			rec := *j.Push
			if m.more != nil {
				m.more(j, &rec)
			}
			if m.beside != nil {
				return []any{rec, j.topic, r.broker.Metadata.Image().Mirrors[j.Topic]}
			}
			return rec
		})]
		err = r.store(ctx, m)
	}
	return err
}

// store is one transaction of apply.
func (r *tracker) store(ctx context.Context, m transition) error {
	var written map[*job]*meta.Push
	err := r.broker.Metadata.Update(ctx, func(img *meta.Image) (changes []meta.Change, _ error) {
		written = map[*job]*meta.Push{}
		for _, j := range m.jobs {
			now := img.Pushes[j.ID()]
			if now == nil || now.Run != j.Run || now.Stage != j.Stage {
				continue
			}
			rec := *now
			if err := stored.Apply(&rec, m.event, r.broker.Now().UnixMilli()); err != nil {
				return nil, err
			}
			if m.more != nil {
				m.more(j, &rec)
			}
			if j.opensMove() && stored.StageOf(&rec) == pushplan.Opening {
				opened, stillMoves := stored.OpenThere(img, &rec)
				if !stillMoves {
					continue
				}
				changes = append(changes, opened)
			}
			written[j] = &rec
			changes = append(changes, meta.PutPush(&rec))
			if m.beside != nil {
				changes = append(changes, m.beside(img, &rec)...)
			}
		}
		return changes, nil
	})
	if err != nil {
		return errcode.Local(fmt.Errorf("store the push: %w", err))
	}
	for _, j := range m.jobs {
		rec := written[j]
		if rec == nil {
			err = kafka.Errorf(kafka.FencedStateEpoch, "a command has changed the push meanwhile")
			continue
		}
		if rec.Stage != j.Stage {
			r.busy = true
			j.live.notBefore = time.Time{}
			j.live.settledAt = time.Time{}
			r.noteMove(rec)
			r.show(j, mirror.Problem{})
			r.announce(j.Stage, m.event, rec)
		}
		j.Push = rec
	}
	return err
}

func (r *tracker) announce(from string, cause pushplan.Event, rec *meta.Push) {
	if from == rec.Stage {
		return
	}
	name := rec.Target.Name
	if topic := r.broker.Metadata.Image().Topics[rec.Topic]; topic != nil {
		name = topic.Name
	}
	r.broker.Events.Emit(event.PushStageChanged{Link: r.name, Topic: name, Failback: rec.Failback, From: from, To: rec.Stage,
		Cause: string(cause), Code: rec.Error, Text: rec.ErrorText})
}

// filter returns the jobs for which do succeeds and is done. The others show their error, or wait.
func (r *tracker) filter(ctx context.Context, jobs []*job, do func(*job) (done bool, err error)) (passed []*job) {
	for _, j := range jobs {
		done, err := do(j)
		r.failed(ctx, j, err)
		if done && err == nil {
			passed = append(passed, j)
		}
	}
	return passed
}

// together is filter for work that only waits for this cluster. The jobs share its syncs.
func (r *tracker) together(ctx context.Context, jobs []*job, do func(*job) error) (passed []*job) {
	errs := make([]error, len(jobs))
	leaders.AtOnce(r.broker, len(jobs), writer.RolesAtOnce, func(i int) { errs[i] = do(jobs[i]) })
	for i, j := range jobs {
		r.failed(ctx, j, errs[i])
		if errs[i] == nil {
			passed = append(passed, j)
		}
	}
	return passed
}

func targetNames(jobs []*job) []string {
	names := make([]string, len(jobs))
	for i, j := range jobs {
		names[i] = j.Target.Name
	}
	return names
}

// where returns a new list with the jobs that pass a test.
func where(jobs []*job, test func(*job) bool) []*job {
	return slices.DeleteFunc(slices.Clone(jobs), func(j *job) bool { return !test(j) })
}

// split returns the jobs that pass a test, and the others.
func split(jobs []*job, test func(*job) bool) (passed, others []*job) {
	byResult := map[bool][]*job{}
	for _, j := range jobs {
		result := test(j)
		byResult[result] = append(byResult[result], j)
	}
	return byResult[true], byResult[false]
}

func inStage(jobs []*job, stage pushplan.Stage) []*job {
	return where(jobs, func(j *job) bool { return j.stage() == stage })
}

func recordsOf(jobs []*job) []*meta.Push {
	list := make([]*meta.Push, len(jobs))
	for i, j := range jobs {
		list[i] = j.Push
	}
	return list
}

// limitReadOnly makes the topic of a failback writable again if a problem keeps it from finishing. Producers wait meanwhile.
func (r *tracker) limitReadOnly(ctx context.Context, j *job, problem mirror.Problem) {
	canReopen := j.Failback && j.stage().After(pushplan.OnReopened) != ""
	if !canReopen {
		return
	}
	if j.policy().Together && stored.MayOpen(r.broker.Metadata.Image(), j.Push) { // the other topics may be open on the source already
		return
	}
	now := r.broker.Now()
	if j.live.failingSince.IsZero() {
		j.live.failingSince = now
	}
	if now.Sub(j.live.failingSince) < readOnlyMax {
		return
	}
	problem.Text = fmt.Sprintf("The failback could not finish within %v, so the topic is writable again: %s. Correct that, and run the "+
		"command again.", readOnlyMax, problem.Text)
	if !j.method().Writes() {
		r.end(ctx, pushplan.OnError, j, problem)
		return
	}
	// After an error, the next failure comes here again.
	_ = r.interject(ctx, pushplan.OnReopened, []*job{j}, func(_ *job, rec *meta.Push) {
		rec.Finish, rec.Error, rec.ErrorText = false, problem.Code, problem.Text
	})
}

// changeRoles has the leaders change the roles of partitions, and returns the jobs for which all have done so.
func (r *tracker) changeRoles(ctx context.Context, jobs []*job, asked writer.RoleAsked) []*job {
	if len(jobs) == 0 {
		return nil
	}
	var ranges []leaders.Range
	asked.Steps, ranges = steps(jobs)
	failed, missing := writer.RoleQuery.Ask(ctx, r.leader, ranges, asked)
	return r.filter(ctx, jobs, func(j *job) (bool, error) {
		for p := range j.topic.Partitions {
			if why, known := failed[j.Topic][p]; !known || why != "" {
				return false, cmp.Or(missing, errcode.Local(errors.New(why)))
			}
		}
		return true, nil
	})
}
