package push

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/logins"
	"github.com/hawserio/hawser/link/pushing/carry"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/remote/undo"
	"github.com/hawserio/hawser/link/state/access"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/footprint"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

const (
	// surveyEvery is how often a move reads what its target has, while it has nothing to change. A refused ACL is tried again as often.
	surveyEvery = 30 * time.Second
	// grantRounds limits the decisions of one sync. Each can remove what the last has replaced, or do without what the target has refused.
	grantRounds = 6
	// askSourceMax limits the time for which the pushes of a move wait for its source.
	askSourceMax = 5 * time.Second
)

// granter gives the target the ACLs and quotas of applications. Only Step uses it, except for shown.
type granter struct {
	*tracker
	dueAt, surveyedAt, refusedAt time.Time
	stepMs                       int64 // when the last step of a pair's switch began that has made a sync due

	target     access.Target
	bound      *bool // the result of access.Trial
	onSource   access.Names
	refused    map[aclplan.ACL]string
	last       *access.Copies // nil before the first decision
	spared     []aclplan.ACL  // see access.Move
	sparedAt   time.Time
	decided    access.Facts         // of the last decision
	changes    int                  // counts the decisions that have changed the target, or what the undo of a pair must have
	waiting    []aclplan.ACLChange  // the result of atRelease after the last decision
	inUndo     map[aclplan.ACL]bool // the barriers that the last update of the undo has listed
	isUpgraded bool                 // all brokers can read barriers

	shown accessState // guarded by mu
}

// syncInTime copies ACLs to the target once in each acl.sync.ms, while topics are pushed. A move does that for as long as it has its link,
// and copies quotas too.
func (g *granter) syncInTime(ctx context.Context) {
	now, set := g.broker.Now(), g.link.Settings()
	pushes := set.Push.ACLs.Enabled && slices.ContainsFunc(stored.PushesOver(g.broker.Metadata.Image(), g.id), stored.Running)
	// What only the standby of a pair has when it becomes live stays its own, so each step of a switch looks at its ACLs again.
	if img := g.broker.Metadata.Image(); stored.IsPair(img.Links[set.Push.Move]) && stored.StepOf(img, set.Push.Move).Open() {
		if stepMs := img.Switchovers[set.Push.Move].StepMs; stepMs != g.stepMs {
			g.stepMs, g.dueAt = stepMs, now
		}
	}
	if set.Paused || now.Before(g.dueAt) || set.Push.Move.IsZero() && !pushes {
		return
	}
	g.dueAt = now.Add(set.Push.ACLs.Period)
	target, err := g.leader.Connect(logins.Login{})
	if err == nil {
		var done bool
		if done, err = g.sync(ctx, target); !done && err == nil {
			g.dueAt = now.Add(retryAfter)
		}
		g.syncQuotas(ctx, target)
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	g.shown.aclsError = mirror.Problem{}
	if err != nil && ctx.Err() == nil {
		g.shown.aclsError = g.syncProblem(err)
	}
}

// sync reports whether all brokers of the target have the ACLs that they can have now.
func (g *granter) sync(ctx context.Context, target source.Target) (done bool, _ error) {
	if now := g.broker.Now(); now.Sub(g.refusedAt) >= surveyEvery {
		g.refused, g.refusedAt = map[aclplan.ACL]string{}, now
	}
	for range grantRounds {
		shown, changed, err := g.round(ctx, target)
		switch refused := source.RefusedACLs(err); {
		case len(refused) > 0:
			maps.Copy(g.refused, refused)
		case err != nil:
			return false, fmt.Errorf("sync ACLs: %w", err)
		case !shown || !changed:
			return shown, nil
		}
	}
	return false, nil
}

func (g *granter) round(ctx context.Context, target source.Target) (shown, changed bool, _ error) {
	set := g.link.Settings().Push
	moves := !set.Move.IsZero()
	if !set.ACLs.Enabled && !moves {
		return true, false, nil
	}
	seen, err := target.ACLs(ctx)
	// The check names a missing authorizer, where it can be acknowledged.
	hasNone := moves && (kafka.CodeOf(err) == kafka.SecurityDisabled || !set.ACLs.Enabled && kafka.CodeOf(err) == kafka.ClusterAuthorizationFailed)
	if err != nil && !hasNone {
		return false, false, err
	}
	set.ACLs.Enabled = set.ACLs.Enabled && !hasNone
	facts, err := g.gather(ctx, target, set, seen)
	if err != nil {
		return false, false, err
	}
	g.addNewTopics(&facts)
	facts.Refused = g.refused
	if facts.LacksNetworks, err = target.LacksNetworks(ctx, facts.Source); err != nil {
		return false, false, err
	}
	copies, err := g.decide(ctx, target, facts)
	if err == nil {
		err = g.access.StoreGroups(ctx, facts)
	}
	if err != nil {
		return false, false, err
	}
	g.noteDecision(facts, copies)
	if hasNone {
		return true, false, nil
	}
	// Only the end of a push makes sure that the entry of the trial is gone.
	tries := g.target.Undecided && slices.ContainsFunc(stored.PushesOver(g.broker.Metadata.Image(), g.id), stored.Running)
	if trial := access.Trial(g.target.Principal); tries && trial.Principal != "" && g.refused[trial] == "" {
		shown, err = g.tryDeny(ctx, target, facts, trial)
		return shown, true, err
	}
	if err := g.checkPossible(copies); err != nil {
		return false, false, err
	}
	wanted := aclplan.WithoutACLs(copies.Wanted, copies.Refused())
	before := g.changes
	if shown, err = g.fences.Copy(ctx, target, seen, wanted, g.target.Principal); err == nil {
		err = g.report(ctx, copies, set)
	}
	hasNewOwners := g.changes != before
	changed = differs(facts, copies) || hasNewOwners && copies.AwaitsOwners()
	if changed {
		g.changes++
	}
	return shown, changed, err
}

// errStandbyWasLive keeps a standby from getting ACLs again that were revoked while it was live (rule B9).
var errStandbyWasLive = errcode.New(mirror.InvalidRequest, "hawser first looks for access that was revoked on the standby while that was live. "+
	"Both Kafkas must answer for that")

// gather returns the facts that are stored. The link to a standby first takes over what it must remove there, or what its predecessors have left.
func (g *granter) gather(ctx context.Context, target source.Target, set settings.Push, seen []aclplan.ACL) (access.Facts, error) {
	read := func() access.Facts {
		facts := carry.ACLFacts(g.fences.View(g.broker.Metadata.Image()), set, seen)
		maps.Copy(facts.Locks, g.fences.Doubted())
		return facts
	}
	if err := g.recall(ctx, target); err != nil {
		return access.Facts{}, err
	}
	facts := read()
	if inherited, err := g.access.Inherit(ctx, target, facts); err != nil {
		return facts, err
	} else if inherited {
		facts = read()
	}
	if facts.Pair == nil {
		return facts, nil
	}
	if !facts.Pair.Switched && stored.OwnersOf(g.broker.Metadata.Image(), set.Move).StandbyWasLive {
		return facts, errStandbyWasLive
	}
	facts.Pair.Adds, facts.Pair.InUndo = set.ACLs.Enabled && g.mayStoreAdditions(ctx), g.inUndo
	claimed := facts.Claims()
	facts.Copied = append(facts.Copied, claimed...)
	return facts, g.fences.Claim(ctx, claimed)
}

func (g *granter) mayStoreAdditions(ctx context.Context) bool {
	g.isUpgraded = g.isUpgraded || g.broker.Metadata.RequireUpgraded(ctx) == nil
	return g.isUpgraded
}

// recall reads the undo of a pair before the first decision. A failover must also work if that cannot be read.
func (g *granter) recall(ctx context.Context, target source.Target) error {
	link := g.pairLink()
	if g.last != nil || link == nil || link.Pair == nil || link.Pair.Undo == "" {
		return nil
	}
	reading, cancel := context.WithTimeout(ctx, pairUndoMax)
	defer cancel()
	if u, err := undo.Read(reading, target, link.Pair.Undo); err == nil && u.Vouched && u.Owners != nil && g.mayStoreAdditions(ctx) {
		return g.access.Recall(ctx, *u.Owners)
	}
	return nil
}

// differs reports whether a decision changes the target or the record.
func differs(facts access.Facts, copies access.Copies) bool {
	seen, wanted := aclplan.ACLSet(facts.Seen, true), aclplan.WithoutACLs(copies.Wanted, copies.Refused())
	return !slices.Equal(wanted, facts.Copied) || slices.ContainsFunc(wanted, func(a aclplan.ACL) bool { return !seen[a] })
}

func (g *granter) checkPossible(copies access.Copies) error {
	switch {
	case len(copies.Wanted) > access.CopiesMax:
		return kafka.Errorf(kafka.InvalidRequest, "%s", carry.TooManyACLs)
	case g.target.Default != access.Closed && g.target.Principal == "" && len(copies.Wanted) > 0:
		return kafka.Errorf(kafka.InvalidRequest, "they could shut hawser out, because it cannot tell its principal. Set %s on link '%s'",
			config.LoginPrincipal, g.name)
	}
	return nil
}

// decide reads both clusters again before each change of a move. Otherwise, an older reading will do.
func (g *granter) decide(ctx context.Context, target source.Target, facts access.Facts) (none access.Copies, _ error) {
	if facts.Move == nil {
		g.target = access.Target{}
		return access.Decide(facts), nil
	}
	if err := g.access.AddGroups(ctx, facts); err != nil {
		return none, errcode.Local(err)
	}
	g.findSpared(ctx, facts)
	facts.Move.Spared = g.spared
	facts.Source = aclplan.WithoutACLs(facts.Source, g.spared)
	if g.last != nil && g.last.NeedsNames() {
		g.readSource(ctx)
	}
	if g.broker.Now().Sub(g.surveyedAt) < surveyEvery {
		if copies := g.decideMove(facts); !differs(facts, copies) {
			return copies, nil
		}
	}
	found, err := carry.ReadTarget(ctx, target, g.link.Settings(), access.Probes{Principal: g.principal(ctx), ACLs: facts.Seen, Bound: g.bound})
	if err != nil {
		return none, err
	}
	g.target, g.surveyedAt, g.fences.OpenWithoutACLs = found, g.broker.Now(), found.Default == access.Open
	if slices.ContainsFunc(slices.Concat(facts.Source, facts.Copied), carry.NamesClients) {
		g.readSource(ctx)
	}
	return g.decideMove(facts), nil
}

// findSpared asks the source which revocations ACL sync has kept from this cluster, so that the status can name them. Without an answer, the last
// result stays.
func (g *granter) findSpared(ctx context.Context, facts access.Facts) {
	mayBeSpared := slices.DeleteFunc(slices.Clone(facts.Source), func(a aclplan.ACL) bool { return !access.LetsTransact(a) || !facts.Move.Moved.Owns(a) })
	if len(mayBeSpared)+len(g.spared) == 0 || g.broker.Now().Sub(g.sparedAt) < surveyEvery {
		return
	}
	g.sparedAt = g.broker.Now()
	from, err := g.link.SourceOf(g.link.Settings().Push.Move)
	if err != nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, askSourceMax)
	defer cancel()
	if originals, err := from.ACLs(ctx); err == nil {
		g.spared = aclplan.WithoutACLs(withNew(g.spared, mayBeSpared), originals)
	}
}

// readSource keeps the last names while the source is lost, because its topics must still open on the target.
func (g *granter) readSource(ctx context.Context) {
	if names := g.link.SourceNames(ctx); names != nil {
		g.onSource = names
	}
}

func (g *granter) decideMove(facts access.Facts) access.Copies {
	facts.Move.Target, facts.Move.OnSource = g.target, g.onSource
	if g.target.Undecided { // this closes the least
		facts.Move.Default = access.Open
	}
	copies := access.Decide(facts)
	if len(copies.Wanted) > access.CopiesMax { // early readers can wait for their patterns
		facts.Readable = nil
		return access.Decide(facts)
	}
	return copies
}

// principal returns that of the newest push with the link's credentials, which has asked the target.
func (g *granter) principal(ctx context.Context) (name string) {
	var since int64
	for _, p := range stored.PushesOver(g.broker.Metadata.Image(), g.id) {
		if p.Login == "" && p.SinceMs >= since {
			name, since = cmp.Or(p.Principal, name), p.SinceMs
		}
	}
	if name == "" {
		return g.Principal(ctx, nil)
	}
	return name
}

// tryDeny finds out whether ACLs bind hawser. The next decision does not want that entry, and so removes it.
func (g *granter) tryDeny(ctx context.Context, target source.Target, facts access.Facts, trial aclplan.ACL) (shown bool, err error) {
	seen := aclplan.ACLSet(facts.Seen, true)
	kept := slices.DeleteFunc(slices.Clone(facts.Copied), func(a aclplan.ACL) bool { return !seen[a] || a == trial })
	if shown, err = g.fences.Copy(ctx, target, facts.Seen, append(kept, trial), trial.Principal); !shown || err != nil {
		return false, err
	}
	allowed, err := carry.MayDescribe(ctx, target, trial.Resource)
	if err == nil {
		bound := !allowed
		g.bound, g.surveyedAt = &bound, time.Time{}
	}
	return true, err
}

// dropTemporary removes that entry for a move that is given up, and so gets no further decision. The barriers of a standby go with its last locks.
func (g *granter) dropTemporary(ctx context.Context, target source.Target) (gone bool, _ error) {
	img := g.broker.Metadata.Image()
	left := slices.DeleteFunc(footprint.Copied(img, g.id), func(a aclplan.ACL) bool { return a != access.Trial(a.Principal) })
	goesOn := func(p *meta.Push) bool { return stored.StageOf(p) != pushplan.Canceling }
	if !slices.ContainsFunc(g.fences.View(img).Locking(), goesOn) {
		left = append(left, stored.CreatedBarriers(img.Links[g.id])...)
		g.inUndo = nil
	}
	if len(left) == 0 {
		return true, nil
	}
	if gone, err := g.fences.Send(ctx, target, logins.Login{}, footprint.Change{Delete: left, Confirm: aclplan.ACLSet(left, false)}); !gone {
		return false, err
	}
	return !g.fences.Awaits(access.TrialName), nil
}

// syncQuotas shows its error, because topics work without quotas.
func (g *granter) syncQuotas(ctx context.Context, target source.Target) {
	notes, err := g.access.SyncQuotas(ctx, target, g.target.Principal, g.last)
	g.mu.Lock()
	defer g.mu.Unlock()
	g.shown.quotas, g.shown.quotasError = notes, mirror.Problem{}
	if err != nil && ctx.Err() == nil {
		g.shown.quotasError = g.syncProblem(err)
	}
}

func (g *granter) syncProblem(err error) mirror.Problem {
	if g.link.Settings().Push.Move.IsZero() {
		return errcode.Problem(err)
	}
	return errcode.OnTarget(errcode.Problem(err))
}

// admit returns the jobs whose locks may go. Their applications have their ACLs first, so that a DENY which equals one of a lock stays, and a
// topic is not open to everybody in between.
func (g *granter) admit(ctx context.Context, target source.Target, jobs []*job) ([]*job, error) {
	failbacks, pushes := split(jobs, func(j *job) bool { return j.Failback })
	if len(pushes) == 0 {
		return failbacks, nil
	}
	g.fences.Finish(recordsOf(pushes))
	if done, err := g.sync(ctx, target); !done && kafka.CodeOf(err) != kafka.SecurityDisabled {
		return failbacks, err
	}
	g.syncQuotas(ctx, target)
	stops := g.state().stops
	return append(failbacks, g.filter(ctx, pushes, func(j *job) (bool, error) {
		if why := stops[j.Target.Name]; why != "" {
			return false, errcode.New(mirror.InvalidRequest, why)
		}
		return true, nil
	})...), nil
}
