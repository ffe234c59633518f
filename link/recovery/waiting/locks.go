package waiting

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/recovery/aside"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/footprint"
	"github.com/hawserio/hawser/link/state/pushplan"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// Hawser writes nothing to a waiting topic. So its lock is one DENY for everybody, as in a fence, which also stops the users of later ALLOWs.

// adminLogin returns the credentials that may change the Kafka, or nil for those of the link.
func (v visit) adminLogin() map[string]string {
	if v.pair.ID != v.Link {
		return nil
	}
	return settings.Admin(v.pair)
}

// lock also restores the locks that a tool has removed.
func (v visit) lock(ctx context.Context, list []meta.WaitingTopic) error {
	if len(list) == 0 {
		return nil
	}
	seen, err := v.target.ACLs(ctx)
	hasAuthorizer := kafka.CodeOf(err) != kafka.SecurityDisabled
	if err != nil && hasAuthorizer {
		return fmt.Errorf("list the ACLs: %w", err)
	}
	exists, locks := aclplan.ACLSet(seen, true), stored.Locks(v.Broker.Metadata.Image(), v.Link)
	others := aclplan.IndexACLs(slices.DeleteFunc(slices.Clone(seen), func(a aclplan.ACL) bool { return locks[a] }))
	needs, change, principal := map[string][]aclplan.ACL{}, footprint.Change{Confirm: map[aclplan.ACL]bool{}}, v.Principal(ctx)
	var refusal error
	var isLockGone bool
	for _, w := range list {
		lock, whyNot := aclplan.Fence(others.Of(w.Name), w.Name, principal)
		isMissing := func(a aclplan.ACL) bool { return !exists[a] }
		switch {
		case !hasAuthorizer:
			lock = nil
		case whyNot != "":
			refusal = fmt.Errorf("topic '%s' cannot be locked: %s", w.Name, whyNot)
			continue
		}
		if w.Locked && !slices.ContainsFunc(lock, isMissing) {
			continue
		}
		needs[w.Name], isLockGone = lock, isLockGone || w.Locked
		for _, a := range lock {
			change.Confirm[a] = true
			if isMissing(a) {
				change.Create = append(change.Create, a)
			}
		}
	}
	if isLockGone { // a release may have removed it (rule B6)
		if err := v.InCharge(ctx, v.pair.ID); err != nil {
			return err
		}
	}
	return cmp.Or(v.create(ctx, list[0].Kafka, needs, change), refusal)
}

// create stores the ACLs that some topics need, and then creates them.
func (v visit) create(ctx context.Context, cluster string, needs map[string][]aclplan.ACL, change footprint.Change) error {
	store := func(isShown bool) error {
		return v.Broker.Metadata.Update(ctx, func(img *meta.Image) ([]meta.Change, error) {
			return stored.ChangeWaiting(img, v.pair.ID, func(w *meta.WaitingTopic) {
				if lock, is := needs[w.Name]; is && w.Kafka == cluster {
					w.Lock, w.Locked = footprint.With(w.Lock, lock...), w.Locked || isShown
				}
			}), nil
		})
	}
	if len(needs) == 0 {
		return nil
	}
	if len(change.Confirm) == 0 {
		return store(true)
	}
	if err := store(false); err != nil {
		return err
	}
	v.AwaitUndo(ctx) // also if the ACL exists: it can be that of the old fence, whose undo goes once this lock counts
	if shown, err := v.Sender.Send(ctx, v.target, v.login, change); !shown {
		return err
	}
	v.Broker.AuditACLs("push-create-acls", v.pair.Name, change.Create)
	return store(true)
}

// open gives a topic to the owner of its Kafka. It gets its configs back before it loses its lock, as with a release.
func (v visit) open(ctx context.Context, w meta.WaitingTopic, there pushplan.Target) error {
	a, exists := stored.AsideOf(v.Broker.Metadata.Image(), v.pair.ID, w.Quarantine)
	final := a.EarlierRetention()
	maps.Copy(final, footprint.UndoTopic{Changed: w.Changed, Temporary: w.Temporary, Settled: true}.Final(there))
	if len(final) > 0 {
		owner := footprint.Configs{Topic: w.Name, ID: w.ID, Changed: w.Changed, Temporary: w.Temporary}
		failed, err := v.Sender.SendConfigs(ctx, v.target, v.login, []footprint.Configs{owner}, map[string]map[string]*string{w.Name: final})
		if err := cmp.Or(err, failed[w.Name]); err != nil {
			return fmt.Errorf("restore its configs: %w", err)
		}
	}
	if exists && w.End == meta.WaitReturns {
		granted, err := v.grant(ctx, a)
		if err != nil {
			return fmt.Errorf("restore its ACLs: %w", err)
		}
		w.Lock = stored.MetaACLs(aclplan.WithoutACLs(stored.PlanACLs(w.Lock), granted))
		if err := aside.Settle(ctx, v.Broker, v.pair.ID, a.Topic); err != nil {
			return err
		}
		v.audit("restore-topic", w.Name)
	}
	return v.forget(ctx, w)
}

// grant creates the ACLs that return with a deleted topic. The DENYs come first.
func (v visit) grant(ctx context.Context, a stored.Aside) (granted []aclplan.ACL, _ error) {
	img := v.Broker.Metadata.Image()
	ownUsers := settings.PairUsers(v.pair, stored.TargetOf(img, v.pair.ID))
	granted = slices.DeleteFunc(a.OwnACLs(img), func(one aclplan.ACL) bool { return slices.Contains(ownUsers, one.Principal) })
	for _, denies := range []bool{true, false} {
		some := slices.DeleteFunc(slices.Clone(granted), func(one aclplan.ACL) bool { return one.Denies() != denies })
		if len(some) == 0 {
			continue
		}
		if err := v.target.CreateACLs(ctx, some); kafka.CodeOf(err) == kafka.SecurityDisabled {
			return nil, nil
		} else if err != nil {
			return nil, err
		}
		v.Broker.AuditACLs("repair-acls", v.pair.Name, some)
	}
	return granted, nil
}

// forget removes the lock, and then the record. An ACL that a fence has too stays.
func (v visit) forget(ctx context.Context, w meta.WaitingTopic) error {
	img, lock := v.Broker.Metadata.Image(), stored.PlanACLs(w.Lock)
	for _, f := range img.Fences {
		if link := img.Links[f.Link]; f.Name == w.Name && link != nil && link.RemoteClusterID == w.Kafka {
			lock = aclplan.WithoutACLs(lock, stored.PlanACLs(f.ACLs))
		}
	}
	if len(lock) > 0 {
		shown, err := v.Sender.Send(ctx, v.target, v.login, footprint.Change{Delete: lock, Confirm: aclplan.ACLSet(lock, false)})
		if !shown {
			return cmp.Or(err, errors.New("some brokers still show its lock"))
		}
		v.Broker.AuditACLs("push-delete-acls", v.pair.Name, lock)
	}
	return v.Broker.Metadata.Update(ctx, func(img *meta.Image) ([]meta.Change, error) {
		owners := stored.OwnersOf(img, v.pair.ID)
		owners.Waiting = slices.DeleteFunc(slices.Clone(owners.Waiting), func(one meta.WaitingTopic) bool { return isSame(one, w) })
		return stored.PutOwners(img, v.pair.ID, owners), nil
	})
}
