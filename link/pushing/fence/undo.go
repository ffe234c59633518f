package fence

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/hawserio/hawser/link/local/outage"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/remote/undo"
	"github.com/hawserio/hawser/link/state/footprint"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// The source has a copy of what this cluster must undo there (rule F15). Fences and locks also work without that copy, and the status says so.

// undoWait is how long the first ACL waits for the undo, and the end of a failback for its removal.
const undoWait = 10 * time.Second

var errNoUndo = errors.New("the failback has begun beside an older version of hawser, so the source also has no retention. Cancel it, and prepare it again")

var errOverruled = errors.New("another hawser is in charge of it")

type undoState struct {
	journal                undo.Journal
	undeleted              string // the last one whose deletion has failed, and may still take effect
	failingSince, openedAt time.Time
	failed                 bool // nothing waits for it any longer
}

// StoreUndo stores the ACLs and configs that are about to be set. It reports whether they need not wait for that any longer.
func (k *Keeper) StoreUndo(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, undoWait)
	defer cancel()
	return k.noteUndo(k.Broker.Now(), k.writeUndo(ctx, k.Pushes.Point(), nil))
}

// StoreSwitch tells the standby of a pair that it is live. If its undo cannot be written, an ACL says so. No lock may go after an error.
func (k *Keeper) StoreSwitch(ctx context.Context) error {
	writing, cancel := context.WithTimeout(ctx, undoWait)
	defer cancel()
	began := k.Broker.Now()
	err := k.writeUndo(writing, k.Pushes.Point(), nil)
	k.noteUndo(began, err)
	l := k.view()
	name, pair := l.UndoName(), l.Pair()
	if err == nil || errors.Is(err, errOverruled) || name == "" || pair == nil {
		return nil
	}
	return k.withLogins(undoLogins(l), func(c connection) error {
		return k.changeUndo(ctx, c, name, func() error { return undo.StateSwitch(ctx, c.Target, name, pair.Count) })
	})
}

// StoreOutage also stores the records of access, which has the ACLs and quotas that a release applies. It can be nil. at is the last point that
// the source has reached. It reports whether all was stored.
func (k *Keeper) StoreOutage(ctx context.Context, at time.Time, access func() (map[string]any, error)) bool {
	began := k.Broker.Now()
	err := k.writeUndo(ctx, at, access)
	k.noteUndo(began, err)
	return err == nil
}

// noteUndo takes the result of a try that began at a time.
func (k *Keeper) noteUndo(began time.Time, err error) (settled bool) {
	s, text := &k.undo, ""
	if err == nil {
		s.failingSince = time.Time{}
	} else {
		s.failingSince, text = cmp.Or(s.failingSince, began), err.Error()
	}
	s.failed = err != nil && (errors.Is(err, errNoUndo) || undo.Refused(err) || k.Broker.Now().Sub(s.failingSince) >= undoWait)
	k.mu.Lock()
	defer k.mu.Unlock()
	k.noUndo = text
	return err == nil || s.failed
}

// undoLogins lists the credentials for the undo. Those of a failback with a lock come first.
func undoLogins(l footprint.Link) (names []string) {
	if stored.LinkFence(l.Image, l.ID) != nil {
		names = l.Closing().Logins
	}
	for _, locks := range []bool{true, false} {
		for _, p := range l.Locking() {
			if footprint.Locks(p) == locks {
				names = append(names, p.Login)
			}
		}
	}
	return names
}

func (k *Keeper) writeUndo(ctx context.Context, at time.Time, access func() (map[string]any, error)) error {
	l, s, now := k.view(), &k.undo, k.Broker.Now()
	name, copies := l.UndoName(), len(l.Locking()) > 0
	// Without a copy, nothing is written that would show a lost topic or a foreign record.
	if doubted := name == s.undeleted || now.Sub(s.openedAt) >= AwayAfter; name != s.journal.Topic || !copies && doubted {
		s.openedAt, s.journal = now, undo.Journal{Topic: name}
	}
	switch {
	case name == "" && copies:
		return errNoUndo
	case name == "":
		return nil
	}
	content := l.Undo(k.Pushes.Carried)
	link, replaced := undo.Link{Name: k.Name, Users: slices.Compact(slices.Sorted(slices.Values(outage.ChangedUsers(l.Image, k.Link))))}, ""
	if content.Pair != nil && content.Pair.Live != content.Pair.Own {
		link.LiveAddress = settings.SourceOf(stored.PairOver(l.Image, l.ID)).Address
	}
	if copies { // otherwise, all goes that a canceled failback has left
		link.AtMs, replaced = max(at.UnixMilli(), 0), undo.KeyTopic
	}
	return k.withLogins(undoLogins(l), func(c connection) error {
		principal := content.Principals[c.name]
		if principal == "" && content.Whole {
			principal = k.principalOf(ctx, c.name)
		}
		err := k.changeUndo(ctx, c, name, func() error {
			if err := s.journal.Open(ctx, c.Target, cmp.Or(content.Like, name), principal, stored.PlanACLs(content.Patterns)...); err != nil {
				return err
			}
			if s.journal.Pair().Overrules(content.Pair) {
				return cmp.Or(k.Pushes.EndPair(ctx, false), errOverruled)
			}
			// The last regular update may have failed, and a successor trusts the owners of the undo that names the switch (rule B9).
			if content.Pair != nil && content.Pair.Live == content.Pair.Own {
				if err := s.journal.Set(ctx, c.Target, k.Broker.Now(), undo.KeyOwners, undo.WithOwners(map[string]any{}, ownersOver(l))); err != nil {
					return err
				}
			}
			return s.journal.Set(ctx, c.Target, k.Broker.Now(), replaced, undo.Records(link, content))
		})
		if err != nil || access == nil {
			return err
		}
		records, err := access()
		if err != nil {
			return err
		}
		return k.changeUndo(ctx, c, name, func() error { return s.journal.Set(ctx, c.Target, k.Broker.Now(), undo.KeyAccess, records) })
	})
}

// ownersOver takes the link to the standby of a pair.
func ownersOver(l footprint.Link) meta.Owners {
	return stored.OwnersOf(l.Image, stored.PairOver(l.Image, l.ID).ID)
}

func (k *Keeper) changeUndo(ctx context.Context, c connection, name string, do func() error) error {
	return k.change(ctx, c.Target, c.login, do, func(d *footprint.Doubts, _ int, at time.Time) { d.SentUndo(name, at) })
}

func (k *Keeper) deleteUndo(ctx context.Context, c connection, name string) error {
	k.undo.journal = undo.Journal{}
	err := k.changeUndo(ctx, c, name, func() error { return undo.Drop(ctx, c.Target, name, k.Broker.Now()) })
	k.doubt(func(d *footprint.Doubts) { d.Deleted(name) })
	k.keepDoubts(ctx)
	return err
}

// EndUndo removes the undo when the last failbacks have restored their source. It reports whether they may end, and what their operator must do.
// The undo of a Kafka that a switch has made live stays without its topics, so that a later hawser knows of that switch (rule B6).
func (k *Keeper) EndUndo(ctx context.Context, ending []*meta.Push) (ends bool, advice string) {
	l, name := k.view(), footprint.UndoOf(ending)
	users := func(list []*meta.Push) int {
		return len(slices.DeleteFunc(slices.Clone(list), func(p *meta.Push) bool { return p.Standby.Undo != name }))
	}
	// A release may still need it, and the fence of the link removes its own.
	if name == "" || stored.LinkFence(l.Image, k.Link) != nil || stored.Released(l.Image, k.Link) || users(l.Locking()) > users(ending) {
		return true, ""
	}
	pair := l.Pair()
	hasBecomeLive := pair != nil && pair.Live == pair.Own && stored.StageOf(ending[0]).Opened()
	err := k.withLogins([]string{ending[0].Login}, func(c connection) error {
		if !hasBecomeLive {
			return k.deleteUndo(ctx, c, name)
		}
		k.undo.journal = undo.Journal{}
		link := undo.Link{Name: stored.PairOver(l.Image, k.Link).Name, Pair: pair}
		return undo.LeaveLive(ctx, c.Target, name, link, new(ownersOver(l)), k.Broker.Now())
	})
	if !k.noteUndo(k.Broker.Now(), err) {
		return false, ""
	}
	k.noteUndo(k.Broker.Now(), nil) // the next undo gets its own time
	if err != nil && hasBecomeLive {
		return true, fmt.Sprintf("The undo '%s' on the target still lists the locks of the standby. Hawser could not change it: %v", name, err)
	}
	if err != nil && !ending[0].Failback {
		return true, fmt.Sprintf("Delete topic '%s' on the target. Hawser could not: %v", name, err)
	}
	if err != nil {
		return true, fmt.Sprintf("Delete topic '%s' on the source. Hawser could not: %v", name, err)
	}
	return true, ""
}

// undoStays tries to delete the undo of the link, and reports whether a later look must try again, for example when the source has a
// controller. The topics are open, so other fences and failbacks do not wait for that.
func (p *pass) undoStays(ctx context.Context) bool {
	name, s := p.view().UndoName(), &p.undo
	if name != "" && s.undeleted == name && len(p.closing.Relying) > 0 { // another try could keep their topics read-only
		return true
	}
	p.noteUndo(p.Broker.Now(), nil) // the next undo gets its own time
	if name == "" {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, undoWait)
	defer cancel()
	switch err := p.deleteUndo(ctx, p.connection, name); {
	case err == nil:
		return false
	case undo.Refused(err):
		p.Broker.Logger.Warn("cannot delete the undo on the source. Delete that topic yourself", "link", p.Name, "topic", name, "error", err)
		return false
	case s.undeleted != name:
		s.undeleted = name
		p.Broker.Logger.Warn("cannot delete the undo on the source yet", "link", p.Name, "topic", name, "error", err)
	}
	return true
}
