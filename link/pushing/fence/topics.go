package fence

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/hawserio/hawser/event"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/footprint"
	"github.com/hawserio/hawser/link/state/mirror"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// The records of the fences of topics.

// lateStopMax is how long a write of metadata without an answer can still be stored.
const lateStopMax = 30 * time.Second

// DoubtStop keeps all fences for that long, after a failover could not tell whether it has stored its command. Its topics would otherwise open
// without their fences.
func (k *Keeper) DoubtStop() { k.unsureUntil.Store(k.Broker.Now().Add(lateStopMax).UnixMilli()) }

// beginLifting stores which fences go, and returns those that have ACLs. The others need no source.
func (p *pass) beginLifting(ctx context.Context) ([]*meta.Fence, error) {
	l := p.view()
	due := slices.DeleteFunc(slices.Clone(p.fences), func(f *meta.Fence) bool { return l.RoleOf(f) != footprint.Goes })
	going, err := p.changeFences(ctx, due, func(img *meta.Image, f *meta.Fence) bool {
		mayStillStop := p.Storing.Load() > 0 || p.Broker.Now().UnixMilli() < p.unsureUntil.Load()
		if !mayStillStop && p.View(img).Lifts(f) {
			f.State = string(aclplan.FenceLifting)
		}
		return true
	})
	if err != nil {
		return nil, err
	}
	going = slices.DeleteFunc(going, func(f *meta.Fence) bool { return footprint.StateOf(f) != aclplan.FenceLifting })
	p.stays = len(going) < len(due)
	empty := func(f *meta.Fence) bool { return len(l.Entries(f)) == 0 }
	err = p.forget(ctx, slices.DeleteFunc(slices.Clone(going), func(f *meta.Fence) bool { return !empty(f) }))
	return slices.DeleteFunc(going, empty), err
}

// storeFences adds to the fences that keep all writers out.
func (p *pass) storeFences(ctx context.Context) error {
	l := p.view()
	closing := slices.DeleteFunc(slices.Clone(p.fences), func(f *meta.Fence) bool { return l.RoleOf(f) != footprint.Closes })
	list, err := p.withoutReleased(ctx, closing)
	if err != nil {
		return err
	}
	list = slices.DeleteFunc(list, func(f *meta.Fence) bool { return p.waiting[f.Name] })
	index, has := aclplan.IndexACLs(p.foreign), aclplan.ACLSet(p.seen.ACLs, true)
	reader, removed := p.readerOf(ctx, list, index), map[string]bool{}
	keepsReaders, err := p.keepsReaders(ctx, list, index)
	if err != nil {
		return err
	}
	p.closed, err = p.changeFences(ctx, list, func(_ *meta.Image, f *meta.Fence) bool {
		f.Reader = cmp.Or(f.Reader, reader)
		more, whyNot := l.GrowFence(f, index.Of(f.Name))
		if keepsReaders && whyNot == "" && isFirstACL(f, index) {
			more = append(more, aclplan.ReadAll(f.Name))
		}
		if whyNot != "" {
			p.problems[f.Name] = mirror.Problem{Code: string(mirror.InvalidRequest), Text: whyNot}
		}
		if footprint.StateOf(f) == aclplan.Fenced && slices.ContainsFunc(stored.PlanACLs(f.ACLs), func(a aclplan.ACL) bool { return !has[a] }) {
			f.State, removed[f.Name] = string(aclplan.FencePending), true
		}
		f.ACLs = footprint.With(f.ACLs, more...)
		return true
	})
	p.unfinished = len(p.closed) < len(closing) || len(p.problems) > 0
	for name := range removed {
		p.Broker.Logger.Warn("someone has removed a fence", "link", p.Name, "topic", name)
		p.noteOnFence(name, func(n *fenceNotes) { n.removed = true })
	}
	p.giveTurn(p.closed, p.going)
	return err
}

func isFirstACL(f *meta.Fence, acls aclplan.ACLIndex) bool {
	return len(f.ACLs) == 0 && len(acls.Of(f.Name)) == 0
}

// keepsReaders reports whether the fence of a topic without ACLs must also allow everybody to read it. The first ACL of a topic closes it on
// an open source, where consumers may stay after their topic has moved. Those of a standby must leave.
func (p *pass) keepsReaders(ctx context.Context, list []*meta.Fence, acls aclplan.ACLIndex) (bool, error) {
	link := p.Broker.Metadata.Image().Links[p.Link]
	if link == nil || settings.Protecting(link) || !slices.ContainsFunc(list, func(f *meta.Fence) bool { return isFirstACL(f, acls) }) {
		return false, nil
	}
	return p.IsOpen(ctx, p.Target, p.seen.ACLs, p.principalOf(ctx, p.connection.name))
}

// storePasses prepares the fences of failbacks. They are PENDING from then on, so they close again if their failback is canceled.
func (p *pass) storePasses(ctx context.Context) error {
	l, index, byName := p.view(), aclplan.IndexACLs(p.foreign), map[string]*meta.Push{}
	var list []*meta.Fence
	for _, rec := range p.pushes {
		f := footprint.FenceOf(l.Image, rec)
		if f == nil {
			continue
		}
		switch role := l.RoleOf(f); {
		case role == footprint.Closes && len(aclplan.WithoutACLs(stored.PlanACLs(rec.Target.Lock), stored.PlanACLs(f.ACLs))) > 0:
			p.giveTurn([]*meta.Fence{f}) // no writer may get in between a canceled lock and its fence
		case role == footprint.Passes && stored.Running(rec), role == footprint.Goes && stored.Running(rec) && l.Finished(rec):
			list, byName[f.Name] = append(list, f), rec
		}
	}
	list, err := p.changeFences(ctx, list, func(_ *meta.Image, f *meta.Fence) bool {
		if footprint.StateOf(f) == aclplan.Fenced {
			f.State = string(aclplan.FencePending)
		}
		if rec := byName[f.Name]; !l.Finished(rec) {
			f.ACLs = footprint.With(f.ACLs, footprint.GrowPass(f, rec, index.Of(f.Name), p.patterns)...)
		}
		return true
	})
	if err == nil && len(list) < len(byName) {
		err = errUnsettled
	}
	p.giveTurn(list)
	p.going = append(p.going, slices.DeleteFunc(list, func(f *meta.Fence) bool { return !l.Finished(byName[f.Name]) })...)
	return err
}

func (p *pass) giveTurn(lists ...[]*meta.Fence) {
	for _, f := range slices.Concat(lists...) {
		p.turn[footprint.Owner{Kind: footprint.OfFence, Topic: f.Name}] = true
	}
}

// concludeFences stores FENCED for those that all brokers show.
func (p *pass) concludeFences(ctx context.Context) error {
	if !p.set {
		return nil
	}
	p.testFences(ctx, slices.DeleteFunc(slices.Clone(p.closed), func(f *meta.Fence) bool {
		return footprint.StateOf(f) == aclplan.Fenced && p.notesOn(f).tested
	}))
	_, err := p.changeFences(ctx, p.closed, func(_ *meta.Image, f *meta.Fence) bool {
		if p.problems[f.Name].Code == "" && p.shows(stored.PlanACLs(f.ACLs), true) {
			f.State = string(aclplan.Fenced)
		}
		return true
	})
	return err
}

// forgetFences removes the records of those whose ACLs are gone. Only a failback does not wait for a late one, because producers would.
func (p *pass) forgetFences(ctx context.Context) error {
	l := p.view()
	var gone []*meta.Fence
	var wait error
	for _, f := range p.going {
		switch entries := l.Entries(f); {
		case !p.shows(entries, false):
			wait = errUnsettled
		case p.keeps && p.anyRecent(entries):
			wait = cmp.Or(wait, errRecent)
		default:
			gone = append(gone, f)
		}
	}
	return cmp.Or(p.forget(ctx, gone), wait)
}

// shows reports whether all brokers have shown that some ACLs exist, or that they do not. One that another owner keeps need not go.
func (p *pass) shows(list []aclplan.ACL, exist bool) bool {
	return !slices.ContainsFunc(list, func(a aclplan.ACL) bool {
		is, confirmed := p.shown[a]
		return !(confirmed && is == exist) && (exist || !p.shared[a])
	})
}

func (k *Keeper) forget(ctx context.Context, list []*meta.Fence) error {
	_, err := k.changeFences(ctx, list, func(img *meta.Image, f *meta.Fence) bool { return k.View(img).RoleOf(f) != footprint.Goes })
	k.mu.Lock()
	defer k.mu.Unlock()
	for _, f := range list {
		delete(k.notes, f.Name)
	}
	return err
}

// readerOf returns the link's principal if a fence lacks it, and needs it because its topic has no ACL.
func (k *Keeper) readerOf(ctx context.Context, list []*meta.Fence, acls aclplan.ACLIndex) string {
	if !slices.ContainsFunc(list, func(f *meta.Fence) bool { return f.Reader == "" && len(acls.Of(f.Name)) == 0 }) {
		return ""
	}
	return k.Connect.Principal(ctx, k.Broker.Metadata.Image().Links[k.Link], nil)
}

// fenceNotes is what the keeper has noticed about a fence.
type fenceNotes struct {
	removed        bool // someone has removed its ACLs
	tested, passed bool // its own credentials may still write
	ineffective    bool // so may those of the link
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
func (p *pass) testFences(ctx context.Context, list []*meta.Fence) {
	const sample = 20
	var names []string
	for _, f := range list[:min(len(list), sample)] {
		names = append(names, f.Name)
	}
	if len(names) == 0 {
		return
	}
	passes := func(target source.Target) (bool, error) {
		found, err := target.Describe(ctx, names)
		return slices.ContainsFunc(names, func(name string) bool {
			return found[name].Exists && !slices.Contains(found[name].Denied, string(source.Write))
		}), err
	}
	passed, err := passes(p.Target)
	ineffective := passed
	if err == nil && passed && p.name != "" { // an administrator is often a super user
		err = p.withLogins([]string{""}, func(own connection) (err error) {
			ineffective, err = passes(own.Target)
			return err
		})
	}
	if err != nil {
		return // the next look asks again
	}
	for _, f := range list {
		p.noteOnFence(f.Name, func(n *fenceNotes) { n.tested, n.passed, n.ineffective = true, passed, ineffective })
	}
}

// changeFences changes the fences that are still as they were read, and returns their new records. change gets a copy, and returns false to remove it.
func (k *Keeper) changeFences(ctx context.Context, list []*meta.Fence, change func(*meta.Image, *meta.Fence) bool) (all []*meta.Fence, _ error) {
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
