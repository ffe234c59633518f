package fence

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/hawserio/hawser/internal/plant"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/logins"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/remote/undo"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/footprint"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// Each release leaves a mark with a new ID on the source. The link acts on it once, and then remembers the ID (rule F22).

const (
	// lookEvery is the time between looks for marks, apart from those of the fences. lookRefused replaces it if no login may list the ACLs.
	lookEvery, lookRefused = time.Minute, 10 * time.Minute
	lookMax                = 5 * time.Second
	// seenMax limits Link.SeenReleases.
	seenMax = 1000
)

// markState is guarded by Keeper.mu.
type markState struct {
	seen map[string]bool // IDs, also while they cannot be stored
	// doubted has the IDs that the link has found, and that hold fences back.
	doubted map[string]bool
	// unsettled says that the source has a mark on which the link could not act. Without a fence, nothing else shows that.
	unsettled bool
}

// lookState says when Look is due.
type lookState struct {
	notBefore time.Time
	step      pushplan.Step
	skipped   *meta.Link // that had no reason to look. A new link becomes a protecting one a moment later
}

// Look finds the releases that no fence would: those of a failover without one, and those that a later failover must ignore.
func (k *Keeper) Look(ctx context.Context) {
	img, now := k.Broker.Metadata.Image(), k.Broker.Now()
	link, step := img.Links[k.Link], stored.StepOf(img, k.Link)
	changed := step.Open() != k.look.step.Open() || k.look.skipped != nil && k.look.skipped != link
	if link == nil || now.Before(k.look.notBefore) && !changed {
		return
	}
	k.look = lookState{notBefore: now.Add(lookEvery), step: step}
	away := step.Open() || slices.ContainsFunc(stored.Mirrors(img, k.Link), func(m stored.Mirror) bool { return !m.State.Live() })
	if !away && !settings.Protecting(link) {
		k.look.skipped = link
		return
	}
	ctx, cancel := context.WithTimeout(ctx, lookMax)
	defer cancel()
	err := k.withLogins([]string{"", logins.Choose(k.Broker, k.Link, nil).Name}, func(c connection) error { return k.lookWith(ctx, c, away) })
	switch {
	case shutOut(err):
		k.look.notBefore = now.Add(lookRefused)
	case err != nil && now.Sub(k.begunAt) < lookEvery: // the link is still connecting, and can fail over at any moment
		k.look.notBefore = k.Broker.Now().Add(errorRest)
	case err != nil, stored.Released(k.Broker.Metadata.Image(), k.Link): // a failover can follow at once, and must know all marks
		k.look.notBefore = k.Broker.Now().Add(aclplan.FenceAgain)
	}
}

func (k *Keeper) lookWith(ctx context.Context, c connection, away bool) error {
	seen, err := undo.ReadAuthority(ctx, c.Target)
	if err != nil || !seen.Open && seen.Refusal != nil {
		return cmp.Or(err, seen.Refusal)
	}
	marks := seen.Marks()
	if seen.Open && away {
		if marks, err = undo.MarkTopics(ctx, c.Target); err != nil {
			return err
		}
	}
	_, err = k.heedMarks(ctx, seen, marks)
	return err
}

// unseen returns the new marks for the link and its topics, by ID.
func (k *Keeper) unseen(marks []aclplan.Release) map[string][]aclplan.Release {
	link, byID := k.Broker.Metadata.Image().Links[k.Link], map[string][]aclplan.Release{}
	k.mu.Lock()
	defer k.mu.Unlock()
	for _, r := range marks {
		ofLink := link != nil && cmp.Or(r.Link, link.Name) == link.Name
		if ofLink && !k.marks.seen[r.ID] && !slices.Contains(link.SeenReleases, r.ID) {
			byID[r.ID] = append(byID[r.ID], r)
		}
	}
	return byID
}

// heedMarks stores the releases that the source shows. It returns the source topics whose fences must wait for a command.
func (k *Keeper) heedMarks(ctx context.Context, seen undo.Authority, marks []aclplan.Release) (doubted map[string]bool, _ error) {
	var unsettled bool
	defer func() {
		k.mu.Lock()
		defer k.mu.Unlock()
		k.marks.unsettled = unsettled
	}()
	byID := k.unseen(marks)
	if len(byID) == 0 || plant.On("release-unseen") {
		return nil, k.storeSeen(ctx)
	}
	if name := k.view().UndoName(); name != "" && seen.Releases(name, false) { // that release has more to do, and Pushes.Heed follows it
		return nil, nil
	}
	doubted = map[string]bool{}
	exists := aclplan.ACLSet(seen.ACLs, true)
	for _, id := range slices.Sorted(maps.Keys(byID)) {
		k.mu.Lock()
		recent := len(k.held) > 0 && !k.marks.doubted[id] // the status has asked for it
		k.mu.Unlock()
		e := k.view().EffectOf(byID[id], exists, recent)
		if err := k.release(ctx, e); err != nil {
			unsettled = kafka.CodeOf(err) == kafka.InvalidRequest && len(k.fencesOf(e)) == 0 // a broker is too old
			return nil, err
		}
		for _, name := range e.Doubted {
			doubted[name] = true
		}
		k.noteMark(id, len(e.Doubted) == 0)
	}
	return doubted, k.storeSeen(ctx)
}

func (k *Keeper) release(ctx context.Context, e footprint.Effect) error {
	if !e.Whole && len(e.Topics) == 0 {
		return nil
	}
	if err := k.storeReleased(ctx, e.Topics, true); err != nil {
		return err
	}
	return k.Pushes.Release(ctx, e.Whole, e.Topics)
}

func (k *Keeper) fencesOf(e footprint.Effect) []*meta.Fence {
	return slices.DeleteFunc(k.view().Fences(), func(f *meta.Fence) bool { return !e.Whole && !slices.Contains(e.Topics, f.Topic) })
}

func (k *Keeper) noteMark(id string, settled bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.marks.seen == nil {
		k.marks.seen, k.marks.doubted = map[string]bool{}, map[string]bool{}
	}
	k.marks.doubted[id] = true
	if settled {
		k.marks.seen[id] = true
	}
}

// See notes the marks among the ACLs of the source that concern no failover yet. Any goroutine may call it.
func (k *Keeper) See(ctx context.Context, acls []aclplan.ACL) error { return k.see(ctx, acls, false) }

// see also gives up the doubted marks if a command overrules them.
func (k *Keeper) see(ctx context.Context, acls []aclplan.ACL, overrules bool) error {
	for id, marks := range k.unseen(undo.Authority{ACLs: acls}.Marks()) {
		e := k.view().EffectOf(marks, aclplan.ACLSet(acls, true), false)
		releases := e.Whole || len(e.Topics) > 0
		if !releases && (overrules || len(e.Doubted) == 0) {
			k.noteMark(id, true)
		}
	}
	return k.storeSeen(ctx)
}

// storeSeen stores the IDs of the releases that were seen, so that they release no later failover.
func (k *Keeper) storeSeen(ctx context.Context) error {
	k.mu.Lock()
	ids := slices.Collect(maps.Keys(k.marks.seen))
	k.mu.Unlock()
	changes := func(img *meta.Image) ([]meta.Change, error) {
		if img.Links[k.Link] == nil {
			return nil, nil
		}
		next := *img.Links[k.Link]
		all := slices.Compact(slices.Sorted(slices.Values(slices.Concat(next.SeenReleases, ids))))
		all = all[max(len(all)-seenMax, 0):]
		if slices.Equal(all, next.SeenReleases) {
			return nil, nil
		}
		next.SeenReleases = all
		return []meta.Change{meta.PutLink(&next)}, nil
	}
	due, _ := changes(k.Broker.Metadata.Image())
	if due == nil {
		return nil
	}
	if err := k.Broker.Metadata.Update(ctx, changes); err != nil {
		return errcode.Local(fmt.Errorf("store the releases of the source: %w", err))
	}
	return nil
}

// hold takes the fences out of the pass that the source lacks although it may be live. That is so if a mark is in doubt, or if a confirmed fence
// has gone together with its undo while this cluster was away. A copy of the disk from a finished drill finds just that.
func (p *pass) hold(ctx context.Context, doubted map[string]bool, away bool) (held map[string]bool, _ error) {
	l := p.view()
	lacking := l.Lacking(aclplan.ACLSet(p.seen.ACLs, true))
	gone := func(f *meta.Fence) bool {
		return away && footprint.StateOf(f) == aclplan.Fenced && !plant.On("gone-fence-set-again")
	}
	var standing undo.Undo
	if name := l.UndoName(); name != "" && slices.ContainsFunc(lacking, gone) {
		var err error
		if standing, err = undo.Read(ctx, p.Target, name); err != nil && !undo.Refused(err) {
			return nil, err
		}
	}
	held = map[string]bool{}
	var ofOutage bool
	for _, f := range lacking {
		if _, stands := standing.Topics[f.Name]; doubted[f.Name] || gone(f) && !stands {
			held[f.Name] = true
			p.problems[f.Name] = errcode.Problem(ErrHeld)
			ofOutage = ofOutage || l.OfOutage(f)
		}
	}
	if ofOutage && p.whole && len(p.asked) == 0 { // its patterns would close them
		return held, ErrHeld
	}
	p.waiting = held
	return held, nil
}

// Held lists the source topics whose fences wait for a command. Any goroutine may call it.
func (k *Keeper) Held() (names []string) {
	l := k.view()
	k.mu.Lock()
	defer k.mu.Unlock()
	for name := range k.held {
		if f := l.Image.Fences[meta.FenceID(k.Link, name)]; f != nil && l.RoleOf(f) == footprint.Closes {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}
