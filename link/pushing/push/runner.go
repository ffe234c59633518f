package push

import (
	"context"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/internal/wakeup"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/logins"
	"github.com/hawserio/hawser/link/pushing/carry"
	"github.com/hawserio/hawser/link/pushing/fence"
	"github.com/hawserio/hawser/link/pushing/writer"
	"github.com/hawserio/hawser/link/recovery/rewind"
	"github.com/hawserio/hawser/link/recovery/standing"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/access"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/offsetplan"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/state/topicplan"
	"github.com/hawserio/hawser/meta"
)

// A push takes a topic through stages, such as LOCKING, COPYING and OPENING, and hawser can crash in any of them. So a command only stores what the
// user wants, and the runner does the work in a loop. In each step, it reads the stored pushes, and goes through the stages in their order. It calls
// the work of a stage once for all pushes in that stage, so that a thousand topics share their requests. The work returns which pushes may go on,
// and the tracker stores that before their next stage begins.
//
// A push that fails stays in its stage, and a later step repeats the work. So all work must be safe to repeat.

const (
	// restIdle is the time between steps while pushes only wait for new records.
	restIdle = 100 * time.Millisecond
	// restFollowed replaces restIdle while the leaders push new records by themselves. It is longer, because each step visits all partitions.
	restFollowed = time.Second
	// retryAfter is how long a push waits after an error.
	retryAfter = 500 * time.Millisecond
	// stepMax limits the time for one stage of all pushes.
	stepMax = 10 * time.Minute
)

// Link is what pushes need of the link that they belong to.
type Link interface {
	Settings() settings.Settings
	// Blocked says why nothing can be asked of the other cluster now, if that is so.
	Blocked() (mirror.Problem, bool)
	// LaggingOver returns those mirror topics of another link that have not had all records of their sources lately.
	LaggingOver(ctx context.Context, link kafka.TopicID, mirrors []stored.Mirror) []stored.Mirror
	// CaughtUpOnceOver returns those mirror topics of another link that have had all records of their sources.
	CaughtUpOnceOver(ctx context.Context, link kafka.TopicID, mirrors []stored.Mirror) []stored.Mirror
	// RefillOver has a mirror topic of another link fetch its freed records again, from an offset of each partition on.
	RefillOver(ctx context.Context, m stored.Mirror, from []kafka.Offset) error
	// CompleteAtOver returns when the mirror topics of another link have last had all records of their sources. It lacks those that never have.
	CompleteAtOver(ctx context.Context, link kafka.TopicID, mirrors []stored.Mirror) map[kafka.TopicID]time.Time
	// Heard is that of carry.Link.
	Heard(ctx context.Context, topics []kafka.TopicID) (map[kafka.TopicID][]offsetplan.GroupPosition, error)
	// Loop says how a topic would become a mirror of itself if it mirrored a source topic with these configs. It is empty if it would not.
	Loop(ctx context.Context, topic, source string, configs map[string]string) string
	// SourceOf returns the source of another link, which must only be read.
	SourceOf(link kafka.TopicID) (source.Target, error)
	// RewinderOf returns what plans the failovers of another link, or nil while that link is starting.
	RewinderOf(link kafka.TopicID) *rewind.Rewinder
	// WereDeletedOver is guard.Guard.WereDeleted for the source of another link.
	WereDeletedOver(ctx context.Context, link kafka.TopicID, lacking int) bool
	// LackingOnStandby returns the topics whose old records the standby of a pair lacks, as far as the last check of the pair has found.
	LackingOnStandby() []string
	// HasAgent reports whether an agent can write the copies now.
	HasAgent() bool
	// Wake makes the link read what is stored.
	Wake()
	// MirrorLag says what a mirror topic of any link still lacks of its source. It is empty if nothing, and for other topics.
	MirrorLag(ctx context.Context, topic kafka.TopicID) string
	// SourceNames returns access.Move.OnSource for the move that names the link, or nil if its source cannot be read.
	SourceNames(context.Context) access.Names
	// Uncopied returns the topics of a pair's standby that the pair selects, and that are no copies. The live Kafka may have them too.
	Uncopied(context.Context) ([]string, error)
	// Originals describes the source topics of present or former mirror topics of any link, as far as they can be read.
	Originals(ctx context.Context, topics []*meta.Topic) map[kafka.TopicID]pushplan.Target
}

// Runner carries out the pushes and failbacks of one link, on the broker that coordinates the link. It reads from their records what to do next,
// so a restart continues where it was. All pushes in one stage share their requests.
type Runner struct {
	Schemas Schemas // nil for none

	*tracker
	assessor *assessor
	copier   *copier
	granter  *granter
	locker   *locker
	prober   *prober
	stager   *stager
	standby  *standby
	work     map[pushplan.Stage]work

	strandedAt, weighedAt time.Time // when findStranded and weighMove have last looked. Only RunMove uses them

	wakes     chan struct{}      // room for one
	isLooking atomic.Bool        // during LookInTime
	trying    sync.Mutex         // held during a trial
	interrupt context.CancelFunc // ends the current step; guarded by mu

	stakes      map[kafka.TopicID]stakes  // of the topics of a move. RunMove replaces it, with mu
	returnWakes chan struct{}             // room for one
	moveWakes   chan struct{}             // room for one
	refusals    map[kafka.TopicID]refusal // of the topics of a move; guarded by mu
}

// NewRunner makes the runner of a link. Run runs it.
func NewRunner(leader *writer.Leader, link Link, name string) *Runner {
	of := carry.Link{Broker: leader.Broker, ID: leader.Link, Name: name, Settings: link.Settings, Heard: link.Heard}
	t := &tracker{broker: leader.Broker, leader: leader, link: link, id: leader.Link, name: name,
		fences: &fence.Keeper{Broker: leader.Broker, Link: leader.Link, Name: name, Connect: leader.Connect, Settings: link.Settings,
			IsOpen: carry.IsOpen},
		groups: carry.Groups(of), access: carry.Access(of), lives: map[kafka.TopicID]*live{}}
	t.turn = make(chan struct{}, 1)
	t.late = time.NewTimer(lateAfter)
	r := &Runner{tracker: t, wakes: make(chan struct{}, 1), moveWakes: make(chan struct{}, 1), refusals: map[kafka.TopicID]refusal{}}
	r.returnWakes = make(chan struct{}, 1)
	t.cuts = &standing.Cutter{Broker: leader.Broker, Target: leader.Link, Rewinder: link.RewinderOf, Wake: r.noteCut, Pass: r.passCut}
	r.assessor = &assessor{tracker: t, surveys: map[surveyKey]*survey{}}
	r.prober = &prober{tracker: t}
	r.stager = &stager{tracker: t}
	r.granter = &granter{tracker: t}
	r.standby = &standby{tracker: t, granter: r.granter}
	r.locker = &locker{tracker: t, granter: r.granter}
	shapes := &shaper{tracker: t}
	fills := &filler{tracker: t, locker: r.locker, shaper: shapes}
	prepares := &preparer{tracker: t, assessor: r.assessor, filler: fills, prober: r.prober, shaper: shapes, stager: r.stager}
	r.copier = &copier{tracker: t, assessor: r.assessor, filler: fills, shaper: shapes, stager: r.stager, standby: r.standby}
	finishes := &finisher{tracker: t, granter: r.granter, filler: fills, prober: r.prober, shaper: shapes, stager: r.stager, standby: r.standby}
	t.fences.Pushes = r.standby
	r.work = map[pushplan.Stage]work{pushplan.Locking: r.locker.lock, pushplan.Checking: prepares.check, pushplan.Saving: prepares.save,
		pushplan.Deleting: prepares.deleteTargets, pushplan.Preparing: r.locker.granted(prepares.prepare),
		pushplan.Copying: r.copier.copy, pushplan.Draining: r.copier.drain,
		pushplan.HandingOver: finishes.handOver, pushplan.Opening: finishes.open, pushplan.Fetching: r.stager.fetch, pushplan.Canceling: finishes.undo}
	return r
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
	var beside sync.WaitGroup
	defer beside.Wait()
	beside.Go(func() { r.besideSteps(ctx) })
	beside.Go(func() { r.extraRounds(ctx) })
	beside.Go(func() { r.cuts.Run(ctx) })
	beside.Go(func() { r.watchCharge(ctx) })
	beside.Go(func() { r.sampleStandby(ctx) })
	beside.Go(func() { r.keepLiveUndo(ctx) })
	r.fences.Begin()
	for ctx.Err() == nil {
		step, cancel := context.WithCancel(ctx)
		r.mu.Lock()
		r.interrupt = cancel
		r.mu.Unlock()
		began := r.broker.Now()
		rest := time.NewTimer(r.Step(step))
		cancel()
		r.mu.Lock()
		r.endedStepBegan = began
		r.mu.Unlock()
		r.gatherNewPushes(ctx, began)
		select {
		case <-ctx.Done():
		case <-r.wakes:
		case <-rest.C:
		}
		rest.Stop()
	}
}

// gatherNewPushes rests after a step that has worked on new locks. A large link begins its pushes in many transactions, each of which wakes the
// runner, and each step for new locks reads all ACLs and writes the whole undo.
func (r *Runner) gatherNewPushes(ctx context.Context, stepBegan time.Time) {
	if rest := stored.RestAfterLook(r.broker.Metadata.Image()); rest > 0 && !r.locker.lockedAt.Before(stepBegan) {
		backoff.Sleep(ctx, 2*rest)
	}
}

// work is that of a stage which needs the target. It gets pushes with the same credentials. Its transitions count also beside an error.
type work func(ctx context.Context, target source.Target, jobs []*job) ([]transition, error)

// Step takes each push as far as it gets without waiting, and says how long to rest. What does not need the other cluster comes first.
func (r *Runner) Step(ctx context.Context) (rest time.Duration) {
	r.busy = false
	r.fences.Tidy()
	if r.broker.Metadata.Image().Restore.Waits(r.id) {
		return r.awaitRestore(ctx)
	}
	if r.standby.pairHasEnded() {
		return r.leaveStandby(ctx)
	}
	if !r.tidy(ctx) {
		r.fences.Look(ctx)
		return r.fences.Step(ctx)
	}
	idle := !slices.ContainsFunc(stored.PushesOver(r.broker.Metadata.Image(), r.id), hasWork) // the records of a drill stay for good
	r.thaw(ctx)
	r.stager.replace(ctx, r.jobs(pushplan.Replacing))
	r.fences.Look(ctx)
	if !r.standby.maySteer(ctx) || !r.mayFinishOpening(ctx) || !r.lookAfterAbsence(ctx) {
		return retryAfter
	}
	for _, row := range pushplan.StageTable() {
		byLogin := r.due(ctx, row.Stage)
		for _, login := range slices.Sorted(maps.Keys(byLogin)) {
			if !r.standby.maySteer(ctx) { // an earlier stage may have waited long
				return retryAfter
			}
			err := r.runStage(ctx, row.Stage, byLogin[login])
			if ctx.Err() != nil {
				return 0
			}
			for _, j := range inStage(byLogin[login], row.Stage) {
				r.failed(ctx, j, err)
			}
		}
	}
	r.keepWaitingLocked(ctx)
	r.storeStarts(ctx)
	r.renewCopies(ctx)
	if r.standby.pairHasEnded() {
		return 0
	}
	r.granter.syncInTime(ctx)
	r.standby.storePairUndo(ctx, r.standby.shown.At)
	rest = r.fences.Step(ctx)
	switch {
	case r.busy:
		return 0
	case idle:
		return rest
	case r.allFollowed():
		return min(rest, restFollowed)
	}
	return restIdle
}

// allFollowed reports whether the pushes need their rounds only to show and store their progress.
func (r *Runner) allFollowed() bool {
	img := r.broker.Metadata.Image()
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, rec := range img.Pushes {
		l := r.lives[rec.Run]
		onlyCopies := stored.StageOf(rec) == pushplan.Copying && !rec.Finish
		followed := onlyCopies && l != nil && l.followed && l.keepsUp
		if rec.Link == r.id && hasWork(rec) && !followed {
			return false
		}
	}
	return true
}

// hasWork reports whether a push still runs, or has left a staging topic to remove.
func hasWork(rec *meta.Push) bool { return !stored.StageOf(rec).Ended() || rec.Staging != "" }

// due returns the pushes that can do the work of a stage now, by their credentials.
func (r *Runner) due(ctx context.Context, stage pushplan.Stage) map[string][]*job {
	if r.work[stage] == nil {
		return nil
	}
	byLogin := map[string][]*job{}
	for _, j := range r.jobs(stage) {
		r.noteCommand(j)
		wouldWrite := j.method().Writes() && stored.Running(j.Push) && !stage.HoldsCommits()
		if err := topicplan.MayChange(j.Target.Name); err != nil && wouldWrite {
			r.end(ctx, pushplan.OnError, j, errcode.Problem(err)) // an earlier version has begun a push to an internal topic
		} else if !r.postponed(j) && !awaitsFence(r.broker.Metadata.Image(), j.Push) && r.hasSchemas(ctx, j) {
			byLogin[j.Login] = append(byLogin[j.Login], j)
		}
	}
	return byLogin
}

// runStage does the work of a stage for pushes with the same credentials, and stores the result. Someone may have changed the target since the last
// step, so it first looks whether each push may still go on.
func (r *Runner) runStage(ctx context.Context, stage pushplan.Stage, jobs []*job) error {
	bounded, cancel := context.WithTimeout(ctx, stepMax)
	defer cancel()
	target, err := r.leader.Connect(logins.Login{Name: jobs[0].Login})
	if err == nil {
		err = r.locker.followLogin(bounded, target, jobs)
	}
	if err == nil {
		jobs, err = r.watched(bounded, target, jobs)
	}
	if err == nil {
		jobs, err = r.reconsider(bounded, target, stage, jobs)
	}
	if err != nil || len(jobs) == 0 {
		return err
	}
	r.locker.keepLocks(bounded, jobs)
	if r.standby.pairHasEnded() { // the look at the locks has found that
		return nil
	}
	if err := r.watchGroups(bounded, target, jobs); err != nil {
		return err
	}
	if err := r.openDiverged(bounded, target, jobs); err != nil {
		return err
	}
	jobs = slices.DeleteFunc(inStage(jobs, stage), (*job).isHalted)
	if len(jobs) == 0 {
		return nil
	}
	transitions, err := r.work[stage](bounded, target, jobs)
	createsTopics := stage == pushplan.Locking || stage == pushplan.Preparing
	if bounded.Err() != nil && createsTopics { // the request can still arrive
		for _, j := range jobs {
			r.fences.Interrupted(j.Target.Name)
		}
	}
	r.conclude(ctx, stage, transitions)
	return err
}
