package task

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/hawserio/hawser/event"
	"github.com/hawserio/hawser/link/local/outage"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/agreement"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
	"github.com/hawserio/hawser/rest/api"
)

// followUsers disables imported users that the source deletes, until ctx ends. It has no state in the REST API, because the check of the
// link reports users that cannot be listed, or that still have access.
func (t *Tasks) followUsers(ctx context.Context) {
	conditions := func() Conditions {
		set := t.link.Settings()
		link := t.broker.Metadata.Image().Links[t.id]
		enabled := set.ACLs.Enabled || link != nil && settings.Protecting(link)
		return Conditions{Enabled: enabled, Blocked: t.blockedOrFailedOver(), Period: set.ACLs.Period}
	}
	run := func(ctx context.Context) Result { return Result{Err: t.syncUsers(ctx)} }
	t.runner("UserSync", conditions, run).Loop(ctx)
}

func (t *Tasks) syncUsers(ctx context.Context) error {
	img := t.broker.Metadata.Image()
	here := t.importedCredentials(img)
	if len(here) == 0 {
		return nil
	}
	src, err := t.link.KnownSource()
	if err != nil {
		return err
	}
	there, err := src.ScramUsers(ctx)
	if err != nil {
		return err
	}
	if slices.ContainsFunc(here, func(c aclplan.ImportedCredential) bool { return c.Followed && !c.Disabled && len(there[c.User]) == 0 }) {
		moved, err := t.Moved(ctx)
		if err != nil {
			return err
		}
		here = slices.DeleteFunc(here, func(c aclplan.ImportedCredential) bool { return moved.User(c.User) && len(there[c.User]) == 0 })
	}
	follow, disable := aclplan.FollowUsers(here, there)
	if err := t.setUsers(ctx, img, follow, false); err != nil || len(disable) == 0 {
		return err
	}
	all, err := source.OfEachBroker(ctx, src, src.ScramUsers)
	if err != nil || slices.ContainsFunc(all, func(a agreement.Answer[map[string][]string]) bool {
		return !maps.EqualFunc(there, a.Value, slices.Equal)
	}) {
		return err
	}
	return t.setUsers(ctx, img, disable, true)
}

func (t *Tasks) importedCredentials(img *meta.Image) (list []aclplan.ImportedCredential) {
	for key, s := range img.Scrams {
		if s.ImportedMs == 0 || s.Origin == api.OriginJAAS {
			continue
		}
		list = append(list, aclplan.ImportedCredential{Credential: aclplan.Credential(key), Disabled: s.Disabled,
			AnyMechanism: s.Origin != api.OriginKRaft && s.Origin != api.OriginZooKeeper,
			Followed:     s.Link == t.id, Foreign: s.Link != t.id && img.Links[s.Link] != nil})
	}
	return list
}

// setUsers leaves out the credentials that have changed since the image compared.
func (t *Tasks) setUsers(ctx context.Context, compared *meta.Image, list []aclplan.Credential, disabled bool) error {
	for some := range slices.Chunk(list, stored.BatchMax-1) {
		var users []string
		err := t.broker.Metadata.Update(ctx, func(img *meta.Image) ([]meta.Change, error) {
			users = nil
			if img.Links[t.id] == nil || !outage.FollowsSource(img, t.id) {
				return nil, nil
			}
			changes := []meta.Change{meta.KeepLink(t.id)}
			for _, c := range some {
				next := *compared.Scrams[meta.ScramKey(c)]
				if now := img.Scrams[meta.ScramKey(c)]; now == nil || *now != next {
					continue
				}
				if disabled && !slices.Contains(users, c.User) {
					users = append(users, c.User)
				}
				next.Link = t.id
				next.Disabled = disabled
				changes = append(changes, meta.PutScram(&next))
			}
			return changes, nil
		})
		if err != nil {
			return fmt.Errorf("store users: %w", err)
		}
		if t.broker.Audit != nil && len(users) > 0 {
			t.broker.Audit(event.AuditEntry{Verb: "sync-disable-users", Link: t.name, Users: users})
		}
	}
	return nil
}
