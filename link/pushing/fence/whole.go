package fence

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/hawserio/hawser/config"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/logins"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/remote/undo"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/footprint"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/link/state/topicplan"
	"github.com/hawserio/hawser/meta"
)

// The record of the fence of a whole link: see footprint.Closing.

// refusedFor is how long hawser does without new patterns after the source has refused them.
const refusedFor = time.Minute

type wholeState struct {
	// patterns are those that all brokers have shown, and madeFor is what they were planned for.
	patterns                    []aclplan.ACL
	madeFor                     string
	madeAt, refusedAt, markerAt time.Time

	principals   map[string]string // by login
	principalsOf *meta.Link
}

// isPlain reports whether the source is known to get no new patterns.
func (k *Keeper) isPlain() bool {
	return k.undo.failed || k.Broker.Now().Sub(k.cover.refusedAt) < refusedFor
}

func purpose(l footprint.Link, c footprint.Closing, plain bool) string {
	return fmt.Sprint(c.Closed, c.Open, c.Writers, c.Logins[0], stored.LinkFence(l.Image, l.ID) == nil, len(l.Locking()), plain)
}

// wholeIsDue reports whether the patterns may no longer fit. The source can get new topics and writers at any time.
func (k *Keeper) wholeIsDue(l footprint.Link, c footprint.Closing) bool {
	return purpose(l, c, k.isPlain()) != k.cover.madeFor || k.Broker.Now().Sub(k.cover.madeAt) >= aclplan.FenceAgain
}

// seesMarker reports whether a release may have begun while no failback watches the source.
func (k *Keeper) seesMarker(ctx context.Context, l footprint.Link, c footprint.Closing) bool {
	name := l.UndoName()
	if name == "" || len(l.Locking()) > 0 || k.Broker.Now().Sub(k.cover.markerAt) < undo.WatchEvery {
		return false
	}
	k.cover.markerAt = k.Broker.Now()
	var found map[string]pushplan.Target
	err := k.withLogins(c.Logins, func(conn connection) (err error) {
		found, err = conn.Describe(ctx, []string{undo.Marker(name)})
		return err
	})
	return err != nil || found[undo.Marker(name)].Exists
}

// NewUndo returns a name that no application can foresee, and that no old release has marked.
func (k *Keeper) NewUndo() string { return UndoName(k.Broker.NewID()) }

// UndoName makes such a name of a random ID.
func UndoName(id kafka.TopicID) string { return fmt.Sprintf("%s%x", topicplan.UndoPrefix, id[:8]) }

// storeWhole gives the link its fence. Without the ACLs of the source, only its topics have theirs.
func (p *pass) storeWhole(ctx context.Context) error {
	p.cover.madeFor = ""
	l := p.view()
	own := stored.LinkFence(l.Image, p.Link)
	if own == nil {
		own = &meta.Fence{}
		if p.seen.Refusal != nil {
			return nil //nolint:nilerr // the fences of its topics work without this one
		}
	}
	name := cmp.Or(own.Undo, p.closing.Inherited)
	if name == "" && len(p.closing.Closed) > 0 {
		name = cmp.Or(footprint.UndoOf(l.Locking()), p.NewUndo()) // a failback that is being canceled leaves its undo to this fence too
	}
	return p.putWhole(ctx, name, stored.PlanACLs(own.ACLs))
}

// putWhole stores that record, unless it is so already. It takes over what the fences of a deleted link have brought.
func (p *pass) putWhole(ctx context.Context, undo string, patterns []aclplan.ACL) error {
	next := &meta.Fence{Link: p.Link, Name: meta.AllTopics, State: string(aclplan.Fenced), Undo: undo, Login: p.name, ACLs: footprint.With(nil, patterns...)}
	heirs := slices.DeleteFunc(p.view().Fences(), func(f *meta.Fence) bool { return f.Undo == "" })
	for _, f := range heirs {
		next.ACLs = footprint.With(next.ACLs, stored.PlanACLs(f.Patterns)...)
	}
	err := p.Broker.Metadata.Update(ctx, func(img *meta.Image) ([]meta.Change, error) {
		if old := stored.LinkFence(img, p.Link); old != nil && old.Undo == undo && old.Login == next.Login && slices.Equal(old.ACLs, next.ACLs) {
			return nil, nil
		}
		return logins.Login{}.Store(img.Links[p.Link], []meta.Change{meta.PutFence(next)})
	})
	if err != nil {
		return errcode.Local(fmt.Errorf("store the fence: %w", err))
	}
	_, err = p.changeFences(ctx, heirs, func(_ *meta.Image, f *meta.Fence) bool {
		f.Undo, f.Patterns = "", nil
		return true
	})
	return err
}

// storePatterns stores the new patterns. If others go, it is also the turn of the failbacks that have relied on them.
func (p *pass) storePatterns(ctx context.Context) error {
	own := stored.LinkFence(p.Broker.Metadata.Image(), p.Link)
	if own == nil {
		return nil
	}
	if !p.whole {
		p.patterns = p.cover.patterns
		return nil
	}
	want, err := p.planPatterns(ctx)
	if err != nil {
		return err
	}
	if p.closing.Opens || p.method.plain {
		has := aclplan.ACLSet(p.seen.ACLs, true)
		want = slices.DeleteFunc(want, func(a aclplan.ACL) bool { return !has[a] })
	}
	p.patterns = want
	p.turn[footprint.Owner{Kind: footprint.OfPatterns}] = true
	old := stored.PlanACLs(own.ACLs)
	if len(aclplan.WithoutACLs(old, want)) > 0 && own.Undo != "" && !p.seen.Releases(own.Undo, false) {
		asked := map[kafka.TopicID]bool{}
		for _, rec := range p.pushes {
			asked[rec.Run] = true
		}
		p.pushes = append(p.pushes, slices.DeleteFunc(p.current(p.closing.Relying), func(rec *meta.Push) bool { return asked[rec.Run] })...)
	}
	return p.putWhole(ctx, own.Undo, append(old, want...))
}

func (p *pass) planPatterns(ctx context.Context) ([]aclplan.ACL, error) {
	c, auto := p.closing, p.Settings().AutoCreate
	if len(c.Closed) == 0 || !auto.Enabled {
		return nil, nil
	}
	list, err := p.Topics(ctx, nil)
	if err != nil {
		return nil, err
	}
	topics := map[string]bool{}
	for _, t := range list {
		if !t.Internal {
			topics[t.Name] = auto.Filters.Match(t.Name) && t.Name != config.SchemasTopic
		}
	}
	c.Selects = auto.Filters.MatchesPrefix
	if c.Admin == "" {
		c.Admin = p.principalOf(ctx, p.name)
	}
	if c.Reader == "" {
		c.Reader = p.principalOf(ctx, "")
	}
	return p.view().Cover(c, topics, p.foreign), nil
}

// principalOf asks the source only once for each login, until the link changes.
func (k *Keeper) principalOf(ctx context.Context, login string) string {
	link, w := k.Broker.Metadata.Image().Links[k.Link], &k.cover
	if link != w.principalsOf {
		w.principalsOf, w.principals = link, map[string]string{}
	}
	if w.principals[login] == "" && link != nil {
		w.principals[login] = k.Connect.Principal(ctx, link, settings.Login(link, login))
	}
	return w.principals[login]
}

// concludeWhole forgets the patterns that are gone. After the last ACL that the undo names, it deletes that, and then the record.
func (p *pass) concludeWhole(ctx context.Context) error {
	if own := stored.LinkFence(p.Broker.Metadata.Image(), p.Link); own != nil {
		if !p.closing.Opens && p.anyRecent(aclplan.WithoutACLs(stored.PlanACLs(own.ACLs), p.patterns)) {
			return errRecent
		}
		if err := p.putWhole(ctx, own.Undo, p.patterns); err != nil {
			return err
		}
		if p.closing.Ends && (!p.keeps || p.stays) {
			p.cover.patterns = nil
			return nil
		}
		if p.closing.Ends && !p.undoStays(ctx) {
			return p.forgetWhole(ctx)
		}
	}
	w := &p.cover
	w.patterns, w.madeFor, w.madeAt = p.patterns, purpose(p.view(), p.closing, p.method.plain), p.Broker.Now()
	return nil
}

func (p *pass) forgetWhole(ctx context.Context) error {
	p.cover.patterns = nil
	err := p.Broker.Metadata.Update(ctx, func(img *meta.Image) ([]meta.Change, error) {
		if f := stored.LinkFence(img, p.Link); f != nil {
			return []meta.Change{meta.DeleteFence(f)}, nil
		}
		return nil, nil
	})
	if err != nil {
		return errcode.Local(fmt.Errorf("store the fence: %w", err))
	}
	return nil
}
