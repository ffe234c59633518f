package release

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/hawserio/hawser/cli"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/footprint"
	"github.com/hawserio/hawser/link/state/pushplan"
)

// If hawser and the source of a move are both lost, the target has locked copies, and no undo says which ACLs are hawser's. The owner of the target
// may have created equal ones (rule F32). So a release removes none of them, and prints the commands for a person to review.

// addCopies adds the topics that look like such copies to a plan.
func addCopies(ctx context.Context, cluster *source.Cluster, acls []aclplan.ACL, address string, p *cli.Release) error {
	principal, _ := cluster.Principal(ctx) // without it, one form of lock is not recognized
	locks := aclplan.LikeMoveLocks(acls, principal)
	if len(locks) == 0 {
		return nil
	}
	names := slices.Sorted(maps.Keys(locks))
	found, err := cluster.Describe(ctx, names)
	if err != nil {
		return fmt.Errorf("read the configs of the locked topics: %w", err)
	}
	for _, name := range names {
		lock, t := locks[name], found[name]
		if !t.Exists && t.Denied == nil {
			continue
		}
		p.Locked = append(p.Locked, name)
		if lock.HidesRecords || pushplan.MayBeFilling(t, lock.HasReaders) {
			p.WithFillers = append(p.WithFillers, name)
			continue
		}
		for _, a := range lock.ACLs {
			p.Commands = append(p.Commands, footprint.Typed(footprint.ACLCommand(aclplan.ACLChange{ACL: a, Remove: true}), address))
		}
		for _, key := range pushplan.MayBeTemporary(t) {
			p.Temporary = append(p.Temporary, key+"="+t.Set[key]+" on "+name)
		}
	}
	return nil
}
