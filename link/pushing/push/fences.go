package push

import (
	"context"
	"maps"

	"github.com/hawserio/hawser/link/local/logins"
	"github.com/hawserio/hawser/link/pushing/fence"
	"github.com/hawserio/hawser/link/remote/source"
	"github.com/hawserio/hawser/link/state/aclplan"
	"github.com/hawserio/hawser/link/state/footprint"
)

// Fences run in the steps of pushes. So a fence never creates an ACL while a failback removes it.

// Fences lists the fences of the link.
func (r *Runner) Fences() []fence.Info { return r.fences.List() }

// HeldFences lists the source topics whose fences wait for a command.
func (r *Runner) HeldFences() []string { return r.fences.Held() }

// SeeReleases is fence.Keeper.See.
func (r *Runner) SeeReleases(ctx context.Context, acls []aclplan.ACL) error {
	return r.fences.See(ctx, acls)
}

// Footprint returns what sends the temporary changes of a repair.
func (r *Runner) Footprint() *fence.Keeper { return r.fences }

// Leftovers returns the ACLs that hawser may have on the source although no record of a link has them: late ones, and those of deleted links.
func (r *Runner) Leftovers() map[aclplan.ACL]bool {
	left := aclplan.ACLSet(footprint.Left(r.broker.Metadata.Image(), r.id), true)
	maps.Copy(left, r.fences.Doubted())
	return left
}

// Connect is logins.Connect for the link.
func (r *Runner) Connect(login logins.Login) (source.Target, error) { return r.leader.Connect(login) }

// Fence carries out a command. It returns once that is stored, and does not need the source: Run does the work.
func (r *Runner) Fence(ctx context.Context, cmd fence.Command) ([]fence.Info, error) {
	e := &execution{Runner: r, cmd: Command{Verb: Failback, Topics: cmd.Topics, ValidateOnly: cmd.ValidateOnly}}
	e.login = logins.Choose(r.broker, r.id, cmd.Configs)
	if len(cmd.Topics) == 0 {
		e.cmd.Topics = r.awaited()
	}
	img, err := e.adopt(ctx) // as for a failback, the link may have replaced a deleted one
	if err != nil {
		return nil, err
	}
	defer r.Wake()
	return r.fences.Command(ctx, img, cmd, e.login)
}

// CheckFences begins the next periodic look at the fences now.
func (r *Runner) CheckFences() {
	r.fences.Due.Store(true)
	r.Wake()
}

// Principal is logins.Connect.Principal for the link.
func (r *tracker) Principal(ctx context.Context, configs map[string]string) string {
	return r.leader.Connect.Principal(ctx, r.broker.Metadata.Image().Links[r.id], configs)
}
