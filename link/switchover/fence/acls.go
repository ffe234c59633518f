package fence

import (
	"context"

	"github.com/hawserio/hawser/link/local/leaders"
	"github.com/hawserio/hawser/link/state/plan"
)

// Target is what fences and locks use of source.Target.
type Target interface {
	ACLs(ctx context.Context) ([]plan.ACL, error)
	CreateACLs(ctx context.Context, list []plan.ACL) error
	DeleteACLs(ctx context.Context, list []plan.ACL) error
	Settled(ctx context.Context, configs map[string]map[string]*string, acls map[plan.ACL]bool) (bool, error)
	Describe(ctx context.Context, topics []string) (map[string]plan.Target, error)
}

// MatchACLs creates the ACLs that are true in want, and deletes the others. It reports whether all brokers show that.
func (k *Keeper) MatchACLs(ctx context.Context, target Target, existing []plan.ACL, want map[plan.ACL]bool) (bool, error) {
	has, changes := plan.ACLSet(existing, true), map[bool][]plan.ACL{}
	for a, wanted := range want {
		if has[a] != wanted {
			changes[wanted] = append(changes[wanted], a)
		}
	}
	err := leaders.Change(ctx, k.Broker, func() error {
		if err := target.CreateACLs(ctx, changes[true]); err != nil { // they replace the others
			for _, a := range changes[true] {
				k.Late.Note(ctx, a.Resource, k.Broker.Now(), err)
			}
			return err
		}
		return target.DeleteACLs(ctx, changes[false])
	})
	if err != nil {
		return false, err
	}
	return target.Settled(ctx, nil, want)
}

// RemoveACLs deletes ACLs, and reports whether no broker has them any more.
func (k *Keeper) RemoveACLs(ctx context.Context, target Target, list []plan.ACL) (bool, error) {
	if len(list) == 0 {
		return true, nil
	}
	if err := leaders.Change(ctx, k.Broker, func() error { return target.DeleteACLs(ctx, list) }); err != nil {
		return false, err
	}
	return target.Settled(ctx, nil, plan.ACLSet(list, false))
}
