package push

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/hawserio/hawser/event"
	"github.com/hawserio/hawser/internal/wakeup"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/remote/logins"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/plan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/switchover/carry"
	"github.com/hawserio/hawser/link/switchover/fence"
	"github.com/hawserio/hawser/link/switchover/outage"
	"github.com/hawserio/hawser/link/switchover/writer"
	"github.com/hawserio/hawser/meta"
)

const (
	// restIdle is the time between steps while pushes only wait for new records.
	restIdle = 100 * time.Millisecond
	// retryAfter is how long a push waits after an error.
	retryAfter = 500 * time.Millisecond
	// stepMax limits the time for one stage of all pushes.
	stepMax = 10 * time.Minute
)

// Link is what pushes need of the link that they belong to.
type Link interface {
	Settings() settings.Settings
	// Loop says how a topic would become a mirror of itself if it mirrored a source topic with these configs. It is empty if it would not.
	Loop(ctx context.Context, topic, source string, configs map[string]string) string
	// HasAgent reports whether an agent can write the copies now.
	HasAgent() bool
	// Wake makes the link read what is stored.
	Wake()
	// MirrorLag says what a mirror topic of any link still lacks of its source. It is empty if nothing, and for other topics.
	MirrorLag(ctx context.Context, topic kafka.TopicID) string
	// Originals describes the source topics of present or former mirror topics of any link, as far as they can be read.
	Originals(ctx context.Context, topics []*meta.Topic) map[kafka.TopicID]plan.Target
}

// Runner carries out the pushes and failbacks of one link, on the broker that coordinates the link. It reads from their records what to do next,
// so a restart continues where it was. All pushes in one stage share their requests.
type Runner struct {
	Schemas Schemas // nil for none

	broker *local.Broker
	leader *writer.Leader
	fences *fence.Keeper
	groups carry.Groups
	access carry.Access
	link   Link
	id     kafka.TopicID // the link's
	name   string        // the link's
	wakes  chan struct{} // room for one
	trying sync.Mutex    // held during a trial

	// Used by Step alone:
	standby           standby
	busy              bool // there is more to do at once
	probed            bool // the target has passed the probe
	probesFailed      int
	aclsAt            time.Time
	expiresAt         time.Time // when oldAfter is read again
	oldAfter          time.Duration
	movedAt, frozenAt time.Time // when a push last got to another stage, and a failback to one in which no cluster accepts writes

	mu        sync.Mutex              // guards the fields below, and those of live that Infos reads
	lives     map[kafka.TopicID]*live // by run
	interrupt context.CancelFunc      // ends the current step
	aclsError plan.Problem
}

// live is what the runner knows of a push beside its record.
type live struct {
	problem plan.Problem
	parts   map[int32]writer.Progress
	keepsUp bool // the last round has pushed and compared all that was there one round before, and little has come since
	pace    plan.Pace

	seen, finishes bool // by a step: the push, and its Finish
	// evicted says that old members were removed on the source, and unread that no group had members there before the lock.
	evicted, unread bool

	notBefore    time.Time // of its next step
	settledAt    time.Time // when its changes of the target were first seen on all brokers
	failingSince time.Time // of errors while the topic is read-only
	storedAt     time.Time // of the compared offsets
	syncedAt     time.Time // of configs and partitions
	committedAt  time.Time // of group offsets
	syncProblem  plan.Problem
	unwritable   error              // why no record may be written: the target would replace its timestamp
	lacks        string             // what a pushed mirror topic lacks of its own source
	awaited      map[string]*string // configs that were set, but not seen on all brokers yet
	translated   writer.Translated

	reconsideredAt time.Time
	missingSince   time.Time // of the target's topic
	topicLost      bool
	spoiled        error // ends the push, unless it can yield to a writer on the source
	written        bool  // it cannot, because the topic has got records here

	carried  map[string]string // the configs that the target gets at the end
	placedAt time.Time         // of its staging topic
	noRoom   bool              // the gap is too small to repair its keys

	writtenAt time.Time // when the topic was last seen to grow
	lockedAt  time.Time // when the lock was last checked
	lockedFor string    // the principal then
	measured  map[int32]writer.Measured
	unclean   int32    // a partition that was last seen with fillers
	rolls     int      // how often segment.ms was lost while the fillers needed it
	notes     []string // about configs, for the warnings at the end
}

// job is a push in a step.
type job struct {
	*meta.Push
	topic *meta.Topic // nil if it was deleted
	live  *live
}

func (j *job) stage() plan.Stage   { return stored.StageOf(j.Push) }
func (j *job) method() plan.Method { return stored.MethodOf(j.Push) }

// NewRunner makes the runner of a link. Run runs it.
func NewRunner(leader *writer.Leader, link Link, name string) *Runner {
	of := carry.Link{Broker: leader.Broker, ID: leader.Link, Name: name, Settings: link.Settings}
	return &Runner{broker: leader.Broker, leader: leader, link: link, id: leader.Link, name: name, wakes: make(chan struct{}, 1),
		fences: &fence.Keeper{Broker: leader.Broker, Link: leader.Link, Name: name, Connect: leader.Connect},
		groups: carry.Groups(of), access: carry.Access(of), lives: map[kafka.TopicID]*live{}}
}

// Wake makes Run look at what is stored.
func (r *Runner) Wake() {
	wakeup.Send(r.wakes)
}

// hurry is Wake, but also ends a step that waits for the other cluster. That may be gone, and must not keep a topic read-only.
func (r *Runner) hurry() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.interrupt != nil {
		r.interrupt()
	}
	r.Wake()
}

// Run carries out pushes until ctx ends.
func (r *Runner) Run(ctx context.Context) {
	for ctx.Err() == nil {
		step, cancel := context.WithCancel(ctx)
		r.mu.Lock()
		r.interrupt = cancel
		r.mu.Unlock()
		rest := time.NewTimer(r.Step(step))
		cancel()
		select {
		case <-ctx.Done():
		case <-r.wakes:
		case <-rest.C:
		}
		rest.Stop()
	}
}

// stages has the work of each stage. It gets pushes with the same credentials.
var stages = []struct {
	stage plan.Stage
	do    func(r *Runner, ctx context.Context, target source.Target, jobs []*job) error
}{
	{plan.Locking, (*Runner).lock},
	{plan.Checking, (*Runner).check},
	{plan.Saving, (*Runner).save},
	{plan.Deleting, (*Runner).deleteTargets},
	{plan.Preparing, (*Runner).prepare},
	{plan.Copying, (*Runner).copy},
	{plan.Draining, (*Runner).drain},
	{plan.HandingOver, (*Runner).handOver},
	{plan.Opening, (*Runner).open},
	{plan.Fetching, (*Runner).fetch},
	{plan.Canceling, (*Runner).undo},
}

// Step takes each push as far as it gets without waiting, and says how long to rest. What does not need the other cluster comes first.
func (r *Runner) Step(ctx context.Context) (rest time.Duration) {
	r.busy = false
	if r.broker.Metadata.Image().Restore.Waits(r.id) {
		return r.awaitRestore(ctx)
	}
	if !r.tidy(ctx) {
		return r.fences.Step(ctx)
	}
	r.thaw(ctx)
	r.replace(ctx, r.jobs(plan.Replacing))
	if !r.maySteer(ctx) {
		return retryAfter
	}
	for _, s := range stages {
		byLogin := map[string][]*job{}
		for _, j := range r.jobs(s.stage) {
			r.noteCommand(j)
			if err := plan.MayChange(j.Target.Name); err != nil && j.method().Writes() && stored.Running(j.Push) && !s.stage.HoldsCommits() {
				r.fail(ctx, j, errcode.Problem(err)) // an earlier version has begun it
			} else if !r.postponed(j) && r.hasSchemas(ctx, j) {
				byLogin[j.Login] = append(byLogin[j.Login], j)
			}
		}
		for _, login := range slices.Sorted(maps.Keys(byLogin)) {
			if !r.maySteer(ctx) { // an earlier stage may have waited long
				return retryAfter
			}
			bounded, cancel := context.WithTimeout(ctx, stepMax)
			target, err := r.leader.Connect(logins.Login{Name: login})
			var jobs []*job
			if err == nil {
				jobs, err = r.reconsider(bounded, target, s.stage, byLogin[login])
			}
			if len(jobs) > 0 {
				r.keepLocks(bounded, target, jobs)
				err = s.do(r, bounded, target, jobs)
			}
			cancel()
			if ctx.Err() != nil {
				return 0
			}
			for _, j := range byLogin[login] {
				if j.stage() == s.stage {
					r.failed(ctx, j, err)
				}
			}
		}
	}
	r.syncACLsInTime(ctx)
	r.fences.Step(ctx)
	if r.busy {
		return 0
	}
	return restIdle
}

func (r *Runner) jobOf(img *meta.Image, rec *meta.Push) *job {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.lives[rec.Run] == nil {
		r.lives[rec.Run] = &live{}
	}
	return &job{Push: rec, topic: img.Topics[rec.Topic], live: r.lives[rec.Run]}
}

// jobs lists the pushes in a stage that need not wait.
func (r *Runner) jobs(stage plan.Stage) (list []*job) {
	img, now := r.broker.Metadata.Image(), r.broker.Now()
	for _, rec := range stored.PushesOver(img, r.id) {
		if stored.StageOf(rec) != stage {
			continue
		}
		if j := r.jobOf(img, rec); !now.Before(j.live.notBefore) && (j.topic != nil || stage == plan.Canceling) {
			list = append(list, j)
		}
	}
	return list
}

func steps(jobs []*job) (map[kafka.TopicID]writer.Step, []leaders.Range) {
	byTopic, ranges := map[kafka.TopicID]writer.Step{}, []leaders.Range{}
	for _, j := range jobs {
		byTopic[j.Topic], ranges = writer.StepOf(j.Push), append(ranges, leaders.Whole(j.topic)...)
	}
	return byTopic, ranges
}

// partitionError is the problem of one partition, as its leader has told it.
func partitionError(partition int32, problem plan.Problem) error {
	return errcode.New(mirror.Reason(problem.Code), fmt.Sprintf("partition %d: %s", partition, problem.Text))
}

// failed shows why a push cannot go on, and makes it wait. It does nothing for nil. A push that is spoiled ends.
func (r *Runner) failed(ctx context.Context, j *job, err error) {
	switch {
	case err == nil || ctx.Err() != nil:
	case errcode.IsFinal(err) && r.mayYield(j):
		j.live.spoiled = err
		r.busy = true
	case errcode.IsFinal(err) && stored.Running(j.Push):
		r.fail(ctx, j, errcode.Problem(err))
	default:
		j.live.notBefore = r.broker.Now().Add(retryAfter)
		r.show(j, errcode.Problem(err))
		r.limitReadOnly(ctx, j)
	}
}

func (r *Runner) show(j *job, problem plan.Problem) {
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

// fail stores the error of a push, which then undoes its changes.
func (r *Runner) fail(ctx context.Context, j *job, problem plan.Problem) {
	err := r.advance(ctx, []*job{j}, plan.Canceling, func(_ *job, rec *meta.Push) { rec.Error, rec.ErrorText = problem.Code, problem.Text })
	if err != nil {
		r.show(j, problem)
	}
}

// advance stores another stage for pushes that are still as they were read, with more changes. Their jobs get the new record. An empty stage
// stays. more gets a copy whose slices and maps it must replace, and not change. It can be called repeatedly.
func (r *Runner) advance(ctx context.Context, jobs []*job, to plan.Stage, more func(j *job, rec *meta.Push)) error {
	for len(jobs) > 0 {
		n := outage.Fitting(jobs, stored.BatchMax, func(j *job) any {
			rec := *j.Push
			if more != nil {
				more(j, &rec)
			}
			return rec
		})
		if err := r.store(ctx, jobs[:n], to, more, nil); err != nil {
			return err
		}
		jobs = jobs[n:]
	}
	return nil
}

// store is one transaction of advance. beside returns other changes for a record.
func (r *Runner) store(ctx context.Context, jobs []*job, to plan.Stage, more func(*job, *meta.Push),
	beside func(*meta.Image, *meta.Push) []meta.Change) error {
	var written map[*job]*meta.Push
	err := r.broker.Metadata.Update(ctx, func(img *meta.Image) (changes []meta.Change, _ error) {
		written = map[*job]*meta.Push{}
		for _, j := range jobs {
			now := img.Pushes[j.ID()]
			if now == nil || now.Run != j.Run || now.Stage != j.Stage {
				continue
			}
			rec := *now
			if to != "" {
				rec.Stage, rec.StageMs = string(to), r.broker.Now().UnixMilli()
			}
			if more != nil {
				more(j, &rec)
			}
			written[j], changes = &rec, append(changes, meta.PutPush(&rec))
			if beside != nil {
				changes = append(changes, beside(img, &rec)...)
			}
		}
		return changes, nil
	})
	if err != nil {
		return errcode.Local(fmt.Errorf("store the push: %w", err))
	}
	for _, j := range jobs {
		rec := written[j]
		if rec == nil {
			err = kafka.Errorf(kafka.FencedStateEpoch, "a command has changed the push meanwhile")
			continue
		}
		if rec.Stage != j.Stage {
			r.busy, j.live.notBefore, j.live.settledAt = true, time.Time{}, time.Time{}
			r.noteMove(rec)
			r.show(j, plan.Problem{})
			r.announce(j.Stage, rec)
		}
		j.Push = rec
	}
	return err
}

func (r *Runner) announce(from string, rec *meta.Push) {
	name := rec.Target.Name
	if topic := r.broker.Metadata.Image().Topics[rec.Topic]; topic != nil {
		name = topic.Name
	}
	r.broker.Events.Emit(event.PushStageChanged{Link: r.name, Topic: name, Failback: rec.Failback, From: from, To: rec.Stage,
		Code: rec.Error, Text: rec.ErrorText})
}

// filter returns the jobs for which do succeeds and is done. The others show their error, or wait.
func (r *Runner) filter(ctx context.Context, jobs []*job, do func(*job) (done bool, err error)) (passed []*job) {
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
func (r *Runner) together(ctx context.Context, jobs []*job, do func(*job) error) (passed []*job) {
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

// storeWithMirrors is store for any number of jobs whose mirror records and topics can change too. It returns those that were stored.
func (r *Runner) storeWithMirrors(ctx context.Context, jobs []*job, to plan.Stage, more func(*job, *meta.Push),
	beside func(*meta.Image, *meta.Push) []meta.Change) []*job {
	img := r.broker.Metadata.Image()
	for rest := jobs; len(rest) > 0; {
		n := outage.Fitting(rest, stored.BatchMax/4, func(j *job) any { return []any{j.Push, j.topic, img.Mirrors[j.Topic]} })
		err := r.store(ctx, rest[:n], to, more, beside)
		for _, j := range where(rest[:n], func(j *job) bool { return j.stage() != to }) {
			r.failed(ctx, j, err)
		}
		rest = rest[n:]
	}
	return where(jobs, func(j *job) bool { return j.stage() == to })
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

func recordsOf(jobs []*job) []*meta.Push {
	list := make([]*meta.Push, len(jobs))
	for i, j := range jobs {
		list[i] = j.Push
	}
	return list
}
