package footprint

import (
	"cmp"
	"maps"
	"slices"

	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// Closing is what the records ask of the fence of the whole link. From the first fence or lock of an outage to the last, that fence names the
// undo, and has DENYs by pattern. They close new topics, and serve as the lock of the others (rules F19 and F20).
type Closing struct {
	aclplan.Scope
	// Logins may change it, the best one first. That of a failback without a lock may lack the permission for ACLs.
	Logins []string
	// Relying has the failbacks that keep their source closed. They need locks of their own before a pattern goes.
	Relying   []*meta.Push
	Inherited string // the undo of a deleted link
	Opens     bool   // producers may have returned, so no pattern may be added
	Ends      bool   // nothing needs the fence of the link or its undo any more
}

// Closing returns that.
func (l Link) Closing() (c Closing) {
	img, login := l.Image, ""
	if f := stored.LinkFence(img, l.ID); f != nil {
		login = f.Login
	}
	closed := map[string]bool{}
	for _, stays := range []bool{false, true} { // the login of a fence that stays is the better one
		for _, f := range l.Fences() {
			if l.Lifts(f) == stays || stays && f.Undo == "" && l.ofMoved(f) {
				continue
			}
			login = f.Login
			c.Reader = cmp.Or(f.Reader, c.Reader)
			c.Inherited = cmp.Or(f.Undo, c.Inherited)
			closed[f.Name] = stays
		}
	}
	patterns, running, finished := aclplan.IndexACLs(Patterns(img, l.ID)), 0, 0
	for _, p := range stored.PushesOver(img, l.ID) {
		stage, policy, name := stored.StageOf(p), stored.PolicyOf(p), p.Target.Name
		if !p.Failback || !stored.Running(p) || stage.Opened() && stage != pushplan.Opening {
			continue
		}
		running++
		c.Opens = c.Opens || stage == pushplan.Opening
		c.Logins = with(c.Logins, p.Login)
		if stored.MethodOf(p).Writes() {
			c.Writers = with(c.Writers, p.Principal)
		}
		if Locks(p) {
			login = p.Login
			c.Admin = p.Principal
			closed[name] = closed[name] || policy.Releasable && !l.Waits(p)
		} else if !p.NoLock && policy.Leads && len(patterns.Of(name)) > 0 { // it has yielded to a writer, and keeps its lock
			closed[name] = true
		}
		if l.Finished(p) {
			closed[name] = false
			finished++
		} else if !l.Waits(p) {
			c.Relying = append(c.Relying, p)
		}
	}
	c.Logins = with([]string{login}, c.Logins...)
	for _, name := range slices.Sorted(maps.Keys(closed)) {
		if closed[name] {
			c.Closed = append(c.Closed, name)
		} else {
			c.Open = append(c.Open, name)
		}
	}
	step := stored.StepOf(img, l.ID)
	c.Opens = c.Opens || step == pushplan.StepOpening
	returned := step == pushplan.StepOpening && (finished > 0 || running == 0)
	link := img.Links[l.ID]
	isMove := link != nil && stored.TargetName(link) != "" && !stored.IsPair(link)
	hasOnlyTopics := link == nil || l.TwoWay || isMove // a move leaves new topics of its source open
	if hasOnlyTopics || !step.Open() || returned || stored.Released(img, l.ID) {
		c.Closed = nil
	}
	c.Ends = len(c.Closed) == 0 && finished == 0 && len(l.Locking()) == 0
	return c
}

// Needed reports whether the link has such a fence, or must get one.
func (l Link) Needed(c Closing) bool {
	return stored.LinkFence(l.Image, l.ID) != nil || c.Inherited != "" || len(c.Closed) > 0 && !c.Opens
}

// Cover returns the patterns that the link should have. topics has those of the source, and whether the link selects each. They stay open unless
// they have a fence, or have appeared behind a pattern and belong to the link. c needs its Selects, Admin and Reader.
func (l Link) Cover(c Closing, topics map[string]bool, existing []aclplan.ACL) []aclplan.ACL {
	if stored.IsReplaced(l.Image.Links[l.ID]) { // its topics open one by one, and it no longer has their records
		return nil
	}
	covered := aclplan.IndexACLs(Patterns(l.Image, l.ID))
	c.Open = slices.Clone(c.Open)
	for name, selected := range topics {
		if !selected || stored.StaysOnSource(l.Image, l.ID, name) || len(covered.Of(name)) == 0 {
			c.Open = append(c.Open, name)
		}
	}
	for _, m := range stored.Mirrors(l.Image, l.ID) {
		c.Open = append(c.Open, m.Rec.SourceTopic)
	}
	c.Open = slices.DeleteFunc(c.Open, func(name string) bool {
		_, closed := slices.BinarySearch(c.Closed, name)
		return closed
	})
	own := stored.Locks(l.Image, l.ID)
	return aclplan.Patterns(slices.DeleteFunc(slices.Clone(existing), func(a aclplan.ACL) bool { return own[a] }), c.Scope)
}

func with(list []string, more ...string) []string {
	for _, one := range more {
		if !slices.Contains(list, one) {
			list = append(list, one)
		}
	}
	return list
}
