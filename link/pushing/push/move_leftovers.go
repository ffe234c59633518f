package push

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/hawserio/hawser/internal/phrase"
	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/pushing/carry"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/access"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/configplan"
	"github.com/hawserio/hawser/link/state/footprint"
	"github.com/hawserio/hawser/link/state/stored"
	"github.com/hawserio/hawser/meta"
)

// What a lost hawser may have left on a topic. Its owner may have set the same, so only a complete lock is removed (rule F32).

// aclsOf returns none for a cluster without an authorizer, and for a principal that may not list them.
func aclsOf(ctx context.Context, cluster source.Target) (list []aclplan.ACL, hidden bool, err error) {
	list, err = cluster.ACLs(ctx)
	if code := kafka.CodeOf(err); code == kafka.SecurityDisabled || code == kafka.ClusterAuthorizationFailed {
		return nil, code != kafka.SecurityDisabled, nil
	}
	return list, false, err
}

func (e *execution) readLocks(ctx context.Context, target source.Target, list []*foundTopic) error {
	theirs, _, err := aclsOf(ctx, target)
	if err != nil {
		return err
	}
	var originals []aclplan.ACL
	var hidden bool
	from, lost := e.link.SourceOf(list[0].rec.Merge.Move)
	if lost == nil {
		originals, hidden, lost = aclsOf(ctx, from)
	}
	onTarget, onSource := aclplan.IndexACLs(theirs), aclplan.IndexACLs(originals)
	if lost != nil { // a topic that has failed over must open without its source
		onSource = e.Coming()
	}
	mayBeOpen, err := e.mayBeOpen(ctx, target, theirs)
	owned := stored.Locks(list[0].img, e.id)
	for _, a := range stored.PlanACLs(list[0].img.Links[e.id].PushedACLs) {
		owned[a] = true
	}
	for _, t := range list {
		name := t.rec.Target.Name
		t.lock = aclplan.FindLock(aclplan.LockFacts{Topic: name, Principal: e.principal, Target: onTarget.Of(name), Source: onSource.Of(name), MayBeOpen: mayBeOpen})
		t.lock.Complete = slices.DeleteFunc(t.lock.Complete, func(a aclplan.ACL) bool { return owned[a] })
		t.lock.Others = slices.DeleteFunc(t.lock.Others, func(a aclplan.ACL) bool { return owned[a] })
		t.fencedOnTarget = slices.Contains(onTarget.Of(name), aclplan.DenyAll(name))
		own := t.img.Fences[meta.FenceID(t.rec.Merge.Move, name)]
		t.fencedOnSource = own == nil && slices.Contains(onSource.Of(name), aclplan.DenyAll(name)) || stored.OutlivesCopy(t.img, own)
		switch {
		case e.cmd.ofMove:
		case stored.ServedReturn(t.img, t.rec) != nil: // it knows its own locks and fences
			t.lock = aclplan.FoundLock{}
			t.fencedOnTarget = t.fencedOnTarget && stored.RelievedFence(t.img, t.rec) == nil
		case lost != nil && !t.rec.Finish:
			t.refuse("Hawser cannot read the ACLs of the source: %v. Try again.", lost)
		case hidden:
			t.lock = aclplan.FoundLock{Others: slices.Concat(t.lock.Complete, t.lock.Others)}
			t.out.warn("Hawser may not read the ACLs of the source, so it could not look for a fence there.")
		}
	}
	return err
}

// mayBeOpen reports whether an ALLOW for hawser can be a lock. On a closed target, it is a permission.
func (e *execution) mayBeOpen(ctx context.Context, target source.Target, acls []aclplan.ACL) (bool, error) {
	if !slices.ContainsFunc(acls, func(a aclplan.ACL) bool {
		return a.Principal == e.principal && a.ResourceType == access.Topic && !a.IsPattern()
	}) {
		return false, nil
	}
	found, err := carry.ReadTarget(ctx, target, e.link.Settings(), access.Probes{Principal: e.principal, ACLs: acls})
	return found.Default != access.Closed, err
}

func (e *execution) typed(img *meta.Image, command []string) string {
	return footprint.Typed(command, img.Links[e.id].Configs[settings.KeyBootstrap])
}

func (e *execution) removals(img *meta.Image, list []aclplan.ACL) string {
	var commands []string
	for _, a := range list {
		commands = append(commands, e.typed(img, footprint.ACLCommand(aclplan.ACLChange{ACL: a, Remove: true})))
	}
	return strings.Join(commands, " && ")
}

// nameLeft adds the leftovers to the outcome. defaults has those of the target, as far as they are known.
func (e *execution) nameLeft(t *foundTopic, defaults map[string]string) {
	if stored.ServedReturn(t.img, t.rec) != nil { // no hawser was lost
		return
	}
	for _, a := range t.lock.Complete {
		t.out.Changes = append(t.out.Changes, "Take over the ACL "+a.String()+" as the lock of an earlier move. It is gone after the promotion.")
	}
	if slices.ContainsFunc(t.lock.Complete, aclplan.ACL.Denies) {
		t.out.Changes = append(t.out.Changes, "If you have created one of these DENYs yourself since the earlier hawser has stopped, first create it "+
			"on the source too, so that it stays.")
	}
	for _, a := range t.lock.Others {
		t.out.warn(phrase.LeftByAMove + "the ACL " + a.String() + ". It is no complete lock, so hawser leaves it. To remove it after the " +
			"promotion, run: " + e.removals(t.img, []aclplan.ACL{a}))
	}
	original := e.originalOf(t.topic)
	var left, commands, unequal []string
	for _, name := range original.Leftovers(t.there) {
		value := new(original.Values[name])
		if _, isSet := original.Set[name]; !isSet && configplan.SameValue(defaults[name], *value) {
			value = nil
		}
		left = append(left, name+"="+t.there.Set[name])
		commands = append(commands, e.typed(t.img, footprint.ConfigCommand([]string{"--entity-type", "topics", "--entity-name", t.topic.Name}, name, value)))
	}
	if len(left) > 0 {
		t.out.warn(phrase.LeftByAMove + "the configs " + strings.Join(left, ", ") + ". Hawser leaves them. To give the topic the values of the source " +
			"after the promotion, run: " + strings.Join(commands, " && "))
	}
	for _, name := range original.Unequal(t.there) {
		unequal = append(unequal, fmt.Sprintf("%s=%s (the source has %s)", name, t.there.Configs[name], original.Values[name]))
	}
	if len(unequal) > 0 && t.rec.Merge.Continued {
		t.out.warn("The topic keeps these configs on the target: " + strings.Join(unequal, ", ") + ".")
	}
}
