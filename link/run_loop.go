package link

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/internal/wakeup"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/check/readiness"
	"github.com/hawserio/hawser/link/check/verify"
	"github.com/hawserio/hawser/link/clients"
	"github.com/hawserio/hawser/link/clients/forward"
	"github.com/hawserio/hawser/link/local/logins"
	"github.com/hawserio/hawser/link/local/outage"
	"github.com/hawserio/hawser/link/mirroring/connection"
	"github.com/hawserio/hawser/link/mirroring/create"
	"github.com/hawserio/hawser/link/mirroring/progress"
	"github.com/hawserio/hawser/link/mirroring/recopy"
	"github.com/hawserio/hawser/link/mirroring/task"
	"github.com/hawserio/hawser/link/pushing/push"
	"github.com/hawserio/hawser/link/pushing/writer"
	"github.com/hawserio/hawser/link/recovery/guard"
	"github.com/hawserio/hawser/link/recovery/rehearsal"
	"github.com/hawserio/hawser/link/recovery/rewind"
	"github.com/hawserio/hawser/link/recovery/stranded"
	"github.com/hawserio/hawser/link/schemas"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/moveplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/switchover/back"
	"github.com/hawserio/hawser/link/switchover/failover"
	"github.com/hawserio/hawser/link/switchover/protect"
	"github.com/hawserio/hawser/link/switchover/reverse"
	"github.com/hawserio/hawser/link/switchover/rolechange"
	"github.com/hawserio/hawser/meta"
)

// runner runs one link. Its parts have their own state and locks. One goroutine (loop) makes what runs match what is stored. It never asks the
// source anything, so a failed source cannot delay a failover.
type runner struct {
	ls   *Links
	id   kafka.TopicID
	name string
	// isHidden says that the link only serves the returns of a move.
	isHidden bool
	// inCharge ends when a reversal has replaced the link. It then only keeps its fence. Its name stays the one that users know.
	inCharge context.Context
	retire   context.CancelFunc
	mirrors  bool // its mode lets it have mirror topics

	// For each partition that this broker leads:
	remote     *connection.Cluster  // the connection to the other cluster
	partitions *progress.Partitions // fetches mirror partitions, and knows how far they are
	verifier   *verify.Leader
	pusher     *writer.Leader
	targets    *logins.Connections
	clients    *clients.Link

	// Once for the link, on the broker that coordinates it:
	tasks      *task.Tasks
	schemas    *schemas.Syncer
	creation   *create.Mirrors
	roles      *rolechange.Runner // reversals and restores
	pushes     *push.Runner       // pushes and failbacks
	reversal   *reverse.Runner    // makes the old Kafka of a pair the standby
	returns    *back.Runner       // the failbacks of moved topics
	stranded   *stranded.Watcher
	checker    *readiness.Checker
	stops      failover.Stops
	outages    *outage.Keeper
	whole      *protect.Runner  // the failover and failback of the whole link
	rewinder   *rewind.Rewinder // the recovery window, and failovers that use it
	hidden     *transactionSync
	guard      *guard.Guard // keeps what the source loses
	promotions failover.Promotions
	deletions  *recopy.Deletions // used by loop alone

	notes  notes
	here   looks         // of loop
	duty   duty          // runs while this broker coordinates the link
	checks chan struct{} // room for one: look at promotions now
	copies chan struct{} // room for one: look at mirror topics that may have missed deletions now
	cancel context.CancelFunc
	wait   sync.WaitGroup
	// storing counts the commands that are being stored, in several transactions. No stop begins meanwhile. So a command stops fetching on all its
	// topics before it decides about any of them (rule P5). Reversals are not woken either, because each must see the others (rule R10).
	storing atomic.Int32
	// targetMembers is nil unless the link has a target, and cannot read its source.
	targetMembers atomic.Pointer[moveplan.Members]
}

func newRunner(ls *Links, img *meta.Image, rec *meta.Link) *runner {
	if successor := img.Links[rec.ReplacedBy]; successor != nil {
		rec = new(*rec)
		rec.Name = successor.Name
	}
	r := &runner{
		ls: ls, id: rec.ID, name: rec.Name, isHidden: !rec.ReturnOf.IsZero(), mirrors: canMirror(rec),
		here: newLooks(), checks: make(chan struct{}, 1), copies: make(chan struct{}, 1),
		duty: duty{looks: newLooks()}, notes: newNotes(),
	}
	r.inCharge, r.retire = context.WithCancel(context.Background())
	r.remote = connection.New(ls.local, rec, r)
	r.partitions = progress.New(ls.broker, fetchLink{r.remote, r}, rec.ID, rec.Name, ls.env.NewPool, ls.env.RPOFile)
	r.verifier = &verify.Leader{Broker: ls.broker, Link: rec.ID, Source: r.remote.Source, Pair: r.verifyPair}
	r.creation = &create.Mirrors{Broker: ls.broker, Remote: r.remote, Link: creatingLink{r}, ID: rec.ID, Name: rec.Name,
		ReplicationFactor: ls.env.ReplicationFactor, ServesReturns: r.isHidden}
	r.schemas = r.newSchemas()
	r.tasks = task.New(ls.broker, r.remote, creatingLink{r}, func() task.Roles { return r.roles }, r.schemas, rec.ID, rec.Name)
	procedures := r.procedures()
	r.roles = rolechange.NewRunner(ls.roles, procedures, rec.ID, rec.Name)
	r.targets = &logins.Connections{Broker: ls.broker, Link: rec.ID, Dial: r.remote.DialTarget}
	r.pusher = &writer.Leader{Broker: ls.broker, Link: rec.ID, Connect: r.targets.Connect}
	r.verifier.Pushed = r.pusher.Verify
	r.pushes = push.NewRunner(r.pusher, pushingLink{procedures}, rec.Name)
	r.returns = back.NewRunner(r.pusher, returningLink{pushingLink{procedures}}, rec.Name)
	r.reversal = reverse.NewRunner(r.pusher, reversingLink{r}, rec.Name)
	r.tasks.Leftovers = r.leftovers
	r.pushes.Schemas = r.schemas
	r.pushes.Blind = r.ls.Arrivals().Blind
	r.stranded = &stranded.Watcher{Broker: ls.broker, Link: rec.ID, Name: rec.Name, Source: r.readableSource, Back: r.sourceBack, Target: ls.clusterOf}
	r.checker = r.newChecker()
	r.clients = clients.NewLink(ls.Front, rec.ID, r.remote, forward.New(ls.broker, procedures, rec.ID, rec.Name))
	r.rewinder, r.hidden = r.newRewinder(), &transactionSync{runner: r, failed: map[string]string{}}
	r.guard = guard.New(ls.broker, guardedLink{r}, rec.ID, rec.Name)
	r.tasks.GuardWith(r.guard)
	r.outages = r.newOutages()
	r.stops = failover.Stops{Broker: ls.broker, Link: procedures, Name: rec.Name, ID: rec.ID, Rewind: r.rewindAndRecord}
	r.promotions = failover.Promotions{Broker: ls.broker, Link: procedures, Name: rec.Name}
	r.deletions = recopy.NewDeletions(ls.broker, procedures, rec.Name)
	r.whole = r.newSwitchover()
	return r
}

func (r *runner) procedures() procedureLink {
	return procedureLink{Cluster: r.remote, Partitions: r.partitions, Tasks: r.tasks, notes: &r.notes, runner: r}
}

// readableSource returns the source if it responds, and nil otherwise.
func (r *runner) readableSource() stranded.Source {
	src, err := r.remote.Source()
	if err == nil && r.remote.Reachable() {
		return src
	}
	return nil
}

func (r *runner) sourceBack() time.Time {
	if h := r.remote.Health(); h.State == mirror.LinkActive {
		return h.Since
	}
	return time.Time{}
}

// fetchLink is a link as the fetching of its partitions uses it.
type fetchLink struct {
	*connection.Cluster
	runner *runner
}

func (l fetchLink) Wake() { l.runner.Wake() }

// start runs the link until ctx ends or close is called. coordinates says whether this broker coordinates it.
func (r *runner) start(ctx context.Context, coordinates bool) {
	ctx, r.cancel = context.WithCancel(ctx)
	r.configure()
	r.partitions.Recall()
	r.duty.begin(ctx)
	if coordinates {
		r.coordinate()
	}
	copyAgain := func(ctx context.Context) {
		recopy.NewRunner(r.ls.broker, r.procedures(), r.id, r.name).Run(ctx, r.copies)
	}
	for _, run := range []func(context.Context){r.loop, r.remote.Run, r.partitions.Run, r.pusher.Follow, copyAgain, r.clients.OfferBootstrap} {
		r.wait.Go(func() { run(ctx) })
	}
}

// coordinate starts the work of the link's coordinator. duty.leave ends it.
func (r *runner) coordinate() {
	list := []func(context.Context){r.tasks.Run, r.promoteLoop, r.roles.Run, r.stranded.Run, r.watchCommits, r.watchTargetMembers, r.checker.Run}
	list = append(list, r.mirrorCopies, r.clients.Decide, r.clients.IDs.Run, r.clients.Census.Run, r.clients.Census.WatchSource)
	list = append(list, r.keepWaiting, r.dropDeletedCopies)
	list = append(list, r.keepWindow, r.guard.Run, r.hidden.run, rehearsal.Leases{Broker: r.ls.broker, Link: r.id}.Run)
	list = append(list, r.outages.Run, r.whole.Run, r.whole.RunChecks, r.pushes.RunMove, r.pushes.RunReturns, r.returns.Run, r.expireKept, r.endOverlaps)
	if r.isHidden { // nobody sees its checks, and it has no clients
		list = []func(context.Context){r.tasks.Run, r.promoteLoop, r.pushes.RunMove, r.pushes.RunReturns}
	}
	if !r.isAlone() {
		list = append(list, func(ctx context.Context) {
			r.deletions = recopy.NewDeletions(r.ls.broker, r.procedures(), r.name) // another broker may have coordinated the link meanwhile
			r.duty.looks.run(ctx, r.ls.env.Metadata.Image, r.lookAfterLink)
		})
	}
	var always []func(context.Context)
	if r.mirrors { // its pushes have its fences
		always = append(always, r.pushes.Run)
	} else {
		list = append(list, r.pushes.Run)
	}
	r.duty.take(append(always, r.reversal.Run, r.reversal.AwaitOldKafka, r.whileInCharge(list)))
}

// isAlone reports whether no other broker shares the work for the link.
func (r *runner) isAlone() bool { return r.ls.env.Cluster == nil }

// close ends everything of the link and waits.
func (r *runner) close() {
	r.cancel()
	r.retire()
	r.duty.end()
	r.wait.Wait()
	r.clients.Forwarder.Close()
	r.verifier.Close()
	r.targets.Close()
	r.partitions.Close()
	r.remote.Close()
}

// Wake makes the link look again at what is stored.
func (r *runner) Wake() {
	wakeup.Send(r.here.wakes)
	wakeup.Send(r.duty.looks.wakes)
	r.clients.Wake()
}

// hurry is Wake for urgent changes.
func (r *runner) hurry() {
	wakeup.Send(r.here.urgent)
	wakeup.Send(r.duty.looks.urgent)
}

// HealthChanged implements connection.Owner.
func (r *runner) HealthChanged() {
	r.hurry()
	r.tasks.Poke()
}

func (r *runner) loop(ctx context.Context) { r.here.run(ctx, r.ls.env.Metadata.Image, r.reconcile) }

// reconcile makes what runs match what is stored, once.
func (r *runner) reconcile(ctx context.Context) {
	r.clients.Forwarder.Follow()
	r.configure()
	r.remote.OpenConnections(ctx)
	img := r.ls.env.Metadata.Image()
	mirrors := stored.Mirrors(img, r.id)
	if r.inCharge.Err() != nil { // its topics are about to be deleted
		r.partitions.Assign(img, nil)
		r.pusher.Forget(img)
		return
	}
	r.partitions.Assign(img, stored.WithHidden(img, r.id, mirrors))
	if r.isAlone() {
		r.stopMirrors(ctx, img, mirrors)
	}
	r.pusher.Forget(img)
	r.rewinder.NoteArrivals(img)
	r.returns.Wake()
	if !canMirror(cmp.Or(img.Links[r.id], &meta.Link{})) {
		r.pushes.WakeMove()
	} else if target := r.targetRunner(img); target != nil {
		target.pushes.WakeMove()
	}
	r.notes.forgetGone(r.ls.env.Metadata.Image())
	r.targets.CloseUnused()
	r.partitions.StoreLost(ctx)
	r.partitions.LowerOffsets(ctx)
	r.partitions.StoreFailed(ctx, mirrors)
	if r.isAlone() {
		r.lookAfterMirrors(ctx, img, mirrors)
	}
}

// lookAfterLink does what reconcile leaves to the broker that coordinates the link. It has its own loop, because it waits for other brokers.
func (r *runner) lookAfterLink(ctx context.Context) {
	img := r.ls.env.Metadata.Image()
	mirrors := stored.Mirrors(img, r.id)
	r.stopMirrors(ctx, img, mirrors)
	r.lookAfterMirrors(ctx, img, mirrors)
}

// stopMirrors makes STOPPING mirror topics writable, and partitions that were offline when their topic was stopped.
func (r *runner) stopMirrors(ctx context.Context, img *meta.Image, mirrors []stored.Mirror) {
	r.finishStops(ctx, mirrors)
	if back := r.stops.Back(ctx, img, mirrors); len(back) > 0 {
		resume := r.roles.Pause()
		r.stops.OpenLate(ctx, back)
		resume()
	}
}

// lookAfterMirrors starts the coordinator's other work on mirror topics.
func (r *runner) lookAfterMirrors(ctx context.Context, img *meta.Image, mirrors []stored.Mirror) {
	r.schemas.Notice()
	r.tasks.SyncFirst(ctx, mirrors)
	r.tasks.HurryShapes(ctx, mirrors)
	if r.deletions.Watch(ctx, mirrors) {
		wakeup.Send(r.copies)
	}
	r.removeOrphans(ctx, img)
	waits := func(m stored.Mirror) bool {
		return m.State == mirror.PendingStopped || r.creation.Unfinished(img, m) || stored.Underway(img, m.Rec)
	}
	if slices.ContainsFunc(mirrors, waits) {
		wakeup.Send(r.checks)
	}
	if r.storing.Load() == 0 && slices.ContainsFunc(mirrors, func(m stored.Mirror) bool { return rolechange.Unfinished(img, m.Rec) }) {
		r.roles.Wake()
	}
}

// configure applies the stored configs, and the link's share of the memory. It connects again only if the connection's configs have changed.
func (r *runner) configure() {
	change, is := r.remote.Configure(r.ls.env.Metadata.Image().Links[r.id], r.ls.memory.Load())
	if !is {
		return
	}
	if change.Reconnect {
		r.partitions.Close() // first: two pools must never append to one partition
		if src := r.remote.Connect(); src != nil {
			r.partitions.Open(src)
		}
	} else if change.Before.Fetch != change.Now.Fetch {
		r.partitions.Reconfigure()
	}
	if !change.First {
		r.tasks.Reconfigured(change.Before, change.Now)
		r.remote.Check()
	}
}

// finishStops makes STOPPING mirror topics writable, unless a command that stops several of them is still being stored (rule P5).
func (r *runner) finishStops(ctx context.Context, mirrors []stored.Mirror) {
	stopping := slices.DeleteFunc(slices.Clone(mirrors), func(m stored.Mirror) bool { return m.State != mirror.Stopping })
	if len(stopping) == 0 || r.storing.Load() > 0 {
		return
	}
	defer r.roles.Pause()()
	r.stops.Finish(ctx, stopping)
}

const (
	// promoteEvery is how often promotions are checked.
	promoteEvery = 500 * time.Millisecond
	// creationMax limits the time for finishing creations that were interrupted.
	creationMax = time.Minute
)

// promoteLoop checks PENDING_STOPPED mirror topics until they have all that their sources have, and finishes interrupted creations.
func (r *runner) promoteLoop(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-r.checks:
		}
		bounded, cancel := context.WithTimeout(ctx, creationMax)
		r.creation.Finish(bounded)
		cancel()
		r.clients.Forwarder.Promote(ctx, r.promotions.Confirmed(r.id), r.promotions.Check)
		r.noteUnderway(ctx)
		if !backoff.Sleep(ctx, promoteEvery) {
			return
		}
	}
}

// removeOrphans removes records whose topic was deleted.
func (r *runner) removeOrphans(ctx context.Context, img *meta.Image) {
	orphans := func(img *meta.Image) (list []meta.Change) {
		for id, rec := range img.Mirrors {
			if rec.Link == r.id && img.Topics[id] == nil && len(list) < stored.BatchMax {
				list = append(list, meta.DeleteMirror(id))
			}
		}
		return list
	}
	if len(orphans(img)) == 0 {
		return
	}
	err := r.ls.env.Metadata.Update(ctx, func(img *meta.Image) ([]meta.Change, error) { return orphans(img), nil })
	if err != nil && ctx.Err() == nil {
		r.ls.env.Logger.Warn("cannot remove the records of deleted mirror topics yet", "link", r.name, "error", err)
	}
}
