package push

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/remote/logins"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/plan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/switchover/fence"
	"github.com/hawserio/hawser/link/switchover/undo"
	"github.com/hawserio/hawser/meta"
)

// From its first fence or lock until it has none, a whole link has an undo on its source, and DENYs by pattern (rules F19 and F20).

// coverEvery is the time between looks for new topics and writers.
const coverEvery = 5 * time.Second

var (
	errUnsettled = errcode.New(mirror.BrokerUnavailable, "not all brokers of the source show its ACLs yet")
	errUndoWaits = errcode.New(mirror.BrokerUnavailable, "the source has not stored how to unlock it yet")
)

// closing is what the stored records ask of the fence of the link.
type closing struct {
	plan.Scope
	login     string
	spare     *string       // the login of a failback, which may lack the permission for ACLs if it has no lock
	jobs      []*job        // failbacks that keep their source closed
	lifting   []*meta.Fence // those that go
	inherited string        // the undo of a deleted link
	opens     bool          // producers may have returned, so no ACL may be added
}

// closingOf leaves out the topics of some failbacks that are about to open.
func (r *locker) closingOf(img *meta.Image, opening []*job) (c closing) {
	if f := stored.LinkFence(img, r.id); f != nil {
		c.login = f.Login
	}
	closed := map[string]bool{}
	staying, lifting := r.fences.Closed(img)
	for i, f := range slices.Concat(lifting, staying) {
		c.login = f.Login
		c.Reader = cmp.Or(f.Reader, c.Reader)
		c.inherited = cmp.Or(f.Undo, c.inherited)
		closed[f.Name] = i >= len(lifting)
	}
	c.lifting = lifting
	patterns := plan.IndexACLs(fence.Patterns(img, r.id))
	for _, j := range r.closedFailbacks(img) {
		c.opens = c.opens || j.stage() == plan.Opening
		c.spare = &j.Login
		if j.method().Writes() {
			c.Writers = withNew(c.Writers, []string{j.Principal})
		}
		if fence.Locks(j.Push) {
			c.login = j.Login
			c.Admin = j.Principal
			closed[j.Target.Name] = closed[j.Target.Name] || j.policy().Releasable && !j.awaitsMembers()
		} else if !j.NoLock && j.policy().Leads && len(patterns.Of(j.Target.Name)) > 0 { // it has yielded to a writer, and keeps its lock
			closed[j.Target.Name] = true
		}
		if slices.ContainsFunc(opening, func(one *job) bool { return one.Run == j.Run }) {
			closed[j.Target.Name] = false
		} else {
			c.jobs = append(c.jobs, j)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(closed)) {
		if closed[name] {
			c.Closed = append(c.Closed, name)
		} else {
			c.Open = append(c.Open, name)
		}
	}
	step := stored.StepOf(img, r.id)
	c.opens = c.opens || step == plan.StepOpening
	returned := step == plan.StepOpening && (len(opening) > 0 || len(c.jobs) == 0)
	if link := img.Links[r.id]; link == nil || settings.Bidirectional(link) || !step.Open() || returned || stored.Released(img, r.id) {
		c.Closed = nil
	}
	return c
}

func (r *locker) closedFailbacks(img *meta.Image) (list []*job) {
	for _, rec := range stored.PushesOver(img, r.id) {
		if stage := stored.StageOf(rec); rec.Failback && stored.Running(rec) && (!stage.Opened() || stage == plan.Opening) {
			list = append(list, r.jobOf(img, rec))
		}
	}
	return list
}

// keepFences looks after all fences of the link, and says how long to rest.
func (r *locker) keepFences(ctx context.Context) time.Duration {
	if r.broker.Now().Before(r.retryAt) {
		return retryAfter
	}
	switch err := r.cover(ctx, nil); {
	case err == nil:
		return min(r.fences.Step(ctx), undo.WatchEvery)
	case ctx.Err() == nil && !isMoment(err):
		r.retryAt = r.broker.Now().Add(retryAfter)
		r.fences.Await(errcode.Problem(err))
	}
	return restIdle
}

// isMoment reports whether an error is a usual short wait, which no status shows.
func isMoment(err error) bool { return errors.Is(err, errUnsettled) || errors.Is(err, errUndoWaits) }

func unlessMoment(err error) error {
	if isMoment(err) {
		return nil
	}
	return err
}

// cover makes the fence of the link fit its topics. After an error, no fence or lock of a topic may change.
func (r *locker) cover(ctx context.Context, opening []*job) error {
	img := r.broker.Metadata.Image()
	c := r.closingOf(img, opening)
	own := stored.LinkFence(img, r.id)
	if own == nil {
		r.fences.Patterns = nil
		if c.inherited == "" && (len(c.Closed) == 0 || c.opens) {
			return nil
		}
	}
	if r.storing.Load() > 0 { // the missing topics would split the patterns
		return errUnsettled
	}
	ctx, cancel := context.WithTimeout(ctx, watchMax)
	defer cancel()
	target, err := r.leader.Connect(logins.Login{Name: c.login})
	if err != nil {
		return err
	}
	asked := fmt.Sprint(c.Closed, c.Open, c.Writers, c.login, own == nil, len(r.locking(img)))
	if asked == r.covered && r.broker.Now().Sub(r.coveredAt) < coverEvery && !r.standby.seesMarker(ctx, target) {
		return nil
	}
	r.covered = ""
	if err := r.fitWithSpare(ctx, target, c, len(opening) > 0); err != nil {
		return err
	}
	r.covered = asked
	r.coveredAt = r.broker.Now()
	return nil
}

// fitWithSpare lets a failback end although the password or certificate of the fence has changed since the failover.
func (r *locker) fitWithSpare(ctx context.Context, target source.Target, c closing, opens bool) error {
	err := r.fit(ctx, target, c, opens)
	if err == nil || c.spare == nil || *c.spare == c.login {
		return err
	}
	if class := source.Class(errcode.Of(err)); class != source.Auth && class != source.TLS {
		return err
	}
	c.login = *c.spare
	if target, err = r.leader.Connect(logins.Login{Name: c.login}); err != nil {
		return err
	}
	return r.fit(ctx, target, c, opens)
}

func (r *locker) fit(ctx context.Context, target source.Target, c closing, opens bool) error {
	authority, err := undo.ReadAuthority(ctx, target)
	if err != nil {
		return err
	}
	if authority.Refusal != nil && !authority.Open && len(fence.Patterns(r.broker.Metadata.Image(), r.id)) > 0 {
		return authority.Refusal
	}
	if has, err := r.storeLinkFence(ctx, c, authority); !has {
		return err
	}
	if err := r.standby.heedMark(ctx, authority.ACLs); err != nil {
		return err
	}
	want, err := r.planPatterns(ctx, target, c, authority.ACLs)
	if err == nil {
		err = r.setPatterns(ctx, target, c, authority.ACLs, want)
	}
	if err != nil || len(c.Closed) > 0 || opens || len(r.locking(r.broker.Metadata.Image())) > 0 {
		return err
	}
	return r.dropLinkFence(ctx, target, c)
}

// storeLinkFence reports whether the link has a fence. Beside older brokers, or without the ACLs of the source, only its topics have theirs.
func (r *locker) storeLinkFence(ctx context.Context, c closing, authority undo.Authority) (has bool, err error) {
	img := r.broker.Metadata.Image()
	own := stored.LinkFence(img, r.id)
	if own == nil {
		own = &meta.Fence{}
		if r.broker.Require != nil {
			err = r.broker.Require(ctx, meta.LinkFences)
		}
		if authority.Refusal != nil || kafka.CodeOf(err) == kafka.InvalidRequest {
			return false, nil //nolint:nilerr // the fences of its topics work without this one
		} else if err != nil {
			return false, errcode.Local(err)
		}
	}
	name := cmp.Or(own.Undo, c.inherited)
	if name == "" && len(c.Closed) > 0 {
		name = cmp.Or(undoOf(r.locking(img)), r.newUndo()) // a failback that is being canceled leaves its undo to this fence too
	}
	err = r.fences.StoreLink(ctx, name, c.login, stored.PlanACLs(own.ACLs))
	return err == nil, err
}

// planPatterns leaves the topics of the source open that have no fence, unless they have appeared behind a pattern and belong to the link.
func (r *locker) planPatterns(ctx context.Context, target source.Target, c closing, existing []plan.ACL) ([]plan.ACL, error) {
	if len(c.Closed) == 0 {
		return nil, nil
	}
	img, auto := r.broker.Metadata.Image(), r.link.Settings().AutoCreate
	if c.Admin == "" {
		c.Admin = r.principalOf(ctx, c.login)
	}
	r.standby.admin = c.Admin
	if !auto.Enabled {
		return nil, nil
	}
	topics, err := target.Topics(ctx, nil)
	if err != nil {
		return nil, err
	}
	old := fence.Patterns(img, r.id)
	index := plan.IndexACLs(old)
	for _, t := range topics {
		selected := auto.Filters.Match(t.Name) && t.Name != config.SchemasTopic && !stored.StaysOnSource(img, r.id, t.Name)
		if !t.Internal && (!selected || len(index.Of(t.Name)) == 0) {
			c.Open = append(c.Open, t.Name)
		}
	}
	for _, m := range stored.Mirrors(img, r.id) {
		c.Open = append(c.Open, m.Rec.SourceTopic)
	}
	c.Open = slices.DeleteFunc(c.Open, func(name string) bool {
		_, closed := slices.BinarySearch(c.Closed, name)
		return closed
	})
	c.Selects = auto.Filters.MatchesPrefix
	if c.Reader == "" {
		c.Reader = r.principalOf(ctx, "")
	}
	own := stored.Locks(img, r.id)
	return plan.Patterns(slices.DeleteFunc(slices.Clone(existing), func(a plan.ACL) bool { return own[a] }), c.Scope), nil
}

// principalOf asks the source only once for each login, until the link changes.
func (r *locker) principalOf(ctx context.Context, login string) string {
	link := r.broker.Metadata.Image().Links[r.id]
	if link != r.principalsOf {
		r.principalsOf = link
		r.principals = nil
	}
	if r.principals[login] == "" && link != nil {
		r.principals = with(r.principals, login, r.Principal(ctx, settings.Login(link, login)))
	}
	return r.principals[login]
}

// setPatterns removes a pattern only when the failbacks that have relied on it have their own locks.
func (r *locker) setPatterns(ctx context.Context, target source.Target, c closing, existing, want []plan.ACL) (err error) {
	own := stored.LinkFence(r.broker.Metadata.Image(), r.id)
	if own == nil { // the link is being deleted
		return errUnsettled
	}
	has := plan.ACLSet(existing, true)
	lacks := func(a plan.ACL) bool { return !has[a] }
	all := stored.PlanACLs(own.ACLs)
	if !c.opens && (slices.ContainsFunc(want, lacks) || !slices.Equal(want, r.fences.Patterns)) {
		all = withNew(all, want)
		if err := r.fences.StoreLink(ctx, own.Undo, c.login, all); err != nil {
			return err
		}
		if len(want) > 0 && !r.standby.storeLocksThere(ctx, target) {
			return errUndoWaits
		}
		err = orUnsettled(r.fences.MatchACLs(ctx, target, existing, plan.ACLSet(want, true)))
	}
	if c.opens || undo.Refused(err) || refusesConfig(err) { // a managed service may accept only ACLs of single topics
		want = slices.DeleteFunc(want, lacks)
	} else if err != nil {
		return err
	}
	r.fences.Patterns = want
	stale := plan.WithoutACLs(all, want)
	if len(stale) == 0 {
		return nil
	}
	if !c.opens && r.fences.Late.ExpectedFor(stale) {
		return errUnsettled
	}
	if !slices.Contains(existing, undo.Mark(own.Undo)) && own.Undo != "" {
		if err := orUnsettled(r.lockTopics(ctx, target, c.jobs)); err != nil {
			return err
		}
	}
	if err := orUnsettled(r.fences.MatchACLs(ctx, target, existing, plan.ACLSet(stale, false))); err != nil {
		return err
	}
	return r.fences.StoreLink(ctx, own.Undo, c.login, want)
}

func orUnsettled(done bool, err error) error {
	if !done {
		return cmp.Or(err, errUnsettled)
	}
	return err
}

// dropLinkFence removes the undo after the last ACLs that it names.
func (r *locker) dropLinkFence(ctx context.Context, target source.Target, c closing) error {
	if slices.ContainsFunc(c.lifting, func(f *meta.Fence) bool { return r.fences.Late.ExpectedFor(stored.PlanACLs(f.ACLs)) }) {
		return errUnsettled
	}
	if err := orUnsettled(r.fences.LiftDue(ctx, target, c.lifting)); err != nil {
		return err
	}
	if name := r.undoName(r.broker.Metadata.Image()); name != "" && r.undoStays(ctx, target, name) {
		return nil // the topics are open, so other fences and failbacks must not wait for this
	}
	return r.fences.ForgetLink(ctx)
}

// undoStays tries to delete an undo, and reports whether a later look must try again, for example when the source has a controller.
func (r *locker) undoStays(ctx context.Context, target source.Target, name string) bool {
	if r.standby.undeleted == name && len(r.closedFailbacks(r.broker.Metadata.Image())) > 0 { // another try could keep their topics read-only
		return true
	}
	ctx, cancel := context.WithTimeout(ctx, undoWait)
	defer cancel()
	r.standby.noteUndo(r.broker.Now(), nil) // the next undo gets its own time
	switch err := r.standby.deleteUndo(ctx, target, name); {
	case err == nil:
		return false
	case undo.Refused(err):
		r.broker.Logger.Warn("cannot delete the undo on the source. Delete that topic yourself", "link", r.name, "topic", name, "error", err)
		return false
	case r.standby.undeleted != name:
		r.standby.undeleted = name
		r.broker.Logger.Warn("cannot delete the undo on the source yet", "link", r.name, "topic", name, "error", err)
	}
	return true
}
