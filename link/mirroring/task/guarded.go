package task

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/hawserio/hawser/kafka"
	"github.com/hawserio/hawser/link/remote/settings"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/loss"
	"github.com/hawserio/hawser/link/state/stored"
)

// Guard keeps the tasks from copying the damage of a source. guard.Guard implements it.
type Guard interface {
	Holds(topic kafka.TopicID, config, value string) bool
	Look(ctx context.Context) error
	Orphans() []string
	MayRemove(ctx context.Context) (bool, error)
	MayRevoke(ctx context.Context, lacking []aclplan.ACL) (bool, error)
	HasCompared(ctx context.Context) bool
	NoteHeld(list []aclplan.ACL)
	WereDeleted(ctx context.Context, lacking int) bool
}

// GuardWith must be called before Run.
func (t *Tasks) GuardWith(g Guard) {
	t.guard = g
	t.acls.Deleted, t.acls.Review = t.addDeleted, t.reviewACLs
}

func (t *Tasks) protecting() bool {
	link := t.broker.Metadata.Image().Links[t.id]
	return link != nil && settings.Protecting(link)
}

// addDeleted implements ACLs.Deleted.
func (t *Tasks) addDeleted(facts *aclplan.ACLFacts) {
	for _, r := range t.broker.Metadata.Image().RemovedACLs {
		if r.ACL.Link == t.id && t.broker.Now().Sub(time.UnixMilli(r.AtMs)) < loss.Together { // tools delete the ACLs of a topic first
			facts.Removed = append(facts.Removed, stored.PlanACL(&r.ACL))
		}
	}
	facts.Orphans = t.guard.Orphans()
}

// reviewACLs implements ACLs.Review (rule L3).
func (t *Tasks) reviewACLs(ctx context.Context, facts aclplan.ACLFacts, changes []aclplan.ACLChange) ([]aclplan.ACLChange, error) {
	protecting := t.protecting()
	if !slices.ContainsFunc(changes, func(c aclplan.ACLChange) bool { return c.Remove && (protecting || c.ACL.Denies()) }) {
		t.guard.NoteHeld(nil)
		if protecting && len(changes) > 0 { // a replaced topic must not be set aside with the ACLs of its successor
			return changes, t.guard.Look(ctx)
		}
		return changes, nil
	}
	var lacking []aclplan.ACL
	for _, c := range changes {
		if c.Remove {
			lacking = append(lacking, c.ACL)
		}
	}
	may, err := t.guard.MayRevoke(ctx, lacking)
	if err != nil {
		return nil, err
	}
	if orphans := t.guard.Orphans(); !slices.Equal(orphans, facts.Orphans) {
		facts.Orphans = orphans
		changes, _ = aclplan.SyncACLs(facts) // the problems are the same
	}
	// A source that has lost records may be in an older state, which lacks a newer DENY, or has an ALLOW that was revoked since.
	mayOpen := may
	if may && (stored.HasLoss(t.broker.Metadata.Image(), t.id) || slices.ContainsFunc(lacking, aclplan.ACL.Denies)) {
		if mayOpen, err = t.guard.MayRemove(ctx); err != nil {
			return nil, err
		}
	}
	var held []aclplan.ACL
	changes = slices.DeleteFunc(changes, func(c aclplan.ACLChange) bool {
		opens := c.Remove == c.ACL.Denies()
		waits := opens && !mayOpen || c.Remove && !may
		if waits && c.Remove {
			held = append(held, c.ACL)
		}
		return waits
	})
	t.guard.NoteHeld(held)
	return changes, nil
}

// reviewQuotas drops the changes of quota sync while the source may have lost its quotas.
func (t *Tasks) reviewQuotas(ctx context.Context, changes aclplan.Quotas) (aclplan.Quotas, error) {
	for _, limits := range changes {
		if len(limits) == 0 && t.guard != nil && t.protecting() {
			if may, err := t.guard.MayRemove(ctx); !may {
				return nil, err
			}
			break
		}
	}
	return changes, nil
}

// SyncACLs runs ACL sync once, if it is on.
func (t *Tasks) SyncACLs(ctx context.Context) error {
	if !t.aclConditions().Runs() {
		return nil
	}
	var res Result
	err := t.runners.acls.Exclusive(ctx, func(ctx context.Context) { res = t.acls.Run(ctx) })
	return cmp.Or(err, res.Err)
}
