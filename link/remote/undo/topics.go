package undo

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/hawserio/hawser/internal/backoff"
	"github.com/hawserio/hawser/link/state/aclplan"
)

// The fences of single topics, of bidirectional links and of version 0.5 have no undo. So the administrator names their topics.

// Fenced returns the sorted names of the topics that have the DENY of a fence.
func (a Authority) Fenced() (topics []string) {
	for _, one := range a.ACLs {
		if one == aclplan.DenyAll(one.Resource) && !one.OfUndo() {
			topics = append(topics, one.Resource)
		}
	}
	slices.Sort(topics)
	return topics
}

// OfTopics returns an undo without a Topic that lifts their fences. Other ACLs that keep writers out are Doubted: they can be the lock of a
// failback, but anybody may own them.
func (a Authority) OfTopics(topics []string) (Undo, error) {
	u := Undo{Topics: map[string]Topic{}}
	if a.Refusal != nil {
		return u, fmt.Errorf("list the ACLs of the source: %w", a.Refusal)
	}
	has := aclplan.ACLSet(a.ACLs, true)
	index := aclplan.IndexACLs(a.ACLs)
	for _, name := range slices.Compact(slices.Sorted(slices.Values(topics))) {
		u.Topics[name] = Topic{}
		if has[aclplan.DenyAll(name)] {
			u.Locks = append(u.Locks, aclplan.DenyAll(name))
		}
		rest := aclplan.WithoutACLs(index.Of(name), []aclplan.ACL{aclplan.DenyAll(name)})
		for _, one := range rest {
			if mayLock(one, name, len(rest) == 1) && !slices.Contains(u.Doubted, one) {
				u.Doubted = append(u.Doubted, one)
			}
		}
	}
	return u, nil
}

// mayLock is also true for hawser's own ALLOW, which closes a topic that had no ACL.
func mayLock(one aclplan.ACL, topic string, alone bool) bool {
	return one.Resource == topic && alone && one.Operation == "ALL" || one.Denies() && one.Operation == "WRITE"
}

// Denying returns the ACLs that keep somebody from writing to any of some topics.
func (a Authority) Denying(topics []string) (list []aclplan.ACL) {
	denies := aclplan.DeniesOn(a.ACLs, topics)
	for _, one := range a.ACLs {
		if denies[one] && one.Operation == "WRITE" {
			list = append(list, one)
		}
	}
	return list
}

// topicMarks returns the ACLs that tell hawser of the release of such an undo. Earlier versions know only those of a fence.
func (u Undo) topicMarks() (list []aclplan.ACL) {
	id := newID()
	for _, name := range slices.Sorted(maps.Keys(u.Topics)) {
		list = append(list, aclplan.Release{ID: id, Topic: name}.ACLs()...)
	}
	for _, lock := range u.Locks {
		list = append(list, aclplan.ReleaseMarks(lock.Resource)...)
	}
	return list
}

// ReleaseTopics lifts the fences, after a hawser that still runs has had the time to refuse writes.
func (u Undo) ReleaseTopics(ctx context.Context, c Cluster) error {
	if err := state(ctx, c, u.topicMarks()); err != nil {
		return fmt.Errorf("nothing was unlocked, because the release cannot be stored: %w", err)
	}
	if !backoff.Sleep(ctx, 2*aclplan.FenceAgain) {
		return ctx.Err()
	}
	return u.unlock(ctx, c, nil)
}
