package fence

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/local/logins"
	"github.com/hawserio/hawser/link/remote/errcode"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/remote/undo"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/footprint"
	"github.com/hawserio/hawser/meta"
)

// Each change of ACLs and configs is sent here, so that none is forgotten which may still take effect.

const (
	// sweepEvery is the time between looks for late changes, and sweepMax limits one.
	sweepEvery, sweepMax = 2 * time.Second, 5 * time.Second
	doubtersMax          = 8
)

// connection is the source with some credentials. name is that of their secret.
type connection struct {
	source.Target
	name  string
	login logins.Login
}

// loginOf returns credentials that still work when their secret is gone.
func (k *Keeper) loginOf(name string) logins.Login {
	return logins.Login{Configs: settings.Login(k.Broker.Metadata.Image().Links[k.Link], name)}
}

// withLogins calls do with one login after another, while the source shuts them out. If it does so with all, the first error counts.
func (k *Keeper) withLogins(names []string, do func(connection) error) (first error) {
	tried := map[string]bool{}
	for _, name := range names {
		if tried[name] {
			continue
		}
		tried[name] = true
		target, err := k.Connect(logins.Login{Name: name})
		if err == nil {
			if err = do(connection{target, name, k.loginOf(name)}); !shutOut(err) {
				return err
			}
		}
		first = cmp.Or(first, err)
	}
	return first
}

// shutOut reports whether other credentials may succeed.
func shutOut(err error) bool {
	if err == nil {
		return false
	}
	class := source.Class(errcode.Of(err))
	return class == source.Auth || class == source.TLS || kafka.CodeOf(err) == kafka.ClusterAuthorizationFailed
}

// Refused reports whether the source has answered a change with an error that waiting does not end.
func Refused(err error) bool {
	var answer *kafka.Error
	return errors.As(err, &answer) && !answer.Code.Retriable()
}

// unanswered reports whether a request that has failed may have reached the source.
func unanswered(ctx context.Context, err error) bool {
	var lost *source.Error
	if errors.As(err, &lost) && (lost.Class == source.Timeout || lost.Class == source.Other) {
		return true
	}
	return err != nil && (ctx.Err() != nil || kafka.CodeOf(err) == kafka.RequestTimedOut)
}

// flight is a request that has no answer yet. note adds it to some doubts, as sent so many times.
type flight struct {
	note func(d *footprint.Doubts, copies int, at time.Time)
	at   time.Time
}

// change stores a request, calls do, and then keeps it as a doubt if it got no answer. The client repeats such a request by itself, so do can
// still succeed.
func (k *Keeper) change(ctx context.Context, target source.Target, login logins.Login, do func() error, note func(*footprint.Doubts, int, time.Time)) error {
	f := &flight{note, k.Broker.Now()}
	k.mu.Lock()
	if k.flights == nil {
		k.flights = map[*flight]bool{}
	}
	k.flights[f] = true
	k.mu.Unlock()
	defer k.keepDoubts(ctx)
	defer k.doubt(func(*footprint.Doubts) { delete(k.flights, f) })
	if err := k.storeDoubts(ctx); err != nil {
		return errcode.Local(fmt.Errorf("store a change of the other cluster: %w", err))
	}
	return leaders.Change(ctx, k.Broker, func() error {
		before := target.Unanswered()
		err := do()
		if copies := target.Unanswered() - before; copies > 0 || unanswered(ctx, err) {
			k.doubt(func(d *footprint.Doubts) { note(d, max(int(copies), 1), k.Broker.Now()) })
			k.addDoubter(login)
		}
		return err
	})
}

func (k *Keeper) doubt(use func(*footprint.Doubts)) {
	k.mu.Lock()
	defer k.mu.Unlock()
	use(&k.doubts)
}

// storeDoubts makes the record of the link have the doubts, and the requests that are on their way.
func (k *Keeper) storeDoubts(ctx context.Context) error {
	changed := func(img *meta.Image) *meta.Link {
		var rec *meta.LateChanges
		k.doubt(func(d *footprint.Doubts) {
			all := d.Clone()
			for f := range k.flights {
				f.note(all, 2, f.at) // a client repeats a request by itself
			}
			rec = all.Record(d.UndoRecords()) // without the undos on their way, because a restart doubts the present undo anyway
		})
		if img.Links[k.Link] == nil || !k.begun.Load() || reflect.DeepEqual(img.Links[k.Link].Unanswered, rec) {
			return nil
		}
		next := *img.Links[k.Link]
		next.Unanswered = rec
		return &next
	}
	if changed(k.Broker.Metadata.Image()) == nil {
		return nil
	}
	return k.Broker.Metadata.Update(ctx, func(img *meta.Image) ([]meta.Change, error) {
		if next := changed(img); next != nil {
			return []meta.Change{meta.PutLink(next)}, nil
		}
		return nil, nil
	})
}

// keepDoubts is storeDoubts where a failure does no harm: the doubts stay in memory, and the next step tries again.
func (k *Keeper) keepDoubts(ctx context.Context) {
	if err := k.storeDoubts(ctx); err != nil {
		k.Broker.Logger.Debug("the changes without an answer are not stored yet", "link", k.Name, "error", err)
	}
}

// addDoubter puts a login first.
func (k *Keeper) addDoubter(login logins.Login) {
	k.mu.Lock()
	defer k.mu.Unlock()
	others := slices.DeleteFunc(slices.Clone(k.doubters), func(one logins.Login) bool { return maps.Equal(one.Configs, login.Configs) })
	k.doubters = append([]logins.Login{login}, others[:min(len(others), doubtersMax-1)]...)
}

// Send makes a change of ACLs, and reports whether all brokers show it. Any goroutine may call it.
func (k *Keeper) Send(ctx context.Context, target source.Target, login logins.Login, c footprint.Change) (bool, error) {
	var err error
	if len(c.Create)+len(c.Delete) > 0 {
		err = k.change(ctx, target, login, func() error {
			if err := target.CreateACLs(ctx, c.Create); err != nil {
				return err
			}
			return target.DeleteACLs(ctx, c.Delete)
		}, func(d *footprint.Doubts, copies int, at time.Time) { d.Sent(c, copies, at) })
	}
	if err != nil && (len(c.Create) > 0 || !Refused(err) || len(c.Confirm) == 0) {
		return false, err
	}
	shown, unknown := target.Settled(ctx, nil, c.Confirm)
	if shown && unknown == nil { // a source that has refused to create an ACL need not delete it
		k.doubt(func(d *footprint.Doubts) { d.Shown(c.Confirm) })
		return true, nil
	}
	return false, cmp.Or(err, unknown)
}

// Configure is Target.Configure for the topics of pushes. Their records must have the temporary values.
func (k *Keeper) Configure(ctx context.Context, target source.Target, pushes []*meta.Push, changes map[string]map[string]*string) (
	failed map[string]error, err error) {
	if len(changes) == 0 {
		return nil, nil
	}
	owners := make([]footprint.Configs, len(pushes))
	for i, p := range pushes {
		owners[i] = footprint.ConfigsOf(p)
	}
	return k.SendConfigs(ctx, target, k.loginOf(pushes[0].Login), owners, changes)
}

// SendConfigs is Target.Configure for topics whose temporary values are stored. Any goroutine may call it.
func (k *Keeper) SendConfigs(ctx context.Context, target source.Target, login logins.Login, owners []footprint.Configs,
	changes map[string]map[string]*string) (failed map[string]error, err error) {
	err = k.change(ctx, target, login, func() (err error) {
		failed, err = target.Configure(ctx, changes)
		for _, why := range failed {
			if unanswered(ctx, why) {
				return why
			}
		}
		return err
	}, func(d *footprint.Doubts, copies int, at time.Time) {
		for _, c := range owners {
			if values := changes[c.Topic]; len(values) > 0 {
				d.SentConfigs(c, values, copies, at)
			}
		}
	})
	if len(failed) > 0 { // the request was answered, and only those topics have an error
		return failed, nil
	}
	return failed, err
}

// Restored notes the configs that a push or a repair leaves its topic with.
func (k *Keeper) Restored(topic string, final map[string]*string) {
	k.doubt(func(d *footprint.Doubts) { d.Restored(topic, final) })
}

// Interrupted notes that the work for a topic was ended, whatever it had sent.
func (k *Keeper) Interrupted(topic string) {
	k.doubt(func(d *footprint.Doubts) { d.Expect(topic, k.Broker.Now()) })
}

// Awaits reports whether a change of a topic has just got no answer. A push that can wait without harm lets it arrive first.
func (k *Keeper) Awaits(topic string) (is bool) {
	k.doubt(func(d *footprint.Doubts) { is = d.Recent(topic) })
	return is
}

func (k *Keeper) anyRecent(list []aclplan.ACL) bool {
	return slices.ContainsFunc(list, func(a aclplan.ACL) bool { return k.Awaits(a.Resource) })
}

func (k *Keeper) mayVanish(a aclplan.ACL) (is bool) {
	k.doubt(func(d *footprint.Doubts) { is = d.MayVanish(a) })
	return is
}

// Doubted returns the ACLs that can still appear on the source, although no record has them. Any goroutine may call it.
func (k *Keeper) Doubted() (late map[aclplan.ACL]bool) {
	l := k.view()
	k.doubt(func(d *footprint.Doubts) { late = d.ACLs(l) })
	return late
}

// sweep undoes the changes that have arrived after their owner has gone.
func (k *Keeper) sweep(ctx context.Context) {
	if k.Broker.Now().Sub(k.sweptAt) < sweepEvery {
		return
	}
	l := k.view()
	var acls map[aclplan.ACL]bool
	var topics, undos []string
	var doubters []logins.Login
	k.doubt(func(d *footprint.Doubts) {
		acls, topics, undos, doubters = d.ACLs(l), d.Topics(l), d.Undos(l), k.doubters
	})
	if len(acls)+len(topics)+len(undos) == 0 {
		return
	}
	for _, a := range footprint.Left(l.Image, k.Link) { // the deletion of a link forgets its fences in steps, and they stay on the source
		delete(acls, a)
	}
	ctx, cancel := context.WithTimeout(ctx, sweepMax)
	defer cancel()
	for _, login := range doubters {
		target, err := k.Connect(login)
		if err == nil {
			c := connection{Target: target, login: login}
			err = errors.Join(k.sweepACLs(ctx, c, acls, undos), k.sweepConfigs(ctx, c, topics))
		}
		if err == nil { // otherwise, the next login or look tries again
			break
		}
	}
	k.sweptAt = k.Broker.Now()
}

func (k *Keeper) sweepACLs(ctx context.Context, c connection, late map[aclplan.ACL]bool, undos []string) error {
	if len(late)+len(undos) == 0 {
		return nil
	}
	seen, err := undo.ReadAuthority(ctx, c.Target)
	if err != nil {
		return err
	}
	if found := slices.DeleteFunc(slices.Clone(seen.ACLs), func(a aclplan.ACL) bool { return !late[a] }); len(found) > 0 {
		k.Broker.Logger.Warn("removing ACLs that have reached the other cluster late", "link", k.Name, "count", len(found), "first", found[0].String())
		if gone, err := k.Send(ctx, c.Target, c.login, footprint.Change{Delete: found, Confirm: aclplan.ACLSet(found, false)}); !gone {
			return err
		}
		k.doubt(func(d *footprint.Doubts) { d.Removed(found) })
	}
	topics, err := c.Describe(ctx, undos)
	for _, name := range undos {
		if err == nil && (topics[name].Exists || seen.Names(name)) {
			err = leaders.Change(ctx, k.Broker, func() error { return undo.Drop(ctx, c.Target, name, k.Broker.Now()) })
		}
	}
	if seen.Open {
		return err
	}
	return cmp.Or(err, seen.Refusal)
}

func (k *Keeper) sweepConfigs(ctx context.Context, c connection, topics []string) error {
	found, err := c.Describe(ctx, topics)
	changes := map[string]map[string]*string{}
	k.doubt(func(d *footprint.Doubts) {
		for name, t := range found {
			if back := d.Revert(name, t); len(back) > 0 {
				changes[name] = back
			}
		}
	})
	if len(changes) == 0 {
		return err
	}
	k.Broker.Logger.Warn("undoing configs that have reached the other cluster late", "link", k.Name, "topics", slices.Sorted(maps.Keys(changes)))
	return leaders.Change(ctx, k.Broker, func() error {
		failed, err := c.Configure(ctx, changes)
		if err != nil {
			return err
		}
		for name, back := range changes {
			if failed[name] == nil {
				k.doubt(func(d *footprint.Doubts) { d.Reverted(name, found[name], back) })
			}
		}
		return errors.Join(slices.Collect(maps.Values(failed))...)
	})
}
