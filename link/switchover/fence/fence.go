// Package fence keeps producers out of topics on the other cluster, with ACLs: for good by a fence, or during a push by its lock. Each ACL is stored
// before it is created. Package push calls it from one goroutine, except for Command and List.
package fence

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/hawserio/hawser/event"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/remote/logins"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/plan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// Keeper has the fences and locks of one link. Its number of round trips does not depend on the number of topics.
type Keeper struct {
	Broker  *local.Broker
	Link    kafka.TopicID
	Name    string // of the link
	Connect logins.Connect
	// MayFence is asked when the ACLs of fences are stored, before they are created. It gets those that the source has.
	MayFence func(context.Context, source.Target, []plan.ACL) (bool, error)
	// Patterns has the DENYs by pattern on which locks can rely.
	Patterns []plan.ACL
	// Late delays the lifting of fences. Pushes share it.
	Late Late

	tried, checked time.Time // when Step last looked at any fence, and at all

	mu       sync.Mutex // guards the fields below, which are by source topic
	problems map[string]plan.Problem
	notes    map[string]fenceNotes
}

const (
	// fenceRetry is the time between tries while a fence is not done.
	fenceRetry = 500 * time.Millisecond
	// fenceMax limits the time for the fences with the same credentials.
	fenceMax = time.Minute
)

// fences lists the fences of the link's topics by name.
func (k *Keeper) fences(img *meta.Image) (list []*meta.Fence) {
	for _, f := range img.Fences {
		if f.Link == k.Link && f.Name != meta.AllTopics {
			list = append(list, f)
		}
	}
	slices.SortFunc(list, func(a, b *meta.Fence) int { return cmp.Compare(a.Name, b.Name) })
	return list
}

func stateOf(f *meta.Fence) plan.FenceState { return plan.FenceState(f.State) }

func aclsOf(fences ...*meta.Fence) (list []plan.ACL) {
	for _, f := range fences {
		list = append(list, stored.PlanACLs(f.ACLs)...)
	}
	return list
}

// fenced returns the topic of a fence. If that was deleted, another one may have mirrored the same source since.
func fenced(img *meta.Image, f *meta.Fence) kafka.TopicID {
	if img.Topics[f.Topic] == nil {
		for id, m := range img.Mirrors {
			if m.Link == f.Link && m.SourceTopic == f.Name && img.Topics[id] != nil {
				return id
			}
		}
	}
	return f.Topic
}

// inFailback reports whether a failback is in charge of a fence. One that is canceled may wait long for the source, and must not block it.
func inFailback(img *meta.Image, f *meta.Fence) bool {
	p := img.FailbackOf(fenced(img, f))
	return stored.Running(p) && p.Link == f.Link
}

// mirrors reports whether the producers of a topic in this state belong on the source.
func mirrors(state mirror.State) bool { return state.Follows() || state == mirror.Failed }

// lifts reports whether a fence must go: by a command, or because its topic mirrors the source again, which producers must then write to.
func lifts(img *meta.Image, f *meta.Fence) bool {
	if stored.Released(img, f.Link) && !OfMoved(img, f) || released(img, f) || stored.FencesNothing(img, f) {
		return true
	}
	if rec := img.Mirrors[fenced(img, f)]; rec != nil && rec.Link == f.Link {
		if state := stored.NewMirror(rec, nil).State; mirrors(state) && state != mirror.PendingStopped && !stored.StepOf(img, f.Link).Fences() {
			return true
		}
	}
	return stateOf(f) == plan.FenceLifting || stored.StaysOnSource(img, f.Link, f.Name) // an earlier version has fenced those
}

// Step makes the ACLs of the source match the stored fences, and says how long to rest.
func (k *Keeper) Step(ctx context.Context) time.Duration {
	img, now := k.Broker.Metadata.Image(), k.Broker.Now()
	if wait := k.tried.Add(fenceRetry).Sub(now); wait > 0 {
		return wait
	}
	all, byLogin := now.Sub(k.checked) >= plan.FenceAgain, map[string][]*meta.Fence{}
	for _, f := range k.fences(img) {
		if !inFailback(img, f) && (all || stateOf(f) != plan.Fenced || lifts(img, f)) {
			byLogin[f.Login] = append(byLogin[f.Login], f)
		}
	}
	if len(byLogin) == 0 {
		return plan.FenceAgain
	}
	problems := map[string]plan.Problem{}
	for _, login := range slices.Sorted(maps.Keys(byLogin)) {
		bounded, cancel := context.WithTimeout(ctx, fenceMax)
		err := k.applyFences(bounded, img, login, byLogin[login], problems)
		cancel()
		for _, f := range byLogin[login] {
			if err != nil {
				problems[f.Name] = errcode.Problem(err)
			}
		}
	}
	k.tried = k.Broker.Now()
	if all {
		k.checked = now
	}
	if ctx.Err() == nil {
		k.showFences(problems)
	}
	return fenceRetry
}

// Await shows a problem for all fences, in the place of a step.
func (k *Keeper) Await(problem plan.Problem) {
	problems := map[string]plan.Problem{}
	for _, f := range k.fences(k.Broker.Metadata.Image()) {
		problems[f.Name] = problem
	}
	k.showFences(problems)
}

func (k *Keeper) showFences(problems map[string]plan.Problem) {
	k.mu.Lock()
	before := k.problems
	k.problems = problems
	k.mu.Unlock()
	for name, problem := range problems {
		if before[name].Code != problem.Code {
			k.Broker.Logger.Warn("a fence waits", "link", k.Name, "topic", name, "code", problem.Code, "text", problem.Text)
			return // the others mostly wait for the same
		}
	}
}

// applyFences creates and removes the ACLs of fences with the same credentials. It adds the problems of single topics to problems.
func (k *Keeper) applyFences(ctx context.Context, img *meta.Image, login string, list []*meta.Fence, problems map[string]plan.Problem) error {
	gone := slices.DeleteFunc(slices.Clone(list), func(f *meta.Fence) bool { return !lifts(img, f) || k.Late.Expected(f.Name) })
	list = slices.DeleteFunc(slices.Clone(list), func(f *meta.Fence) bool { return lifts(img, f) })
	target, err := k.Connect(logins.Login{Name: login})
	if err == nil {
		_, err = k.LiftDue(ctx, target, gone)
	}
	if err != nil || len(list) == 0 {
		return err
	}
	existing, err := target.ACLs(ctx)
	if err != nil {
		return err
	}
	if list, err = k.withoutReleased(ctx, target, list, existing); err != nil {
		return err
	}
	index := plan.IndexACLs(existing)
	reader := k.readerOf(ctx, list, index)
	has, removed := plan.ACLSet(existing, true), map[string]bool{}
	list, err = k.storeFences(ctx, list, func(f *meta.Fence) bool {
		lasting := index.Of(f.Name)
		if p := img.FailbackOf(f.Topic); p != nil {
			lasting = plan.WithoutACLs(lasting, plan.WithoutACLs(stored.PlanACLs(p.Target.Lock), aclsOf(f))) // a canceled failback is about to remove its lock
		}
		f.Reader = cmp.Or(f.Reader, reader)
		more, whyNot := plan.Fence(lasting, f.Name, f.Reader)
		if whyNot != "" {
			problems[f.Name] = plan.Problem{Code: string(mirror.InvalidRequest), Text: whyNot}
		}
		known := aclsOf(f)
		if stateOf(f) == plan.Fenced && slices.ContainsFunc(known, func(a plan.ACL) bool { return !has[a] }) {
			f.State, removed[f.Name] = string(plan.FencePending), true
		}
		f.ACLs = withACLs(f.ACLs, more...)
		return true
	})
	if err != nil {
		return err
	}
	if may, err := k.MayFence(ctx, target, existing); !may {
		return err
	}
	for name := range removed {
		k.Broker.Logger.Warn("someone has removed a fence", "link", k.Name, "topic", name)
		k.noteOnFence(name, func(n *fenceNotes) { n.removed = true })
	}
	pending := slices.DeleteFunc(slices.Clone(list), func(f *meta.Fence) bool { return stateOf(f) == plan.Fenced && k.notesOn(f).tested })
	if settled, err := k.MatchACLs(ctx, target, existing, plan.ACLSet(aclsOf(list...), true)); !settled {
		return err
	}
	k.testFences(ctx, target, pending)
	_, err = k.storeFences(ctx, list, func(f *meta.Fence) bool {
		if problems[f.Name].Code == "" {
			f.State = string(plan.Fenced)
		}
		return true
	})
	return err
}

// readerOf returns the link's principal if a fence lacks it, and needs it because its topic has no ACL.
func (k *Keeper) readerOf(ctx context.Context, list []*meta.Fence, acls plan.ACLIndex) string {
	if !slices.ContainsFunc(list, func(f *meta.Fence) bool { return f.Reader == "" && len(acls.Of(f.Name)) == 0 }) {
		return ""
	}
	return k.Connect.Principal(ctx, k.Broker.Metadata.Image().Links[k.Link], nil)
}

// fenceNotes is what the keeper has noticed about a fence.
type fenceNotes struct {
	removed        bool // someone has removed its ACLs
	tested, passed bool // its own credentials may still write
}

func (n fenceNotes) warnings() (list []string) {
	if n.removed {
		list = append(list, "Someone has removed the fence, so producers could write until hawser set it again. If a tool such as Strimzi or "+
			"Terraform manages the ACLs of the source, pause that tool.")
	}
	if n.passed {
		list = append(list, "The fence does not stop its own credentials. They are a super user, or the source ignores ACLs for them, as Amazon "+
			"MSK does for IAM. Other producers of that kind can still write.")
	}
	return list
}

func (k *Keeper) notesOn(f *meta.Fence) fenceNotes {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.notes[f.Name]
}

func (k *Keeper) noteOnFence(name string, change func(*fenceNotes)) {
	k.mu.Lock()
	defer k.mu.Unlock()
	notes := k.notes[name]
	change(&notes)
	if k.notes == nil {
		k.notes = map[string]fenceNotes{}
	}
	k.notes[name] = notes
}

// testFences asks the source whether fences have an effect. It tells that only for the credentials that ask, so a few topics stand for all.
func (k *Keeper) testFences(ctx context.Context, target Target, list []*meta.Fence) {
	const sample = 20
	var names []string
	for _, f := range list[:min(len(list), sample)] {
		names = append(names, f.Name)
	}
	if len(names) == 0 {
		return
	}
	found, err := target.Describe(ctx, names)
	if err != nil {
		return // the next look asks again
	}
	passed := slices.ContainsFunc(names, func(name string) bool {
		return found[name].Exists && !slices.Contains(found[name].Denied, string(source.Write))
	})
	for _, f := range list {
		k.noteOnFence(f.Name, func(n *fenceNotes) { n.tested, n.passed = true, passed })
	}
}

// storeFences changes the fences that are still as they were read, and returns their new records. change gets a copy, and returns false to remove it.
func (k *Keeper) storeFences(ctx context.Context, list []*meta.Fence, change func(*meta.Fence) bool) ([]*meta.Fence, error) {
	return k.decideFences(ctx, list, func(_ *meta.Image, f *meta.Fence) bool { return change(f) })
}

// decideFences is storeFences for a change that depends on other records.
func (k *Keeper) decideFences(ctx context.Context, list []*meta.Fence, change func(*meta.Image, *meta.Fence) bool) (all []*meta.Fence, _ error) {
	var mu sync.Mutex // guards all, and what change uses
	err := k.inBatches(list, func(some []*meta.Fence) error {
		var kept []*meta.Fence
		var moved map[string][]string
		err := k.Broker.Metadata.Update(ctx, func(img *meta.Image) (changes []meta.Change, _ error) {
			mu.Lock()
			defer mu.Unlock()
			kept, moved = nil, map[string][]string{}
			for _, read := range some {
				now := img.Fences[read.ID()]
				if now == nil || now.State != read.State {
					continue
				}
				next := *now
				if !change(img, &next) {
					changes, moved[event.FenceLifted] = append(changes, meta.DeleteFence(now)), append(moved[event.FenceLifted], now.Name)
					continue
				}
				kept = append(kept, &next)
				if next.State != now.State {
					moved[next.State] = append(moved[next.State], now.Name)
				}
				if next.State != now.State || len(next.ACLs) != len(now.ACLs) || next.Undo != now.Undo {
					changes = append(changes, meta.PutFence(&next))
				}
			}
			return changes, nil
		})
		if err != nil {
			return errcode.Local(fmt.Errorf("store the fence: %w", err))
		}
		for state, names := range moved {
			k.Broker.Events.Emit(event.FenceChanged{Link: k.Name, State: state, Topics: names})
		}
		mu.Lock()
		defer mu.Unlock()
		all = append(all, kept...)
		return nil
	})
	return all, err
}

// inBatches calls store with as many fences as one transaction takes. The transactions run together, so that they share their syncs.
func (k *Keeper) inBatches(list []*meta.Fence, store func([]*meta.Fence) error) error {
	const atOnce = 32
	batches := slices.Collect(slices.Chunk(list, stored.BatchMax-1))
	errs := make([]error, len(batches))
	leaders.AtOnce(k.Broker, len(batches), atOnce, func(i int) { errs[i] = store(batches[i]) })
	return cmp.Or(errs...)
}

// LiftDue removes those of some fences that must still go, and reports whether all are gone. It stores that first, or the next failover would
// trust a fence that has lost its ACLs (rule S3).
func (k *Keeper) LiftDue(ctx context.Context, target Target, list []*meta.Fence) (bool, error) {
	due, err := k.decideFences(ctx, list, func(img *meta.Image, f *meta.Fence) bool {
		if lifts(img, f) {
			f.State = string(plan.FenceLifting)
		}
		return true
	})
	if err != nil {
		return false, err
	}
	due = slices.DeleteFunc(due, func(f *meta.Fence) bool { return stateOf(f) != plan.FenceLifting })
	gone, err := k.lift(ctx, target, due)
	return gone && len(due) == len(list), err
}

// lift removes fences, and reports whether they are gone.
func (k *Keeper) lift(ctx context.Context, target Target, list []*meta.Fence) (bool, error) {
	if gone, err := k.RemoveACLs(ctx, target, append(aclsOf(list...), k.marksOf(list)...)); !gone {
		return false, err
	}
	_, err := k.storeFences(ctx, list, func(*meta.Fence) bool { return false })
	k.mu.Lock()
	defer k.mu.Unlock()
	for _, f := range list {
		delete(k.notes, f.Name)
	}
	return err == nil, err
}
